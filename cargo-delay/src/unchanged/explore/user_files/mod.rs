//! Keeps the schedules of one test away from the user's files. `delay_sim::places` has the rules that the simulator enforces.
//!
//! This module tells the simulator where the test may change files, provides the private copy that an execution asks for, and
//! resets that copy after each execution. This module only ever reads the user's files.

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
    places::{CHANGE_MARK, Places, SETTING, decode_path, moved},
    wire::{End, Fact, mix_bytes},
};
pub(super) use lock::{Holder, WorkspaceLock};
use std::{
    fs::{self, DirBuilder, File},
    io, mem,
    path::{Path, PathBuf},
};

/// This marker file exists while the test's changes to the workspace have only been made in the copy. It is a file and not a field,
/// because a postponed test continues in a new process.
const OUTPUTS_MARK: &str = "has-outputs";

/// This marker file exists once a schedule has left real files outside the workspace. After a postponement, the test finds those
/// files in place and would not create them again.
const LEFT_FILES_MARK: &str = "has-left-files";

/// After this many executions that leave files, the records of removed files are deleted. Random names would add records without end.
const PRUNE_EVERY: u64 = 64;

/// What to do after an execution.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Next {
    GoOn,
    /// The places have changed. The test binary has to start anew, and to run the schedule again.
    Restart,
}

/// The places of one test, and its copy of the workspace.
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(super) struct UserFiles {
    /// The test's own directory in the run's temporary one. Only the user can enter it.
    directory: PathBuf,
    /// The file through which the test binary learns the `places`.
    pub(super) file: PathBuf,
    places: Places,
    copy: Option<WorkspaceCopy>,
    /// Why the test cannot have a copy, once an attempt has failed.
    copy_error: Option<String>,
    /// True once an execution has decided whether the test's new files outside the workspace are real.
    has_rehearsed_creation: bool,
    /// True once a schedule of this run has left real files outside the workspace.
    has_left_files: bool,
    /// How many executions of this process have changed real files outside the workspace.
    executions_with_changes: u64,
    /// True if the latest execution has left the copy with other contents than it had found.
    pub(super) has_changed_copy: bool,
    /// True once an execution has tried to change one of the user's files, so a run outside the simulator is known to change them.
    pub(super) are_at_stake: bool,
    /// A new file outside the workspace that is still there because the simulator stopped the test before its clean-up.
    pub(super) leftover: Option<PathBuf>,
}

/// The canonical form of a `path` whose end need not exist.
fn canonical(path: &Path) -> PathBuf {
    let with_existing = |start: &Path| moved(path, start, &start.canonicalize().ok()?);
    path.ancestors().find_map(with_existing).unwrap_or_else(|| path.to_owned())
}

/// Unlike `Path::exists`, this is also true for a dangling symbolic link.
fn exists(path: &Path) -> bool {
    path.symlink_metadata().is_ok()
}

fn create_private_directory(path: &Path) -> io::Result<()> {
    let mut builder = DirBuilder::new();
    #[cfg(unix)]
    std::os::unix::fs::DirBuilderExt::mode(&mut builder, 0o700);
    builder.recursive(true).create(path)
}

