//! The locks that each node holds, which its crash releases. Those on files are in the table of descriptors.

use crate::kernel::descriptors::Descriptors;
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct Locks {
    /// Another process has copies of the descriptors, so closing one does not release its lock.
    pub(super) are_shared: bool,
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

/// Releases the locks of `host` on files. Closing its descriptors would not do, since a memory map keeps a lock alive.
pub(crate) fn release_all(table: &mut Descriptors, host: usize) {
    for (fd, descriptor) in table.iter_mut() {
        descriptor.lock.take_if(|lock| lock.host == host).inspect(|_| unlock(fd));
    }
}

impl Locks {
    /// The program is about to close `fd`, through which it holds a lock.
    pub(crate) fn close(&self, fd: i32) {
        if self.are_shared {
            unlock(fd);
        }
    }
}
