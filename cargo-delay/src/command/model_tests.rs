//! Builds for the model, and lists what the binaries have.

use crate::{
    build::workspace::Workspace,
    cli::{OutputArgs, cargo::CargoArgs},
    exit::error::Error,
    model,
    suite::discover::{self, Found},
};
use delay_formats::protocol::Kind;

/// Builds what `arguments` select of `workspace` and returns what it has of this kind.
pub(super) fn find(
    kind: Kind,
    workspace: &Workspace,
    arguments: &CargoArgs,
    output: &OutputArgs,
) -> Result<Found, Error> {
    let Some(packages) = workspace.package_words(arguments) else { return Ok(Found::default()) };
    let mut found = discover::discover(model::build(workspace, &packages, arguments, output)?)?;
    found.tests.retain(|test| test.record.kind == kind);
    Ok(found)
}
