//! What a task does while it is polled. The [door](super) writes the op into the journal, lends the op's object to its rule,
//! and wakes the tasks that can see the change. How ops wait is the same for all rules, and is implemented here.
//!
//! A granted op that is never polled, as in an abandoned branch of a `select!`, is undone at the end of the step. As in
//! tokio, the message returns to its place and a send keeps its capacity. A send whose fault was already chosen is
//! granted again.
//!
//! An op that is ready when it is polled wins against those polled later, such as the timer of a `timeout`. An op that
//! becomes ready while the task waits races with the others, because the step that enabled it may have enabled them
//! first.
//!
//! Invariant: a granted op whose future is dropped, or kept and not polled, gives back what it took.

use super::{Next, World};
use crate::{
    ids::{Object, Process, Slot},
    world::{
        assume::Assumption,
        cell::{Cx, Probe, Waiter},
        op::{
            Answer, Budget, ClockOp, Handle, Hint, InputOp, MailboxOp, NodeOp, Op, Outcomes, OwnOp, Place, SharedOp,
            Slots, StoreOp, TaskOp, Turn,
        },
        record::{journal::Entry, views::ID, waiters::leave},
        rules::{
            clock::NEVER,
            mailbox::Mailbox,
            shared::{Kind, Shared, Wait},
            task::{Claim, Manner, Pending, Queueing, Stage},
        },
    },
};
use delay_formats::{
    coverage::LiveOnlyReason,
    hash::Fingerprint,
    limits,
    settings::{Delivery, splits::Class},
    site::Site,
};

/// In a history: a poll found its op not ready; the task is blocked; it asks for the outcome of a condition.
const MISSED: u64 = 21 << 8;
const BLOCKED: u64 = 23 << 8;
#[cfg(feature = "inputs")]
const ASKED: u64 = 25 << 8;

/// What a wait in the middle of a poll must leave as it was.
#[derive(Clone, Copy, Debug, Default)]
pub struct Resumption(Fingerprint);

/// The same of a choice on inputs, with its slot.
#[cfg(feature = "inputs")]
#[derive(Clone, Copy, Debug)]
pub struct Asked(Slot, Fingerprint, crate::world::cell::Phase);

impl World {
    /// The actor performs an op, or begins to wait for it. Reports name `site` if it waits, spawns or aborts.
    #[cfg_attr(not(debug_assertions), inline(always))]
    pub fn apply(&mut self, op: Op, site: Site) -> Answer {
        if self.ledger.recorder.journal.is_open() { self.apply_written(op, site) } else { self.dispatch(op, site) }
    }

    #[inline(never)]
    fn apply_written(&mut self, op: Op, site: Site) -> Answer {
        let written = match op {
            Op::Hint(_) => None,
            Op::Clock(op) => self.state.time(&mut self.ledger).for_journal(op).map(Op::Clock),
            op => Some(op),
        };
        let (answer, digest) = self.apply_again(&op, site);
        if let Some(op) = written {
            let waits = matches!(answer, Answer::Pending(_)) && !matches!(op, Op::Poll(_));
            self.ledger.recorder.journal.write(Entry { op, site, waits }, digest);
        }
        answer
    }

    /// Applies an op of the journal. Says too what it told the actor that other tasks had a say in, as a digest.
    #[inline(never)]
    pub(crate) fn apply_again(&mut self, op: &Op, site: Site) -> (Answer, Option<u64>) {
        self.ledger.told = None;
        let answer = self.dispatch(*op, site);
        // What a poll finds is part of its task's place.
        let news = answer.news().filter(|_| !matches!(op, Op::Poll(_)));
        (answer, self.ledger.told.map_or(news, |told| Some(told.with(news.unwrap_or(0)).short())))
    }

