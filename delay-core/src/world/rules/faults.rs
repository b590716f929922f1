//! The environment but for its clock: the budgets of faults, the nodes, the messages under way, and the moves of [`Process::FAULTS`].
//!
//! A fault that may happen does not keep an execution from ending: where nothing else can happen, the first move is that nothing does. A
//! recovery (a restart that the budget allows, the end of a whole or partial partition) happens at the latest then.
//!
//! This process and the clock are ordered after all tasks, unless the explorer says otherwise. A budget that applies to
//! nothing is an error, because the test would otherwise pass without having tried the fault. The search knows that
//! only at its end.
//!
//! Invariant: what is left of each budget is part of the state.

use super::node::{Node, Nodes};
use crate::{
    ids::{Message, Object, Process},
    world::{
        assume::{Assumption, Point},
        cell::{Cx, Ledger, Link, Var},
        record::{
            read_set::Queued,
            undo::{Kept, clone_in_place},
        },
    },
};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::{
        Clocks, Fates, Granularity, Premises,
        fault::{BudgetId, Faults, Kind, Time},
    },
};

/// The maximum number of nodes among which partitions are explored: each way to cut them in two is an alternative.
const PARTITIONED_NODES_MAX: usize = 8;

/// What is constant for a search.
#[derive(Clone, Copy, Debug, Default)]
pub struct Plan {
    pub granularity: Granularity,
    /// The budget of the test, in full.
    pub faults: Faults,
    pub premises: Premises,
    pub time: Time,
    /// How far the clocks of two nodes may differ, in nanoseconds.
    pub skew: u64,
    pub clocks: Clocks,
    /// How a test of the engine has messages carried.
    pub wire: Option<Wire>,
}

/// A network as other checkers model it: see `state/wire.rs`. It takes the feature `test-hooks`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub enum Wire {
    /// Each message is received once.
    Exact,
    /// Each can be received again and again.
    Duplicating,
    /// The same, and any can be lost.
    LossyDuplicating,
}

impl Plan {
    /// Whether time may pass while something else can happen.
    #[inline]
    pub fn lets_time_pass(&self) -> bool {
        self.time != Time::Ordered
    }

    #[inline]
    pub(in crate::world) fn is_macro(&self) -> bool {
        self.granularity == Granularity::Macro
    }

    #[inline]
    pub(in crate::world) fn decides_at_send(&self) -> bool {
        self.premises.fates == Fates::AtSend
    }

    #[inline]
    pub(in crate::world) fn is_carried(&self) -> bool {
        cfg!(feature = "test-hooks") && self.wire.is_some()
    }

    /// Whether a timer with this deadline never fires.
    pub fn is_past_horizon(&self, deadline: u64) -> bool {
        self.clocks.horizon.is_some_and(|horizon| deadline > horizon)
    }

    /// In how many ways the clock of a node may be set when it starts: ahead or not, fast or not.
    #[inline]
    pub(in crate::world) fn clock_settings(&self) -> u32 {
        (1 + u32::from(self.skew > 0)) * (1 + u32::from(self.clocks.drift > 0))
    }
}

/// See the module.
#[derive(Debug, Default)]
pub struct Environment {
    pub plan: Plan,
    pub(in crate::world) budgets: Kept<Budgets>,
    pub nodes: Kept<Nodes>,
    pub(in crate::world) transit: Kept<Transit>,
}

#[derive(Debug, Default)]
pub(in crate::world) struct Budgets {
    /// What is left of the test's, then of the others, each with its name.
    pub(in crate::world) left: Vec<(Fingerprint, Faults)>,
    is_hostile: bool,
    spent: u32,
    /// That nothing more goes wrong was chosen where nothing else could happen.
    pub(in crate::world) is_over: bool,
}

#[derive(Debug, Default)]
pub(in crate::world) struct Transit {
    /// Messages that were held back: by mailbox, then by what they are.
    pub(in crate::world) late: Vec<(Object, Queued)>,
    /// Messages on the links that the test holds: by the sender's node, then by mailbox, then in the order in which they were sent.
    pub(in crate::world) held: Vec<Held>,
    pub(in crate::world) connections: Var<Vec<Connection>>,
}

/// A message that waits until the test releases its link.
#[derive(Clone, Copy, Debug)]
pub(in crate::world) struct Held {
    /// The sender's node.
    pub(in crate::world) from: Process,
    pub(in crate::world) to: Object,
    pub(in crate::world) queued: Queued,
}

/// A connection that a task watches and that has not broken. Its signal is a mailbox without messages, closed when it does.
#[derive(Clone, Copy, Debug)]
pub(in crate::world) struct Connection {
    pub(in crate::world) signal: Object,
    pub(in crate::world) from: Process,
    pub(in crate::world) to: Object,
}

clone_in_place!(Budgets: left, is_hostile, spent, is_over);
clone_in_place!(Transit: late, held, connections);

