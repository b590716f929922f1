//! Every single fault at every step of the default schedule in turn. Each one is a trial (`trial.rs`).
//!
//! The sweep gives the claim "any one fault in the first 14s". A crash runs with each state that it can leave on the disk.
//!
//! A fault that lasts runs with two *outages*. The long one ends after the program's longest wait. In the short one, a node restarts
//! at once. Any other fault would have no effect if it ended at once, so it lasts until it was noticed and all tasks wait.
//!
//! A crash or a partition changes nothing until a message is lost or a task of the node would have run. As long as each step changes the
//! state exactly as it does in the default schedule, the same fault at those steps would lead to the same state, so it is skipped there.
//! A crash with a short outage is never skipped, because what the node does at its start can come between any two steps.
//! The explorer's state does not count, so the tasks that can run in that state may go on in another order than after the skipped fault.
//! Futures cannot be copied, so each trial that is not skipped executes the steps before its fault again.
//!
//! Timers fire in the order of their real deadlines. Once a timer has lost its deadline, the sweep starts again with the time of day in
//! the state. The other strategies go on without it, because they try other orders of timers anyway, and their states then repeat.
//! Apart from the incidents of a cluster, they start the period of an interval again whenever another branch of its `select!` wins,
//! unless the program reads the clock or time is ordered.
//!
//! Shards divide the steps by their virtual times. The numbers of steps would not do, because each shard learns of further steps at its
//! own pace. A shard skips a fault only after a trial of its own, so several shards may run the same state.

use super::{
    Ended, Strategy, Turn,
    shared::{Grain, Shared},
    trial::{Interruption, Runner, Trial},
};
use crate::search::{
    budget::{Meter, Spent},
    execution::{driven::recovery, run_on::RanOn},
};
use delay_core::{
    ids::Process,
    live::{Live, Options, has_restarted_timer},
    world::Choice,
};
use delay_formats::{
    coverage::FaultReach,
    hash::{Fingerprint, IdMap},
    limits::{RUN_ON_STEPS, WARM_UP_STEPS_MAX},
    settings::{Premises, fault::Kind},
};

/// A search does not end early before its sweep is done. If the default schedule has no end, so many steps are enough.
const STEPS_MIN: u32 = 256;

/// See the module.
pub(super) struct Sweep<'b> {
    runner: Option<Runner<'b>>,
    progress: Progress,
}

/// How far a sweep has come.
struct Progress {
    /// The step of the next trial, and the faults at that step that are done.
    step: u32,
    done: usize,
    /// The next fault has run with a long outage, and has yet to run with a short one.
    is_short_due: bool,
    /// How many of the earlier steps belong to this shard.
    own_steps: u32,
    /// For each store of a crashed node: the way in which the next trial loses its writes, and the number of ways.
    losses: Vec<(u32, u32)>,
    /// What each of the first steps of the default schedule has changed.
    changes: Vec<u64>,
    /// The latest trials of each fault of nodes.
    known: IdMap<u64, Known>,
    /// The faults that have run, and the time before which all have.
    reach: FaultReach,
    /// A trial has failed, or `max_steps` has cut one too early, so the reach no longer grows.
    is_cut: bool,
    is_done: bool,
}

/// Where a fault of nodes leads to a state that has run.
#[derive(Clone, Copy)]
struct Known {
    /// The last such step.
    until: u32,
    /// The fault is a crash after which the node can restart.
    restarts: bool,
}

/// How long a fault lasts. See the module.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Outage {
    Long,
    Short,
}

impl Sweep<'_> {
    pub(super) fn new() -> Self {
        let progress = Progress {
            step: 0,
            done: 0,
            is_short_due: false,
            own_steps: 0,
            losses: Vec::new(),
            changes: Vec::new(),
            known: IdMap::default(),
            reach: FaultReach { before: Some(0), ..FaultReach::default() },
            is_cut: false,
            is_done: false,
        };
        Self { runner: None, progress }
    }
}

