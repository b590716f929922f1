//! The sleeps and timeouts of the program, which a late task can outlast.

use super::{frames, turns::Sim};
use crate::{
    model::{Wait, guards::Timer},
    wire::{Fact, Kind, Site, mix},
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

impl Sim {
    /// Answers the hooks in tokio's timers and in `select!`.
    pub(super) fn hear_timer(&mut self, request: &str, text: &str, number: u64) -> Option<bool> {
        let (model, sleep) = (&mut self.model, number as usize);
        match request {
            "new sleep" => {
                model.learn(Fact::UsesTime, "");
                model.makes_sleep();
            }
            "sleep" => {
                model.learn(Fact::UsesTime, "");
                model.me().sleep = sleep;
                if model.finds_overlaps() && !model.facts.contains_key(&Fact::HasOwnTimer) && frames::site().is_direct()
                {
                    model.learn(Fact::HasOwnTimer, "");
                }
                return Some(model.schedule.settings.has_lateness());
            }
            "timer" => return Some(self.poll_timer(number)),
            "fired" => {
                model.timer_fires();
                if model.limits.is_narrated {
                    model.set_stack(frames::stack());
                    model.narrate(Kind::Fires, frames::site());
                }
            }
            "is elapsed" => return Some(model.sleeps.expired.contains(&sleep)),
            "sleep ends" => {
                // The runtime drops the sleeps of a task that is aborted.
                if model.sleeps.has_choices(sleep) && frames::is_in_program() {
                    model.sleep_loses(sleep);
                }
                model.sleeps.forget_choices(sleep);
                model.sleeps.expired.remove(&sleep);
            }
            "timed work" => return Some(self.is_probed(TIMEOUT_FRAMES)),
            "timeout" => self.expect_timeout(TIMEOUT_FRAMES),
            // The text is the type of a future. The answer says whether to leave that future unpolled.
            "branch" if TIMER_MODULES.iter().any(|module| text.contains(module)) => {
                self.expect_timeout(SELECT_FRAMES);
                return Some(false);
            }
            "branch" => {
                model.me().next_timeout = None;
                return Some(self.is_probed(SELECT_FRAMES));
            }
            _ => return None,
        }
        Some(true)
    }

    fn is_probed(&self, inner_frames: usize) -> bool {
        let probe = self.model.limits.probe;
        probe != 0 && scope(inner_frames) == probe
    }

    fn expect_timeout(&mut self, inner_frames: usize) {
        self.model.end_lateness_of_children();
        if self.model.schedule.settings.has_lateness() {
            self.model.me().next_timeout = Some(scope(inner_frames));
        }
    }

    /// One of tokio's timers is polled, and has so much time `left`. Returns whether it has expired all the same.
    fn poll_timer(&mut self, left: u64) -> bool {
        let (site, stack) = (frames::site(), frames::stack_hash().unwrap_or(0));
        let mut timer = if let Some(scope) = self.model.me().next_timeout.take() {
            Timer { stack, scope, is_timeout: true, is_own_sleep: false }
        } else {
            // A dependency may poll several timers within one `await` of the user's.
            let stack = mix(stack, site.caller.into());
            Timer { stack, scope: stack, is_timeout: false, is_own_sleep: site.is_direct() }
        };
        let (sleep, deadline) = (self.model.me().sleep, self.model.clock.after(left));
        if site.is_direct() {
            self.model.sets_own_timer(deadline);
        }
        let has_expired = self.model.sleeps.expired.remove(&sleep) && left == 0;
        let expires = has_expired || self.model.probes(timer, deadline) || self.offer_expiry(timer, site, left);
        if expires {
            self.model.sleeps.expired.insert(sleep);
            timer.is_timeout = true;
        }
        self.model.me().timer = Some(timer);
        expires
    }

    /// Returns whether the schedule has the task stand still until `timer` is due.
    fn offer_expiry(&mut self, timer: Timer, site: Site, left: u64) -> bool {
        let is_choice =
            self.model.may_expire(left) && (timer.is_timeout || site.caller != 0 && !self.model.is_legacy());
        if timer.is_timeout || is_choice {
            self.keep_stack();
        }
        if is_choice && self.model.chooses_expiry(site, left) {
            self.switch();
            return true;
        }
        let (sleep, deadline) = (self.model.me().sleep, self.model.clock.after(left));
        self.model.sets_timer(timer, deadline);
        if timer.is_timeout {
            self.model.offers_expiry(timer.stack, deadline);
            return false;
        }
        if is_choice {
            self.model.holds_back_expiry(sleep);
        }
        if left > 0 && self.model.may_be_slow() {
            // The tasks of one thread race in no other way.
            self.point(Kind::Write, Some(site), 0);
            self.model.races_with_timers(deadline);
        }
        false
    }

    /// A thread is about to wait until `deadline`. Returns the timer, if that is a timeout of the program.
    pub(super) fn begin_timed_wait(&mut self, wait: &Wait, deadline: u64) -> Option<Timer> {
        let stack = frames::stack_hash()?;
        self.model.learn(Fact::UsesTime, "");
        if self.model.finds_overlaps() && frames::site().is_direct() {
            self.model.sets_own_timer(deadline);
        }
        (*wait != Wait::Time).then(|| {
            self.model.end_lateness_of_children();
            let timer = Timer { stack, scope: stack, is_timeout: true, is_own_sleep: false };
            self.model.sets_timer(timer, deadline);
            timer
        })
    }

    pub(super) fn end_timed_wait(&mut self, timer: Timer) {
        self.model.me().timeout = None;
        if self.model.me().has_timed_out {
            self.model.me().is_backing_out = true;
            self.model.times_out(timer);
        }
    }
}
