//! The cost of the search around a saved schedule, and what becomes of the failures that it finds.

use super::fake::{Fake, deviation, places_of, settings};
use crate::{
    driver::{Driver, budget::Budget},
    phases::adopt,
    pins::{Incident, Staged, VARIANTS_MAX, VARIANTS_MIN},
    risk::Risk,
    survey::{Stop, Survey},
};
use delay_sim::wire::{Schedule, delay};

fn stage(fake: Fake, budget: Budget, is_saved_failure: bool) -> (Staged, Vec<Schedule>) {
    let schedule = Schedule::new(Risk::excluded(&Risk::LATE, &settings()), 7, Vec::new());
    let (incident, mut driver) = (
        Incident { schedule, choices: Vec::new(), calls: Vec::new(), messages: Vec::new() },
        Driver::new(fake, budget),
    );
    (incident.stage(&mut driver, &|_| Ok(is_saved_failure)).unwrap(), driver.runner.log)
}

#[test]
fn a_fixed_pin_runs_the_same_few_schedules_under_any_seed_and_bound() {
    for (steps, variants) in [(10, VARIANTS_MAX), (36_000, 20), (500_000, VARIANTS_MIN), (9_000_000, 1)] {
        let [usual, bounded] = [Budget::default(), Budget { seed: 5, max_delays: Some(0), ..Budget::default() }]
            .map(|budget| stage(Fake { steps, ..Fake::new(10) }, budget, true).1);
        assert_eq!(usual.len(), 1 + variants);
        assert_eq!(usual, bounded);
    }
}

#[test]
fn only_the_saved_failure_fails_a_pin() {
    for is_saved in [true, false] {
        let fake = Fake { fails: |it, _| it.seed != 7 && places_of(it) == [2], ..Fake::new(5) };
        let (staged, _) = stage(fake, Budget::default(), is_saved);
        assert_eq!((staged.fails, staged.other_failures.len()), (is_saved, usize::from(!is_saved)));
    }
}

#[test]
fn another_failure_near_a_pin_is_a_risk_unless_that_is_denied_or_accepted() {
    let judge = |accepted: &[Risk], denied: &[Risk]| {
        let mut driver = Driver::new(Fake { fails: |it, _| places_of(it) == [2], ..Fake::new(5) }, Budget::default());
        let mut survey =
            Survey::begin(&mut driver, Risk::excluded(accepted, &settings()), denied.iter().copied().collect())?;
        let late = Schedule::new(settings(), 0, vec![deviation(2, delay::LATE + 1)]);
        (0..2).try_for_each(|_| adopt(&mut driver, &mut survey, &late, "given")).map(|()| survey.risks.len())
    };
    assert!(matches!(judge(&[], &[]), Ok(1)));
    assert!(matches!(judge(&[Risk::SlowTasks], &[]), Ok(0)));
    assert!(matches!(judge(&[], &[Risk::SlowTasks]), Err(Stop::Failed(_))));
}
