//! The roles that this program plays besides the command, each chosen by a variable.
//!
//! Cargo calls it in place of rustc, it guards `Cargo.lock` during a build, and the runner starts it in place of an unchanged test.

use crate::{
    exit::code::Code,
    model::watch,
    suite::job::JOB_ENV,
    unchanged::{
        build::{lockfile, rustc},
        explore,
    },
};
use std::{env, process::ExitCode};

/// Plays the role that this process was started for. `None` if the process is the command itself.
pub(crate) fn play() -> Option<ExitCode> {
    let result = if let Some(directory) = env::var_os(rustc::DIRECTORY_ENV) {
        rustc::compile(directory.as_ref())
    } else if let Ok(files) = env::var(lockfile::GUARD_ENV) {
        lockfile::guard(&files)
    } else if let Some(directory) = env::var_os(watch::DIRECTORY_ENV) {
        watch::compile(directory.as_ref())
    } else {
        explore::run(&env::var(JOB_ENV).ok()?)
    };
    Some(result.unwrap_or_else(|error| {
        eprintln!("error: {error}");
        Code::Setup.into()
    }))
}
