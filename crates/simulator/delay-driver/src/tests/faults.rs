//! The search of single crashes, against a test with a loop that has one crash point.

use crate::{
    driver::{Driver, Runner, budget::Budget},
    execution::Execution,
    need::Halt,
    phases::explore,
    result::statement::Statement,
    search::minimise::confirm,
    survey::Survey,
    tests::fake::{FAILED, deviation},
};
use delay_sim::wire::{Branch, Effect, Fact, Fault, FaultPoint, Limits, Schedule, Settings, Taken};
use std::{collections::BTreeSet, time::Duration};

const ROUNDS: u32 = 3;
/// Each crash offers more states than it turns out to have.
const OFFERED_STATES: u32 = 16;
const STATES: u32 = 9;

#[derive(Default)]
struct Loop {
    failing_states: Vec<u32>,
    /// The round and the state of each crash that has run.
    crashes: Vec<(u32, u32)>,
}

impl Runner for Loop {
    fn run(&mut self, schedule: &Schedule, _: Limits) -> Result<Execution, Halt> {
        let facts = [Fact::HasBody, Fact::HasOrders, Fact::MayCrash].into_iter().collect();
        let mut execution = Execution { facts, ..Execution::default() };
        if let [crash] = &schedule.deviations[..] {
            let round = crash.label.operation;
            self.crashes.push((round, crash.alternative));
            execution.facts.set(Fact::Crashes, &vec![Branch { after: 0, deviation: deviation(round, STATES) }]);
            execution.taken.push(Taken {
                step: round,
                deviation: crash.clone(),
                effect: Effect::Fault,
                text: String::new(),
            });
            execution.status = if self.failing_states.contains(&crash.alternative) { FAILED } else { 0 };
        } else {
            let point =
                |nth| FaultPoint { fault: Fault::Crash, place: 1, nth, deviation: deviation(nth, OFFERED_STATES) };
            execution.facts.set(Fact::CrashPoints, &ROUNDS.into());
            execution.facts.set(Fact::FaultPoints, &(1..=ROUNDS).map(point).collect());
        }
        Ok(execution)
    }

    fn elapsed(&self) -> Duration {
        Duration::ZERO
    }

    fn is_interrupted(&self) -> bool {
        false
    }
}

fn settings() -> Settings {
    Settings::new(Vec::new(), vec![(Fault::Crash, 1)])
}

/// The summary of the result, and the crashes that have run.
fn search(budget: Budget) -> (String, Vec<(u32, u32)>) {
    let mut driver = Driver::new(Loop::default(), budget);
    let mut survey = Survey::begin(&mut driver, settings(), BTreeSet::new()).unwrap();
    explore(&mut driver, &mut survey).unwrap();
    (Statement::new(&survey, &driver, None).summary().to_string(), driver.runner.crashes)
}

#[test]
fn each_state_of_each_crash_is_tried() {
    let (summary, crashes) = search(Budget::default());
    let all: BTreeSet<_> = (1..=ROUNDS).flat_map(|round| (1..=STATES).map(move |state| (round, state))).collect();
    assert_eq!(BTreeSet::from_iter(crashes), all);
    assert!(
        summary.contains(", 27 crash states at 3 of 3 crash points") && !summary.contains("more left"),
        "{summary}"
    );
}

#[test]
fn the_simplest_states_of_the_first_round_belong_to_the_baseline() {
    let (summary, _) = search(Budget { samples: Some(6), ..Budget::default() });
    assert!(summary.starts_with("inconclusive: some crashes or disk errors were not tried"), "{summary}");
    let (summary, crashes) = search(Budget { samples: Some(7), ..Budget::default() });
    assert!(summary.starts_with("7 schedules, 6 crash states at 1 of 3 crash points, with more left"), "{summary}");
    assert_eq!(BTreeSet::from_iter(crashes), (1..=6).map(|state| (1, state)).collect());
}

#[test]
fn a_finding_has_the_simplest_state_that_fails() {
    let mut driver = Driver::new(Loop { failing_states: vec![3, 8], ..Loop::default() }, Budget::default());
    let schedule = Schedule::new(settings(), 0, vec![deviation(2, 8)]);
    let failure = driver.run_to_end(&schedule).unwrap();
    let finding = confirm(&mut driver, &schedule, &failure, "").unwrap().unwrap();
    assert_eq!(finding.schedule.deviations, [deviation(2, 3)]);
}
