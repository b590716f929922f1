//! Nodes fail as processes do, whether they are binaries or part of the test.

use crate::support::{
    guide::{first_block, quoted_output},
    project::Project,
    unchanged::{explore_in, package_depending},
};
use std::fs;

#[test]
fn nodes_exit_panic_and_restart_as_processes_do() {
    let source = format!("package = 'delay-tokio', path = '{}/tokio'", env!("CARGO_MANIFEST_DIR"));
    let project = package_depending(
        "node-processes",
        &source,
        "",
        "\nfutures-timer = '3'\nlog = '0.4'\ntracing = { version = '0.1', default-features = false }",
    );
    project.fetch();
    project.write("src/bin/server.rs", include_str!("../../unchanged/node_processes/main.rs"));
    project.write("tests/all.rs", include_str!("../../unchanged/node_processes/tests.rs"));
    let (_, chapter) = include_str!("../../../../docs/guide/crashes.md").split_once("## Start real binaries").unwrap();
    project.write("tests/guide.rs", &first_block(chapter, "text").replace("delay_tokio::", "tokio::"));

    explore_in(&project, "--test all --samples 60 --without slow-tasks,cancellation right::")
        .ends_with(0)
        .says_each(&["set aside (no-timeout)", "two nodes write to the file `state`", "8 passed"]);
    explore_in(&project, "--test all --samples 2000 --without slow-tasks,cancellation wrong::")
        .ends_with(100)
        .says_each(&[
            "exits with code 3\n  at src/bin/server.rs:",
            "recovery is broken\n  at src/bin/server.rs:",
            "quitter/task 1 exits with code 1\n  at tests/all.rs:",
            "call `explore_from_here()` after the nodes have started",
            "the proxy has lost its peer",
            "5 failed",
        ]);
    explore_in(&project, "--test all --samples 40 --max-steps 300000 --without risks ticker").says_each(&[
        "of 40 random incidents it takes more steps than --max-steps allows",
        "most of them in busy/task",
        "too-long.trace",
    ]);
    let report =
        explore_in(&project, "--test all --samples 40 with_logs").ends_with(100).does_not_say("a detail").says(&[
            "INFO starting port=7001",
            "WARN the state is gone token=\"SEKRET\"",
            "INFO asking peers for SEKRET",
            "observes starts = 2",
            "(> marks what no passing execution has",
        ]);
    assert!(report.report().lines().count() <= 60, "{}", report.stderr);
    let trace = Project::trace("node-processes", "all__with_logs");
    assert!(!fs::read_to_string(&trace).unwrap().contains("SEKRET"));
    let mut replay = project.command(&["replay", trace.to_str().unwrap(), "--test", "all"]);
    replay.env("RUST_LOG", "all=debug");
    project.outcome(replay).says(&["DEBUG a detail"]);

    explore_in(&project, "--test all --samples 100 --deny slow-tasks,cancellation logs_after_a_guard")
        .ends_with(0)
        .says(&["set aside"]);
    explore_in(&project, "--test guide --samples 100").ends_with(100).says(&quoted_output(chapter));
}
