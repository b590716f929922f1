//! Fairness: what must not be put off for ever in an execution that goes on for ever.
//!
//! - Weak: a task that can run in every state of a loop runs in it; a timer that is pending in every state fires, or is dropped.
//! - Strong: an op that is ready in some state of a loop is performed in it, and a message that a waiting receiver could take is taken. A
//!   timer that is kept or overdue fires. An explicit fair choice that a loop comes to takes each of its outcomes in it.
//!
//! That is what tokio gives: a queue serves its oldest waiter, and a `select!` takes each ready branch in the end, unless it is biased.
//!
//! Of faults nothing is demanded: no environment has to do its worst. That it recovers, as far as its budget goes, is demanded
//! weakly, and so is that a message that was held back arrives.
//!
//! Fairness for messages has to be strong. A server that receives and then sends is not waiting in every state of its
//! loop, so weak fairness would let it ignore a message for ever.

use super::{State, choices::Tick};
use crate::{
    ids::{Object, Process},
    world::{
        cell::{Ledger, Waiter},
        op::{Choice, MailboxOp, Op},
        rules::{
            clock::Timer,
            faults::Move,
            shared::Wait,
            task::{Claim, Manner, Pending},
        },
    },
};
use delay_formats::{hash::Fingerprint, settings::fault::Kind, verdict::Goal};

/// Something that must not stay open for ever without being met.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Demand {
    /// A task that can run is run.
    Process(Process),
    /// A pending timer fires, or is dropped: which of its task's it is.
    Timer(Process, u64),
    /// An op that is ready is performed, or a timer that is kept or overdue fires.
    Op(Process, u64),
    /// A message that was held back arrives.
    Late(Object, Fingerprint),
    /// A node that is down and may restart does.
    Restart(Process),
    /// A partition heals.
    Heal,
    /// The link from one node to another heals.
    HealLink(Process, Process),
    /// A message that a waiting receiver could take is taken, or another one with the same content.
    Message(Object, Fingerprint),
}

impl Demand {
    /// Whether it is enough that it is open in some state of a loop. A receiver does not wait in every one: it comes back
    /// to a message that stays.
    pub fn is_strong(self) -> bool {
        matches!(self, Self::Message(..) | Self::Op(..))
    }
}

/// What a choice makes go wrong.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Fault {
    pub kind: Kind,
    /// The node that crashes, that is cut off alone, or from which a cut link leads.
    pub node: Option<Process>,
}

/// What a loop that is being gone around still lacks to be fair. States are told apart by an `S`.
#[derive(Debug)]
pub struct Lacking<S> {
    /// Weak demands that were open in every state so far and not met.
    weak: Vec<Demand>,
    /// Strong demands that were open in some state and not met before or after.
    strong: Vec<Demand>,
    /// Strong demands that were met.
    met: Vec<Demand>,
    /// States with a fair choice that it came to.
    fair: Vec<S>,
    /// Outcomes of these that were not taken.
    outcomes: Vec<(S, u32)>,
}

impl<S: Copy + PartialEq> Lacking<S> {
    /// The loop begins in a state with these demands and so many fair outcomes.
    pub fn at(state: S, open: &[Demand], outcomes: u32) -> Self {
        let weak = open.iter().copied().filter(|demand| !demand.is_strong()).collect();
        let mut lacking = Self { weak, strong: Vec::new(), met: Vec::new(), fair: Vec::new(), outcomes: Vec::new() };
        lacking.come_to(state, open, outcomes);
        lacking
    }

    /// An alternative of a state meets some demands.
    pub fn leave(&mut self, state: S, alternative: u32, met: &[Demand]) {
        self.outcomes.retain(|outcome| *outcome != (state, alternative));
        self.weak.retain(|demand| met.binary_search(demand).is_err());
        self.strong.retain(|demand| met.binary_search(demand).is_err());
        let new: Vec<Demand> = met.iter().copied().filter(|met| met.is_strong() && !self.met.contains(met)).collect();
        self.met.extend(new);
    }

    /// The loop comes to a state with these demands and so many fair outcomes.
    pub fn come_to(&mut self, state: S, open: &[Demand], outcomes: u32) {
        self.weak.retain(|demand| open.binary_search(demand).is_ok());
        for demand in open.iter().filter(|demand| demand.is_strong()) {
            if !self.met.contains(demand) && !self.strong.contains(demand) {
                self.strong.push(*demand);
            }
        }
        if outcomes > 0 && !self.fair.contains(&state) {
            self.fair.push(state);
            self.outcomes.extend((0..outcomes).map(|outcome| (state, outcome)));
        }
    }

