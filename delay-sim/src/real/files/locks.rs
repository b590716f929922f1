//! The locks that each node holds, which its crash releases.

use super::Files;
use crate::scheduler::Scheduler;
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct Locks {
    /// By descriptor: the inode that the test has locked through it, and the host that has done so.
    held: BTreeMap<i32, (u64, usize)>,
    /// By descriptor: the node that has used `F_SETLK` on it.
    process_wide: BTreeMap<i32, usize>,
    /// By address: the node that holds a mutex of pthreads. A C library may hold a static one while it uses a file.
    pub(crate) mutexes: BTreeMap<usize, usize>,
}

impl Locks {
    pub(crate) fn is_held_by(&self, fd: i32) -> bool {
        self.held.contains_key(&fd)
    }

    /// Whether the test has locked the file with this `inode` through any descriptor.
    pub(crate) fn is_locked(&self, inode: u64) -> bool {
        self.held.values().any(|(held, _)| *held == inode)
    }

    pub(crate) fn hold(&mut self, fd: i32, inode: u64, host: usize) {
        self.held.insert(fd, (inode, host));
    }

    pub(crate) fn release(&mut self, fd: i32) {
        self.held.remove(&fd);
    }

    /// Releases the locks of `host` on files. Closing its descriptors would not do, since a memory map keeps a lock alive.
    pub(crate) fn release_all(&mut self, host: usize) {
        for (fd, _) in self.held.extract_if(.., |_, (_, owner)| *owner == host) {
            // SAFETY: zeros are a valid range, and stand for the whole file. The call only reads that range.
            unsafe {
                let whole = libc::flock { l_type: libc::F_UNLCK as i16, ..std::mem::zeroed() };
                libc::flock(fd, libc::LOCK_UN);
                libc::fcntl(fd, libc::F_OFD_SETLK, &raw const whole);
            }
        }
    }

    pub(crate) fn close(&mut self, fd: i32) {
        self.held.remove(&fd);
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
