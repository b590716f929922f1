//! `cargo delay replay` with `--step`, `--stop-at` or `--debugger`: the test gets the terminal.

use crate::{
    build::binary::in_place_of,
    cli::attach::AttachArgs,
    exit::{code::Code, error::Error},
    suite::discover::Test,
};
use delay_formats::{
    overrides::{REPLAY_ENV, STOP_AT_ENV},
    protocol::ATTACHED_ENV,
};
use std::{path::Path, process::Command};

/// The command that replays `trace` on the terminal.
fn command(test: &Test, trace: &Path, arguments: &AttachArgs) -> Result<Command, Error> {
    let (mut command, debugger) = (test.binary.command(), arguments.debugger()?);
    if let Some(mut job) = test.unchanged.clone() {
        job.attach = Some((trace.to_owned(), arguments.clone()));
        return job.command(&command).map_err(|error| Error::Process { program: "cargo-delay".to_owned(), error });
    }
    // The debugger takes the place of cargo's runner.
    if let Some([program, words @ ..]) = debugger.as_deref() {
        command = in_place_of(&command, program.as_ref());
        command.args(words).arg(&test.binary.path);
    }
    command.args(["--exact", &test.record.path, "--nocapture", "--include-ignored", "--quiet"]);
    // With more threads libtest warns of a slow test in the middle of the prompt.
    command.arg("--test-threads=1").env(ATTACHED_ENV, "1");
    command.env(REPLAY_ENV, trace).env(STOP_AT_ENV, arguments.stop().unwrap_or_default());
    Ok(command)
}

/// Becomes the test that replays `trace`, or its debugger.
pub(super) fn attach(test: &Test, trace: &Path, arguments: &AttachArgs) -> Result<Code, Error> {
    let mut command = command(test, trace, arguments)?;
    // With no process in between, Ctrl-C reaches only the debugger and nothing can be left behind.
    #[cfg(all(unix, not(delay_portable)))]
    let ended = Err(std::os::unix::process::CommandExt::exec(&mut command));
    #[cfg(any(not(unix), delay_portable))]
    let ended = command.status().map(|status| std::process::exit(status.code().unwrap_or(Code::TestFailed as i32)));
    ended.map_err(|error| Error::Process { program: command.get_program().display().to_string(), error })
}