impl Progress {
    /// Runs the next trial. Returns false if none is left.
    fn run_next<'b>(
        &mut self,
        live: &mut Live<'b>,
        shared: &mut Shared<'_, 'b>,
        meter: &mut Meter<'_>,
    ) -> Result<bool, Interruption> {
        let mut trial = Trial::begin(live, shared, meter).with_any_fault(shared);
        let Some((choice, outage)) = self.find_next(&mut trial, shared)? else {
            self.is_done = true;
            return Ok(false);
        };
        let fault = name_of_node_fault(&trial, choice);
        let is_crash = trial.world().fairness().fault_of(choice).is_some_and(|fault| fault.kind == Kind::Crash);
        if fault.is_some() && self.changes.len() <= 2 * self.step as usize {
            self.record_changes(&mut trial, shared)?;
        }
        let executions = trial.driven.live.executions();
        trial.step(choice)?;
        if fault.is_some() {
            self.lose_writes(&mut trial)?;
        }
        let can_end = recovery(trial.world()).is_some();
        let restarts_at_once = is_crash && outage == Outage::Short;
        let unnoticed = if fault.is_some() && !restarts_at_once { self.follow_default(&mut trial)? } else { self.step };
        if outage == Outage::Short {
            if !is_crash {
                trial.run_until_idle()?;
            }
            trial.recover()?;
            if trial.driven.first().and(recovery(trial.world())).is_some_and(|end| !trial.can_afford(end)) {
                self.reach.delays = shared.settings.max_delays;
            }
        }
        self.reach.has_outages |= can_end;
        // The search may go on after a failure, so the trial counts as done before it is checked.
        if !self.next_losses() {
            self.is_short_due = can_end && outage == Outage::Long;
            self.done += usize::from(!self.is_short_due);
            if let Some(fault) = fault {
                let until = self.known.get(&fault).map_or(unnoticed, |known| known.until.max(unnoticed));
                self.known.insert(fault, Known { until, restarts: is_crash && can_end });
            }
        }
        // An execution that had to start again has learnt of further steps, which change the default schedule.
        if trial.driven.live.executions() != executions {
            self.known.clear();
            self.changes.clear();
        }
        self.count(trial.finish(shared)?, shared);
        Ok(true)
    }

    /// Follows the default schedule to the next fault that has to run.
    fn find_next(
        &mut self,
        trial: &mut Trial<'_, '_, '_>,
        shared: &Shared<'_, '_>,
    ) -> Result<Option<(Choice, Outage)>, Interruption> {
        trial.go_to(self.step)?;
        while let Some(first) = trial.driven.first().filter(|_| self.step < RUN_ON_STEPS) {
            let now = trial.world().state.clock.now();
            self.reach_to(Some(now));
            let is_own = shared.facts.shard.owns(Fingerprint::default().with(now).short() >> 32);
            for choice in is_own.then(|| trial.faults()).into_iter().flatten().skip(self.done) {
                if !trial.can_afford(choice) {
                    self.reach.delays = shared.settings.max_delays;
                } else if let Some(outage) = self.next_outage(trial, choice) {
                    return Ok(Some((choice, outage)));
                }
                self.done += 1;
            }
            trial.step(first)?;
            (self.step, self.done, self.is_short_due) = (self.step + 1, 0, false);
            self.own_steps += u32::from(is_own);
        }
        if let Some(finding) = trial.driven.finding() {
            return Err(Interruption::Found(finding));
        }
        let steps_max = RUN_ON_STEPS.min(trial.driven.live.options().max_steps);
        if self.step < RUN_ON_STEPS && trial.world().steps() < steps_max.into() {
            self.reach_to(None);
        }
        Ok(None)
    }

    fn reach_to(&mut self, before: Option<u64>) {
        if !self.is_cut {
            self.reach.before = before;
        }
    }

    /// The outage with which a fault at the present step has yet to run.
    fn next_outage(&self, trial: &Trial<'_, '_, '_>, choice: Choice) -> Option<Outage> {
        let known = name_of_node_fault(trial, choice).and_then(|name| self.known.get(&name));
        match known.filter(|known| self.step <= known.until) {
            _ if self.is_short_due => Some(Outage::Short),
            Some(known) => known.restarts.then_some(Outage::Short),
            None => Some(Outage::Long),
        }
    }

    /// Records the changes of the default schedule well beyond the present step, and comes back to that step.
    fn record_changes<'b>(&mut self, trial: &mut Trial<'_, 'b, '_>, shared: &Shared<'_, 'b>) -> Result<(), Spent> {
        let length = (4 * self.step).max(STEPS_MIN) as usize;
        trial.restart(shared);
        self.changes.clear();
        while let Some(change) = step_and_compare(trial)?.filter(|_| self.changes.len() < length) {
            self.changes.push(change);
        }
        // No step of another execution matches the steps after the end.
        self.changes.resize(length, 0);
        trial.restart(shared);
        trial.go_to(self.step)
    }

    /// Settles what each store of a crashed node loses.
    fn lose_writes(&mut self, trial: &mut Trial<'_, '_, '_>) -> Result<(), Spent> {
        let mut store = 0;
        while let Some((process @ Process::FAULTS, _)) = trial.driven.first().and(trial.world().state.choosing()) {
            if store == self.losses.len() {
                let ways = trial.choices().count() as u32;
                self.losses.push((0, ways));
            }
            trial.step(Choice { process, alternative: self.losses[store].0 })?;
            store += 1;
        }
        Ok(())
    }

    /// Turns to the next combination of losses. Returns false after the last one.
    fn next_losses(&mut self) -> bool {
        while let Some((way, ways)) = self.losses.pop() {
            if way + 1 < ways {
                self.losses.push((way + 1, ways));
                return true;
            }
        }
        false
    }

    /// Goes on until a step differs from that of the default schedule. Returns the number of that step.
    fn follow_default(&self, trial: &mut Trial<'_, '_, '_>) -> Result<u32, Spent> {
        let mut step = self.step;
        while let Some(expected) = self.changes.get(step as usize)
            && step_and_compare(trial)? == Some(*expected)
        {
            step += 1;
        }
        Ok(step)
    }

    fn count(&mut self, ran_on: RanOn, shared: &mut Shared<'_, '_>) {
        shared.coverage.probed += 1;
        self.reach.schedules += 1;
        self.is_cut |= matches!(ran_on, RanOn::MaxSteps);
        shared.coverage.baseline.iter_mut().for_each(|baseline| ran_on.note_long_wait(baseline));
    }
}

