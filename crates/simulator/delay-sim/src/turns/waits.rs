//! How the running thread blocks, and how it wakes others.

use super::Sim;
use crate::{
    history::races::Use,
    machine::frames,
    scheduler::{Wait, lateness::Timer, signals::Interruption, sleepers},
    wire::{Fact, Kind, SOCKETS},
};

/// After this many reads in a row that find nothing, a thread is taken to spin.
const EMPTY_READS_MAX: u32 = 8;

impl Sim {
    /// Wakes up to `most` of the threads that wait at the word at `address`, and returns how many.
    pub(crate) fn wake(&mut self, address: usize, most: usize) -> usize {
        self.touch(address, Use::Write);
        self.scheduler.causes_work();
        let woken = self.scheduler.wake(most, |wait| *wait == Wait::Futex(address));
        if self.scheduler.limits.is_narrated && frames::site().is_direct() {
            self.narrate_call(Kind::Wakes, woken);
        }
        woken
    }

    /// Passes on the result of a call that has given a lock back.
    pub(crate) fn released(&mut self, address: usize, result: i32) -> i32 {
        self.files.locks.mutexes.remove(&address);
        self.wake(address, usize::MAX);
        result
    }

    /// Passes on the result of a call that may have made a real descriptor ready.
    pub(crate) fn delivered<T>(&mut self, result: T) -> T {
        self.outside.quiet_epolls.note_real_use();
        self.deliver();
        result
    }

    /// The same for a call on `fd`, which may be simulated.
    pub(crate) fn delivered_on<T>(&mut self, fd: i32, result: T) -> T {
        if self.devices.kernel.object(fd).is_none() {
            return self.delivered(result);
        }
        self.outside.deliver_simulated(self.scheduler, &mut self.devices.kernel);
        result
    }

    /// Passes on the result of a call that has made room, or let go of something. It `is_real` if it was on a real socket or pipe.
    /// With programs, only a call `on_socket` conflicts with those on other sockets (`conflicts.rs`).
    pub(crate) fn made_room<T>(&mut self, on_socket: bool, is_real: bool, result: T) -> T {
        if on_socket || !self.programs.are_in_use() {
            self.touch(SOCKETS, Use::Write);
        }
        self.scheduler.wake(usize::MAX, |wait| *wait == Wait::Release);
        if is_real {
            self.delivered(result)
        } else {
            self.outside.delivered_rechecking(self.scheduler, &mut self.devices.kernel, result)
        }
    }

    /// Passes on the result of a call that looks for input. A thread that finds none again and again is spinning, and gives way.
    pub(crate) fn polled<T: PartialOrd + Default>(&mut self, result: T) -> T {
        let me = self.scheduler.me();
        me.empty_reads = if result > T::default() { 0 } else { me.empty_reads + 1 };
        if me.empty_reads > EMPTY_READS_MAX {
            self.give_way();
        }
        result
    }

    /// A thread is about to wait until `deadline`. Returns the timer, if that is a timeout of the program.
    fn begin_timed_wait(&mut self, wait: &Wait, deadline: u64) -> Option<Timer> {
        let stack = frames::stack_hash()?;
        self.scheduler.facts.learn(Fact::UsesTime);
        sleepers::begins_sleep(self.scheduler);
        sleepers::notes_timer(self.scheduler, deadline);
        if let Some(measurement) = self.devices.measurement() {
            measurement.add_wait(stack, deadline.saturating_sub(self.scheduler.clock.now()));
        }
        if self.scheduler.finds_overlaps() && frames::site().is_direct() {
            self.scheduler.sets_own_timer(deadline);
        }
        (*wait != Wait::Time).then(|| {
            self.devices.children.end_lateness_of_children();
            let timer = Timer { stack, scope: stack, is_timeout: true, is_own_sleep: false };
            self.devices.guards.sets_timer(self.scheduler, timer, deadline);
            timer
        })
    }

    /// The wait that [`Self::begin_timed_wait`] has begun is over, perhaps by its `timer`.
    fn end_timed_wait(&mut self, timer: Timer) {
        self.scheduler.me().timeout = None;
        if self.scheduler.me().has_timed_out {
            self.scheduler.me().is_backing_out = true;
            self.narrate_call(Kind::Fires, 0);
            self.devices.guards.times_out(self.scheduler, timer);
        }
    }

    /// Waits without a step, because this wait is not the program's. Returns whether the wait ended before the `deadline`.
    pub(crate) fn pause(&mut self, wait: Wait, deadline: Option<u64>) -> bool {
        self.scheduler.block(wait, deadline);
        self.switch();
        !std::mem::take(&mut self.scheduler.me().has_timed_out)
    }

    /// Lets other processes run until one ends this `wait`, or until the virtual `deadline`. Returns false after the deadline.
    pub(crate) fn block(&mut self, wait: Wait, deadline: Option<u64>) -> bool {
        if wait != Wait::Time && self.devices.yields.yields_to_other_executor(self.scheduler) && frames::is_in_program()
        {
            self.end_within_other_executor();
        }
        let is_chosen = matches!(wait, Wait::Time | Wait::Idle);
        let timeout = deadline.and_then(|deadline| self.begin_timed_wait(&wait, deadline));
        if timeout
            .zip(deadline)
            .is_some_and(|(timer, deadline)| self.devices.guards.probes(self.scheduler, timer, deadline))
        {
            self.scheduler.me().timeout = None;
            return false;
        }
        if self.scheduler.limits.is_narrated && !matches!(wait, Wait::Idle | Wait::Worker(_)) && frames::is_in_program()
        {
            let site = Some(frames::site()).filter(|site| site.caller != 0).inspect(|_| self.keep_stack());
            // A table of waiting threads hides its caller, which is that of the last operation.
            let site = site.unwrap_or(self.scheduler.me().site);
            self.scheduler.narrate(Kind::Blocks, site, 0);
        }
        self.scheduler.block(wait, deadline);
        self.switch();
        if let Some(timer) = timeout {
            self.end_timed_wait(timer);
        }
        self.resume();
        if self.scheduler.may_be_slow() && self.scheduler.me().has_timed_out && frames::stack_hash().is_some() {
            sleepers::may_oversleep(self.scheduler);
        }
        // The waits of destructors belong to the end of the test.
        if is_chosen || self.devices.tasks.has_recent_panic() && frames::is_in_program() && !frames::is_in_drop() {
            self.devices.tasks.has_waited(self.scheduler);
        }
        !self.scheduler.me().has_timed_out
    }

    /// As [`Self::block`], for a wait that a signal handler can end with `EINTR`. The `interruption` says which handlers do so.
    pub(crate) fn block_until_signal(
        &mut self,
        wait: Wait,
        deadline: Option<u64>,
        interruption: Interruption,
    ) -> Result<bool, i32> {
        self.scheduler.me().signals.interruption = interruption;
        let is_in_time = self.block(wait, deadline);
        match std::mem::take(&mut self.scheduler.me().signals.interruption) {
            Interruption::HasHappened => Err(libc::EINTR),
            _ => Ok(is_in_time),
        }
    }

    /// Lets the other ready processes run, as `sched_yield` does.
    pub(crate) fn give_way(&mut self) {
        self.point(Kind::Read, None, 0);
        self.scheduler.give_way();
        self.switch();
    }
}
