//! A semaphore: permits, and a queue that is served in order. A lock is a semaphore that has a version.
//!
//! As in tokio, the head of the queue takes what permits there are until it has all it wants, and no task passes it.
//! Invariant: while a task is queued, no permit is free.
//!
//! A contended acquire takes two grants, one to join the queue and one to take the permits. The position in the queue
//! is thus part of the schedule, as in tokio.
//!
//! The World knows the value in a lock or a `watch` only by its version. That is the fingerprint of its content, or
//! else a hash of the previous version and the writer's history.

use super::{Rule, Wait};
use crate::{
    ids::Process,
    name::Names,
    world::{
        cell::{Cx, Look, Unhashed, Var, Waiter},
        op::{Answer, Change, SemaphoreOp},
    },
};
use delay_formats::hash::{Domain, Fingerprint};
use std::{collections::VecDeque, fmt};

#[derive(Clone, Debug, Hash)]
pub(in crate::world) struct Semaphore {
    permits: Var<Permits>,
    is_lock: bool,
    /// Which task holds how many, in order of acquiring.
    holders: Unhashed<Vec<(Process, u64)>>,
}

#[derive(Clone, Debug, Default, Hash)]
struct Permits {
    free: u64,
    queue: VecDeque<Request>,
    /// These left the queue and have not been polled: they have all they want, or the semaphore was closed.
    served: Vec<Request>,
    is_closed: bool,
    /// What the protected value is a function of.
    version: Option<Fingerprint>,
}

/// An acquire that did not succeed at once.
#[derive(Clone, Copy, Debug, Hash)]
struct Request {
    waiter: Waiter,
    wanted: u32,
    missing: u32,
}

impl Rule for Semaphore {
    type Op = SemaphoreOp;
    const HANDS_OVER: bool = true;

    fn waits(op: SemaphoreOp) -> Option<Wait> {
        matches!(op, SemaphoreOp::Acquire(_)).then_some(Wait::Queue)
    }

    fn is_ready(&self, _: SemaphoreOp, look: &mut Look) -> bool {
        // An acquire can always make its attempt. The result depends on the permits.
        self.permits.look(look);
        true
    }

    fn apply(&mut self, op: SemaphoreOp, cx: &mut Cx<'_>) -> Answer {
        match op {
            SemaphoreOp::Acquire(count) => return self.acquire(count, cx),
            SemaphoreOp::TryAcquire(count) => return self.try_acquire(count, cx),
            SemaphoreOp::Release(holder, count, change) => {
                self.let_go(holder, count);
                let permits = self.permits.give(cx);
                permits.version = permits.version.map(|old| cx.version(old, change));
                permits.add(count, cx);
            }
            SemaphoreOp::Forget(holder, count) => self.let_go(holder, count),
            SemaphoreOp::Pass(from, to, count) => {
                self.let_go(from, count);
                self.hold(to, count);
            }
            SemaphoreOp::Add(count) => self.permits.give(cx).add(count, cx),
            SemaphoreOp::ForgetFree(most) => {
                let permits = self.permits.write(cx);
                let forgotten = permits.free.min(most);
                permits.free -= forgotten;
                return Answer::Value(forgotten);
            }
            SemaphoreOp::Close => {
                let permits = self.permits.write(cx);
                permits.is_closed = true;
                permits.queue.iter().for_each(|request| cx.hand_over(request.waiter));
                permits.served.extend(permits.queue.drain(..));
            }
            SemaphoreOp::Reach => {
                if let Some(version) = &mut self.permits.exclusive(cx).version {
                    cx.see(*version);
                    *version = cx.version(*version, Change::Opaque);
                }
            }
            SemaphoreOp::Free => return Answer::Value(self.permits.read(cx).free),
            SemaphoreOp::IsClosed => return self.permits.read(cx).is_closed.into(),
        }
        Answer::Done
    }

    fn fingerprint(&self, look: &mut Look, names: &Names) -> Fingerprint {
        let Permits { free, queue, served, is_closed, version } = self.permits.look(look);
        let print_of = |Request { waiter, wanted, missing }: &Request| {
            let amounts = u64::from(*wanted) << 32 | u64::from(*missing);
            Fingerprint::of(Domain::Shared).and(names.process_print(waiter.task)).with(waiter.mark).with(amounts)
        };
        let queued = queue.iter().map(print_of).fold(Fingerprint::of(Domain::Shared), Fingerprint::and);
        let bag = served.iter().map(print_of).fold(Fingerprint::default(), Fingerprint::plus);
        let print = Fingerprint::of(Domain::Shared).with(*free).with(u64::from(*is_closed)).and(queued).and(bag);
        version.map_or(print, |version| print.and(version))
    }

