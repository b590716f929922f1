//! The tables of tasks and objects that make up a state, and what is computed from all of them together. Read `State` in this file first,
//! then `choices.rs` (what can happen next), `wake.rs` (which tasks can run) and `fingerprint.rs` (the hash of the state).

mod choices;
pub mod fair;
mod fingerprint;
mod key;
mod lazy;
mod links;
pub mod offers;
pub mod parts;
mod places;
pub mod preview;
mod reduction;
mod wake;
mod wire;

use super::{
    cell::Ledger,
    record::{
        read_set::{Part, ReadSet},
        undo::{Kept, Table, Undo},
    },
    rules::{
        clock::{Clock, Time},
        faults::{Environment, Plan},
        mailbox::{Around, FastPath, Mailbox},
        monitor::{Checks, Specifications},
        point::Points,
        shared::Shared,
        store::Stores,
        task::Tasks,
    },
};
use crate::ids::{Message, Object, Slot};
pub(super) use choices::Tick;
use delay_formats::hash::Fingerprint;
pub use key::Symmetry;
pub(super) use lazy::Lazy;
pub(super) use links::Links;
pub(crate) use places::Places;
pub use reduction::Reduction;
use std::cell::RefCell;
pub(super) use wake::Wake;
pub(super) use wire::Carrier;

/// All of a state but the histories of its tasks.
#[derive(Debug)]
pub struct State {
    pub tasks: Tasks,
    pub mailboxes: Table<Object, Mailbox>,
    /// By the same ids as mailboxes.
    pub shared: Table<Object, Shared>,
    pub clock: Kept<Clock>,
    pub environment: Environment,
    pub stores: Kept<Stores>,
    pub specifications: Specifications,
    /// The cached prints of the tasks, their histories and the objects, summed up.
    pub(super) sum: Fingerprint,
    /// Whether the explorer is told of messages that are sent.
    pub(crate) tells_sent: bool,
    /// False if no task can stand in the middle of a poll: then each of its timers may fire.
    pub(super) may_interrupt: bool,
    pub(super) carried: Option<wire::Received>,
    /// For ordering the ready ops of a task.
    scratch: RefCell<Vec<Slot>>,
}

impl State {
    pub(super) fn new(plan: Plan, read_set: &ReadSet) -> Self {
        Self {
            tasks: Tasks::new(read_set.clone()),
            mailboxes: Table::new(Part::object, read_set.clone()),
            shared: Table::new(Part::object, read_set.clone()),
            clock: Kept::default(),
            environment: Environment { plan, ..Environment::default() },
            stores: Kept::default(),
            specifications: Specifications::default(),
            sum: Fingerprint::default(),
            tells_sent: true,
            may_interrupt: false,
            carried: None,
            scratch: RefCell::default(),
        }
    }

    /// Empties it, and keeps its allocations.
    pub(super) fn reset(&mut self) {
        let Self {
            tasks,
            mailboxes,
            shared,
            clock,
            environment,
            stores,
            specifications,
            sum,
            tells_sent: _,
            may_interrupt: _,
            carried: _,
            scratch: _,
        } = self;
        tasks.reset();
        mailboxes.clear();
        shared.clear();
        clock.clone_from(&Clock::default());
        environment.reset();
        stores.0.clear();
        specifications.now.clone_from(&Checks::default());
        *sum = Fingerprint::default();
    }

    /// The door keeps the sum and the totals of the tasks.
    #[inline(always)]
    pub(super) fn undo(&mut self, undo: Undo) {
        let Self {
            tasks,
            mailboxes,
            shared,
            clock,
            environment,
            stores,
            specifications,
            sum: _,
            tells_sent: _,
            may_interrupt: _,
            carried: _,
            scratch: _,
        } = self;
        let Environment { plan: _, budgets, nodes, transit } = environment;
        tasks.undo(undo);
        tasks.choosing.undo(undo);
        mailboxes.undo(undo);
        shared.undo(undo);
        clock.undo(undo);
        budgets.undo(undo);
        nodes.undo(undo);
        transit.undo(undo);
        stores.undo(undo);
        specifications.now.undo(undo);
    }

    /// A mailbox, and what its rule needs around it.
    #[inline(always)]
    pub(super) fn mailbox(&mut self, object: Object) -> (&mut Mailbox, Around<'_>) {
        (&mut self.mailboxes[object], Around { environment: &mut self.environment, tasks: &self.tasks })
    }

    #[inline(always)]
    pub(super) fn fast_path<'w>(&'w mut self, ledger: &'w mut Ledger) -> FastPath<'w> {
        FastPath { tasks: &mut self.tasks, mailboxes: &mut self.mailboxes, ledger }
    }

    #[inline(always)]
    pub(super) fn points<'w>(&'w mut self, ledger: &'w mut Ledger) -> Points<'w> {
        Points { tasks: &mut self.tasks, environment: &self.environment, ledger }
    }

    #[inline(always)]
    pub(super) fn time<'w>(&'w mut self, ledger: &'w mut Ledger) -> Time<'w> {
        Time { clock: &mut self.clock, tasks: &mut self.tasks, environment: &mut self.environment, ledger }
    }

    /// Whether a message that was received can be received again: a duplicate is queued once more.
    pub fn holds(&self, object: Object, message: Message) -> bool {
        self.environment.plan.is_carried()
            || self.mailboxes[object].queue.peek().messages.iter().any(|queued| queued.message == message)
            || self.environment.is_held_back(object, message)
    }

    /// An endpoint that has messages and was never bound.
    pub fn unbound(&self) -> Option<Object> {
        let is_lost = |mailbox: &Mailbox| mailbox.is_unhosted() && !mailbox.queue.peek().messages.is_empty();
        self.mailboxes.present().iter().copied().find(|object| is_lost(&self.mailboxes[*object]))
    }
}
