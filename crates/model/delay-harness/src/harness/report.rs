//! The result of a search, as the user of a `Checker` gets it.

use super::{failure, session::Failure};
use delay_formats::{
    coverage::Coverage,
    verdict::{Stop, Unsupported, problem},
};

/// What a check covered and found.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Report {
    /// What was covered.
    pub coverage: Coverage,
    /// Why the search stopped.
    pub stop: Stop,
    /// The failing execution, minimised.
    pub failure: Option<Failure>,
}

impl Report {
    /// What was covered, in sentences with their numbers.
    pub fn sentences(&self) -> String {
        self.coverage.sentences(&self.stop)
    }

    /// The same in one plain line, and at most two of advice.
    pub fn summary(&self) -> String {
        self.coverage.summary(&self.stop)
    }

    /// What the program has done that no search can follow, if the search has stopped for that reason. More time would not help.
    pub fn unsupported(&self) -> Option<Unsupported> {
        if let Stop::Unsupported(reason) = &self.stop { Some(reason.clone()) } else { None }
    }

    /// Whether a violation was found.
    pub fn is_failure(&self) -> bool {
        self.failure.is_some()
    }

    /// Whether everything was visited: nothing found, nothing cut, nothing uncontrolled.
    pub fn is_complete(&self) -> bool {
        self.coverage.is_complete(&self.stop)
    }

    /// Panics with the failure's report if there is one, or if nothing could be said of the program.
    ///
    /// # Panics
    /// See above.
    #[track_caller]
    pub fn assert_passed(&self) {
        if let Some(failure) = &self.failure {
            let beyond = if matches!(self.stop, Stop::Found(_)) { "" } else { " beyond `max_delays`" };
            panic!("{}", failure::report(failure, &format!("found by a Checker{beyond}"), None));
        }
        if let Some(problem) = problem(&self.stop) {
            panic!("{problem}");
        }
    }
}
