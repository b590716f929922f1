//! Writes a violation as a trace holds it. `trace/incident.rs` reads these sentences, so they never change.

use super::{Violation, Wait};
use std::fmt;

impl Violation {
    /// The text that a trace holds. Unlike the text of a report, it is the same in every release.
    pub fn saved(&self) -> String {
        fmt::from_fn(|f| self.write_saved(f)).to_string()
    }

    /// That text, by line.
    pub fn lines(&self) -> Vec<String> {
        self.saved().lines().map(str::to_owned).collect()
    }

    fn write_saved(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Panic { process, message, .. } => write!(f, "panic in {process}: {message}"),
            Self::Error { message } => write!(f, "the test body returned an error: {message}"),
            Self::Monitor { monitor, process, message } => {
                write!(f, "monitor {monitor} on an event announced by {process}: {message}")
            }
            Self::Invariant { name, process, message } => {
                write!(f, "invariant {name} does not hold after a step of {process}: {message}")
            }
            Self::Unhandled { process, state, message } => {
                write!(f, "unhandled message: {process} in state {state:?} received {message}")
            }
            Self::Hot { monitor, since } => {
                write!(f, "monitor {monitor} is still hot at the end: what is owed since step {since} has not happened")
            }
            Self::Lasso { monitor, start, length } => {
                let steps = if *length == 1 { "one step leads".to_owned() } else { format!("{length} steps lead") };
                write!(
                    f,
                    "monitor {monitor} can stay hot for ever: after step {start}, {steps} back to the same state, and to go around like that is fair"
                )
            }
            Self::DeadEnd { at, monitor, waits } => {
                let what = monitor.as_ref().map_or_else(
                    || "the test body never returns".to_owned(),
                    |name| format!("monitor {name} stays hot"),
                );
                write!(
                    f,
                    "dead end: after step {} there is no way back: {what}, in every fair random walk from there",
                    at.step
                )?;
                write_waits(f, waits)
            }
            Self::Temperature { monitor, since, most } => write!(
                f,
                "monitor {monitor} has been hot since step {since}, for more than {most} choices (temperature): a heuristic, which holds if the program needs fewer choices than that"
            ),
            Self::Deadlock { waits } => {
                write!(f, "deadlock: the test body has not returned and nothing can happen any more")?;
                write_waits(f, waits)
            }
            Self::Waiting { waits } => {
                write!(f, "left waiting at the end")?;
                write_waits(f, waits)
            }
            Self::Uncontrolled { process } => write!(
                f,
                "{process} waits for something delay does not control (a std thread, a real socket, a channel of another crate), and nothing woke it: use the types of `delay` there"
            ),
            Self::Spinning { process } => {
                write!(
                    f,
                    "{process} keeps waking itself without any controlled op: use `delay::task::yield_now()` there"
                )
            }
            Self::Stuck { process } => write!(f, "{process} spins or blocks in code that delay does not control"),
            Self::Undecided { monitor, message } => write!(f, "monitor {monitor} cannot decide: {message}"),
            Self::Premises(premises) => write!(f, "the search needs {premises:?}"),
            Self::Refused { message } | Self::Unmodelled { what: message } => f.write_str(message),
        }
    }
}

fn write_waits(f: &mut fmt::Formatter<'_>, waits: &[Wait]) -> fmt::Result {
    for wait in waits {
        let what = if wait.ops.is_empty() { "ever".to_owned() } else { wait.ops.join(" or ") };
        write!(f, "\n  {} waits for {what}", wait.process)?;
    }
    Ok(())
}
