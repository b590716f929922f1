//! The steps of the running process, and what the schedule does at them.
//!
//! A deviation names a task, one of its steps by operation and function (`history/labels.rs`), and what happens there. The task
//! may wait until all others wait, for one turn, until another task has used the same word, or past the next timer. A
//! deviation can also be a short read or a fault. A delayed task keeps its thread and its locks.
//!
//! Three more deviations are offered only where they help:
//!
//! - std's compiled code has no steps. So where an operation is followed by a futex, as before `Condvar::wait`, the
//!   delay can come *after* the operation. The same holds for an atomic in unsafe code, because plain accesses have no steps either.
//! - Where several processes of one kind pass one line, a delay can hold *all* of them there, since otherwise the next
//!   one would do the same.
//! - At a line of the user's code, a task can let its rival pass *each time*, which uses up retries.
//!
//! So that spin loops end, a process that reads the same few words 200 times gives way, and a ready process waits for
//! about 100,000 steps at most. Once a process has starved like that, the simulator switches processes about every
//! 1,500 steps, and a delay lasts about 10,000 steps. The starved process also runs at once when it is next woken.

use super::{Scheduler, queue::Turn};
use crate::{
    history::{log::Entry, races::Use},
    wire::{Effect, Fault, Kind, Label, Relevance, SOCKETS, Site, Switch, Taken, delay, mix_bytes},
};

/// After this many reads of the same few words, and nothing else, a process is taken to wait for another.
const REREADS_MAX: u32 = 200;

/// A process that has starved runs at once at so many of its next wake-ups, as Linux lets one that has slept.
const FAVOURS: u32 = 8;

/// What a process has read since it last did anything else.
#[derive(Default)]
pub(crate) struct Spin {
    addresses: [usize; 4],
    rereads: u32,
}

impl Spin {
    /// Returns how often the process has now been found spinning in a row, or 0.
    fn after(&mut self, kind: Kind, address: usize) -> u32 {
        if kind != Kind::Read || !self.addresses.contains(&address) {
            let [first, second, third, _] = self.addresses;
            (self.addresses, self.rereads) = ([address, first, second, third], 0);
        }
        self.rereads += 1;
        if self.rereads.is_multiple_of(REREADS_MAX) { self.rereads / REREADS_MAX } else { 0 }
    }
}

impl Scheduler {
    #[inline]
    pub(super) fn count_step(&mut self, address: usize) {
        self.steps += 1;
        self.clock.tick(address > SOCKETS && self.is_incident);
        self.watch_body();
    }

    /// Counts a step of the running process, and returns the alternative that the schedule has for it.
    pub(crate) fn step(&mut self, kind: Kind, site: Site, address: usize, alternatives: u8) -> u32 {
        self.count_step(address);
        if self.is_light {
            return 0;
        }
        if site.own != 0 {
            self.note_work();
        }
        let (process, step) = (self.current as u32, self.steps);
        let (label, visit) = self.history.labels.visit(process, kind, site);
        let me = &mut self.processes[self.current];
        let (before, mut deviation) = (me.site, me.deviations.get(&(label, visit)));
        // A count is changed in passing: it is not where its process is, and no call begins with it.
        let counts = kind != Kind::Count;
        if counts {
            me.steps += 1;
            me.site = if site.caller == 0 { before } else { site };
            deviation = deviation.or(me.deviations.get(&(Label::ANY, me.steps)));
        }
        let (is_new_line, is_new_call) = (counts && site.own != before.own, counts && site.caller != before.caller);
        me.is_hurried &= !is_new_call;
        me.is_backing_out &= !is_new_line;
        if me.kind == 0 && kind.is_operation() && site.own != 0 {
            me.kind = *self.kinds.entry(site.own).or_insert(process);
        }
        let deviation = deviation.copied().unwrap_or(0);
        let (bare, origin) = (Entry::of(kind, step, process, me.steps, site, address), me.origin);
        let too_late = if me.is_backing_out && kind == Kind::Write { self.past_next_timer() } else { 0 };
        let mut entry = Entry { label, visit, alternatives, is_new_line, is_new_call, too_late, origin, ..bare };
        entry.has_own_bystander = site.own != 0 && self.finds_overlaps() && self.has_own_bystander();
        let deviation =
            if deviation == 0 && self.history.log.is_open { self.delays.sweep.alternative(&entry) } else { deviation };
        if deviation > 0 {
            let text = self.history.labels.functions.text(kind, site);
            self.history.taken.push(Taken {
                step,
                deviation: self.deviation(&entry, deviation),
                effect: Effect::Delay,
                text,
            });
        }
        self.record(entry);
        deviation
    }

