//! Runs a few random executions to learn about a program. A *survey* (see `mod.rs`) finds the splits that the program needs or must not
//! get. Other functions check that the program is deterministic, or look for a failure, at random or near a failing path.
//!
//! The executions are limited by counts, so they are the same on every machine unless the time budget runs out first.

use crate::{
    any::AnyExplorer,
    search::{
        budget::Budget,
        context::{Context, Program, finding, generator},
        execution::{
            driven::{Driven, Position},
            run::again,
        },
        liveness::dead_end::Walks,
        sampling::{
            parallel::{Sample, Worker},
            random::{Walk, walk},
        },
    },
};
use delay_core::{
    live::{Live, Status},
    random::SplitMix64,
    world::Choice,
};
use delay_formats::{
    settings::{
        Premises,
        splits::{Class, Splits},
    },
    verdict::{DeadEnd, Deviation, Finding, Forever, Goal, Violation},
};

/// The maximum numbers of executions and steps of a survey. A `select!` that each execution reaches hides its random order
/// with probability 2^-32.
const SURVEYED_MAX: u64 = 32;
const SURVEYED_STEPS_MAX: u64 = 1 << 13;

/// The maximum number of steps of all walks near a path.
const NEAR_STEPS_MAX: u64 = 1 << 14;

/// The maximum number of steps in one execution, so that an endless execution leaves some steps to the others.
const STEPS_MAX: u32 = 1 << 10;

fn scout<'b, 's>(mut program: Program<'b>, context: &Context<'s, '_>) -> Worker<'b, 's> {
    program.options.max_steps = program.options.max_steps.min(STEPS_MAX);
    // The temperature is a count of steps, and these executions count their steps differently.
    program.options.temperature = None;
    Worker::new(program, context.settings, &context.budget)
}

fn sample(worker: &mut Worker<'_, '_>, context: &Context<'_, '_>, number: u64) -> Sample {
    walk(Walk::UNIFORM, worker, context.explorer, context.settings.seed, number)
}

/// Whether a survey could rule out any of these splits. Those of starts, ready ops and overdue timers hold for every program.
pub fn needs_survey(splits: &Splits) -> bool {
    let with_those = |splits| [Class::Begin, Class::Ready, Class::Due].into_iter().fold(splits, Splits::everywhere);
    with_those(*splits) != with_those(splits.boundaries())
}

/// Adds splits to programs. A program is surveyed once, before its first split that [needs that](needs_survey).
#[derive(Clone, Debug, Default)]
pub struct Splitter {
    /// What the survey has found, under these premises and with memory watched or not.
    surveyed: Option<((Premises, bool), Splits)>,
}

impl Splitter {
    /// The program with these splits too.
    pub fn split<'b>(&mut self, context: &Context<'_, 'b>, more: &Splits) -> Program<'b> {
        let mut program = context.program;
        if !needs_survey(&program.options.splits) {
            program.options.splits.extend(&self.survey(context));
            program.options.patience /= 8;
        }
        program.options.splits.extend(more);
        program
    }

    /// The splits that the program needs, and those that rule others out.
    pub fn survey(&mut self, context: &Context<'_, '_>) -> Splits {
        let under = (context.program.options.premises, context.program.options.watches);
        self.surveyed.take_if(|(before, _)| *before != under);
        self.surveyed
            .get_or_insert_with(|| (under, survey(&Context { budget: context.budget.extended(), ..*context })))
            .1
    }
}

/// Looks at the program without splits. Returns those that it needs, and those that rule others out.
fn survey(context: &Context<'_, '_>) -> Splits {
    let Context { mut program, ref budget, .. } = *context;
    (program.options.splits, program.options.premises_are_given) = (program.options.splits.boundaries(), true);
    let mut worker = scout(program, context);
    let mut found = Splits::NONE;
    for number in 0..SURVEYED_MAX {
        let is_spent = matches!(sample(&mut worker, context, number), Sample::Spent(_));
        found.extend(&worker.live.survey());

        if is_spent || budget.is_spent() || is_slow(&worker.live) || worker.coverage.transitions > SURVEYED_STEPS_MAX {
            break;
        }
    }
    found.extend(worker.live.world().ledger.assumptions.splits.lacking());
    found
}

/// Whether polls of tasks leave thread-locals changed, as one execution shows.
pub fn changes_locals(context: &Context<'_, '_>) -> bool {
    let mut program = context.program;
    if program.options.splits.is_current_thread() {
        return false;
    }
    // A poll that is interrupted would be compared with the start of another.
    program.options.splits = Splits::NONE;
    let mut worker = scout(program, context);
    matches!(sample(&mut worker, context, 0), Sample::Taken) && worker.live.changes_locals()
}

