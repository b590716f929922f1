//! The command's options on unchanged tests: filtersets, the run's budget, the settings file, partitions and stepping.

use crate::support::{
    project::Project,
    unchanged::{GATE, explore_in, small},
};
use std::fs;

#[test]
fn filtersets_and_variables_are_read_as_for_delay_tests() {
    let listed =
        |words: &[&str]| GATE.delay(&[&["list"], words].concat()).ends_with(0).stdout.matches("gate::").count();
    assert_eq!(listed(&["-E", "test(risks::) - test(short_io)"]), 3);
    assert_eq!(listed(&["-E", "test(risks::)", "-E", "package(gate) & test(/::open::/)"]), 6);
    assert_eq!(listed(&["open::", "-E", "test(risks::)"]), 0);
    GATE.delay(&["test", "-E", "tset(x)"]).ends_with(2).says(&["--filterset"]);
    let mut command = GATE.command(&["test", "-E", "test(=gate::passes::alone)"]);
    command.envs([("DELAY_MAX_STEPS", "1_000_000"), ("DELAY_BUDGET", "2 m"), ("DELAY_MODE", "for the model")]);
    GATE.outcome(command).ends_with(0).says(&["1 test run: 1 passed"]);
}

#[test]
fn a_run_shares_its_time() {
    // Each test gets its first schedule, whatever is left.
    let spent = GATE.delay(&["test", "-j1", "--run-budget", "0ms", "a_lock_spins", "passes::alone"]).ends_with(0);
    spent.says_each(&["PASS", "OPEN", "1 schedule tried 0 of ", "--run-budget"]);
    let words =
        ["test", "-j1", "--run-budget", "1h", "--budget", "1h", "--samples", "200", "a_lock_spins", "passes::alone"];
    GATE.delay(&words).ends_with(0).says_each(&["passes::alone", "passes::a_lock_spins", "200 schedules"]);
}

#[test]
fn a_suite_gets_its_baselines_and_shares_further_work() {
    let shared = "use std::sync::Mutex;\nfn count() { let n = Mutex::new(0); let add = || (0..3).for_each(|_| *n.lock().unwrap() += 1);\n\
        std::thread::scope(|s| (0..3).for_each(|_| _ = s.spawn(add))); assert_eq!(*n.lock().unwrap(), 9); }\n#[test] fn empty() {}\n";
    let tests: Vec<_> = (0..200).map(|number| format!("#[test] fn counts_{number}() {{ count() }}")).collect();
    let project = Project::without_delay("suite", &(shared.to_owned() + &tests.join("\n")), "");
    let schedules = |text: &str| -> Vec<u64> {
        let counts = text.lines().filter_map(|line| line.split_once(" schedules")?.0.rsplit_once(' '));
        counts.filter_map(|(_, count)| count.replace(',', "").parse().ok()).collect()
    };
    let suite = project.delay(&["test", "--strict", "--seed", "random"]).ends_with(0);
    let suite = suite.says_each(&[
        "201 passed",
        "empty: 1 schedule;",
        "note: the seed is ",
        "`--run-budget 30m --seed random`",
    ]);
    // A schedule costs at least 4,000 units of work. The suite has 40 million for further searches, and 10 million for its first passes.
    let (all, most) = (schedules(&suite.stderr), 2 * 50_000_000 / 4_000);
    assert!(all.len() == 200 && all.iter().sum::<u64>() < most, "{all:?}");
}

#[test]
fn the_settings_file_takes_the_lines_of_a_finding() {
    let project = small("settled");
    let told = explore_in(&project, "--samples 500").ends_with(100).stderr;
    let lines: Vec<&str> = told.lines().skip_while(|line| *line != "[[overrides]]").take(3).collect();
    let others =
        "[[overrides]]\nfilter = 'test(sums)'\nskip = true\n[[overrides]]\nfilter = 'test(gone)'\nbudget = '1s'";
    project.write(".config/delay.toml", &format!("\u{feff}{}\r\n{others}", lines.join("\r\n")));
    let known = explore_in(&project, "--samples 500").ends_with(0);
    known.says(&["XFAIL", "1 failed as expected, 1 skipped", "the filter `test(gone)` matches no"]);
    project.write(".config/delay.toml", "[[overrides]]\nfilter = 'all()'\naccept = ['flavor']");
    explore_in(&project, "sums --deny risks -v")
        .ends_with(0)
        .says(&["`flavor` was not looked for: .config/delay.toml accepts it"]);
    project.write(".config/delay.toml", "[[overrides]]\nfilter = 'all()'\nacept = ['flavor']");
    explore_in(&project, "races").ends_with(96).says(&["delay.toml", "line 3", "unknown field `acept`"]);
}

#[test]
fn partitions_are_merged() {
    let project = small("divided");
    for (part, code) in [(1, 100), (2, 0), (3, 0)] {
        explore_in(&project, &format!("--samples 500 --partition slice:{part}/3 --report {part}.json")).ends_with(code);
    }
    let merge = |reports: &[&str]| project.delay_alone(&[&["merge"], reports].concat());
    merge(&["3.json", "1.json", "2.json"])
        .ends_with(100)
        .says(&["FINDING", "2 tests run: 1 passed (1 sequential), 1 failed"]);
    merge(&["1.json", "3.json"]).ends_with(96).says(&["no report of partition 2/3"]);
    merge(&["1.json", "2.json", "1.json"]).ends_with(96).says(&["partition 1/3 appears twice"]);
    explore_in(&project, "sums --partition slice:2/3 --report 2.json").ends_with(0);
    merge(&["1.json", "2.json", "3.json"])
        .ends_with(96)
        .says(&["come from different runs: slice:1/3 of 2 tests", "of 1 tests"]);
}

#[test]
fn a_trace_is_stepped_through_and_slips_get_a_near_match() {
    let project = small("stepped");
    explore_in(&project, "--samples 500").ends_with(100);
    let trace = Project::trace("stepped", "stepped__races");
    let logged: String = fs::read_to_string(&trace)
        .unwrap()
        .lines()
        .flat_map(|line| ["job\t2026-01-02T03:04:05Z   ", line, "\n"])
        .collect();
    project.write("from a log.trace", &format!("Run cat\n{logged}job\t2026-01-02T03:04:06Z Done\n"));
    project.write("commands", "t\n/panics\n1\nc\n");
    let mut command = project.command(&["replay", "from a log.trace", "--stop-at", "is delayed"]);
    command.stdin(fs::File::open(project.path("commands")).unwrap());
    let stepped = project.outcome(command).ends_with(0);
    stepped.says(&[
        "stopped before step",
        "is delayed",
        "last: ",
        "main  panics",
        "main  spawns thread 1",
        "as recorded: panic",
    ]);
    let trace = trace.to_str().unwrap();
    // `env` stands in for a debugger, and so dies of the stop.
    project.delay(&["replay", trace, "--debugger", "env 'A=two words'"]).ends_with(101).says(&["left: 1"]);
    project
        .delay(&["replay", trace, "--debugger", "env", "--stop-at", "is delayed"])
        .ends_with(1)
        .does_not_say("left: 1");
    project.delay(&["replay", trace, "--debugger", "no-gdb"]).ends_with(96).says(&["cannot run no-gdb"]);
    project.delay(&["replay", "from a lgo.trace"]).ends_with(96).says(&["did you mean 'from a log.trace'?"]);
    project.delay(&["test", "racse"]).ends_with(4).says(&["did you mean `races`?"]);
}
