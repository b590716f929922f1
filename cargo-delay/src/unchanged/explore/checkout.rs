//! Keeps or undoes the changes that a schedule makes to the user's files, so that a run leaves the checkout as `cargo test` would.
//!
//! | the schedule | in the checkout | elsewhere |
//! |---|---|---|
//! | the first of a search, if it passes | kept | kept |
//! | any other that passes | undone | kept |
//! | it fails, ends early, or runs a generated race | undone | undone |

use crate::{run::user_files::Journal, suite::job::Job};
use delay_driver::execution::Execution;
use delay_sim::wire::{Fact, Schedule};
use std::path::{Path, PathBuf};

/// The facts of an execution that has not run the test to a successful end, even if its exit status is 0.
const INCOMPLETE: [Fact; 8] = [
    Fact::Cut,
    Fact::Deadlock,
    Fact::TimedOut,
    Fact::OutOfMemory,
    Fact::Unsupported,
    Fact::WantsServer,
    Fact::WantsRealPorts,
    Fact::ServerIsDown,
];

/// The user's workspace without its target directory.
#[derive(Clone, Default)]
pub(super) struct Checkout {
    root: PathBuf,
    target: PathBuf,
    /// The next complete run of the default schedule leaves its changes, as the one run of `cargo test` does.
    pub(super) keeps_next_run: bool,
}

impl Checkout {
    pub(super) fn of(job: &Job) -> Self {
        let canonical = |path: &Path| path.canonicalize().unwrap_or_else(|_| path.to_owned());
        // Traces lie in `delay/PACKAGE` of the target directory.
        let target = job.traces.ancestors().nth(2).unwrap_or(&job.traces);
        Self { root: canonical(job.root.as_ref()), target: canonical(target), keeps_next_run: false }
    }

    fn contains(&self, path: &Path) -> bool {
        path.starts_with(&self.root) && (!path.starts_with(&self.target) || self.root.starts_with(&self.target))
    }

    /// Undoes or keeps what the `journal` has recorded of this `execution` of a `schedule`.
    pub(super) fn settle(&mut self, journal: &Journal, schedule: &Schedule, execution: &Execution) {
        let has_ended_early = execution.status != 0 || INCOMPLETE.iter().any(|fact| execution.has(*fact));
        let is_complete = !has_ended_early && schedule.settings.scenario.is_none();
        let is_default = schedule.deviations.is_empty() && schedule.draw.is_none();
        let is_kept = is_complete && is_default && std::mem::take(&mut self.keeps_next_run);
        journal.undo(|path| !is_kept && (!is_complete || self.contains(path)));
    }
}
