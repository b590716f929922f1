//! Explores a test anew with real child processes, if its simulated programs need something that only real processes have.
//!
//! So a test whose children cannot be simulated still gets the search that it would get without that feature.

use delay_driver::execution::Execution;
use delay_sim::wire::Fact;
use std::{error::Error, fmt, io};

/// Ends a session so that the test begins anew. The text is the reason, as a sentence.
#[derive(Debug)]
pub(super) struct NeedsRealChildren(pub(super) String);

impl NeedsRealChildren {
    /// Fails for the reason `why` if the `execution` has started a simulated program. A test with nodes is exempt, because its faults
    /// could not reach real children.
    pub(super) fn check(execution: &Execution, why: &str) -> io::Result<()> {
        let applies = execution.has(Fact::HasPrograms) && !execution.has(Fact::HasNodes);
        if applies { Err(io::Error::other(Self(why.to_owned()))) } else { Ok(()) }
    }

    /// The reason, if `error` is of this type.
    pub(super) fn reason(error: &io::Error) -> Option<String> {
        Some(error.get_ref()?.downcast_ref::<Self>()?.0.clone())
    }
}

impl fmt::Display for NeedsRealChildren {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl Error for NeedsRealChildren {}