    /// Whether a logger's step can go without a site. A trace that counts all steps counts it, and may delay it.
    pub(crate) fn passes_over(&mut self, kind: Kind) -> bool {
        let (me, counts) = (self.me(), kind != Kind::Count);
        let is_named = counts && me.deviations.contains_key(&(Label::ANY, me.steps + 1));
        me.steps += u32::from(counts && !is_named);
        !is_named
    }

    /// The running process is about to touch `address`. Returns whether it has to let others run first.
    /// A step without a site is the runtime's own, and the search is not told of it.
    #[inline]
    pub(crate) fn point(&mut self, kind: Kind, site: Option<Site>, address: usize) -> bool {
        match site {
            Some(site) if !self.is_light => self.point_at(kind, site, address),
            _ => self.point_without_site(kind, address),
        }
    }

    #[inline(never)]
    fn point_at(&mut self, kind: Kind, site: Site, address: usize) -> bool {
        let may_stall = self.has(Switch::RealTime) && self.deadlines().next().is_some();
        let alternatives = match may_stall {
            // Other searches have tried the delays.
            _ if self.has(Switch::Yields) => 0,
            true => 3,
            false => self.queue.len().clamp(self.may_be_slow().into(), 2) as u8,
        };
        let alternative = self.step(kind, site, address, alternatives);
        if alternative == 0 && self.delays.has_passed {
            self.enqueue(self.current, Turn::Next);
            self.history.log.postpone(self.steps);
            self.me().is_delayed = true;
            return true;
        }
        let text = match alternative {
            delay::LATE.. => &self.be_late(alternative - delay::LATE),
            0 if self.meets_barrier(kind, site) => "is delayed there too",
            0 if self.me().takes_turns_at == Some(site) && kind.is_operation() && self.queue.len() > 0 => {
                self.watch(kind, address);
                "lets another pass again"
            }
            0 => return self.is_preempted(kind, address),
            delay::AFTER => {
                self.me().pauses_after = true;
                return false;
            }
            delay::ONE_TURN => "is delayed for one turn",
            delay::PAST_TIMER if may_stall => "is delayed past the next timer",
            delay::UNTIL_PASSED => {
                self.watch(kind, address);
                "is delayed until another has used the same memory"
            }
            delay::EACH_TIME => {
                self.watch(kind, address);
                self.me().takes_turns_at = Some(site);
                "is delayed, each time it comes here, until another has used the same memory"
            }
            delay::ALL => {
                self.delays.barriers.push(site);
                self.me().has_met_barrier = true;
                "is delayed, as is each that comes here, until the others wait"
            }
            // Also a number that was meant for another step, before an edit.
            _ => "is delayed until the others wait",
        };
        match alternative {
            delay::LATE.. => {}
            delay::ONE_TURN => self.enqueue(self.current, Turn::Next),
            delay::PAST_TIMER if may_stall => self.delays.stalled.push(self.current),
            _ => self.enqueue(self.current, Turn::Delayed),
        }
        self.history.log.postpone(self.steps);
        self.me().is_delayed = true;
        let text = if kind == Kind::End { format!("is about to end and {text}") } else { text.to_owned() };
        self.note(if alternative == 0 { Kind::Note } else { Kind::Deviation }, site, address, text);
        true
    }

    /// Whether the running process has lately done nothing but read the same few words.
    pub(crate) fn is_rereading(&mut self) -> bool {
        self.me().spin.rereads > 16
    }

    fn watch(&mut self, kind: Kind, address: usize) {
        self.delays.watchers.push((self.current, address, if kind == Kind::Read { Use::Read } else { Use::Write }));
    }

