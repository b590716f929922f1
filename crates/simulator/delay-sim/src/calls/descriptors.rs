//! The calls on any descriptor: copies, flags and `close`. Also timers and eventfds.

use super::{buffers, programs, record_locks};
use crate::{
    devices::kernel::KernelDevice,
    history::races::Use,
    kernel::{Counter, Kernel, Object, descriptors::FdKind},
    machine::{
        errno::{answer, fail},
        frames,
        real_time::{nanoseconds, to_timespec},
    },
    real::{
        descriptor,
        files::{self, descriptor_path, narrate_result, own_file},
        placeholders,
    },
    scheduler::{
        Scheduler,
        node_clock::{NodeClock, deadline_after},
    },
    turns::{Sim, conflicts, shared},
    wire::{End, FileAction, Kind, SOCKETS},
};
use libc::{c_ulong, itimerspec};

/// `FICLONE` and `FICLONERANGE`.
const CLONE_REQUESTS: [c_ulong; 2] = [0x4004_9409, 0x4020_940d];

/// A descriptor of the program, for the time of one call. It may stand for a file, a socket, a pipe, a timer or an epoll.
pub(super) struct Descriptor<'a> {
    pub(super) sim: &'a mut Sim,
    pub(super) fd: i32,
}

/// Ends the execution if a placeholder could not get its real object.
fn or_end(sim: &mut Sim, result: Result<(), i32>) {
    if let Err(errno) = result {
        sim.end(
            End::Unsupported,
            &format!("the simulator cannot open a descriptor: {}", std::io::Error::from_raw_os_error(errno)),
        );
    }
}

/// Code that the simulator does not see is about to use the descriptors or the files.
pub(super) fn expose(sim: &mut Sim) {
    let result = placeholders::expose(&mut sim.devices.kernel.as_it_is(sim.scheduler));
    or_end(sim, result);
}

/// The running process is about to change files by a `call` that the simulated disk does not know.
pub(super) fn not_modelled(sim: &mut Sim, call: &str) {
    sim.files.is_not_modelled(sim.scheduler, call);
    expose(sim);
}

