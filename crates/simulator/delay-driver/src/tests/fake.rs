//! A [`Runner`] without processes or real time. The fake test is a row of steps, each of which can be delayed.

use crate::{
    driver::{Driver, Runner, budget::Budget},
    execution::Execution,
    need::Halt,
    phases::explore,
    result::statement::Statement,
    risk::Risk,
    survey::{Stop, Survey},
};
use delay_sim::wire::{
    Branch, Candidate, Deviation, Draw, Effect, End, Evaluation, Fact, Facts, Label, Learned, Limits, Relevance, Scale,
    Schedule, Settings, Switch, Taken, Totals, delay,
};
use std::{collections::BTreeSet, io, ops::Range, time::Duration};

/// The status from `waitpid` of a test that libtest reports as failed.
pub(super) const FAILED: i32 = 101 << 8;

/// The lateness that executions offer, in milliseconds.
pub(super) const OFFERED_LATENESS: u32 = 80;

pub(super) struct Fake {
    pub(super) places: u32,
    /// The steps and the real time that each execution reports.
    pub(super) steps: u32,
    pub(super) cost: Duration,
    /// The steps before `explore_from_here`, if incidents can begin from there.
    pub(super) start_steps: u32,
    /// The real time that a narrated execution needs beyond `cost`.
    pub(super) narration_cost: Duration,
    /// What its server costs in each execution, in steps.
    pub(super) outside_work: u64,
    /// What each execution shows about the test.
    pub(super) facts: Vec<Fact>,
    /// The same for the facts that have a value.
    pub(super) values: Vec<Learned>,
    /// What only the executions with a deviation show.
    pub(super) delayed_facts: Vec<Fact>,
    /// Whether a schedule fails, given how many executions came before.
    pub(super) fails: fn(&Schedule, usize) -> bool,
    /// How a schedule with deviations at these places fails.
    pub(super) symptom: fn(&[u32]) -> &'static str,
    /// The `sometimes!` lines that a schedule evaluates.
    pub(super) evaluates: fn(&Schedule) -> Vec<Evaluation>,
    pub(super) is_deterministic: bool,
    /// How many further places race only in a sweep.
    pub(super) hidden_places: u32,
    /// The places that lie within dependencies.
    pub(super) dependency_places: Range<u32>,
    /// Every schedule that has run, with a sweep replaced by its deviations.
    pub(super) log: Vec<Schedule>,
}

/// What a test with nodes and faults shows, beside [`Fact::UsesNetwork`].
pub(super) fn nodes_with_faults() -> Vec<Learned> {
    vec![Fact::HasNodes.with(&Vec::new()), Fact::AllowedFaults.with(&Vec::new())]
}

impl Fake {
    /// A correct test with threads that race at this many `places`.
    pub(super) fn new(places: u32) -> Self {
        let (facts, cost) = (vec![Fact::HasOrders], Duration::ZERO);
        Self {
            places,
            steps: places,
            cost,
            start_steps: 0,
            narration_cost: Duration::ZERO,
            outside_work: 0,
            facts,
            values: Vec::new(),
            delayed_facts: Vec::new(),
            fails: |_, _| false,
            symptom: |_| "panic",
            evaluates: |_| Vec::new(),
            is_deterministic: true,
            hidden_places: 0,
            dependency_places: 0..0,
            log: Vec::new(),
        }
    }

    /// A correct `#[tokio::test]` with tasks and timers, which race only on several threads.
    pub(super) fn tokio(places: u32) -> Self {
        Self { facts: vec![Fact::MayConvert, Fact::HasTasks, Fact::UsesTime, Fact::HasOwnTimer], ..Self::new(places) }
    }

    /// The places that had a deviation in some schedule whose settings `count`.
    pub(super) fn delayed_places(&self, count: impl Fn(&Settings) -> bool) -> BTreeSet<u32> {
        self.log.iter().filter(|schedule| count(&schedule.settings)).flat_map(places_of).collect()
    }
}

pub(super) fn deviation(place: u32, alternative: u32) -> Deviation {
    Deviation { process: "task 1".to_owned(), label: Label { operation: place, function: 0 }, nth: 1, alternative }
}

pub(super) fn places_of(schedule: &Schedule) -> Vec<u32> {
    schedule.deviations.iter().map(|deviation| deviation.label.operation).collect()
}

/// The settings of a run without options.
pub(super) fn settings() -> Settings {
    Settings::new(vec![Switch::SlowTasks, Switch::Cancellation], Vec::new())
}

