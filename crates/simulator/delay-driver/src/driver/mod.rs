//! Runs single schedules within a budget, and remembers what a passing execution looks like.

pub mod accepted;
pub mod budget;
pub mod excuse;
pub mod fault_counts;
mod joins;
pub mod outside;
pub(crate) mod seen;
pub mod shares;
pub(crate) mod shortcuts;

use crate::{
    driver::{
        accepted::Accepted, budget::Budget, excuse::SetAside, fault_counts::FaultCounts, outside::Outside,
        shortcuts::Shortcuts,
    },
    execution::{Execution, Shortcut, request_names::name_requests, signature::KnownFailures},
    need::{Halt, Need},
    oracle::Oracle,
};
use delay_formats::coverage::{ConditionStatus, Conditions};
use delay_sim::{
    scenario::Callable,
    wire::{Evaluation, Event, Fact, Limits, Pace, Schedule, Totals},
};
use std::{
    collections::HashMap,
    io,
    ops::{Deref, DerefMut},
    rc::Rc,
    time::Duration,
};

/// How often a nondeterministic schedule is run again to find the step at which its executions differ.
const DIVERGENCE_TRIES: usize = 8;

/// On a busy machine, a short child process can end before the simulator has stopped it. The schedule then runs again.
const MISSED_CHILD_RETRIES: usize = 8;

/// The default limit on the steps of an incident that seems to wait for a deadline.
const INCIDENT_STEPS_MAX: u32 = 200_000_000;

const NOT_SIMULATED: &str = "the simulator has not seen the test run. Does the test leave by `_exit`, or does a \
                             sanitizer or a preloaded library take `pthread_create`?";

/// Runs one schedule of a test at a time.
pub trait Runner {
    /// Runs the test under `schedule`. The driver fills in the outcome.
    fn run(&mut self, schedule: &Schedule, limits: Limits) -> Result<Execution, Halt>;

    /// As [`Self::run`], but may use the `allowed` shortcuts. The execution lists those that it has used.
    fn run_quickly(&mut self, schedule: &Schedule, limits: Limits, _allowed: &[Shortcut]) -> Result<Execution, Halt> {
        self.run(schedule, limits)
    }

    /// Says that the next calls of [`Self::run_quickly`] are likely to ask for `upcoming(0)`, `upcoming(1)` and so on. The runner may begin
    /// those schedules on other cores.
    fn run_ahead(&mut self, _upcoming: &dyn Fn(u64) -> Schedule, _limits: Limits, _allowed: &[Shortcut]) {}

    /// The real time since the exploration of the test began.
    fn elapsed(&self) -> Duration;

    /// Whether the user has asked for an early end.
    fn is_interrupted(&self) -> bool;

    /// The test's budget has grown, so whoever watches its time has to start counting again.
    fn renew_deadline(&self) {}

    /// Tells the user at once that `execution` has failed, before it is minimised. `panic` is the code address of its first
    /// unexpected panic, and `origin` says how the search has found it.
    fn announce_failure(&self, _execution: &Execution, _panic: Option<u32>, _origin: &str) -> io::Result<()> {
        Ok(())
    }

    /// How a narrated `execution` fails, in words that outlast edits. The `expected` panics are those of a passing execution.
    fn symptom(&self, execution: &Execution, _expected: &[u32]) -> io::Result<String> {
        Ok(execution.returned_error().unwrap_or_default())
    }

    /// Whether the `code` at this address is the test's function, or a closure within that function.
    fn is_in_test_function(&self, _code: u32) -> io::Result<bool> {
        Ok(false)
    }

    /// Whether the source of the call of `join` at this `code` address discards the result.
    fn ignores_join(&self, _code: u32) -> io::Result<bool> {
        Ok(false)
    }

    /// Whether the constants of the test's binary hold `word`.
    fn is_constant(&mut self, _word: &str) -> bool {
        true
    }
}

/// One schedule has run in two ways. Holds the first events that differ, if further executions have shown them.
#[derive(Debug)]
pub struct Divergence(pub Option<Box<[Event; 2]>>);

