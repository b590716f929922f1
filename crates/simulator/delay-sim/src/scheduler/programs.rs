//! The simulated processes that belong to programs (`wire/executable.rs`).
//!
//! A process of a program has that program in its name, as in `tool 2/thread 1`. So the threads of one invocation keep their
//! names, whatever the other invocations do.

use super::{Process, Scheduler, recording};
use crate::{
    history::BODY,
    wire::{Fact, Site},
};

/// The number of the test's own program.
pub(crate) const TEST: usize = 0;

/// Splits the `name` of a process into its program with the slash, and the rest. The first part is empty for the test.
pub(crate) fn split_name(name: &str) -> (&str, &str) {
    name.split_at(name.rfind('/').map_or(0, |at| at + 1))
}

/// Adds a ready thread with this `name` to a `program` on a `host`.
pub(crate) fn add_thread(
    scheduler: &mut Scheduler,
    name: String,
    (program, host): (usize, usize),
    site: Site,
) -> usize {
    let thread = scheduler.add(name, site);
    (scheduler.processes[thread].program, scheduler.processes[thread].host) = (program, host);
    scheduler.make_ready(thread);
    thread
}

/// The next free name that begins with `stem`, such as `tool 2/thread 3` for `tool 2/thread`.
pub(crate) fn numbered(scheduler: &Scheduler, stem: &str) -> String {
    format!("{stem} {}", scheduler.processes.iter().filter(|it| it.name.starts_with(stem)).count() + 1)
}

/// tokio's `id` of a task of the running process, made unique. Each program has a tokio of its own, whose ids begin at 1.
pub(crate) fn task_id(scheduler: &Scheduler, id: u64) -> u64 {
    id | (scheduler.processes[scheduler.current].program as u64) << 40
}

/// The processes that are `wanted` never run again.
pub(crate) fn stop(scheduler: &mut Scheduler, wanted: impl Fn(&Process) -> bool) {
    recording::narrate_exits(scheduler, &wanted);
    for process in scheduler.processes.iter_mut().filter(|process| wanted(process)) {
        (process.has_crashed, process.has_ended) = (true, true);
        // A later program may build a runtime at the same address.
        if process.program != TEST {
            (process.job, process.polled_by) = (None, None);
        }
    }
    let Scheduler { queue, blocked, processes, .. } = scheduler;
    queue.retain(|process| !processes[process].has_crashed);
    blocked.retain(|blocked| !processes[blocked.process].has_crashed);
}

/// Whether a `process` is the first thread of a program other than the test.
pub(crate) fn is_main_thread(process: &Process) -> bool {
    process.program != TEST && process.name.ends_with("/main")
}

/// Whether a process of `program` could run now.
pub(crate) fn is_ready(scheduler: &Scheduler, program: usize) -> bool {
    scheduler.queue.processes().any(|process| scheduler.processes[process].program == program)
}

/// Whether the test and its programs have had one thread each, all programs have ended, and nobody has waited for time. Such
/// processes share only what the kernel holds, so their order matters only where the simulator has seen a race.
pub(crate) fn are_single_threaded(scheduler: &Scheduler) -> bool {
    let is_lone_thread = |process: &Process| is_main_thread(process) && process.has_ended;
    let mut others = scheduler.processes.iter().skip(BODY + 1);
    scheduler.facts.has(Fact::HasPrograms) && !scheduler.facts.has(Fact::UsesTime) && others.all(is_lone_thread)
}
