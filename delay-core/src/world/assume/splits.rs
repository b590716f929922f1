//! Splits: where a step ends before an op that does not wait, and which futures are polled exactly as tokio polls them.
//!
//! A search begins with no splits: a step runs from one await to the next. That loses nothing as long as the ops inside a step are
//! left-movers (Lipton 1975). `races.rs` notices those that are not, and has the argument.
//!
//! On tokio's multi-threaded runtime, another task can run between any two ops. Making each op a step would be exact,
//! but far too expensive. So when a search sees that a long step matters, it adds a split and restarts. A split is a
//! class of ops at a place in the code, such as the sends of the tasks spawned at line 12.
//!
//! Starting with a step for each op and then joining steps would give the same outcomes. With splitting, however, a
//! program without races needs no extra stacks, and traces of version 1 replay unchanged.
//!
//! A task's start, and a receive whose message is already there, join the step before them unless something visible
//! follows. An execution restarts to find that out, once for each such point. If the default schedule, or the part of a
//! schedule after its single deviation, restarts more than 32 times, the search adds the splits `begin` and `ready`.
//! These make every start and every such receive of the affected tasks a step of its own. Incidents add them for
//! themselves, and other samples do not count their restarts.
//!
//! `tests/api/exact/` compares the outcomes with those of a reference interpreter, and the interpreter with tokio.
//!
//! Invariant: splits never change during a search.

use crate::{
    ids::{Process, Slot},
    world::op::Slots,
};
use delay_formats::settings::splits::{Applied, Class, Key, Splits};
use std::collections::BTreeMap;

/// What a search has of splits, and what it has found lacking.
#[derive(Debug, Default)]
#[expect(clippy::struct_excessive_bools, reason = "facts that have nothing to do with each other")]
pub struct Splitting {
    has: Splits,
    lacks: Splits,
    /// Whether a task can be interrupted in the middle of a poll.
    pub(in crate::world) is_any: bool,
    /// Some split that was needed is ruled out.
    pub(in crate::world) is_refused: bool,
    /// A crash could come between two ops of a poll that is never interrupted.
    pub(crate) is_coarse: bool,
    /// Some task has a thread of its own, so that it races even beside a runtime with one thread.
    pub(in crate::world) has_threads: bool,
    /// A test runs each handler as one step, as another checker does.
    pub(in crate::world) needs_none: bool,
    /// The splits of a trace, which stand in for `has`.
    followed: Option<Applied>,
    record: Option<Record>,
}

/// What is written down of an execution that is recorded or replayed.
#[derive(Debug, Default)]
struct Record {
    occasions: BTreeMap<Class, u32>,
    applied: Applied,
    /// Some of `applied` are more than [`Splitting::record_start`] has put there.
    has_splits: bool,
    doubts: Splits,
    /// Timers that were polled after other timers of their task.
    polled_later: Vec<(Process, Slot)>,
}

impl Record {
    /// A split of this class applies at its latest occasion.
    fn apply(&mut self, class: Class) {
        let now = self.occasions.get(&class).copied().unwrap_or(0);
        match self.applied.iter_mut().rfind(|(other, _)| *other == class) {
            Some((_, range)) if *range.end() + 1 == now => *range = *range.start()..=now,
            _ => self.applied.push((class, now..=now)),
        }
    }
}

impl Splitting {
    pub(in crate::world) fn new(has: &Splits) -> Self {
        Self { has: *has, is_any: !has.is_empty(), ..Self::default() }
    }

    /// Splits as a trace says, from the next execution on.
    pub fn follow(&mut self, applied: &Applied) {
        (self.followed, self.is_any) = (Some(applied.clone()), !applied.is_empty());
    }

    /// An execution begins.
    pub fn rewind(&mut self, is_recorded: bool) {
        self.record = (is_recorded || self.followed.is_some()).then(Record::default);
    }

    /// The splits without which this search may miss executions.
    #[inline]
    pub fn lacking(&self) -> &Splits {
        &self.lacks
    }

    /// Whether a split was needed where there can be none.
    pub fn is_refused(&self) -> bool {
        self.is_refused
    }

    /// Whether tasks switch only where a poll returns.
    pub fn is_current_thread(&self) -> bool {
        self.has.is_current_thread()
    }

