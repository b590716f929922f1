//! `cargo delay replay` with `--step`, `--stop-at` or `--debugger`: the test gets the terminal.

use crate::{discover::Test, error::Error, exit_code::Code};
use delay_formats::protocol::ATTACHED_ENV;
use std::{path::Path, process::Command};

// No doc comment: clap would take it for the command's.
#[derive(Debug, Clone, Default, PartialEq, Eq, clap::Args, serde::Serialize, serde::Deserialize)]
pub(crate) struct AttachArgs {
    /// Stop before the first step and read commands from standard input.
    #[arg(long)]
    step: bool,
    /// Stop before the step with this number, or the first with this text in an event.
    #[arg(long, value_name = "STEP|TEXT", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    stop_at: Option<String>,
    /// Run the test under a debugger, such as rust-gdb or rust-lldb.
    #[arg(long, value_name = "COMMAND")]
    debugger: Option<String>,
}

impl AttachArgs {
    /// The step or text to stop at first.
    pub(crate) fn stop(&self) -> Option<&str> {
        self.stop_at.as_deref().or(self.step.then_some("1"))
    }

    /// The debugger, and the words between it and the program that it is to run.
    pub(crate) fn debugger(&self) -> Result<Option<Vec<String>>, Error> {
        let Some(debugger) = &self.debugger else { return Ok(None) };
        // Without quotes, a backslash is part of a path on Windows.
        let words = if debugger.contains(['"', '\'']) {
            shlex::split(debugger)
        } else {
            Some(debugger.split_whitespace().map(str::to_owned).collect())
        };
        let mut words =
            words.ok_or_else(|| Error::Usage(format!("--debugger: a quote is not closed in `{debugger}`")))?;
        let program =
            words.first().ok_or_else(|| Error::Usage("--debugger needs a command, such as rust-gdb".to_owned()))?;
        let separator = [("gdb", "--args"), ("lldb", "--")].into_iter().find(|(name, _)| program.ends_with(name));
        words.extend(
            separator.map(|(_, separator)| separator.to_owned()).filter(|separator| !words.contains(separator)),
        );
        Ok(Some(words))
    }
}

/// The command that replays `trace` on the terminal.
fn command(test: &Test, trace: &Path, arguments: &AttachArgs) -> Result<Command, Error> {
    let (mut command, debugger) = (test.binary.command(), arguments.debugger()?);
    if let Some(mut job) = test.unchanged.clone() {
        job.attach = Some((trace.to_owned(), arguments.clone()));
        return job.command(&command).map_err(|error| Error::Process { program: "cargo-delay".to_owned(), error });
    }
    // The debugger takes the place of cargo's runner.
    if let Some([program, words @ ..]) = debugger.as_deref() {
        command = crate::build::in_place_of(&command, program.as_ref());
        command.args(words).arg(&test.binary.path);
    }
    command.args(["--exact", &test.record.path, "--nocapture", "--include-ignored", "--quiet"]);
    // With more threads libtest warns of a slow test in the middle of the prompt.
    command.arg("--test-threads=1").env(ATTACHED_ENV, "1");
    command.env("DELAY_REPLAY", trace).env("DELAY_STOP_AT", arguments.stop().unwrap_or_default());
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
