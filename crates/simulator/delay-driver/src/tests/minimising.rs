//! What is left of a failing schedule.

use super::fake::{Fake, OFFERED_LATENESS, deviation, places_of, settings};
use crate::{
    driver::{Driver, Runner as _, budget::Budget},
    risk::Risk,
    search::minimise::confirm,
};
use delay_sim::wire::{Explorer, Schedule, Settings, delay};
use std::time::Duration;

fn delayed_at(places: impl IntoIterator<Item = u32>) -> Schedule {
    let settings = Settings { explorer: Explorer::Prr, ..Risk::excluded(&Risk::LATE, &settings()) };
    Schedule::new(settings, 0, places.into_iter().map(|place| deviation(place, delay::LONG)).collect())
}

fn minimised(fake: Fake, schedule: &Schedule) -> (Schedule, Fake) {
    let mut driver = Driver::new(fake, Budget::default());
    let failure = driver.run_to_end(schedule).unwrap();
    assert!(failure.failure().is_some());
    (confirm(&mut driver, schedule, &failure, "given").unwrap().unwrap().schedule, driver.runner)
}

fn has_all(schedule: &Schedule, places: &[u32]) -> bool {
    places.iter().all(|place| places_of(schedule).contains(place))
}

#[test]
fn only_the_needed_deviations_stay_under_the_usual_explorer() {
    let fake = Fake { fails: |it, _| has_all(it, &[4, 17, 30]), ..Fake::new(40) };
    let (schedule, _) = minimised(fake, &delayed_at(0..40));
    assert_eq!((places_of(&schedule), schedule.settings.explorer), (vec![4, 17, 30], Explorer::Rr));
}

#[test]
fn a_shorter_schedule_is_found_at_other_places() {
    let fake = Fake { fails: |it, _| has_all(it, &[1, 2, 3]) || has_all(it, &[9]), ..Fake::new(12) };
    assert_eq!(places_of(&minimised(fake, &delayed_at([1, 2, 3])).0), [9]);
}

#[test]
fn the_lateness_is_the_least_at_any_place() {
    let fails = |schedule: &Schedule, _| {
        let needed = |place| if place == 6 { 11 } else { 70 };
        schedule.deviations.iter().any(|it| it.alternative >= delay::LATE + needed(it.label.operation))
    };
    let late = Schedule::new(settings(), 0, vec![deviation(2, delay::LATE + OFFERED_LATENESS)]);
    assert_eq!(minimised(Fake { fails, ..Fake::new(8) }, &late).0.deviations, [deviation(6, delay::LATE + 11)]);
}

#[test]
fn a_slow_test_is_reported_ten_seconds_after_its_budget() {
    let cost = Duration::from_secs(4);
    let fake = Fake { fails: |it, _| has_all(it, &[4, 17, 30]), cost, ..Fake::new(40) };
    let (schedule, fake) = minimised(fake, &delayed_at(0..40));
    assert!(has_all(&schedule, &[4, 17, 30]) && schedule.deviations.len() > 3);
    // The last execution is the one that is narrated.
    assert_eq!(fake.elapsed(), Duration::from_secs(20) + cost);
}
