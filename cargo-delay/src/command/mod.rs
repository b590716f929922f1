//! The commands, one file each, and what they share: from the command line to the tests that are there.

pub(crate) mod attach;
pub(crate) mod check;
pub(crate) mod help;
pub(crate) mod list;
pub(crate) mod merge;
pub(crate) mod pin;
pub(crate) mod replay;
pub(crate) mod show;
pub(crate) mod test;
mod unused_pins;

use crate::{
    build,
    cargo_args::CargoArgs,
    cli::OutputArgs,
    discover::{self, Test},
    error::Error,
    report::Verbosity,
    workspace::Workspace,
};
use delay_formats::protocol::Kind;

/// Builds what `arguments` select of `workspace` and returns the tests to explore.
fn find_tests(workspace: &Workspace, arguments: &CargoArgs, output: &OutputArgs) -> Result<Vec<Test>, Error> {
    let mut tests = if arguments.tokio { Vec::new() } else { find(Kind::Test, workspace, arguments, output)? };
    if let Some(packages) = workspace.tokio_words(arguments) {
        tests.extend(crate::tokio::find_tests(workspace, &packages, arguments, output)?);
    }
    Ok(tests)
}

/// Builds what `arguments` select of `workspace` and returns what it has of this kind.
fn find(kind: Kind, workspace: &Workspace, arguments: &CargoArgs, output: &OutputArgs) -> Result<Vec<Test>, Error> {
    let Some(packages) = workspace.package_words(arguments) else { return Ok(Vec::new()) };
    let mut found = discover::discover(build::build(workspace, &packages, arguments, output)?)?;
    found.retain(|test| test.record.kind == kind);
    Ok(found)
}

fn verbosity(output: &OutputArgs) -> Verbosity {
    match (output.quiet, output.verbose) {
        (true, _) => Verbosity::Quiet,
        (false, true) => Verbosity::Verbose,
        (false, false) => Verbosity::Normal,
    }
}
