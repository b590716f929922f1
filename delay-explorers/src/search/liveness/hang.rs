//! A body that returns in no schedule, while other tasks go on. That is a hang, unless the body plainly means to run for ever.

use super::{
    dead_end::{Temper, Walks, fair_choice},
    timing::Timing,
};
use crate::{
    any::AnyExplorer,
    search::{
        budget::{Budget, Progress},
        context::{Program, generator},
        execution::driven::{Driven, Position},
    },
};
use delay_core::{ids::Process, live::Live, world::rules::NEVER};
use delay_formats::{
    limits::{LONG_STEPS, WARM_UP_STEPS_MAX},
    verdict::{Finding, Goal, Violation},
};

/// A task that counts ticks has no far timer that would speak for it. So a body is given two virtual hours, in up to so many times `max_steps`.
const WAIT_NANOS: u64 = 2 * 3_600 * 1_000_000_000;
const WAIT_LENGTHS: u32 = 8;

/// Looks for a hang in the explorer's own schedule.
pub fn search(program: Program<'_>, explorer: &AnyExplorer, budget: &Budget<'_>) -> Option<Finding> {
    let mut walks = Walks { live: &mut program.live(), explorer, meter: &mut budget.meter() };
    let Some(at) = walks.last_wait(&Position::default()) else {
        return walks.live.violation().map(|_| crate::search::context::finding(walks.live, Vec::new()));
    };
    if is_meant(walks.live) || !walks.seems_dead(&at, Goal::Body) {
        return None;
    }
    walks.hang(&at)
}

/// Whether the test says that the body is endless, or the body waits in `pending()` or for a time that never comes.
pub fn is_meant(live: &Live<'_>) -> bool {
    let mut waits = live.world().task(Process::BODY).waiting();
    waits.all(|pending| pending.op.deadline() == Some(NEVER))
        || live.options().is_endless && !live.world().fairness().is_body_locked_out()
}

impl Walks<'_, '_, '_> {
    /// The hang that follows a position, where no schedule is known in which the body returns.
    pub(crate) fn hang(&mut self, from: &Position) -> Option<Finding> {
        let at = self.last_wait(from).filter(|_| !is_meant(self.live))?;
        let max_steps = self.live.options().max_steps;
        self.live.cut_after(max_steps.saturating_mul(WAIT_LENGTHS));
        let is_stuck = self.stays_asleep(&at).is_some();
        self.live.cut_after(max_steps);
        is_stuck.then(|| self.confirm(&at, Goal::Body))?
    }

    /// The same dead end, gone on with until the body waits for good: that is the line which its author looks for.
    pub fn until_the_body_waits(&mut self, finding: &Finding) -> Option<Finding> {
        let Violation::DeadEnd { monitor: None, .. } = finding.violation else { return None };
        let from = Position::of(finding);
        let at = self.last_wait(&from).or_else(|| self.first_wait_in_loop(&from))?;
        self.finding(&at, Goal::Body)
    }

    /// Where the body makes its last step, in the explorer's order from a position on. None if it keeps taking steps, or returns.
    fn last_wait(&mut self, from: &Position) -> Option<Position> {
        let (mut driven, mut last) = (Driven::begin(self.live, self.explorer), from.steps);
        driven.go_to(from)?;
        while driven.at.steps < last + LONG_STEPS {
            driven.step(driven.first()?)?;
            if driven.live.world().actor() == Process::BODY {
                last = driven.at.steps;
            }
            if last > from.steps + WARM_UP_STEPS_MAX || self.meter.tick(Progress::default).is_some() {
                return None;
            }
        }
        (driven.live.world().fairness().owes(Goal::Body) && waits(driven.live)).then(|| driven.at.until(last))
    }

    /// Where a body that polls in an endless loop first waits at a line of that loop. A wait in which it is blocked is preferred to a
    /// yield or a send. An explicit choice is no wait at all.
    fn first_wait_in_loop(&mut self, from: &Position) -> Option<Position> {
        let mut driven = Driven::begin(self.live, self.explorer);
        driven.go_to(from)?;
        let mut stops = Vec::new();
        while driven.at.steps < from.steps + LONG_STEPS {
            let world = driven.live.world();
            let body = world.task(Process::BODY);
            if !body.is_interrupted() && world.state.choosing().is_none_or(|(chooser, _)| chooser != Process::BODY) {
                let site = body.waiting().next().map(|pending| pending.site);
                stops.push((driven.at.steps, (site, waits(driven.live))));
            }
            if driven.first().and_then(|first| driven.step(first)).is_none() {
                break;
            }
        }
        let in_loop = &stops[stops.len() / 2..];
        let is_blocked = in_loop.iter().any(|(_, (_, is_blocked))| *is_blocked);
        let (step, _) =
            stops.iter().find(|(_, wait)| wait.1 == is_blocked && in_loop.iter().any(|(_, it)| it == wait))?;
        Some(driven.at.until(*step))
    }

    /// Some if nothing wakes the body: neither timers and faults at random, nor a long time.
    fn stays_asleep(&mut self, at: &Position) -> Option<()> {
        let (mut driven, random) = (Driven::begin(self.live, self.explorer), &mut generator(0, u32::MAX - 4, 0));
        driven.go_to(at)?;
        let began = driven.live.world().state.clock.now();
        while let Some(first) = driven.first() {
            let (world, is_early) = (driven.live.world(), driven.at.steps < at.steps + LONG_STEPS);
            if !is_early && !(1..WAIT_NANOS).contains(&(world.state.clock.now() - began)) {
                break;
            }
            let choice = is_early.then(|| fair_choice(world, Goal::Body, Temper::Wild, &Timing::default(), random));
            driven.step(choice.flatten().unwrap_or(first))?;
            if driven.live.world().actor() == Process::BODY || self.meter.tick(Progress::default).is_some() {
                return None;
            }
        }
        Some(())
    }
}

fn waits(live: &Live<'_>) -> bool {
    live.world().state.alternatives_of(Process::BODY) == 0
}
