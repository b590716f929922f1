//! Collects the events that explain a finding in a narrated execution: the earlier access, and the orderings that are too weak.
//!
//! A stack for every access would cost too much. So an execution that finds a conflict only names the [`Culprit`], and the driver
//! runs the schedule again. The second execution watches for that access, and records its stack. In this file, *the culprit* is
//! always that earlier access.

use super::{
    clocks::{Clock, Moment, acquires},
    model::{Atomic, Model, Operation},
    shadow::Access,
};
use crate::{
    history::{log::Entry, table::Table},
    scheduler::Scheduler,
    wire::{Addresses, Culprit, Kind, Site},
};
use std::{collections::BTreeSet, ops::Range, sync::atomic::Ordering};

/// A report shows a stored value up to this number. Larger values may be addresses, which differ between builds.
const SHOWN_VALUE_MAX: u128 = 4_096;

/// A function that walks the stack, and returns the place in the program that has called the simulator, with its callers.
pub(crate) type Locate = fn() -> (Site, Addresses);

/// A recorded operation that a report may have to show. Other types refer to a witness by its index in [`Evidence::witnesses`].
struct Witness {
    /// The length of the log when the operation happened.
    position: usize,
    entry: Entry,
    action: Action,
}

/// What a witness has done.
#[derive(Clone, Copy)]
pub(super) enum Action {
    Plain(Access, usize),
    Atomic(Operation, Ordering),
}

impl Action {
    /// The words that follow the name of the thread in a report, such as "reads 8 bytes".
    pub(super) fn text(self) -> String {
        match self {
            Self::Plain(Access::Free, _) => "frees the memory".to_owned(),
            Self::Plain(access, bytes) => {
                let verb = if access.writes() { "writes" } else { "reads" };
                format!("{verb} {bytes} byte{}", if bytes == 1 { "" } else { "s" })
            }
            Self::Atomic(Operation::Load { .. }, ordering) => format!("loads with {ordering:?}"),
            Self::Atomic(Operation::Store(value), ordering) => format!("stores {} with {ordering:?}", shown(value)),
            Self::Atomic(Operation::Update(_), ordering) => format!("updates an atomic with {ordering:?}"),
        }
    }
}

fn shown(value: u128) -> String {
    if value <= SHOWN_VALUE_MAX { value.to_string() } else { "a value".to_owned() }
}

/// An atomic store that comes after the culprit, so that a thread which reads the store could be ordered after the culprit too.
#[derive(Clone, Copy)]
struct Carrier {
    witness: usize,
    /// The store has a release ordering or follows a release fence, so an acquire load is enough to get that order.
    is_released: bool,
}

/// An atomic store and a load of its value that would prevent the data race, if the store released and the load acquired.
struct WeakLink {
    reader: Moment,
    /// The index of the store's [`Witness`], if the store does not release.
    store: Option<usize>,
    /// The index of the load's [`Witness`], if the load does not acquire.
    load: Option<usize>,
}

pub(super) struct Evidence {
    locate: Locate,
    watched: Culprit,
    witnesses: Vec<Witness>,
    /// The index of the [`Witness`] of the latest access that matches the watched one.
    culprit: Option<usize>,
    /// The newest store of each word, if that store is a carrier.
    carriers: Table<usize, Carrier>,
    links: Vec<WeakLink>,
    /// The stores that are shown as missed, each with the process that has missed it.
    missed: BTreeSet<(usize, usize)>,
}

impl Evidence {
    pub(super) fn new(watched: Culprit, locate: Locate) -> Self {
        let (witnesses, culprit, carriers, links, missed) = Default::default();
        Self { locate, watched, witnesses, culprit, carriers, links, missed }
    }

    /// The site and the stack of the present call.
    pub(super) fn locate(&self) -> (Site, Addresses) {
        (self.locate)()
    }

    /// Whether a dependency or the user's code has led to the present call, and not the runtime alone.
    pub(super) fn is_in_program(&self) -> bool {
        self.locate().0.caller != 0
    }

    /// Records the present operation, and returns its index.
    pub(super) fn witness(&mut self, scheduler: &mut Scheduler, address: usize, action: Action) -> usize {
        let (site, stack) = self.locate();
        let entry = event_at(scheduler, site, stack, address);
        self.witnesses.push(Witness { position: scheduler.history.log.entries.len(), entry, action });
        self.witnesses.len() - 1
    }

