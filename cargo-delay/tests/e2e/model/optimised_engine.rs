//! The engine is optimised in a debug build once that is needed, or the run says how to have that.

use crate::support::project::Project;

/// A package whose `delay-core` is a stand-in that tells its level: the real one would take a minute to optimise.
fn with_stand_in() -> Project {
    let project = Project::without_delay("unoptimised", "", "delay-test = { path = 'delay-test' }");
    project.write("Cargo.toml", &project.read("Cargo.toml").replace("opt-level = 0\n", ""));
    let package = |name: &str| format!("[package]\nname = '{name}'\nedition = '2024'\n[dependencies]\n");
    project.write("delay-test/Cargo.toml", &(package("delay-test") + "delay-core.path = '../delay-core'"));
    project.write("delay-test/src/lib.rs", "");
    project.write("delay-core/Cargo.toml", &package("delay-core"));
    project.write(
        "delay-core/build.rs",
        r#"fn main() { println!("cargo::warning=level {}", std::env::var("OPT_LEVEL").unwrap()) }"#,
    );
    project.write("delay-core/src/lib.rs", "");
    project
}

#[test]
fn the_engine_is_optimised_from_the_first_run_that_needs_it() {
    let (project, target) = (with_stand_in(), tempfile::tempdir().unwrap());
    let delay = |words: &[&str]| {
        project
            .delay(&[words, &["--unwatched", "--lib", "--target-dir", target.path().to_str().unwrap()]].concat())
            .ends_with(0)
    };
    delay(&["list"]).says(&["level 0"]).does_not_say("second build");
    delay(&["test", "--checkpoint=saved", "--no-tests=pass"])
        .says(&[
            "level 2",
            "in a second build beside that of `cargo test`",
            "[profile.dev.package]\ndelay-core = { opt-level = 2",
        ])
        .does_not_say("batsat");
    delay(&["list"]).says(&["level 2"]).does_not_say("second build");
    delay(&["list", "--release"]).says(&["level 3"]).does_not_say("second build");
    delay(&["list", "--config", "profile.dev.opt-level=1"]).says(&["level 1"]);
    project.write("Cargo.toml", &(project.read("Cargo.toml") + "package.delay-core.opt-level = 1\n"));
    delay(&["list"]).says(&["level 1"]).does_not_say("second build");
}

#[test]
fn cargo_test_gives_the_lines_when_an_unoptimised_search_runs_out_of_time() {
    let run = |variables| Project::votes().cargo_test(variables, &["--lib", "--", "--exact", "floods"]).ends_with(0);
    run(&[("DELAY_BUDGET", "1ms")]).says(&["engine is not optimised", "[profile.dev.package]\ndelay-core = "]);
    run(&[("DELAY_SAMPLES", "10")]).does_not_say("not optimised");
}
