//! The result of a search, as the user of a `Checker` gets it.

use super::{failure, session::Failure};
use delay_formats::{
    coverage::Coverage,
    verdict::{Stop, Unsupported},
};

/// The explanation that follows a report of nondeterminism.
pub(super) const NONDETERMINISM: &str = "the same choices led to different behaviour; usual causes: iteration order of std HashMap or HashSet (use delay::collections), SystemTime or Instant (use delay::time), a random generator (use delay::rng), statics, Rc or Arc state shared between tasks, threads, a checkpoint that leaves part of the state out";

/// What a check covered and found.
#[derive(Clone, Debug)]
pub struct Report {
    /// What was covered.
    pub coverage: Coverage,
    /// Why the search stopped. If the program is [unsupported](Self::unsupported), this is [`Stop::Time`].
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
        self.coverage.unsupported()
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

/// Why nothing can be said of the program, if so.
pub(super) fn problem(stop: &Stop) -> Option<String> {
    match stop {
        Stop::Nondeterministic(divergence) => {
            Some(format!("uncontrolled nondeterminism: {divergence}\n  {NONDETERMINISM}"))
        }
        Stop::Unsound(process) => Some(format!(
            "the explorer is not sound: it chose {process}, which cannot run or was already chosen in the same state; check the explorer with delay::explorer::check_soundness"
        )),
        Stop::Impossible(what) => Some(what.clone()),
        Stop::Irreducible(what) => {
            Some(format!("reduction \"dpor\" does not support {what}: remove the key `reduction`"))
        }
        Stop::Exhausted
        | Stop::Delays
        | Stop::Samples
        | Stop::Time
        | Stop::States
        | Stop::Memory
        | Stop::Interrupted
        | Stop::Found(_) => None,
    }
}
