//! Which timers a random walk may fire early: while a task can still run, or before a timer that is due sooner.
//!
//! A timer that fires early brings a distant goal within reach of a short walk. But it also repairs real hangs: a keepalive expires although
//! heartbeats arrive, and the node reconnects. So a walk keeps timers in their order if it can afford to wait for them. Tasks may then still
//! lag a little, because some programs only get on once their timers drift apart.

use crate::search::{
    budget::Meter,
    execution::{
        driven::Driven,
        run_on::{RanOn, RunOn},
    },
};
use delay_core::{
    ids::Process,
    world::{Choice, World},
};
use delay_formats::{limits::LONG_STEPS, verdict::Goal};

/// A walk keeps timers in order only if the longest wait runs out at least this many times within `max_steps`.
const WAITS_MIN: u64 = 12;

/// The timing of one walk.
#[derive(Clone, Copy, Debug, Default)]
pub(crate) struct Timing {
    /// The longest wait that the walk can afford, in nanoseconds. With 0, any timer can fire early.
    affordable: u64,
    /// The step and the time at which the tasks last had nothing to do.
    idle_step: u64,
    idle_time: u64,
    /// The nanoseconds by which tasks may lag: half of their last pause.
    lag: u64,
}

impl Timing {
    /// Measures how fast time passes in the default schedule, at whose start `driven` stands. If that schedule does not reach the goal,
    /// nothing shows that waiting is enough, and any timer can fire early.
    pub(crate) fn measure(driven: &mut Driven<'_, '_>, goal: Goal, meter: &mut Meter<'_>) -> Self {
        let mut run_on = RunOn::default();
        run_on.awaits_body = goal == Goal::Body;
        if !driven.live.world().state.environment.plan.lets_time_pass()
            || !matches!(run_on.run(driven, meter), Ok(RanOn::FarEnough))
        {
            return Self::default();
        }
        let (world, max_steps) = (driven.live.world(), u64::from(driven.live.options().max_steps));
        let has_just_cooled = |(monitor, since)| goal == Goal::Monitor(monitor as u32) && since > world.choices() / 2;
        let is_reached = !world.fairness().owes(goal) || world.state.specifications.hot().any(has_just_cooled);
        let pace = if is_reached { world.state.clock.now() / world.steps().max(1) } else { 0 };
        Self { affordable: pace.saturating_mul(max_steps / WAITS_MIN), ..Self::default() }
    }

    /// Records that the tasks have nothing to do, or that the walk begins. `world` is the state after the pause.
    pub(super) fn note_pause(&mut self, world: &World, began: u64) {
        (self.idle_step, self.idle_time) = (world.steps(), world.state.clock.now());
        if self.idle_time > began {
            self.lag = (self.idle_time - began) / 2;
        }
    }

    /// Whether timers have to fire in order now. Any timer can fire early in three cases:
    /// - The program does not read the clock. The engine then restarts the period of an interval that a `select!` polls again, so the
    ///   order of the deadlines is not tokio's.
    /// - The longest wait takes too many steps. That wait is the longest of all executions so far, not only of this one.
    /// - The tasks have been busy for so long that they may never wait.
    fn keeps_order(&self, world: &World) -> bool {
        world.state.environment.plan.premises.reads_clock
            && (1..=self.affordable).contains(&world.ledger.recorder.longest_wait.nanos)
            && world.steps() - self.idle_step <= LONG_STEPS.into()
    }

    /// Whether the walk may make this choice instead of letting a task run, or instead of firing the next timer.
    pub(super) fn allows(&self, world: &World, choice: Choice) -> bool {
        let Some(time) = world.fairness().deadline_of(choice).filter(|_| self.keeps_order(world)) else { return true };
        let next = Choice { process: Process::CLOCK, alternative: 0 };
        match world.fairness().deadline_of(next).filter(|_| world.state.enabled() == 0) {
            // The task of the next timer may wake late by half of the pause.
            Some(next) => time.saturating_sub(next) <= next.saturating_sub(world.state.clock.now()) / 2,
            None => time <= self.idle_time.saturating_add(self.lag),
        }
    }

    /// Whether a walk that began at the time `began` has not yet outlived the longest wait, so that a pending timer may still lead to the
    /// goal. That happens if a fault makes time pass much more slowly than in the default schedule.
    pub(super) fn has_held_back_timer(&self, world: &World, began: u64) -> bool {
        self.keeps_order(world) && world.state.clock.now() - began <= world.ledger.recorder.longest_wait.nanos
    }
}