    /// Whether an alternative of a state, which meets some demands and leads to where others are open, would supply
    /// something.
    pub fn is_helped_by(&self, state: S, alternative: u32, met: &[Demand], open: &[Demand]) -> bool {
        self.weak.iter().any(|demand| met.binary_search(demand).is_ok() || open.binary_search(demand).is_err())
            || self.strong.iter().any(|demand| met.binary_search(demand).is_ok())
            || self.outcomes.contains(&(state, alternative))
    }

    /// Whether the loop is fair if it ends here.
    pub fn is_nothing(&self) -> bool {
        self.weak.is_empty() && self.strong.is_empty() && self.outcomes.is_empty()
    }
}

/// What a state demands, and what the last step has met.
#[derive(Clone, Copy)]
pub struct Fairness<'w> {
    pub(in crate::world) state: &'w State,
    pub(in crate::world) ledger: &'w Ledger,
}

impl Fairness<'_> {
    /// What is open in this state, ascending. While an explicit choice is being resolved, the other tasks are not disabled: they wait
    /// for their turn.
    pub fn demands(self) -> Vec<Demand> {
        let State { tasks, mailboxes, clock, environment, .. } = self.state;
        let enabled = tasks.present().iter().filter(|task| tasks[**task].alternatives > 0);
        let mut demands: Vec<Demand> = enabled.map(|task| Demand::Process(*task)).collect();
        for timer in clock.timers.iter().filter(|timer| timer.may_fire(tasks)) {
            let pending = &tasks[timer.task].pending[timer.slot.index()];
            let is_due = pending.claim == Claim::Kept || timer.deadline <= clock.now();
            demands.push(self.of_timer(timer));
            demands.extend(is_due.then(|| Demand::Op(timer.task, pending.mark())));
        }
        for task in tasks.present().iter().filter(|task| tasks[**task].alternatives > 0) {
            let owed = tasks[*task].waiting().filter(|pending| self.is_owed(*task, pending));
            demands.extend(owed.map(|pending| Demand::Op(*task, pending.mark())));
        }
        demands.extend(environment.transit.late.iter().map(|(to, queued)| Demand::Late(*to, queued.id)));
        let down = environment.nodes.all.iter().filter(|node| environment.can_restart(node));
        demands.extend(down.map(|node| Demand::Restart(node.root)));
        demands.extend(environment.nodes.is_cut.then_some(Demand::Heal));
        demands.extend(environment.nodes.cut_links.iter().map(|link| Demand::HealLink(link.from, link.to)));
        for object in mailboxes.present() {
            let receives = |pending: &Pending| {
                pending.op == Op::Mailbox(*object, MailboxOp::Receive)
                    && pending.behind == 0
                    && pending.claim != Claim::Outranked
            };
            if mailboxes[*object]
                .readers
                .all()
                .iter()
                .any(|reader| !tasks[*reader].is_aborted() && tasks[*reader].waiting().any(receives))
            {
                let buffer = mailboxes[*object].queue.peek();
                demands.extend(buffer.heads().map(|place| Demand::Message(*object, buffer.messages[place].id)));
            }
        }
        sorted(demands)
    }

    /// An eager future needs no demand: it has its place in a queue, and its `select!` makes a fair choice. Messages have their own.
    fn is_owed(self, task: Process, pending: &Pending) -> bool {
        let has_own_demand = match pending.op {
            Op::Mailbox(from, MailboxOp::Receive) => !self.state.mailboxes[from].queue.peek().messages.is_empty(),
            op => matches!(op, Op::Turn(_)),
        };
        pending.manner == Manner::Lazy
            && pending.claim != Claim::Outranked
            && !has_own_demand
            && self.state.ready(task, pending) > 0
    }

    /// Whether a goal is still to be reached.
    pub fn owes(self, goal: Goal) -> bool {
        match goal {
            Goal::Body => self.state.tasks.is_live(Process::BODY),
            Goal::Monitor(number) => self.state.specifications.hot().any(|(monitor, _)| monitor == number as usize),
        }
    }

    /// Whether the body waits for nothing but locks, itself or through the tasks that it joins. No test means to do that for ever.
    pub fn is_body_locked_out(self) -> bool {
        let mut task = Process::BODY;
        for _ in self.state.tasks.present() {
            let mut ops = self.state.tasks[task].waiting().map(|pending| pending.op);
            match (ops.next(), ops.next()) {
                (Some(Op::Task(child, _)), None) => task = child,
                (Some(Op::Shared(_, op)), None) => {
                    let state = &self.state.tasks[task];
                    return state.alternatives == 0 && (op.waits() == Some(Wait::Queue) || state.waits_for_lock());
                }
                _ => break,
            }
        }
        false
    }

    fn of_timer(self, timer: &Timer) -> Demand {
        Demand::Timer(timer.task, self.state.tasks[timer.task].pending[timer.slot.index()].mark())
    }

    /// What a choice meets by the process that it moves.
    pub fn moved_by(self, choice: Choice) -> Option<Demand> {
        match choice.process {
            Process::FAULTS => match self.state.faults().nth(choice.alternative as usize)? {
                Move::Heal => Some(Demand::Heal),
                Move::Restart(root) => Some(Demand::Restart(root)),
                Move::HealLink(link) => Some(Demand::HealLink(link.from, link.to)),
                Move::Nothing | Move::Crash(_) | Move::Cut(_) | Move::CutLink(_) => None,
            },
            Process::CLOCK => match self.state.tick(choice.alternative)? {
                Tick::Fire(timer) => Some(self.of_timer(&timer)),
                Tick::Arrive(index, _) => {
                    self.state.environment.transit.late.get(index).map(|(to, queued)| Demand::Late(*to, queued.id))
                }
                Tick::Pass(_) => None,
            },
            task => self.state.tasks.is_live(task).then_some(Demand::Process(task)),
        }
    }

    /// The time up to which a choice advances the clock, if it fires a timer or lets time pass.
    pub fn deadline_of(self, choice: Choice) -> Option<u64> {
        match (choice.process == Process::CLOCK).then(|| self.state.tick(choice.alternative))?? {
            Tick::Fire(timer) => Some(timer.deadline),
            Tick::Pass(time) => Some(time),
            Tick::Arrive(..) => None,
        }
    }

    /// The fault that a choice injects, if it injects one. A recovery is no fault.
    pub fn fault_of(self, choice: Choice) -> Option<Fault> {
        let State { tasks, mailboxes, environment, .. } = self.state;
        if !environment.is_hostile() || !self.state.is_settled() || choice.process == Process::CLOCK {
            return None;
        }
        if choice.process == Process::FAULTS {
            return match self.state.faults().nth(choice.alternative as usize)? {
                Move::Crash(root) => Some(Fault { kind: Kind::Crash, node: Some(root) }),
                Move::Cut(side) => {
                    let alone = environment.nodes.all.get(side.ilog2() as usize).filter(|_| side.is_power_of_two());
                    Some(Fault { kind: Kind::Partition, node: alone.map(|node| node.root) })
                }
                Move::CutLink(link) => Some(Fault { kind: Kind::PartialPartition, node: Some(link.from) }),
                Move::Heal | Move::HealLink(_) | Move::Restart(_) | Move::Nothing => None,
            };
        }
        let (slot, alternative) = self.state.locate(choice, &self.ledger.names)?;
        let Op::Mailbox(object, op) = &tasks[choice.process].pending[slot.index()].op else { return None };
        let kind = mailboxes[*object].fault_of(op, choice.process, alternative, environment)?;
        Some(Fault { kind, node: None })
    }

    /// What the last step met, given what its choice moved; ascending.
    pub fn met(self, moved: Option<Demand>) -> Vec<Demand> {
        let taken = self.ledger.taken.iter().map(|(object, message)| Demand::Message(*object, *message));
        let ended = self.ledger.ended.iter().flat_map(|(Waiter { task, mark, .. }, is_granted)| {
            [Some(Demand::Timer(*task, *mark)), is_granted.then_some(Demand::Op(*task, *mark))]
        });
        sorted(moved.into_iter().chain(taken).chain(ended.flatten()).collect())
    }

    /// The number of outcomes of the fair choice that is being resolved; 0 if none is.
    pub fn fair_outcomes(self) -> u32 {
        let first = self.state.tasks.choosing.first();
        first.map_or(0, |(_, _, outcomes)| if outcomes.is_fair { outcomes.count } else { 0 })
    }

    /// The monitors that were hot all through the last step, as bits.
    pub fn steadily_hot(self) -> u64 {
        let steady = self.state.specifications.hot().filter(|(_, since)| *since < self.ledger.progress.choices);
        steady.fold(0, |bits, (monitor, _)| bits | 1 << monitor)
    }
}

fn sorted(mut demands: Vec<Demand>) -> Vec<Demand> {
    demands.sort_unstable();
    demands.dedup();
    demands
}
