//! Dead ends: states from which the body no longer returns, or a monitor no longer cools, while the program goes on.
//!
//! Faults stop, the schedule turns fair, and random walks try to reach the goal. If they do from one state and none does from the next,
//! the step between is the one to blame. That is evidence and no proof, so whatever speaks against it counts: one walk that gets there, a
//! walk that is cut short, a timer that has yet to fire.
//!
//! Where states repeat, the search's graph already shows from which states the body cannot return. The walks must still
//! agree, because a replay has no graph. Walks that check the body also inject faults, because the body may be waiting
//! for a crash.
//!
//! Some walks fire timers early, and a needless timeout can repair a hang. So the walks keep timers in order, apart from a small lag, if
//! the program reads the clock, the default schedule reaches the goal, and the longest wait runs out twelve times within `max_steps`.
//! Two periodic tasks that block each other until one is late by more than half a pause then count as a hang too.
//!
//! Source: Killian, Anderson, Jhala, Vahdat, "Life, death, and the critical transition" (MaceMC), NSDI'07.

use super::timing::Timing;
use crate::{
    any::AnyExplorer,
    search::{
        budget::{Meter, Progress},
        context::generator,
        execution::driven::{Driven, Position, any_of, any_task, recovery},
    },
};
use delay_core::{
    ids::Process,
    live::{Live, Status, has_ever_returned},
    random::SplitMix64,
    world::{Choice, World, rules::NEVER},
};
use delay_formats::verdict::{DeadEnd, Deviation, Finding, Forever, Goal};

/// So many walks of so many steps. The short ones come first, since most goals are near.
type Effort = &'static [(u32, u32)];

const GLANCE: Effort = &[(3, 256), (1, 1 << 10)];
const SCREEN: Effort = &[(12, 256), (4, 1 << 10)];
/// The three long walks have one [`Temper`] each. The wild one goes on up to `max_steps`.
const CONFIRM: Effort = &[(48, 256), (16, 1 << 10), (1, 1 << 13), (1, u32::MAX), (1, 1 << 13)];
const BLAME: Effort = &[(128, 1 << 10)];

/// A walk that `max_steps` cuts sooner says nothing.
const STEPS_MIN: u32 = 1 << 12;

/// Timers are collected over so many steps, since a loop waits for its timer only in a part of each round.
const ROUND: u32 = 32;

/// The maximum number of explicit choices in a row that a walk makes while another task could run.
const UNFAIR_MAX: u32 = 128;

/// The steps after which a long execution is first checked for any dead end.
const NEAR_STEPS: u32 = 512;

/// Whether an execution has so many deviations that taking out one upsets the others. Minimising then rebuilds the execution.
pub fn is_tangled(deviations: &[Deviation]) -> bool {
    deviations.len() > 3
}

/// How a walk treats time, as far as its [`Timing`] allows.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Temper {
    /// Time passes only when no task can run. After a stall, tasks need that to work off their overdue ticks and messages.
    Patient,
    /// The next timer now and then fires although a task can run, which a task that never waits needs.
    Calm,
    /// Any timer can fire, and the body may get the fault that it waits for.
    Wild,
}

impl Temper {
    fn of_walk(number: u64) -> Self {
        [Self::Patient, Self::Wild, Self::Calm, Self::Wild][number as usize % 4]
    }
}

/// Walks of one program.
#[derive(Debug)]
pub struct Walks<'w, 'b, 'm> {
    /// The live execution. [`Live::watch`] must be off.
    pub live: &'w mut Live<'b>,
    /// The one that positions deviate from.
    pub explorer: &'w AnyExplorer,
    /// Once it is spent, no state is a dead end.
    pub meter: &'w mut Meter<'m>,
}

