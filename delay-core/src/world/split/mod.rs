//! Splits: where a step ends before an op that does not wait, and which futures are polled exactly as tokio polls them.
//!
//! A search begins with no splits: a step runs from one await to the next. That loses nothing as long as the ops inside a step are
//! left-movers (Lipton 1975). `race.rs` notices those that are not, and the search begins anew with a split there.
//! `docs/design/steps.md` has the argument.
//!
//! Invariant: splits never change during a search, so the steps of a path do not depend on other paths.

#[cfg(feature = "inputs")]
pub(crate) mod ask;
mod block;
mod eager;
mod mover;
mod point;
pub(super) mod race;

use super::{World, order::Slots};
use crate::ids::{Process, Slot};
use delay_formats::settings::splits::{Applied, Class, Key, Origin, Splits};
pub use race::Races;

/// What a search has of splits, and what it has found lacking.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "facts that have nothing to do with each other")]
pub(super) struct Splitting {
    has: Splits,
    /// Without these, executions may be missed.
    lacks: Splits,
    /// Whether anything can be split at all.
    is_any: bool,
    /// This execution uses `delay::stdlib`.
    has_threads: bool,
    /// Some split that was needed is ruled out.
    is_refused: bool,
    /// Interrupted processes are run to the end of their polls.
    is_draining: bool,
    races: Races,
    entered: race::Entered,
    movers: mover::Movers,
    phase: point::Phase,
    /// The splits of a trace, which stand in for `has`.
    followed: Option<Applied>,
    record: Option<Record>,
}

/// What is written down of an execution that is recorded or replayed.
#[derive(Debug, Default)]
struct Record {
    occasions: [u32; Class::ALL.len()],
    applied: Applied,
    /// Some of `applied` are more than [`World::record_start`] has put there.
    has_splits: bool,
    /// Without these, the execution may be one that tokio cannot show.
    doubts: Splits,
    /// Timers that were polled after other timers of their process.
    polled_later: Vec<(Process, Slot)>,
}

impl Record {
    /// A split of this class applies at its latest occasion.
    fn apply(&mut self, class: Class) {
        let now = self.occasions[class as usize];
        match self.applied.iter_mut().rfind(|(other, _)| *other == class) {
            Some((_, range)) if *range.end() + 1 == now => *range = *range.start()..=now,
            _ => self.applied.push((class, now..=now)),
        }
    }
}

impl World {
    /// Sets the splits of a search.
    pub fn set_splits(&mut self, splits: &Splits) {
        (self.splitting.has, self.splitting.is_any) = (*splits, !splits.is_empty());
    }

    /// Splits as a trace says, from the next execution on.
    pub fn follow_splits(&mut self, applied: &Applied) {
        (self.splitting.followed, self.splitting.is_any) = (Some(applied.clone()), !applied.is_empty());
    }

    /// An execution begins.
    pub fn rewind_splits(&mut self, is_recorded: bool) {
        self.splitting.record = (is_recorded || self.splitting.followed.is_some()).then(Record::default);
        self.splitting.has_threads = false;
        self.begin_phase(false);
    }

    /// Whether a process can be interrupted in the middle of a poll.
    #[inline]
    pub fn has_splits(&self) -> bool {
        self.splitting.is_any
    }

    /// The splits without which this search may miss executions.
    #[inline]
    pub fn lacking_splits(&self) -> &Splits {
        &self.splitting.lacks
    }

    /// Whether a split was needed where there can be none.
    pub fn has_refused_splits(&self) -> bool {
        self.splitting.is_refused
    }

    /// The splits without which this recorded execution may be one that tokio cannot show.
    pub fn doubts(&self) -> Splits {
        self.splitting.record.as_ref().map_or(Splits::NONE, |record| record.doubts)
    }

    /// The splits of this recorded execution.
    pub fn applied_splits(&self) -> Applied {
        let record = self.splitting.record.as_ref().filter(|record| record.has_splits);
        let mut applied = record.map(|record| record.applied.clone()).unwrap_or_default();
        applied.sort_by_key(|(class, _)| *class);
        applied
    }

