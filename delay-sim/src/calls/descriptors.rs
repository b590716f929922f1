//! Descriptors of simulated objects: copies, the end of each, timers and eventfds.

use super::buffers;
use crate::{
    kernel::{Counter, Kernel, Object},
    machine::{
        errno::{answer, fail},
        real_time::{nanoseconds, to_timespec},
    },
    real::{descriptor, files::descriptor_path, guard},
    scheduler::{
        Scheduler,
        node_clock::{NodeClock, deadline_after},
    },
    turns::Sim,
    wire::Rule,
};
use libc::{c_ulong, itimerspec};

/// `FICLONE` and `FICLONERANGE`.
const CLONE_REQUESTS: [c_ulong; 2] = [0x4004_9409, 0x4020_940d];

/// A descriptor of the program, for the time of one call. It may stand for a file, a socket, a pipe, a timer or an epoll.
pub(super) struct Descriptor<'a> {
    pub(super) sim: &'a mut Sim,
    pub(super) fd: i32,
}

impl Descriptor<'_> {
    /// The running process uses this descriptor, which may be a socket that the test has bound for its node.
    pub(super) fn inherit(&mut self) {
        let host = self.sim.scheduler.me().host;
        let kernel = &mut self.sim.scheduler.kernel;
        if kernel.shares_ports
            && let Some(socket) = kernel.socket(self.fd)
        {
            kernel.inherit(socket, host);
        }
    }

    /// Whether a call with these `MSG_*` flags waits until the descriptor is ready.
    pub(super) fn is_blocking(&self, flags: i32) -> bool {
        let kernel = &self.sim.scheduler.kernel;
        kernel.socket(self.fd).is_none_or(|socket| !kernel.sockets[socket].never_blocks)
            && descriptor::is_blocking(self.fd, flags)
    }

    /// The `S_IFMT` bits of the descriptor's mode.
    pub(super) fn file_type(&self) -> libc::mode_t {
        match self.sim.scheduler.kernel.object(self.fd) {
            Some(Object::Socket(_)) => libc::S_IFSOCK,
            _ => descriptor::status(self.fd).st_mode & libc::S_IFMT,
        }
    }

    fn is_appending_to_file(&self) -> bool {
        self.sim.scheduler.kernel.object(self.fd).is_none() && descriptor::flags(self.fd) & libc::O_APPEND != 0
    }

    /// The program is about to change whether the descriptor blocks.
    fn changes_flags(&mut self) {
        let kernel = &mut self.sim.scheduler.kernel;
        if let Some(socket) = kernel.socket(self.fd) {
            kernel.sockets[socket].never_blocks = false;
        }
    }

    /// # Safety
    /// `argument` is valid for this `command` of `fcntl`.
    unsafe fn fcntl(&mut self, command: i32, argument: usize) -> i32 {
        let fd = self.fd;
        if matches!(command, libc::F_OFD_SETLK | libc::F_OFD_SETLKW) && self.sim.scheduler.follows(Rule::RangeLocks) {
            return self.lock_range(command, std::ptr::with_exposed_provenance(argument));
        }
        if matches!(command, libc::F_SETLK | libc::F_SETLKW) {
            self.sim.files.uses_process_lock(self.sim.scheduler, fd);
        }
        if command == libc::F_SETFL {
            let stops_appending = argument as i32 & libc::O_APPEND == 0 && self.is_appending_to_file();
            if stops_appending && !guard::allows_overwriting(fd) {
                return -1;
            }
            self.changes_flags();
        }
        let result = fcntl::real(fd, command, argument);
        if matches!(command, libc::F_DUPFD | libc::F_DUPFD_CLOEXEC) {
            self.sim.files.copied(self.sim.scheduler, fd, result)
        } else {
            result
        }
    }

    /// Reads the eight bytes of a timer or an eventfd.
    ///
    /// # Safety
    /// The parts of `into` can be written.
    pub(super) unsafe fn read_count(
        &mut self,
        into: &libc::msghdr,
        read: impl Fn(&mut Kernel) -> Result<u64, i32>,
    ) -> isize {
        if buffers::length(into) < size_of::<u64>() {
            return fail(libc::EINVAL);
        }
        let count = self.retry(libc::POLLIN, 0, |sim| read(sim.scheduler.kernel_now()));
        answer(count.map(|count| buffers::scatter(&count.to_ne_bytes(), into) as isize))
    }

    /// Adds the number in `bytes` to a simulated eventfd.
    pub(super) fn write_counter(&mut self, index: usize, bytes: &[u8]) -> isize {
        let Some(amount) = bytes.first_chunk().copied().map(u64::from_ne_bytes) else { return fail(libc::EINVAL) };
        let result =
            self.retry(libc::POLLOUT, 0, |sim| Counter { kernel: sim.scheduler.kernel_now(), index }.write(amount));
        self.sim.delivered_on(self.fd, answer(result.map(|()| size_of::<u64>() as isize)))
    }
}

fn timer_setting(scheduler: &mut Scheduler, timer: usize) -> itimerspec {
    let clock = NodeClock::of(scheduler);
    let [it_value, it_interval] = scheduler.kernel_now().timer_setting(timer).map(|it| to_timespec(clock.measured(it)));
    itimerspec { it_interval, it_value }
}

