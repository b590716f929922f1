//! `cargo delay replay` with `--step`, `--stop-at` or `--debugger`: the test gets the terminal.

use crate::{discover::Test, error::Error, exit_code::Code};
use delay_formats::protocol::ATTACHED_ENV;
use std::{path::Path, process::Command};

// No doc comment: clap would take it for the command's.
#[derive(Debug, Default, PartialEq, Eq, clap::Args)]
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

/// Becomes the test that replays `trace`, or its debugger.
pub(super) fn attach(test: &Test, trace: &Path, arguments: &AttachArgs) -> Result<Code, Error> {
    if test.tokio.is_some() {
        return Err(Error::Usage("--step, --stop-at and --debugger do not work with tokio tests".to_owned()));
    }
    let AttachArgs { step, stop_at, debugger } = arguments;
    let mut command = match debugger {
        Some(debugger) => under(debugger, test)?,
        None => test.binary.command(),
    };
    command.args(["--exact", &test.record.path, "--nocapture", "--include-ignored", "--quiet"]);
    // With more threads libtest warns of a slow test in the middle of the prompt.
    command.arg("--test-threads=1").env(ATTACHED_ENV, "1");
    command.env("DELAY_REPLAY", trace).env("DELAY_STOP_AT", stop_at.as_deref().unwrap_or(if *step { "1" } else { "" }));
    // With no process in between, Ctrl-C reaches only the debugger and nothing can be left behind.
    #[cfg(all(unix, not(delay_portable)))]
    let ended = Err(std::os::unix::process::CommandExt::exec(&mut command));
    #[cfg(any(not(unix), delay_portable))]
    let ended = command.status().map(|status| std::process::exit(status.code().unwrap_or(Code::TestFailed as i32)));
    ended.map_err(|error| Error::Process { program: command.get_program().display().to_string(), error })
}

/// The debugger takes the place of cargo's runner.
fn under(debugger: &str, test: &Test) -> Result<Command, Error> {
    let mut words = debugger.split_whitespace();
    let program =
        words.next().ok_or_else(|| Error::Usage("--debugger needs a command, such as rust-gdb".to_owned()))?;
    let mut command = crate::build::in_place_of(&test.binary.command(), program.as_ref());
    let separator = [("gdb", "--args"), ("lldb", "--")].into_iter().find(|(name, _)| program.ends_with(name));
    let separator =
        separator.map(|(_, separator)| separator).filter(|separator| words.clone().all(|word| word != *separator));
    command.args(words).args(separator).arg(&test.binary.path);

    Ok(command)
}
