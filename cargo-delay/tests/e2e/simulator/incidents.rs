//! The reports, traces and pins of clusters, on the programs of `tests/unchanged/incidents.rs`.

use crate::support::{
    project::{Outcome, Project},
    simulator::{Simulator, facts},
    unchanged::package_depending,
};
use delay_driver::driver::budget::Budget;
use delay_sim::wire::{Draw, Fact, Limits, REVISION, Reply, Sample, Schedule, Value};
use regex_lite::Regex;
use std::{collections::BTreeSet, fs, os::unix::fs::MetadataExt as _, path::Path, time::Duration};

fn run(project: &Project, edits: &str, words: &str, test: Option<&str>) -> Outcome {
    let mut command = project.command(&words.split(' ').collect::<Vec<_>>());
    command.args(test.map(trace)).env("EDITS", edits);
    project.outcome(command)
}

fn trace(test: &str) -> std::path::PathBuf {
    Project::trace("incidents", &format!("incidents__incidents__{test}"))
}

/// Checks that `text` has the `parts` in their order. `#` stands for a number, and a space for any white space.
fn has_in_order(text: &str, parts: &[&str]) {
    let mut rest = text;
    for part in parts {
        let pattern = regex_lite::escape(part).replace(r"\#", r"\d+").replace(' ', r"\s+");
        let found = Regex::new(&pattern).unwrap().find(rest);
        rest = &rest[found.unwrap_or_else(|| panic!("no `{part}` in its place in:\n{text}")).end()..];
    }
}

fn check_the_report_of_a_script(project: &Project) {
    let words = "test scripted --samples 200 --without short-io";
    let parts = [
        "panic in store/task 2: the entry is gone",
        "store writes `head` at offset 0 to `log` and syncs src/incidents.rs:#",
        "-- store is cut off from all other nodes, at src/incidents.rs:#",
        "writer sends `entry` to store (retransmitted, arrives at # ms) src/incidents.rs:#",
        "sends `beat` to store (lost); # more times until # ms",
        "-- store rejoins",
        "store reads `entry`, which writer sent at # ms",
        "store writes `entry` at offset 4 to `log` (not synced, and lost later)",
        "store sends `saved` to writer (arrives at # ms)",
        "-- store crashes",
        "store loses",
        "-- store starts again",
        "-- store panics",
        "on the disk of store at # ms:",
        "missing: a sync of the file `log`",
    ];
    has_in_order(&run(project, "", words, None).ends_with(100).stderr, &parts);
    let saved = fs::read_to_string(trace("scripted")).unwrap();
    has_in_order(&saved, &["writes 4 bytes", "sends 5 bytes (at # ms) to store", "store crashes"]);
    assert!(["`head", "`entry", "beat", "`saved", "`log"].iter().all(|bytes| !saved.contains(bytes)), "{saved}");
    let diagram = project.delay_alone(&["show", trace("scripted").to_str().unwrap(), "--format", "text"]).stdout;
    has_in_order(&diagram, &["*<-+", "store receives `entry`", "fault: store crashes"]);
    run(project, "", "replay", Some("scripted")).ends_with(0).says(&["sends `entry`", "as recorded"]);
    let server = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let hidden = run(project, "", &format!("replay --server {}", server.local_addr().unwrap()), Some("scripted"));
    hidden.says(&["sends 5 bytes"]).does_not_say("`entry`");
}

fn check_prints_and_dead_tasks(project: &Project) {
    let found = run(project, "", "test outlives_its_server --samples 1", None).ends_with(100).stderr;
    let timeline = ["sends the number 7 to server", "# ms server prints `accepted 7` src/"];
    has_in_order(&found, &["when the time ran out: main", timeline[0], timeline[1], "-- server crashes"]);
    assert!(!found.contains("waits in TcpListener::accept"), "{found}");
    assert!(!fs::read_to_string(trace("outlives_its_server")).unwrap().contains("accepted"));
}

/// The incident of an execution, and what stands for the order and the times of its turns. The execution must have passed.
fn course(replies: &[Reply]) -> (String, u64, u64) {
    let [.., Reply::Totals(totals), Reply::Exit(0)] = replies else { panic!("{replies:?}") };
    (fact(replies, Fact::Incident).to_string(), totals.digest, totals.nanoseconds)
}

fn fact<T: Value>(replies: &[Reply], wanted: Fact<T>) -> T {
    facts(replies).value(wanted).unwrap_or_else(|| panic!("no {} in {replies:?}", wanted.name()))
}

