//! Waiting for descriptors. The real kernel says which of its own are ready, and the simulated one knows the rest.

use super::{descriptors::Descriptor, signals::wait_with_mask};
use crate::{
    history::races::Use,
    kernel::{Object, descriptors::FdKind},
    machine::{errno::fail, real_time::nanoseconds},
    memory::KERNEL,
    real::{
        descriptor::{events_of, has_real_events, is_ready, timeout},
        placeholders,
    },
    scheduler::{
        Wait,
        node_clock::{NodeClock, deadline_after},
        signals::Interruption,
    },
    turns::Sim,
    wire::{MILLISECOND, SOCKETS},
};
use libc::{epoll_event, pollfd, sigset_t, timespec};
use std::slice;

/// A negative time has no end.
fn from_milliseconds(time: i32) -> Option<u64> {
    u64::try_from(time).ok().map(|time| time * MILLISECOND)
}

impl Descriptor<'_> {
    /// Waits until this blocking descriptor has one of the `events`. Returns false after the socket's timeout.
    pub(super) fn await_events(&mut self, events: i16) -> bool {
        let fd = self.fd;
        self.sim.await_any(&[(fd, events)], timeout(&self.sim.devices.kernel, fd, events), Interruption::Never)
            == Ok(true)
    }

    /// Repeats a `call` that does not block for as long as the program's own would, which is until the socket's timeout.
    pub(super) fn retry<T>(
        &mut self,
        events: i16,
        flags: i32,
        mut call: impl FnMut(&mut Sim) -> Result<T, i32>,
    ) -> Result<T, i32> {
        let fd = self.fd;
        let began = self.sim.scheduler.clock.now();
        loop {
            match call(self.sim) {
                Err(libc::EAGAIN) if self.is_blocking(flags) => {}
                result => return result,
            }
            let wait = if is_ready(&self.sim.devices.kernel, fd, events) {
                Wait::Release
            } else {
                Wait::Io(vec![(fd, events)])
            };
            let time = timeout(&self.sim.devices.kernel, fd, events)
                .map(|time| NodeClock::of(self.sim.scheduler).virtual_duration(time));
            // Linux does not restart a call on a socket that has a timeout.
            let interruption = if time.is_some() { Interruption::Always } else { Interruption::UnlessRestarted };
            if !self.sim.block_until_signal(wait, time.map(|time| began.saturating_add(time)), interruption)? {
                return Err(libc::EAGAIN);
            }
        }
    }

    /// As [`Self::retry`], and goes on until `length` bytes are written. `write` is told how many are so far.
    pub(super) fn write_all(
        &mut self,
        flags: i32,
        length: usize,
        mut write: impl FnMut(&mut Sim, usize) -> Result<usize, i32>,
    ) -> Result<isize, i32> {
        let mut written = self.retry(libc::POLLOUT, flags, |sim| write(sim, 0))?;
        while written < length && self.is_blocking(flags) {
            self.sim.deliver();
            let Ok(more) = self.retry(libc::POLLOUT, flags, |sim| write(sim, written)) else { break };
            written += more;
        }
        Ok(written as isize)
    }

    /// `epoll_ctl` for this descriptor in the epoll `instance`.
    ///
    /// # Safety
    /// `event` can be read, unless the `operation` is a removal.
    unsafe fn set_interest(&mut self, instance: i32, operation: i32, event: *mut epoll_event) -> i32 {
        let (fd, sim) = (self.fd, &mut *self.sim);
        sim.devices.kernel.now(sim.scheduler);
        let kernel = &sim.devices.kernel;
        let Some(Object::Epoll(epoll)) = kernel.object(instance) else {
            return epoll_ctl::real(instance, operation, fd, event);
        };
        // Every tokio runtime watches a pair of real sockets for signals, which most tests never get.
        let is_silent = kernel.descriptors.is_placeholder(instance)
            && match kernel.descriptors.kind(fd) {
                FdKind::Dead(_) => operation == libc::EPOLL_CTL_DEL,
                FdKind::PairedSocket => {
                    let only_reads = || event.as_ref().is_some_and(|event| event.events & libc::EPOLLOUT as u32 == 0);
                    !sim.outside.quiet_epolls.has_real_use() && (operation == libc::EPOLL_CTL_DEL || only_reads())
                }
                _ => false,
            };
        let result = match (kernel.object(fd), operation, kernel.epolls[epoll].watches(fd)) {
            (None, ..) if !is_silent => {
                Descriptor { sim, fd: instance }.make_real();
                epoll_ctl::real(instance, operation, fd, event)
            }
            (Some(Object::Epoll(_)), ..) => sim.refuse("`epoll_ctl` on another `epoll`"),
            (_, libc::EPOLL_CTL_ADD, true) => fail(libc::EEXIST),
            (_, libc::EPOLL_CTL_MOD | libc::EPOLL_CTL_DEL, false) => fail(libc::ENOENT),
            _ => 0,
        };
        if result == 0 {
            let wanted = (operation != libc::EPOLL_CTL_DEL).then(|| ((*event).events, (*event).u64));
            sim.devices.kernel.as_it_is(sim.scheduler).set_interest(epoll, fd, wanted);
            self.inherit();
        }
        self.sim.outside.quiet_epolls.has_unreal_watch |= is_silent;
        if self.sim.devices.kernel.object(fd).is_none() && self.file_type() == libc::S_IFSOCK {
            self.sim.deliver();
            return result;
        }
        self.sim.delivered_on(fd, result)
    }

    /// # Safety
    /// `events` has room for `most` events.
    unsafe fn epoll_wait(&mut self, events: *mut epoll_event, most: i32, time: Option<u64>) -> i32 {
        let fd = self.fd;
        let Some(Object::Epoll(epoll)) = self.sim.devices.kernel.object(fd).filter(|_| most > 0) else {
            return epoll_wait::real(fd, events, most, 0);
        };
        if let Err(errno) = self.sim.await_any(&[(fd, libc::POLLIN)], time, Interruption::Always) {
            return fail(errno);
        }
        let is_quiet =
            self.sim.outside.quiet_epolls.contains(fd, libc::POLLIN) || !has_real_events(&self.sim.devices.kernel, fd);
        let real = if is_quiet { 0 } else { epoll_wait::real(fd, events, most, 0).max(0) as usize };
        let simulated = self.sim.devices.kernel.now(self.sim.scheduler).take_events(epoll, most as usize - real);
        for (at, &(found, data)) in (real..).zip(&simulated) {
            events.add(at).write(epoll_event { events: found, u64: data });
        }
        (real + simulated.len()) as i32
    }
}

