//! A bound as an answer, for a program that has no last state: SES up to a few delays, on executions that are long enough.
//!
//! An execution that is cut counts only if it has *settled*: for some *idle* steps the body has been back, no monitor has stayed hot,
//! and no task has made a new *move*, from one place in its code to another. Else the length is raised. One that cannot settle is a dead end.

use crate::{
    any::AnyExplorer,
    search::{
        Outcome, Program,
        budget::{Budget, Meter, Progress},
        deepen,
        execution::driven::{Driven, Position},
        liveness::{
            dead_end::{Walks, fair_choice},
            hang,
        },
        sampling::{guided::who, ss::generator},
        saved::Keep,
    },
};
use delay_core::{
    ids::Process,
    live::{Live, Status},
    world::{Choice, World, rules::NEVER},
};
use delay_formats::{
    coverage::Bounded,
    hash::{IdMap, IdSet},
    limits::LONG_STEPS,
    settings::Settings,
    verdict::{Finding, Goal},
};

/// Executions that need more steps to settle are beyond any bound.
const LENGTH_MAX: u32 = 4 * LONG_STEPS;

/// Steps in which the body has to return once the schedule turns fair.
const FAIR_STEPS: u32 = 256;

/// Most cut executions of one search that walks start from, and that seem dead ends and are none.
const GLANCES_MAX: usize = 256;
const FALSE_ALARMS_MAX: u32 = 2;

/// Raises the bound up to so many delays. The coverage has the last one whose executions have all settled. It stops where it lacks splits.
pub fn search(
    program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
    delays_max: u32,
    idle: u32,
) -> Outcome {
    let mut cuts = Cuts::new(program, explorer, budget, idle);
    let longest = LENGTH_MAX.min(program.options.max_steps);
    let first = cuts.first_length(longest);
    // Where nothing settles, short executions can still show a failure or a hang.
    let (mut can_settle, mut length) = (first.is_some(), first.unwrap_or(Length { all: 64 + idle, tail: idle }));
    let (mut delays, mut bounded) = (delays_max.min(1), None);
    loop {
        let (mut outcome, cut) = within(delays, length, program, explorer, settings, budget);
        outcome.coverage.bounded = bounded;
        if !outcome.stop.is_end() {
            return outcome;
        }
        let needed = cuts.needed(&cut);
        if let Some(finding) = cuts.found.take().or_else(|| cuts.dead_end()) {
            return Outcome { stop: finding.into(), ..outcome };
        }
        let coverage = &mut outcome.coverage;
        if !coverage.totals.lacks.is_empty() || cuts.meter.is_spent() {
            return outcome;
        }
        let longer = length.raised_to(needed, longest);
        if can_settle && longer != length {
            length = longer;
            continue;
        }
        can_settle &= needed.all <= length.all && needed.tail <= length.tail;
        if can_settle && coverage.has_no_gaps() {
            bounded = Some(Bounded { idle: (!cut.is_empty()).then_some(idle), ..coverage.up_to(delays) });
            coverage.bounded = bounded;
        }
        if delays == delays_max {
            return outcome;
        }
        delays = if coverage.frontier == 0 { delays_max } else { delays + 1 };
    }
}

/// SES with many delays, on executions about as long as the first needs to settle. It claims nothing of those that it cuts.
pub fn deep(
    program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
    delays: u32,
    idle: u32,
) -> Option<Outcome> {
    let Length { all, tail } = Cuts::new(program, explorer, budget, idle).first_length(LENGTH_MAX)?;
    Some(within(delays, Length { all: all + 4 * delays, tail }, program, explorer, settings, budget).0)
}

/// SES within a bound and a length, on one thread, and the executions that it has cut.
fn within(
    delays: u32,
    length: Length,
    mut program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
) -> (Outcome, Vec<Position>) {
    program.options.patience = u64::MAX;
    let (bounded, keep) = (Settings { max_delays: Some(delays), jobs: 1, ..*settings }, Keep::only_cuts(length.tail));
    let mut outcome = deepen::up_to(length.all, program, explorer, &bounded, budget, &keep);
    let coverage = &mut outcome.coverage;
    (coverage.max_delays, coverage.cut_after) =
        (settings.max_delays, (coverage.truncated > 0).then_some(coverage.longest as u32));
    (outcome, keep.cuts.unwrap_or_default().into_inner())
}

