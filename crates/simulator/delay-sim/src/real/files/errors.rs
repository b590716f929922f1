//! Lets calls on files fail, under `--faults io-error=N`. `history/io_errors.rs` judges what the test makes of that.

use super::{Files, inodes::descriptor_path, opened_path, shown};
use crate::{
    devices::{disk::Inode, fault_points::FaultPoints},
    machine::frames,
    scheduler::Scheduler,
    wire::{Fault, Kind},
};
use libc::{EIO, ENOSPC};
use std::{fs, path::Path};

/// The files whose paths begin like this are on no disk.
const PSEUDO_FILES: [&str; 4] = ["/proc/", "/sys/", "/dev/", "/memfd:"];

/// Tests use this as a fast disk.
const SHARED_MEMORY: &str = "/dev/shm";

/// A kind of call that can fail.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Operation {
    Open,
    Read,
    Create,
    Write,
    Resize,
    Sync,
    Rename,
    Remove,
}

impl Operation {
    /// The operation's name in reports, and the errors with which the operation can fail.
    fn describe(self) -> (&'static str, &'static [i32]) {
        match self {
            Self::Open => ("opening", &[EIO]),
            Self::Read => ("a read of", &[EIO]),
            Self::Create => ("creating", &[EIO, ENOSPC]),
            Self::Write => ("a write to", &[EIO, ENOSPC]),
            Self::Resize => ("resizing", &[EIO, ENOSPC]),
            Self::Sync => ("a sync of", &[EIO, ENOSPC]),
            Self::Rename => ("a rename to", &[EIO, ENOSPC]),
            Self::Remove => ("removing", &[EIO]),
        }
    }

    /// Lets the schedule choose one of `outcomes` for this operation on `path`.
    fn chooses_error(
        self,
        scheduler: &mut Scheduler,
        fault_points: &mut FaultPoints,
        path: &Path,
        outcomes: usize,
    ) -> Option<usize> {
        // The calls of libtest are not the test's. A drop that fails to remove files would leave them to the next execution.
        let is_exempt = scheduler.current == 0 || self == Operation::Remove && frames::is_in_drop();
        if !scheduler.budgets.allows(Fault::IoError) || is_exempt || !is_on_disk(path) {
            return None;
        }
        fault_points.chooses_io_error(scheduler, frames::site(), self.describe().0, outcomes)
    }

    fn fail(self, scheduler: &mut Scheduler, kind: Kind, path: &Path, errno: i32) -> i32 {
        let name = if errno == EIO { "EIO" } else { "ENOSPC" };
        inject(scheduler, kind, errno, format!("gets {name} from {} {}", self.describe().0, shown(path)));
        errno
    }

    /// Returns the error, if the schedule lets this operation fail.
    pub(crate) fn may_fail(
        self,
        scheduler: &mut Scheduler,
        fault_points: &mut FaultPoints,
        path: &Path,
    ) -> Result<(), i32> {
        let (_, errors) = self.describe();
        let Some(outcome) = self.chooses_error(scheduler, fault_points, path, errors.len()) else {
            return Ok(());
        };
        Err(self.fail(scheduler, Kind::Deviation, path, errors[outcome]))
    }
}

pub(crate) fn is_on_disk(path: &Path) -> bool {
    // A file that is about to be made has only a directory.
    let in_directory = || fs::canonicalize(path.parent()?).ok().map(|directory| directory.join("new"));
    let real = opened_path(path).or_else(|| fs::canonicalize(path).ok()).or_else(in_directory);
    let is_pseudo = |real: &Path| PSEUDO_FILES.iter().any(|start| real.to_string_lossy().starts_with(start));
    real.is_some_and(|real| !is_pseudo(&real) || real.starts_with(SHARED_MEMORY))
}

/// Logs an injected error, and lets the execution judge what the test makes of that error.
fn inject(scheduler: &mut Scheduler, kind: Kind, errno: i32, text: String) {
    let site = scheduler.user_site(frames::site());
    scheduler.note(kind, site, 0, text);
    scheduler.history.io_errors.injects_error(scheduler.who(), errno, frames::own_calls());
}

impl Files {
    /// Returns how many of `length` bytes a write to `fd`, which may be a regular `file`, may write, or its error. After a partial write the next one fails.
    pub(crate) fn may_fail_write(
        &mut self,
        scheduler: &mut Scheduler,
        fault_points: &mut FaultPoints,
        (fd, file): (i32, Option<Inode>),
        length: usize,
    ) -> Result<usize, i32> {
        let Some(file) = file.filter(|_| scheduler.budgets.allows(Fault::IoError)) else {
            return Ok(length);
        };
        let (path, (_, errors)) = (descriptor_path(fd), Operation::Write.describe());
        if self.full.extract_if(.., |full| *full == file).count() > 0 {
            return Err(Operation::Write.fail(scheduler, Kind::Note, &path, ENOSPC));
        }
        let Some(outcome) =
            Operation::Write.chooses_error(scheduler, fault_points, &path, errors.len() + usize::from(length > 1))
        else {
            return Ok(length);
        };
        if let Some(errno) = errors.get(outcome) {
            return Err(Operation::Write.fail(scheduler, Kind::Deviation, &path, *errno));
        }
        self.full.push(file);
        let text = format!("writes only {} of {length} bytes to {}, as on a full disk", length / 2, shown(&path));
        inject(scheduler, Kind::Deviation, ENOSPC, text);
        Ok(length / 2)
    }
}