impl Walks<'_, '_, '_> {
    /// Whether a few walks fail to reach the goal.
    pub fn seems_dead(&mut self, at: &Position, goal: Goal) -> bool {
        self.all_stay(at, goal, GLANCE)
    }

    /// Whether all walks do.
    pub fn is_dead(&mut self, at: &Position, goal: Goal) -> bool {
        self.all_stay(at, goal, CONFIRM)
    }

    fn all_stay(&mut self, at: &Position, goal: Goal, effort: Effort) -> bool {
        let lengths = effort.iter().flat_map(|(walks, steps)| (0..*walks).map(move |_| *steps));
        let mut timing = Timing::default();
        lengths.zip(0..).all(|(steps, number)| {
            // The first walk is patient, so it needs no timing, and it often ends the check.
            if number == 1 {
                timing = Timing::measure(&mut Driven::begin(self.live, self.explorer), goal, self.meter);
            }
            let (mut driven, temper) = (Driven::begin(self.live, self.explorer), Temper::of_walk(number));
            driven.go_to(at).is_some() && Walk { goal, steps, temper, timing, number }.stays(&mut driven, self.meter)
        })
    }

    /// The dead end at this position, if it is one.
    pub fn confirm(&mut self, at: &Position, goal: Goal) -> Option<Finding> {
        self.is_dead(at, goal).then(|| self.finding(at, goal))?
    }

    pub(crate) fn finding(&mut self, at: &Position, goal: Goal) -> Option<Finding> {
        self.live.watch(Some(Forever::DeadEnd(DeadEnd { step: at.steps, goal })));
        let mut driven = Driven::begin(self.live, self.explorer);
        let found = driven.go_to(at).and_then(|()| driven.finding());
        self.live.watch(None);
        found
    }

    /// The first dead end on the way to a position. `hang.rs` judges a body that returns from nowhere.
    ///
    /// In a [tangled](is_tangled) execution it may be a later one: finding the first takes many walks, and minimising moves it anyway.
    pub fn locate(&mut self, end: &Position, goal: Goal, can_return: &mut Option<bool>) -> Option<Finding> {
        self.locate_from((!is_tangled(&end.until(NEAR_STEPS).deviations)).then_some(0), end, goal, can_return)
    }

    /// The first dead end from the step `from` on, before which the goal is within reach. Without `from`, any dead end will do.
    pub fn locate_from(
        &mut self,
        from: Option<u32>,
        end: &Position,
        goal: Goal,
        can_return: &mut Option<bool>,
    ) -> Option<Finding> {
        let mut driven = Driven::begin(self.live, self.explorer);
        driven.go_to(end)?;
        let world = driven.live.world();
        let (is_exact, mut from) = (from.is_some(), from.unwrap_or(0));
        let is_locked_out = world.fairness().is_body_locked_out();
        if let Goal::Monitor(number) = goal {
            from =
                from.max(world.state.specifications.hot().find(|(monitor, _)| *monitor == number as usize)?.1 as u32);
        } else {
            if can_return.is_none() {
                // A walk that was cut short speaks against a dead end, but it has not returned.
                let has_returned = !self.is_dead(&Position::default(), goal) && has_ever_returned();
                *can_return = (!self.meter.is_spent()).then_some(has_returned);
            }
            if !(*can_return)? {
                return if is_locked_out { self.confirm(end, goal) } else { self.hang(end) };
            }
        }
        if is_exact { self.first_dead(from, end, goal) } else { self.any_dead(from, end, goal) }
    }

    /// A dead end on the way to `end`. Each walk repeats the steps before it, so a long execution is tried at earlier steps first.
    fn any_dead(&mut self, from: u32, end: &Position, goal: Goal) -> Option<Finding> {
        let earlier = (0..8).map(|doublings| from + (NEAR_STEPS << doublings)).take_while(|step| 2 * step < end.steps);
        earlier.chain([end.steps]).find_map(|step| self.confirm(&end.until(step), goal))
    }

    /// The first dead end on the way to `end`, from the step `from` on.
    ///
    /// Often one step closes the way back, and a few walks from each candidate are enough to find it. But the way back can also become
    /// unlikely long before it closes, for example if it needs a well-timed election. A few walks then blame a step that is too early,
    /// so the search goes on from there with many walks.
    fn first_dead(&mut self, from: u32, end: &Position, goal: Goal) -> Option<Finding> {
        let suspect = first_step(from, end.steps, |step| self.all_stay(&end.until(step), goal, SCREEN))?;
        if suspect < end.steps && self.is_to_blame(&end.until(suspect), goal) {
            return self.finding(&end.until(suspect), goal);
        }
        if !self.is_dead(end, goal) {
            return None;
        }
        let is_dead = |step| step == end.steps || self.is_to_blame(&end.until(step), goal);
        let dead = first_step(suspect + 1, end.steps, is_dead)?;
        self.finding(&end.until(dead), goal)
    }

    /// Whether a position before the end is a dead end already. That takes further walks if there is time for them, because a report
    /// that stops too early leaves the damage out.
    fn is_to_blame(&mut self, at: &Position, goal: Goal) -> bool {
        self.is_dead(at, goal) && (self.all_stay(at, goal, BLAME) || self.meter.is_spent())
    }
}

/// The first step in `from..=last` that `is_dead`, if all later ones are too. `from` may lie past `last`.
fn first_step(mut from: u32, last: u32, mut is_dead: impl FnMut(u32) -> bool) -> Option<u32> {
    // Each walk repeats the steps before it, so the search starts where they are few.
    let (mut dead, mut stride) = (from.min(last), 16);
    while !is_dead(dead) {
        if dead == last {
            return None;
        }
        (from, dead, stride) = (dead + 1, last.min(dead + stride), 2 * stride);
    }
    while from < dead {
        let middle = from.midpoint(dead);
        if is_dead(middle) { dead = middle } else { from = middle + 1 }
    }
    Some(dead)
}