impl Runner for Fake {
    fn run(&mut self, requested: &Schedule, limits: Limits) -> Result<Execution, Halt> {
        let swept: Vec<u64> = requested.sweep.iter().map(|visit| visit.place).collect();
        let mut schedule = Schedule { sweep: Vec::new(), ..requested.clone() };
        schedule.deviations.extend(swept.iter().map(|place| deviation(*place as u32, delay::LONG)));
        let (after, has_lateness) = (schedule.deviations.len(), schedule.settings.has_lateness());
        let alternative = if has_lateness { delay::LATE + OFFERED_LATENESS } else { delay::LONG };
        // Further deviations come after the last one, and only one task is late.
        let start = places_of(&schedule).last().map_or(0, |last| last + 1);
        let offers = (start..self.places).filter(|_| swept.is_empty() && (after == 0 || !has_lateness));
        let revealed = (self.places..self.places + self.hidden_places).filter(|_| !swept.is_empty());
        let candidate = |place: u32| {
            let deviation = deviation(place, alternative);
            let relevance =
                if self.dependency_places.contains(&place) { Relevance::Dependency } else { Relevance::Baseline };
            Candidate {
                place: place.into(),
                weight: 8,
                steps: 1,
                after,
                is_choice: false,
                relevance,
                step: place + 1,
                deviation,
            }
        };
        let branch = |place| Branch { after, deviation: deviation(place, alternative) };
        let taken = |it: &Deviation| Taken {
            step: it.label.operation + 1,
            deviation: it.clone(),
            effect: Effect::Delay,
            text: String::new(),
        };
        let mut facts = [&self.facts[..], &[Fact::HasBody]].concat();
        facts.extend((self.dependency_places.len() < self.places as usize).then_some(Fact::Overlaps));
        facts.extend(self.delayed_facts.iter().filter(|_| after > 0));
        let is_converted = facts.contains(&Fact::MayConvert) && !schedule.settings.has(Switch::AsWritten);
        facts.extend(is_converted.then_some(Fact::IsConverted));
        let mut facts: Facts = facts.into_iter().map(Learned::from).chain(self.values.clone()).collect();
        facts.extend((has_lateness && after > 0).then(|| Fact::IsLate.with(&1)));
        let cost = self.cost + self.narration_cost * u32::from(limits.is_narrated);
        facts.replace(Fact::Branches, limits.is_proving.then(|| offers.clone().map(branch).collect()));
        facts.set(Fact::Conditions, &(self.evaluates)(&schedule));
        facts.replace(Fact::OutsideWork, (self.outside_work > 0).then_some(self.outside_work));
        let scale = Scale { calls: 100, start_steps: self.start_steps, ..Scale::default() };
        facts.replace(Fact::Scale, (requested.draw == Some(Draw::Measure)).then_some(scale));
        let digest = if self.is_deterministic { 0 } else { self.log.len() as u64 };
        let execution = Execution {
            end: if cost > Duration::from_millis(limits.milliseconds.into()) { End::TimedOut } else { End::Exit },
            status: if (self.fails)(&schedule, self.log.len()) { FAILED } else { 0 },
            facts,
            totals: Totals { steps: self.steps, nanoseconds: 0, digest },
            candidates: offers.chain(revealed).map(candidate).collect(),
            taken: schedule.deviations.iter().map(taken).collect(),
            swept,
            ..Execution::default()
        };
        self.log.push(schedule);
        Ok(execution)
    }

    fn symptom(&self, execution: &Execution, _: &[u32]) -> io::Result<String> {
        let places: Vec<_> = execution.taken.iter().map(|it| it.deviation.label.operation).collect();
        Ok((self.symptom)(&places).to_owned())
    }

    fn elapsed(&self) -> Duration {
        self.cost * self.log.len() as u32
    }

    fn is_interrupted(&self) -> bool {
        false
    }
}

/// Explores the test as the command does.
pub(super) fn survey(driver: &mut Driver<Fake>, denied: &[Risk]) -> Result<Survey, Stop> {
    let mut survey = Survey::begin(driver, settings(), denied.iter().copied().collect())?;
    explore(driver, &mut survey)?;
    Ok(survey)
}

/// Explores a test that has no failure. Returns what is said of it, and the fake with its log.
pub(super) fn statement(fake: Fake, budget: Budget) -> (Statement, Fake) {
    let mut driver = Driver::new(fake, budget);
    let survey = survey(&mut driver, &[]).unwrap();
    (Statement::new(&survey, &driver, survey.always_failing().map(|_| "a panic")), driver.runner)
}