/// The reason for an `OPEN` result, if the `execution` has failed after it appended to a stand-in and started a child.
/// The child reads the real file, so it has missed that append.
fn misled_child(execution: &Execution) -> Option<String> {
    let path = execution.facts.get(&Fact::RehearsesAppend).filter(|_| execution.has(Fact::HasChildren))?;
    (execution.end.is_programs_own() && !execution.has_succeeded()).then(|| {
        format!("it appends to {path}, which is not among the {SETTING}, and its child process would not see the private copy")
    })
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
        // The simulator copies this path into memory. A name of fixed length keeps the memory layout the same for every test and run.
        let directory = places.scratch.join(format!("{:016x}", mix_bytes(0, test)));
        let places = Places { records: directory.join("records"), stand_ins: directory.join("new"), ..places };
        create_private_directory(&places.records)?;
        let (copy, copy_error, has_rehearsed_creation, has_changed_copy, are_at_stake, leftover) = Default::default();
        let (file, has_left_files) = (directory.join("places"), directory.join(LEFT_FILES_MARK).exists());
        let mut files = Self {
            directory,
            file,
            places,
            copy,
            copy_error,
            has_rehearsed_creation,
            has_left_files,
            executions_with_changes: 0,
            has_changed_copy,
            are_at_stake,
            leftover,
        };
        files.save().map(|()| files)
    }

    fn save(&mut self) -> io::Result<()> {
        self.places.copy = self.copy.as_ref().map(|copy| copy.description.clone());
        fs::write(&self.file, self.places.to_bytes())
    }

    pub(super) fn has_copy(&self) -> bool {
        self.copy.is_some()
    }

    /// Resets the copy and the stand-ins after an `execution`, and provides any file that the execution was stopped for. If no copy
    /// can make the test safe, ends the execution with `End::EndangersFiles`, which makes the result `OPEN`.
    pub(super) fn settle(&mut self, execution: &mut Execution) -> io::Result<Next> {
        let wanted = execution.ended_by(End::WantsCopy).and_then(decode_path);
        let mut refusal =
            execution.ended_by(End::EndangersFiles).map(str::to_owned).or_else(|| misled_child(execution));
        if wanted.is_some() || refusal.is_some() {
            self.are_at_stake = true;
            self.leftover = self.leftover.take().filter(|path| exists(path)).or_else(|| self.created_file());
        }
        if execution.has(Fact::LeavesFiles) {
            self.prune_records()?;
        }
        if self.has_left_files {
            execution.facts.entry(Fact::LeavesFiles).or_default();
        } else if execution.has(Fact::LeavesFiles) {
            self.has_left_files = true;
            File::create(self.directory.join(LEFT_FILES_MARK))?;
        }
        let (has_left_stand_ins, mut next) = (self.clear_stand_ins(execution)?, self.reset_copy());
        match (wanted, self.copy_error.clone()) {
            _ if refusal.is_some() => {}
            (Some(path), None) => {
                self.extend_copy(&path);
                next = Next::Restart;
            }
            (Some(path), Some(error)) => {
                let path = self.places.shown(&path);
                refusal = Some(format!("it changes {path}, which is not among the {SETTING}, and {error}"));
            }
            (None, _) if self.ends_rehearsal(execution, has_left_stand_ins) => next = Next::Restart,
            (None, _) => {}
        }
        if let Some(why) = refusal {
            (execution.end, execution.end_text) = (End::EndangersFiles, why);
        }
        if next == Next::Restart {
            self.save()?;
        }
        Ok(next)
    }

    /// Removes the stand-ins of an `execution`. Returns whether the test had not removed them all itself.
    fn clear_stand_ins(&self, execution: &Execution) -> io::Result<bool> {
        // An execution that was killed has not said what it has created.
        if execution.totals.steps > 0 && !execution.has(Fact::SharesFiles) || !self.places.stand_ins.exists() {
            return Ok(false);
        }
        let is_used = |slot: fs::DirEntry| fs::read_dir(slot.path()).is_ok_and(|mut entries| entries.next().is_some());
        let has_any = fs::read_dir(&self.places.stand_ins)?.flatten().any(is_used);
        reset::remove_tree(&self.places.stand_ins).map(|()| has_any)
    }

    /// Switches the test from stand-ins to real files if its `execution` needs those, or has passed and left outputs in stand-ins.
    /// Returns true if anything was switched, in which case the schedule has to run again.
    fn ends_rehearsal(&mut self, execution: &Execution, has_left_stand_ins: bool) -> bool {
        let before = (self.places.may_append, self.places.may_create);
        // Only an execution that has passed shows all that the test does with its files.
        let has_passed = execution.has_succeeded();
        let has_created = execution.has(Fact::RehearsesCreation);
        let is_first = has_passed && has_created && !mem::replace(&mut self.has_rehearsed_creation, true);
        // A node syncs the real directory of its new file, and a server may read that file.
        let has_other_users = execution.has(Fact::HasNodes) || execution.has(Fact::UsesServer);
        let needs_real = execution.end == End::WantsRealFiles || has_created && has_other_users;
        self.places.may_append |= has_passed && execution.has(Fact::RehearsesAppend);
        self.places.may_create |= needs_real || is_first && has_left_stand_ins;
        before != (self.places.may_append, self.places.may_create)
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

    /// Counts an execution that has changed real files, and now and then deletes the records of the files that no longer exist.
    fn prune_records(&mut self) -> io::Result<()> {
        self.executions_with_changes += 1;
        if !self.executions_with_changes.is_multiple_of(PRUNE_EVERY) {
            return Ok(());
        }
        self.records()
            .filter(|record| record.read_link().is_ok_and(|path| !exists(&path)))
            .try_for_each(fs::remove_file)
    }

    /// A file that a schedule has created outside the workspace, and that is still there.
    pub(super) fn created_file(&self) -> Option<PathBuf> {
        self.records().filter_map(|record| record.read_link().ok()).filter(|path| exists(path)).min()
    }

    /// Whether the present run outside the simulator has begun to change the user's files.
    pub(super) fn are_changing(&self) -> bool {
        self.are_at_stake || self.places.records.join(CHANGE_MARK).exists()
    }

    /// Forgets, after a run outside the simulator, that the test's outputs were unwritten, and which files its schedules have created.
    /// That run may have moved the user's data to one of those paths, so later schedules must treat all existing files as the user's.
    pub(super) fn end_plain_run(&mut self) -> io::Result<()> {
        _ = fs::remove_file(self.directory.join(OUTPUTS_MARK));
        self.records().try_for_each(fs::remove_file)
    }

    /// Notes that the test's default schedule leaves changes in the workspace.
    pub(super) fn note_outputs(&self) -> io::Result<()> {
        File::create(self.directory.join(OUTPUTS_MARK)).map(drop)
    }

    /// Whether the test has outputs that no run has written to the real workspace yet.
    pub(super) fn has_unwritten_outputs(&self) -> bool {
        self.directory.join(OUTPUTS_MARK).exists()
    }
}
