//! A test is started as cargo's configuration says.

#![cfg(unix)]

use crate::project::Project;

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
