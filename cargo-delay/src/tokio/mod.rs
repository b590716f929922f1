//! `--tokio`: explores tests that know nothing of delay. See `docs/design/whole-programs.md`.
//!
//! This program plays two more roles for that, each chosen by a variable: cargo calls it in place of rustc (`build`), and the runner
//! starts it in place of a test (`explore`).

mod build;
mod code_map;
mod discover;
mod explore;
mod options;

pub(crate) use discover::find_tests;
pub(crate) use explore::Job;
pub(crate) use options::TokioArgs;
use std::{env, process::ExitCode};

/// Plays the role that this process was started for, if it is one of the two.
pub(crate) fn play_role() -> Option<ExitCode> {
    let result = match env::var_os(build::DIRECTORY_ENV) {
        Some(directory) => build::rustc::compile(directory.as_ref()),
        None => explore::run(&env::var(explore::JOB_ENV).ok()?),
    };
    Some(result.unwrap_or_else(|error| {
        eprintln!("error: {error}");
        ExitCode::FAILURE
    }))
}
