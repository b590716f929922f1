//! The locks that each node holds, which its crash releases.

use super::Files;
use crate::scheduler::Scheduler;
use std::collections::BTreeMap;

/// A lock that the test has taken through a descriptor.
pub(crate) struct Held {
    pub(crate) inode: u64,
    pub(crate) host: usize,
    /// The operation of `flock`, or `None` for a lock on a range.
    pub(crate) operation: Option<i32>,
}

#[derive(Default)]
pub(crate) struct Locks {
    held: BTreeMap<i32, Held>,
    /// Another process has copies of the descriptors, so closing one does not release its lock.
    pub(super) are_shared: bool,
    /// By descriptor: the node that has used `F_SETLK` on it.
    process_wide: BTreeMap<i32, usize>,
    /// By address: the node that holds a mutex of pthreads. A C library may hold a static one while it uses a file.
    pub(crate) mutexes: BTreeMap<usize, usize>,
}

/// Releases the locks that belong to the open file behind `fd`.
pub(super) fn unlock(fd: i32) {
    // SAFETY: zeros are a valid range, and stand for the whole file. The call only reads that range.
    unsafe {
        let whole = libc::flock { l_type: libc::F_UNLCK as i16, ..std::mem::zeroed() };
        libc::flock(fd, libc::LOCK_UN);
        libc::fcntl(fd, libc::F_OFD_SETLK, &raw const whole);
    }
}

impl Locks {
    pub(crate) fn is_held_by(&self, fd: i32) -> bool {
        self.held.contains_key(&fd)
    }

    /// Whether the test has locked the file with this `inode` through any descriptor.
    pub(crate) fn is_locked(&self, inode: u64) -> bool {
        self.held.values().any(|held| held.inode == inode)
    }

    /// The call of `flock` that would give `fd` its present lock. `None` if that lock is on a range.
    pub(super) fn flock_operation(&self, fd: i32) -> Option<i32> {
        self.held.get(&fd).map_or(Some(libc::LOCK_UN), |held| held.operation)
    }

    pub(crate) fn hold(&mut self, fd: i32, held: Held) {
        self.held.insert(fd, held);
    }

    pub(crate) fn release(&mut self, fd: i32) {
        self.held.remove(&fd);
    }

    /// Releases the locks of `host` on files. Closing its descriptors would not do, since a memory map keeps a lock alive.
    pub(crate) fn release_all(&mut self, host: usize) {
        self.held.extract_if(.., |_, held| held.host == host).for_each(|(fd, _)| unlock(fd));
    }

    pub(crate) fn close(&mut self, fd: i32) {
        if self.held.remove(&fd).is_some() && self.are_shared {
            unlock(fd);
        }
        self.process_wide.remove(&fd);
    }

    /// The descriptors on which `host` has used `F_SETLK`.
    pub(super) fn take_process_locks(&mut self, host: usize) -> Vec<i32> {
        self.process_wide.extract_if(.., |_, owner| *owner == host).map(|(fd, _)| fd).collect()
    }
}

impl Files {
    pub(crate) fn uses_process_lock(&mut self, scheduler: &mut Scheduler, fd: i32) {
        let host = scheduler.me().host;
        self.locks.process_wide.extend((host != 0).then_some((fd, host)));
    }
}