/// Looks for a failure in uniformly random executions, for about so many steps. They can show races on memory that no search sees.
pub fn probe(context: &Context<'_, '_>, steps: u64) -> Option<Finding> {
    let mut worker = scout(context.program, context);
    for number in 0.. {
        match sample(&mut worker, context, number) {
            Sample::Found(deviations) => return Some(finding(&worker.live, deviations)),
            // An execution without steps never asks the meter.
            Sample::Taken if worker.coverage.transitions + number < steps && !context.budget.is_spent() => {}
            _ => break,
        }
    }
    None
}

/// Whether the program does the same when it is given the same choices.
pub fn repeats(context: &Context<'_, '_>) -> bool {
    let mut worker = scout(context.program, context);
    (0..SURVEYED_MAX).all(|number| {
        !matches!(sample(&mut worker, context, number), Sample::Uncontrolled(_)) && again(&mut worker.live).is_ok()
    })
}

/// A survey near a failing path, which may lead where no random execution did. Returns only what rules splits out.
pub fn survey_near(mut program: Program<'_>, explorer: &AnyExplorer, path: &[Choice], budget: &Budget<'_>) -> Splits {
    program.options.watches &= program.options.splits.watches_memory();
    (program.options.splits, program.options.premises_are_given) = (program.options.splits.boundaries(), true);
    program.options.max_choices = program.options.max_choices.min(path.len() as u64 + 32);
    let (mut live, mut found) = (program.live(), Splits::NONE);
    for number in 0..SURVEYED_MAX {
        walk_near(&mut live, explorer, path, &mut generator(0, 0, number));
        found.extend(&live.survey());
        if is_slow(&live) || budget.is_spent() || live.totals().steps > SURVEYED_STEPS_MAX {
            break;
        }
    }
    found
}

/// Whether an execution has ended in a way that takes long.
fn is_slow(live: &Live<'_>) -> bool {
    matches!(
        live.violation(),
        Some(
            Violation::Uncontrolled { .. }
                | Violation::Spinning { .. }
                | Violation::Stuck { .. }
                | Violation::Undecided { .. }
        )
    )
}

/// Looks for a violation near a path that was found with fewer splits, and cannot be followed with these.
pub fn look_near(context: &Context<'_, '_>, path: &[Choice], like: &Violation) -> Option<Finding> {
    let Context { program, explorer, ref budget, .. } = *context;
    if let Violation::DeadEnd { at, .. } = like {
        return dead_end_near(context, path, at.goal);
    }
    let mut live = program.live();
    (0..=NEAR_STEPS_MAX / (path.len() as u64 + 16)).take_while(|_| !budget.is_spent()).find_map(|number| {
        let deviations = walk_near(&mut live, explorer, path, &mut generator(0, 0, number))?;
        live.violation()?.is_like(like).then(|| finding(&live, deviations))
    })
}

fn dead_end_near(context: &Context<'_, '_>, path: &[Choice], goal: Goal) -> Option<Finding> {
    let (live, explorer) = (&mut context.program.live(), context.explorer);
    let (meter, mut can_return) = (&mut context.budget.meter(), None);
    (0..SURVEYED_MAX).find_map(|number| {
        let steps = 2 * path.len() as u32 + 16;
        live.watch(Some(Forever::DeadEnd(DeadEnd { step: steps, goal })));
        let deviations = walk_near(live, explorer, path, &mut generator(0, 0, number));
        live.watch(None);
        let (end, mut walks) = (Position { deviations: deviations?, steps }, Walks { live, explorer, meter });
        walks.seems_dead(&end, goal).then(|| walks.locate(&end, goal, &mut can_return))?
    })
}

/// One execution that makes the choices of the path where it can, and strays a few times.
fn walk_near(
    live: &mut Live<'_>,
    explorer: &AnyExplorer,
    path: &[Choice],
    random: &mut SplitMix64,
) -> Option<Vec<Deviation>> {
    let (mut driven, mut ahead, persists) = (Driven::begin(live, explorer), path.iter().copied(), random.below(5));
    for _ in 0..8 * path.len() + 64 {
        if driven.live.status() != Status::Running {
            return Some(driven.at.deviations);
        }
        let world = driven.live.world();
        let actor = world.actor();
        let is_interrupted = world.state.tasks.is_live(actor) && world.task(actor).is_interrupted();
        let wanted = match world.state.choosing() {
            _ if random.below(path.len() + 2) == 0 => None,
            Some(_) if is_interrupted => None,
            Some((process, _)) => ahead.find(|choice| choice.process == process),
            None if is_interrupted && random.below(4) < persists => Some(Choice { process: actor, alternative: 0 }),
            None => ahead.find(|choice| choice.alternative < world.state.alternatives_of(choice.process)),
        };
        match wanted {
            Some(wanted) => {
                let choice = driven.choices().find(|it| *it == wanted).or_else(|| driven.choices().last())?;
                driven.step(choice)?;
            }
            None => driven.step_after(random.below(world.state.choice_count() as usize) as u32).ok()?.then_some(())?,
        }
    }
    None
}