    #[inline(always)]
    fn dispatch(&mut self, op: Op, site: Site) -> Answer {
        let Self { state, ledger, .. } = self;
        let actor = ledger.actor();
        match op {
            Op::Mailbox(object, op) => self.apply_to_mailbox(object, op, site),
            Op::Poll(slot) => state.tasks[actor].collect(slot).unwrap_or_else(|| self.poll_again(slot)),
            Op::Point(class) => {
                let is_interrupted = state.points(ledger).reach(class);
                if ledger.assumptions.splits.is_any { is_interrupted.into() } else { Answer::Done }
            }
            Op::Shared(handle, op) => self.apply_to_shared(handle, op, site),
            Op::Own(OwnOp::Spawn) => Answer::Process(self.spawn(site)),
            Op::Own(op) => state.tasks.apply_own(op, ledger),
            Op::Task(task, TaskOp::GiveUp(slot)) => self.give_up(task, slot),
            Op::Task(task, TaskOp::TakeOver(slot)) => self.take_over(task, slot).map_or(Answer::Empty, Answer::Pending),
            Op::Task(task, TaskOp::Abort) => self.abort(task, site),
            Op::Task(_, TaskOp::Join)
            | Op::Turn(_)
            | Op::Store(..)
            | Op::Node(_, NodeOp::Crash | NodeOp::Restart | NodeOp::Link(_) | NodeOp::Down) => {
                Answer::Pending(self.wait(op, site))
            }
            Op::Task(task, op) => {
                ledger.assumptions.splits.has_threads |= op == TaskOp::MakeThread;
                state.tasks.apply(task, op, ledger)
            }
            Op::Monitor(op) => state.specifications.apply(op, ledger),
            Op::Hint(Hint::DoubtLazy) => {
                self.lazy().doubt(actor);
                Answer::Done
            }
            Op::Hint(Hint::Splits(key)) => Answer::Known(ledger.splits(key).into()),
            Op::Hint(Hint::OrdersTimers) => Answer::Known(state.time(ledger).orders_timers().into()),
            Op::Hint(Hint::ResumeDeadline) => {
                state.time(ledger).resume_deadline();
                Answer::Done
            }
            Op::Hint(Hint::TimeOfDay) => {
                state.time(ledger).need_time_of_day();
                Answer::Done
            }
            Op::Hint(hint) => Answer::Known(self.hint(hint).into()),
            Op::Clock(op) => state.time(ledger).apply(op, site),
            Op::Keep(slot) => {
                state.tasks[actor].pending[slot.index()].claim = Claim::Kept;
                Answer::Done
            }
            op => self.dispatch_rest(op),
        }
    }

    #[inline(never)]
    fn dispatch_rest(&mut self, op: Op) -> Answer {
        let Self { state, ledger, .. } = self;
        let actor = ledger.actor();
        match op {
            Op::NewMailbox(delivery, capacity, holds_one) => {
                if state.environment.plan.is_macro() && delivery == Delivery::Fifo && !holds_one {
                    (ledger.progress.has_fifo_in_macro, ledger.progress.must_stop) = (true, true);
                }
                let (object, read_set) = (ledger.next_object(), &ledger.recorder.read_set);
                state
                    .mailboxes
                    .add(object, |index| Mailbox::blank(Object::new(index), read_set))
                    .reset(delivery, capacity);
                state.mailboxes.mark_dirty(object);
                return Answer::Object(object);
            }
            Op::NewShared(blueprint) => {
                ledger.unfollowed();
                let kind = Kind::new(blueprint, &ledger.at(Place::process(actor)));
                let object = ledger.next_object();
                *state.shared.add(object, |_| Shared::blank()) = Shared { kind, ..Shared::blank() };
                state.shared.mark_dirty(object);
                return Answer::Object(object);
            }
            Op::NewBudget(faults) => return Answer::Known(state.environment.add_budget(faults, ledger)),
            Op::OpenStore(name, keeps) => {
                return Answer::Store(state.stores.open(name, keeps, state.tasks.node_of(actor), ledger));
            }
            Op::Node(root, op) => {
                if let NodeOp::Start(..) = op {
                    state.tasks[root].node = Some(root);
                }
                return state.environment.nodes.apply(root, op, &state.environment.plan, ledger);
            }
            Op::Input(op) => {
                if op == InputOp::Restrict {
                    self.hint(Hint::Inputs);
                }
                self.state.specifications.apply_to_inputs(op, &mut self.ledger);
            }
            Op::Attempt(slot, budget) => self.attempt(slot, budget),
            Op::Expire(slot) => _ = self.perform(slot, 0),
            Op::InOrder(first, then) => self.keep_order(first, then),
            Op::Interrupt => self.interrupt(),
            op => crate::bug!("{op:?} is dispatched before"),
        }
        Answer::Done
    }

