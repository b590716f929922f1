//! Collects the events that explain a finding in a narrated execution (`wire/schedule.rs`): the earlier access, and the
//! orderings that are too weak.
//!
//! A stack for every access would cost too much. So an execution that finds a conflict only names the [`Culprit`], and the driver
//! runs the schedule again. The second execution watches for that access, and records its stack. In this file, *the culprit* is
//! always that earlier access. For a stale read, the culprit is the store that the read has missed.

use super::{
    clocks::{Clock, Moment, Threads, acquires},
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

/// An atomic operation whose ordering is too weak to pass on the order after the culprit. The number is the index of its [`Witness`].
#[derive(Clone, Copy)]
enum Weak {
    Store(usize),
    /// A load that does not acquire, and the loading thread. A later acquire fence of that thread repairs the load.
    Load(usize, u32),
}

/// A chain of atomic stores and loads from the culprit to some thread.
struct Chain {
    /// A thread and a time in it. If the `weak` operations were stronger, that thread would from then on be ordered after the access under study.
    reader: Moment,
    weak: Vec<Weak>,
}

pub(super) struct Evidence {
    locate: Locate,
    watched: Culprit,
    witnesses: Vec<Witness>,
    /// The index of the [`Witness`] of the latest access that matches the watched one.
    culprit: Option<usize>,
    /// For each word whose newest store continues a chain from the culprit, the weak operations of that chain.
    carriers: Table<usize, Vec<Weak>>,
    chains: Vec<Chain>,
    /// For each thread, the index of the record of its latest store.
    stores: Table<usize, usize>,
    /// For each thread, how many records there were at its latest `SeqCst` fence.
    fences: Table<usize, usize>,
    /// The stores that are shown as missed, each with the process that has missed it.
    missed: BTreeSet<(usize, usize)>,
}

impl Evidence {
    pub(super) fn new(watched: Culprit, locate: Locate) -> Self {
        let (witnesses, culprit, carriers, chains, stores, fences, missed) = Default::default();
        Self { locate, watched, witnesses, culprit, carriers, chains, stores, fences, missed }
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
        let reader = Moment { thread: self.watched.thread, epoch: self.watched.epoch };
        self.chains = vec![Chain { reader, weak: Vec::new() }];
    }

    /// Whether the culprit has happened, so that atomic operations may form a [`Chain`].
    pub(super) fn follows_chains(&self) -> bool {
        self.culprit.is_some() && self.watched.epoch != 0
    }

    /// Of the chains that reach a thread with this `clock`, the one with the fewest orderings to strengthen.
    fn best_chain(&self, clock: &Clock) -> Option<&Chain> {
        self.chains.iter().filter(|chain| clock.covers(chain.reader)).min_by_key(|chain| chain.weak.len())
    }

    /// Extends the chains by the atomic operation of this `witness`, which began at the moment `before`. `atomic` has the value after
    /// that operation.
    pub(super) fn follow(&mut self, model: &mut Model, atomic: Atomic, witness: usize, before: Moment) {
        let Action::Atomic(operation, ordering) = self.witnesses[witness].action else { return };
        let (word, threads) = model.word(atomic);
        if matches!(operation, Operation::Store(_)) {
            self.carriers.remove(&atomic.address);
        }
        // A stale load has not read the newest store.
        let carried = self.carriers.get(&atomic.address).filter(|_| !matches!(operation, Operation::Load { age: 1.. }));
        if let Some(mut weak) = carried.cloned() {
            weak.extend((!acquires(ordering)).then_some(Weak::Load(witness, before.thread)));
            if self.best_chain(threads.clock()).is_none_or(|best| weak.len() < best.weak.len()) {
                self.chains.push(Chain { reader: before, weak });
            }
        }
        if let Some(Chain { reader, weak }) = self.best_chain(threads.clock()).filter(|_| operation.access().writes()) {
            let store = (!word.stores[0].clock.covers(*reader)).then_some(Weak::Store(witness));
            let weak: Vec<Weak> = weak.iter().copied().chain(store).collect();
            // An update passes on what the store before it has carried.
            if self.carriers.get(&atomic.address).is_none_or(|earlier| weak.len() < earlier.len()) {
                self.carriers.insert(atomic.address, weak);
            }
        }
    }

    pub(super) fn note_store(&mut self, thread: u32, witness: usize) {
        self.stores.insert(thread as usize, witness);
    }

    pub(super) fn note_fence(&mut self, thread: u32, ordering: Ordering) {
        for chain in self.chains.iter_mut().filter(|chain| chain.reader.thread == thread && acquires(ordering)) {
            chain.weak.retain(|weak| !matches!(weak, Weak::Load(_, reader) if *reader == thread));
        }
        if ordering == Ordering::SeqCst && !self.witnesses.is_empty() {
            self.fences.insert(thread as usize, self.witnesses.len());
        }
    }

    /// Reports each weak operation of the best chain for this `clock` as an event. Returns whether there is a chain.
    fn show_chain(&self, scheduler: &mut Scheduler, clock: &Clock) -> bool {
        let chain = self.best_chain(clock);
        for weak in chain.iter().flat_map(|chain| &chain.weak) {
            match *weak {
                Weak::Store(store) => self.show(scheduler, store, Kind::WeakOrdering, ", which does not release"),
                Weak::Load(load, _) => self.show(scheduler, load, Kind::WeakOrdering, ", which does not acquire"),
            }
        }
        chain.is_some()
    }

    /// Adds the culprit to the events, and the orderings that would have put it before a thread with this `clock`.
    pub(super) fn show_culprit(&self, scheduler: &mut Scheduler, clock: Option<&Clock>) {
        let Some(culprit) = self.culprit else { return };
        self.show(scheduler, culprit, Kind::Conflict, "");
        clock.inspect(|clock| _ = self.show_chain(scheduler, clock));
    }

    /// Adds the store of this `witness` to the events, as one that the running process has missed.
    pub(super) fn show_missed(&mut self, scheduler: &mut Scheduler, witness: usize) {
        if self.missed.insert((witness, scheduler.current)) {
            // The ordering is left out, because the store may be correct.
            let Witness { position, entry, action } = &self.witnesses[witness];
            let Action::Atomic(Operation::Store(value) | Operation::Update(value), _) = *action else { return };
            let text = format!("stores {}, which {} misses", shown(value), scheduler.me().name);
            scheduler.history.log.evidence.push((*position, Entry { kind: Kind::MissedStore, ..*entry }, text));
        }
    }

    /// Adds the orderings that let a load of the running thread miss the culprit, which is the witness `store` of the thread `writer`.
    ///
    /// Without a chain from that store, only `SeqCst` can order the two. Each side needs that ordering itself, or a fence between its
    /// own store and load.
    pub(super) fn explain_stale_read(
        &mut self,
        scheduler: &mut Scheduler,
        threads: &Threads,
        (store, writer): (usize, u32),
        ordering: Ordering,
    ) {
        if self.show_chain(scheduler, threads.clock()) {
            return;
        }
        let load = self.witness(scheduler, self.watched.address, Action::Atomic(Operation::Load { age: 1 }, ordering));
        let reader = threads.now().thread as usize;
        let own_store = self.stores.get(&reader).copied().unwrap_or(0);
        for (witness, thread, since, side) in
            [(store, writer as usize, store, "after"), (load, reader, own_store, "before")]
        {
            let is_seq_cst = matches!(self.witnesses[witness].action, Action::Atomic(_, Ordering::SeqCst));
            if !is_seq_cst && self.fences.get(&thread).is_none_or(|fence| *fence <= since) {
                self.show(scheduler, witness, Kind::WeakOrdering, &format!(", and has no SeqCst fence {side} that"));
            }
        }
    }
}

/// An event of the running process at `site`, with this `stack`. The caller sets its kind.
pub(super) fn event_at(scheduler: &mut Scheduler, site: Site, Addresses(stack): Addresses, address: usize) -> Entry {
    let (process, nth) = (scheduler.current, scheduler.me().steps);
    let origin = scheduler.history.origins.at(process, stack);
    Entry { origin, ..Entry::of(Kind::Fatal, scheduler.steps, process as u32, nth, site, address) }
}
