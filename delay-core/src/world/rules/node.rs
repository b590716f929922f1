//! Nodes: the tasks that crash together, the two sides of a partition, and the links that partial partitions or the test have cut.
//!
//! A node is named by its first task, its root, which keeps its name when it starts again. What counts the names that a task has given
//! goes on counting: a channel of before the crash is never taken for one of after it.
//!
//! Because the root keeps its name, a restart can reach the same states as a start.

use super::faults::Plan;
use crate::{
    ids::Process,
    name::Names,
    world::{
        cell::{EnvironmentEvent, Ledger, Link, Var},
        op::{Answer, LinkOp, NodeOp, Place, Store},
        record::undo::clone_in_place,
    },
};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::fault::{BudgetId, Kind, Mail},
};
use std::{
    collections::VecDeque,
    ops::{Index, IndexMut},
};

const MILLION: u128 = 1_000_000;

#[derive(Debug, Default)]
pub struct Nodes {
    /// In canonical order of names.
    pub(in crate::world) all: Vec<Node>,
    pub(in crate::world) is_cut: bool,
    /// In the order of [`Nodes::links`]. No two of them share a direction.
    pub(in crate::world) cut_links: Vec<Link>,
    /// What the test has done to links, each once and in no particular order. Only the test undoes it.
    scripted: Vec<Scripted>,
    /// A node is being dropped: what its destructors send or announce is lost.
    pub(crate) is_crashing: bool,
    pub(in crate::world) decisions: VecDeque<Decision>,
}

/// A fault that the test has caused by a call. A link goes from the first node to the second.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Scripted {
    Isolated(Process),
    Cut(Process, Process),
    Held(Process, Process),
}

/// What the environment has to settle before anything else happens.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::world) enum Decision {
    /// How the clock of a node is set.
    Skew(Process),
    /// What of a store survives a crash.
    Lose(Store),
}

#[derive(Clone, Debug)]
pub struct Node {
    pub(in crate::world) root: Process,
    /// The history that its root starts with.
    pub(in crate::world) initial: Fingerprint,
    pub(in crate::world) is_up: Var<bool>,
    /// What its tasks had seen when it crashed, each time. Not part of the state, but of their places in learned execution.
    pub(in crate::world) past: Fingerprint,
    /// On which side of the partition it is.
    side: bool,
    pub(in crate::world) mail: Mail,
    /// Messages with lower numbers were for an earlier life, and are lost.
    pub(in crate::world) first_message: u32,
    /// Pays for its crashes and restarts.
    pub(in crate::world) budget: BudgetId,
    /// Tasks that wait for it to be down, once per op.
    pub(in crate::world) watchers: Vec<Process>,
    /// Handles through which the program can make it crash.
    pub(in crate::world) handles: u32,
    pub(in crate::world) clock: NodeClock,
}

/// How the clock of a node differs from the others.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::world) struct NodeClock {
    /// In nanoseconds.
    pub(in crate::world) ahead: u64,
    /// By how many parts per million it runs fast.
    pub(in crate::world) drift: u32,
    /// By how much its last timer fired after its time by the others.
    pub(in crate::world) slow: u64,
}

impl NodeClock {
    /// What it shows at a time.
    pub(in crate::world) fn shows(self, time: u64) -> u64 {
        let run = u128::from(time.saturating_sub(self.slow)) * (MILLION + u128::from(self.drift)) / MILLION;
        u64::try_from(run).unwrap_or(u64::MAX).saturating_add(self.ahead)
    }

    /// The first time at which it shows that much, if it is not slow.
    pub(in crate::world) fn reaches(self, shown: u64) -> u64 {
        (u128::from(shown.saturating_sub(self.ahead)) * MILLION).div_ceil(MILLION + u128::from(self.drift)) as u64
    }
}

clone_in_place!(Nodes: all, is_cut, cut_links, scripted, is_crashing, decisions);

impl Index<Process> for Nodes {
    type Output = Node;

    fn index(&self, root: Process) -> &Node {
        self.all.iter().find(|node| node.root == root).unwrap_or_else(|| crate::bug!("{root:?} is the root of no node"))
    }
}

impl IndexMut<Process> for Nodes {
    fn index_mut(&mut self, root: Process) -> &mut Node {
        let node = self.all.iter_mut().find(|node| node.root == root);
        node.unwrap_or_else(|| crate::bug!("{root:?} is the root of no node"))
    }
}

impl Nodes {
    #[inline]
    pub fn is_any(&self) -> bool {
        !self.all.is_empty()
    }

