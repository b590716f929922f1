//! Keeps the schedules of one test away from the user's files. `delay_sim::places` has the rules that the simulator enforces.
//!
//! This module tells the simulator its places, provides the private copy that an execution asks for, and resets that copy after
//! each execution. It only ever reads the user's files.

mod copy;
mod lock;
mod reset;
#[cfg(test)]
#[cfg(unix)]
mod tests;

use crate::suite::job::Job;
use copy::WorkspaceCopy;
use delay_driver::execution::Execution;
use delay_sim::{
    places::{CHANGE_MARK, Places, REHEARSAL_EXTENSION, SETTING, decode_path},
    wire::{Fact, mix_bytes},
};
pub(super) use lock::{Holder, WorkspaceLock};
use std::{
    fs::{self, DirBuilder, File},
    io,
    path::{Path, PathBuf},
};

/// The file in a test's directory that says that the test still owes its outputs. A postponed test goes on in a new process.
const OUTPUTS_MARK: &str = "has-outputs";

/// What to do after an execution.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Next {
    GoOn,
    /// The places have changed. The test binary has to start anew, and to run the schedule again.
    Restart,
}

/// The places of one test, and its copy of the workspace.
pub(super) struct UserFiles {
    /// The test's own directory in the run's temporary one. Only the user can enter it.
    directory: PathBuf,
    /// The file through which the test binary learns the `places`.
    pub(super) file: PathBuf,
    places: Places,
    copy: Option<WorkspaceCopy>,
    /// Why the test cannot have a copy, once an attempt has failed.
    copy_error: Option<String>,
    /// True if the latest execution has left the copy with other contents than it had found.
    pub(super) has_changed_copy: bool,
    /// True once an execution has tried to change one of the user's files. A run outside the simulator then really does.
    pub(super) are_at_stake: bool,
    /// A file outside the workspace that the test had created when the simulator stopped it, and that it could not clean up.
    pub(super) leftover: Option<PathBuf>,
}

/// The canonical form of a `path` whose end need not exist.
fn canonical(path: &Path) -> PathBuf {
    let with_existing = |start: &Path| {
        Some(start.canonicalize().ok()?.components().chain(path.strip_prefix(start).ok()?.components()).collect())
    };
    path.ancestors().find_map(with_existing).unwrap_or_else(|| path.to_owned())
}

fn create_private_directory(path: &Path) -> io::Result<()> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(path)
}

impl UserFiles {
    pub(super) fn of(job: &Job, scratch: &Path) -> io::Result<Self> {
        let places = Places {
            workspace: canonical(job.root.as_ref()),
            // Traces lie in `delay/PACKAGE` of the target directory.
            target: canonical(job.traces.ancestors().nth(2).unwrap_or(&job.traces)),
            scratch: canonical(scratch),
            disposable: job.disposable_paths.iter().map(|path| canonical(path)).collect(),
            ..Places::default()
        };
        Self::new(&format!("{} {}", job.binary_id, job.path), places)
    }

    fn new(test: &str, places: Places) -> io::Result<Self> {
        // All names have one length, so that executions have the same addresses.
        let directory = places.scratch.join(format!("{:016x}", mix_bytes(0, test)));
        let places = Places { records: directory.join("records"), ..places };
        create_private_directory(&places.records)?;
        let (copy, copy_error, has_changed_copy, are_at_stake, leftover) = Default::default();
        let file = directory.join("places");
        let mut files = Self { directory, file, places, copy, copy_error, has_changed_copy, are_at_stake, leftover };
        files.save().map(|()| files)
    }

    fn save(&mut self) -> io::Result<()> {
        self.places.copy = self.copy.as_ref().map(|copy| copy.description.clone());
        fs::write(&self.file, self.places.to_bytes())
    }

    pub(super) fn has_copy(&self) -> bool {
        self.copy.is_some()
    }

