//! One execution under a randomised scheduler, and what schedulers need to know of a state.

use crate::{
    any::AnyExplorer,
    search::{
        execution::run::{adopt, progress},
        sampling::{
            parallel::{Sample, Worker},
            swarm::Swarm,
        },
    },
};
use delay_core::{
    ids::Process,
    live::Status,
    random::SplitMix64,
    world::{
        Choice, World,
        op::{MailboxOp, NodeOp, Op},
    },
};

/// Schedules one execution. Its decisions must not depend on the numbers of processes, which differ between workers.
pub(super) trait Scheduler {
    /// Returns the one of `enabled` that moves next.
    fn pick(&mut self, world: &World, enabled: &[Process], random: &mut SplitMix64) -> Process;

    /// The number of steps that it expects, if it can starve a process. Well beyond that number the choice is uniform,
    /// so that a task that spins does not use up `max_steps`.
    fn expected_steps(&self) -> Option<u64> {
        None
    }
}

/// Runs one execution. The error ends the search.
pub(super) fn execute(
    worker: &mut Worker<'_, '_>,
    explorer: &AnyExplorer,
    swarm: Option<Swarm>,
    scheduler: &mut impl Scheduler,
    random: &mut SplitMix64,
) -> Result<(), Sample> {
    let fair_after = scheduler.expected_steps().map_or(u64::MAX, |steps| 4 * steps + 100);
    let (mut processes, mut choices, mut steps) = (Vec::new(), 0, 0);
    let live = &mut worker.live;
    live.restart();
    while live.status() == Status::Running && live.path().len() < worker.length as usize {
        let world = live.world();
        choices += u32::from(world.state.choice_count() > 1);
        let (process, alternatives) = world.state.choosing().unwrap_or_else(|| {
            processes.clear();
            processes.extend(enabled(world));
            swarm.inspect(|swarm| swarm.restrict(world, &mut processes));
            steps += 1;
            let process =
                if steps > fair_after { any(&processes, random) } else { scheduler.pick(world, &processes, random) };
            (process, world.state.alternatives_of(process))
        });
        let drawn = Choice { process, alternative: random.below(alternatives as usize) as u32 };
        live.step(if swarm.is_none_or(|swarm| swarm.allows(world, drawn)) {
            drawn
        } else {
            Choice { process, alternative: 0 }
        });
        if let Some(spent) = worker.meter.tick(|| progress(live)) {
            return Err(Sample::Spent(spent));
        }
    }
    let status = live.status();
    worker.note(status, choices);
    if status == Status::Violated {
        return Err(adopt(&mut worker.live, explorer).map_or_else(Sample::Uncontrolled, Sample::Found));
    }
    Ok(())
}

/// The tasks that can move, oldest first, and then the environment.
pub(crate) fn enabled(world: &World) -> impl DoubleEndedIterator<Item = Process> {
    let all = world.state.tasks.present().iter().copied().chain([Process::CLOCK, Process::FAULTS]);
    all.filter(|process| world.state.alternatives_of(*process) > 0)
}

/// What an operation competes for. Objects have the names that all workers agree on.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) enum Target {
    /// The sending end of a mailbox.
    Tail(u64),
    /// The receiving end of a mailbox.
    Head(u64),
    /// A lock, or another object that is not a mailbox.
    Shared(u64),
    /// The target is known only once the step is made.
    Unknown,
}

/// The targets of the operations that a process waits for.
pub(super) fn targets(world: &World, process: Process) -> impl Iterator<Item = Target> {
    let waiting = (!process.is_environment()).then(|| world.task(process).waiting());
    waiting.into_iter().flatten().filter_map(|pending| match pending.op {
        Op::Mailbox(to, MailboxOp::Send(_) | MailboxOp::Reserve) => {
            Some(Target::Tail(world.ledger.names.object_short(to)))
        }
        Op::Mailbox(from, MailboxOp::Receive) => Some(Target::Head(world.ledger.names.object_short(from))),
        Op::Shared(handle, _) => Some(Target::Shared(world.ledger.names.object_short(handle.object))),
        Op::Clock(_) | Op::Task(..) | Op::Mailbox(..) | Op::Node(_, NodeOp::Down) => None,
        _ => Some(Target::Unknown),
    })
}

pub(super) fn any(processes: &[Process], random: &mut SplitMix64) -> Process {
    processes[random.below(processes.len())]
}

pub(super) fn highest(enabled: &[Process], mut priority: impl FnMut(Process) -> usize) -> Process {
    let highest = enabled.iter().copied().max_by_key(|process| priority(*process));
    highest.unwrap_or_else(|| crate::bug!("a running execution has no enabled process"))
}

/// Draws an item in proportion to its weight. Returns `None` if all weights are 0.
pub(super) fn weighted<T: Copy>(items: &[T], weight: impl Fn(T) -> usize, random: &mut SplitMix64) -> Option<T> {
    let (drawn, mut sum) = (random.below(items.iter().copied().map(&weight).sum()), 0);
    items.iter().copied().find(|item| {
        sum += weight(*item);
        drawn < sum
    })
}