/// A move of `FAULTS`.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub(in crate::world) enum Move {
    Heal,
    Restart(Process),
    Nothing,
    Crash(Process),
    /// The nodes with these indices are cut off from the others.
    Cut(u32),
    CutLink(Link),
    HealLink(Link),
}

impl Budgets {
    /// Pitfall B.3: what can still go wrong decides what can still be reached.
    pub(in crate::world) fn fingerprint(&self) -> Fingerprint {
        self.left.iter().fold(Fingerprint::default(), |bag, (name, faults)| {
            // Fingerprints steer samplers and shards. Those of a test without partial partitions do not depend on that kind.
            let kinds = Kind::ALL.into_iter().filter(|kind| *kind != Kind::PartialPartition || faults.left(*kind) > 0);
            let words = kinds.map(|kind| u64::from(faults.left(kind)));
            bag.plus(words.fold(Fingerprint::of(Domain::Budget).and(*name), Fingerprint::with))
        })
    }
}

impl Transit {
    /// Keeps only these of the messages that have not reached their mailboxes yet.
    pub(in crate::world) fn retain(&mut self, is_kept: impl Fn(Object, &Queued) -> bool) {
        self.late.retain(|(to, queued)| is_kept(*to, queued));
        self.held.retain(|held| is_kept(held.to, &held.queued));
    }

    /// Puts a message from a node behind the others on its held link.
    pub(in crate::world) fn hold(&mut self, from: Process, queued: Queued, cx: &mut Cx<'_>) {
        cx.expect_change();
        let (to, names) = (cx.object(), cx.names());
        let at = self.held.partition_point(|other| {
            names.cmp_processes(other.from, from).then_with(|| names.cmp_objects(other.to, to)).is_le()
        });
        self.held.insert(at, Held { from, to, queued });
    }
}

impl Environment {
    pub(in crate::world) fn reset(&mut self) {
        let Budgets { left, is_hostile, spent, is_over } = &mut *self.budgets;
        left.clear();
        left.push((Fingerprint::default(), self.plan.faults));
        (*is_hostile, *spent, *is_over) = (self.plan.faults.is_any(), 0, false);
        self.nodes.clone_from(&Nodes::default());
        self.transit.clone_from(&Transit::default());
    }

    /// Whether anything may go wrong at all.
    #[inline]
    pub fn is_hostile(&self) -> bool {
        self.budgets.is_hostile
    }

    /// Whether some budget has anything left.
    pub fn has_faults_left(&self) -> bool {
        self.budgets.left.iter().any(|(_, faults)| faults.is_any())
    }

    /// What is left of the test's own budget.
    pub fn faults_left(&self) -> Faults {
        self.budgets.left[usize::from(BudgetId::TEST.0)].1
    }

    /// Faults so far.
    pub fn faults(&self) -> u32 {
        self.budgets.spent
    }

    pub(in crate::world) fn add_budget(&mut self, faults: Faults, ledger: &mut Ledger) -> u64 {
        ledger.note_set_up();
        if faults.is_any() && !ledger.keeps_histories() {
            // What was held back stands in an order of what it is: the path is run anew, with histories.
            ledger.refute(Assumption::Inline(Point::Start(Fingerprint::default())));
        }
        let (object, budgets) = (ledger.next_object(), &mut *self.budgets);
        budgets.is_hostile |= faults.is_any();
        budgets.left.push((ledger.names.object_print(object), faults));
        budgets.left.len() as u64 - 1
    }

    #[inline]
    pub(in crate::world) fn has_left(&self, budget: BudgetId, kind: Kind) -> bool {
        self.budgets.left.get(usize::from(budget.0)).is_some_and(|(_, faults)| faults.left(kind) > 0)
    }

    /// Whether some budget has a fault of this kind left.
    pub(in crate::world) fn allows(&self, kind: Kind) -> bool {
        self.budgets.left.iter().any(|(_, faults)| faults.left(kind) > 0)
    }

    /// Whether a message, or a copy of one, may be held back.
    pub fn may_hold_back(&self) -> bool {
        self.allows(Kind::Delay) || self.allows(Kind::Duplicate)
    }

    pub(in crate::world) fn spend(&mut self, budget: BudgetId, kind: Kind) {
        let budgets = &mut *self.budgets;
        let left = &mut budgets.left[usize::from(budget.0)].1;
        *left = left.with(kind, left.left(kind) - 1);
        budgets.spent += 1;
    }

    pub(in crate::world) fn hold_back(&mut self, queued: Queued, cx: &mut Cx<'_>) {
        cx.expect_change();
        let (object, names) = (cx.object(), cx.names());
        let at = self.transit.late.partition_point(|(other, message)| {
            let by_sender = || names.cmp_senders(message.sender, queued.sender);
            names.cmp_objects(*other, object).then_with(by_sender).then(message.id.cmp(&queued.id)).is_le()
        });
        self.transit.late.insert(at, (object, queued));
    }

    /// The messages to a mailbox that are held back.
    pub(in crate::world) fn late(&self, to: Object) -> impl Iterator<Item = &Queued> {
        self.transit.late.iter().filter(move |(other, _)| *other == to).map(|(_, queued)| queued)
    }

