//! Draws one random *incident*: a short stretch of an execution in which a few lasting conditions overlap. Read this file first.
//!
//! A task or a whole node pauses, a link is slow, or a fault happens (`conditions.rs`). Each condition lasts for about as long as one
//! of the program's own waits. Meanwhile all other tasks go on, and timers fire in their order once no task can run. When a
//! condition ends, the messages and timers that have piled up are taken in any order. Each incident draws its own rates and
//! durations (`mix.rs`). In some incidents, an outage also moves from host to host (`rolling.rs`).
//!
//! The following ideas were tried and rejected, because they found the seeded bugs of our benchmark (the scoreboard in
//! `docs/evaluation.md`) no sooner: a latency for each message; links or timers that are slow throughout; conditions that prefer rare
//! events or end at one; and incidents that begin at a rare step of the default schedule.

mod conditions;
mod mix;
mod rolling;

use crate::search::execution::driven::choices_of;
use conditions::{Condition, Conditions, End, recoveries};
use delay_core::{
    ids::Process,
    random::SplitMix64,
    world::{
        Choice, Demand, World,
        state::offers::{Cause, Offer},
    },
};
use mix::Mix;
pub(crate) use mix::Waits;
use rolling::Rolling;

/// How many times an incident may try to begin a pause, a slow link or a fault before one step.
const ATTEMPTS_MAX: u32 = 3;

/// Says which choices the bound on delays still allows.
pub(crate) type Affordable<'a> = &'a dyn Fn(Choice) -> bool;

/// See the module.
pub(crate) struct Incident<'w> {
    mix: Mix,
    random: SplitMix64,
    waits: &'w mut Waits,
    conditions: Conditions,
    rolling: Option<Rolling>,
    /// The virtual time, which only moves when a timer fires.
    now: u64,
    step: u32,
    /// The latest step within the window or under a condition.
    disturbed_at: u32,
    /// A condition has ended, and no time has passed since.
    has_backlog: bool,
    /// The latest fault has no end yet.
    has_new_fault: bool,
}

impl<'w> Incident<'w> {
    /// `length` is the length of the default schedule, if that schedule ends.
    pub(crate) fn new(mut random: SplitMix64, waits: &'w mut Waits, length: Option<u32>, is_bounded: bool) -> Self {
        let mix = Mix::draw(length, &mut random);
        let mix = if is_bounded { mix.frugal() } else { mix };
        Self {
            rolling: mix.outage_steps.map(Rolling::new),
            mix,
            random,
            waits,
            conditions: Conditions::default(),
            now: 0,
            step: 0,
            disturbed_at: 0,
            has_backlog: false,
            has_new_fault: false,
        }
    }

    /// Whether further conditions can begin.
    pub(crate) fn is_unfolding(&self) -> bool {
        self.step < self.mix.window.end
    }

    /// Whether all conditions have ended, and the program has had some steps to react.
    pub(crate) fn is_over(&self) -> bool {
        self.step > self.disturbed_at + self.mix.aftermath
    }

    /// The next choice. The explorer's own is `first`.
    pub(crate) fn choose(&mut self, world: &World, first: Choice, is_affordable: Affordable<'_>) -> Choice {
        let choice = match world.state.choosing() {
            Some((process, outcomes)) => (self.mix.draws_outcomes || process.is_environment())
                .then(|| Choice { process, alternative: self.random.below(outcomes as usize) as u32 }),
            None => self.next_move(world, first, is_affordable),
        };
        if self.is_unfolding() || !self.conditions.is_empty() && self.step <= self.mix.last_step {
            self.disturbed_at = self.step;
        }
        self.step += 1;
        choice.filter(|choice| *choice != first && is_affordable(*choice)).unwrap_or(first)
    }

    fn next_move(&mut self, world: &World, first: Choice, is_affordable: Affordable<'_>) -> Option<Choice> {
        if self.now < world.state.clock.now() {
            (self.now, self.has_backlog) = (world.state.clock.now(), false);
        }
        if std::mem::take(&mut self.has_new_fault) {
            recoveries(world).for_each(|(_, demand)| self.begin(Condition::Fault(demand), self.now, world));
        }
        if std::mem::take(&mut self.mix.starts_late) {
            for task in world.state.tasks.present() {
                if self.random.below(3) == 0 {
                    self.begin(Condition::PausedTask(*task), self.now, world);
                }
            }
        }
        let mut attempts = if self.mix.window.contains(&self.step) { ATTEMPTS_MAX } else { 0 };
        if attempts == 0 && self.conditions.is_empty() && !self.is_shuffling() {
            return None;
        }
        loop {
            let offer = self.next_offer(world, first);
            let time = offer.map_or(u64::MAX, |offer| offer.cause.deadline().max(self.now));
            if let Some(condition) = self.conditions.take_ended(End { time, step: self.step }) {
                self.has_backlog = true;
                if let Condition::Fault(demand) = condition
                    && let Some((choice, _)) = self.any(recoveries(world).filter(|(_, met)| *met == demand))
                {
                    return Some(choice);
                }
                continue;
            }
            if attempts == 0 {
                return offer.map(|offer| offer.choice);
            }
            if self.roll_outage(world, time > self.now) {
                continue;
            }
            attempts -= 1;
            if let Some(fault) = self.draw_fault(world, offer, is_affordable) {
                self.has_new_fault = true;
                return Some(fault);
            }
            let Some(condition) = self.draw_slowness(world, offer?) else { return Some(offer?.choice) };
            self.begin(condition, time, world);
        }
    }