/// Whether a ticker or a loop that polls can keep a program going while the others wait. It has no last state then, unless a `checkpoint` makes states repeat.
pub fn ticks_for_ever(mut program: Program<'_>, explorer: &AnyExplorer, budget: &Budget<'_>) -> bool {
    (program.options.premises_are_given, program.options.max_steps) = (true, LENGTH_MAX);
    let (mut live, mut meter) = (program.live(), budget.meter());
    // The loop may be the body's, or one that the body would stop.
    [true, false].into_iter().any(|favours_body| {
        let mut driven = Driven::begin(&mut live, explorer);
        while let Some(first) = driven.first().filter(|_| meter.tick(Progress::default).is_none()) {
            let state = &driven.live.world().state;
            let favoured =
                state.tasks.present().iter().copied().filter(|task| (*task == Process::BODY) == favours_body);
            let mut movers = [Process::CLOCK].into_iter().chain(favoured);
            let process = movers.find(|process| state.choosing().is_none() && state.alternatives_of(*process) > 0);
            if driven.step(process.map_or(first, |process| Choice { process, alternative: 0 })).is_none() {
                break;
            }
        }
        live.world().steps() >= LENGTH_MAX.into() && !live.world().ledger.has_checkpoints()
    })
}

/// Where executions are cut: after so many steps in all, and so many after the body has returned.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Length {
    all: u32,
    tail: u32,
}

/// A length that is not in sight.
const UNKNOWN: u32 = u32::MAX;

impl Length {
    fn raised_to(self, needed: Self, longest: u32) -> Self {
        let raised = |now: u32, needed: u32| match needed {
            UNKNOWN => 2 * now,
            _ if needed > now => needed.max(now + now / 4),
            _ => now,
        };
        Self { all: raised(self.all, needed.all).min(longest), tail: raised(self.tail, needed.tail).min(longest) }
    }
}

/// What the executions that were cut have shown.
struct Cuts<'c, 'b> {
    live: Live<'b>,
    explorer: &'c AnyExplorer,
    meter: Meter<'c>,
    idle: u32,
    /// The earliest step of each move, counted from where the body has returned.
    moves: IdMap<u64, u32>,
    /// The places that some task has left.
    left: IdSet<u64>,
    /// The executions of the last search that still owe something.
    owing: Vec<(Position, Goal)>,
    /// A failure of one that was finished fairly.
    found: Option<Finding>,
    can_return: Option<bool>,
    false_alarms: u32,
}

impl<'c, 'b> Cuts<'c, 'b> {
    fn new(mut program: Program<'b>, explorer: &'c AnyExplorer, budget: &'c Budget<'c>, idle: u32) -> Self {
        program.options.premises_are_given = true;
        let (live, meter, moves, left) = (program.live(), budget.meter(), IdMap::default(), IdSet::default());
        Self {
            live,
            explorer,
            meter,
            idle,
            moves,
            left,
            owing: Vec::new(),
            found: None,
            can_return: None,
            false_alarms: 0,
        }
    }

    /// The length at which the explorer's own execution has settled, with room for a body that delays hold up.
    fn first_length(&mut self, longest: u32) -> Option<Length> {
        let Length { all, tail } = self.needed(&[Position { deviations: Vec::new(), steps: longest }]);
        let room = if self.live.world().fairness().owes(Goal::Body) { 1 } else { 4 };
        (all <= longest).then(|| Length { all: (room * all).min(longest), tail })
    }