wrap! {
    @kernel

    fn close(sim, fd: i32) -> i32 {
        let file_type = Descriptor { sim, fd }.file_type();
        let is_real = sim.scheduler.kernel.object(fd).is_none() && !matches!(file_type, libc::S_IFREG | libc::S_IFDIR);
        match file_type {
            libc::S_IFSOCK | libc::S_IFIFO => _ = sim.before_socket_use(),
            // Only with a lock can others tell.
            _ if sim.files.locks.is_held_by(fd) => sim.before_file_use(|| descriptor_path(fd)),
            _ => {}
        }
        sim.files.locks.close(fd);
        sim.files.owners.remove(&fd);
        sim.scheduler.kernel_now().close(fd);
        sim.made_room(is_real, close::real(fd))
    }

    // Only mio's and other runtimes' kind of eventfd is simulated. Any other may be meant for a child process.
    fn eventfd(sim, count: u32, flags: i32) -> i32 {
        let fd = eventfd::real(count, flags);
        if flags != libc::EFD_CLOEXEC | libc::EFD_NONBLOCK || !sim.scheduler.is_incident || !sim.scheduler.follows(Rule::SimulatedWakers) {
            return fd;
        }
        let counter = Counter::create(&mut sim.scheduler.kernel, count.into());
        sim.scheduler.kernel.open(fd, counter)
    }

    // glibc's own versions of these two would bypass `read` and `write`.
    fn eventfd_read(sim, fd: i32, count: *mut u64) -> i32 {
        let Some(Object::Counter(_)) = sim.scheduler.kernel.object(fd) else { return eventfd_read::real(fd, count) };
        Descriptor { sim, fd }.read(&buffers::part(count.cast(), size_of::<u64>()), 1).min(0) as i32
    }

    fn eventfd_write(sim, fd: i32, amount: u64) -> i32 {
        let Some(Object::Counter(counter)) = sim.scheduler.kernel.object(fd) else {
            sim.outside.quiet_epolls.note_real_use();
            return eventfd_write::real(fd, amount);
        };
        Descriptor { sim, fd }.write_counter(counter, &amount.to_ne_bytes()).min(0) as i32
    }

    fn dup(sim, fd: i32) -> i32 {
        sim.files.copied(sim.scheduler, fd, dup::real(fd))
    }

    fn dup2(sim, fd: i32, copy: i32) -> i32 {
        sim.files.copied(sim.scheduler, fd, dup2::real(fd, copy))
    }

    fn dup3(sim, fd: i32, copy: i32, flags: i32) -> i32 {
        sim.files.copied(sim.scheduler, fd, dup3::real(fd, copy, flags))
    }

    fn fcntl(sim, fd: i32, command: i32, argument: usize) -> i32 {
        Descriptor { sim, fd }.fcntl(command, argument)
    }

    fn fcntl64(sim, fd: i32, command: i32, argument: usize) -> i32 {
        Descriptor { sim, fd }.fcntl(command, argument)
    }

    fn ioctl(sim, fd: i32, request: c_ulong, argument: *mut i32) -> i32 {
        if CLONE_REQUESTS.contains(&request) {
            sim.files.is_not_modelled(sim.scheduler, "`ioctl` to clone a file");
        }
        if request == libc::FIONBIO {
            Descriptor { sim, fd }.changes_flags();
        }
        match sim.scheduler.kernel.socket(fd).filter(|_| request == libc::FIONREAD) {
            Some(socket) if sim.scheduler.kernel.sockets[socket].is_listening() => fail(libc::EINVAL),
            Some(socket) => {
                *argument = sim.scheduler.kernel_now().available(socket) as i32;
                0
            }
            None => ioctl::real(fd, request, argument),
        }
    }

    fn timerfd_create(sim, clock: i32, flags: i32) -> i32 {
        let timer = sim.scheduler.kernel.add_timer(clock);
        sim.scheduler.kernel.open(timerfd_create::real(clock, flags), timer)
    }

    fn timerfd_settime(sim, fd: i32, flags: i32, new: *const itimerspec, old: *mut itimerspec) -> i32 {
        let (Some(Object::Timer(timer)), Some(new)) = (sim.scheduler.kernel.object(fd), new.as_ref()) else {
            return timerfd_settime::real(fd, flags, new, old);
        };
        if [new.it_value, new.it_interval].iter().any(|time| time.tv_sec < 0 || !(0..1_000_000_000).contains(&time.tv_nsec)) {
            return fail(libc::EINVAL);
        }
        let deadline = match nanoseconds(&new.it_value) {
            0 => None,
            time if flags & libc::TFD_TIMER_ABSTIME == 0 => Some(deadline_after(sim.scheduler, time)),
            _ => Some(sim.epochs.deadline(NodeClock::of(sim.scheduler), sim.scheduler.kernel.clock_of(timer), &new.it_value)),
        };
        let interval = NodeClock::of(sim.scheduler).virtual_duration(nanoseconds(&new.it_interval));
        if let Some(old) = old.as_mut() { *old = timer_setting(sim.scheduler, timer); }
        sim.scheduler.kernel_now().set_timer(timer, deadline, interval);
        sim.delivered_on(fd, 0)
    }

    fn timerfd_gettime(sim, fd: i32, setting: *mut itimerspec) -> i32 {
        let Some(Object::Timer(timer)) = sim.scheduler.kernel.object(fd) else { return timerfd_gettime::real(fd, setting) };
        *setting = timer_setting(sim.scheduler, timer);
        0
    }
}
