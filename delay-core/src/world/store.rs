//! Durable storage: what is written survives a crash for certain once it was synced.
//!
//! A store belongs to a node and a name, and outlives the processes of its node. On a crash, how many of the writes since the last
//! sync survive is a decision of the environment: all of them first, then ever fewer. In a cell the last survivor is what it
//! holds; a log loses from its end, and where the test says so the first lost record may be torn.

use super::{
    World,
    access::Place,
    environment::{Decision, EnvironmentEvent},
    journal::Act,
    op::Observation,
    split::race::{Aspect, Use},
};
use crate::ids::{Message, Process};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::Keeps,
};

/// Which store: by its node and its name, whatever the order in which stores are opened.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub struct Store(u64);

/// What a process does with a store.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Access {
    /// Writes a value; its fingerprint, if the user gave one.
    Write(Option<Fingerprint>),
    /// Makes all that was written durable.
    Sync,
    /// Reads what it holds.
    Read,
}

#[derive(Clone, Copy, Debug)]
struct Written {
    message: Message,
    id: Fingerprint,
    /// It took the place of half a record.
    was_torn: bool,
}

/// The state of one store.
#[derive(Debug)]
pub(super) struct StoreState {
    name: Fingerprint,
    node: Option<Process>,
    keeps: Keeps,
    /// All that it holds, in order.
    written: Vec<Written>,
    /// How many of these are durable.
    synced: usize,
    /// What follows is half a record.
    is_torn: bool,
}

impl Clone for StoreState {
    fn clone(&self) -> Self {
        Self { written: self.written.clone(), ..*self }
    }

    /// Without allocating: stores are copied for each step that may be taken back.
    fn clone_from(&mut self, other: &Self) {
        self.written.clone_from(&other.written);
        *self = Self { written: std::mem::take(&mut self.written), ..*other };
    }
}

impl StoreState {
    fn id(&self) -> Store {
        Store(self.name.short())
    }

    fn unsynced(&self) -> usize {
        self.written.len() - self.synced
    }

    fn contents(&self) -> Fingerprint {
        let start = Fingerprint::of(Domain::Store).with(u64::from(self.is_torn)).with(self.written.len() as u64);
        self.written.iter().fold(start, |print, written| print.and(written.id))
    }

    /// In how many ways a crash may leave it.
    fn ways_to_lose(&self) -> u32 {
        let unsynced = self.unsynced() as u32;
        if self.keeps == (Keeps::All { torn: true }) { 2 * unsynced + 1 } else { unsynced + 1 }
    }

    /// A cell holds one value; what it held before matters only until the next sync.
    fn forget_overwritten(&mut self) {
        if self.keeps == Keeps::Last && self.synced > 1 {
            self.written.drain(..self.synced - 1);
            self.synced = 1;
        }
    }
}

impl World {
    /// Opens a store of the actor's node, on its behalf. `name` is that of the store within its node.
    pub fn open_store(&mut self, name: Fingerprint, keeps: Keeps) -> Store {
        self.journal.note(|| Act::OpenStore(name, keeps));
        self.cannot_reduce("storage");
        let node = self.node_of(self.actor);
        let name = node.map_or(name, |root| name.and(self.names.process_print(root)));
        let state = StoreState { name, node, keeps, written: Vec::new(), synced: 0, is_torn: false };
        let store = state.id();
        if self.find_store(store).is_none() {
            self.stores.push(state);
        }
        store
    }

    pub(super) fn find_store(&self, store: Store) -> Option<usize> {
        self.stores.iter().position(|state| state.id() == store)
    }

    fn store_index(&self, store: Store) -> usize {
        self.find_store(store).unwrap_or_else(|| crate::bug!("{store:?} is not open"))
    }

    fn store_mut(&mut self, store: Store) -> &mut StoreState {
        let index = self.store_index(store);
        &mut self.stores[index]
    }

    /// What a store holds: the writes, in order; and whether half a record follows.
    pub fn stored(&self, store: Store) -> (impl Iterator<Item = Message>, bool) {
        let state = &self.stores[self.store_index(store)];
        (state.written.iter().map(|written| written.message), state.is_torn)
    }

    /// Whether a store is of the actor's node.
    pub fn is_at_home(&self, store: Store) -> bool {
        self.stores[self.store_index(store)].node == self.node_of(self.actor)
    }

    pub(super) fn store_print(&self, store: Store) -> Fingerprint {
        self.stores[self.store_index(store)].name
    }

    /// Does what a process asks of a store.
    pub(super) fn perform_on_store(
        &mut self,
        process: Process,
        store: Store,
        access: Access,
    ) -> (Observation, Option<Fingerprint>) {
        self.commit();

        self.note_for_movers(
            Place::process(self.node_of(process).unwrap_or(Process::BODY)),
            Aspect::Stores,
            Use::Write,
        );
        match access {
            Access::Write(content) => {
                let message = self.next_message();
                let id = self.value_print(process, || self.store_print(store).short(), content);
                let state = self.store_mut(store);
                // Half a record is overwritten.
                let was_torn = std::mem::take(&mut state.is_torn);
                state.written.push(Written { message, id, was_torn });
                (Observation::Sent(message), None)
            }
            Access::Sync => {
                let state = self.store_mut(store);
                state.synced = state.written.len();
                state.forget_overwritten();
                (Observation::Done, None)
            }
            Access::Read => {
                let state = &self.stores[self.store_index(store)];
                let seen = match state.keeps {
                    Keeps::Last => state.written.last().map_or(Fingerprint::default(), |written| written.id),
                    Keeps::All { .. } => state.contents(),
                };
                (Observation::Done, Some(seen))
            }
        }
    }

    /// A write whose future was dropped before it could give its value has not happened.
    pub(super) fn unwrite(&mut self, store: Store, message: Message) {
        let state = self.store_mut(store);
        if let Some(at) = state.written.iter().position(|written| written.message == message) {
            state.is_torn |= state.written.remove(at).was_torn;
            state.synced = state.synced.min(state.written.len());
        }
    }

    /// A node crashes: what becomes of its unsynced writes is to be decided, in the order in which its stores were opened.
    pub(super) fn endanger_stores(&mut self, root: Process) {
        for state in self.stores.iter() {
            if state.node == Some(root) && state.unsynced() > 0 {
                self.environment.decisions.push_back(Decision::Lose(state.id()));
            }
        }
    }

    pub(super) fn ways_to_lose(&self, store: Store) -> u32 {
        self.stores[self.store_index(store)].ways_to_lose()
    }

    /// Decides what of a store survives a crash.
    pub(super) fn lose_writes(&mut self, store: Store, outcome: u32) {
        let state = self.store_mut(store);
        let unsynced = state.unsynced();
        let (lost, is_torn) = match outcome as usize {
            lost if lost <= unsynced => (lost, false),
            torn => (torn - unsynced, true),
        };
        state.written.truncate(state.written.len() - lost);
        (state.synced, state.is_torn) = (state.written.len(), is_torn);
        state.forget_overwritten();
        if lost > 0 {
            self.happened.push(EnvironmentEvent::Lost(store, lost as u32, is_torn));
        }
    }

    /// What the stores add to a fingerprint.
    pub(super) fn stores_print(&self) -> Fingerprint {
        let add = |bag: Fingerprint, state: &StoreState| {
            // Node and kind are told by the name, the rest by the contents.
            let StoreState { name, node: _, keeps: _, written: _, synced, is_torn: _ } = state;
            bag.plus(state.contents().with_added(*name, *synced as u64))
        };
        self.stores.print(|stores| stores.iter().fold(Fingerprint::default(), add))
    }
}