/// Identifies the default schedule across the shards of a search.
fn hash_of_assumptions(options: &Options) -> u32 {
    let Premises { fates, reads_clock } = options.premises;
    let premises = Fingerprint::default().with(fates as u64).with(reads_clock.into());
    options.splits.to_words().into_iter().map(u64::from).fold(premises, Fingerprint::with).short() as u32
}

/// Identifies a crash or a partition across the steps of an execution.
fn name_of_node_fault(trial: &Trial<'_, '_, '_>, choice: Choice) -> Option<u64> {
    let world = trial.world();
    let is_of_nodes = choice.process == Process::FAULTS && world.state.choosing().is_none();
    let preview = is_of_nodes.then(|| world.fairness().preview(choice))??;
    // A partition names nodes by their positions, which change when another node starts.
    Some(Fingerprint::default().with(preview.op).with(world.state.alternatives_of(Process::FAULTS).into()).short())
}

/// Makes the explorer's own choice. Returns a hash of who moved and what that has changed; none if the execution was over.
fn step_and_compare(trial: &mut Trial<'_, '_, '_>) -> Result<Option<u64>, Spent> {
    let sum_of_parts = |trial: &mut Trial<'_, '_, '_>| {
        trial.driven.live.fingerprint();
        trial.world().state.sum_of_parts()
    };
    let before = sum_of_parts(trial);
    if !trial.step_by_default()? {
        return Ok(None);
    }
    let (change, world) = (sum_of_parts(trial).minus(before), trial.world());
    Ok(Some(change.with(world.actor().number().into()).with(world.state.clock.now()).short()))
}

impl<'s, 'b> Strategy<'s, 'b> for Sweep<'b> {
    fn take_turn(&mut self, shared: &mut Shared<'s, 'b>, steps: u64) -> Result<Turn, Box<Ended>> {
        let runner = self.runner.get_or_insert_with(|| {
            let mut program = shared.program_of(Grain::Coarse);
            program.options.premises.reads_clock |= has_restarted_timer();
            self.progress.reach.assumptions = hash_of_assumptions(&program.options);
            Runner::new(program)
        });
        let mut meter = shared.budget.meter();
        let ran = runner.repeat(steps, |live| self.progress.run_next(live, shared, &mut meter));
        let steps = runner.end_turn_with_any_fault(shared, ran);
        self.progress.is_cut |= runner.has_passed_failure;
        if has_restarted_timer() && !runner.program.options.premises.reads_clock {
            *self = Self::new();
        }
        let progress = &self.progress;
        // The merge needs the reach of a shard even if no fault was in its share.
        let is_needed = progress.reach.schedules > 0 || !shared.facts.shard.is_whole();
        shared.coverage.totals.one_fault = Some(progress.reach).filter(|it| is_needed && it.before != Some(0));
        // Late steps cost more and repeat what earlier ones have shown, so the sweep's share shrinks as it advances.
        let factor = 1 + u64::from(progress.own_steps * progress.own_steps / (STEPS_MIN * STEPS_MIN));
        Ok(Turn { steps: factor * steps?, is_done: progress.is_done })
    }

    fn is_required(&self, shared: &Shared<'s, 'b>, _: u64) -> bool {
        let has_end = shared.facts.default_steps < WARM_UP_STEPS_MAX && !shared.facts.is_cluster();
        has_end || self.progress.own_steps < STEPS_MIN
    }
}
