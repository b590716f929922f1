//! A *leaf* is the future of an awaited op. This file has what all leaves share: register with the World, wait for the grant, and
//! give back what was granted when dropped.

use super::handle;
use crate::{
    ids::{Process, Slot},
    live::task::{
        context::{Context, Left},
        point,
    },
    world::op::{Answer, Budget, Hint, Op, Outcomes, TaskOp},
};
use delay_formats::{
    limits,
    settings::splits::{Class, Origin},
    site::Site,
};
use std::task::{self, Poll, Waker};

/// An awaited op, from its first poll on.
#[derive(Debug)]
pub struct Leaf {
    execution: u64,
    site: Site,
    state: State,
    /// A poll takes what is ready: it is eager, as in tokio.
    is_eager: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    New,
    Waiting(Process, Slot),
    Done,
}

impl Leaf {
    pub fn new(execution: u64, site: Site) -> Self {
        Self { execution, site, state: State::New, is_eager: false }
    }

    #[inline]
    pub fn site(&self) -> Site {
        self.site
    }

    #[inline]
    pub fn is_new(&self) -> bool {
        self.state == State::New
    }

    pub fn is_done(&self) -> bool {
        self.state == State::Done
    }

    /// Whether its next poll is ready.
    pub fn is_granted(&self) -> bool {
        let State::Waiting(process, slot) = self.state else { return false };
        handle::within(self.execution, |context| !context.world.task(process).awaits(slot))
    }

    /// Asks for `op` at the first poll; ready once it was granted, with what `then` makes of the observation.
    #[inline]
    pub fn poll_with<R>(
        &mut self,
        cx: &task::Context<'_>,
        op: impl Fn() -> Op,
        then: impl FnOnce(&mut Context, Answer) -> R,
    ) -> Poll<R> {
        if self.is_new() && handle::within(self.execution, |context| self.begin_plainly(context, cx, &op)) {
            return Poll::Pending;
        }
        let had_slot = handle::within(self.execution, |context| self.is_of_actor(context));
        let is_attempted = if had_slot && !self.is_eager {
            false
        } else {
            match self.prepare(cx, op()) {
                Some(is_attempted) => is_attempted,
                None => return Poll::Pending,
            }
        };
        handle::within(self.execution, |context| {
            let Some(seen) = self.look(context) else {
                // A slot that it has only just got may have been asked for by a future that is gone.
                if had_slot && self.is_polled_twice(context) {
                    context.hint(Hint::NeedEager);
                }
                self.pend(context, cx, Left::Waiting);
                return Poll::Pending;
            };
            context.polling.grants += u32::from(!is_attempted);
            context.polling.spend();
            Poll::Ready(then(context, seen))
        })
    }

    #[inline]
    fn is_of_actor(&self, context: &Context) -> bool {
        matches!(self.state, State::Waiting(process, _) if process == context.world.actor())
    }

    /// Whether this poll of its task has asked for its slot already, and has left a future untried: the task looks, and does not wait.
    #[inline]
    fn is_polled_twice(&self, context: &Context) -> bool {
        context.polling.left == Left::Untried
            && matches!(self.state, State::Waiting(_, slot) if context.polling.asked & slot.bit() != 0)
    }

    /// The first poll, if nothing can be eager and nothing is surveyed.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "which op it is, is known where it is called")]
    fn begin_plainly(&mut self, context: &mut Context, cx: &task::Context<'_>, op: impl Fn() -> Op) -> bool {
        let is_plain = !context.world.ledger.assumptions.splits.may_split(Class::Poll)
            && !context.world.ledger.assumptions.splits.may_split(Class::Expire)
            && context.survey.is_none();
        if is_plain {
            self.wait_lazily(context, cx, op());
        }
        is_plain
    }

