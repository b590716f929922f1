//! `cargo delay replay`.

use crate::support::project::Project;

const RING: &str = include_str!("../fixtures/ring.rs");

#[test]
fn a_trace_replays_the_same_each_time_until_the_program_changes() {
    let project = Project::new("ring", RING);
    project.write("tests/other.rs", "compile_error!(\"`replay` and `pin` build only the trace's binary\");");
    project.delay(&["test", "--lib"]).ends_with(100).says(&["two leaders", "replay it with: cargo delay replay "]);
    let trace = Project::trace("ring", "ring__elects");
    project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0);
    let [pin] = project.pins().try_into().unwrap();
    let replay = || project.delay(&["replay", trace.to_str().unwrap()]);

    let first = replay().ends_with(0).report();
    insta::assert_snapshot!("as_recorded", first);
    for _ in 0..2 {
        assert_eq!(replay().ends_with(0).report(), first);
    }
    let pinned = format!("delay-snapshots/{pin}");
    assert_eq!(project.delay(&["replay", &pinned]).ends_with(0).report(), first, "the pin is the same trace");

    project.delay(&["replay"]).ends_with(2).says(&["replay TARGET/delay/ring/ring__elects.trace", &pinned]);
    steps(&project, trace.to_str().unwrap());
    let by_variable = |value| project.cargo_test(&[("DELAY_REPLAY", value)], &["--lib", "--", "--nocapture"]);
    by_variable("last").ends_with(101).says(&["replayed the trace instead of searching: fail"]);
    by_variable("no.trace").ends_with(101).says(&["DELAY_REPLAY: cannot read no.trace"]);

    project.write("src/lib.rs", &RING.replace("// one more step here", "delay::task::yield_now().await;"));
    replay().ends_with(0).says(&["goes on", "as recorded: fail", "has other events than the trace\n"]);

    // A pin takes another number of outcomes for a fix, and so does a replay.
    project.write("src/lib.rs", &RING.replace("choose(2)", "choose(1)"));
    replay().ends_with(100).says(&["DIFFERS", "seen now: pass"]);

    project.write("src/lib.rs", &RING.replace("choose(2).await", "delay::flip().await;\n    0"));
    project.delay(&["replay", &pinned, "--step"]).ends_with(120);
    let diverged = replay().ends_with(120);
    insta::assert_snapshot!("diverged", diverged.report());

    project.write("src/lib.rs", &RING.replace("leaders < 2", "leaders < 9"));
    replay().ends_with(100).says(&["DIFFERS", "recorded: fail: panic in main: two leaders", "seen now: pass"]);
    project.delay(&["replay", &pinned, "--step"]).ends_with(100);
    by_variable(trace.to_str().unwrap()).ends_with(0).says(&["instead of searching: pass"]);
    assert!(by_variable("last").ends_with(0).stdout.contains("every reachable state"));
}

fn steps(project: &Project, trace: &str) {
    let typed = |option: &str, input: &str| {
        project.write("input", input);
        let mut command = project.command(&["replay", trace, option]);
        command.stdin(std::fs::File::open(project.path("input")).unwrap());
        project.outcome(command)
    };
    typed("--step", "next\nt\n9\n/nothing\n/main  joins b\n1\ncontinue\n").ends_with(0).says(&[
        "stopped before step 1 of 4: a chooses 1 of 2, at src/lib.rs:8",
        "stopped before step 2",
        "main waits for a to end",
        "there is no step 9: the last is 4",
        "no event contains \"nothing\"",
        "stopped before step 4",
        "starting again\nstopped before step 1",
        "panics: two leaders",
    ]);
    typed("--stop-at=b chooses", "").ends_with(0).says(&["stopped before step 2"]).does_not_say("joins");
    typed("--debugger=env", "").ends_with(101).says(&["replayed the trace instead of searching"]);
    typed("--debugger=no-such-debugger", "").says(&["error", "no-such-debugger"]);
}

#[test]
fn what_cannot_be_replayed_is_said() {
    let project = Project::votes();
    Project::new("unbuilt", "")
        .delay(&["replay"])
        .ends_with(2)
        .says(&["which trace? `cargo delay test` saves one for each failure"]);
    project.delay(&["replay", "no.trace"]).ends_with(96).says(&["cannot read no.trace: "]);
    project.write("target/foreign.trace", "fn main() {}\n");
    let outcome = project.delay(&["replay", "target/foreign.trace"]).ends_with(96);
    outcome.says(&["target/foreign.trace:1: not a delay trace: it begins with \"fn main() {}\""]);

    project.delay_in_ci(&["test", "--lib", "--exact", "deadlocks"]).ends_with(100);
    let trace = std::fs::read_to_string(Project::trace("votes", "votes__deadlocks")).unwrap();
    let replay = |from: &str, to: &str| {
        assert!(trace.contains(from), "{trace}");
        project.write("target/damaged.trace", &trace.replace(from, to));
        project.delay(&["replay", "target/damaged.trace"])
    };
    let outcome = replay("seed: 0", "seed: zero").ends_with(96);
    outcome.says(&["target/damaged.trace:4: expected a number up to", "found \"zero\""]);
    replay("end of trace", "").ends_with(96).says(&["the file ends here, expected", "it is truncated"]);
    replay("test: votes votes", "test: other votes")
        .ends_with(96)
        .says(&["package `other`, which is not in this workspace"]);
    let outcome = replay("deadlocks", "renamed").ends_with(96);
    outcome.says(&["the test `votes::renamed` of package `votes`, and there is no such test"]);
}