    fn describe(&self, op: SemaphoreOp, object: &str, out: &mut dyn fmt::Write) -> fmt::Result {
        match Self::mark(op) {
            _ if self.is_lock => write!(out, "the lock {object}"),
            1 => write!(out, "a permit of {object}"),
            count => write!(out, "{count} permits of {object}"),
        }
    }

    fn mark(op: SemaphoreOp) -> u64 {
        let SemaphoreOp::Acquire(count) = op else { crate::bug!("{op:?} does not wait") };
        u64::from(count)
    }

    fn cancel(&mut self, op: SemaphoreOp, was_granted: bool, cx: &mut Cx<'_>) {
        let waiter = cx.waiter();
        if was_granted {
            // The task has not seen the permits, so the effect is as if it had never asked.
            self.let_go(waiter.task, Self::mark(op));
            return self.permits.exclusive(cx).add(Self::mark(op), cx);
        }
        let permits = self.permits.own(cx);
        let queued =
            |queue: &mut VecDeque<Request>| queue.remove(queue.iter().position(|request| request.waiter == waiter)?);
        if let Some(request) = permits.collect(waiter).or_else(|| queued(&mut permits.queue)) {
            self.refund(request, cx);
        }
    }

    fn take_over(&mut self, from: Waiter, cx: &mut Cx<'_>) {
        let Permits { queue, served, .. } = self.permits.own(cx);
        for request in queue.iter_mut().chain(served).filter(|request| request.waiter == from) {
            request.waiter = cx.waiter();
        }
    }

    fn holders(&self) -> Vec<Process> {
        self.holders.0.iter().map(|(holder, _)| *holder).collect()
    }
}

impl Semaphore {
    pub(super) fn new(free: u64, version: Option<Fingerprint>) -> Self {
        let permits = Var::new(Permits { free, version, ..Permits::default() });
        Self { permits, is_lock: version.is_some(), holders: Unhashed::default() }
    }

    fn acquire(&mut self, wanted: u32, cx: &mut Cx<'_>) -> Answer {
        let (waiter, permits) = (cx.waiter(), self.permits.take(cx));
        let served = permits.collect(waiter);
        if permits.is_closed {
            if let Some(request) = served {
                self.refund(request, cx);
            }
            return Answer::Closed;
        }
        if served.is_none() {
            let taken = permits.free.min(u64::from(wanted));
            permits.free -= taken;
            if taken < u64::from(wanted) {
                permits.queue.push_back(Request { waiter, wanted, missing: wanted - taken as u32 });
                return Answer::Pending(waiter.slot);
            }
        }
        permits.version.inspect(|version| cx.see(*version));
        self.hold(waiter.task, u64::from(wanted));
        Answer::Done
    }

    fn try_acquire(&mut self, wanted: u32, cx: &mut Cx<'_>) -> Answer {
        match self.permits.write_if(cx, |permits| !permits.is_closed && permits.free >= u64::from(wanted)) {
            Ok(permits) => {
                permits.free -= u64::from(wanted);
                cx.see_number(1);
                permits.version.inspect(|version| cx.see(*version));
                self.hold(cx.actor(), u64::from(wanted));
                Answer::Value(1)
            }
            Err(permits) => {
                cx.see_number(2 + u64::from(permits.is_closed));
                if permits.is_closed { Answer::Closed } else { Answer::Empty }
            }
        }
    }

    /// What a request that has failed was handed goes on.
    fn refund(&mut self, request: Request, cx: &mut Cx<'_>) {
        self.permits.give(cx).add(u64::from(request.wanted - request.missing), cx);
    }

    fn hold(&mut self, task: Process, count: u64) {
        match self.holders.0.iter_mut().find(|(holder, _)| *holder == task) {
            Some((_, held)) => *held += count,
            None => self.holders.0.push((task, count)),
        }
    }

    fn let_go(&mut self, task: Process, count: u64) {
        if let Some((_, held)) = self.holders.0.iter_mut().find(|(holder, _)| *holder == task) {
            *held = held.saturating_sub(count);
        }
        self.holders.0.retain(|(_, held)| *held > 0);
    }
}

impl Permits {
    /// Permits come back: to the queue first.
    fn add(&mut self, mut count: u64, cx: &mut Cx<'_>) {
        while let Some(head) = self.queue.front_mut() {
            let given = count.min(u64::from(head.missing));
            head.missing -= given as u32;
            count -= given;
            if head.missing > 0 {
                return;
            }
            cx.hand_over(head.waiter);
            self.served.extend(self.queue.pop_front());
        }
        self.free += count;
    }

    /// Takes out the request of a waiter, if it was served.
    fn collect(&mut self, waiter: Waiter) -> Option<Request> {
        self.served.iter().position(|request| request.waiter == waiter).map(|at| self.served.remove(at))
    }
}
