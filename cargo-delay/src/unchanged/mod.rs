//! Explores tests that know nothing of delay. See `docs/design/whole-programs.md`.
//!
//! This program plays three more roles for that, each chosen by a variable: cargo calls it in place of rustc, it guards `Cargo.lock`
//! during the build (both in `build`), and the runner starts it in place of a test (`explore`).

mod build;
mod code_map;
mod discover;
mod explore;
mod filterset;
mod options;
mod risk;
pub(crate) mod rounds;
mod settings_file;

use crate::exit_code::Code;
pub(crate) use build::{
    is_supported, lock_build,
    rustc::{WRAPPER_ENV, compiler_words, run_compiler, value},
    write,
};
pub(crate) use discover::find_tests;
pub(crate) use explore::Job;
pub(crate) use options::UnchangedArgs;
pub(crate) use settings_file::SettingsFile;
use std::{env, process::ExitCode};

/// Plays the role that this process was started for, if it is one of the three, or the compiler of a watched build.
pub(crate) fn play_role() -> Option<ExitCode> {
    let result = match (env::var_os(build::DIRECTORY_ENV), env::var(build::lockfile::GUARD_ENV)) {
        (Some(directory), _) => build::rustc::compile(directory.as_ref()),
        (None, Ok(files)) => build::lockfile::guard(&files),
        (None, Err(_)) => match env::var_os(crate::watch::DIRECTORY_ENV) {
            Some(directory) => crate::watch::compile(directory.as_ref()),
            None => explore::run(&env::var(explore::JOB_ENV).ok()?),
        },
    };
    Some(result.unwrap_or_else(|error| {
        eprintln!("error: {error}");
        Code::Setup.into()
    }))
}
