//! Locks on files, and the release of a node's locks when it crashes.

use super::{descriptors::fcntl, io, turns::Sim};
use crate::model::Wait;
use std::collections::BTreeMap;

#[derive(Default)]
pub(super) struct Locks {
    /// By descriptor: the inode that the test has locked through it, and the host that has done so.
    held: BTreeMap<i32, (u64, usize)>,
    /// By descriptor: the node that has used `F_SETLK` on it.
    process_wide: BTreeMap<i32, usize>,
    /// By address: the node that holds a mutex of pthreads. A C library may hold a static one while it uses a file.
    pub(super) mutexes: BTreeMap<usize, usize>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum LockRequest {
    Wait,
    Try,
    Release,
}

impl Locks {
    pub(super) fn is_held_by(&self, fd: i32) -> bool {
        self.held.contains_key(&fd)
    }

    pub(super) fn close(&mut self, fd: i32) {
        self.held.remove(&fd);
        self.process_wide.remove(&fd);
    }

    /// The descriptors on which `host` has used `F_SETLK`.
    pub(super) fn take_process_locks(&mut self, host: usize) -> Vec<i32> {
        self.process_wide.extract_if(.., |_, owner| *owner == host).map(|(fd, _)| fd).collect()
    }
}

impl Sim {
    /// Repeats `attempt`, which takes or releases a lock on `fd` without blocking, for as long as the program's call would block.
    fn lock(&mut self, fd: i32, request: LockRequest, attempt: impl Fn() -> i32) -> i32 {
        self.before_file_use();
        let (inode, host) = (io::status(fd).st_ino, self.model.me().host);
        self.files.locks.held.remove(&fd);
        while attempt() != 0 {
            if request != LockRequest::Wait || super::errno() != libc::EWOULDBLOCK {
                return -1;
            }
            if self.files.locks.held.values().any(|(held, _)| *held == inode) {
                self.block(Wait::Release, None);
            } else {
                // Another process has it.
                self.give_way();
            }
        }
        self.files.locks.held.extend((request != LockRequest::Release).then_some((fd, (inode, host))));
        self.made_room(0)
    }

    /// `F_OFD_SETLK` and `F_OFD_SETLKW`. Unlike POSIX's older locks, these exclude the threads of one process.
    pub(super) unsafe fn lock_range(&mut self, fd: i32, command: i32, range: *const libc::flock) -> i32 {
        let request = match command {
            _ if range.as_ref().is_some_and(|range| i32::from(range.l_type) == libc::F_UNLCK) => LockRequest::Release,
            libc::F_OFD_SETLKW => LockRequest::Wait,
            _ => LockRequest::Try,
        };
        self.lock(fd, request, || fcntl::real(fd, libc::F_OFD_SETLK, range.expose_provenance()))
    }

    pub(super) fn uses_process_lock(&mut self, fd: i32) {
        let host = self.model.me().host;
        self.files.locks.process_wide.extend((host != 0).then_some((fd, host)));
    }

    /// Closing the descriptors of `host` would not do, since a memory map keeps a lock alive.
    pub(super) fn release_locks(&mut self, host: usize) {
        let descriptors: Vec<_> = self.files.locks.held.extract_if(.., |_, (_, owner)| *owner == host).collect();
        let mutexes: Vec<_> = self.files.locks.mutexes.extract_if(.., |_, owner| *owner == host).collect();
        // SAFETY: zeros are a valid range, and stand for the whole file. A mutex that is locked has not been freed.
        unsafe {
            let whole = libc::flock { l_type: libc::F_UNLCK as i16, ..std::mem::zeroed() };
            for (fd, _) in descriptors {
                flock::real(fd, libc::LOCK_UN);
                fcntl::real(fd, libc::F_OFD_SETLK, (&raw const whole).expose_provenance());
            }
            for (mutex, _) in mutexes {
                self.released(mutex, libc::pthread_mutex_unlock(std::ptr::with_exposed_provenance_mut(mutex)));
            }
        }
        self.model.wake(usize::MAX, |wait| *wait == Wait::Release);
    }
}

wrap! {
    fn flock(sim, fd: i32, operation: i32) -> i32 {
        let request = match operation {
            _ if operation & libc::LOCK_UN != 0 => LockRequest::Release,
            _ if operation & libc::LOCK_NB != 0 => LockRequest::Try,
            _ => LockRequest::Wait,
        };
        sim.lock(fd, request, || libc::flock(fd, operation | libc::LOCK_NB))
    }
}
