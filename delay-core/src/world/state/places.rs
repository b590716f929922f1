//! Where a task stands, for learned execution: what it does next is a function of its place.
//!
//! The place must hold everything that the task can know. Besides its history, that is the time and the task's
//! deadlines if the program reads a clock, and the endpoints, monitors and budgets that steps have created. On a node,
//! it also includes what the node saw before its restarts, because tests often keep a disk in shared memory.
//!
//! A handle with an identity, such as a `watch` receiver, is named by its creator and the creator's count of handles.
//! Unlike a counter in the object, that name is a function of the creator's history. If `checkpoint` erases histories,
//! users of the handle other than the creator and the tasks that it spawns must run live.

use super::State;
use crate::{
    ids::{Object, Process},
    world::{
        cell::{Ledger, Look, Status},
        op::{MailboxOp, NodeOp, Op},
    },
};
use delay_formats::hash::{Domain, Fingerprint};

#[derive(Clone, Copy)]
pub(crate) struct Places<'w> {
    pub(in crate::world) state: &'w State,
    pub(in crate::world) ledger: &'w Ledger,
}

impl Places<'_> {
    /// All that a task has seen, and where it keeps what it waits for.
    #[inline]
    pub(crate) fn of(self, task: Process) -> Fingerprint {
        let (state, history, environment) =
            (&self.state.tasks[task], &self.ledger.histories[task], &self.state.environment);
        let mut seen = history.of(self.ledger.names.process_print(task));
        for more in [history.made, self.ledger.progress.late_set_up] {
            if more != Fingerprint::default() {
                seen = seen.and(more);
            }
        }
        if environment.plan.premises.reads_clock {
            seen = seen.and(self.times_of(task));
        }
        if let Some(root) = state.node {
            // Tests often keep a node's disk in memory that the World does not see.
            seen = seen.and(environment.nodes[root].past);
        }
        // The task that ends last drops the result.
        let place = seen.with(u64::from(history.handed) << 1 | u64::from(state.handles > 0));
        let in_use = state.pending.iter().enumerate().filter(|(_, pending)| pending.is_in_use());
        in_use.fold(place, |print, (slot, pending)| {
            let site = u64::from(pending.site.line()) << 32 | u64::from(pending.site.column()) << 16;
            print.with(site ^ (slot as u64) << 8 ^ pending.progress())
        })
    }

    /// The times that a task can know and that are not in its history: the present, and the deadlines of its timers.
    fn times_of(self, task: Process) -> Fingerprint {
        let mut print = Fingerprint::of(Domain::Clock).with(self.state.clock.now());
        if let Some(clock) = self.state.environment.clock_of(task, &self.state.tasks) {
            print = print.with(clock.ahead).with(clock.slow).with(u64::from(clock.drift));
        }
        let in_use = self.state.tasks[task].pending.iter().filter(|pending| pending.is_in_use());
        in_use.filter_map(|pending| pending.op.deadline()).fold(print, Fingerprint::with)
    }

    /// Which slots timers and queues name. A combinator that polls in random order fills others each time.
    pub(crate) fn named_slots(self) -> Fingerprint {
        let slots = self.state.tasks.present().iter().flat_map(|task| self.state.tasks[*task].pending.iter().zip(0..));
        let named =
            slots.filter(|(pending, _)| pending.is_in_use() && matches!(pending.op, Op::Clock(_) | Op::Shared(..)));
        named.fold(Fingerprint::default(), |print, (pending, slot)| print.with(pending.mark()).with(slot))
    }

    /// Whether a learnt op can be applied here. Not if what it is about was not made, since its task has got at it by memory that the
    /// World does not see; nor if the handle that it names is gone, or may be another's.
    #[inline(always)]
    pub(crate) fn admits(self, op: &Op) -> bool {
        match *op {
            Op::Mailbox(_, MailboxOp::WatchConnection(to)) => self.was_made(to),
            Op::Mailbox(object, _) => self.was_made(object),
            Op::Shared(handle, _) => {
                let rank = || self.state.shared.get(handle.object)?.kind.rank(&Look::by(handle));
                self.was_made(handle.object)
                    && handle
                        .ticket()
                        .is_none_or(|ticket| rank().is_some() && !self.ledger.is_of_forgotten_origin(ticket))
            }
            Op::Node(root, op) => {
                let exists = |root| self.state.environment.nodes.all.iter().any(|node| node.root == root);
                matches!(op, NodeOp::Start(..)) || exists(root) && op.peer().is_none_or(exists)
            }
            Op::Store(store, _) => self.state.stores.has(store),
            _ => true,
        }
    }

    #[inline]
    fn was_made(self, object: Object) -> bool {
        let (creator, k) = self.ledger.names.of_object(object);
        let is_there = self.state.tasks.unnoted_get(creator).is_some_and(|state| state.status() != Status::Absent);
        is_there && self.ledger.histories.unnoted(creator).created > k
    }
}
