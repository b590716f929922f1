//! A search as it can be gone on with in another process: what was visited, what is left, what was counted.
//!
//! Data alone; how it is written to a file is the harness's business. Paths stand here as delays, which the explorer turns into choices again.
//!
//! The graph for liveness is not saved either, so a search that needs the graph cannot be saved. Ids are saved in the
//! order in which they were assigned, because cached explorer states contain them.
//!
//! A search saves by stopping: it turns its stack back into pending work, top first, and continues in that order. With
//! one worker, a saved, a resumed and an uninterrupted search are therefore identical. Several workers meet for the
//! save, and their totals agree at exhaustion because a saved search uses no movers (`delay-core/src/world/state/reduction.rs`).
//!
//! Invariants: what is saved is a whole search: everything that was not visited is reachable from an entry, or among the samples that
//! were not taken. Going on from it comes to what the search would have come to that was never stopped.
//!
//! What is not saved: what was learnt of processes. It is ids, and values of the World, by the million; learning it again takes a live execution for each reaction, which are few,
//! and it is checked as it is learnt. Nor the sample of executions that the audit walks on: one that goes on audits what it visits itself.

use crate::search::budget::{Budget, Progress};
use delay_core::name::Order;
use delay_formats::{
    coverage::Coverage,
    settings::{Fingerprints, Settings, Shard},
    verdict::{Conclusion, Deviation},
};
use serde::{Deserialize, Serialize};
use std::{
    cell::{Cell, RefCell},
    sync::Arc,
    time::Duration,
};

/// A search that was stopped.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Saved {
    /// An exhaustive one, or the exhaustive part of one.
    Exhaustive(Position),
    /// One that samples.
    Sampling(Sampled),
}

/// How far an exhaustive search has come.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Position {
    /// What was counted.
    pub coverage: Coverage,
    /// The present delay bound.
    pub bound: u32,
    /// What is to be taken up under it, in this order.
    pub now: Vec<Entry>,
    /// What waits for a larger one.
    pub next: Vec<Entry>,
    /// What was visited.
    pub visited: Prints,
    /// The ids of processes and objects, and what tells states apart.
    #[serde(with = "Names")]
    pub names: Order,
}

#[derive(Serialize, Deserialize)]
#[serde(remote = "Order")]
struct Names {
    processes: Vec<(u32, u32)>,
    objects: Vec<(u32, u32, bool)>,
    sees_old_mail: bool,
}

/// What was visited, as it is saved. The words of fingerprints may take too much memory to be copied, so the harness streams them.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Prints {
    /// How many bits a fingerprint has.
    pub fingerprints: Fingerprints,
    /// States: the words of their fingerprints, in no order.
    #[serde(skip)]
    pub states: Vec<u64>,
    /// States with their explorers: the words of the fingerprint of each, and one that is larger the fewer delays it was reached with.
    #[serde(skip)]
    pub pairs: Vec<u64>,
    /// How many were visited, where nothing is remembered of them.
    pub forgotten: u64,
}

/// A state with choices left.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Entry {
    /// The delays on the way to it.
    pub deviations: Vec<Deviation>,
    /// The steps of the way.
    pub steps: u32,
    /// How many of its choices were made.
    pub executed: u32,
    /// Half of the short fingerprint that it must turn out to have again.
    pub check: u32,
}

/// How far a sampling search has come.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub struct Sampled {
    /// What was counted.
    pub coverage: Coverage,
    /// The present stratum.
    pub delays: u32,
    /// The stratum's samples below this number were taken.
    pub next: u64,
    /// Where samples start.
    pub starts: Arc<[Start]>,
    /// What the exhaustive part before had covered, if there was one.
    pub before: Option<Box<Coverage>>,
}

/// Where samples start: a state reached with these deviations, the last of them at the state itself.
#[derive(Clone, PartialEq, Eq, Debug, Default, Serialize, Deserialize)]
pub struct Start {
    /// The delays on the way.
    pub deviations: Vec<Deviation>,
    /// Further delays are put here or later.
    pub from: u32,
}

/// Which samples are to be taken.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Numbers {
    pub(crate) from: u64,
    /// The first that is not.
    pub(crate) to: u64,
    /// Of these, those of this shard.
    pub(crate) shard: Shard,
    /// What the search has covered before these.
    pub(crate) before: Progress,
}