impl Sim {
    /// Returns whether one of `fds` became ready within the time, or `EINTR`.
    fn await_any(&mut self, fds: &[(i32, i16)], time: Option<u64>, interruption: Interruption) -> Result<bool, i32> {
        self.touch(SOCKETS, Use::Read);
        let streams: Option<Vec<_>> = self
            .programs
            .are_in_use()
            .then(|| fds.iter().map(|(fd, events)| (self.programs.stream(*fd), *events)).collect());
        let fds = streams.as_deref().unwrap_or(fds);
        let deadline = time.map(|time| deadline_after(self.scheduler, time));
        // A program that polls in a loop may never let all processes wait.
        if time == Some(0) {
            self.outside.quiet_epolls.clear_if_in_use();
        }
        while !self.outside.quiet_epolls.is_any_ready(&self.devices.kernel.now(self.scheduler), fds) {
            if time == Some(0) || !self.block_until_signal(Wait::Io(fds.to_vec()), deadline, interruption)? {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// # Safety
    /// `fds` points to `count` entries, which nothing else uses during the call.
    unsafe fn poll(&mut self, fds: *mut pollfd, count: libc::nfds_t, time: Option<u64>) -> i32 {
        let asked = if count == 0 { &mut [] } else { slice::from_raw_parts_mut(fds, count as usize) };
        let wanted: Vec<_> = asked.iter().map(|asked| (asked.fd, asked.events)).collect();
        let is_any_ready = match self.await_any(&wanted, time, Interruption::Always) {
            Ok(is_any_ready) => is_any_ready,
            Err(errno) => return fail(errno),
        };
        for one in &mut *asked {
            one.revents =
                if is_any_ready || time != Some(0) { events_of(&self.devices.kernel, one.fd, one.events) } else { 0 };
        }
        asked.iter().filter(|one| one.revents != 0).count() as i32
    }
}

fn open_epoll(sim: &mut Sim, flags: i32) -> i32 {
    // Outside an incident, a runtime's eventfd is real, so its epoll needs a real object at once.
    let may_be_placeholder = sim.scheduler.is_incident;
    let mut kernel = sim.devices.kernel.as_it_is(sim.scheduler);
    let epoll = kernel.add_epoll();
    placeholders::open(&mut kernel, epoll, flags, may_be_placeholder)
}

wrap! {
    @kernel

    fn epoll_create(sim, size: i32) -> i32 {
        if size > 0 { open_epoll(sim, 0) } else { fail(libc::EINVAL) }
    }

    fn epoll_create1(sim, flags: i32) -> i32 {
        if flags & !libc::EPOLL_CLOEXEC == 0 { open_epoll(sim, flags) } else { fail(libc::EINVAL) }
    }

    fn epoll_ctl(sim, instance: i32, operation: i32, fd: i32, event: *mut epoll_event) -> i32 {
        Descriptor { sim, fd }.set_interest(instance, operation, event)
    }

    fn epoll_wait(sim, epoll: i32, events: *mut epoll_event, most: i32, milliseconds: i32) -> i32 {
        Descriptor { sim, fd: epoll }.epoll_wait(events, most, from_milliseconds(milliseconds))
    }

    fn epoll_pwait(sim, epoll: i32, events: *mut epoll_event, most: i32, milliseconds: i32, mask: *const sigset_t) -> i32 {
        wait_with_mask(sim, mask.as_ref(), |sim| Descriptor { sim, fd: epoll }.epoll_wait(events, most, from_milliseconds(milliseconds)))
    }

    fn poll(sim, fds: *mut pollfd, count: libc::nfds_t, milliseconds: i32) -> i32 {
        sim.poll(fds, count, from_milliseconds(milliseconds))
    }

    fn ppoll(sim, fds: *mut pollfd, count: libc::nfds_t, time: *const timespec, mask: *const sigset_t) -> i32 {
        wait_with_mask(sim, mask.as_ref(), |sim| sim.poll(fds, count, time.as_ref().map(nanoseconds)))
    }
}

/// Not a wrapper, because older versions of glibc lack this function.
///
/// # Safety
/// As for libc's function.
#[unsafe(no_mangle)]
pub(super) unsafe extern "C" fn epoll_pwait2(
    epoll: i32,
    events: *mut epoll_event,
    most: i32,
    time: *const timespec,
    mask: *const sigset_t,
) -> i32 {
    let Some(mut sim) = Sim::enter() else {
        return libc::syscall(libc::SYS_epoll_pwait2, epoll, events, most, time, mask, size_of::<u64>()) as i32;
    };
    let time = time.as_ref().map(nanoseconds);
    let result =
        wait_with_mask(&mut sim, mask.as_ref(), |sim| Descriptor { sim, fd: epoll }.epoll_wait(events, most, time));
    sim.memory.synchronise(KERNEL);
    result
}