    /// Whether any memory is watched.
    pub(crate) fn watches_memory(&self) -> bool {
        self.followed
            .as_ref()
            .map_or(self.has.watches_memory(), |followed| followed.iter().any(|(class, _)| class.watches_memory()))
    }

    /// The splits without which this recorded execution may be one that tokio cannot show.
    pub fn doubts(&self) -> Splits {
        self.record.as_ref().map_or(Splits::NONE, |record| record.doubts)
    }

    /// The splits of this recorded execution.
    pub fn applied(&self) -> Applied {
        let record = self.record.as_ref().filter(|record| record.has_splits);
        let mut applied = record.map_or_default(|record| record.applied.clone());
        applied.sort_by_key(|(class, _)| *class);
        applied
    }

    #[inline]
    pub(in crate::world) fn is_recorded(&self) -> bool {
        self.record.is_some()
    }

    /// False if nothing needs to ask for splits of this class.
    #[inline]
    pub(crate) fn may_split(&self, class: Class) -> bool {
        self.is_any && (self.has.has_class(class) || self.record.is_some())
    }

    /// False if this split cannot apply. Asking is no occasion.
    #[inline]
    pub(crate) fn may_have(&self, key: impl FnOnce() -> Key) -> bool {
        self.is_any && (self.followed.is_some() || self.has.contains(key()))
    }

    /// Whether a split applies to what the actor does now. Traces count these questions.
    #[inline]
    pub(in crate::world) fn applies(&mut self, key: Key) -> bool {
        self.may_split(key.class()) && self.decide(key)
    }

    fn decide(&mut self, key: Key) -> bool {
        let (class, applies) = (key.class(), self.has.contains(key) && !self.rules_out(key));
        let Some(record) = &mut self.record else { return applies };
        let now = *record.occasions.entry(class).and_modify(|count| *count += 1).or_insert(1);
        let applies = self.followed.as_ref().map_or(applies, |followed| {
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
    pub(in crate::world) fn record_start(&mut self) {
        if let Some(record) = self.record.as_mut().filter(|_| self.is_any) {
            record.apply(Class::Begin);
        }
    }

    /// Executions may be missed without this split. Returns whether it is lacking.
    pub(super) fn need(&mut self, key: Key) -> bool {
        if self.needs_none {
            return false;
        }
        // On one thread nothing comes between the ops of a poll.
        self.is_refused |=
            self.rules_out(key) && !(key.class().interrupts() && self.is_current_thread() && !self.has_threads);
        let is_lacking = self.could_add(key);
        if is_lacking {
            self.lacks.insert(key);
        }
        is_lacking
    }

    /// This execution may be impossible for want of this split. That matters only if it fails.
    pub(in crate::world) fn doubt(&mut self, key: Key) {
        let could_add = self.record.is_some() && self.could_add(key);
        if let Some(record) = self.record.as_mut().filter(|_| could_add) {
            record.doubts.insert(key);
        }
    }

    pub(in crate::world) fn could_add(&self, key: Key) -> bool {
        !self.rules_out(key) && !self.has.contains(key)
    }

    /// A task has polled these timers after others. They may not be able to win.
    pub(in crate::world) fn note_polled_later(&mut self, task: Process, timers: Slots) {
        if let Some(Record { polled_later, .. }) = &mut self.record {
            polled_later.retain(|(process, slot)| *process != task || timers & slot.bit() == 0);
            polled_later.extend(Slot::each(timers).map(|slot| (task, slot)));
        }
    }

    pub(in crate::world) fn was_polled_later(&self, task: Process, timer: Slot) -> bool {
        self.record.as_ref().is_some_and(|record| record.polled_later.contains(&(task, timer)))
    }

    /// Whether there cannot be this split.
    fn rules_out(&self, key: Key) -> bool {
        let (class, place) = (key.class(), key.origin());
        match class {
            Class::Poll | Class::Select | Class::Expire | Class::Overdue => {
                self.has.contains(Class::Shuffled.at(place))
            }
            _ => class.interrupts() && (cfg!(not(can_interrupt)) || self.has.contains(Class::Pinned.at(place))),
        }
    }
}