    /// Where the actor was spawned.
    #[inline]
    pub fn origin(&self) -> Origin {
        self.processes[self.actor.index()].origin
    }

    /// False if nothing needs to ask for splits of this class.
    #[inline]
    pub(crate) fn may_split(&self, class: Class) -> bool {
        let Splitting { is_any, has, record, .. } = &self.splitting;
        *is_any && (has.has_class(class) || record.is_some())
    }

    /// Whether a split applies to what the actor does now.
    #[inline]
    pub fn splits(&mut self, key: Key) -> bool {
        self.may_split(key.class()) && self.decide_split(key)
    }

    fn decide_split(&mut self, key: Key) -> bool {
        let Splitting { has, followed, record, .. } = &mut self.splitting;
        let class = key.class();
        let applies = has.contains(key) && !rules_out(has, key);
        let Some(record) = record else { return applies };
        record.occasions[class as usize] += 1;
        let now = record.occasions[class as usize];
        let applies = followed.as_ref().map_or(applies, |followed| {
            let at = followed.partition_point(|(other, range)| (*other, *range.end()) < (class, now));
            followed.get(at).is_some_and(|(other, range)| *other == class && range.contains(&now))
        });
        if applies {
            record.has_splits = true;
            record.apply(class);
        }
        applies
    }

    /// The start of the task just spawned is a step although it is not split. A replay could not find that out again: a first poll that
    /// comes too early takes the occasions of other tasks.
    pub(super) fn record_start(&mut self) {
        if let Some(record) = self.splitting.record.as_mut().filter(|_| self.splitting.is_any) {
            record.apply(Class::Begin);
        }
    }

    /// Executions may be missed without this split.
    pub fn need(&mut self, key: Key) {
        // The other checker runs a handler as one step.
        #[cfg(feature = "test-hooks")]
        if self.is_carried() {
            return;
        }
        let Splitting { has, lacks, is_refused, .. } = &mut self.splitting;
        if self.journal.is_over {
            return;
        }
        if rules_out(has, key) {
            // On one thread nothing comes between the ops of a poll.
            *is_refused |= !(key.class().interrupts() && has.is_current_thread());
        } else if !has.contains(key) {
            lacks.insert(key);
        }
    }

    /// Without this split the actor does what it cannot do on tokio, in place of what it can. Returns whether a search could add it.
    pub fn demand(&mut self, key: Key) -> bool {
        self.need(key);
        self.doubt(key);
        !rules_out(&self.splitting.has, key) && !self.splitting.has.contains(key)
    }

    /// The actor has polled these timers after others. They may not be able to win.
    pub(super) fn doubt_if_first(&mut self, timers: Slots) {
        if let Some(Record { polled_later, .. }) = &mut self.splitting.record {
            polled_later.retain(|(process, slot)| *process != self.actor || timers & slot.bit() == 0);
            polled_later.extend(Slot::each(timers).map(|slot| (self.actor, slot)));
        }
    }

    /// A timer has fired.
    pub(super) fn doubt_timer(&mut self, process: Process, slot: Slot) {
        let was_later = |record: &Record| record.polled_later.contains(&(process, slot));
        if self.splitting.record.as_ref().is_some_and(was_later) && self.timer_slots(process) != 0 {
            self.doubt(Class::Timers.key());
        }
    }

    /// This execution may be impossible for want of this split. That matters only if it fails.
    pub fn doubt(&mut self, key: Key) {
        let Splitting { has, record, .. } = &mut self.splitting;
        if let Some(record) = record
            && !rules_out(has, key)
            && !has.contains(key)
        {
            record.doubts.insert(key);
        }
    }
}

/// Whether there cannot be this split.
fn rules_out(splits: &Splits, key: Key) -> bool {
    let (class, place) = (key.class(), key.origin());
    match class {
        Class::Poll | Class::Select | Class::Expire => splits.contains(Class::Shuffled.at(place)),
        _ => class.interrupts() && (cfg!(not(can_interrupt)) || splits.contains(Class::Pinned.at(place))),
    }
}