    #[inline(always)]
    #[expect(clippy::inline_always, reason = "which op it is, is known where it is called")]
    fn wait_lazily(&mut self, context: &mut Context, cx: &task::Context<'_>, op: Op) {
        let left = if context.world.state.is_local(&op) { Left::Untried } else { Left::Waiting };
        self.state = State::Waiting(context.world.actor(), context.world.apply(op, self.site).slot());
        self.pend(context, cx, left);
    }

    /// Any other first poll, and each of an eager future. Says whether the op was attempted; none if it waits lazily now.
    #[inline(never)]
    fn prepare(&mut self, cx: &task::Context<'_>, op: Op) -> Option<bool> {
        let is_attempted = handle::within(self.execution, |context| {
            match self.state {
                State::Waiting(_, slot) if self.is_of_actor(context) => {
                    // One that was set aside waits again.
                    let awaits = context.world.task(context.world.actor()).awaits(slot);
                    return Some(awaits && matches!(context.apply(Op::Poll(slot)), Answer::Pending(_)));
                }
                // The future was moved to another task, which waits from here on.
                State::Waiting(process, slot) => {
                    context.wakers.spent.extend(take_waker(&mut context.wakers.of_leaves, process, slot));
                    if let Answer::Pending(slot) = context.apply(Op::Task(process, TaskOp::TakeOver(slot))) {
                        self.state = State::Waiting(context.world.actor(), slot);
                        return Some(self.is_eager);
                    }
                }
                State::New => {}
                State::Done => panic!("a future of delay was polled after it had completed"),
            }
            if context.survey.is_some() {
                context.survey_poll(op, self.site);
            }
            let class = if op.deadline().is_some() {
                Some(Class::Expire)
            } else {
                context.world.state.is_local(&op).then_some(Class::Poll)
            };
            (self.state, self.is_eager) =
                (State::New, class.is_some_and(|class| context.world.ledger.splits(class.at(Origin::of(self.site)))));
            if !self.is_eager {
                self.wait_lazily(context, cx, op);
            }
            self.is_eager.then_some(true)
        })?;
        if is_attempted {
            self.attempt(self.is_new().then_some(op));
        }
        Some(is_attempted)
    }

    fn attempt(&mut self, unasked: Option<Op>) {
        if let Some(timer @ Op::Clock(_)) = unasked {
            let has_run_out = point::choose(Outcomes::new(2, false), self.site) == Some(1);
            return handle::within(self.execution, |Context { world, .. }| {
                let slot = world.apply(timer, self.site).slot();
                (self.state, self.is_eager) = (State::Waiting(world.actor(), slot), false);
                if has_run_out {
                    world.apply(Op::Expire(slot), self.site);
                }
            });
        }
        let _op = point::op(Class::Attempt);
        handle::within(self.execution, |Context { world, polling, .. }| {
            let is_exempt = polling.is_in_place || world.task(world.actor()).is_thread();
            let budget = match polling.spent {
                _ if polling.is_unconstrained => Budget::Unconstrained,
                limits::POLL_BUDGET.. if !is_exempt => Budget::Spent,
                _ => Budget::Left,
            };
            if let Some(op) = unasked {
                self.state = State::Waiting(world.actor(), world.apply(op, self.site).slot());
            }
            if let State::Waiting(_, slot) = self.state {
                world.apply(Op::Attempt(slot, budget), self.site);
            }
        });
    }

    /// What it was granted, if anything: then it is done.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "once for every op")]
    fn look(&mut self, context: &mut Context) -> Option<Answer> {
        let State::Waiting(process, slot) = self.state else { return None };
        let seen = Some(context.apply(Op::Poll(slot))).filter(|answer| !matches!(answer, Answer::Pending(_)))?;
        self.state = State::Done;
        if !context.wakers.of_leaves.is_empty() {
            // The future may be ready without having been woken, and another future may get its slot.
            context.wakers.spent.extend(take_waker(&mut context.wakers.of_leaves, process, slot));
        }
        if context.polling.left != Left::Nothing {
            context.polls_beside();
        }
        Some(seen)
    }