    /// Adds the operation of a `witness` to the events, as this `kind` and with a `remark` after its text.
    pub(super) fn show(&self, scheduler: &mut Scheduler, witness: usize, kind: Kind, remark: &str) {
        let Witness { position, entry, action } = &self.witnesses[witness];
        scheduler.history.log.evidence.push((*position, Entry { kind, ..*entry }, action.text() + remark));
    }

    /// Whether this access may be the culprit. After a use of freed memory the epoch is 0, and any free of the address matches.
    #[inline]
    pub(super) fn watches(&self, range: &Range<usize>, access: Access, now: Moment) -> bool {
        let Culprit { address, thread, epoch, writes } = self.watched;
        let is_alike = || (thread, epoch, writes) == (now.thread, now.epoch, access.writes());
        range.contains(&address) && if epoch == 0 { access == Access::Free } else { is_alike() }
    }

    /// Takes the present operation for the culprit, in place of any earlier one.
    pub(super) fn note_culprit(&mut self, scheduler: &mut Scheduler, action: Action) {
        let latest = self.witness(scheduler, self.watched.address, action);
        // A loop can repeat the access without end, so the latest one overwrites the record of the one before.
        match self.culprit {
            Some(earlier) => _ = self.witnesses.swap_remove(earlier),
            None => self.culprit = Some(latest),
        }
        self.carriers.clear();
        self.links.clear();
    }

    /// Whether the culprit has happened, so that atomic operations may be weak links.
    pub(super) fn follows_links(&self) -> bool {
        self.culprit.is_some() && self.watched.epoch != 0
    }

    /// Records the atomic operation of this `witness` if it is a [`Carrier`], or if it is the load of a [`WeakLink`]. `atomic` has the
    /// value after that operation.
    pub(super) fn follow(&mut self, model: &mut Model, atomic: Atomic, witness: usize, before: Moment) {
        let Action::Atomic(operation, ordering) = self.witnesses[witness].action else { return };
        let culprit = Moment { thread: self.watched.thread, epoch: self.watched.epoch };
        let (word, threads) = model.word(atomic);
        if threads.clock().covers(culprit) {
            if operation.access().writes() {
                let is_released = word.stores[0].clock.covers(culprit);
                self.carriers.insert(atomic.address, Carrier { witness, is_released });
            }
        } else if matches!(operation, Operation::Store(_)) {
            self.carriers.remove(&atomic.address);
        } else if let Some(carrier) = self.carriers.get(&atomic.address) {
            let store = (!carrier.is_released).then_some(carrier.witness);
            self.links.push(WeakLink { reader: before, store, load: (!acquires(ordering)).then_some(witness) });
        }
    }

    /// Adds the culprit to the events. Of the weak links between the culprit and a thread with this `clock`, also adds the first one that
    /// needs the fewest changes.
    pub(super) fn show_culprit(&self, scheduler: &mut Scheduler, clock: Option<&Clock>) {
        let Some(culprit) = self.culprit else { return };
        self.show(scheduler, culprit, Kind::Conflict, "");
        let links = self.links.iter().filter(|link| clock.is_some_and(|clock| clock.covers(link.reader)));
        let Some(link) = links.min_by_key(|link| link.store.is_some() && link.load.is_some()) else { return };
        for (witness, remark) in [(link.store, ", which does not release"), (link.load, ", which does not acquire")] {
            witness.inspect(|witness| self.show(scheduler, *witness, Kind::WeakOrdering, remark));
        }
    }

    /// Adds the store of this `witness` to the events, as one that the running process has missed.
    pub(super) fn show_missed(&mut self, scheduler: &mut Scheduler, witness: usize) {
        if self.missed.insert((witness, scheduler.current)) {
            let remark = format!(", which {} misses", scheduler.me().name);
            self.show(scheduler, witness, Kind::MissedStore, &remark);
        }
    }
}

/// An event of the running process at `site`, with this `stack`. The caller sets its kind.
pub(super) fn event_at(scheduler: &mut Scheduler, site: Site, Addresses(stack): Addresses, address: usize) -> Entry {
    let (process, nth) = (scheduler.current, scheduler.me().steps);
    let origin = scheduler.history.origins.at(process, stack);
    Entry { origin, ..Entry::of(Kind::Fatal, scheduler.steps, process as u32, nth, site, address) }
}