    /// Prepares the files for the execution after this one. If this `execution` was stopped for good, marks it as unsupported.
    pub(super) fn settle(&mut self, execution: &mut Execution) -> io::Result<Next> {
        let wanted = execution.facts.get(&Fact::WantsCopy).and_then(|text| decode_path(text));
        let mut refusal = execution.facts.get(&Fact::EndangersFiles).cloned();
        if wanted.is_some() || refusal.is_some() {
            self.are_at_stake = true;
            self.leftover = self.created_paths().find(|path| path.symlink_metadata().is_ok());
        }
        let is_rehearsal = execution.has(Fact::RehearsesAppend);
        if is_rehearsal {
            let is_copy = |path: &PathBuf| path.extension().is_some_and(|it| it == REHEARSAL_EXTENSION);
            self.records().filter(is_copy).try_for_each(fs::remove_file)?;
        }
        let mut next = self.reset_copy();
        match (wanted, &self.copy_error) {
            _ if refusal.is_some() => {}
            (Some(path), None) => {
                self.extend_copy(&path);
                next = Next::Restart;
            }
            (Some(path), Some(error)) => {
                let path = self.places.shown(&path);
                refusal = Some(format!("it changes {path}, which is not among the {SETTING}, and {error}"));
            }
            (None, _) if is_rehearsal => (self.places.may_append, next) = (true, Next::Restart),
            (None, _) => {}
        }
        execution.facts.extend(refusal.map(|why| (Fact::Unsupported, why)));
        if next == Next::Restart {
            self.save()?;
        }
        Ok(next)
    }

    fn reset_copy(&mut self) -> Next {
        match self.copy.as_mut().map_or(Ok(false), WorkspaceCopy::reset) {
            Ok(has_changed) => {
                self.has_changed_copy = has_changed;
                Next::GoOn
            }
            Err(error) => {
                self.give_up_copy(&error);
                Next::Restart
            }
        }
    }

    fn extend_copy(&mut self, wanted: &Path) {
        let copy = self.copy.take().map_or_else(|| WorkspaceCopy::new(&self.directory, &self.places, wanted), Ok);
        match copy.and_then(|mut copy| copy.extend(wanted).map(|()| copy)) {
            Ok(copy) => self.copy = Some(copy),
            Err(error) => self.give_up_copy(&error),
        }
    }

    fn give_up_copy(&mut self, error: &io::Error) {
        (self.copy, self.copy_error) = (None, Some(format!("no private copy can be made: {error}")));
    }

    fn records(&self) -> impl Iterator<Item = PathBuf> + use<> {
        fs::read_dir(&self.places.records).into_iter().flatten().flatten().map(|entry| entry.path())
    }

    /// The paths that the test has created outside the workspace.
    fn created_paths(&self) -> impl Iterator<Item = PathBuf> + use<> {
        self.records().filter(|record| record.extension().is_none()).filter_map(|record| record.read_link().ok())
    }

    /// Whether the present run outside the simulator has begun to change the user's files.
    pub(super) fn are_changing(&self) -> bool {
        self.are_at_stake || self.places.records.join(CHANGE_MARK).exists()
    }

    /// Notes that the test has run outside the simulator. That run has written the test's outputs, and may have moved the user's
    /// data to a path that a schedule had created. So later schedules treat all existing files as the user's.
    pub(super) fn end_plain_run(&mut self) -> io::Result<()> {
        _ = fs::remove_file(self.directory.join(OUTPUTS_MARK));
        self.records().try_for_each(fs::remove_file)
    }

    /// Notes that the test's default schedule leaves changes in the workspace, if the latest execution has.
    pub(super) fn note_outputs(&self) -> io::Result<()> {
        if self.has_changed_copy { File::create(self.directory.join(OUTPUTS_MARK)).map(drop) } else { Ok(()) }
    }

    /// Whether the test has outputs that no run has written to the real workspace yet.
    pub(super) fn has_unwritten_outputs(&self) -> bool {
        self.directory.join(OUTPUTS_MARK).exists()
    }
}
