//! The calls that lock files. A thread that has to wait for a lock blocks in the simulation, and not in the kernel.

use super::descriptors::{Descriptor, fcntl};
use crate::{
    history::races::Use,
    kernel::descriptors::Lock,
    machine::errno::errno,
    real::{
        descriptor,
        files::{descriptor_path, narrate_file_change, narrate_result},
    },
    scheduler::Wait,
    wire::FileAction,
};

#[derive(Clone, Copy, PartialEq, Eq)]
enum LockRequest {
    Wait,
    Try,
    Release,
}

impl Descriptor<'_> {
    /// Repeats `attempt`, which takes or releases a lock on this file without blocking, for as long as the program's call would block.
    /// Only `flock` has an `operation`.
    fn lock(&mut self, request: LockRequest, operation: Option<i32>, attempt: impl Fn() -> i32) -> i32 {
        let fd = self.fd;
        self.sim.before_file_use(Use::Write, || descriptor_path(fd));
        narrate_file_change(self.sim.scheduler);
        let (inode, host) = (descriptor::identity(&self.sim.devices.kernel, fd).1.1, self.sim.scheduler.me().host);
        self.sim.devices.kernel.table().get_mut(fd).into_iter().for_each(|it| it.lock = None);
        let action = if request == LockRequest::Release { FileAction::Unlocks } else { FileAction::Locks };
        while attempt() != 0 {
            if request != LockRequest::Wait || errno() != libc::EWOULDBLOCK {
                return narrate_result(self.sim.scheduler, action, -1);
            }
            if self.sim.devices.kernel.descriptors.iter().any(|(_, it)| it.lock.is_some_and(|lock| lock.inode == inode))
            {
                self.sim.block(Wait::Release, None);
            } else {
                // Another process has it.
                self.sim.give_way();
            }
        }
        narrate_result(self.sim.scheduler, action, 0);
        if request != LockRequest::Release {
            self.sim
                .devices
                .kernel
                .table()
                .entry(fd)
                .into_iter()
                .for_each(|it| it.lock = Some(Lock { inode, host, operation }));
        }
        self.sim.made_room(false, false, 0)
    }

    /// `F_OFD_SETLK` and `F_OFD_SETLKW`. Unlike POSIX's older locks, these exclude the threads of one process.
    ///
    /// # Safety
    /// `range` is null, or can be read.
    pub(super) unsafe fn lock_range(&mut self, command: i32, range: *const libc::flock) -> i32 {
        let fd = self.fd;
        let request = match command {
            _ if range.as_ref().is_some_and(|range| i32::from(range.l_type) == libc::F_UNLCK) => LockRequest::Release,
            libc::F_OFD_SETLKW => LockRequest::Wait,
            _ => LockRequest::Try,
        };
        self.lock(request, None, || fcntl::real(fd, libc::F_OFD_SETLK, range.expose_provenance()))
    }
}

wrap! {
    @kernel

    fn flock(sim, fd: i32, operation: i32) -> i32 {
        let request = match operation {
            _ if operation & libc::LOCK_UN != 0 => LockRequest::Release,
            _ if operation & libc::LOCK_NB != 0 => LockRequest::Try,
            _ => LockRequest::Wait,
        };
        Descriptor { sim, fd }.lock(request, Some(operation), || libc::flock(fd, operation | libc::LOCK_NB))
    }
}
