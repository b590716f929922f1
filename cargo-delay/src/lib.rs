//! The command `cargo delay`. It builds test binaries, finds the tests in them, runs each in a process of its own, and reports
//! the results. Start with `command/test.rs`, which is `cargo delay test`. `docs/glossary.md` defines the project's terms.
//!
//! The folders are layers, which `ARCHITECTURE.md` lists, and no module imports one that imports it (`tests/tidy/cycles.rs`).
//! A run passes through `cli`, `build`, `suite`, `run`, `report` and `exit`, in that order. `model` builds the `#[delay_test]`s,
//! and `unchanged` builds and explores ordinary tests.
//!
//! Invariants: only `unchanged` explores, replays or judges a test. A `#[delay_test]` does all that itself, and the command starts
//! the test and shows its events (`docs/design/protocol.md`). Text for people goes to standard error. Output that the user asked
//! for, such as a list or help, goes to standard output.

mod build;
mod cli;
mod command;
mod exit;
mod model;
mod report;
mod run;
mod suite;
mod unchanged;

use crate::cli::{Cargo, Subcommand};
use clap::Parser as _;
use std::{ffi::OsString, process::ExitCode};

/// Does what the command line `arguments` asks and returns the exit code, documented in `cargo delay help exit-codes`.
pub fn run(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    if let Some(code) = command::roles::play() {
        return code;
    }
    let Cargo::Delay(arguments) = match Cargo::try_parse_from(arguments) {
        Ok(cargo) => cargo,
        Err(error) => error.exit(),
    };
    let cli::Arguments { output, command } = arguments;
    output.color.apply();
    let result = match command {
        Subcommand::List(list) => command::list::list(list, &output),
        Subcommand::Test(test) => command::test::test(*test, &output),
        Subcommand::Merge(merge) => command::merge::merge(&merge, &output),
        Subcommand::Replay(replay) => command::replay::replay(&replay, &output),
        Subcommand::Show(show) => command::show::show(&show, &output),
        Subcommand::Pin(pin) => command::pin::pin(&pin, &output),
        Subcommand::Check(check) => command::check::check(&check, &output),
        Subcommand::Completions { shell } => command::completions::completions(shell),
        Subcommand::Help { topic } => command::help::help(topic),
    };
    result.unwrap_or_else(|error| command::complain(&error)).into()
}
