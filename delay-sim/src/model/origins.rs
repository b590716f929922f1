//! Where each event of a narrated execution comes from: the calls that have led to it, and its task.
//!
//! `current_thread` and `LocalSet` poll their tasks within one process. Schedules do not know these *local* tasks, but reports do.

use super::Model;
use crate::wire::{Addresses, Kind, Reply, Site};
use std::collections::BTreeMap;

#[derive(Clone, Copy, Default)]
pub(super) struct Origin {
    /// The number of a stack, from 1; or 0.
    pub(super) stack: u32,
    /// The number of a local task, from 1; or 0.
    pub(super) local_task: u32,
}

#[derive(Default)]
pub(super) struct Origins {
    stacks: BTreeMap<Vec<u32>, u32>,
    /// By tokio's id.
    local_tasks: BTreeMap<u64, u32>,
    /// For each process that has called `block_on`: the local task that it has polled last, and the runtime's frame below that task.
    polled: BTreeMap<usize, (u32, Option<u32>)>,
}

impl Model {
    /// The next events of the running process come from these calls.
    pub(crate) fn set_stack(&mut self, Addresses(stack): Addresses) {
        let Origins { stacks, polled, .. } = &mut self.origins;
        // A `LocalSet` returns to the future of `block_on` without a new poll.
        let local_task = polled.get(&self.current).filter(|(_, base)| *base == stack.last().copied());
        let next = stacks.len() as u32 + 1;
        let origin =
            Origin { local_task: local_task.map_or(0, |it| it.0), stack: *stacks.entry(stack).or_insert(next) };
        self.me().origin = origin;
    }

    /// The running process begins to poll a task, or with 0 the future of its `block_on`.
    pub(crate) fn narrate_poll(&mut self, task: u64, stack: impl FnOnce() -> Addresses) {
        let Origins { local_tasks, polled, .. } = &mut self.origins;
        if !self.limits.is_narrated || task != 0 && !polled.contains_key(&self.current) {
            return;
        }
        let next = local_tasks.len() as u32 + 1;
        let local_task = if task == 0 { 0 } else { *local_tasks.entry(task).or_insert(next) };
        polled.insert(self.current, (local_task, stack().0.last().copied()));
        self.me().origin = Origin { stack: 0, local_task };
        self.narrate(Kind::Poll, Site::default());
    }

    /// The origin of an event that is logged in the name of the task with tokio's id `task`.
    pub(super) fn origin_of(&self, task: u64) -> Origin {
        Origin { stack: 0, local_task: self.origins.local_tasks.get(&task).copied().unwrap_or(0) }
    }

    /// Logs an event that only a report needs.
    pub(crate) fn narrate(&mut self, kind: Kind, site: Site) {
        if self.limits.is_narrated && self.log.is_open && self.log.has_room() {
            self.note(kind, site, 0, String::new());
        }
    }

    /// The names of the local tasks, in the order of their first polls. No process has one of these names.
    pub(super) fn local_task_names(&self) -> Vec<String> {
        let names = (1..).map(|number| format!("task {number}"));
        let taken: std::collections::BTreeSet<&str> = self.processes.iter().map(|it| it.name.as_str()).collect();
        names.filter(|name| !taken.contains(name.as_str())).take(self.origins.local_tasks.len()).collect()
    }

    /// The stacks, in the order of their numbers.
    pub(super) fn stacks(&mut self) -> impl Iterator<Item = Reply> + use<> {
        let mut stacks = Vec::from_iter(std::mem::take(&mut self.origins.stacks));
        stacks.sort_by_key(|(_, number)| *number);
        stacks.into_iter().map(|(stack, _)| Reply::Stack(Addresses(stack)))
    }
}
