//! `cargo delay`: builds test binaries, finds the delay tests and observers in them, runs each in a process of its own and reports.
//!
//! Invariants: no module imports one that imports it (`tests/tidy/cycles.rs`); nothing here but `unchanged` explores, replays or judges a property; the test does, and this side starts it and shows what it
//! says (`docs/design/protocol.md`). Text for people goes to standard error, what was asked for (a list, help) to standard output.
//! One run: `cli` -> `workspace` -> `build` -> `discover` -> `filter` -> `run` -> `report` -> `exit_code`; where a run is divided,
//! `saved_report` -> `merge`.

mod attach_args;
mod backstop;
mod binary;
mod build;
mod cargo_args;
mod cargo_config;
mod cargo_env;
mod cli;
mod command;
mod diagram;
mod discover;
mod error;
mod exit_code;
mod export;
mod family;
mod filter;
mod filterset;
mod instrument;
mod interrupt;
mod job;
mod model_build;
mod named_server;
mod optimise;
mod outcome;
mod output;
mod partition;
mod printable;
mod report;
mod roles;
mod run;
mod saved_report;
mod saving;
mod trace_header;
mod unchanged;
mod watch;
mod watchdog;
mod workspace;

use crate::cli::{Cargo, Subcommand};
use clap::Parser as _;
use std::{ffi::OsString, process::ExitCode};

/// Does what the command line `arguments` asks and returns the exit code, documented in `cargo delay help exit-codes`.
pub fn run(arguments: impl IntoIterator<Item = OsString>) -> ExitCode {
    if let Some(code) = roles::play() {
        return code;
    }
    let Cargo::Delay(arguments) = match Cargo::try_parse_from(arguments) {
        Ok(cargo) => cargo,
        Err(error) => error.exit(),
    };
    let cli::Arguments { output, command } = arguments;
    output.color.apply();
    let result = match command {
        Subcommand::List(list) => command::list::list(&list, &output),
        Subcommand::Test(test) => command::test::test(&test, &output),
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
