//! The tasks of a controlled `JoinSet`.
//!
//! Any task that has ended may be joined next: as a rule nothing orders their ends. Where something may (`Class::Join`), each end is
//! a message to a mailbox of the set, which keeps their order. So are the ends of the later tasks of a large set, which would take long to poll.

use super::{AbortHandle, Id, JoinError, JoinHandle, handle::Joining};
use crate::{
    backend::{self, Side},
    race::{Order, Round},
};
use delay_core::{
    ids::{Message, Object, Process},
    live::{context::Context, leaf::Leaf, point},
    world::{
        World,
        op::{Answer, Hint, MailboxOp, Op, TaskOp},
    },
};
use delay_formats::{
    settings::{
        Delivery,
        splits::{Class, Key},
    },
    site::Site,
};
use std::{
    collections::BTreeMap,
    task::{self, Poll},
};

type Joined<T> = Result<(Id, T), JoinError>;

const POLLED_MAX: usize = 32;

pub(super) struct Members<T> {
    polled: Vec<Joining<T>>,
    /// The tasks that report to `ends`, by [`key`].
    reporting: BTreeMap<(u32, u64), Joining<T>>,
    execution: u64,
    split: Key,
    ends: Option<Object>,
    /// Waits for the next end.
    leaf: Option<Leaf>,
}

impl<T> Members<T> {
    pub(super) fn new(context: &mut Context) -> Self {
        let split = Class::Join.at(context.origin());
        let ends = context.hint(Hint::Splits(split)).then(|| mailbox(context, u32::MAX));
        Self { polled: Vec::new(), reporting: BTreeMap::new(), execution: context.execution, split, ends, leaf: None }
    }

    pub(super) fn len(&self) -> usize {
        self.polled.len() + self.reporting.len()
    }

    fn tasks(&self) -> impl Iterator<Item = &Joining<T>> {
        self.polled.iter().chain(self.reporting.values())
    }

    /// Takes in the task that is spawned, before it can run.
    #[track_caller]
    pub(super) fn insert(&mut self, _spawning: point::Atomic, handle: JoinHandle<T>) -> AbortHandle {
        let Side::Controlled(joining) = handle.into_side() else { backend::misplaced() };
        backend::within(self.execution, Context::keep_waker);
        if self.polled.len() == POLLED_MAX && self.ends.is_none() {
            // With a bound each receive is a step from the start. Finding that out would take an execution for each.
            self.ends = Some(backend::within(self.execution, |context| mailbox(context, u32::MAX - 1)));
        }
        let (abort, process) = (joining.abort_handle(), joining.target().process);
        if let Some(ends) = self.ends {
            let key = backend::within(self.execution, |context| {
                context.apply(Op::Task(process, TaskOp::ReportTo(ends)));
                key(&context.world, process)
            });
            self.reporting.insert(key, joining);
        } else {
            self.polled.push(joining);
        }
        abort
    }

    #[track_caller]
    pub(super) fn try_next(&mut self) -> Option<Joined<T>> {
        let _op = point::op(Class::Look);
        if !self.polled.is_empty() && self.len() > 1 {
            backend::within(self.execution, |context| context.hint(Hint::Need(self.split)));
        }
        if let Some(ends) = self.ends {
            self.leaf = None;
            while let Answer::Received(end) =
                backend::within(self.execution, |context| context.apply(Op::Mailbox(ends, MailboxOp::TryReceive)))
            {
                if let Some(joined) = self.join_reported(end) {
                    return Some(joined);
                }
            }
        }
        for task in &self.polled {
            task.target().asked_in_order();
        }
        for index in 0..self.polled.len() {
            if let Some(joined) = self.polled[index].join_now() {
                return Some(self.remove(index, joined));
            }
        }
        None
    }

    pub(super) fn poll_next(&mut self, cx: &task::Context<'_>) -> Poll<Option<Joined<T>>> {
        let Some(site) = self.tasks().next().map(Joining::site) else { return Poll::Ready(None) };
        if self.polled.is_empty() {
            return self.poll_reported(cx, site);
        }
        let mut round = Round::new(Order::Open(self.split));
        for index in 0..self.polled.len() {
            if let Poll::Ready(joined) = round.poll(|| self.polled[index].poll(cx)) {
                return Poll::Ready(Some(self.remove(index, joined)));
            }
        }
        if self.ends.is_some() { round.poll(|| self.poll_reported(cx, site)) } else { Poll::Pending }
    }

    fn poll_reported(&mut self, cx: &task::Context<'_>, site: Site) -> Poll<Option<Joined<T>>> {
        while let Some(ends) = self.ends {
            let leaf = self.leaf.get_or_insert_with(|| Leaf::new(self.execution, site));
            let seen = task::ready!(leaf.poll_with(cx, || Op::Mailbox(ends, MailboxOp::Receive), |_, seen| seen));
            self.leaf = None;
            let Answer::Received(end) = seen else { crate::bug!("the mailbox of a JoinSet is closed") };
            if let Some(joined) = self.join_reported(end) {
                return Poll::Ready(Some(joined));
            }
        }
        Poll::Pending
    }

    /// Joins the task whose end this is, unless it was detached.
    fn join_reported(&mut self, end: Message) -> Option<Joined<T>> {
        let key =
            backend::within(self.execution, |Context { world, .. }| key(world, world.state.tasks.reported_by(end)));
        let mut task = self.reporting.remove(&key)?;
        let joined = task.join_now()?;
        Some(self.joined(&task, joined))
    }

    fn remove(&mut self, index: usize, joined: Result<T, JoinError>) -> Joined<T> {
        let task = self.polled.remove(index);
        self.joined(&task, joined)
    }

    fn joined(&self, task: &Joining<T>, joined: Result<T, JoinError>) -> Joined<T> {
        let id = task.target().id();
        backend::within(self.execution, |context| {
            if context.recorder.is_some()
                && self.tasks().any(|other| !context.world.state.tasks.is_live(other.target().process))
            {
                context.hint(Hint::Doubt(self.split));
            }
        });
        joined.map(|result| (id, result))
    }

    /// Aborts all in one op. A drop has no place: then each task is shown with the one where it was put in.
    pub(super) fn abort_all(&self, site: Option<Site>) {
        let _op = (self.len() > 0).then(|| point::op(Class::Abort));
        for task in self.tasks() {
            task.target().abort(site.unwrap_or(task.site()));
        }
    }

    /// Stops waiting.
    pub(super) fn give_up(&mut self) {
        self.leaf = None;
        self.polled.iter_mut().for_each(Joining::give_up);
    }

    pub(super) fn detach_all(&mut self) {
        self.polled.clear();
        self.reporting.clear();
    }
}

fn mailbox(context: &mut Context, capacity: u32) -> Object {
    let ends = context.apply(Op::NewMailbox(Delivery::Fifo, capacity, true)).object();
    context.labels.name_object(ends, "JoinSet", None);
    ends
}

/// Sorts the tasks of one spawner as they were spawned, in every execution alike.
fn key(world: &World, process: Process) -> (u32, u64) {
    (world.ledger.names.of_process(process).1, world.ledger.names.process_short(process))
}
