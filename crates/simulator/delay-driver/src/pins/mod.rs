//! Reproduces the failure of a saved schedule, such as a pin, in a program that may have been edited. Start with [`Incident::stage`].
//!
//! The [`Incident`] of the schedule consists of its deviations, each with an anchor (`anchors.rs`), and of the calls that race.
//! Edits shift the numbers of tasks, steps and calls. So if the exact replay passes or does not fit, a short search tries variants.
//!
//! A variant picks the racing calls (`calls.rs`), a seed, a step for each deviation in turn (`anchors.rs`), and at most one further
//! delay. Each pick has a *rank*, which is 1 for the most likely pick and higher for the others. Variants run in the order of their
//! *distance*, which is the product of those ranks.
//!
//! The faults of a random incident are tied to times and hosts instead of steps, and `faults.rs` makes their variants.

mod alignment;
mod anchors;
mod calls;
mod faults;

use crate::{driver::Driver, execution::Execution, need::Halt, search::allowance};
pub use alignment::Message;
use anchors::DETOUR;
use delay_sim::wire::{Deviation, Explorer, Fact, Injection, Label, Limits, Schedule, Settings, Trial, mix};
use std::{
    collections::{BTreeMap, HashSet},
    io,
    rc::Rc,
    time::Duration,
};

/// The pin of a fixed bug costs this many variants or this much work in every run, whichever is less.
pub(crate) const VARIANTS_MAX: usize = 128;
const WORK_MAX: u64 = allowance::WORK_MAX / 10;

/// A long test still gets this many variants, and one for each deviation, unless those take the work of a whole search.
pub(crate) const VARIANTS_MIN: usize = 8;

/// Work misses what a test computes between its steps. So further variants also end after a quarter of the test's time, or
/// after this time if that is longer.
const TIME_MIN: Duration = Duration::from_millis(2_500);

/// A schedule and its execution.
pub type Run = (Schedule, Rc<Execution>);

/// What a trace says has led to its failure.
#[derive(Debug)]
pub struct Incident {
    pub schedule: Schedule,
    /// The labels of the deviations that are no delays, but outcomes such as a fault or a short read.
    pub choices: Vec<Label>,
    /// The names of the racing calls by slot, or none if those are unknown.
    pub calls: Vec<String>,
    /// The messages around the faults, oldest first.
    pub messages: Vec<Message>,
}

/// The part of an incident that could not be staged.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Missing {
    Race,
    /// The deviation with this index.
    Deviation(usize),
    /// The injection with this index.
    Fault(usize),
}

/// What has become of an incident.
#[derive(Debug)]
pub struct Staged {
    /// A run with the saved failure, or else a run with the whole incident, or else the exact replay. It is narrated.
    pub run: Run,
    /// That run has the saved failure, or is an exact replay that fits and fails in any way.
    pub fails: bool,
    /// Set if no run has had the saved failure or the whole incident.
    pub missing: Option<Missing>,
    /// One run for each failure other than the saved one.
    pub other_failures: Vec<Run>,
}

/// The index of the first of the `saved` faults that the `execution` has not had in its full strength.
fn first_missing(saved: &[Injection], execution: &Execution) -> Option<usize> {
    let (mut injected, strength) = (execution.injections(), |it: &Injection| (it.disruption, it.lasts, it.amount));
    saved.iter().position(|fault| injected.extract_if(.., |it| strength(it) == strength(fault)).next().is_none())
}

/// Whether an `execution` has not had the race, the trial or the partner of its `settings`.
fn lacks_race(settings: &Settings, execution: &Execution) -> bool {
    settings.is_generated() && !execution.has(Fact::Raced)
        || settings.pair.is_some() && !execution.has(Fact::HasPartner)
}

impl Incident {
    /// The first part of the incident that did not happen in its `exact` replay.
    fn missing_in(&self, exact: &Execution) -> Option<Missing> {
        let Schedule { settings, deviations, .. } = &self.schedule;
        if let Some(scenario) = &settings.scenario {
            let raced = exact.calls.get(scenario.racing_slots()).filter(|_| exact.has(Fact::Raced));
            if raced.is_none_or(|raced| raced.iter().zip(&self.calls).any(|(call, name)| call.name.0 != *name)) {
                return Some(Missing::Race);
            }
        }
        if lacks_race(settings, exact) {
            return Some(Missing::Race);
        }
        if let Some(index) = first_missing(self.schedule.injections(), exact) {
            return Some(Missing::Fault(index));
        }
        let untaken = deviations.iter().position(|it| exact.taken.iter().all(|taken| taken.deviation != *it));
        untaken.filter(|_| exact.taken.len() < deviations.len()).map(Missing::Deviation)
    }