    pub fn is_held_back(&self, to: Object, message: Message) -> bool {
        let held = self.transit.held.iter().filter(|held| held.to == to).map(|held| &held.queued);
        self.late(to).chain(held).any(|queued| queued.message == message)
    }

    /// Whether a node can crash now: by a handle, or within its budget.
    #[inline]
    pub(crate) fn may_crash(&self, root: Process) -> bool {
        let node = &self.nodes[root];
        node.handles > 0 || self.has_left(node.budget, Kind::Crash)
    }

    pub(in crate::world) fn can_restart(&self, node: &Node) -> bool {
        !node.is_up.peek() && self.has_left(node.budget, Kind::Restart)
    }

    /// Whether something can come between two ops of a task on this node, though it waits for nothing.
    #[inline]
    pub(in crate::world) fn exposes(&self, node: impl FnOnce() -> Option<Process>) -> bool {
        self.nodes.is_any()
            && (node().is_some_and(|root| self.may_crash(root))
                || !self.nodes.is_whole()
                || self.has_left(BudgetId::TEST, Kind::Partition)
                || self.may_cut_link())
    }

    /// Whether there are more nodes than partitions can be explored of.
    #[inline]
    pub(crate) fn has_too_many_nodes(&self) -> bool {
        self.nodes.all.len() > PARTITIONED_NODES_MAX && self.has_left(BudgetId::TEST, Kind::Partition)
    }

    /// The moves of `FAULTS` in their canonical order. `is_stuck`: nothing else can happen.
    pub(in crate::world) fn moves(&self, is_stuck: impl FnOnce() -> bool) -> impl Iterator<Item = Move> {
        let Nodes { all, is_cut, cut_links, .. } = &*self.nodes;
        let restarts = all.iter().filter(|node| self.can_restart(node)).map(|node| Move::Restart(node.root));
        let recoveries = is_cut
            .then_some(Move::Heal)
            .into_iter()
            .chain(restarts)
            .chain(cut_links.iter().copied().map(Move::HealLink));
        let crashes = all.iter().filter(|node| self.can_crash(node)).map(|node| Move::Crash(node.root));
        let links = self.may_cut_link().then(|| self.nodes.intact_links()).into_iter().flatten();
        let mut faults = crashes.chain(cuts(self.nodes_to_cut())).chain(links.map(Move::CutLink)).peekable();
        let may_end = faults.peek().is_some() && recoveries.clone().next().is_none() && is_stuck();
        recoveries.chain(may_end.then_some(Move::Nothing)).chain(faults)
    }

    /// The number of [`Environment::moves`]. Every step asks for it, so it is computed without listing them.
    #[inline(never)]
    pub(in crate::world) fn count_moves(&self, is_stuck: impl FnOnce() -> bool) -> u32 {
        let (mut recoveries, mut faults) = (u32::from(self.nodes.is_cut), count_cuts(self.nodes_to_cut()));
        for node in &self.nodes.all {
            recoveries += u32::from(self.can_restart(node));
            faults += u32::from(self.can_crash(node));
        }
        recoveries += self.nodes.cut_links.len() as u32;
        if self.may_cut_link() {
            faults += self.nodes.intact_links().count() as u32;
        }
        recoveries + u32::from(faults > 0 && recoveries == 0 && is_stuck()) + faults
    }

    /// Whether the budget has a partial partition left.
    #[inline]
    pub fn may_cut_link(&self) -> bool {
        self.has_left(BudgetId::TEST, Kind::PartialPartition)
    }

    fn can_crash(&self, node: &Node) -> bool {
        *node.is_up.peek() && self.has_left(node.budget, Kind::Crash)
    }

    /// How many nodes a partition would divide; 0 if none can happen now.
    fn nodes_to_cut(&self) -> usize {
        let Nodes { all, is_cut, .. } = &*self.nodes;
        let may_cut = !is_cut && all.len() <= PARTITIONED_NODES_MAX && self.has_left(BudgetId::TEST, Kind::Partition);
        if may_cut { all.len() } else { 0 }
    }
}

/// Each way to cut so many nodes in two, the smallest side first.
fn cuts(nodes: usize) -> impl Iterator<Item = Move> {
    (1..=nodes / 2).flat_map(move |size| {
        let is_twin = move |cut: u32| size * 2 == nodes && cut & 1 == 0;
        (1..1u32 << nodes).filter(move |cut| cut.count_ones() as usize == size && !is_twin(*cut)).map(Move::Cut)
    })
}

fn count_cuts(nodes: usize) -> u32 {
    (1 << nodes.saturating_sub(1)) - 1
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_number_of_cuts_is_the_length_of_their_list() {
        for nodes in 0..=PARTITIONED_NODES_MAX {
            assert_eq!(count_cuts(nodes) as usize, cuts(nodes).count(), "{nodes} nodes");
        }
    }
}
