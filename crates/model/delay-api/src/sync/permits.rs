//! The user's side of a World semaphore: asking for permits and holding them. Locks and semaphores are made of it.
//!
//! Invariant: a [`Held`] gives its permits back exactly once, with what became of the value they protect.

use crate::backend;
use delay_core::{
    ids::{Object, Process},
    live::{context::Context, leaf::Leaf, point},
    world::op::{Answer, Change, SemaphoreOp},
};
use delay_formats::{event::Verb, settings::splits::Class, site::Site};
use std::future::poll_fn;
use tokio::sync::TryAcquireError;

/// A semaphore of one execution.
#[derive(Clone, Copy, Debug)]
pub(super) struct Permits {
    object: Object,
    execution: u64,
    word: &'static str,
}

/// Permits that are held.
#[derive(Debug)]
pub(super) struct Held {
    pub(super) of: Permits,
    holder: Process,
    site: Site,
    pub(super) count: u64,
}

impl Permits {
    pub(super) fn new(context: &mut Context, object: Object, word: &'static str) -> Self {
        context.labels.name_object(object, word, None);
        Self { object, execution: context.execution, word }
    }

    /// Waits for permits; none if the semaphore was closed.
    pub(super) async fn acquire(self, count: u32, site: Site) -> Option<Held> {
        let mut leaf = Leaf::new(self.execution, site);
        let op = || SemaphoreOp::Acquire(count).on(self.object);
        poll_fn(|cx| {
            leaf.poll_with(cx, op, |context, seen| {
                let closed = seen == Answer::Closed;
                self.record(context, site, if closed { Verb::SeesClosed } else { Verb::Acquires }, count.into());
                (!closed).then(|| self.held(context.world.actor(), count.into(), site))
            })
        })
        .await
    }

    /// Takes permits without waiting.
    #[track_caller]
    pub(super) fn try_acquire(self, count: u32, site: Site) -> Result<Held, TryAcquireError> {
        let _op = point::op(Class::Look);
        backend::within(self.execution, |context| {
            let taken = match context.apply(SemaphoreOp::TryAcquire(count).on(self.object)) {
                Answer::Closed => Err(TryAcquireError::Closed),
                Answer::Empty => Err(TryAcquireError::NoPermits),
                _ => Ok(()),
            };
            self.record(context, site, if taken.is_ok() { Verb::Acquires } else { Verb::CannotAcquire }, count.into());
            taken.map(|()| self.held(context.world.actor(), count.into(), site))
        })
    }

    fn held(self, holder: Process, count: u64, site: Site) -> Held {
        Held { of: self, holder, site, count }
    }

    /// Only reports say how a lock is held: traces keep their words.
    fn record(self, context: &mut Context, site: Site, verb: Verb, count: u64) {
        context.record(site, |context| {
            let how = match count {
                _ if self.word != "rwlock" || !context.labels.is_narrated() => "",
                1 => " for reading",
                _ => " for writing",
            };
            verb.on(context.labels.object(&context.world, self.object)).with_remark(how)
        });
    }

    #[track_caller]
    pub(super) fn add(self, count: u64) {
        let _op = point::op(Class::Release);
        backend::within(self.execution, |context| context.apply(SemaphoreOp::Add(count).on(self.object)));
    }

    #[track_caller]
    pub(super) fn forget_free(self, count: u64) -> u64 {
        let _op = point::op(Class::Look);
        backend::within(self.execution, |context| {
            context.apply(SemaphoreOp::ForgetFree(count).on(self.object)).number()
        })
    }

    #[track_caller]
    pub(super) fn close(self) {
        let _op = point::op(Class::Close);
        backend::within(self.execution, |context| context.apply(SemaphoreOp::Close.on(self.object)));
    }

    #[track_caller]
    pub(super) fn look(self, look: SemaphoreOp) -> u64 {
        let _op = point::op(Class::Look);
        let found = backend::within(self.execution, |context| context.apply(look.on(self.object)).number());
        backend::note(self.object, || super::looks::semaphore(look, found));
        found
    }

    /// The value is reached by whoever owns the lock alone.
    pub(super) fn reach(self) {
        backend::within_if(self.execution, |context| context.apply(SemaphoreOp::Reach.on(self.object)));
    }

    pub(super) fn is(self, other: Self) -> bool {
        (self.object, self.execution) == (other.object, other.execution)
    }
}

impl Held {
    /// Gives so many of the permits back.
    pub(super) fn release(&mut self, count: u64, change: impl FnOnce() -> Change) {
        // The value's `Hash` is the user's code: it does not run for an execution that is over, nor in the course of a panic.
        let Permits { object, execution, .. } = self.of;
        let there = backend::within_if(execution, |_| ()).is_some();
        if there {
            let _op = point::op(Class::Release);
            let change = if std::thread::panicking() { Change::Opaque } else { change() };
            backend::within_if(execution, |context| {
                context.apply(SemaphoreOp::Release(self.holder, count, change).on(object));
                if count > 0 && context.labels.is_narrated() && self.of.word != "semaphore" {
                    self.of.record(context, self.site, Verb::Releases, count);
                }
            });
        }
        self.count -= count;
    }

    pub(super) fn forget(mut self) {
        let Permits { object, execution, .. } = self.of;
        let count = std::mem::take(&mut self.count);
        backend::within_if(execution, |context| context.apply(SemaphoreOp::Forget(self.holder, count).on(object)));
    }

    pub(super) fn merge(&mut self, mut other: Self) {
        let Permits { object, execution, .. } = self.of;
        let count = std::mem::take(&mut other.count);
        if other.holder != self.holder {
            backend::within_if(execution, |context| {
                context.apply(SemaphoreOp::Pass(other.holder, self.holder, count).on(object));
            });
        }
        self.count += count;
    }

    pub(super) fn split(&mut self, count: u64) -> Option<Self> {
        self.count = self.count.checked_sub(count)?;
        Some(Self { of: self.of, holder: self.holder, site: self.site, count })
    }
}