    /// Runs the schedule exactly as it was saved.
    pub fn replay(&self, driver: &mut Driver) -> Result<Staged, Halt> {
        let exact = driver.narrate(&self.schedule)?;
        let missing = self.missing_in(&exact).filter(|_| exact.passes() || exact.failure().is_some());
        let (has_failed, run) = (exact.failure().is_some(), (self.schedule.clone(), exact));
        let other_failures = Vec::from_iter((has_failed && missing.is_some()).then(|| run.clone()));
        Ok(Staged { run, fails: has_failed && missing.is_none(), missing, other_failures })
    }

    /// Replays the schedule, and searches around it if the replay passes or does not fit. `is_saved_failure` judges a narrated
    /// execution that has failed. The seed and the bound of the driver's budget have no effect.
    pub fn stage(
        &self,
        driver: &mut Driver,
        is_saved_failure: &dyn Fn(&Execution) -> Result<bool, Halt>,
    ) -> Result<Staged, Halt> {
        let staged = self.replay(driver)?;
        let exact = &staged.run.1;
        if !exact.passes() && staged.missing.is_none() {
            return Ok(staged);
        }
        if !exact.passes() && is_saved_failure(exact)? {
            return Ok(Staged { fails: true, missing: None, other_failures: Vec::new(), ..staged });
        }
        let (open, seen) = Default::default();
        Search { driver, incident: self, is_saved_failure, staged, open, added: 0, seen, work: 0 }.run()
    }
}

/// A schedule near the saved one, or the beginning of such a schedule.
struct Variant {
    schedule: Schedule,
    distance: usize,
    /// How many of the saved deviations are placed or left out. A further delay counts as one more.
    placed: usize,
    /// Each of those deviations is at its own anchor.
    is_faithful: bool,
}

impl Variant {
    fn followed_by(&self, deviation: Option<Deviation>, rank: usize, is_faithful: bool) -> Self {
        let mut schedule = self.schedule.clone();
        schedule.deviations.extend(deviation);
        let (distance, is_faithful) = (self.distance.saturating_mul(rank), self.is_faithful && is_faithful);
        Self { schedule, distance, placed: self.placed + 1, is_faithful }
    }
}

struct Search<'a> {
    driver: &'a mut Driver,
    incident: &'a Incident,
    is_saved_failure: &'a dyn Fn(&Execution) -> Result<bool, Halt>,
    staged: Staged,
    /// By distance, and then by the order in which they were added.
    open: BTreeMap<(usize, usize), Variant>,
    added: usize,
    seen: HashSet<(Schedule, usize)>,
    work: u64,
}