    /// The length at which these executions have settled.
    fn needed(&mut self, cuts: &[Position]) -> Length {
        let (mut returned, mut timers) = (0, IdSet::default());
        self.owing.clear();
        for cut in cuts {
            let Some(step) = self.follow(cut) else { return Length { all: UNKNOWN, tail: UNKNOWN } };
            returned = returned.max(step);
            // One that the horizon has ended is as long as it gets.
            if matches!(self.live.status(), Status::Finished | Status::Violated)
                || self.live.world().state.is_quiescent()
            {
                continue;
            }
            let world = self.live.world();
            let stale =
                world.state.specifications.hot().filter(|(_, since)| world.choices() - since > self.idle.into());
            let goals = stale
                .map(|(number, _)| Goal::Monitor(number as u32))
                .chain(is_awaited(&self.live).then_some(Goal::Body));
            self.owing.extend(goals.map(|goal| (cut.clone(), goal)));
            let sleeps =
                |task: &&Process| world.task(**task).waiting().any(|it| it.op.deadline().is_some_and(|at| at != NEVER));
            timers.extend(world.state.tasks.present().iter().filter(sleeps).map(|task| place(world, *task)));
        }
        // What follows a timer that has never fired is new too.
        let is_known = timers.is_subset(&self.left) && self.owing.iter().all(|(_, goal)| *goal == Goal::Body);
        let tail = if is_known { self.moves.values().max().unwrap_or(&0) + self.idle } else { UNKNOWN };
        Length { all: if self.owing.is_empty() { tail.saturating_add(returned) } else { UNKNOWN }, tail }
    }

    /// Notes the moves of an execution. Returns the last step at which the body was awaited.
    ///
    /// An explorer may run a task that yields for ever, which tokio does not. Such an execution is finished fairly, and its loop does not count.
    fn follow(&mut self, cut: &Position) -> Option<u32> {
        let (mut driven, random) = (Driven::begin(&mut self.live, self.explorer), &mut generator(0, u32::MAX - 5, 0));
        let (mut places, mut awaited, mut solo, mut unfair) = (IdMap::<u32, u64>::default(), 0, 0, 0);
        while let Some(first) = driven.first() {
            let world = driven.live.world();
            if driven.at.steps == cut.steps && is_awaited(driven.live) && solo > (cut.steps / 8 * 7).max(FAIR_STEPS / 8)
            {
                unfair = solo;
            }
            if driven.at.steps >= cut.steps + if unfair > 0 { FAIR_STEPS + self.idle } else { 0 } {
                break;
            }
            for task in world.state.tasks.present() {
                places.entry(task.number()).or_insert_with(|| place(world, *task));
            }
            // Delays within the loop may let another task make a step.
            solo += u32::from(first.process == world.actor() && world.state.choice_count() > 1);
            let fair = (unfair > 0).then(|| fair_choice(world, Goal::Body, false, random).unwrap_or(first));
            let made = if let Some(choice) = fair { driven.step(choice) } else { driven.follow(cut) };
            made.filter(|()| self.meter.tick(Progress::default).is_none())?;
            let world = driven.live.world();
            awaited = if is_awaited(driven.live) { world.steps() as u32 } else { awaited };
            let (actor, step) = (world.actor(), world.steps() as u32 - awaited);
            if !actor.is_environment() {
                let to = place(world, actor);
                let from = places.get_mut(&actor.number()).map_or(0, |known| std::mem::replace(known, to));
                self.left.insert(from);
                self.moves
                    .entry(from.rotate_left(1) ^ to)
                    .and_modify(|first| *first = step.min(*first))
                    .or_insert(step);
            }
        }
        self.found = self.found.take().or_else(|| driven.finding().filter(|_| unfair > 0));
        Some(awaited.saturating_sub(unfair))
    }

    /// A dead end among the executions that still owe something.
    fn dead_end(&mut self) -> Option<Finding> {
        let extended = self.meter.budget().extended();
        let mut walks = Walks { live: &mut self.live, explorer: self.explorer, meter: &mut extended.meter() };
        for (cut, goal) in self.owing.iter().step_by(self.owing.len() / GLANCES_MAX + 1) {
            if self.false_alarms == FALSE_ALARMS_MAX || self.meter.is_spent() {
                break;
            }
            if walks.seems_dead(cut, *goal) {
                match walks.locate(cut, *goal, &mut self.can_return) {
                    None => self.false_alarms += 1,
                    found => return found,
                }
            }
        }
        None
    }
}

/// Whether the body is still to return.
fn is_awaited(live: &Live<'_>) -> bool {
    live.world().fairness().owes(Goal::Body) && !hang::is_meant(live)
}

/// Which kind of task this is, and where it waits.
fn place(world: &World, task: Process) -> u64 {
    who(world, task).with(world.task(task).marks()).short()
}