    /// The nodes that a partition has cut off from the others.
    pub fn cut_off(&self) -> impl Iterator<Item = Process> {
        self.all.iter().filter(|node| node.side).map(|node| node.root)
    }

    /// Whether a message from one node reaches another, as far as partitions go.
    #[inline]
    pub(in crate::world) fn reaches(&self, from: impl FnOnce() -> Option<Process>, to: Process) -> bool {
        self.is_whole() || from().is_none_or(|from| self[from].side == self[to].side && !self.blocks(from, to))
    }

    /// Whether a connection between two nodes can last. Its data goes one way and its acknowledgements go the other.
    pub(in crate::world) fn connects(&self, from: impl FnOnce() -> Option<Process>, to: Process) -> bool {
        self.is_whole() || from().is_none_or(|from| self.reaches(|| Some(from), to) && !self.blocks(to, from))
    }

    /// Whether each node reaches all others.
    #[inline]
    pub(in crate::world) fn is_whole(&self) -> bool {
        !self.is_cut && self.cut_links.is_empty() && self.scripted.is_empty()
    }

    /// The sender's node, if the test holds the link from there to `to`.
    #[inline]
    pub(in crate::world) fn held_from(&self, from: impl FnOnce() -> Option<Process>, to: Process) -> Option<Process> {
        (!self.scripted.is_empty()).then(from)?.filter(|from| self.scripted.contains(&Scripted::Held(*from, to)))
    }

    /// Whether a partial partition or the test has cut this direction of a link.
    fn blocks(&self, from: Process, to: Process) -> bool {
        let cuts = [Scripted::Isolated(from), Scripted::Isolated(to), Scripted::Cut(from, to)];
        self.is_link_cut(from, to) || from != to && self.scripted.iter().any(|fault| cuts.contains(fault))
    }

    /// Changes the links of a node as the test says.
    pub(in crate::world) fn script(&mut self, root: Process, op: LinkOp) {
        let faults: &[Scripted] = match op {
            LinkOp::Isolate | LinkOp::Rejoin => &[Scripted::Isolated(root)],
            LinkOp::Cut(peer) | LinkOp::Heal(peer) => &[Scripted::Cut(root, peer), Scripted::Cut(peer, root)],
            LinkOp::CutOneWay(peer) => &[Scripted::Cut(root, peer)],
            LinkOp::Hold(peer) | LinkOp::Release(peer) => &[Scripted::Held(root, peer)],
        };
        self.scripted.retain(|fault| !faults.contains(fault));
        if !matches!(op, LinkOp::Rejoin | LinkOp::Heal(_) | LinkOp::Release(_)) {
            self.scripted.extend(faults);
        }
    }

    fn is_link_cut(&self, from: Process, to: Process) -> bool {
        let cuts =
            |link: &Link| (link.from, link.to) == (from, to) || !link.is_one_way && (link.to, link.from) == (from, to);
        self.cut_links.iter().any(cuts)
    }

    /// All links in canonical order: that of each pair of nodes, then each single direction.
    fn links(&self) -> impl Iterator<Item = Link> {
        let pairs = || {
            let firsts = self.all.iter().enumerate();
            firsts.flat_map(|(at, first)| self.all[at + 1..].iter().map(|second| (first.root, second.root)))
        };
        let directions = pairs().flat_map(|(first, second)| [(first, second), (second, first)]);
        let two_way = pairs().map(|(from, to)| Link { from, to, is_one_way: false });
        two_way.chain(directions.map(|(from, to)| Link { from, to, is_one_way: true }))
    }

    /// The links of which no direction is cut yet.
    pub(in crate::world) fn intact_links(&self) -> impl Iterator<Item = Link> {
        self.links().filter(|link| {
            !self.is_link_cut(link.from, link.to) && (link.is_one_way || !self.is_link_cut(link.to, link.from))
        })
    }

    pub(in crate::world) fn cut_link(&mut self, link: Link, ledger: &mut Ledger) {
        self.cut_links = self.links().filter(|other| *other == link || self.cut_links.contains(other)).collect();
        ledger.happened.push(EnvironmentEvent::LinkCut(link));
    }

    pub(in crate::world) fn heal_link(&mut self, link: Link, ledger: &mut Ledger) {
        self.cut_links.retain(|other| *other != link);
        ledger.happened.push(EnvironmentEvent::LinkHealed(link));
    }

