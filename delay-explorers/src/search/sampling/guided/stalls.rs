//! Every execution in which one task, or its whole node, stands still until the others have settled.
//!
//! A leader that pauses between two lines for a whole election costs a delay for each timer of the others, and random stalls rarely have
//! both the line and the length. But a program has few kinds of steps, so there is time for a stall before each.

use super::{KEPT_STEPS_MAX, novelty::Novelty};
use crate::{
    any::AnyExplorer,
    search::{
        Outcome, Program,
        budget::{Budget, Meter, Progress},
        execution::{driven::Driven, scout::scout_up_to},
        sampling::parallel::Worker,
    },
};
use delay_core::{
    explorer::Event,
    ids::Process,
    live::{Live, last_access},
    world::{Choice, Demand, World},
};
use delay_formats::{
    coverage::Coverage,
    hash::{Domain, Fingerprint, IdMap},
    settings::Settings,
    verdict::{Conclusion, Stop},
};

/// The tasks have settled after so many steps without news.
const QUIET_STEPS: u32 = 192;

/// A kind of step gets a stall the first so many times that it is made.
const TIMES_MAX: u32 = 3;

/// A task does not make this step of the explorer's own execution.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Stall {
    /// How often such a step was made before.
    time: u32,
    /// All tasks of this node stall too.
    node: Option<Process>,
    step: u32,
    task: Process,
}

impl Stall {
    fn allows(self, world: &World, choice: Choice) -> bool {
        let task = match world.fairness().moved_by(choice) {
            _ if world.state.choosing().is_some() => return true,
            Some(Demand::Process(task) | Demand::Timer(task, _)) if choice.process == Process::CLOCK => task,
            _ if choice.process.is_environment() => return choice.process == Process::CLOCK,
            _ => choice.process,
        };
        task != self.task && (self.node.is_none() || world.state.tasks.node_of(task) != self.node)
    }
}

/// Tries the stalls, for about so many steps. It ends at once if the explorer's own execution lacks splits, which its coverage then names.
pub fn search(
    program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
    steps: u64,
) -> Outcome {
    let Worker { mut live, mut meter, .. } = scout_up_to(u32::MAX, program, settings, budget);
    let stalls = stalls_of(Driven::begin(&mut live, explorer), &mut meter);
    let (mut coverage, mut splits) = (Coverage::new(settings), program.options.splits);
    coverage.totals = live.totals();
    splits.extend(&coverage.totals.lacks);
    let mut found = None;
    for stall in stalls {
        if splits != program.options.splits || found.is_some() || meter.is_spent() || live.totals().steps >= steps {
            break;
        }
        let mut driven = Driven::begin(&mut live, explorer);
        run(stall, &mut driven, &mut meter);
        found = driven.finding();
    }
    let stop = if meter.is_spent() { Stop::Time } else { Stop::Delays };
    Outcome { coverage, stop: found.map_or(stop.into(), Conclusion::from) }
}

/// Runs the explorer's own execution, and notes where it could stall.
fn stalls_of(mut driven: Driven<'_, '_>, meter: &mut Meter<'_>) -> Vec<Stall> {
    let (mut stalls, mut times, mut places) = (Vec::new(), IdMap::<u64, u32>::default(), IdMap::default());
    settle(&mut driven, &mut Novelty::default(), meter, |driven| {
        let step = driven.at.steps;
        driven.step(driven.first()?)?;
        let world = driven.live.world();
        let (task, tasks) = (world.actor(), &world.state.tasks);
        if !task.is_environment() {
            let place = place_of(driven.live, task);
            let kind = place.with(places.insert(task.number(), place.short()).unwrap_or(0));
            let time = *times.entry(kind.short()).and_modify(|time| *time += 1).or_default();
            if time < TIMES_MAX {
                let node = tasks.node_of(task).filter(|root| tasks.members(*root).len() > 1);
                stalls.extend([None, node].map(|node| Stall { time, node, step, task }));
            }
        }
        Some(())
    });
    stalls.sort_unstable_by_key(|stall| (stall.time, stall.node.is_some(), stall.step));
    stalls.dedup();
    stalls
}

/// Where the actor has come to in the code, whichever node it is on.
fn place_of(live: &Live<'_>, actor: Process) -> Fingerprint {
    let (world, access) = (live.world(), last_access(live, actor).map(|site| (site.line(), site.column())));
    let wakes = world.events().iter().any(|event| matches!(event, Event::Enabled { .. }));
    Fingerprint::of_value(Domain::Part, &(world.task(actor).origin(), world.task(actor).marks(), access, wakes))
}

/// The explorer's own execution up to the stall, then the others alone, then all again.
fn run(stall: Stall, driven: &mut Driven<'_, '_>, meter: &mut Meter<'_>) {
    let usual = |driven: &mut Driven<'_, '_>| driven.step(driven.first()?);
    while driven.at.steps < stall.step && meter.tick(Progress::default).is_none() && usual(driven).is_some() {}
    let mut novelty = Novelty::default();
    settle(driven, &mut novelty, meter, |driven| {
        let is_allowed = |choice: &Choice| stall.allows(driven.live.world(), *choice);
        let choice = Some(driven.first()?).filter(is_allowed).or_else(|| driven.others().find(is_allowed))?;
        driven.step(choice)
    });
    settle(driven, &mut novelty, meter, usual);
}

/// Makes steps until none is possible, or they have long shown nothing new.
fn settle(
    driven: &mut Driven<'_, '_>,
    novelty: &mut Novelty,
    meter: &mut Meter<'_>,
    mut step: impl FnMut(&mut Driven<'_, '_>) -> Option<()>,
) {
    let (mut news, end) = (driven.at.steps, driven.at.steps + KEPT_STEPS_MAX);
    while driven.at.steps < end.min(news + QUIET_STEPS)
        && meter.tick(Progress::default).is_none()
        && step(driven).is_some()
    {
        if driven.live.path().last().is_some_and(|choice| novelty.is_new(driven.live.world(), *choice)) {
            news = driven.at.steps;
        }
    }
}