    /// Notes that the future's poll returns `Pending`.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "once for every op")]
    fn pend(&self, context: &mut Context, cx: &task::Context<'_>, left: Left) {
        let State::Waiting(process, slot) = self.state else { return };
        if context.polling.left != Left::Nothing {
            context.polls_beside();
        }
        context.polling.left = context.polling.left.max(left);
        // With a waker that wakes nothing, its task looks, and does not wait.
        if cx.waker().data().is_null() {
            context.hint(Hint::NeedEager);
        }
        context.polling.asked |= slot.bit();
        remember_waker(context, process, slot, cx);
    }

    /// Has a timer that is pending fire, if a later one of its task has. Returns whether it did.
    pub fn expires(&self, context: &mut Context) -> bool {
        let State::Waiting(_, slot) = self.state else { return false };
        let is_overtaken = !context.polling.is_shuffled && context.hint(Hint::IsOvertaken(slot));
        if is_overtaken {
            context.apply(Op::Expire(slot));
        }
        is_overtaken
    }

    /// Keeps the future's timer running after the future is dropped.
    pub fn keep(&self, context: &mut Context) {
        if let State::Waiting(_, slot) = self.state {
            context.apply(Op::Keep(slot));
        }
    }

    /// Whether its op is performed in the middle of a poll.
    #[inline]
    pub fn is_eager(&self) -> bool {
        self.is_eager
    }
}

pub(crate) fn take_waker(wakers: &mut Vec<(Process, Slot, Waker)>, process: Process, slot: Slot) -> Option<Waker> {
    let at = wakers.iter().position(|(p, s, _)| (*p, *s) == (process, slot))?;
    Some(wakers.swap_remove(at).2)
}

/// A leaf polled by a combinator has another waker than its process: the process is polled again only if that one wakes it.
#[inline(always)]
#[expect(clippy::inline_always, reason = "a comparison, and nearly always nothing more")]
fn remember_waker(context: &mut Context, process: Process, slot: Slot, cx: &task::Context<'_>) {
    if !context.wakers.own[process.index()].will_wake(cx.waker()) {
        keep_waker(context, process, slot, cx.waker().clone());
    } else if !context.wakers.of_leaves.is_empty() {
        context.wakers.spent.extend(take_waker(&mut context.wakers.of_leaves, process, slot));
    }
}

fn keep_waker(context: &mut Context, process: Process, slot: Slot, waker: Waker) {
    match context.wakers.of_leaves.iter_mut().find(|(p, s, _)| (*p, *s) == (process, slot)) {
        Some(known) if known.2.will_wake(&waker) => {}
        Some(known) => context.wakers.spent.push(std::mem::replace(&mut known.2, waker)),
        None => context.wakers.of_leaves.push((process, slot, waker)),
    }
}

impl Drop for Leaf {
    #[inline]
    fn drop(&mut self) {
        if let State::Waiting(process, slot) = self.state {
            give_up(self.execution, process, slot);
        }
    }
}

/// An op is waited for no more.
fn give_up(execution: u64, process: Process, slot: Slot) {
    let release = |context: &mut Context| {
        context.apply(Op::Task(process, TaskOp::GiveUp(slot)));
        take_waker(&mut context.wakers.of_leaves, process, slot)
    };
    let released = handle::within_if(execution, |context| {
        if context.polling.has_points {
            context.acts();
        }
        if context.recorder.is_some() {
            context.drop_waker(process, slot);
        }
        (!context.world.task(process).may_be_queued(slot)).then(|| release(context))
    });
    let (_op, waker) = match released {
        // Others can tell that it leaves its queue.
        Some(None) => (Some(point::op(Class::Release)), handle::within_if(execution, release).flatten()),
        released => (None, released.flatten().flatten()),
    };
    // Dropped outside the borrow: a waker's destructor is the user's code.
    drop(waker);
}
