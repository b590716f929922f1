//! Where each event of a narrated execution (`wire/schedule.rs`) comes from: the calls that have led to the event, and its task.
//!
//! `current_thread` and `LocalSet` poll their tasks within one process. Schedules do not know these *local* tasks, but reports do.

use crate::wire::{Addresses, Reply};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Clone, Copy, Default)]
pub(crate) struct Origin {
    /// The number of a stack, from 1; or 0.
    pub(crate) stack: u32,
    /// The number of a local task, from 1; or 0.
    pub(crate) local_task: u32,
}

#[derive(Default)]
pub(crate) struct Origins {
    stacks: BTreeMap<Vec<u32>, u32>,
    /// By tokio's id.
    local_tasks: BTreeMap<u64, u32>,
    /// For each process that has called `block_on`: the local task that it has polled last, and the runtime's frame below that task.
    polled: BTreeMap<usize, (u32, Option<u32>)>,
}

impl Origins {
    /// The origin of an event that is logged in the name of the task with tokio's id `task`.
    pub(crate) fn origin_of(&self, task: u64) -> Origin {
        Origin { stack: 0, local_task: self.local_tasks.get(&task).copied().unwrap_or(0) }
    }

    /// The names of the local tasks, in the order of their first polls. None of the names is `taken` by a process.
    pub(crate) fn local_task_names(&self, taken: &BTreeSet<&str>) -> Vec<String> {
        let names = (1..).map(|number| format!("task {number}"));

        names.filter(|name| !taken.contains(name.as_str())).take(self.local_tasks.len()).collect()
    }

    /// The stacks, in the order of their numbers.
    pub(crate) fn stacks(&mut self) -> impl Iterator<Item = Reply> + use<> {
        let mut stacks = Vec::from_iter(std::mem::take(&mut self.stacks));
        stacks.sort_by_key(|(_, number)| *number);
        stacks.into_iter().map(|(stack, _)| Reply::Stack(Addresses(stack)))
    }

    /// The origin of the events of `process` at this `stack`.
    pub(crate) fn at(&mut self, process: usize, stack: Vec<u32>) -> Origin {
        // A `LocalSet` returns to the future of `block_on` without a new poll.
        let local_task = self.polled.get(&process).filter(|(_, base)| *base == stack.last().copied());
        let next = self.stacks.len() as u32 + 1;
        Origin { local_task: local_task.map_or(0, |it| it.0), stack: *self.stacks.entry(stack).or_insert(next) }
    }

    /// `process` polls a task, or with 0 the future of its `block_on`. Returns `None` if that task is a process itself.
    pub(crate) fn begin_poll(
        &mut self,
        process: usize,
        task: u64,
        stack: impl FnOnce() -> Addresses,
    ) -> Option<Origin> {
        if task != 0 && !self.polled.contains_key(&process) {
            return None;
        }
        let next = self.local_tasks.len() as u32 + 1;
        let local_task = if task == 0 { 0 } else { *self.local_tasks.entry(task).or_insert(next) };
        self.polled.insert(process, (local_task, stack().0.last().copied()));
        Some(Origin { stack: 0, local_task })
    }
}
