//! The options of `cargo delay replay` that give the terminal to the test.

use crate::exit::error::Error;

// No doc comment: clap would take it for the command's.
#[derive(Debug, Clone, Default, PartialEq, Eq, clap::Args, serde::Serialize, serde::Deserialize)]
pub(crate) struct AttachArgs {
    /// Stop before the first step and read commands from standard input.
    #[arg(long)]
    step: bool,
    /// Stop before the step with this number, or before the first event that contains this text.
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
