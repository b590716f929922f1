//! Which failures are set aside, and how they are counted.

use super::fake::{FAILED, Fake, deviation, places_of, settings, statement};
use crate::{
    driver::{Driver, Runner, budget::Budget, excuse::Excuse},
    execution::{Execution, Outcome},
    need::Halt,
};
use delay_sim::{
    scenario::{Scenario, Tempo},
    wire::{Addresses, Fact, Learned, Limits, Pace, RacingSteps, Schedule, Settings, Suspect, Switch, delay},
};
use std::{collections::HashSet, time::Duration};

const SIGSEGV: i32 = 11;
const GUARD: u64 = 7;
const SUSPECT: fn() -> Learned = || Fact::Suspects.with(&vec![Suspect { scope: GUARD, nanoseconds: 0 }]);
const GIVES_UP: fn() -> Learned = || Fact::GivesUp.with(&0);

type Facts = &'static [fn() -> Learned];

/// A test that fails with these `facts` under any deviation, unless its sleeps take real time.
#[derive(Clone, Copy)]
struct Failing {
    status: i32,
    facts: Facts,
    /// The status and the facts of the probe of [`GUARD`].
    probe: (i32, Facts),
    /// The facts of the passing schedule.
    usual: Facts,
}

const PLAIN: Failing = Failing { status: FAILED, facts: &[], probe: (FAILED, &[]), usual: &[] };

impl Runner for Failing {
    fn run(&mut self, schedule: &Schedule, limits: Limits) -> Result<Execution, Halt> {
        let (status, facts) = match limits.probe {
            GUARD => self.probe,
            _ if schedule.deviations.is_empty() || limits.pace != Pace::Virtual => (0, self.usual),
            _ => (self.status, self.facts),
        };
        let facts = facts.iter().map(|fact| fact()).chain([Fact::HasBody.into()]);
        Ok(Execution { status, facts: facts.collect(), ..Execution::default() })
    }

    fn elapsed(&self) -> Duration {
        Duration::ZERO
    }

    fn is_interrupted(&self) -> bool {
        false
    }
}

fn delayed_at(place: u32, settings: &Settings) -> Schedule {
    Schedule::new(settings.clone(), 0, vec![deviation(place, delay::LONG)])
}

/// The reasons whose evidence a fake test can have. The end-to-end test of nodes has the other one.
fn excuses() -> impl Iterator<Item = Excuse> {
    Excuse::ALL.into_iter().filter(|excuse| *excuse != Excuse::NoTimeout)
}

/// Runs three failing schedules twice each, in a test that has the evidence for `excuse`. Returns how many executions have counted.
fn run_with_evidence(excuse: Excuse, status: i32, settings: &Settings) -> (Driver<Failing>, usize) {
    let facts: Facts = match excuse {
        Excuse::Timeout => &[SUSPECT],
        Excuse::NoWait => &[|| Fact::DoesNotWait.into()],
        Excuse::IoError => &[|| Fact::StopsAtIoError.into()],
        Excuse::Race => &[|| Fact::Raced.with(&RacingSteps { first: 0, last: 0 })],
        Excuse::Flavor => &[|| Fact::IsConverted.into()],
        Excuse::VirtualTime => &[|| Fact::SkipsRealTime.into()],
        Excuse::NoTimeout => unreachable!("its evidence is the stack of a real test"),
    };
    let serial = Scenario { race: 1, serial: Some((Vec::new(), Tempo::Settled)), ..Scenario::default() };
    let settings = Settings { scenario: (excuse == Excuse::Race).then_some(serial), ..settings.clone() };
    let (mut driver, mut counted) =
        (Driver::new(Failing { status, facts, probe: (status, &[]), ..PLAIN }, Budget::default()), 0);
    let limits = driver.budget.limits(Duration::MAX);
    for schedule in [0, 1, 2, 0, 1, 2].map(|place| delayed_at(place, &settings)) {
        driver.fails_for_its_flavor = (excuse == Excuse::Flavor).then(|| schedule.clone());
        counted += usize::from(driver.run(&schedule, limits).unwrap().failure().is_some());
    }
    (driver, counted)
}

