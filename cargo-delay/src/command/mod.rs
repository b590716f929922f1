//! Implements the subcommands, one file each. Start with `test.rs`, which is `cargo delay test`.
//!
//! This file has what the subcommands share, such as building the packages that the command line selects and finding their tests.

pub(crate) mod attach;
mod background_build;
mod both_kinds;
pub(crate) mod check;
pub(crate) mod completions;
pub(crate) mod help;
pub(crate) mod list;
pub(crate) mod merge;
mod model_tests;
pub(crate) mod pin;
pub(crate) mod replay;
pub(crate) mod roles;
pub(crate) mod show;
pub(crate) mod test;
mod unused_pins;

use crate::{
    build::{
        instrument,
        workspace::{Workspace, can_hold_tests},
    },
    cli::{OutputArgs, cargo::CargoArgs},
    exit::{code::Code, error::Error},
    report::{Verbosity, style::ERROR},
    suite::discover::{Found, Test},
    unchanged,
};
use delay_formats::protocol::Kind;
use model_tests::find;
use std::{ffi::OsString, io::Write as _};

/// Builds what `arguments` select of `workspace` and returns the tests to explore: the delay tests or, without any, the ordinary ones.
/// If the run has both kinds, the delay tests come first.
fn find_tests(workspace: &Workspace, arguments: &CargoArgs, output: &OutputArgs) -> Result<Found, Error> {
    find_selected_tests(workspace, arguments, output, &<[Test]>::to_vec)
}

/// Like [`find_tests`], but only the tests that `select` keeps are sure to be runnable.
fn find_selected_tests(
    workspace: &Workspace,
    arguments: &CargoArgs,
    output: &OutputArgs,
    select: &dyn Fn(&[Test]) -> Vec<Test>,
) -> Result<Found, Error> {
    if arguments.all_tests {
        return both_kinds::find_tests(workspace, arguments, output, select);
    }
    let ordinary = |packages: &[OsString]| unchanged::find_tests(workspace, packages, arguments, output);
    let mut found =
        if arguments.unchanged { Found::default() } else { find(Kind::Test, workspace, arguments, output)? };
    let meant = workspace.meant(arguments);
    // With `--lib` and the like, the delay tests may be in a target that was not built.
    let may_have_more = arguments.narrows_targets() && meant.iter().any(|package| can_hold_tests(package));
    if arguments.unchanged || found.tests.is_empty() && !may_have_more && instrument::is_supported(workspace) {
        return ordinary(&arguments.packages.words());
    }
    found
        .left_out
        .extend(meant.iter().filter(|package| !can_hold_tests(package)).map(|package| package.name.to_string()));
    found.left_out.retain(|package| !workspace.has_delay_tokio(package));
    if let Some(packages) = workspace.delay_tokio_words(arguments) {
        found.tests.extend(ordinary(&packages)?.tests);
    }
    Ok(found)
}

fn verbosity(output: &OutputArgs) -> Verbosity {
    match (output.quiet, output.verbose) {
        (true, _) => Verbosity::Quiet,
        (false, true) => Verbosity::Verbose,
        (false, false) => Verbosity::Normal,
    }
}

/// Says on standard error what stopped the command.
pub(crate) fn complain(error: &Error) -> Code {
    if let Some(text) = error.text() {
        let style = ERROR;
        // Nobody is left to hear that standard error is gone.
        let _ = writeln!(anstream::stderr(), "{style}error{style:#}: {text}");
    }
    error.code()
}
