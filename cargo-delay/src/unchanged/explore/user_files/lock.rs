//! Makes the tests of one workspace take turns where they could see each other's changes to the user's files.
//!
//! Under `cargo test`, such tests often share a static mutex. Here each test has a process of its own, so the locks are files.
//! A test takes its locks on servers first, and never waits for a server while it holds this lock.

use crate::{
    suite::job::Job,
    unchanged::explore::sharing::{Mode, lock_file, wait_for_lock},
};
use std::{fs::File, io};

/// Who asks for the lock.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in super::super) enum Holder {
    /// Any number of schedules can run at once.
    Schedule,
    /// A run outside the simulator, which might change files. It excludes other such runs.
    PlainRun,
    /// A run outside the simulator that is known to change files. It also excludes all schedules.
    ChangingRun,
}

pub(in super::super) struct WorkspaceLock {
    plain_runs: File,
    /// A run holds this lock while it waits for `files`, which keeps new schedules from starting. Otherwise the run could wait for ever.
    queue: File,
    files: File,
}

impl WorkspaceLock {
    pub(in super::super) fn of(job: &Job) -> io::Result<Self> {
        let open = |name| lock_file(&job.traces.with_file_name(".workspaces"), &format!("{name} of {}", job.root));
        Ok(Self { plain_runs: open("plain runs")?, queue: open("queue")?, files: open("files")? })
    }

    /// `on_wait` is called again and again while another test is in the way.
    pub(in super::super) fn acquire(&self, holder: Holder, on_wait: impl Fn() -> io::Result<()>) -> io::Result<()> {
        if holder != Holder::Schedule {
            wait_for_lock(&self.plain_runs, Mode::Exclusive, &on_wait)?;
        }
        if holder == Holder::PlainRun {
            return Ok(());
        }
        let mode = if holder == Holder::Schedule { Mode::Shared } else { Mode::Exclusive };
        wait_for_lock(&self.queue, mode, &on_wait)?;
        wait_for_lock(&self.files, mode, &on_wait).and(self.queue.unlock())
    }

    pub(in super::super) fn release(&self, holder: Holder) -> io::Result<()> {
        self.files.unlock()?;
        if holder == Holder::Schedule { Ok(()) } else { self.plain_runs.unlock() }
    }
}