impl Search<'_> {
    fn run(mut self) -> Result<Staged, Halt> {
        let time = (self.driver.budget.total_time() / 4).max(TIME_MIN);
        let deadline = self.driver.runner.elapsed().saturating_add(time);
        let found = if self.incident.schedule.settings.incident.is_some() {
            self.move_faults(deadline)?
        } else {
            self.move_deviations(deadline)?
        };
        Ok(match found {
            Some(run) => Staged { run, fails: true, missing: None, ..self.staged },
            None => self.staged,
        })
    }

    /// Returns a run with the saved failure, if there is one.
    fn move_deviations(&mut self, deadline: Duration) -> Result<Option<Run>, Halt> {
        self.add_beginnings()?;
        while self.goes_on(deadline)
            && let Some((_, variant)) = self.open.pop_first()
        {
            if self.seen.insert((variant.schedule.clone(), variant.placed))
                && let Some(run) = self.try_variant(&variant)?
            {
                return Ok(Some(run));
            }
        }
        Ok(None)
    }

    fn goes_on(&self, deadline: Duration) -> bool {
        match self.seen.len().saturating_sub(self.incident.schedule.deviations.len()) {
            // The nearest variant decides whether the incident still happens.
            0 => true,
            1..VARIANTS_MIN => self.work < allowance::WORK_MAX,
            VARIANTS_MIN..VARIANTS_MAX => self.work < WORK_MAX && self.driver.runner.elapsed() < deadline,
            _ => false,
        }
    }

    fn add(&mut self, variant: Variant) {
        self.added += 1;
        self.open.insert((variant.distance, self.added), variant);
    }

    fn execute(&mut self, schedule: &Schedule, is_narrated: bool, is_proving: bool) -> Result<Rc<Execution>, Halt> {
        if self.driver.runner.is_interrupted() {
            return Err(io::Error::new(io::ErrorKind::Interrupted, "the run was interrupted").into());
        }
        let (limits, serial) = (self.driver.budget.limits(Duration::MAX), self.driver.oracle.serial_schedules);
        self.driver.runner.renew_deadline();
        let execution = self.driver.run(schedule, Limits { is_narrated, is_proving, ..limits })?;
        // Events cost about as much as a further execution, as does each serial order of a race.
        let executions = 1 + u64::from(is_narrated) + self.driver.oracle.serial_schedules - serial;
        self.work += executions * execution.work();
        Ok(execution)
    }

    /// Adds the variants without deviations.
    fn add_beginnings(&mut self) -> Result<(), Halt> {
        let Incident { schedule: Schedule { settings, seed, .. }, calls, .. } = self.incident;
        let mut alike = vec![settings.clone()];
        if let Some(saved) = &settings.scenario {
            let serial = Schedule::new(Settings { scenario: None, ..settings.clone() }, *seed, Vec::new());
            let serial = self.execute(&serial, false, true)?;
            let scenarios = calls::scenarios_like(saved, calls, &serial.callables).into_iter();
            alike = scenarios.map(|scenario| Settings { scenario: Some(scenario), ..settings.clone() }).collect();
        } else if let Some(saved) = settings.trial {
            // The test may have gained or lost an earlier command.
            let commands = self.driver.usual_commands(&self.incident.schedule)?.iter();
            let mut trials: Vec<_> = commands.map(|it| Trial { command: it.number, ..saved }).collect();
            trials.sort_by_key(|trial| trial.command.abs_diff(saved.command));
            alike = trials.into_iter().map(|trial| Settings { trial: Some(trial), ..settings.clone() }).collect();
        }
        for (settings, rank) in alike.iter().zip(1..) {
            let explorers = Explorer::ALL.iter().cycle().flat_map(|other| [settings.explorer, *other]);
            for (nth, explorer) in explorers.take(VARIANTS_MAX).enumerate() {
                let seed = if nth == 0 { *seed } else { mix(*seed, nth as u64) >> u32::BITS };
                let settings = Settings { explorer, ..settings.clone() };
                let (schedule, distance) = (Schedule::new(settings, seed, Vec::new()), rank * (DETOUR * nth).max(1));
                self.add(Variant { schedule, distance, placed: 0, is_faithful: true });
            }
        }
        Ok(())
    }

    /// Runs a variant, and adds those that continue it. Returns the run if it has the saved failure.
    fn try_variant(&mut self, variant: &Variant) -> Result<Option<Run>, Halt> {
        let (schedule, saved) = (&variant.schedule, &self.incident.schedule.deviations);
        let next = saved.get(variant.placed);
        let execution = self.execute(schedule, next.is_some(), next.is_some())?;
        if execution.failure().is_some() {
            let narrated = self.execute(schedule, true, false)?;
            if narrated.failure().is_some() && (self.is_saved_failure)(&narrated)? {
                return Ok(Some((schedule.clone(), narrated)));
            }
            self.note_other_failure((schedule.clone(), narrated));
        }
        if lacks_race(&schedule.settings, &execution) || execution.taken.len() < schedule.deviations.len() {
            return Ok(None);
        }
        if variant.is_faithful {
            self.note_progress(variant, &execution)?;
        }
        if let Some(next) = next {
            let is_choice = self.incident.choices.contains(&next.label);
            for anchors::Pick { deviation, rank, is_faithful } in anchors::picks(next, is_choice, &execution) {
                self.add(variant.followed_by(deviation, rank, is_faithful));
            }
        } else if variant.placed == saved.len() {
            for (delay, rank) in anchors::further_delays(saved, &execution).zip(1..) {
                self.add(variant.followed_by(Some(delay), DETOUR * rank, true));
            }
        }
        Ok(None)
    }

    /// The `execution` of a faithful variant has had all deviations of that variant.
    fn note_progress(&mut self, variant: &Variant, execution: &Execution) -> Result<(), Halt> {
        let reached = match self.staged.missing {
            None | Some(Missing::Fault(_)) => return Ok(()),
            Some(Missing::Race) => variant.placed,
            Some(Missing::Deviation(index)) => variant.placed.max(index),
        };
        if reached < self.incident.schedule.deviations.len() {
            self.staged.missing = Some(Missing::Deviation(reached));
        } else if execution.passes() || execution.failure().is_some() {
            self.staged.run = (variant.schedule.clone(), self.execute(&variant.schedule, true, false)?);
            self.staged.missing = None;
        }
        Ok(())
    }

    fn note_other_failure(&mut self, run: Run) {
        let (expected, known) = (self.driver.expected_panics(), &mut self.staged.other_failures);
        if run.1.failure().is_some() && !known.iter().any(|(_, other)| other.ends_like(&run.1, &expected)) {
            known.push(run);
        }
    }
}
