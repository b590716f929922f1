//! Projects share the model's libraries through the user's cache. Tiny stand-ins take the place of the engine and its dependencies.

use crate::support::project::Project;
use std::{fs, os::unix::fs::PermissionsExt as _};

const CORE: &str = "mod part; pub const NUMBER: u8 = generated::NUMBER + part::NUMBER + helper::NUMBER;";
const GENERATOR: &str = r#"fn main() { std::fs::write(std::env::var("OUT_DIR").unwrap() + "/a.rs", "pub const NUMBER: u8 = 1;").unwrap() }"#;

/// Two workspaces that use one engine. Like `serde`, the engine's dependency from a registry includes a generated file.
fn projects() -> Project {
    let all = Project::without_delay("shared engine", "", "");
    let package = |path: &str, dependencies: &str, library: &str| {
        let name = path.trim_start_matches("vendor/");
        let head = format!("package = {{ name = '{name}', version = '1.0.0', edition = '2024' }}\n[workspace]");
        all.write(&format!("{path}/Cargo.toml"), &format!("{head}\n[dependencies]\n{dependencies}"));
        all.write(&format!("{path}/src/lib.rs"), library);
    };
    package("vendor/generated", "", r#"include!(concat!(env!("OUT_DIR"), "/a.rs"));"#);
    all.write("vendor/generated/build.rs", GENERATOR);
    all.write("vendor/generated/.cargo-checksum.json", r#"{"files":{}}"#);
    package("helper", "", "pub const NUMBER: u8 = 0;");
    package("delay-core", "generated = '1'\nhelper.path = '../helper'", CORE);
    all.write("delay-core/src/part.rs", "pub const NUMBER: u8 = 0;");
    package("delay-test", "delay-core.path = '../delay-core'", "pub use delay_core::NUMBER;");
    for user in ["first", "second"] {
        package(user, "delay-test.path = '../delay-test'\n[profile.dev]\nopt-level = 0", "");
    }
    let sources = "source = { crates-io.replace-with = 'here', here.directory = 'vendor' }";
    all.write(".cargo/config.toml", &format!("{sources}\nbuild.rustc = './rustc'"));
    all.write("rustc", "#!/bin/sh\n[ \"$2\" = delay_core ] && echo 'rustc runs for the engine' >&2\nexec rustc \"$@\"");
    fs::set_permissions(all.path("rustc"), fs::Permissions::from_mode(0o755)).unwrap();
    all
}

#[test]
#[ignore = "long tier"]
fn a_second_project_reuses_the_engine_unless_an_input_differs() {
    let (all, scratch) = (projects(), tempfile::tempdir().unwrap());
    let build = |user: &str, number: u8| {
        all.write(&format!("{user}/src/lib.rs"), &format!("const _: () = assert!(delay_test::NUMBER == {number});"));
        let mut command = all.command(&["test", "--lib", "--no-tests=pass"]);
        command.current_dir(all.path(user)).env("TEXT", "x".repeat(number.into()));
        command.env("CARGO_TARGET_DIR", scratch.path().join(user)).env("XDG_CACHE_HOME", scratch.path());
        all.outcome(command).ends_with(0)
    };
    let compiles = "rustc runs for the engine";
    build("first", 1).says(&[compiles]);
    build("second", 1).does_not_say(compiles);
    build("second", 1).does_not_say("Compiling");

    all.write("delay-core/src/part.rs", "pub const NUMBER: u8 = 1;");
    build("second", 2).says(&[compiles]);
    all.write("helper/src/lib.rs", "pub const NUMBER: u8 = 1;");
    build("second", 3).says(&[compiles]);
    build("first", 3).does_not_say(compiles);
    for user in ["first", "second"] {
        let manifest = format!("{user}/Cargo.toml");
        all.write(&manifest, &(all.read(&manifest) + "\npackage.delay-core.overflow-checks = false"));
    }
    build("first", 3).says(&[compiles]);

    // The key has neither of these inputs, so such a library is not stored.
    for input in [r#"env!("TEXT")"#, r#"include_str!("../text")"#] {
        all.write("delay-core/src/lib.rs", &format!("pub const NUMBER: u8 = {input}.len() as u8;"));
        for (user, number) in [("first", 4), ("second", 5)] {
            all.write("delay-core/text", &"x".repeat(number));
            build(user, number as u8).says(&[compiles]);
        }
    }
}