/// Runs the same incidents in the ordinary build, in the `fast` build, and from a start that the fast build keeps.
fn check_that_incidents_are_the_same_everywhere(project: &Project, fast: &Path) {
    let [mut ordinary, mut fast] = [None, Some(fast)].map(|fast| {
        Simulator::start_with(project, "shares_its_start", |ordinary| {
            let mut command = project.in_place(fast.map_or(ordinary, |fast| fast.to_str().unwrap()));
            command.env("EDITS", "read-only");
            command
        })
    });
    let limits = Budget::default().limits(Duration::MAX);
    let schedule = |explorer: &str, seed, draw| {
        let settings = format!("tokio {explorer} as-written revision={REVISION} incident=").parse().unwrap();
        Schedule { draw: Some(draw), ..Schedule::new(settings, seed, Vec::new()) }
    };
    let scale = fact(&ordinary.run(&schedule("rr", 0, Draw::Measure), limits), Fact::Scale);
    let mut incidents = BTreeSet::new();
    for (seed, explorer) in (0..).zip(["rr", "rtc", "prr"]) {
        let samples = [1, 2, 3, 4, 5, 6, 7, 8].map(|branch| {
            let sample =
                Sample { scale, steps: 100_000, most_faults: 9, has_environment: true, is_long: false, branch };
            schedule(explorer, seed, Draw::Sample(sample))
        });
        let expected = samples.each_ref().map(|it| course(&ordinary.run(it, limits)));
        assert_eq!(samples.each_ref().map(|it| course(&fast.run(it, limits))), expected);
        fact(&fast.run(&samples[0], Limits { keeps_start: true, ..limits }), Fact::KeepsStart);
        assert_eq!(samples.each_ref().map(|it| course(&fast.ask(&it.request(limits)))), expected);
        fast.end_process();
        incidents.extend(expected.map(|(incident, ..)| incident));
    }
    assert!(incidents.len() >= 8, "{incidents:?}");
}

fn check_the_fast_build(project: &Project, fast: &Path) {
    let with_link = |edits: &str, words: &str| {
        let mut command = project.command(&words.split(' ').collect::<Vec<_>>());
        command.env("EDITS", edits).env("FAST_BUILD", fast);
        project.outcome(command)
    };
    with_link("", "test waits_for_its --budget 1h").ends_with(100).says(&[
        // The tests share a target directory, so this line may also name a dependency that another test wants optimised.
        "Optimising ",
        "incidents for random incidents",
        "Minimising",
        "a panic at src/incidents.rs:",
        "FAIL",
        "a connect fails",
    ]);
    check_that_incidents_are_the_same_everywhere(project, fast);
    // The first 15 incidents never share their start.
    let sharing = |edits| run(project, edits, "test shares_its_start --samples 100 -v", None).ends_with(0);
    sharing("").says(&["PASS", "85 incidents began from a copy"]).does_not_say("failed only");
    sharing("times").says(&["PASS", "failed only when it began from a copy"]);
    let differing = with_link("differ", "test waits_for_its --samples 400 --without risks -v");
    differing
        .says(&["OPEN", "ran in the fast build", "did not repeat in the ordinary build"])
        .does_not_say("Optimising");
}

fn check_that_forks_and_crashes_spare_the_users_files(project: &Project) {
    let files = [("files/a", "a"), ("files/b", "b"), ("../incidents-log", "")];
    for (file, text) in files {
        project.write(file, text);
    }
    project.write("files/inode", &project.path("files").metadata().unwrap().ino().to_string());
    let swapping = |edits| run(project, edits, "test swaps_files_after_its_start --samples 100 -v", None);
    swapping("").ends_with(0).says(&["PASS"]).does_not_say("failed only");
    // With this edit, the test panics after each swap. So the result shows that the swaps take place.
    swapping("tell").says(&["OPEN", "fails when run again"]);
    for edits in ["", "outside"] {
        run(project, edits, "test crashes_after_an_append --samples 20", None)
            .ends_with(100)
            .says(&["the append is lost"]);
    }
    assert_eq!(files.map(|(file, _)| (file, project.read(file))), files.map(|(file, text)| (file, text.to_owned())));
}

#[test]
fn an_incident_is_told_with_its_messages_and_its_pin_follows_edits() {
    let source = format!("package = 'delay-tokio', path = '{}/tokio'", env!("CARGO_MANIFEST_DIR"));
    let project = package_depending("incidents", &source, "mod incidents;", "\ntempfile = '3'");
    project.write("src/incidents.rs", include_str!("../../unchanged/incidents.rs"));
    let fast = project.binary().with_extension("fast");
    let _ = fs::remove_file(&fast);
    check_the_report_of_a_script(&project);
    check_prints_and_dead_tasks(&project);
    check_the_fast_build(&project, &fast);
    check_that_forks_and_crashes_spare_the_users_files(&project);

    let found = run(&project, "", "test pinned_ --samples 1000", None).ends_with(100).stderr;
    has_in_order(
        &found,
        &["incident: # ms -- a partition", "b (lost)", "b sends the number 0", "passes without the partition"],
    );
    let [request, to] = ["the test sends the number 7", " to a on connection #"];
    let parts = ["a dropped message or connection of a", request, to, "(the write fails)", request, to, "the number 2"];
    has_in_order(&found, &parts);
    for test in ["pinned_retry", "pinned_read"] {
        run(&project, "", "pin", Some(test)).ends_with(0);
    }
    run(&project, "", "pin --check", None).ends_with(0);
    run(&project, "calm", "replay", Some("pinned_read")).ends_with(120).says(&["no longer happen"]);
    for (edits, code, words) in [
        ("noise", 100, "found by a pin"),
        ("noise fix", 0, "fixed: the pinned"),
        ("calm", 0, "is dormant: `a "),
        ("gone", 0, "is stale: `a "),
    ] {
        let text =
            run(&project, edits, "test pinned_ --samples 1 --max-delays 0 --budget 1h", None).ends_with(code).stderr;
        assert_eq!(text.split("Summary").next().unwrap().matches(words).count(), 2, "{text}");
    }
}
