//! Granting one choice: its effects on the state, and who can run afterwards.
//!
//! A step is: [`World::grant`], then the process is polled (its immediate ops arrive through `act.rs`), then
//! [`World::inline`] as long as the granularity lets the step go on, then [`World::settle`].

use super::{
    Choice, World,
    access::Kind,
    fast_path::RECEIVED,
    history::History,
    mailbox::{Mailbox, Queued},
    network::Fate,
    note_stale,
    op::{Grant, Immediate, Manner, Observation, Op, Pending},
    process::Status,
    split::race::{Aspect, Use},
    waiters::leave,
};
use crate::{
    ids::{Object, Process, Slot},
    name::Point,
};
use delay_formats::{
    hash::Fingerprint,
    settings::{Delivery, Granularity, fault::Rule},
};

/// What a granted choice asks for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Next {
    /// Poll the process; the op in this slot was granted.
    Poll(Process, Slot),
    /// Drop the process: it was aborted.
    Drop(Process),
    /// Nothing: nobody was told anything.
    Stay(Process),
    /// Drop all processes of a node; then poll the process that asked for it.
    Crash(Process, Option<(Process, Slot)>),
    /// Start a node again; then poll the process that asked for it.
    Restart(Process, Option<(Process, Slot)>),
}

/// The op that a step goes on with, by its slot.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Further {
    /// A receive from this mailbox: of the message that is first.
    Receive(Slot, Object),
    /// Another.
    Other(Slot),
}

/// What tells ops apart in a history.
pub(super) const SEND: u64 = 3;
pub(super) const RESERVE: u64 = 4;
pub(super) const RECEIVE: u64 = 5;

/// What tells observations apart in a history.
#[inline]
pub(super) const fn kind(observation: Observation) -> u64 {
    match observation {
        Observation::Done => 1,
        Observation::Sent(_) | Observation::Lost(_) => 2,
        Observation::Received(_) => 3,
        Observation::Closed => 4,
        Observation::Outcome(_) => 5,
    }
}

/// What tells the results of immediate ops apart in a history. Past those of `kind`.
#[inline]
pub(super) const fn kind_now(result: Immediate) -> u64 {
    match result {
        Immediate::Done(_) => 6,
        Immediate::Closed => 7,
        Immediate::Empty => 8,
        Immediate::Full => 9,
    }
}

impl World {
    /// Grants a choice of the current state.
    ///
    /// Returns none if the state has no such choice: then the program did not do what it did before.
    #[inline]
    pub fn grant(&mut self, choice: Choice) -> Option<Next> {
        self.begin_grant();
        if !self.is_settled() || choice.process.is_environment() {
            return self.grant_apart(choice);
        }
        let (process, slot, alternative) = self.locate(choice)?;
        self.begin_step(process);
        if self.assumes_movers() {
            self.begin_mover(process);
        }
        #[cfg(feature = "test-hooks")]
        if self.is_carried()
            && let Some(next) = self.lose(process, slot, alternative)
        {
            return Some(next);
        }
        Some(self.perform(process, slot, alternative))
    }

    /// Nothing has happened yet.
    #[inline]
    pub(super) fn begin_grant(&mut self) {
        self.events.clear();
        self.happened.clear();
        self.taken.clear();
        self.notes.ops_in_step = 0;
        self.begin_phase(false);
        self.inside = None;
        self.accesses.begin();
    }

    /// Grants what is no op of a process that waits: a decision that comes before all else, or a move of the environment.
    fn grant_apart(&mut self, choice: Choice) -> Option<Next> {
        if self.deciding().is_some() {
            return (choice.process == Process::FAULTS).then(|| self.decide(choice.alternative)).flatten();
        }
        let Some((process, slot, outcomes)) = self.choosing.first().copied() else {
            return self.grant_environment(choice);
        };
        if process != choice.process || choice.alternative >= outcomes.count {
            return None;
        }
        self.choosing.remove(0);
        self.begin_phase(outcomes.is_committed);
        self.processes[process.index()].is_interrupted = false;
        self.begin_step(process);
        self.resume_mover(self.processes[process.index()].pending[slot.index()].site);
        self.steps += 1;
        let seen = Fingerprint::default().with(u64::from(choice.alternative));
        self.follow_value(seen);
        self.conclude(process, slot, Observation::Outcome(choice.alternative), Some(seen));
        Some(Next::Poll(process, slot))
    }