/// The goals that are still to be reached.
pub(crate) fn owed(world: &World) -> Vec<Goal> {
    let monitors = world.state.specifications.hot().map(|(number, _)| Goal::Monitor(number as u32));
    monitors.chain(world.fairness().owes(Goal::Body).then_some(Goal::Body)).collect()
}

/// One random walk towards a goal.
pub(crate) struct Walk {
    pub(crate) goal: Goal,
    pub(crate) steps: u32,
    pub(crate) temper: Temper,
    pub(crate) timing: Timing,
    /// The seed of its choices.
    pub(crate) number: u64,
}

impl Walk {
    /// Walks on from where `driven` stands. Returns whether that speaks for a dead end.
    pub(crate) fn stays(self, driven: &mut Driven<'_, '_>, meter: &mut Meter<'_>) -> bool {
        let Self { goal, steps, temper, mut timing, number } = self;
        let (random, world) = (&mut generator(0, u32::MAX - 2, number), driven.live.world());
        let (began, began_at) = (world.choices(), world.state.clock.now());
        timing.note_pause(world, began_at);

        // The timers of some thousand steps ago, later ones, and those of the last steps.
        let (mut far, mut later, mut last) = (Vec::new(), Vec::new(), Vec::new());
        let (max_steps, mut unfair) = (u64::from(driven.live.options().max_steps), 0);
        for walked in 0..=steps {
            let world = driven.live.world();
            let has_cooled = |(monitor, since)| goal == Goal::Monitor(monitor as u32) && since > began;
            if !world.fairness().owes(goal) || world.state.specifications.hot().any(has_cooled) {
                return false;
            }
            // Where time is ordered no walk can fire a far timer early.
            if !world.state.environment.plan.lets_time_pass() {
                if walked % (STEPS_MIN / 2) == 0 {
                    far = std::mem::take(&mut later);
                }
                later.extend((walked % (STEPS_MIN / 2) < ROUND).then(|| timers(world)).into_iter().flatten());
                let is_near_cut = world.steps() + u64::from(ROUND) >= max_steps;
                last.extend(is_near_cut.then(|| timers(world)).into_iter().flatten());
            }
            let Some(first) = driven.first() else {
                let is_cut = driven.live.status() == Status::Truncated && world.steps() >= max_steps;
                let has_far_timer =
                    last.iter().any(|timer| far.contains(timer)) || timing.has_held_back_timer(world, began_at);
                return is_cut && walked >= STEPS_MIN && !has_far_timer;
            };
            if walked == steps {
                break;
            }
            // A loop of explicit choices gives the other tasks no turn, so the walk is not fair.
            let starves = |(chooser, _)| {
                world.state.tasks.present().iter().any(|it| *it != chooser && world.state.alternatives_of(*it) > 0)
            };
            unfair = if world.state.choosing().is_some_and(starves) { unfair + 1 } else { 0 };
            if unfair > UNFAIR_MAX {
                return false;
            }
            let choice = fair_choice(world, goal, temper, &timing, random);
            let (is_idle, now) = (world.state.enabled() == 0, world.state.clock.now());
            if driven.step(choice.unwrap_or(first)).is_none() || meter.tick(Progress::default).is_some() {
                return false;
            }
            if is_idle {
                timing.note_pause(driven.live.world(), now);
            }
        }
        true
    }
}

fn timers(world: &World) -> Vec<(Process, u64)> {
    let of = |task: &Process| {
        let (task, deadlines) = (*task, world.task(*task).waiting().filter_map(|pending| pending.op.deadline()));
        deadlines.filter(|deadline| *deadline != NEVER).map(move |deadline| (task, deadline))
    };
    world.state.tasks.present().iter().flat_map(of).collect()
}

/// The next choice of a walk. None if no task can run, so that the explorer's own choice lets time pass.
pub(crate) fn fair_choice(
    world: &World,
    goal: Goal,
    temper: Temper,
    timing: &Timing,
    random: &mut SplitMix64,
) -> Option<Choice> {
    let is_wild = temper == Temper::Wild;
    if let Some((process, _)) = world.state.choosing() {
        return any_of(world, process, random);
    }
    let unusual = match random.below(32) {
        0..4 => recovery(world),
        4 if temper != Temper::Patient => (world.state.alternatives_of(Process::CLOCK) > 0)
            .then_some(Choice { process: Process::CLOCK, alternative: 0 }),
        5..8 if is_wild => any_of(world, Process::CLOCK, random),
        8 if is_wild && goal == Goal::Body => any_of(world, Process::FAULTS, random),
        _ => None,
    };
    unusual.filter(|choice| timing.allows(world, *choice)).or_else(|| {
        let process = any_task(world, |_| true, random)?;
        // Some of the later alternatives lose messages.
        let takes_any = is_wild || !world.state.environment.is_hostile();
        if takes_any { any_of(world, process, random) } else { Some(Choice { process, alternative: 0 }) }
    })
}
