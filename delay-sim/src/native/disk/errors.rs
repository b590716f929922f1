//! Lets calls on files fail, under `--faults io-error=N`. `model/io_errors.rs` judges what the test makes of that.

use super::{descriptor_path, opened_path, regular_file, shown};
use crate::{
    native::{frames, turns::Sim},
    wire::{Fault, Kind, Site},
};
use libc::{EIO, ENOSPC, c_char};
use std::{fs, path::Path};

/// The files whose paths begin like this are on no disk.
const PSEUDO_FILES: [&str; 4] = ["/proc/", "/sys/", "/dev/", "/memfd:"];
/// Tests use this as a fast disk.
const SHARED_MEMORY: &str = "/dev/shm";

/// A kind of call that can fail.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(in crate::native) enum Operation {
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
    /// Its name in reports, and its errors.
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
}

fn is_on_disk(path: &Path) -> bool {
    // A file that is about to be made has only a directory.
    let in_directory = || fs::canonicalize(path.parent()?).ok().map(|directory| directory.join("new"));
    let real = opened_path(path).or_else(|| fs::canonicalize(path).ok()).or_else(in_directory);
    let is_pseudo = |real: &Path| PSEUDO_FILES.iter().any(|start| real.to_string_lossy().starts_with(start));
    real.is_some_and(|real| !is_pseudo(&real) || real.starts_with(SHARED_MEMORY))
}

impl Sim {
    /// Lets the schedule choose one of `outcomes` for an operation on `path`.
    fn chooses_error(&mut self, operation: Operation, path: &Path, outcomes: usize) -> Option<usize> {
        // The calls of libtest are not the test's. A drop that fails to remove files would leave them to the next execution.
        let is_exempt = self.model.current == 0 || operation == Operation::Remove && frames::is_in_drop();
        if !self.model.allows(Fault::IoError) || is_exempt || !is_on_disk(path) {
            return None;
        }
        self.model.chooses_io_error(frames::site(), operation.describe().0, outcomes)
    }

    fn inject(&mut self, kind: Kind, errno: i32, text: String) {
        let site = self.model.user_site(frames::site());
        self.model.note(kind, site, 0, text);
        self.model.injects_error(errno, frames::own_calls());
    }

    fn fail_operation(&mut self, kind: Kind, operation: Operation, path: &Path, errno: i32) -> i32 {
        let name = if errno == EIO { "EIO" } else { "ENOSPC" };
        self.inject(kind, errno, format!("gets {name} from {} {}", operation.describe().0, shown(path)));
        errno
    }

    /// Returns the error, if the schedule lets this operation fail.
    pub(in crate::native) fn may_fail(&mut self, operation: Operation, path: &Path) -> Result<(), i32> {
        let (_, errors) = operation.describe();
        let Some(outcome) = self.chooses_error(operation, path, errors.len()) else { return Ok(()) };
        Err(self.fail_operation(Kind::Deviation, operation, path, errors[outcome]))
    }

    /// Returns how many of `length` bytes a write to `fd` may write, or its error. After a partial write the next one fails.
    pub(super) fn may_fail_write(&mut self, fd: i32, length: usize) -> Result<usize, i32> {
        let Some(file) = self.model.allows(Fault::IoError).then(|| regular_file(fd)).flatten() else {
            return Ok(length);
        };
        let (path, (_, errors)) = (descriptor_path(fd), Operation::Write.describe());
        if self.files.recorder.full.extract_if(.., |full| *full == file).count() > 0 {
            return Err(self.fail_operation(Kind::Note, Operation::Write, &path, ENOSPC));
        }
        let Some(outcome) = self.chooses_error(Operation::Write, &path, errors.len() + usize::from(length > 1)) else {
            return Ok(length);
        };
        if let Some(errno) = errors.get(outcome) {
            return Err(self.fail_operation(Kind::Deviation, Operation::Write, &path, *errno));
        }
        self.files.recorder.full.push(file);
        let text = format!("writes only {} of {length} bytes to {}, as on a full disk", length / 2, shown(&path));
        self.inject(Kind::Deviation, ENOSPC, text);
        Ok(length / 2)
    }

    /// The step before a read of the file `fd`. Returns the error, if the schedule lets the read fail.
    pub(in crate::native) fn before_file_read(&mut self, fd: i32) -> Result<(), i32> {
        self.before_looking_at_files();
        if self.model.allows(Fault::IoError) { self.may_fail(Operation::Read, &descriptor_path(fd)) } else { Ok(()) }
    }

    /// The step before a call whose result depends on what is on the disk.
    pub(in crate::native) fn before_looking_at_files(&mut self) {
        self.before_file_use();
        self.looks_at_files();
    }

    pub(in crate::native) fn looks_at_files(&mut self) {
        if self.model.follows_io_errors() && !frames::is_in_drop() {
            self.model.moves_to(frames::own_calls());
            self.model.reads_disk();
        }
    }

    /// Keeps track of where the running task is in the user's code, at a step with this `site`.
    pub(in crate::native) fn follow_for_io_errors(&mut self, site: Site) {
        if self.model.follows_io_errors() && site.own != self.model.me().site.own && !frames::is_in_drop() {
            self.model.moves_to(frames::own_calls());
        }
    }
}

wrap! {
    // std calls this for the message of an `io::Error`.
    fn __xpg_strerror_r(sim, errno: i32, buffer: *mut c_char, length: usize) -> i32 {
        sim.model.formats_error(errno);
        __xpg_strerror_r::real(errno, buffer, length)
    }
}