impl Descriptor<'_> {
    /// The call is about to reach the real kernel, so a placeholder needs its real object.
    pub(super) fn make_real(&mut self) {
        let result = placeholders::make_real(&mut self.sim.devices.kernel.as_it_is(self.sim.scheduler), self.fd);
        or_end(self.sim, result);
    }

    /// The running process uses this descriptor, which may be a socket that the test has bound for its node.
    pub(super) fn inherit(&mut self) {
        let host = self.sim.scheduler.me().host;
        let kernel = &mut self.sim.devices.kernel;
        if kernel.shares_ports
            && let Some(socket) = kernel.socket(self.fd)
        {
            kernel.as_it_is(self.sim.scheduler).inherit(socket, host);
        }
    }

    /// Whether a call with these `MSG_*` flags waits until the descriptor is ready.
    pub(super) fn is_blocking(&self, flags: i32) -> bool {
        descriptor::is_blocking(&self.sim.devices.kernel, self.fd, flags)
    }

    /// The `S_IFMT` bits of the descriptor's mode.
    pub(super) fn file_type(&self) -> libc::mode_t {
        descriptor::file_type(&self.sim.devices.kernel, self.fd)
    }

    fn close(&mut self) -> i32 {
        if self.sim.programs.child().is_some() && (0..=libc::STDERR_FILENO).contains(&self.fd) {
            // The number stays taken, because the other programs need it.
            return programs::replace_stream(self.sim, self.fd, self.sim.devices.kernel.descriptors.null).min(0);
        }
        record_locks::release(self.sim, self.fd);
        let (fd, file_type) = (self.fd, self.file_type());
        let table = &self.sim.devices.kernel.descriptors;
        let is_real = match table.kind(fd) {
            _ if table.is_reserved(fd) => return fail(libc::EBADF),
            FdKind::PairedSocket => !table.has_copy(fd),
            FdKind::Unknown => !matches!(file_type, libc::S_IFREG | libc::S_IFDIR),
            _ => false,
        };
        let is_locked = table.get(fd).is_some_and(|it| it.lock.is_some());
        match file_type {
            libc::S_IFIFO if self.sim.programs.are_in_use() => {
                self.sim.point(Kind::Write, Some(frames::site()).filter(|site| site.caller != 0), SOCKETS);
            }
            libc::S_IFSOCK | libc::S_IFIFO => _ = self.sim.before_socket_use(),
            // Other threads can notice the close of a file if that releases a lock, or if they look at its number.
            _ if is_locked => {
                self.sim.before_file_use(Use::Write, || descriptor_path(fd));
                narrate_result(self.sim.scheduler, FileAction::Unlocks, 0);
            }
            _ => shared::before_close(self.sim),
        }
        shared::changes_descriptors(self.sim);
        if self.sim.programs.are_in_use() {
            conflicts::touch_closed(self.sim, fd);
        }
        let result = files::close(self.sim.scheduler, &mut self.sim.devices.kernel, &self.sim.files.locks, fd);
        self.sim.made_room(false, is_real, result)
    }

    /// Copies the descriptor to a free number from `least` on.
    fn copy(&mut self, least: i32, closes_on_exec: bool) -> i32 {
        self.fd = self.sim.programs.stream(self.fd);
        let table = self.sim.devices.kernel.table();
        let spare = (table.is_placeholder(self.fd) && least >= 0).then(|| placeholders::spare(table, least)).flatten();
        let command = if closes_on_exec { libc::F_DUPFD_CLOEXEC } else { libc::F_DUPFD };
        let copy = spare.unwrap_or_else(|| {
            self.make_real();
            // SAFETY: the call takes no pointer.
            unsafe { fcntl::real(self.fd, command, least as usize) }
        });
        self.copied(copy, closes_on_exec)
    }

    /// Makes a `call` that copies the descriptor to the number `to`.
    fn copy_to(&mut self, to: i32, closes_on_exec: bool, call: impl FnOnce() -> i32) -> i32 {
        if self.sim.programs.are_in_use() && (0..=libc::STDERR_FILENO).contains(&to) {
            return programs::replace_stream(self.sim, to, self.fd);
        }
        // Prints bypass the table.
        if to <= libc::STDERR_FILENO || self.sim.devices.kernel.descriptors.is_reserved(to) {
            expose(self.sim);
        }
        self.make_real();
        self.copied(call(), closes_on_exec)
    }

    /// Returns `copy`, which is an error or a new copy of the descriptor.
    fn copied(&mut self, copy: i32, closes_on_exec: bool) -> i32 {
        if copy >= 0 && copy != self.fd {
            self.sim.devices.kernel.now(self.sim.scheduler).copy(self.fd, copy, closes_on_exec);
            own_file(self.sim.scheduler, &mut self.sim.devices.kernel, copy);
            programs::own(self.sim, copy, closes_on_exec);
        }
        copy
    }

    /// Makes a `call` that sets the status flags. `is_blocking` says how they end up, if the call changes nothing else.
    fn set_flags(&mut self, is_blocking: Option<bool>, call: impl FnOnce() -> i32) -> i32 {
        let fd = self.fd;
        if let Some(description) = self.sim.devices.kernel.table().description_mut(fd).filter(|it| it.is_placeholder)
            && let Some(is_blocking) = is_blocking
        {
            description.flags = libc::O_RDWR | if is_blocking { 0 } else { libc::O_NONBLOCK };
            return 0;
        }
        self.make_real();
        let result = call();
        self.sim
            .devices
            .kernel
            .table()
            .description_mut(fd)
            .into_iter()
            .for_each(|it| it.flags = descriptor::real_flags(fd));
        result
    }

    /// Makes a `call` that sets `FD_CLOEXEC` or clears it.
    fn set_closes_on_exec(&mut self, closes_on_exec: bool, call: impl FnOnce() -> i32) -> i32 {
        let table = self.sim.devices.kernel.table();
        let result = if table.is_placeholder(self.fd) { 0 } else { call() };
        // The table has to know each descriptor that a child would inherit.
        if result == 0 && !closes_on_exec && table.get(self.fd).is_none() {
            programs::own(self.sim, self.fd, false);
        }
        self.sim.devices.kernel.table().get_mut(self.fd).into_iter().for_each(|it| it.closes_on_exec = closes_on_exec);
        result
    }

    /// # Safety
    /// `argument` is valid for this `command` of `fcntl`.
    unsafe fn fcntl(&mut self, command: i32, argument: usize) -> i32 {
        let (fd, number, host) = (self.fd, argument as i32, self.sim.scheduler.me().host);
        let is_known = self.sim.devices.kernel.descriptors.description(fd).is_some();
        if matches!(command, libc::F_GETFD | libc::F_GETFL) && !is_known && fcntl::real(fd, libc::F_GETFD, 0) < 0 {
            shared::before_look_at_descriptors(self.sim);
        }
        let (kernel, real) = (&self.sim.devices.kernel, || fcntl::real(fd, command, argument));
        let table = &kernel.descriptors;
        match command {
            _ if table.is_reserved(fd) => fail(libc::EBADF),
            libc::F_OFD_SETLK | libc::F_OFD_SETLKW => {
                self.lock_range(command, std::ptr::with_exposed_provenance(argument))
            }
            libc::F_GETLK | libc::F_SETLK | libc::F_SETLKW if self.sim.programs.are_in_use() => {
                record_locks::fcntl(self.sim, fd, command, std::ptr::with_exposed_provenance_mut(argument))
            }
            libc::F_SETLK | libc::F_SETLKW => {
                self.sim.devices.kernel.table().entry(fd).into_iter().for_each(|it| it.process_locker = Some(host));
                real()
            }
            libc::F_DUPFD | libc::F_DUPFD_CLOEXEC => self.copy(number, command == libc::F_DUPFD_CLOEXEC),
            // In a debug build, std asks this before each `close`.
            libc::F_GETFD if table.description(fd).is_some() && !table.are_exposed => {
                table.get(fd).is_some_and(|it| it.closes_on_exec).into()
            }
            libc::F_SETFD => self.set_closes_on_exec(number & libc::FD_CLOEXEC != 0, real),
            libc::F_GETFL if table.is_placeholder(fd) => descriptor::flags(kernel, fd),
            libc::F_SETFL => {
                let is_plain = number & !(libc::O_ACCMODE | libc::O_NONBLOCK) == 0;
                self.set_flags(is_plain.then_some(number & libc::O_NONBLOCK == 0), real)
            }
            _ => {
                self.make_real();
                real()
            }
        }
    }

    /// # Safety
    /// `argument` is valid for this `request` of `ioctl`.
    unsafe fn ioctl(&mut self, request: c_ulong, argument: *mut i32) -> i32 {
        let (fd, kernel) = (self.fd, &mut self.sim.devices.kernel);
        let real = || ioctl::real(fd, request, argument);
        match (request, kernel.socket(fd)) {
            (libc::FIONBIO, _) => self.set_flags(argument.as_ref().map(|is_nonblocking| *is_nonblocking == 0), real),
            (libc::FIOCLEX | libc::FIONCLEX, _) => self.set_closes_on_exec(request == libc::FIOCLEX, real),
            (libc::FIONREAD, Some(socket)) if kernel.sockets[socket].is_listening() => fail(libc::EINVAL),
            (libc::FIONREAD, Some(socket)) => {
                *argument = kernel.now(self.sim.scheduler).available(socket) as i32;
                0
            }
            _ => {
                if CLONE_REQUESTS.contains(&request) {
                    not_modelled(self.sim, "`ioctl` to clone a file");
                }
                self.make_real();
                real()
            }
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
        let count = self.retry(libc::POLLIN, 0, |sim| read(&mut sim.devices.kernel.now(sim.scheduler)));
        answer(count.map(|count| buffers::scatter(&count.to_ne_bytes(), into) as isize))
    }

    /// Adds the number in `bytes` to a simulated eventfd.
    pub(super) fn write_counter(&mut self, index: usize, bytes: &[u8]) -> isize {
        let Some(amount) = bytes.first_chunk().copied().map(u64::from_ne_bytes) else { return fail(libc::EINVAL) };
        let result = self.retry(libc::POLLOUT, 0, |sim| {
            Counter { kernel: &mut sim.devices.kernel.now(sim.scheduler), index }.write(amount)
        });
        self.sim.delivered_on(self.fd, answer(result.map(|()| size_of::<u64>() as isize)))
    }
}

