//! Waits for servers and children when no process of the test can run.
//!
//! While all tasks wait for an answer or a child's end, the test's clock keeps up with real time. So a timeout expires only if it would
//! under `cargo test`. Other jumps of the clock take no real time, unless the execution has another [`Pace`]. An execution says if the
//! two clocks have parted, and the driver then repeats the default schedule and each failing one in real time.

use super::{Outside, pace::pass_real_time, servers::SILENCE_FOR_SIDE_EFFECTS};
use crate::{
    devices::Devices,
    machine::real_time,
    scheduler::Scheduler,
    wire::{Fact, Limits, Pace},
};
use std::{mem, time::Duration};

/// The silence after which the clock of an unpaced execution jumps without further waits: usually, and while a task is late.
const PATIENCE: Duration = Duration::from_millis(1_500);
const PATIENCE_IF_LATE: Duration = Duration::from_millis(100);

impl Outside {
    /// How long the servers and children may be silent before the clock makes a `jump` without them.
    fn patience(&mut self, scheduler: &Scheduler, devices: &Devices, jump: u64) -> Duration {
        let (connections, Limits { pace, patience, .. }) = (&devices.servers.connections, scheduler.limits);
        let links = &self.servers.links;
        let open = (0..connections.len()).filter(|it| links[*it].is_open() && !links[*it].is_abandoned);
        let (is_late, is_stuck) = (scheduler.late_process().is_some(), jump == u64::MAX);
        let is_expected = self.activity.has_children || open.clone().any(|it| connections[it].is_awaited || is_stuck);
        let is_unwatched = open
            .clone()
            .any(|it| !self.servers.is_watched(devices, &self.activity, it) && connections[it].may_be_notified());
        // An incident's children have all ended during the set-up, so no outside clock is left to wait for.
        let is_alone = scheduler.is_incident && !self.activity.has_children && links.is_empty();
        let is_paced = !is_alone && (pace == Pace::All || pace == Pace::Sleeps && !is_late);
        match is_expected {
            // A wait that ends by itself is no deadlock, however long it takes.
            true if is_stuck
                && (!self.servers.timed_requests(devices).is_empty() || self.activity.has_sleeping_child()) =>
            {
                Duration::MAX
            }
            _ if is_paced && (is_expected || !is_stuck) => Duration::from_millis(patience.into()),
            true if is_late => PATIENCE_IF_LATE,
            true => PATIENCE,
            false if is_unwatched => SILENCE_FOR_SIDE_EFFECTS,
            false => Duration::ZERO,
        }
    }

    /// All processes wait, and no request is due. Returns whether something has happened that may let one go on.
    pub(crate) fn await_outside(&mut self, scheduler: &mut Scheduler, devices: &mut Devices) -> bool {
        if self.servers.links.is_empty() && !self.children.has_started {
            return false;
        }
        if devices.servers.end_hold()
            || !devices.children.keeps_children_late(scheduler) && self.continue_children(scheduler, devices)
        {
            return true;
        }
        let jump = scheduler.next_jump();
        let start = real_time::now().saturating_sub(mem::take(&mut self.servers.unanswered_for));
        let timed = self.servers.timed_requests(devices);
        loop {
            self.servers.check_deadline(scheduler, devices, &mut self.activity);
            if self.servers.exchange(scheduler, devices, &mut self.activity) {
                // A request that has waited for the server's clock has taken all the real time since it was sent.
                let answered = timed.iter().filter(|(index, _)| !devices.servers.connections[*index].is_awaited);
                let lags = answered.map(|(_, sent)| sent.lag(scheduler.clock.now()));
                pass_real_time(scheduler, lags.fold(real_time::since(start), Duration::max));
                let last = self.servers.links.len() - 1;
                self.servers.settle(scheduler, devices, &mut self.activity, last, None);
                return true;
            }
            if self.children.has_started && self.deliver(scheduler, &mut devices.kernel) {
                pass_real_time(scheduler, real_time::since(start));
                (self.activity.silence, self.children.was_awaited) = (Duration::ZERO, true);
                return true;
            }
            let left = Duration::from_nanos(jump).saturating_sub(real_time::since(start));
            if left.is_zero() {
                return false;
            }
            if self.patience(scheduler, devices, jump) <= self.activity.silence {
                if self.activity.has_children || !self.servers.links.is_empty() {
                    scheduler.facts.learn(Fact::SkipsRealTime);
                }
                self.children.has_skipped_time = true;
                return false;
            }
            let before = real_time::now();
            self.servers.nap(left.min(real_time::backoff(real_time::since(start))));
            if !(self.activity.has_children && self.activity.is_busy()) {
                self.activity.silence += real_time::since(before);
            }
        }
    }
}
