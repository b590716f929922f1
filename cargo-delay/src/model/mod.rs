//! Builds the binaries of `#[delay_test]`s. Start with [`Call`] in this file, which puts the call of cargo together.
//!
//! `watch/` adds hooks to atomic operations where that is possible, and `optimise.rs` optimises the build once a search needs that.

pub(crate) mod optimise;
pub(crate) mod watch;

use crate::{
    build::{
        binaries,
        binary::TestBinary,
        command,
        kind::BuildKind,
        run_cargo,
        workspace::{Workspace, can_hold_tests},
        wrapped::Wrapped,
    },
    cli::{OutputArgs, cargo::CargoArgs},
    exit::error::Error,
};
use cargo_metadata::Package;
use delay_formats::profile;
use std::{ffi::OsString, process::Command};

/// The call of cargo that builds the tests.
pub(crate) struct Call<'w> {
    pub(crate) command: Command,
    /// The packages that a build without hooks optimises, although `cargo test` does not.
    optimised: Vec<&'static str>,
    /// The directory of a build with hooks, which has to stay locked until cargo has ended.
    pub(crate) lock: Option<Wrapped<'w>>,
}

impl<'w> Call<'w> {
    pub(crate) fn new(
        workspace: &'w Workspace,
        packages: &[OsString],
        arguments: &CargoArgs,
        output: &OutputArgs,
        kind: BuildKind,
    ) -> Result<Self, Error> {
        if watch::applies(workspace, arguments) {
            let wrapped = watch::prepare(workspace, arguments)?;
            let mut command = wrapped.cargo(packages, arguments, output);
            command.args(optimise::watched(workspace, arguments, kind));
            return Ok(Self { command, optimised: Vec::new(), lock: Some(wrapped) });
        }
        let (optimised, words) = optimise::unwatched(workspace, arguments, kind);
        let mut command = command(packages, arguments, output);
        command.args(words);
        Ok(Self { command, optimised, lock: None })
    }
}

/// Builds what `arguments` select of `workspace`, `packages` being the words that select packages; binaries are sorted by id.
pub(crate) fn build(
    workspace: &Workspace,
    packages: &[OsString],
    arguments: &CargoArgs,
    output: &OutputArgs,
) -> Result<Vec<TestBinary>, Error> {
    let is_wanted = |package: &Package| can_hold_tests(package) || arguments.packages.is_explicit();
    let kind =
        if optimise::is_provisional(workspace, arguments) { BuildKind::Provisional } else { BuildKind::Optimised };
    let Call { command, mut optimised, lock: _lock } = Call::new(workspace, packages, arguments, output, kind)?;
    let products = kind.with_heartbeat(output, || run_cargo(command))?;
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