/// How many samples are taken before it is looked whether it is time to save. One that is stopped loses what it has taken of the last
/// so many.
const BLOCK: u64 = 1 << 12;

impl Sampled {
    /// Before the first sample.
    pub(crate) fn from_starts(coverage: Coverage, starts: impl Into<Arc<[Start]>>) -> Self {
        Self { coverage, delays: 0, next: 0, starts: starts.into(), before: None }
    }

    /// The samples so far, as the result counts them.
    pub(crate) fn progress(&self) -> Progress {
        let Coverage { executions, truncated, transitions, .. } = self.coverage;
        Progress { executions: executions + truncated, steps: transitions, delays: self.delays, ..Progress::default() }
    }

    /// Takes the samples of the present stratum that are left, up to number `to`. Says why to stop, if the search has to.
    pub(crate) fn take(
        &mut self,
        to: u64,
        settings: &Settings,
        budget: &Budget<'_>,
        keep: &Keep<'_>,
        take: impl Fn(Numbers) -> (Coverage, Option<Conclusion>),
    ) -> Option<Conclusion> {
        while self.next < to {
            let end = if keep.is_nowhere() { to } else { self.next.saturating_add(BLOCK).min(to) };
            let whole = self.coverage.clone();
            let (covered, stop) =
                take(Numbers { from: self.next, to: end, shard: settings.shard, before: self.progress() });
            self.coverage.merge(&covered);
            if let Some(stop) = stop {
                if stop.is_open() {
                    keep.save(budget, || Saved::Sampling(Self { coverage: whole, ..self.clone() }));
                }
                return Some(stop);
            }
            self.next = end;
            if keep.is_due(budget) {
                keep.save(budget, || Saved::Sampling(self.clone()));
            }
        }
        None
    }
}

/// Where a search is saved, and what it goes on from.
pub struct Keep<'k> {
    from: RefCell<Option<Saved>>,
    save: Option<&'k dyn Fn(&Saved)>,
    every: Duration,
    /// When the next time is.
    due: Cell<Duration>,
}

impl std::fmt::Debug for Keep<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Keep").field("every", &self.every).field("due", &self.due).finish_non_exhaustive()
    }
}

/// Saving takes at most one part in so many of the time, unless it is to be saved whenever it can be.
const SHARE: u32 = 20;

impl<'k> Keep<'k> {
    /// Nothing is saved, and nothing gone on from.
    pub fn nowhere() -> Self {
        Self { from: RefCell::new(None), save: None, every: Duration::MAX, due: Cell::new(Duration::MAX) }
    }

    /// Saved by `save` about this often, and at its end. Goes on from what there is.
    pub fn by(save: &'k dyn Fn(&Saved), every: Duration, from: Option<Saved>) -> Self {
        Self { from: RefCell::new(from), save: Some(save), every, due: Cell::new(every) }
    }

    /// Whether nothing is saved.
    pub(crate) fn is_nowhere(&self) -> bool {
        self.save.is_none()
    }

    /// What an exhaustive search goes on from. One that begins anew after that begins at the beginning.
    pub(crate) fn position(&self) -> Option<Position> {
        match self.from.take()? {
            Saved::Exhaustive(position) => Some(position),
            Saved::Sampling(_) => crate::bug!("an exhaustive search cannot go on from samples"),
        }
    }

    /// What a sampling search goes on from, if that is what was saved.
    pub(crate) fn sampled(&self, settings: &Settings) -> Option<Sampled> {
        match self.from.take()? {
            Saved::Sampling(mut sampled) => {
                sampled.coverage.max_delays = settings.max_delays;
                Some(sampled)
            }
            exhaustive @ Saved::Exhaustive(_) => {
                self.from.replace(Some(exhaustive));
                None
            }
        }
    }

    /// Whether it is time to save.
    #[inline]
    pub(crate) fn is_due(&self, budget: &Budget<'_>) -> bool {
        self.save.is_some() && budget.elapsed() >= self.due.get()
    }

    /// Saves what is made to be saved, which takes its time, too.
    pub(crate) fn save(&self, budget: &Budget<'_>, saved: impl FnOnce() -> Saved) {
        let Some(save) = self.save else { return };
        let began = budget.elapsed();
        save(&saved());
        let ended = budget.elapsed();
        let share = ended.saturating_sub(began).saturating_mul(SHARE);
        let pause = if self.every.is_zero() { self.every } else { self.every.max(share) };
        self.due.set(ended.saturating_add(pause));
    }
}
