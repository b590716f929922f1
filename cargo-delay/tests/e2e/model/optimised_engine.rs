//! The engine is optimised in a debug build, or the run says how to have that.

use crate::support::project::Project;

/// A package whose `delay-core` is a stand-in that tells its level: the real one would take a minute to optimise.
fn with_profile(name: &str, profile: &str) -> Project {
    let project = Project::without_delay(name, "", "delay-test = { path = 'delay-test' }");
    project.write("Cargo.toml", &project.read("Cargo.toml").replace("opt-level = 0\n", profile));
    let package = |name: &str| format!("[package]\nname = '{name}'\nedition = '2024'\n[dependencies]\n");
    project.write("delay-test/Cargo.toml", &(package("delay-test") + "delay-core.path = '../delay-core'"));
    project.write("delay-test/src/lib.rs", "");
    project.write("delay-core/Cargo.toml", &package("delay-core"));
    project.write(
        "delay-core/build.rs",
        r#"fn main() { println!("cargo::warning=level {}", std::env::var("OPT_LEVEL").unwrap()) }"#,
    );
    // Written anew, so that it is compiled in each run of the tests.
    project.write("delay-core/src/lib.rs", &format!("// {:?}", std::time::SystemTime::now()));
    project
}

#[test]
fn the_command_optimises_the_engine_and_says_so_once() {
    let project = with_profile("unoptimised", "");
    let first = project.delay(&["list", "--unwatched"]).ends_with(0);
    first
        .says(&[
            "level 2",
            "in a second build beside that of `cargo test`",
            "[profile.dev.package]\ndelay-core = { opt-level = 2",
        ])
        .does_not_say("batsat");
    project.delay(&["list", "--unwatched"]).ends_with(0).says(&["level 2"]).does_not_say("second build");
    project.delay(&["list", "--unwatched", "--release"]).ends_with(0).says(&["level 3"]).does_not_say("second build");
    project.delay(&["list", "--unwatched", "--config", "profile.dev.opt-level=1"]).ends_with(0).says(&["level 1"]);
}

#[test]
fn a_level_in_the_manifest_stays() {
    let project = with_profile("levelled", "package.delay-core.opt-level = 1\n");
    project.delay(&["list", "--unwatched"]).ends_with(0).says(&["level 1"]).does_not_say("second build");
}

#[test]
fn cargo_test_gives_the_lines_when_an_unoptimised_search_runs_out_of_time() {
    let run = |variables| Project::votes().cargo_test(variables, &["--lib", "--", "--exact", "floods"]).ends_with(0);
    run(&[("DELAY_BUDGET", "1ms")]).says(&["engine is not optimised", "[profile.dev.package]\ndelay-core = "]);
    run(&[("DELAY_SAMPLES", "10")]).does_not_say("not optimised");
}