    #[inline]
    pub(super) fn begin_step(&mut self, process: Process) {
        self.actor = process;
        self.choices += 1;
        if self.has_order && !process.is_environment() {
            self.forget_order(process);
        }
    }

    /// Grants what a process waits for.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "two questions before most steps")]
    pub(super) fn perform(&mut self, process: Process, slot: Slot, alternative: u32) -> Next {
        let state = &self.processes[process.index()];
        let pending = &state.pending[slot.index()];
        match (&pending.op, pending.manner) {
            (&Op::Turn(class), _) => self.perform_turn(process, slot, class),
            (_, Manner::Eager) => self.wake_eager(process, slot),
            _ => {
                if state.cancelled {
                    self.doubt_lazy(process);
                }
                return self.perform_op(process, slot, alternative);
            }
        }
        self.steps += 1;
        Next::Poll(process, slot)
    }

    #[inline(always)]
    #[expect(
        clippy::inline_always,
        reason = "what is performed is nearly always a receive, whose result then need not pass through memory"
    )]
    pub(super) fn perform_op(&mut self, process: Process, slot: Slot, alternative: u32) -> Next {
        self.steps += 1;
        self.touch_others(process, slot);
        match self.processes[process.index()].pending[slot.index()].op {
            Op::Receive(from) if !self.is_fault(from, alternative) => {
                self.perform_receive(process, slot, from, alternative);
                Next::Poll(process, slot)
            }
            _ => self.perform_other(process, slot, alternative),
        }
    }

    /// Performs what is no receive of a message.
    fn perform_other(&mut self, process: Process, slot: Slot, alternative: u32) -> Next {
        let Pending { op, manner, .. } = self.processes[process.index()].pending[slot.index()];
        // First, so that its value is named by it: two that send at once send different values.
        if op.has_value() && self.names.keeps_histories() && self.processes[process.index()].waits_for_several() {
            self.observe_which(process, slot);
        }
        let (observation, seen) = match op {
            Op::Start | Op::Yield | Op::Ready | Op::Woken => (Observation::Done, None),
            Op::Down(root) => {
                self.commit();
                leave(&mut self.node_mut(root).watchers, process);
                (Observation::Done, None)
            }
            Op::Cancel => {
                self.end(process, Status::Cancelled);
                return Next::Drop(process);
            }
            Op::Crash(_) | Op::Restart(_) => return self.perform_on_node(process, slot, op),
            Op::Store(store, access) => self.perform_on_store(process, store, access),
            Op::Send { to, content, rule, by } => {
                self.perform_send(process, by.unwrap_or(process), to, content, rule, alternative)
            }
            Op::Reserve(to) => self.perform_reserve(to),
            // That the network does something, since a message is received above.
            Op::Receive(from) => match self.perform_fault(from, alternative) {
                Some(queued) => {
                    self.mailboxes[from.index()].readers.forget(process);
                    self.processes[process.index()].pending[slot.index()].taken = Some(queued);
                    (Observation::Received(queued.message), Some(queued.id))
                }
                None => return Next::Stay(process),
            },
            Op::Closed(of) => {
                self.touch_object(of, Kind::SeeClosed);
                self.mailboxes[of.index()].writers.forget(process);
                (Observation::Closed, None)
            }
            Op::Join(child) => {
                self.touch_process(child, Kind::Join);
                (Observation::Done, Some(self.result_of(child)))
            }
            Op::Sleep(deadline) => {
                self.reach(process, deadline);
                self.remove_timer(process, slot, deadline);
                self.doubt_timer(process, slot);
                (Observation::Done, None)
            }
            Op::Choose(_) | Op::Turn(_) => crate::bug!("{op:?} is granted elsewhere"),
            Op::Shared { object, ask } => {
                let Some(performed) = self.perform_shared(process, slot, object, ask) else {
                    self.notes.ops_in_step += 1;
                    return Next::Stay(process);
                };
                performed
            }
        };
        if manner != Manner::Lazy {
            let pending = self.processes[process.index()].pending[slot.index()];
            self.leave_backlog(process, &pending);
        }
        if !matches!(op, Op::Yield | Op::Ready | Op::Start | Op::Woken) {
            self.notes.ops_in_step += 1;
        }
        self.conclude(process, slot, observation, seen);
        if matches!(op, Op::Start | Op::Woken) {
            // No future stands for these.
            self.look_at(process, slot);
        }
        Next::Poll(process, slot)
    }

    /// Marks the op granted and folds what is observed into the process's history.
    #[inline]
    pub(super) fn conclude(
        &mut self,
        process: Process,
        slot: Slot,
        observation: Observation,
        seen: Option<Fingerprint>,
    ) {
        let state = &mut self.processes[process.index()];
        (state.fast_path, state.unseen) = (None, state.unseen + 1);
        let pending = &mut state.pending[slot.index()];
        pending.state = Grant::Granted(observation);
        let op = pending.op;
        if state.waits_for_several() && !op.has_value() {
            self.observe_which(process, slot);
        }
        self.observe(process, op, observation, seen);
    }

    fn perform_send(
        &mut self,
        process: Process,
        sender: Process,
        to: Object,
        content: Option<Fingerprint>,
        rule: Rule,
        alternative: u32,
    ) -> (Observation, Option<Fingerprint>) {
        let mailbox = &mut self.mailboxes[to.index()];
        mailbox.writers.forget(process);
        if mailbox.closed {
            self.touch_object(to, Kind::SeeClosed);
            self.uses(to, Aspect::Receivers, Use::Settled);
            self.note_refused_send(to);
            return (Observation::Closed, None);
        }
        if mailbox.capacity != u32::MAX {
            self.uses(to, Aspect::Room, Use::Take);
        }
        let fate = if self.decides_at_send(to) {
            let fate = self.fates(sender, to, rule).nth(alternative as usize);
            fate.unwrap_or_else(|| crate::bug!("a send has no alternative {alternative}"))
        } else {
            Fate::AheadOf(0)
        };
        (self.enqueue(process, sender, to, content, rule, fate), None)
    }

    fn perform_reserve(&mut self, to: Object) -> (Observation, Option<Fingerprint>) {
        self.touch_object(to, Kind::Write);
        let actor = self.actor;
        let mailbox = &mut self.mailboxes[to.index()];
        mailbox.writers.forget(actor);
        if mailbox.closed {
            self.uses(to, Aspect::Receivers, Use::Settled);
            return (Observation::Closed, None);
        }
        mailbox.reserved += 1;
        self.uses(to, Aspect::Room, Use::Take);
        self.touch_mailbox_print(to);
        self.refresh_writers(to);
        (Observation::Done, None)
    }

    /// Most steps are this.
    #[inline]
    fn perform_receive(&mut self, process: Process, slot: Slot, from: Object, alternative: u32) {
        let taken = self.take(from, alternative, |mailbox| mailbox.readers.forget(process));
        let (observation, seen) = if let Some(queued) = &taken {
            self.touch_taking(from, queued, true);
            (Observation::Received(queued.message), Some(queued.id))
        } else {
            self.touch_object(from, Kind::SeeOver);
            (Observation::Closed, None)
        };
        self.notes.ops_in_step += 1;
        let state = &mut self.processes[process.index()];
        (state.fast_path, state.unseen) = (None, state.unseen + 1);
        let pending = &mut state.pending[slot.index()];
        (pending.state, pending.taken) = (Grant::Granted(observation), taken);
        if state.waits_for_several() {
            self.observe_which(process, slot);
        }
        let about = self.names.object_short(from);
        self.observe_of_kind(process, about, RECEIVE << 8 | kind(observation), seen);
    }

    /// Goes on within the step if the granularity says so: grants the actor's only op without a scheduling point.
    #[inline]
    pub fn inline(&mut self) -> Option<Next> {
        let further = self.goes_on()?;
        self.go_on(further)
    }

    /// The actor's only op, if the granularity lets the step go on with it.
    #[inline]
    pub fn goes_on(&self) -> Option<Further> {
        let process = self.actor;
        if process.is_environment() || self.is_exposed(process) {
            return None;
        }
        let state = &self.processes[process.index()];
        if self.granularity == Granularity::Op || !state.is_live() || state.handles > 0 {
            return None;
        }
        let slot = state.sole()?;
        let pending = &state.pending[slot.index()];
        if pending.manner != Manner::Lazy || state.is_interrupted {
            return None;
        }
        match (self.granularity, &pending.op) {
            (Granularity::Send, Op::Receive(from)) => {
                let mailbox = &self.mailboxes[from.index()];
                let is_fifo = mailbox.delivery == Delivery::Fifo && mailbox.capacity == u32::MAX;
                let goes_on =
                    is_fifo && !self.has_many_tasks() && !mailbox.queue.is_empty() && pending.state == Grant::Waiting;
                // Where the network may do something, it is a choice.
                let is_still = || !self.may_be_overtaken(*from) && self.ready(process, pending) == 1;
                let goes_on = goes_on && !state.cancelled && (self.is_beyond_network(mailbox) || is_still());
                goes_on.then_some(Further::Receive(slot, *from))
            }
            (Granularity::Macro, Op::Send { to, .. }) if !self.commutes_with_others(*to) => None,
            (Granularity::Macro, Op::Send { .. } | Op::Yield | Op::Ready) => {
                (self.ready(process, pending) == 1).then_some(Further::Other(slot))
            }
            _ => None,
        }
    }

    /// Grants that op, unless it was seen that it has to be a step of its own.
    #[inline]
    pub fn go_on(&mut self, further: Further) -> Option<Next> {
        let process = self.actor;
        let local = self.local_of(process);
        let point = match further {
            Further::Receive(_, from) => {
                let message = self.mailboxes[from.index()].queue[0].id;
                Point::Receive(History::after(local, self.names.object_short(from), RECEIVED, Some(message)))
            }
            Further::Other(_) => Point::Op(local),
        };
        if self.names.is_apart(point) {
            return None;
        }
        self.inside = Some(point);
        self.continue_phase();
        self.touch_process(process, Kind::Inside);
        match further {
            Further::Receive(slot, from) => {
                self.steps += 1;
                self.perform_receive(process, slot, from, 0);
                Some(Next::Poll(process, slot))
            }
            Further::Other(slot) => Some(self.perform(process, slot, 0)),
        }
    }

    /// Ends the step for a process that was polled: tells the explorer whether it can go on.
    #[inline]
    pub fn settle(&mut self, process: Process) {
        if !process.is_environment() {
            #[cfg(feature = "test-hooks")]
            self.return_received(process);
            self.touch_waits(process);
            self.refresh(process);
        }
    }

    /// Takes a message for the actor, after something else is done to the mailbox; whoever waits for room is refreshed if there was none.
    #[inline]
    pub(super) fn take(&mut self, from: Object, alternative: u32, before: impl FnOnce(&mut Mailbox)) -> Option<Queued> {
        let mailbox = &mut self.mailboxes[from.index()];
        before(mailbox);
        let had_room = mailbox.has_room();
        let queued = mailbox.take(alternative)?;
        note_stale(&mut mailbox.stale, &mut self.stale_mailboxes, from);
        self.taken.push((from, queued.id));
        let is_bounded = mailbox.capacity != u32::MAX;
        if mailbox.is_waited_for() {
            self.refresh_readers(from);
            if !had_room {
                self.frees_room(from);
                self.refresh_writers(from);
            }
        }
        if is_bounded {
            self.uses(from, Aspect::Room, Use::Give);
        }
        Some(queued)
    }
}