/// A test, its budget, and what all searches of the test share.
///
/// The owner of a driver knows the type of its runner, while the searches take a `Driver<dyn Runner>`. So the searches are not
/// generic, and are compiled in this crate, which is optimised.
#[derive(Debug)]
pub struct Driver<R: ?Sized = dyn Runner> {
    pub budget: Budget,
    /// The [price](Execution::price) of all executions so far.
    pub(crate) work: u64,
    /// How many executions those are.
    pub(crate) executions: u64,
    /// The first execution that passed. Its size and its panics are what is normal for the test.
    pub passing: Option<Rc<Execution>>,
    /// Set once a passing schedule has done something else when it was run again.
    pub divergence: Option<Divergence>,
    pub outside: Outside,
    /// What earlier attempts at this test have asked for, such as real child processes. This attempt has all of it from the start.
    pub granted: Vec<Need>,
    /// The `sometimes!` conditions that are written in the test, or that any execution has evaluated.
    pub conditions: Conditions,
    /// The default schedule, once it has passed. Each search begins with that schedule, and need not run it again.
    pub(crate) default: Option<(Schedule, Rc<Execution>)>,
    /// By schedule and scope; see `judge/guards.rs`.
    pub(crate) probes: HashMap<(Schedule, u64), Rc<Execution>>,
    /// The answers of [`Runner::ignores_join`].
    pub(crate) ignored_joins: HashMap<u32, bool>,
    pub(crate) oracle: Oracle,
    pub set_aside: SetAside,
    pub accepted: Accepted,
    /// The faults of the schedules that searches for failures have run.
    pub faults: FaultCounts,
    pub(crate) shortcuts: Shortcuts,
    pub(crate) known: KnownFailures,
    /// The first schedule on several threads, once it is known that all others there fail too.
    pub(crate) fails_for_its_flavor: Option<Schedule>,
    pub runner: R,
}

impl<R: Runner + 'static> Deref for Driver<R> {
    type Target = Driver;

    fn deref(&self) -> &Driver {
        self
    }
}

impl<R: Runner + 'static> DerefMut for Driver<R> {
    fn deref_mut(&mut self) -> &mut Driver {
        self
    }
}

impl<R: Runner> Driver<R> {
    pub fn new(runner: R, budget: Budget) -> Self {
        Self {
            runner,
            budget,
            work: 0,
            executions: 0,
            passing: None,
            divergence: None,
            outside: Outside::default(),
            granted: Vec::new(),
            conditions: Conditions::default(),
            default: None,
            probes: HashMap::new(),
            ignored_joins: HashMap::new(),
            oracle: Oracle::default(),
            set_aside: SetAside::default(),
            accepted: Accepted::default(),
            faults: FaultCounts::default(),
            shortcuts: Shortcuts::default(),
            known: KnownFailures::default(),
            fails_for_its_flavor: None,
        }
    }
}

impl Driver {
    pub fn time_left(&self) -> Duration {
        self.budget.pass_time().saturating_sub(self.runner.elapsed())
    }

    /// The time that is left while the baseline is incomplete.
    pub fn baseline_time_left(&self) -> Duration {
        self.budget.baseline_time().saturating_sub(self.runner.elapsed())
    }

    /// Runs a schedule, and judges its execution without comparing it with serial orders or excusing it.
    pub(crate) fn execute(&mut self, schedule: &Schedule, limits: Limits) -> Result<Execution, Halt> {
        let (completed, start) = (self.with_usual_messages(schedule)?, self.runner.elapsed());
        let Self { shortcuts, runner, .. } = self;
        let runner =
            &mut |schedule: &Schedule, limits, allowed: &[Shortcut]| runner.run_quickly(schedule, limits, allowed);
        let mut run =
            |limits| shortcuts.run(runner, (completed.as_ref().unwrap_or(schedule), limits), &shortcuts.allowed());
        let mut execution = run(limits)?;
        for _ in 0..MISSED_CHILD_RETRIES {
            if execution.has(Fact::MissesChild) {
                execution = run(limits)?;
            }
        }
        // Timers that tick can use up the steps before the test's own deadline has come.
        let mut limits = limits;
        if schedule.settings.incident.is_some() && execution.fails_after_leaps() && self.budget.has_default_steps {
            let longer = Limits { steps: INCIDENT_STEPS_MAX.max(limits.steps), ..limits };
            let repetition = run(longer)?;
            if repetition.end.is_programs_own() {
                (execution, limits) = (repetition, longer);
            }
        }
        // Only a second run can record the stack of the earlier access.
        if let Some(watched) = execution.culprit().or(execution.value(Fact::ReadsStale)).filter(|_| limits.is_narrated)
        {
            execution = run(Limits { watched, ..limits })?;
        }
        (self.work, self.executions) = (self.work + execution.price(), self.executions + 1);
        execution.time = self.runner.elapsed().saturating_sub(start);
        name_requests(&mut execution, &schedule.settings, &mut |word| self.runner.is_constant(word));
        self.accepted.remove_panics(&mut execution);
        self.add_ignored_panics(&schedule.settings, &mut execution)?;
        execution.outcome = execution.judge(limits, self.passing_totals());
        Ok(execution)
    }

