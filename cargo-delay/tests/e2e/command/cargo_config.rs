//! A test is started as cargo's configuration says.

#![cfg(unix)]

use crate::support::project::Project;

const CONFIG: &str = r#"
[env]
PLAIN = "config"
KEPT = "config"
FORCED = { value = "config", force = true }
PLACE = { value = "src", relative = true }

[target.'cfg(unix)']
runner = ["sh", "-c", 'echo "runner: $PLAIN $KEPT $FORCED $PLACE" >&2; exec "$@"', "sh"]
"#;

#[test]
fn variables_and_the_runner_hold() {
    // Below the package, so that other tests do not see it.
    let votes = Project::votes();
    votes.write("configured/.cargo/config.toml", CONFIG);
    let mut command = votes.command(&["test", "-v", "--lib", "--exact", "passes"]);
    command.current_dir(votes.path("configured")).envs([("KEPT", "caller"), ("FORCED", "caller")]);
    votes.outcome(command).ends_with(0).says(&["runner: config caller config ", "/configured/src"]);
}

#[test]
fn the_build_of_cargo_test_workspace_is_reused() {
    // A member without delay tests that turns on a feature of the one that has them.
    let project =
        Project::depending("reused", "#[delay::test] async fn flips() { delay::flip().await; }", "[features]\nx = []");
    project.write("Cargo.toml", &project.read("Cargo.toml").replace("[workspace]", "[workspace]\nmembers = ['user']"));
    let manifest =
        "[package]\nname = 'user'\nedition = '2024'\n[dependencies]\nreused = { path = '..', features = ['x'] }";
    project.write("user/Cargo.toml", manifest);
    project.write("user/src/lib.rs", "");
    project.cargo_test(&[], &["--workspace", "--no-run"]).ends_with(0);
    project.delay(&["test", "--workspace", "--unwatched"]).ends_with(0).does_not_say("Compiling");
}