#[test]
fn each_reason_has_its_count_and_an_example_that_fails_again() {
    for excuse in excuses() {
        let (mut driver, counted) = run_with_evidence(excuse, FAILED, &settings());
        assert_eq!((counted, driver.set_aside.counts()), (0, [(excuse, 3)].into()));
        assert_eq!(driver.set_aside.summary().unwrap(), format!("3 set aside ({})", excuse.name()));
        let [failure] = &driver.set_aside.failures().cloned().collect::<Vec<_>>()[..] else { panic!("{excuse:?}") };
        assert!(driver.narrate_excused(failure).unwrap().failure().is_some(), "{excuse:?}");
    }
}

#[test]
fn a_task_that_is_late_before_the_first_connection_is_checked_in_real_time() {
    let facts: Facts = &[|| Fact::IsLate.with(&19), || Fact::UsesServer.into()];
    for (facts, is_checked) in [(facts, true), (&facts[..1], false), (&facts[1..], false)] {
        let mut driver = Driver::new(Failing { facts, ..PLAIN }, Budget::default());
        driver.run_to_end(&delayed_at(0, &settings())).unwrap();
        assert_eq!(
            driver.set_aside.counts() == [(Excuse::VirtualTime, 1)].into(),
            is_checked,
            "{:?}",
            Vec::from_iter(facts.iter().map(|it| it()))
        );
    }
}

#[test]
fn no_reason_excuses_a_fatal_signal_or_a_replay() {
    for excuse in excuses() {
        for (status, settings) in [(SIGSEGV, settings()), (FAILED, settings().with(Switch::NoExcuses))] {
            let (driver, counted) = run_with_evidence(excuse, status, &settings);
            assert_eq!((counted, driver.set_aside.summary()), (6, None), "{excuse:?}");
        }
    }
}

#[test]
fn a_timeout_is_a_guard_only_with_evidence() {
    let gives_up = Failing { facts: &[SUSPECT, GIVES_UP, || Fact::IsLate.with(&100)], ..PLAIN };
    let goes_on = Failing { facts: &[SUSPECT, || Fact::IsLate.with(&5000)], ..PLAIN };
    let (cuts_work, fails_elsewhere): (Facts, Facts) =
        (&[|| Fact::ProbeCutsWork.into()], &[|| Fact::Panic.with(&Addresses(vec![9]))]);
    let cases = [
        ("it gives up", gives_up, true),
        (
            "it gives up, and its probe ends at an earlier wait",
            Failing { probe: (FAILED, fails_elsewhere), ..gives_up },
            true,
        ),
        ("it gives up on work that has begun", Failing { probe: (FAILED, cuts_work), ..gives_up }, true),
        ("it copes with one expiry", Failing { probe: (0, &[]), ..gives_up }, false),
        ("the timer expires in any case", Failing { usual: &[|| Fact::Fired.with(&vec![GUARD])], ..gives_up }, false),
        ("it gives up on a long pause", Failing { facts: &[GIVES_UP, || Fact::IsLate.with(&101)], ..PLAIN }, true),
        (
            "the timeout shows a hang",
            Failing { facts: &[|| Fact::GivesUp.with(&5_000_000_000), || Fact::IsLate.with(&101)], ..PLAIN },
            false,
        ),
        ("it tidies up first", goes_on, true),
        ("it goes on, and fails elsewhere", Failing { probe: (FAILED, fails_elsewhere), ..goes_on }, false),
        ("it goes on, and the probe leaves work half done", Failing { probe: (FAILED, cuts_work), ..goes_on }, false),
    ];
    for (case, test, is_guard) in cases {
        let execution = Driver::new(test, Budget::default()).run_to_end(&delayed_at(0, &settings())).unwrap();
        assert_eq!(execution.outcome == Outcome::SetAside, is_guard, "{case}");
    }
}

#[test]
fn the_result_counts_the_failing_schedules_of_all_searches() {
    let fails = |schedule: &Schedule, _| places_of(schedule).contains(&3);
    let fake = Fake { facts: vec![Fact::HasOrders, Fact::StopsAtIoError], fails, ..Fake::new(6) };
    let (statement, fake) = statement(fake, Budget::default());
    let failing = fake.log.iter().filter(|schedule| fails(schedule, 0)).collect::<HashSet<_>>().len();
    assert!(
        failing > 1 && statement.summary().to_string().contains(&format!(", {failing} set aside (io-error)")),
        "{statement:?}"
    );
    let line = format!("set aside (io-error): {failing} failing schedules, because the test stops at");
    assert!(statement.details().contains(&line), "{statement:?}");
}
