//! A strategy that is measured alone runs all its own schedules, and no others.

use super::fake::{Fake, settings};
use crate::{
    driver::{Driver, budget::Budget},
    need::Halt,
    phases::alone::first_failure,
    survey::Survey,
};
use std::collections::BTreeSet;

/// The number of the failing schedule, and how many schedules the strategy has run.
fn alone(fake: Fake, name: &str) -> Result<(Option<u64>, usize), Halt> {
    let mut driver = Driver::new(fake, Budget { samples: Some(50), ..Budget::default() });
    let survey = Survey::begin(&mut driver, settings(), BTreeSet::new()).unwrap();
    driver.runner.log.clear();
    Ok((first_failure(&mut driver, &survey, name)?, driver.runner.log.len()))
}

#[test]
fn a_strategy_ends_with_its_own_schedules_or_with_the_samples() {
    let expected = [("incidents", 0), ("none", 1), ("sweeps", 2), ("baseline", 5), ("bounded", 11), ("stratified", 50)];
    for (name, schedules) in expected {
        assert_eq!(alone(Fake::new(4), name).unwrap(), (None, schedules), "{name}");
    }
    alone(Fake::new(4), "luck").unwrap_err();
}

#[test]
fn the_first_failure_is_counted_and_not_minimised() {
    let fake = Fake { fails: |schedule, _| schedule.deviations.len() == 2, ..Fake::new(4) };
    assert_eq!(alone(fake, "bounded").unwrap(), (Some(6), 6));
}