    fn meets_barrier(&mut self, kind: Kind, site: Site) -> bool {
        matches!(kind, Kind::Read | Kind::Write)
            && self.delays.barriers.contains(&site)
            && !std::mem::replace(&mut self.me().has_met_barrier, true)
    }

    /// The running process has done the operation after which the schedule delays it.
    pub(crate) fn pause(&mut self) {
        self.enqueue(self.current, Turn::Delayed);
        let me = self.me();
        (me.pauses_after, me.is_delayed) = (false, true);
        let site = me.site;
        self.note(Kind::Deviation, site, 0, "is delayed after this, until the others wait".to_owned());
    }

    /// The running process has its turn again after [`Self::point`], and does what it was about to.
    pub(crate) fn go_on(&mut self) {
        self.delays.watchers.retain(|(watcher, ..)| *watcher != self.current);
        self.history.log.catch_up(self.current as u32, self.steps);
    }

    /// No real scheduler lets a busy process keep others from running for ever.
    #[inline]
    pub(super) fn is_preempted(&mut self, kind: Kind, address: usize) -> bool {
        let rounds = if self.steps > self.short_turn.end { self.me().spin.after(kind, address) } else { 0 };
        if rounds > 0 {
            self.clock.spin(rounds);
            self.enqueue(self.current, Turn::Delayed);
            return true;
        }
        self.queue.is_time_to_look(self.steps) && has_kept_others_waiting(self)
    }

    /// Returns 0, or the number from 1 of one of the `outcomes`.
    pub(crate) fn choose(&mut self, site: Site, outcomes: &[&str]) -> u32 {
        self.choose_with_relevance(site, outcomes, Some(Relevance::Baseline))
    }

    /// The same for a choice of this `relevance`. Without one, the search is not offered the choice, but a saved trace may make it.
    pub(crate) fn choose_with_relevance(&mut self, site: Site, outcomes: &[&str], relevance: Option<Relevance>) -> u32 {
        let (what, offered) = (mix_bytes(0, outcomes[0]) as usize, relevance.map_or(0, |_| outcomes.len() as u8));
        let alternative = self.step(Kind::Choice, site, what, offered).min(outcomes.len() as u32);
        if let Some(relevance) = relevance.filter(|it| *it != Relevance::Baseline)
            && let Some(entry) = self.history.log.entries.last_mut().filter(|entry| entry.step == self.steps)
        {
            entry.relevance = relevance;
        }
        if alternative > 0 {
            self.note(Kind::Deviation, site, 0, outcomes[alternative as usize - 1].to_owned());
        }
        alternative
    }

    /// As [`Self::choose`], while the budget for `fault` lasts.
    pub(crate) fn choose_fault(&mut self, fault: Fault, site: Site, outcomes: &[&str]) -> u32 {
        if !self.budgets.may_deviate_with(fault) {
            return 0;
        }
        self.budgets.applicable.insert(fault);
        let alternative = self.choose(site, outcomes);
        if alternative > 0 {
            self.spend_fault(fault);
        }
        alternative
    }

    /// The deviation that has just taken place is a `fault`.
    pub(crate) fn spend_fault(&mut self, fault: Fault) {
        self.budgets.spend(fault);
        self.history.set_effect(Effect::Fault);
    }

    /// A choice that the search is not offered until [`Log::set_offer`] says so. Returns the schedule's alternative for it.
    pub(crate) fn choose_in_hindsight(&mut self, site: Site) -> u32 {
        let before = self.me().site;
        let alternative = self.step(Kind::Choice, site, 0, 0);
        self.me().site = before;
        alternative
    }
}

/// Puts the running process back in the queue, if another is starving, or if the kernel has news during a long turn.
#[cold]
fn has_kept_others_waiting(scheduler: &mut Scheduler) -> bool {
    scheduler.expire();
    let starving = scheduler.queue.promote_starving(scheduler.steps);
    let is_starving = starving.inspect(|process| scheduler.processes[*process].favours = FAVOURS).is_some();
    let is_preempted = is_starving || scheduler.steps > scheduler.short_turn.end && scheduler.has_kernel_news();
    if is_preempted {
        scheduler.enqueue(scheduler.current, if is_starving { Turn::Next } else { Turn::First });
    }
    is_preempted
}
