//! No code inspects displayed text: with garbled sentences, the causes, traces, pins and exit codes stay the same.

use crate::support::project::Project;
use delay_formats::wording::REWORD_ENV;
use std::fs;

/// What a series of commands has decided.
#[derive(PartialEq, Debug)]
struct Decisions {
    exit_codes: Vec<Option<i32>>,
    /// The step of each row that is marked as a cause.
    causes: Vec<String>,
    /// The name and the text of the pin.
    pin: [String; 2],
}

/// Finds, replays and pins the failure of `test`. Then tries the pin after an `edit` of the source that makes the pin unusable.
/// Returns the decisions, and all that the commands have printed.
fn decide(project: &Project, test: &str, edit: [&str; 2], is_reworded: bool) -> (Decisions, String) {
    let (mut exit_codes, mut printed) = (Vec::new(), String::new());
    let mut run = |words: &[&str]| {
        let mut command = project.command(words);
        command.envs(is_reworded.then_some((REWORD_ENV, "1")));
        let outcome = project.outcome(command);
        exit_codes.push(outcome.code);
        printed.extend([outcome.stdout, outcome.stderr]);
    };
    let (source, trace) = (project.read("src/lib.rs"), Project::trace(test.split("__").next().unwrap(), test));
    run(&["test", "--samples", "200"]);
    run(&["replay", trace.to_str().unwrap()]);
    run(&["pin", trace.to_str().unwrap()]);
    run(&["test", "--max-delays", "0"]);
    project.write("src/lib.rs", &source.replace(edit[0], edit[1]));
    run(&["test", "--samples", "200", "--strict"]);
    project.write("src/lib.rs", &source);
    let [name] = project.pins().try_into().unwrap();
    let pin = [name.clone(), project.read(&format!("delay-snapshots/{name}"))];
    fs::remove_dir_all(project.path("delay-snapshots")).unwrap();
    let marked = printed.lines().filter_map(|line| line.trim_start().strip_prefix('>'));
    let step = |row: &str| row.split_whitespace().next().unwrap().to_owned();
    (Decisions { exit_codes, causes: marked.map(step).collect(), pin }, printed)
}

/// `words` are printed only without the rewording.
fn compare(project: &Project, test: &str, edit: [&str; 2], words: &[&str], exit_codes: [i32; 5]) {
    let [(plain, plain_text), (reworded, reworded_text)] = [false, true].map(|it| decide(project, test, edit, it));
    assert!(plain.exit_codes == exit_codes.map(Some) && !plain.causes.is_empty(), "{plain:?}\n{plain_text}");
    for words in words {
        assert!(plain_text.contains(words) && !reworded_text.contains(words), "{words}\n{plain_text}\n{reworded_text}");
    }
    assert_eq!(plain, reworded, "{reworded_text}");
}

#[test]
fn the_model_decides_the_same_in_other_words() {
    let ring = include_str!("../fixtures/ring.rs");
    let edit = [ring, "#[delay::test] async fn elects() { delay::flip().await; }"];
    let words = ["chooses 1", "no longer happens"];
    compare(&Project::new("garbled", ring), "garbled__elects", edit, &words, [100, 0, 0, 100, 100]);
}

#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
#[test]
fn the_simulator_decides_the_same_in_other_words() {
    let edit = ["n.store(n.load(SeqCst) + 1, SeqCst)", "n.fetch_add(1, SeqCst)"];
    let (project, words) = (crate::support::unchanged::small("scrambled"), ["is delayed", "why: the test passes"]);
    compare(&project, "scrambled__races", edit, &words, [100, 0, 0, 100, 0]);
}
