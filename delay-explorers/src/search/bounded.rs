//! A bound as an answer, for a program that has no last state: SES up to a few delays, on executions that are long enough.
//!
//! An execution that is cut counts only if it has *settled*: for some *idle* steps the body has been back, no monitor has stayed hot,
//! and no task has made a new *move*, from one place in its code to another. Else the length is raised. One that cannot settle is a dead end.

use super::{
    Outcome, Program,
    budget::{Budget, Meter, Progress},
    dead_end::Walks,
    deepen,
    driven::{Driven, Position},
    guided::who,
    hang,
    saved::Keep,
};
use crate::any::AnyExplorer;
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
    // Where nothing settles, short executions can still show a failure or a hang.
    let needed = cuts.needed(&[Position { deviations: Vec::new(), steps: longest }]).filter(|steps| *steps <= longest);
    let (mut can_settle, mut length) = (needed.is_some(), needed.unwrap_or(2 * idle));
    let (mut delays, mut bounded) = (delays_max.min(1), None);
    length += length / 8;
    loop {
        let keep = Keep::only_cuts();
        let mut outcome = within(delays, length.min(longest), program, explorer, settings, budget, &keep);
        outcome.coverage.bounded = bounded;
        if !outcome.stop.is_end() {
            return outcome;
        }
        let needed = cuts.needed(&keep.cuts.unwrap_or_default().into_inner());
        if let Some(finding) = cuts.dead_end() {
            return Outcome { stop: finding.into(), ..outcome };
        }
        let coverage = &mut outcome.coverage;
        if !coverage.totals.lacks.is_empty() || cuts.meter.is_spent() {
            return outcome;
        }
        let is_settled = needed.is_some_and(|steps| steps <= length.min(longest));
        if can_settle && !is_settled && length < longest {
            length = needed.map_or(2 * length, |steps| steps.max(length + length / 4));
            continue;
        }
        can_settle &= is_settled;
        if can_settle && coverage.has_no_gaps() {
            bounded = Some(Bounded { idle: coverage.cut_after.map(|_| idle), ..coverage.up_to(delays) });
            coverage.bounded = bounded;
        }
        if delays == delays_max {
            return outcome;
        }
        delays = if coverage.frontier == 0 { delays_max } else { delays + 1 };
    }
}

/// SES within a bound and a length, on one thread.
pub fn within(
    delays: u32,
    length: u32,
    mut program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
    keep: &Keep<'_>,
) -> Outcome {
    program.options.patience = u64::MAX;
    let bounded = Settings { max_delays: Some(delays), jobs: 1, ..*settings };
    let mut outcome = deepen::up_to(length, program, explorer, &bounded, budget, keep);
    outcome.coverage.max_delays = settings.max_delays;
    outcome
}

/// Whether timers alone keep a program going, if they fire as early as they can. It has no last state then, unless a `checkpoint` makes states repeat.
pub fn ticks_for_ever(mut program: Program<'_>, explorer: &AnyExplorer, budget: &Budget<'_>) -> bool {
    program.options.premises_are_given = true;
    let (mut live, mut meter) = (program.live(), budget.meter());
    let (mut driven, mut ticks) = (Driven::begin(&mut live, explorer), 0);
    while let Some(first) = driven.first().filter(|_| ticks < LONG_STEPS && meter.tick(Progress::default).is_none()) {
        let (state, actor) = (&driven.live.world().state, driven.live.world().actor());
        // A body that goes on may stop the ticker.
        let others = state.tasks.present().iter().copied().filter(|task| *task != Process::BODY);
        let woken = Some(actor).filter(|actor| ticks > 0 && !actor.is_environment());
        let mut movers = [Process::CLOCK].into_iter().chain(woken).chain(others);
        let process = movers.find(|process| state.choosing().is_none() && state.alternatives_of(*process) > 0);
        ticks += u32::from(process == Some(Process::CLOCK));
        if driven.step(process.map_or(first, |process| Choice { process, alternative: 0 })).is_none() {
            break;
        }
    }
    ticks == LONG_STEPS && !live.world().ledger.has_checkpoints()
}

/// What the executions that were cut have shown.
struct Cuts<'c, 'b> {
    live: Live<'b>,
    explorer: &'c AnyExplorer,
    meter: Meter<'c>,
    idle: u32,
    /// The earliest step of each move.
    moves: IdMap<u64, u32>,
    /// The places that some task has left.
    left: IdSet<u64>,
    /// The executions of the last search that still owe something.
    owing: Vec<(Position, Goal)>,
    can_return: Option<bool>,
    false_alarms: u32,
}

impl<'c, 'b> Cuts<'c, 'b> {
    fn new(mut program: Program<'b>, explorer: &'c AnyExplorer, budget: &'c Budget<'c>, idle: u32) -> Self {
        program.options.premises_are_given = true;
        let (live, meter, moves, left) = (program.live(), budget.meter(), IdMap::default(), IdSet::default());
        Self { live, explorer, meter, idle, moves, left, owing: Vec::new(), can_return: None, false_alarms: 0 }
    }

    /// The length at which these executions have settled; none if that is not in sight.
    fn needed(&mut self, cuts: &[Position]) -> Option<u32> {
        let (mut returned, mut timers) = (0, IdSet::default());
        self.owing.clear();
        for cut in cuts {
            returned = returned.max(self.follow(cut)?);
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
        let news = self.moves.values().fold(returned, |latest, step| latest.max(*step));
        // What follows a timer that has never fired is new too.
        let is_known = self.owing.is_empty() && timers.is_subset(&self.left);
        is_known.then_some(if cuts.is_empty() { 0 } else { news + self.idle })
    }

    /// Notes the moves of an execution. Returns the last step at which the body was awaited.
    fn follow(&mut self, cut: &Position) -> Option<u32> {
        let (mut driven, mut awaited) = (Driven::begin(&mut self.live, self.explorer), 0);
        let mut places: IdMap<u32, u64> = IdMap::default();
        while driven.at.steps < cut.steps && driven.first().is_some() {
            let world = driven.live.world();
            for task in world.state.tasks.present() {
                places.entry(task.number()).or_insert_with(|| place(world, *task));
            }
            driven.follow(cut).filter(|()| self.meter.tick(Progress::default).is_none())?;
            let world = driven.live.world();
            let (actor, step) = (world.actor(), world.steps() as u32);
            if !actor.is_environment() {
                let to = place(world, actor);
                let from = places.get_mut(&actor.number()).map_or(0, |known| std::mem::replace(known, to));
                self.left.insert(from);
                self.moves
                    .entry(from.rotate_left(1) ^ to)
                    .and_modify(|first| *first = step.min(*first))
                    .or_insert(step);
            }
            awaited = if is_awaited(driven.live) { step } else { awaited };
        }
        Some(awaited)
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
