//! Whether a failing schedule ends as a failure, as a risk or without a verdict.

use super::fake::{Fake, places_of, statement, survey};
use crate::{
    driver::{Driver, budget::Budget},
    risk::Risk,
    search::minimise::{Finding, Unconfirmed},
    survey::Stop,
};
use delay_sim::wire::{Schedule, Switch};

fn driver(fake: Fake) -> Driver<Fake> {
    Driver::new(fake, Budget::default())
}

fn races_on_several_threads(schedule: &Schedule, _: usize) -> bool {
    !schedule.settings.has(Switch::AsWritten) && places_of(schedule).contains(&3)
}

#[test]
fn every_bug_of_two_delays_is_found_in_a_small_test() {
    let bugs: [fn(&Schedule, usize) -> bool; 3] =
        [|it, _| places_of(it) == [0, 1], |it, _| places_of(it) == [2, 11], |it, _| places_of(it) == [10, 11]];
    for fails in bugs {
        let result = survey(&mut driver(Fake { fails, ..Fake::new(12) }), &[]);
        assert!(matches!(&result, Err(Stop::Failed(finding)) if fails(&finding.schedule, 0)), "{result:?}");
    }
}

#[test]
fn a_risk_fails_the_test_only_if_it_is_denied() {
    let racy = || driver(Fake { fails: races_on_several_threads, ..Fake::tokio(8) });
    let risks = survey(&mut racy(), &[]).unwrap().risks;
    assert_eq!(
        risks.iter().map(|it| (it.risk_names(), places_of(&it.schedule))).collect::<Vec<_>>(),
        [("flavor".into(), vec![3])]
    );
    assert!(matches!(survey(&mut racy(), &[Risk::Flavor]), Err(Stop::Failed(_))));
}

#[test]
fn a_risk_does_not_hide_a_denied_one() {
    let fails =
        |it: &Schedule, _| races_on_several_threads(it, 0) || it.settings.has_lateness() && places_of(it) == [5];
    let result = survey(&mut driver(Fake { fails, ..Fake::tokio(8) }), &[Risk::SlowTasks]);
    assert!(matches!(&result, Err(Stop::Failed(finding)) if finding.risk_names() == "slow-tasks"), "{result:?}");
}

#[test]
fn a_risk_does_not_end_the_search_for_others() {
    let fails = |it: &Schedule, _| {
        races_on_several_threads(it, 0) || it.settings.has(Switch::SlowTasks) && places_of(it) == [5]
    };
    let survey = survey(&mut driver(Fake { fails, ..Fake::tokio(8) }), &[]).unwrap();
    assert_eq!(survey.risks.iter().map(Finding::risk_names).collect::<Vec<_>>(), ["flavor", "slow-tasks"]);
    assert!(survey.has_baseline());
}

#[test]
fn a_test_that_always_fails_on_several_threads_needs_its_flavor() {
    let fake = Fake { fails: |it, _| !it.settings.has(Switch::AsWritten), ..Fake::tokio(8) };
    let (statement, _) = statement(fake, Budget::default());
    assert!(statement.summary().to_string().contains("1 set aside (flavor)"), "{statement:?}");
    assert!(
        statement
            .summary()
            .to_string()
            .contains("\n  failures were set aside because the test is written for one thread")
    );
    assert!(statement.details().contains("every schedule ends with a panic"), "{statement:?}");
}

#[test]
fn a_failure_that_the_schedule_does_not_explain_is_no_finding() {
    let stop = |fails| survey(&mut driver(Fake { fails, ..Fake::new(8) }), &[]).unwrap_err();
    assert!(matches!(stop(|_, _| true), Stop::DefaultDoesNotPass(..)));
    assert!(matches!(stop(|_, earlier| earlier > 0), Stop::DefaultFailsLater(_)));
    assert!(matches!(stop(|_, earlier| earlier == 5), Stop::Unconfirmed(Unconfirmed::Diverges(_))));
}

#[test]
fn a_failure_that_is_too_slow_to_narrate_names_the_limit() {
    let narration_cost = std::time::Duration::from_hours(1);
    let fake = Fake { fails: |it, _| !it.deviations.is_empty(), narration_cost, ..Fake::new(8) };
    let stop = survey(&mut driver(fake), &[]).unwrap_err();
    let Stop::Unconfirmed(why) = stop else { panic!("{stop:?}") };
    assert_eq!(
        why.explanation(),
        "failed, but could not be repeated for its report: a schedule takes over 30 s (see --budget)"
    );
}