    /// Begins or moves the rolling outage if that is due. Returns whether it has done so.
    fn roll_outage(&mut self, world: &World, is_idle: bool) -> bool {
        // With ordered time, no round of the protocol could pass while a host stands still.
        self.rolling.take_if(|_| !world.state.environment.plan.lets_time_pass());
        let previous = self.rolling.as_ref().and_then(|it| it.host);
        let host = self.rolling.as_mut().and_then(|it| it.advance(world, self.step, is_idle, &mut self.random));
        let end = End { time: u64::MAX, step: self.mix.last_step };
        host.inspect(|host| self.conditions.move_outage(previous, *host, end)).is_some()
    }

    fn is_shuffling(&self) -> bool {
        self.mix.shuffles || self.has_backlog
    }

    /// One of the earliest offers that no condition prevents.
    fn next_offer(&mut self, world: &World, first: Choice) -> Option<Offer> {
        let preferred = (!self.is_shuffling()).then_some(first);
        let (mut best, mut least) = (None, (u64::MAX, 0));
        // Returns whether a later timer could still be the earliest offer.
        let mut consider = |offer: Offer| {
            let time = offer.cause.deadline().max(self.now);
            if time <= least.0 && self.conditions.allow(world, offer) {
                let lot = if preferred == Some(offer.choice) { 0 } else { 1 + self.random.below(1 << 30) };
                if (time, lot) < least {
                    (best, least) = (Some(offer), (time, lot));
                }
            }
            time <= least.0
        };
        let enabled = world.state.tasks.present().iter().filter(|task| world.state.alternatives_of(**task) > 0);
        for task in enabled.take(world.state.enabled() as usize) {
            world.fairness().offers_of(*task, |offer| _ = consider(offer));
        }
        world.fairness().timers().all(consider);
        best
    }

    /// Now and then, a condition that holds up this offer or some other task.
    fn draw_slowness(&mut self, world: &World, Offer { task, cause, .. }: Offer) -> Option<Condition> {
        if self.happens(self.mix.pauses) {
            let tasks = &world.state.tasks;
            // A task that seldom runs would otherwise seldom be late.
            let others = tasks.present().iter().copied().filter(|task| tasks.is_live(*task));
            let task = if self.random.below(3) == 0 { self.any(others)? } else { task };
            let node = tasks.node_of(task).filter(|_| self.random.below(3) == 0);
            return Some(node.map_or(Condition::PausedTask(task), Condition::Outage));
        }
        let Cause::Message { sender } = cause else { return None };
        self.happens(self.mix.slow_links).then_some(Condition::SlowLink { from: sender, to: task })
    }

    /// Now and then, a fault in the place of the next offer. It mostly hits the offer's message or node.
    fn draw_fault(&mut self, world: &World, offer: Option<Offer>, is_affordable: Affordable<'_>) -> Option<Choice> {
        let faults_of = |process| {
            let faults = choices_of(world, process).filter_map(|it| Some((it, world.fairness().fault_of(it)?)));
            faults.filter(|(choice, _)| is_affordable(*choice))
        };
        if !world.state.environment.has_faults_left() {
            return None;
        }
        // The first fault of a node is equally likely at each step of the window, and the next one at each remaining step.
        let steps_left = (self.mix.window.end - self.step) as usize;
        if self.rolling.as_ref().is_none_or(|it| it.has_moved) && self.random.below(steps_left + 1) == 0 {
            let faults: Vec<_> = faults_of(Process::FAULTS).collect();
            let of_kind = self.any(faults.chunk_by(|one, other| one.1.kind == other.1.kind))?;
            let node = offer.and_then(|offer| world.state.tasks.node_of(offer.task));
            let node = node.filter(|_| self.random.below(6) > 0);
            let own = self.any(of_kind.iter().filter(|(_, fault)| node.is_some() && fault.node == node));
            let (choice, fault) = own.or_else(|| self.any(of_kind.iter()))?;
            if let Some(rolling) = &mut self.rolling {
                rolling.note_fault(fault.node);
            }
            return Some(*choice);
        }
        let offer = offer.filter(|_| self.happens(self.mix.message_faults))?;
        let message_of = |choice| world.fairness().preview(choice)?.message;
        self.any(
            faults_of(offer.task).map(|(choice, _)| choice).filter(|it| message_of(*it) == message_of(offer.choice)),
        )
    }

    /// Draws how long a condition lasts that begins at this virtual time.
    fn begin(&mut self, condition: Condition, time: u64, world: &World) {
        self.waits.learn(world);
        let is_fault = matches!(condition, Condition::Fault(_));
        // With ordered time, no time passes while a task could run.
        let lets_time_pass = world.state.environment.plan.lets_time_pass() || is_fault;
        let timed = self.mix.half_waits.zip(self.waits.draw(&mut self.random)).filter(|_| lets_time_pass);
        let mut end = End { time: u64::MAX, step: self.mix.last_step };
        if matches!(condition, Condition::Fault(Demand::Restart(_))) && self.random.below(2) == 0 {
            end.step = self.step;
        } else if self.random.below(if is_fault { 4 } else { 32 }) == 0 {
            // The condition outlasts all that begins after it.
        } else if let Some((halves, wait)) = timed {
            let nanos = (u128::from(wait) * u128::from(halves) * self.random.below(1 << 16) as u128) >> 17;
            end.time = time.saturating_add(nanos.try_into().unwrap_or(u64::MAX));
        } else {
            let magnitude = 2 << self.random.below(self.mix.window.len().ilog2() as usize);
            end.step = end.step.min(self.step + (magnitude / 2 + self.random.below(magnitude)) as u32);
        }
        self.conditions.begin(condition, end);
    }

    /// Decides an event that happens so many times in the window, on average.
    fn happens(&mut self, times: u32) -> bool {
        self.random.below(self.mix.window.len()) < times as usize
    }

    fn any<T>(&mut self, items: impl Iterator<Item = T>) -> Option<T> {
        mix::any_of(items, &mut self.random)
    }
}