    #[inline(never)]
    fn hint(&mut self, hint: Hint) -> bool {
        let Self { state, ledger, .. } = self;
        let class = || ledger.assumptions.exchanged();
        match hint {
            Hint::Splits(_) | Hint::OrdersTimers | Hint::DoubtLazy | Hint::ResumeDeadline | Hint::TimeOfDay => {
                crate::bug!("{hint:?} is dispatched before")
            }
            Hint::Need(key) => ledger.refute(Assumption::Joined(key)),
            Hint::Doubt(key) => ledger.assumptions.splits.doubt(key),
            Hint::Demand(key) => return ledger.demand(key),
            Hint::NeedEager => self.lazy().need_eager(),
            Hint::IsOverdue(shown) => return state.time(ledger).is_overdue(shown),
            Hint::IsOvertaken(slot) => return state.time(ledger).is_overtaken(slot),
            Hint::Compare(shown) => state.time(ledger).need_for(shown, Class::Deadline),
            Hint::Remains(shown) => state.time(ledger).need_for(shown, Class::Brink),
            Hint::Tie => state.time(ledger).need_for(NEVER - 1, Class::Stamp),
            Hint::Panicked => ledger.recorder.force_live(LiveOnlyReason::Panics),
            Hint::TellApart(task) if class().is_some_and(|class| ledger.names.copy_of(class, task).is_some()) => {
                ledger.refute(Assumption::Symmetric(ID));
            }
            Hint::AskInOrder(task)
                if class().is_some_and(|class| ledger.names.place_of_copy(class, task).is_some()) =>
            {
                ledger.refute(Assumption::Symmetric("try_join_next asks them in the order in which they were spawned"));
            }
            // From here on polls may be interrupted, and are executed. That changes no step.
            Hint::Threads | Hint::Inputs => {
                (ledger.assumptions.splits.is_any, state.may_interrupt) = (true, true);
                ledger.recorder.force_live(if hint == Hint::Threads {
                    LiveOnlyReason::Threads
                } else {
                    LiveOnlyReason::Inputs
                });
                ledger.unfollowed();
                if hint == Hint::Threads {
                    ledger.progress.has_threads = true;
                    ledger.recorder.accesses.refuse("threads, and what they share (delay::stdlib)");
                }
            }
            Hint::DroppedLost(written) if ledger.recorder.journal.written() > written => {
                ledger.force_live_step(LiveOnlyReason::Lost);
            }
            Hint::TellApart(_) | Hint::AskInOrder(_) | Hint::DroppedLost(_) => {}
        }
        false
    }

    #[inline(always)]
    fn apply_to_mailbox(&mut self, object: Object, op: MailboxOp, site: Site) -> Answer {
        let Self { state, ledger, .. } = self;
        match op {
            MailboxOp::Receive if ledger.recorder.is_idle => {
                let slot = state.fast_path(ledger).wait(object, site);
                Answer::Pending(slot.unwrap_or_else(|| self.wait(Op::Mailbox(object, op), site)))
            }
            MailboxOp::Receive | MailboxOp::Send(_) | MailboxOp::Reserve | MailboxOp::Closed => {
                let slot = state.tasks[ledger.actor()].insert(Op::Mailbox(object, op), site);
                state.mailboxes[object].begin_wait(&op, &mut ledger.at(Place::object(object)));
                if matches!(op, MailboxOp::Send(_)) && ledger.recorder.is_idle && !state.environment.is_hostile() {
                    state.fast_path(ledger).waits_to_send(object);
                }
                Answer::Pending(slot)
            }
            MailboxOp::TrySend(content) => {
                let is_calm =
                    ledger.recorder.is_idle && !state.environment.is_hostile() && !state.environment.nodes.is_crashing;
                let Some((message, must_wake)) =
                    is_calm.then(|| state.fast_path(ledger).send(object, content)).flatten()
                else {
                    return self.apply_to_rule(object, op);
                };
                self.wake().after_fast_send(object, must_wake);
                Answer::Sent(message)
            }
            MailboxOp::AddSender => {
                state.mailboxes[object].senders.add(&mut ledger.at(Place::object(object)));
                Answer::Done
            }
            op => self.apply_to_rule(object, op),
        }
    }

