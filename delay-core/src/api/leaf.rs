//! The part every awaited op's future shares: register with the World, wait for the grant, give back when dropped.

use super::backend;
use crate::{
    api::point::{self, Class},
    ids::{Process, Slot},
    live::context::{Context, Left},
    world::{
        op::{Observation, Op, Outcomes, Site},
        split::Origin,
    },
};
use std::task::{self, Poll, Waker};

/// An awaited op, from its first poll on.
#[derive(Debug)]
pub(crate) struct Leaf {
    execution: u64,
    site: Site,
    state: State,
    /// A poll takes what is ready: see `world/split/eager.rs`.
    is_eager: bool,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum State {
    New,
    Waiting(Process, Slot),
    Done,
}

impl Leaf {
    pub(crate) fn new(execution: u64, site: Site) -> Self {
        Self { execution, site, state: State::New, is_eager: false }
    }

    #[inline]
    pub(crate) fn site(&self) -> Site {
        self.site
    }

    #[inline]
    pub(crate) fn is_new(&self) -> bool {
        self.state == State::New
    }

    pub(crate) fn is_done(&self) -> bool {
        self.state == State::Done
    }

    /// Asks for `op` at the first poll; ready once it was granted, with what `then` makes of the observation.
    #[inline]
    pub(crate) fn poll_with<R>(
        &mut self,
        cx: &task::Context<'_>,
        op: impl FnOnce() -> Op,
        then: impl FnOnce(&mut Context, Observation) -> R,
    ) -> Poll<R> {
        let mut then = Some(then);
        let mut look = |leaf: &mut Self, context: &mut Context| {
            let seen = leaf.look(context)?;
            Some(then.take()?(context, seen))
        };
        // The op that an eager future has yet to register.
        let mut unasked = None;
        let output = backend::within(self.execution, |context| {
            if !matches!(self.state, State::Waiting(process, _) if process == context.world.actor()) {
                unasked = self.begin(context, cx, op());
                return None;
            }
            let output = look(self, context);
            if output.is_some() {
                context.polling.grants += 1;
            } else if !self.is_eager {
                self.pend(context, cx, Left::Waiting);
            }
            output
        });
        if output.is_some() || !self.is_eager {
            return output.map_or(Poll::Pending, Poll::Ready);
        }
        self.attempt(unasked);
        backend::within(self.execution, |context| {
            let output = look(self, context);
            if output.is_none() {
                self.pend(context, cx, Left::Waiting);
            }
            output.map_or(Poll::Pending, Poll::Ready)
        })
    }

    /// The actor polls it for the first time. Gives the op back if it is to be attempted.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "which op it is, is known where it is called")]
    fn begin(&mut self, context: &mut Context, cx: &task::Context<'_>, op: Op) -> Option<Op> {
        match self.state {
            State::New => {}
            // It was moved to another task, which waits from here on.
            State::Waiting(process, slot) => {
                context.world.cancel(process, slot);
                self.state = State::New;
            }
            State::Done => panic!("a future of delay was polled after it had completed"),
        }
        if context.survey.is_some() {
            context.survey_poll(op, self.site);
        }
        let is_local = context.world.is_local(&op);
        let class = if matches!(op, Op::Sleep(_)) { Some(Class::Expire) } else { is_local.then_some(Class::Poll) };
        self.is_eager = context.world.has_splits()
            && class.is_some_and(|class| context.world.splits(class.at(Origin::of(self.site))));
        if self.is_eager {
            return Some(op);
        }
        self.state = State::Waiting(context.world.actor(), context.world.wait(op, self.site));
        self.pend(context, cx, if is_local { Left::Untried } else { Left::Waiting });
        None
    }

    #[inline(never)]
    fn attempt(&mut self, unasked: Option<Op>) {
        if let Some(timer @ Op::Sleep(_)) = unasked {
            let has_run_out = point::choose(Outcomes::new(2, false), self.site) == Some(1);
            return backend::within(self.execution, |Context { world, .. }| {
                let slot = world.wait(timer, self.site);
                (self.state, self.is_eager) = (State::Waiting(world.actor(), slot), false);
                if has_run_out {
                    world.expire(slot);
                }
            });
        }
        let _op = point::op(Class::Attempt);
        backend::within(self.execution, |Context { world, .. }| {
            if let Some(op) = unasked {
                self.state = State::Waiting(world.actor(), world.wait(op, self.site));
            }
            if let State::Waiting(_, slot) = self.state {
                world.attempt(slot);
            }
        });
    }

    /// What it was granted, if anything: then it is done.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "once for every op")]
    fn look(&mut self, context: &mut Context) -> Option<Observation> {
        let State::Waiting(process, slot) = self.state else { return None };
        let seen = context.world.look_at(process, slot)?;
        self.state = State::Done;
        if self.is_eager {
            // It may be ready without having been woken, and another future may get its slot.
            context.spent_wakers.extend(take_waker(&mut context.leaf_wakers, process, slot));
        }
        if context.polling.left != Left::Nothing {
            context.world.doubt_lazy(process);
        }
        Some(seen)
    }

    /// Its poll returns pending.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "once for every op")]
    fn pend(&self, context: &mut Context, cx: &task::Context<'_>, left: Left) {
        let State::Waiting(process, slot) = self.state else { return };
        if context.polling.left != Left::Nothing {
            context.world.doubt_lazy(process);
        }
        context.polling.left = context.polling.left.max(left);
        // Polled twice, or with a waker that wakes nothing: its task looks, and does not wait.
        let is_again =
            left == Left::Waiting && context.polling.asked & slot.bit() != 0 && context.polling.left == Left::Untried;
        if is_again || cx.waker().data().is_null() {
            context.world.need_eager();
        }
        context.polling.asked |= slot.bit();
        remember_waker(context, process, slot, cx);
    }

    /// Whether its op is performed in the middle of a poll.
    #[inline]
    pub(crate) fn is_eager(&self) -> bool {
        self.is_eager
    }
}

fn take_waker(wakers: &mut Vec<(Process, Slot, Waker)>, process: Process, slot: Slot) -> Option<Waker> {
    let at = wakers.iter().position(|(p, s, _)| (*p, *s) == (process, slot))?;
    Some(wakers.swap_remove(at).2)
}

/// A leaf polled by a combinator has another waker than its process: it must be called before the next poll.
#[inline(always)]
#[expect(clippy::inline_always, reason = "a comparison, and nearly always nothing more")]
fn remember_waker(context: &mut Context, process: Process, slot: Slot, cx: &task::Context<'_>) {
    if context.wakers[process.index()].will_wake(cx.waker()) {
        return;
    }
    keep_waker(context, process, slot, cx.waker().clone());
}

fn keep_waker(context: &mut Context, process: Process, slot: Slot, waker: Waker) {
    match context.leaf_wakers.iter_mut().find(|(p, s, _)| (*p, *s) == (process, slot)) {
        Some(known) => known.2 = waker,
        None => context.leaf_wakers.push((process, slot, waker)),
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
    let is_queued = backend::within_if(execution, |context| {
        if context.polling.has_points {
            context.acts();
        }
        context.world.is_queued(process, slot)
    });
    let _op = (is_queued == Some(true)).then(|| point::op(Class::Release));
    let waker = backend::within_if(execution, |context| {
        context.world.cancel(process, slot);
        take_waker(&mut context.leaf_wakers, process, slot)
    });
    // Dropped outside the borrow: a waker's destructor is somebody else's code.
    drop(waker);
}
