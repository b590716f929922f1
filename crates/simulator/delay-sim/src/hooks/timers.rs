//! The sleeps and timeouts of the program, which a late task can outlast.

use super::slice::Slice;
use crate::{
    machine::frames,
    scheduler::{lateness::Timer, sleepers},
    turns::Sim,
    wire::{Fact, Kind, Site, hook, mix},
};

/// The frames of the program that do not belong to the scope of a timer. Each branch of a `select!` is a call of its own.
const TIMEOUT_FRAMES: usize = 0;
const SELECT_FRAMES: usize = 1;

/// The modules of the futures that stand for the timer of a `select!`. Any other future that polls a `Sleep` is work.
const TIMER_MODULES: [&str; 3] =
    ["tokio::time::sleep::", "tokio::time::interval::", "tokio_stream::wrappers::interval::"];

/// The scope of the present timer, which is never 0. All timeouts that a runtime polls directly share one.
fn scope(inner_frames: usize) -> u64 {
    frames::stack_hash_without(inner_frames).unwrap_or(1)
}

/// `select!` is about to poll a `future` of this type. Returns whether to leave that future unpolled.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_branch(future: Slice) -> bool {
    let Some(mut sim) = Sim::enter().filter(|sim| !sim.scheduler.is_light) else { return false };
    let future = future.as_str();
    if TIMER_MODULES.iter().any(|module| future.contains(module)) {
        sim.expect_timeout(SELECT_FRAMES);
        return false;
    }
    sim.scheduler.me().next_timeout = None;
    sim.is_probed(SELECT_FRAMES)
}

impl Sim {
    pub(super) fn hear_timer(&mut self, hook: hook::Timer) -> bool {
        match hook {
            hook::Timer::IsMade => {
                self.scheduler.facts.learn(Fact::UsesTime);
                self.devices.guards.makes_sleep(self.scheduler);
            }
            hook::Timer::IsPolled(sleep) => {
                self.scheduler.facts.learn(Fact::UsesTime);
                self.scheduler.me().sleep = sleep;
                if self.scheduler.finds_overlaps()
                    && !self.scheduler.facts.has(Fact::HasOwnTimer)
                    && frames::site().is_direct()
                {
                    self.scheduler.facts.learn(Fact::HasOwnTimer);
                }
                return self.scheduler.schedule.settings.has_lateness() || self.devices.measurement().is_some();
            }
            hook::Timer::HasLeft(left) => return self.poll_timer(left),
            hook::Timer::Fires => {
                if self.scheduler.may_be_slow() && self.scheduler.me().timer.is_some_and(|timer| timer.is_own_sleep) {
                    sleepers::may_oversleep(self.scheduler);
                }
                self.devices.guards.timer_fires(self.scheduler, &mut self.devices.sleeps);
                self.narrate_call(Kind::Fires, 0);
            }
            hook::Timer::IsElapsed(sleep) => return self.devices.sleeps.expired.contains(&sleep),
            hook::Timer::Ends(sleep) => {
                // The runtime drops the sleeps of a task that is aborted.
                if self.devices.sleeps.has_choices(sleep) && frames::is_in_program() {
                    self.devices.sleeps.sleep_loses(self.scheduler, sleep);
                }
                self.devices.sleeps.forget_choices(sleep);
                self.devices.sleeps.expired.remove(&sleep);
            }
            hook::Timer::GuardsWork => return self.is_probed(TIMEOUT_FRAMES),
            hook::Timer::IsTimeout => self.expect_timeout(TIMEOUT_FRAMES),
        }
        true
    }

    fn is_probed(&self, inner_frames: usize) -> bool {
        let probe = self.devices.guards.probe;
        probe != 0 && scope(inner_frames) == probe
    }

    fn expect_timeout(&mut self, inner_frames: usize) {
        self.devices.children.end_lateness_of_children();
        if self.scheduler.schedule.settings.has_lateness() {
            self.scheduler.me().next_timeout = Some(scope(inner_frames));
        }
    }

    /// One of tokio's timers is polled, and has so much time `left`. Returns whether it has expired all the same.
    fn poll_timer(&mut self, left: u64) -> bool {
        let (site, stack) = (frames::site(), frames::stack_hash().unwrap_or(0));
        if let Some(measurement) = self.devices.measurement() {
            measurement.add_wait(mix(stack, site.caller.into()), left);
            return false;
        }
        let mut timer = if let Some(scope) = self.scheduler.me().next_timeout.take() {
            Timer { stack, scope, is_timeout: true, is_own_sleep: false }
        } else {
            // A dependency may poll several timers within one `await` of the user's.
            let stack = mix(stack, site.caller.into());
            Timer { stack, scope: stack, is_timeout: false, is_own_sleep: site.is_direct() }
        };
        let (sleep, deadline) = (self.scheduler.me().sleep, self.scheduler.clock.after(left));
        if site.caller != 0 {
            sleepers::notes_timer(self.scheduler, deadline);
        }
        if site.is_direct() {
            self.scheduler.sets_own_timer(deadline);
        }
        let has_expired = self.devices.sleeps.expired.remove(&sleep) && left == 0;
        let expires = has_expired
            || self.devices.guards.probes(self.scheduler, timer, deadline)
            || self.offer_expiry(timer, site, left);
        if expires {
            self.devices.sleeps.expired.insert(sleep);
            timer.is_timeout = true;
        }
        self.scheduler.me().timer = Some(timer);
        expires
    }

    /// Returns whether the schedule has the task stand still until `timer` is due.
    fn offer_expiry(&mut self, timer: Timer, site: Site, left: u64) -> bool {
        let is_choice = self.scheduler.may_expire(left) && (timer.is_timeout || site.caller != 0);
        if timer.is_timeout || is_choice {
            self.keep_stack();
        }
        if is_choice && self.scheduler.chooses_expiry(site, left) {
            self.switch();
            return true;
        }
        let (sleep, deadline) = (self.scheduler.me().sleep, self.scheduler.clock.after(left));
        self.devices.guards.sets_timer(self.scheduler, timer, deadline);
        if timer.is_timeout {
            self.devices.guards.offers_expiry(self.scheduler, timer.stack, deadline);
            return false;
        }
        if is_choice {
            self.devices.sleeps.holds_back_expiry(self.scheduler, sleep);
        }
        if left > 0 && self.scheduler.may_be_slow() {
            // The tasks of one thread race in no other way.
            self.point(Kind::Write, Some(site), 0);
            self.devices.guards.races_with_timers(self.scheduler, deadline);
        }
        false
    }
}