    #[inline(never)]
    fn apply_to_rule(&mut self, object: Object, op: MailboxOp) -> Answer {
        match op {
            MailboxOp::Bind => return self.links().bind(object).into(),
            MailboxOp::WatchConnection(to) => self.links().watch(object, to),
            MailboxOp::ForgetConnection => self.links().close(object),
            op => return self.wake().on_mailbox(object, |mailbox, around, cx| mailbox.apply(op, around, cx)),
        }
        Answer::Done
    }

    #[inline(never)]
    fn apply_to_shared(&mut self, handle: Handle, op: SharedOp, site: Site) -> Answer {
        if handle.ticket().is_some_and(|ticket| self.ledger.is_of_forgotten_origin(ticket)) {
            self.ledger.force_live_step(LiveOnlyReason::Handles);
        }
        if op.waits().is_some() {
            return Answer::Pending(self.wait(Op::Shared(handle, op), site));
        }
        self.on_shared(handle, op, None, |rule, cx| {
            let answer = rule.apply(op, cx);
            if let Some(news) = answer.news().filter(|_| !cx.has_observed) {
                cx.see_number(news);
            }
            answer
        })
    }

    /// Lends a shared object to its rule, then wakes the tasks that can tell.
    #[inline]
    pub(super) fn on_shared<R>(
        &mut self,
        handle: Handle,
        op: SharedOp,
        waiter: Option<Waiter>,
        f: impl FnOnce(&mut Kind, &mut Cx<'_>) -> R,
    ) -> R {
        let (hands_over, is_public) = op.traits();
        let cx = &mut self.ledger.on(handle, waiter, is_public);
        let (result, effects) = (f(&mut self.state.shared[handle.object].kind, cx), cx.effects);
        self.wake().after_shared(handle.object, effects, hands_over);
        result
    }

    /// The actor begins to wait for an op.
    #[inline(never)]
    fn wait(&mut self, op: Op, site: Site) -> Slot {
        let Self { state, ledger, .. } = self;
        let actor = ledger.actor();
        let slot = state.tasks[actor].insert(op, site);
        match op {
            Op::Mailbox(object, op) => state.mailboxes[object].begin_wait(&op, &mut ledger.at(Place::object(object))),
            Op::Shared(handle, shared) => {
                state.shared[handle.object].waiters.push(actor);
                if shared.waits() == Some(Wait::Condition) {
                    self.probe(&op, Probe::Wanted);
                }
            }
            Op::Task(child, _) => state.tasks[child].joiners.push(actor),
            Op::Node(root, NodeOp::Down) => state.environment.nodes[root].watchers.push(actor),
            Op::Turn(Turn::Choose(outcomes)) => {
                if let Some(mover) = ledger.phase.mover {
                    // Movers and choices could go round for ever after a checkpoint, and no other task would get a turn.
                    if ledger.histories[actor].has_forgotten {
                        ledger.refute(Assumption::Mover(mover));
                    } else {
                        ledger.assumptions.link(mover, state.tasks[actor].mover_at(site));
                    }
                }
                if state.tasks.choosing.iter().any(|(other, ..)| *other == actor) {
                    (ledger.progress.has_two_choices, ledger.progress.must_stop) = (true, true);
                }
                let is_committed = ledger.phase.is_committed || ledger.inside.is_some();
                state.tasks.choosing.push((actor, slot, Outcomes { is_committed, ..outcomes }));
            }
            _ => {}
        }
        slot
    }

    /// Reports the cells that the readiness of an op of the actor depends on.
    pub(super) fn probe(&mut self, op: &Op, why: Probe) {
        let place = match *op {
            Op::Task(child, _) => Place::process(child),
            _ => match op.object() {
                Some(object) => Place::object(object),
                None => return,
            },
        };
        let (_, look) = self.state.look_at(self.actor(), op);
        self.ledger.at(place).probe(look, why);
    }

    /// Polls an op that is not granted: one that was set aside goes on where it was.
    #[inline(never)]
    fn poll_again(&mut self, slot: Slot) -> Answer {
        let actor = self.actor();
        let task = &mut self.state.tasks[actor];
        let pending = &mut task.pending[slot.index()];
        match (pending.stage, pending.op) {
            (Stage::Dormant, Op::Mailbox(object, op)) => {
                pending.stage = Stage::Waiting;
                self.state.mailboxes[object].line(&op).push(actor);
            }
            (Stage::Dormant, Op::Shared(handle, _)) => {
                pending.stage = Stage::Waiting;
                self.state.shared[handle.object].waiters.push(actor);
            }
            (Stage::Held, Op::Mailbox(to, MailboxOp::Send(letter))) => {
                (pending.stage, task.in_use) = (Stage::Free, task.in_use - 1);
                return self.wake().on_mailbox(to, |mailbox, around, cx| {
                    mailbox.queue.spend(cx);
                    mailbox.deliver(actor, letter, around, cx)
                });
            }
            _ => {}
        }
        Answer::Pending(slot)
    }

    /// A poll has returned. A future that was granted and not polled is kept somewhere: as in tokio it has been woken and holds its place,
    /// so a message stays in its mailbox, and a send has its room.
    #[inline]
    pub(crate) fn set_aside(&mut self, task: Process) {
        let state = &self.state.tasks[task];
        if !state.is_interrupted && (state.unseen > 0 || self.ledger.phase.missed.is_some()) {
            self.set_aside_unseen(task);
        }
    }

    #[cold]
    fn set_aside_unseen(&mut self, task: Process) {
        // If all it waits for is the op that it has just missed, "waited, then took" is "took".
        if let (Some((before, after)), Some(slot)) = (self.ledger.phase.missed.take(), self.state.tasks[task].sole())
            && self.state.tasks[task].pending[slot.index()].manner == Manner::Eager
        {
            self.state.tasks[task].pending[slot.index()].manner = Manner::Lone;
            if self.ledger.local(task) == after {
                self.ledger.histories[task].local = before;
            }
        }
        for slot in self.state.tasks[task].slots() {
            let was = self.state.tasks[task].pending[slot.index()];
            let Stage::Granted(answer) = was.stage else { continue };
            let stage = match (was.op, answer) {
                (Op::Mailbox(_, MailboxOp::Receive), Answer::Received(_)) => Stage::Dormant,
                (Op::Shared(_, op), _)
                    if matches!(op.waits(), Some(Wait::Condition | Wait::Announced | Wait::News)) =>
                {
                    Stage::Dormant
                }
                // The message's fate is decided when the message is really sent.
                (Op::Mailbox(to, MailboxOp::Send(_)), _)
                    if self.state.mailboxes[to].decides_at_send(&self.state.environment) =>
                {
                    Stage::Dormant
                }
                (Op::Mailbox(to, MailboxOp::Send(_)), Answer::Sent(_)) => {
                    self.state.mailboxes[to].queue.amend(&mut self.ledger.at(Place::object(to))).reserved += 1;
                    Stage::Held
                }
                _ => continue,
            };
            let state = &mut self.state.tasks[task];
            (state.pending[slot.index()].stage, state.pending[slot.index()].taken, state.unseen) =
                (stage, None, state.unseen - 1);
            self.withdraw(task, slot, &was);
        }
    }

    /// The future of an op was dropped.
    #[inline(never)]
    fn give_up(&mut self, task: Process, slot: Slot) -> Answer {
        let is_own = task == self.actor();
        if !is_own {
            self.ledger.force_live_step(LiveOnlyReason::Drops);
            self.state.tasks[task].aborted.take_away(&mut self.ledger.at(Place::process(task)));
        }
        let state = &mut self.state.tasks[task];
        let Some(pending) = state.pending.get_mut(slot.index()).filter(|pending| pending.is_in_use()) else {
            return Answer::Done;
        };
        let was = *pending;
        (pending.stage, pending.taken, pending.behind) = (Stage::Free, None, 0);
        (state.fast_path, state.in_use) = (None, state.in_use - 1);
        state.unseen -= u32::from(matches!(was.stage, Stage::Granted(_)));
        self.ledger.end_wait(was.waiter(task, slot), false);
        match (was.stage, was.op) {
            // Each round of a `select!` gives up its timers.
            (Stage::Waiting, Op::Clock(ClockOp::Sleep(at))) => self.state.time(&mut self.ledger).remove(task, slot, at),
            _ => self.withdraw(task, slot, &was),
        }
        if !is_own && self.state.tasks[task].is_live() {
            self.wake().task(task);
        }
        Answer::Done
    }

    /// Undoes what an op has done so far. The rest takes effect only once it is polled, or is given back by its handle.
    pub(super) fn withdraw(&mut self, task: Process, slot: Slot, was: &Pending) {
        let Self { state, ledger, .. } = self;
        match (was.stage, was.op) {
            (Stage::Waiting, Op::Clock(ClockOp::Sleep(deadline))) => state.time(ledger).remove(task, slot, deadline),
            (Stage::Waiting | Stage::Granted(Answer::Done), Op::Shared(handle, op)) => {
                if was.is_waiting() {
                    leave(&mut state.shared[handle.object].waiters, task);
                }
                if op.waits() == Some(Wait::Queue) && (!was.is_waiting() || was.queueing != Queueing::No) {
                    self.on_shared(handle, op, Some(was.waiter(task, slot)), |rule, cx| {
                        rule.cancel(op, !was.is_waiting(), cx);
                    });
                }
            }
            (Stage::Waiting, Op::Mailbox(object, op)) => {
                state.mailboxes[object].line(&op).forget(task);
                self.leave_backlog(task, was);
            }
            (Stage::Waiting, Op::Task(child, _)) => _ = leave(&mut state.tasks[child].joiners, task),
            (Stage::Waiting, Op::Node(root, NodeOp::Down)) => {
                _ = leave(&mut state.environment.nodes[root].watchers, task);
            }
            (Stage::Waiting, Op::Turn(Turn::Choose(_))) => {
                state.tasks.choosing.retain(|choice| (choice.0, choice.1) != (task, slot));
            }
            (Stage::Granted(Answer::Received(_)), Op::Mailbox(from, _)) => {
                self.wake().on_mailbox(from, |mailbox, _, cx| {
                    was.taken.map(|queued| mailbox.queue.amend(cx).put_back(queued))
                });
            }
            (Stage::Granted(Answer::Sent(message)), Op::Mailbox(to, _)) => {
                self.wake().on_mailbox(to, |mailbox, around, cx| {
                    mailbox.queue.amend(cx).messages.retain(|queued| queued.message != message);
                    around.environment.transit.retain(|_, queued| queued.message != message);
                });
            }
            (Stage::Granted(Answer::Sent(message)), Op::Store(store, StoreOp::Write(_))) => {
                state.stores[store].unwrite(message, ledger);
            }
            (Stage::Granted(Answer::Done), Op::Mailbox(to, MailboxOp::Reserve)) | (Stage::Held, Op::Mailbox(to, _)) => {
                self.wake().on_mailbox(to, |mailbox, _, cx| mailbox.release(cx));
            }
            _ => {}
        }
    }

    /// An op that may stand in a backlog is performed, or given up.
    #[inline]
    pub(super) fn leave_backlog(&mut self, task: Process, pending: &Pending) {
        if pending.manner != Manner::Lazy
            && let Some((to, place)) = self.state.place_in_backlog(task, pending)
        {
            self.wake().on_mailbox(to, |mailbox, _, cx| mailbox.queue.leave_backlog(place, cx));
        }
    }

    /// Whether an op has a place in a queue that only dropping its future gives up, as in tokio. A node starts again with no ops.
    pub(super) fn holds_place(&self, task: Process, pending: &Pending) -> bool {
        let is_queued = || pending.queueing != Queueing::No || self.state.place_in_backlog(task, pending).is_some();
        pending.is_waiting() && self.task(task).node.is_none() && is_queued()
    }

    /// The actor polls a future that another task has polled. Returns its new slot, or none if it has to ask anew.
    fn take_over(&mut self, from: Process, slot: Slot) -> Option<Slot> {
        let (actor, was) = (self.actor(), *self.task(from).pending.get(slot.index())?);
        let new = self.holds_place(from, &was).then(|| self.wait(was.op, was.site));
        if let Some(new) = new {
            let pending = &mut self.state.tasks[actor].pending[new.index()];
            (pending.manner, pending.queueing) =
                (if was.manner == Manner::Lazy { Manner::Lazy } else { Manner::Eager }, was.queueing);
            let waiter = pending.waiter(actor, new);
            if let Some((to, place)) = self.state.place_in_backlog(from, &was) {
                self.wake().on_mailbox(to, |mailbox, _, cx| mailbox.queue.rename(place, waiter, cx));
            } else if let Op::Shared(handle, op) = was.op {
                self.on_shared(handle, op, Some(waiter), |rule, cx| rule.take_over(was.waiter(from, slot), cx));
            }
        } else {
            self.lazy().need_place(&was);
        }
        // No queue has it under its old name.
        self.give_up(from, slot);
        new
    }

    /// The actor polls an eager future. If its op is ready, it is granted.
    fn attempt(&mut self, slot: Slot, budget: Budget) {
        let actor = self.actor();
        self.ledger.leave_inside();
        let state = &mut self.state.tasks[actor];
        let is_lone = state.in_use == 1 && state.pending[slot.index()].manner == Manner::Lazy;
        (state.fast_path, state.pending[slot.index()].manner) = (None, Manner::Eager);
        let pending = state.pending[slot.index()];
        if state.unseen > 0 {
            // The op of a lazy future that is polled later has happened already.
            self.lazy().need_eager();
        }
        self.probe(&pending.op, Probe::Polled);
        self.ledger.commit();
        self.ledger.phase.attempts += u32::from(budget != Budget::Unconstrained);
        let is_spent = budget == Budget::Spent;
        let has_budget = (budget == Budget::Unconstrained || self.ledger.phase.attempts <= limits::POLL_BUDGET)
            && !self.state.environment.nodes.is_crashing;
        // A drain may run in the middle of an aborted task's destructors, which a join waits for.
        let is_early = self.ledger.is_draining && matches!(pending.op, Op::Task(..));
        let is_ready = has_budget && !is_spent && !is_early && self.state.ready_eager(actor, &pending) > 0;
        if !is_ready || self.perform(slot, 0) == Next::Stay(actor) {
            let before = self.ledger.local(actor);
            self.ledger.observe(actor, 0, MISSED, None);
            if let Some(to) = pending
                .op
                .needs_room()
                .filter(|_| has_budget && !is_spent && self.state.place_in_backlog(actor, &pending).is_none())
            {
                self.ledger.unfollowed();
                self.wake().on_mailbox(to, |mailbox, _, cx| mailbox.queue.occupy(cx).push((actor, pending.mark())));
            }
            if has_budget {
                self.ledger.phase.missed = is_lone.then(|| (before, self.ledger.local(actor)));
            }
        }
        self.ledger.tell(self.ledger.local(actor));
    }

    /// What is ready when it is polled ends a wait there and then: a `timeout` polls what it limits before its clock, and `select!` with
    /// `biased;` its branches in order. So an op keeps which others are ahead of it, until they are no longer ready. What gets ready
    /// while the task waits races with the rest, as on a real machine.
    fn keep_order(&mut self, first: Slots, then: Slots) {
        self.state.time(&mut self.ledger).order_timers(first, then);
        // One of the others may have got the slot of one that is over.
        let (actor, first) = (self.actor(), first & !then);
        let is_local =
            |world: &Self, slot: Slot| world.task(actor).op_in(slot).is_some_and(|op| world.state.is_local(&op));
        for slot in Slot::each(then) {
            if is_local(self, slot) && Slot::each(first).any(|slot| is_local(self, slot)) {
                self.state.tasks[actor].pending[slot.index()].claim = Claim::Outranked;
            }
        }
        let ahead = if first == 0 { 0 } else { self.state.ready_at_once(actor, first) };
        if ahead == 0 {
            return;
        }
        self.ledger.recorder.accesses.refuse("a timeout or biased select! around a future that is already ready");
        self.state.tasks.totals.has_order = true;
        for slot in Slot::each(ahead) {
            // Had it become ready later, the others could have won.
            self.probe(&{ self.task(actor).pending[slot.index()].op }, Probe::Ahead);
        }
        for (pending, slot) in self.state.tasks[actor].pending.iter_mut().zip(0..) {
            pending.behind |= if then & Slot(slot).bit() == 0 { 0 } else { ahead };
        }
        self.ledger.histories.mark_dirty(actor);
    }

    fn interrupt(&mut self) {
        self.ledger.leave_inside();
        self.state.tasks[self.ledger.actor()].is_interrupted = true;
    }

    /// Interrupts the actor in the middle of a poll until one of these ops is granted. Such a program is always executed live.
    pub fn block(&mut self, ops: &[Op], site: Site) -> Resumption {
        let actor = self.actor();
        // Others move before it looks at what its futures were granted.
        self.ledger.commit();
        self.set_aside(actor);
        for op in ops {
            let slot = self.apply_again(op, site).0.slot();
            let state = &mut self.state.tasks[actor];
            state.pending[slot.index()].manner = Manner::Blocking;
            if let Some(deadline) = state.pending[slot.index()].op.deadline().filter(|_| state.is_aborted()) {
                self.state.time(&mut self.ledger).set(slot, deadline);
            }
        }
        self.interrupt();
        self.hold_runtime(true);
        let before = Resumption(self.ledger.local(actor));
        self.ledger.observe(actor, 0, BLOCKED, None);
        before
    }

    /// The same, or until an op of one of its futures is.
    pub fn park(&mut self, ops: &[Op], site: Site) -> Resumption {
        let before = self.block(ops, site);
        self.state.tasks[self.ledger.actor()].flags.is_parked = true;
        before
    }

    /// Where each runtime has one thread, a task that blocks keeps the others of its node from running.
    fn hold_runtime(&mut self, is_held: bool) {
        let actor = self.actor();
        // Asked as a split, so that a trace says it.
        if self.task(actor).is_thread() || is_held && !self.ledger.splits(Class::Pinned.key()) {
            return;
        }
        self.ledger.recorder.wake();
        for task in self.state.tasks.present().to_vec() {
            let state = self.task(task);
            if task != actor
                && state.flags.is_held != is_held
                && state.is_live()
                && !state.is_thread()
                && state.node == self.task(actor).node
            {
                self.state.tasks[task].flags.is_held = is_held;
                self.wake().task(task);
            }
        }
    }

    /// The actor goes on, and its history does not say that it had to wait for an object. Returns the op that was granted; none if it was
    /// an explicit choice of one of its futures.
    pub fn unblock(&mut self, Resumption(before): Resumption) -> Option<Op> {
        let (actor, mut granted) = (self.actor(), None);
        let state = &mut self.state.tasks[actor];
        (state.is_interrupted, state.flags.is_parked) = (false, false);
        self.hold_runtime(false);
        for slot in self.task(actor).slots() {
            let pending = self.task(actor).pending[slot.index()];
            if pending.is_blocking() {
                granted = self.state.tasks[actor].collect(slot).map(|_| pending.op).or(granted);
                self.give_up(actor, slot);
                self.state.tasks[actor].pending[slot.index()].manner = Manner::Lazy;
            }
        }
        if matches!(granted, Some(Op::Shared(..))) {
            self.ledger.own_history().local = before;
        }
        granted
    }

    /// Interrupts the actor until the search has chosen an outcome of a condition on inputs, if that is possible.
    #[cfg(feature = "inputs")]
    pub(crate) fn ask(&mut self, condition: Fingerprint, site: Site) -> Option<Asked> {
        let (local, phase) = (self.ledger.local(self.actor()), self.ledger.phase);
        let slot = self
            .state
            .tasks
            .may_interrupt(&self.ledger)
            .then(|| self.wait(Op::Turn(Turn::Choose(Outcomes::new(2, false))), site))?;
        self.interrupt();
        self.ledger.observe(self.actor(), 0, ASKED, Some(condition));
        Some(Asked(slot, local, phase))
    }

    /// The alternative that was chosen; none if the poll is drained. The actor's history does not say that it was a choice.
    #[cfg(feature = "inputs")]
    pub(crate) fn answer(&mut self, Asked(slot, local, phase): Asked) -> Option<u64> {
        let answer = self.state.tasks[self.ledger.actor()].collect(slot);
        self.give_up(self.actor(), slot);
        (self.ledger.own_history().local, self.ledger.phase) = (local, phase);
        answer.map(Answer::number)
    }
}