    /// An op that does not wait.
    pub(in crate::world) fn apply(&mut self, root: Process, op: NodeOp, plan: &Plan, ledger: &mut Ledger) -> Answer {
        match op {
            NodeOp::Start(mail, budget) => self.start(root, mail, budget, plan, ledger),
            NodeOp::AddHandle => self[root].handles += 1,
            // A learnt op may be wrong about which task drops the last share of a handle.
            NodeOp::DropHandle => self[root].handles = self[root].handles.saturating_sub(1),
            NodeOp::IsUp => {
                let is_up = *self[root].is_up.conflict(&mut ledger.at(Place::NODES));
                ledger.observe_of(ledger.names.process_print(root), Fingerprint::default().with(u64::from(is_up)));
                return is_up.into();
            }
            NodeOp::Crash | NodeOp::Restart | NodeOp::Link(_) | NodeOp::Down => crate::bug!("{op:?} waits"),
        }
        Answer::Done
    }

    fn start(&mut self, root: Process, mail: Mail, budget: BudgetId, plan: &Plan, ledger: &mut Ledger) {
        let (initial, is_up, past, clock) =
            (ledger.local(root), Var::new(true), Fingerprint::default(), NodeClock::default());
        let node = Node {
            root,
            initial,
            is_up,
            past,
            side: false,
            mail,
            first_message: 0,
            budget,
            watchers: Vec::new(),
            handles: 0,
            clock,
        };
        self.all.insert(self.all.partition_point(|other| ledger.names.cmp_processes(other.root, root).is_lt()), node);
        ledger.progress.must_stop = true;
        ledger.recorder.accesses.refuse("nodes");
        if budget == BudgetId::TEST {
            ledger.recorder.make_possible(&[Kind::Crash, Kind::Restart]);
        }
        if self.all.len() > 1 {
            ledger.recorder.make_possible(&[Kind::Partition, Kind::PartialPartition]);
        }
        self.decisions.extend((plan.clock_settings() > 1).then_some(Decision::Skew(root)));
    }

    /// Sets the clock of a node in one of [`Plan::clock_settings`].
    pub(in crate::world) fn set_clock(&mut self, root: Process, setting: u32, plan: &Plan, ledger: &mut Ledger) {
        let (ahead, drift) =
            (plan.skew * u64::from(setting % 2), plan.clocks.drift * (2 * setting / plan.clock_settings()));
        self[root].clock = NodeClock { ahead, drift, ..self[root].clock };
        ledger.happened.push(EnvironmentEvent::Skewed(root, ahead));
        ledger.happened.extend((drift > 0).then_some(EnvironmentEvent::Drifts(root, drift)));
    }

    /// Cuts the nodes with these indices off from the others. With none, the partition heals.
    pub(in crate::world) fn cut(&mut self, cut: u32, ledger: &mut Ledger) {
        self.is_cut = cut != 0;
        for (index, node) in self.all.iter_mut().enumerate() {
            node.side = cut.checked_shr(index as u32).is_some_and(|bits| bits & 1 != 0);
        }
        ledger.happened.push(if self.is_cut { EnvironmentEvent::Cut } else { EnvironmentEvent::Healed });
    }

    pub(in crate::world) fn fingerprint(&self, names: &Names) -> Fingerprint {
        let cut_links = self.cut_links.iter().fold(Fingerprint::default(), |bag, Link { from, to, is_one_way }| {
            let ends = Fingerprint::of(Domain::Node).and(names.process_print(*from)).and(names.process_print(*to));
            bag.plus(ends.with(u64::from(*is_one_way)))
        });
        let links = self.scripted.iter().fold(cut_links, |bag, fault| {
            // 0 and 1 are taken by the links above.
            let (kind, from, to) = match *fault {
                Scripted::Isolated(root) => (2, root, root),
                Scripted::Cut(from, to) => (3, from, to),
                Scripted::Held(from, to) => (4, from, to),
            };
            bag.plus(
                Fingerprint::of(Domain::Node).and(names.process_print(from)).and(names.process_print(to)).with(kind),
            )
        });
        self.all.iter().fold(links, |bag, node| {
            // A node's `mail` and `budget` come from its spawner, which `initial` covers. Histories tell who watches or has a
            // handle. `first_message` counts only in the fingerprint of old mail.
            let Node {
                root,
                initial,
                is_up,
                past: _,
                side,
                mail: _,
                first_message: _,
                budget: _,
                watchers: _,
                handles: _,
                clock,
            } = node;
            let flags =
                u64::from(*is_up.peek()) | u64::from(*side != self.all[0].side) << 1 | u64::from(clock.drift) << 2;
            // A restart begins with what its spawner knew, whatever was forgotten since.
            let print = Fingerprint::of(Domain::Node).and(names.process_print(*root)).and(*initial);
            bag.plus(print.with(flags).with(clock.ahead).with(clock.slow))
        })
    }
}
