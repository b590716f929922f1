//! Builds the binaries of delay tests: with hooks on their atomics where that is possible, and optimised once a search needs that.

pub(crate) mod optimise;
pub(crate) mod watch;

use crate::{
    build::{
        binaries,
        binary::TestBinary,
        command, run_cargo,
        workspace::{Workspace, can_hold_tests},
    },
    cli::{OutputArgs, cargo::CargoArgs},
    exit::error::Error,
};
use cargo_metadata::Package;
use delay_formats::profile;
use std::ffi::OsString;

/// Builds what `arguments` select of `workspace`, `packages` being the words that select packages; binaries are sorted by id.
pub(crate) fn build(
    workspace: &Workspace,
    packages: &[OsString],
    arguments: &CargoArgs,
    output: &OutputArgs,
) -> Result<Vec<TestBinary>, Error> {
    let is_wanted = |package: &Package| can_hold_tests(package) || arguments.packages.is_explicit();
    if watch::applies(workspace, arguments) {
        let words = optimise::watched(workspace, arguments);
        return Ok(binaries(
            workspace,
            &watch::build(workspace, packages, arguments, output, words)?,
            arguments,
            is_wanted,
        ));
    }
    let (mut optimised, words) = optimise::unwatched(workspace, arguments);
    let mut command = command(packages, arguments, output);
    command.args(words);
    let products = run_cargo(command)?;
    let was_fresh = |package: &str| products.libraries.get(&package.replace('-', "_")).copied();
    optimised.retain(|package| was_fresh(package).is_some());
    if !output.quiet && optimised.iter().any(|package| was_fresh(package) == Some(false)) {
        eprintln!("note: delay's engine was optimised, in a second build beside that of `cargo test`");
        eprintln!(
            "      to share one build, put this into the workspace's Cargo.toml:\n{}",
            profile::lines(&optimised)
        );
    }
    Ok(binaries(workspace, &products, arguments, is_wanted))
}