    /// Runs a schedule and judges its execution.
    pub(crate) fn run(&mut self, schedule: &Schedule, limits: Limits) -> Result<Rc<Execution>, Halt> {
        let mut execution = self.execute(schedule, limits)?;
        if schedule.settings.trial.is_some() && execution.has(Fact::Raced) {
            self.judge_trial(schedule, &mut execution)?;
            return self.set_aside_if_excused(schedule, execution, false, limits);
        }
        for Evaluation { place, name, held_after } in execution.evaluations() {
            let status = if held_after.is_some() { ConditionStatus::Held } else { ConditionStatus::NeverTrue };
            self.conditions.note(&name, &place, status);
        }
        if let Some(outcome) = self.judge_refusal(schedule, &execution)? {
            execution.outcome = outcome;
        }
        let is_race_serial = self.judge_race(schedule, &mut execution)?;
        let execution = self.set_aside_if_excused(schedule, execution, is_race_serial, limits)?;
        if execution.passes() && !execution.has(Fact::HasBody) {
            return Err(io::Error::other(NOT_SIMULATED).into());
        }
        if self.passing.is_none() && execution.passes() {
            self.passing = Some(Rc::clone(&execution));
        }
        Ok(execution)
    }

    /// Runs a schedule that decides about a finding, so its outcome must not depend on the time that is left.
    pub fn run_to_end(&mut self, schedule: &Schedule) -> Result<Rc<Execution>, Halt> {
        self.run(schedule, self.budget.limits(Duration::MAX))
    }

    /// As [`Self::run_to_end`], and records the events and the output.
    pub fn narrate(&mut self, schedule: &Schedule) -> Result<Rc<Execution>, Halt> {
        self.run(schedule, Limits { is_narrated: true, ..self.budget.limits(Duration::MAX) })
    }

    /// What the scenarios of the test can call, once its default schedule has passed.
    pub fn callables(&self) -> Option<&[Callable]> {
        self.default.as_ref().map(|(_, execution)| &execution.callables[..])
    }

    pub(crate) fn passing_totals(&self) -> Option<Totals> {
        self.passing.as_ref().map(|passing| passing.totals)
    }

    /// The panics that a passing execution has too, or that are accepted.
    pub fn expected_panics(&self) -> Vec<u32> {
        self.passing.iter().flat_map(|passing| passing.panics()).chain(self.accepted.panics.iter().copied()).collect()
    }

    /// Runs a passing schedule again, and notes the first time that the two executions differ.
    pub(crate) fn check_determinism(&mut self, schedule: &Schedule, execution: &Execution) -> Result<(), Halt> {
        if self.divergence.is_none()
            && execution.passes()
            && self.budget.pace == Pace::Virtual
            && !self.run(schedule, self.budget.limits(self.time_left()))?.repeats(execution)
        {
            // Fresh random bytes explain the difference already.
            let is_expected = execution.has(Fact::DrawsFresh);
            self.divergence = Some(if is_expected { Divergence(None) } else { self.find_divergence(schedule)? });
        }
        Ok(())
    }

    /// Looks for the step at which executions of a nondeterministic `schedule` differ.
    pub(crate) fn find_divergence(&mut self, schedule: &Schedule) -> Result<Divergence, Halt> {
        let first = self.narrate(schedule)?;
        for _ in 0..DIVERGENCE_TRIES {
            let other = self.narrate(schedule)?;
            let mut pairs = first.events.iter().zip(&other.events);
            if let Some((a, b)) = pairs.find(|(a, b)| (a.step, a.site) != (b.step, b.site)) {
                return Ok(Divergence(Some(Box::new([a.clone(), b.clone()]))));
            }
        }
        Ok(Divergence(None))
    }
}
