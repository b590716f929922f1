//! Places in the program's code, as hashes. A program has few of them, however long it runs and however many tasks it spawns.
//!
//! A place consists of a task's last two waits, its next wait, and the kinds of tasks that it woke. The wait before the
//! last one tells apart two callers of one function, such as the first request for a lease and its renewal.

use delay_core::{
    explorer::Event,
    ids::Process,
    live::{Live, last_access},
    world::World,
};
use delay_formats::hash::{Domain, Fingerprint, IdMap};

/// Where a step was made.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) struct Place {
    /// The last two waits of the task, its next one, and the kinds of tasks that it woke.
    pub(crate) in_code: u64,
    /// The same together with the task's node.
    pub(crate) on_node: u64,
}

/// Follows the tasks of one execution.
#[derive(Debug, Default)]
pub(crate) struct Places {
    /// The last two waits of each task, the later one last.
    waits: IdMap<u32, [u64; 2]>,
}

impl Places {
    /// The place of the step that was just made.
    pub(crate) fn of_last_step(&mut self, live: &Live<'_>) -> Place {
        let (world, wait) = (live.world(), wait_of_actor(live));
        let waits = self.waits.entry(world.actor().number()).or_default();
        let [before, from] = std::mem::replace(waits, [waits[1], wait]);
        let woken = world.events().iter().filter_map(|event| match event {
            Event::Enabled { process, .. } if *process != world.actor() => Some(kind_of(world, *process)),
            _ => None,
        });
        let in_code = Fingerprint::default().with(before).with(from).with(wait).with(woken.max().unwrap_or(0));
        Place { in_code: in_code.short(), on_node: in_code.and(who(world, world.actor())).short() }
    }
}

/// Which kind of task has made the last step, and where it waits now.
pub(crate) fn wait_of_actor(live: &Live<'_>) -> u64 {
    let (world, actor) = (live.world(), live.world().actor());
    if actor.is_environment() {
        return kind_of(world, actor);
    }
    let access = last_access(live, actor).map_or(0, |site| u64::from(site.line()) << 32 | u64::from(site.column()));
    Fingerprint::default().with(kind_of(world, actor)).with(world.task(actor).marks()).with(access).short()
}

/// Tasks that were spawned in one place are of one kind.
pub(crate) fn kind_of(world: &World, process: Process) -> u64 {
    if process.is_environment() {
        return process.number().into();
    }
    Fingerprint::of_value(Domain::Part, &world.task(process).origin()).short()
}

/// The kind of a task, and its node.
pub(crate) fn who(world: &World, process: Process) -> Fingerprint {
    if process.is_environment() {
        return Fingerprint::default().with(process.number().into());
    }
    let node = world.state.tasks.node_of(process).map(Process::number);
    Fingerprint::of_value(Domain::Part, &(world.task(process).origin(), node))
}
