//! Finds the task and the line of the user's code for which a request goes to a server.
//!
//! Many clients, such as those of tokio-postgres and redis, pass each request through a channel to a task that drives the
//! connection. Such a *driver* spends its life in at most one line of the user's code. Its request belongs to the tasks that, in a
//! call of a library, have changed memory which the driver has used since its last request.

use crate::{
    history::{Who, races::Use, table::Table},
    scheduler::Scheduler,
    wire::Site,
};
use std::collections::BTreeSet;

/// The maximum number of senders that are kept for one word or one driver.
const SENDERS_MAX: usize = 16;

/// A task at a line of the user's code.
#[derive(Clone, Copy)]
pub(crate) struct Sender {
    pub(crate) who: Who,
    pub(crate) site: Site,
    /// A hash of the calls in the user's code.
    pub(crate) stack: u64,
    step: u32,
}

#[derive(Default)]
struct Task {
    /// The stack of its first operation in the user's code.
    first_stack: Option<u64>,
    has_other_stacks: bool,
    /// The other tasks whose changes it has seen, while it may be a driver.
    clients: Vec<Sender>,
}

#[derive(Default)]
pub(crate) struct Senders {
    tasks: Table<Who, Task>,
    /// By address, the changes that no possible driver has seen yet.
    changes: Table<usize, Vec<Sender>>,
    /// The tasks and stacks that have written to a connection themselves.
    direct: BTreeSet<(Who, u64)>,
}

/// Keeps `senders` in the order of their steps, with one entry for each task and stack.
fn insert(senders: &mut Vec<Sender>, mut new: Sender) {
    if let Some(at) = senders.iter().position(|it| (it.who, it.stack) == (new.who, new.stack)) {
        new.step = new.step.max(senders.remove(at).step);
    }
    senders.insert(senders.partition_point(|it| it.step <= new.step), new);
    if senders.len() > SENDERS_MAX {
        senders.remove(0);
    }
}

impl Senders {
    /// The running task uses the word at `address`, while the test has a connection to a server.
    pub(crate) fn trace_sender(&mut self, scheduler: &Scheduler, site: Site, stack: u64, address: usize, usage: Use) {
        let (who, Self { tasks, changes, .. }) = (scheduler.who(), self);
        let task = tasks.entry(who).or_default();
        task.has_other_stacks |= site.own != 0 && *task.first_stack.get_or_insert(stack) != stack;
        if !task.has_other_stacks
            && let Some(senders) = changes.get_mut(&address)
        {
            senders.extract_if(.., |it| it.who != who).for_each(|sender| insert(&mut task.clients, sender));
        }
        if usage == Use::Write && site.own != 0 && site.caller != site.own {
            insert(changes.entry(address).or_default(), Sender { who, site, stack, step: scheduler.steps });
        }
    }

    /// Those for whom the running task begins a request, oldest first. The connection's last request began at the step `since`.
    pub(super) fn senders_of_request(
        &mut self,
        scheduler: &mut Scheduler,
        site: Site,
        stack: u64,
        since: u32,
    ) -> Vec<Sender> {
        let (who, Self { tasks, direct, .. }) = (scheduler.who(), self);
        let task = tasks.entry(who).or_default();
        let mut senders = std::mem::take(&mut task.clients);
        let may_be_driver = !task.has_other_stacks;
        senders.retain(|it| {
            may_be_driver && it.step > since && it.stack != stack && !direct.contains(&(it.who, it.stack))
        });
        direct.insert((who, stack));
        if senders.is_empty() {
            senders.push(Sender { who, site, stack, step: scheduler.steps });
        } else {
            scheduler.history.overlaps.driver_lines.extend((site.own != 0).then_some(site.own));
        }
        senders
    }
}
