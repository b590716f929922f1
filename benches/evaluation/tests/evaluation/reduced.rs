//! A reduced evaluation, as a user runs it. Its verdicts are decided by counts, not by the time.

use std::{
    fs,
    path::Path,
    process::{Command, Output},
};

fn evaluate(runs: &Path, words: &str) -> Output {
    let mut command = Command::new(env!("CARGO_BIN_EXE_delay-evaluation"));
    command.args(words.split(' ')).arg("--runs").arg(runs).output().expect("it was built")
}

#[test]
fn it_fills_the_tables_and_goes_on_after_a_kill() {
    let runs = tempfile::tempdir().unwrap();
    let run = || {
        let output = evaluate(runs.path(), "reported/rumqtt --seeds 3 --budget 600");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        ["claims.csv", "summary.txt"].map(|name| fs::read_to_string(runs.path().join(name)).unwrap()).concat()
    };
    // The bug, the search, and the quartiles of tries and of steps. The times that follow differ from run to run.
    let counts = || -> Vec<String> {
        let costs = fs::read_to_string(runs.path().join("costs.csv")).unwrap();
        costs.lines().skip(1).map(|line| line.split(',').take(8).collect::<Vec<_>>().join(",")).collect()
    };
    let page = run();
    assert!(page.contains("finds it,1 of 1,") && page.contains("Without their bugs, 1 rows have no finding"), "{page}");
    let first = counts();
    assert!(first.iter().any(|line| line.starts_with("reported/rumqtt_blocked_loop,default,")), "{first:?}");
    assert!(first.iter().all(|line| !line.contains(",inf")), "{first:?}");
    assert!(fs::read_to_string(runs.path().join("survival-steps.svg")).unwrap().contains("portfolio"));

    let path = runs.path().join("runs-600s-10s-2.jsonl");
    let whole = fs::read_to_string(&path).unwrap();
    let kept = whole[..whole.len() / 2].rfind('\n').unwrap() + 1;
    fs::write(&path, &whole[..kept + 10]).unwrap();
    run();
    assert_eq!(counts(), first);
    let resumed = fs::read_to_string(&path).unwrap();
    assert!(resumed.starts_with(&whole[..kept]) && resumed.lines().count() == whole.lines().count());
}

#[test]
fn a_misspelt_name_is_an_error() {
    let runs = tempfile::tempdir().unwrap();
    let output = evaluate(runs.path(), "rafft");
    assert!(!output.status.success() && String::from_utf8_lossy(&output.stderr).contains("has `rafft` in its name"));
}

#[test]
fn a_protocol_without_bugs_has_pages_and_missing_runs_are_said() {
    let runs = tempfile::tempdir().unwrap();
    let output = evaluate(runs.path(), "sorting --only pages");
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(output.status.success() && said.contains("some runs are not made yet"), "{said}");
    assert!(fs::read_to_string(runs.path().join("inputs.csv")).unwrap().contains("symbolic/sorting,4,"));
}

#[test]
#[cfg(all(target_os = "linux", not(delay_portable)))]
fn a_ladder_ends_where_memory_runs_out_and_that_run_is_not_repeated() {
    let runs = tempfile::tempdir().unwrap();
    let journal = || {
        let output = evaluate(runs.path(), "timer_client --only exhaustion --limit 1800 --max-memory 48MiB");
        assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
        fs::read_to_string(runs.path().join("runs-1s-1800s-2.jsonl")).unwrap()
    };
    let first = journal();
    assert_eq!(first.matches("\"Memory\"").count(), 1, "{first}");
    assert_eq!(journal(), first);
    assert!(fs::read_to_string(runs.path().join("protocols.csv")).unwrap().contains("out of memory (48 MiB) after"));
}

#[test]
fn a_journal_without_limits_on_memory_opens_and_a_run_that_died_stands() {
    for (end, words) in [("Memory", "1: out of memory after 7 states"), ("Died", "1: died after 7 states")] {
        let runs = tempfile::tempdir().unwrap();
        let key = r#""program":"timer_client","search":"1 requests","seed":0,"commit":"6f22716""#;
        let counts = r#""schedules":1,"states":7,"last_states":7,"steps":9,"seconds":0.5,"delays":0,"length":0"#;
        fs::write(runs.path().join("runs-10s-1800s-2.jsonl"), format!("{{{key},\"end\":\"{end}\",{counts}}}\n"))
            .unwrap();
        assert!(evaluate(runs.path(), "timer_client --only exhaustion --long --max-memory 48MiB").status.success());
        assert!(fs::read_to_string(runs.path().join("protocols.csv")).unwrap().contains(words));
    }
}
