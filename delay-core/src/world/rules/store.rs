//! Durable storage: what is written survives a crash for certain once it was synced.
//!
//! A store belongs to a node and a name, and outlives the tasks of its node. On a crash, how many of the writes since the last
//! sync survive is a decision of the environment: all of them first, then ever fewer. A store of one value holds the last
//! survivor; a log loses from its end, and where the test says so the first lost record may be torn.

use crate::{
    ids::{Message, Process},
    world::{
        assume::aspect::STORES,
        cell::{Cx, EnvironmentEvent, Ledger, Unhashed, Var},
        op::{Answer, Place, Store, StoreOp},
        record::undo::clone_in_place,
    },
};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::Keeps,
};
use std::ops::{Index, IndexMut};

/// In the order in which they were opened.
#[derive(Debug, Default)]
pub struct Stores(pub(in crate::world) Vec<Disk>);

/// One store.
#[derive(Debug, Hash)]
pub struct Disk {
    pub(in crate::world) name: Fingerprint,
    pub node: Option<Process>,
    keeps: Keeps,
    log: Var<Log, STORES>,
}

#[derive(Debug, Default, Hash)]
struct Log {
    written: Vec<Written>,
    /// How many of these are durable.
    synced: usize,
    /// What follows is half a record.
    is_torn: bool,
}

#[derive(Clone, Copy, Debug, Hash)]
struct Written {
    message: Unhashed<Message>,
    id: Fingerprint,
    /// True if this write replaced a torn record.
    was_torn: bool,
}

clone_in_place!(Stores: 0);
clone_in_place!(Disk: name, node, keeps, log);
clone_in_place!(Log: written, synced, is_torn);

impl Index<Store> for Stores {
    type Output = Disk;

    fn index(&self, store: Store) -> &Disk {
        self.0.iter().find(|disk| disk.id() == store).unwrap_or_else(|| crate::bug!("{store:?} is not open"))
    }
}

impl IndexMut<Store> for Stores {
    fn index_mut(&mut self, store: Store) -> &mut Disk {
        self.0.iter_mut().find(|disk| disk.id() == store).unwrap_or_else(|| crate::bug!("{store:?} is not open"))
    }
}

impl Stores {
    /// `name` is that of the store within its node.
    pub(in crate::world) fn open(
        &mut self,
        name: Fingerprint,
        keeps: Keeps,
        node: Option<Process>,
        ledger: &mut Ledger,
    ) -> Store {
        ledger.recorder.accesses.refuse("storage");
        let name = node.map_or(name, |root| name.and(ledger.names.process_print(root)));
        let disk = Disk { name, node, keeps, log: Var::default() };
        let store = disk.id();
        self.0.extend((!self.has(store)).then_some(disk));
        store
    }

    pub(in crate::world) fn has(&self, store: Store) -> bool {
        self.0.iter().any(|disk| disk.id() == store)
    }

    /// The stores of a node that a crash can take writes from.
    pub(in crate::world) fn endangered(&self, root: Process) -> impl Iterator<Item = Store> {
        self.0.iter().filter(move |disk| disk.node == Some(root) && disk.log.peek().unsynced() > 0).map(Disk::id)
    }

    /// Node and kind are told by the name.
    pub(in crate::world) fn fingerprint(&self) -> Fingerprint {
        let print = |disk: &Disk| disk.log.peek().contents().with_added(disk.name, disk.log.peek().synced as u64);
        self.0.iter().map(print).fold(Fingerprint::default(), Fingerprint::plus)
    }
}

impl Disk {
    fn id(&self) -> Store {
        Store(self.name.short())
    }

    /// The stores of a node count as one.
    fn cx<'l>(&self, ledger: &'l mut Ledger) -> Cx<'l> {
        ledger.at(Place::process(self.node.unwrap_or(Process::BODY)))
    }

    /// For a read that was granted: the writes, in order, and whether half a record follows.
    pub fn stored(&self) -> (impl Iterator<Item = Message>, bool) {
        (self.log.peek().written.iter().map(|written| written.message.0), self.log.peek().is_torn)
    }

    /// Performs an op that is granted. Says too what its task sees.
    pub(in crate::world) fn grant(&mut self, op: StoreOp, ledger: &mut Ledger) -> (Answer, Option<Fingerprint>) {
        let (cx, keeps) = (&mut self.cx(ledger), self.keeps);
        self.log.commit(cx);
        let log = self.log.register(cx);
        match op {
            StoreOp::Write(content) => {
                let (message, id) =
                    (ledger.next_message(), ledger.value_print(ledger.actor(), self.name.short(), content));
                // Half a record is overwritten.
                let was_torn = std::mem::take(&mut log.is_torn);
                log.written.push(Written { message: Unhashed(message), id, was_torn });
                (Answer::Sent(message), None)
            }
            StoreOp::Sync => {
                log.sync(keeps);
                (Answer::Done, None)
            }
            StoreOp::Read if keeps == Keeps::Last => {
                (Answer::Done, Some(log.written.last().map_or_default(|last| last.id)))
            }
            StoreOp::Read => (Answer::Done, Some(log.contents())),
        }
    }

    /// A write whose future was dropped before it could give its value has not happened.
    pub(in crate::world) fn unwrite(&mut self, message: Message, ledger: &mut Ledger) {
        let cx = &mut self.cx(ledger);
        let log = self.log.amend(cx);
        if let Some(at) = log.written.iter().position(|written| written.message.0 == message) {
            log.is_torn |= log.written.remove(at).was_torn;
            log.synced = log.synced.min(log.written.len());
        }
    }

    /// In how many ways a crash may leave it.
    pub(in crate::world) fn ways_to_lose(&self) -> u32 {
        self.log.peek().unsynced() as u32 * if self.keeps == (Keeps::All { torn: true }) { 2 } else { 1 } + 1
    }

    /// Leaves the store in one of the states that `ways_to_lose` counts.
    pub(in crate::world) fn lose(&mut self, way: u32, ledger: &mut Ledger) {
        let (store, cx) = (self.id(), &mut self.cx(ledger));
        let log = self.log.amend(cx);
        let is_torn = way as usize > log.unsynced();
        let lost = way as usize - if is_torn { log.unsynced() } else { 0 };
        log.written.truncate(log.written.len() - lost);
        log.is_torn = is_torn;
        log.sync(self.keeps);
        ledger.happened.extend((lost > 0).then_some(EnvironmentEvent::Lost(store, lost as u32, is_torn)));
    }
}

impl Log {
    fn unsynced(&self) -> usize {
        self.written.len() - self.synced
    }

    fn contents(&self) -> Fingerprint {
        let start = Fingerprint::of(Domain::Store).with(u64::from(self.is_torn)).with(self.written.len() as u64);
        self.written.iter().fold(start, |print, written| print.and(written.id))
    }

    fn sync(&mut self, keeps: Keeps) {
        if keeps == Keeps::Last {
            // A cell holds one value; what it held before matters only until now.
            self.written.drain(..self.written.len().saturating_sub(1));
        }
        self.synced = self.written.len();
    }
}
