//! Descriptors of simulated objects: copies, the end of each, and timers.

use super::{
    answer, fail, io,
    repeatable::{nanoseconds, to_timespec},
    turns::Sim,
};
use crate::model::kernel::Object;
use libc::{c_ulong, itimerspec};

/// `FICLONE` and `FICLONERANGE`.
const CLONE_REQUESTS: [c_ulong; 2] = [0x4004_9409, 0x4020_940d];

impl Sim {
    /// Returns `copy`, which from now on stands for the same as `fd`.
    fn copied(&mut self, fd: i32, copy: i32) -> i32 {
        match self.model.kernel.object(fd) {
            _ if copy < 0 || copy == fd => {}
            Some(object) => _ = self.model.kernel_now().open(copy, object),
            None => {
                self.model.kernel_now().close(copy);
                self.owns_file(copy);
            }
        }
        copy
    }

    unsafe fn fcntl(&mut self, fd: i32, command: i32, argument: usize) -> i32 {
        if matches!(command, libc::F_OFD_SETLK | libc::F_OFD_SETLKW) && !self.model.is_legacy() {
            return self.lock_range(fd, command, std::ptr::with_exposed_provenance(argument));
        }
        if matches!(command, libc::F_SETLK | libc::F_SETLKW) {
            self.uses_process_lock(fd);
        }
        let result = fcntl::real(fd, command, argument);
        if matches!(command, libc::F_DUPFD | libc::F_DUPFD_CLOEXEC) { self.copied(fd, result) } else { result }
    }

    /// The sockets and files of `host` close, as those of a process that is killed.
    pub(super) fn close_all(&mut self, host: usize) {
        self.model.kernel_now().kill(host);
        for (fd, _) in self.owners.iter().filter(|(_, owner)| **owner == host) {
            // SAFETY: the descriptor stays open for its owner, as a copy of /dev/null.
            unsafe { libc::dup2(libc::STDIN_FILENO, *fd) };
        }
    }

    pub(super) unsafe fn read_timer(&mut self, fd: i32, timer: usize, into: &libc::msghdr) -> isize {
        if io::length(into) < size_of::<u64>() {
            return fail(libc::EINVAL);
        }
        let count = self.retry(fd, libc::POLLIN, 0, |sim| sim.model.kernel_now().read_timer(timer));
        answer(count.map(|count| io::scatter(&count.to_ne_bytes(), into) as isize))
    }

    fn timer_setting(&mut self, timer: usize) -> itimerspec {
        let [it_value, it_interval] = self.model.kernel_now().timer_setting(timer).map(to_timespec);
        itimerspec { it_interval, it_value }
    }
}

wrap! {
    fn close(sim, fd: i32) -> i32 {
        match io::status(fd).st_mode & libc::S_IFMT {
            libc::S_IFSOCK | libc::S_IFIFO => _ = sim.before_socket_use(),
            // Only with a lock can others tell.
            _ if sim.files.locks.is_held_by(fd) => sim.before_file_use(),
            _ => {}
        }
        sim.files.locks.close(fd);
        sim.owners.remove(&fd);
        sim.model.kernel_now().close(fd);
        sim.made_room(close::real(fd))
    }

    fn dup(sim, fd: i32) -> i32 {
        sim.copied(fd, dup::real(fd))
    }

    fn dup2(sim, fd: i32, copy: i32) -> i32 {
        sim.copied(fd, dup2::real(fd, copy))
    }

    fn dup3(sim, fd: i32, copy: i32, flags: i32) -> i32 {
        sim.copied(fd, dup3::real(fd, copy, flags))
    }

    fn fcntl(sim, fd: i32, command: i32, argument: usize) -> i32 {
        sim.fcntl(fd, command, argument)
    }

    fn fcntl64(sim, fd: i32, command: i32, argument: usize) -> i32 {
        sim.fcntl(fd, command, argument)
    }

    fn ioctl(sim, fd: i32, request: c_ulong, argument: *mut i32) -> i32 {
        if CLONE_REQUESTS.contains(&request) {
            sim.is_not_modelled("`ioctl` to clone a file");
        }
        match sim.model.kernel.socket(fd).filter(|_| request == libc::FIONREAD) {
            Some(socket) if sim.model.kernel.sockets[socket].is_listening() => fail(libc::EINVAL),
            Some(socket) => {
                *argument = sim.model.kernel_now().available(socket) as i32;
                0
            }
            None => ioctl::real(fd, request, argument),
        }
    }

    fn timerfd_create(sim, clock: i32, flags: i32) -> i32 {
        let timer = sim.model.kernel.add_timer(clock);
        sim.model.kernel.open(timerfd_create::real(clock, flags), timer)
    }

    fn timerfd_settime(sim, fd: i32, flags: i32, new: *const itimerspec, old: *mut itimerspec) -> i32 {
        let (Some(Object::Timer(timer)), Some(new)) = (sim.model.kernel.object(fd), new.as_ref()) else {
            return timerfd_settime::real(fd, flags, new, old);
        };
        if [new.it_value, new.it_interval].iter().any(|time| time.tv_sec < 0 || !(0..1_000_000_000).contains(&time.tv_nsec)) {
            return fail(libc::EINVAL);
        }
        let deadline = match nanoseconds(&new.it_value) {
            0 => None,
            time if flags & libc::TFD_TIMER_ABSTIME == 0 => Some(sim.model.clock.after(time)),
            _ => Some(sim.deadline(sim.model.kernel.clock_of(timer), &new.it_value)),
        };
        let interval = nanoseconds(&new.it_interval);
        if let Some(old) = old.as_mut() { *old = sim.timer_setting(timer); }
        sim.model.kernel_now().set_timer(timer, deadline, interval);
        sim.delivered(0)
    }

    fn timerfd_gettime(sim, fd: i32, setting: *mut itimerspec) -> i32 {
        let Some(Object::Timer(timer)) = sim.model.kernel.object(fd) else { return timerfd_gettime::real(fd, setting) };
        *setting = sim.timer_setting(timer);
        0
    }
}
