//! Finds the task and the line of the user's code for which a request goes to a server.
//!
//! Many clients, such as those of tokio-postgres and redis, pass each request through a channel to a task that drives the
//! connection. Such a *driver* spends its life in at most one line of the user's code. Its request belongs to the tasks that, in a
//! call of a library, have changed memory which the driver has used since its last request.

use super::{Model, guards::Who, races::Use, table::Table};
use crate::wire::{Kind, Site};
use std::collections::BTreeSet;

/// The most senders that are kept for one word or one driver.
const SENDERS_MAX: usize = 16;

/// A task at a line of the user's code.
#[derive(Clone, Copy)]
pub(super) struct Sender {
    pub(super) who: Who,
    pub(super) site: Site,
    /// A hash of the calls in the user's code.
    pub(super) stack: u64,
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
pub(super) struct Senders {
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

impl Model {
    /// Whether the running process is in the poll of a spawned task.
    pub(crate) fn polls_task(&self) -> bool {
        self.who().1 != 0
    }

    /// The running task uses the word at `address`, while the test has a connection to a server.
    pub(crate) fn trace_sender(&mut self, site: Site, stack: u64, address: usize, usage: Use) {
        let (who, Senders { tasks, changes, .. }) = (self.who(), &mut self.senders);
        let task = tasks.entry(who).or_default();
        task.has_other_stacks |= site.own != 0 && *task.first_stack.get_or_insert(stack) != stack;
        if !task.has_other_stacks
            && let Some(senders) = changes.get_mut(&address)
        {
            senders.extract_if(.., |it| it.who != who).for_each(|sender| insert(&mut task.clients, sender));
        }
        if usage == Use::Write && site.own != 0 && site.caller != site.own {
            insert(changes.entry(address).or_default(), Sender { who, site, stack, step: self.steps });
        }
    }

    /// Those for whom the running task begins a request, oldest first. The connection's last request began at the step `since`.
    pub(super) fn senders_of_request(&mut self, site: Site, stack: u64, since: u32) -> Vec<Sender> {
        let (who, Senders { tasks, direct, .. }) = (self.who(), &mut self.senders);
        let task = tasks.entry(who).or_default();
        let mut senders = std::mem::take(&mut task.clients);
        let may_be_driver = !task.has_other_stacks;
        senders.retain(|it| {
            may_be_driver && it.step > since && it.stack != stack && !direct.contains(&(it.who, it.stack))
        });
        direct.insert((who, stack));
        if senders.is_empty() {
            senders.push(Sender { who, site, stack, step: self.steps });
        } else {
            self.overlaps.driver_lines.extend((site.own != 0).then_some(site.own));
        }
        senders
    }

    /// Logs an event in the name of `sender`.
    pub(super) fn note_for(&mut self, sender: Sender, kind: Kind, address: usize, text: String) {
        let running = std::mem::replace(&mut self.current, sender.who.0);
        let origin = self.origin_of(sender.who.1);
        let origin = std::mem::replace(&mut self.me().origin, origin);
        self.note(kind, Site { callee: 0, caller: sender.site.own, own: sender.site.own }, address, text);
        self.me().origin = origin;
        self.current = running;
    }
}