fn timer_setting(scheduler: &mut Scheduler, kernel: &mut KernelDevice, timer: usize) -> itimerspec {
    let clock = NodeClock::of(scheduler);
    let [it_value, it_interval] = kernel.now(scheduler).timer_setting(timer).map(|it| to_timespec(clock.measured(it)));
    itimerspec { it_interval, it_value }
}

wrap! {
    @kernel

    fn close(sim, fd: i32) -> i32 {
        Descriptor { sim, fd }.close()
    }

    fn close_range(sim, first: u32, last: u32, flags: i32) -> i32 {
        expose(sim);
        libc::syscall(libc::SYS_close_range, first, last, flags) as i32
    }

    fn closefrom(sim, first: i32) -> () {
        expose(sim);
        closefrom::real(first);
    }

    // Only mio's and other runtimes' kind of eventfd is simulated. Any other may be meant for a child process.
    fn eventfd(sim, count: u32, flags: i32) -> i32 {
        if flags != libc::EFD_CLOEXEC | libc::EFD_NONBLOCK || !sim.scheduler.is_incident {
            return programs::own(sim, eventfd::real(count, flags), flags & libc::EFD_CLOEXEC != 0);
        }
        let mut kernel = sim.devices.kernel.as_it_is(sim.scheduler);
        let counter = Counter::create(&mut kernel, count.into());
        placeholders::open(&mut kernel, counter, flags, true)
    }

    // glibc's own versions of these two would bypass `read` and `write`.
    fn eventfd_read(sim, fd: i32, count: *mut u64) -> i32 {
        let Some(Object::Counter(_)) = sim.devices.kernel.object(fd) else { return eventfd_read::real(fd, count) };
        Descriptor { sim, fd }.read(&buffers::part(count.cast(), size_of::<u64>()), 1).min(0) as i32
    }

    fn eventfd_write(sim, fd: i32, amount: u64) -> i32 {
        let Some(Object::Counter(counter)) = sim.devices.kernel.object(fd) else {
            sim.outside.quiet_epolls.note_real_use();
            return eventfd_write::real(fd, amount);
        };
        Descriptor { sim, fd }.write_counter(counter, &amount.to_ne_bytes()).min(0) as i32
    }

    fn dup(sim, fd: i32) -> i32 {
        if sim.devices.kernel.descriptors.is_reserved(fd) { fail(libc::EBADF) } else { Descriptor { sim, fd }.copy(0, false) }
    }

    fn dup2(sim, fd: i32, copy: i32) -> i32 {
        Descriptor { sim, fd }.copy_to(copy, false, || dup2::real(fd, copy))
    }

    fn dup3(sim, fd: i32, copy: i32, flags: i32) -> i32 {
        Descriptor { sim, fd }.copy_to(copy, flags & libc::O_CLOEXEC != 0, || dup3::real(fd, copy, flags))
    }

    fn fcntl(sim, fd: i32, command: i32, argument: usize) -> i32 {
        Descriptor { sim, fd }.fcntl(command, argument)
    }

    fn fcntl64(sim, fd: i32, command: i32, argument: usize) -> i32 {
        Descriptor { sim, fd }.fcntl(command, argument)
    }

    fn ioctl(sim, fd: i32, request: c_ulong, argument: *mut i32) -> i32 {
        Descriptor { sim, fd }.ioctl(request, argument)
    }

    fn timerfd_create(sim, clock: i32, flags: i32) -> i32 {
        let mut kernel = sim.devices.kernel.as_it_is(sim.scheduler);
        let timer = kernel.add_timer(clock);
        kernel.open(timerfd_create::real(clock, flags), FdKind::Simulated(timer), libc::O_RDWR | flags)
    }

    fn timerfd_settime(sim, fd: i32, flags: i32, new: *const itimerspec, old: *mut itimerspec) -> i32 {
        let (Some(Object::Timer(timer)), Some(new)) = (sim.devices.kernel.object(fd), new.as_ref()) else {
            return timerfd_settime::real(fd, flags, new, old);
        };
        if [new.it_value, new.it_interval].iter().any(|time| time.tv_sec < 0 || !(0..1_000_000_000).contains(&time.tv_nsec)) {
            return fail(libc::EINVAL);
        }
        let deadline = match nanoseconds(&new.it_value) {
            0 => None,
            time if flags & libc::TFD_TIMER_ABSTIME == 0 => Some(deadline_after(sim.scheduler, time)),
            _ => Some(sim.epochs.deadline(NodeClock::of(sim.scheduler), sim.devices.kernel.clock_of(timer), &new.it_value)),
        };
        let interval = NodeClock::of(sim.scheduler).virtual_duration(nanoseconds(&new.it_interval));
        if let Some(old) = old.as_mut() { *old = timer_setting(sim.scheduler, &mut sim.devices.kernel, timer); }
        sim.devices.kernel.now(sim.scheduler).set_timer(timer, deadline, interval);
        sim.delivered_on(fd, 0)
    }

    fn timerfd_gettime(sim, fd: i32, setting: *mut itimerspec) -> i32 {
        let Some(Object::Timer(timer)) = sim.devices.kernel.object(fd) else { return timerfd_gettime::real(fd, setting) };
        *setting = timer_setting(sim.scheduler, &mut sim.devices.kernel, timer);
        0
    }
}
