//! Searches pass over accepted findings, and over no others.

use super::fake::{Fake, places_of, settings, survey};
use crate::{
    driver::{Driver, accepted::Accepted, budget::Budget},
    risk::Risk,
    survey::Stop,
};
use delay_sim::wire::{Schedule, Switch};

/// On several threads, delays at the places 3 and 5 each fail an assertion of their own.
fn two_races(steps: u32, names: &[&str]) -> Driver<Fake> {
    let fails =
        |it: &Schedule, _| !it.settings.has(Switch::AsWritten) && places_of(it).iter().any(|at| [3, 5].contains(at));
    let symptom = |places: &[u32]| if places.contains(&3) { "first" } else { "second" };
    let mut driver = Driver::new(Fake { steps, fails, symptom, ..Fake::tokio(8) }, Budget::default());
    driver.accepted = accepted(names);
    driver
}

fn accepted(names: &[&str]) -> Accepted {
    Accepted::new(&names.iter().map(ToString::to_string).collect::<Vec<_>>())
}

#[test]
fn a_second_risk_of_the_kind_shows_also_in_a_test_that_is_swept() {
    for steps in [8, 5_000_000] {
        let result = survey(&mut two_races(steps, &["flavor: first", "yields: second"]), &[Risk::Flavor]);
        assert!(matches!(&result, Err(Stop::Failed(it)) if places_of(&it.schedule) == [5]), "{result:?}");
    }
}

#[test]
fn a_name_is_judged_only_if_its_kind_was_searched() {
    let mut driver = two_races(8, &["flavor: first", "flavor: second", "flavor: third", "yields: first"]);
    assert!(survey(&mut driver, &Risk::ALL).unwrap().has_baseline());
    assert_eq!(driver.accepted.results(&settings()).iter().map(|it| it.1).collect::<Vec<_>>(), [true, true, false]);
}

#[test]
fn one_run_accepts_all_risks_of_a_kind() {
    let mut driver = two_races(8, &[]);
    driver.accepted.include_new_risks();
    assert_eq!(survey(&mut driver, &[]).unwrap().risks.len(), 2);
}

#[test]
fn the_same_failure_without_the_risk_is_not_accepted() {
    let mut driver = two_races(8, &["flavor: first"]);
    driver.runner = Fake { fails: |it, _| places_of(it) == [3], symptom: driver.runner.symptom, ..Fake::new(8) };
    assert!(matches!(survey(&mut driver, &[]), Err(Stop::Failed(_))));
}

#[test]
fn a_race_is_accepted_if_each_of_its_effects_is() {
    let mut accepted =
        accepted(&["operations: pop & pop: wrong result", "requests: PUT /a & PUT /a: GET /a 200; GET /b 200"]);
    for (kind, symptom, expected) in [
        ("operations", "pop & pop & push: wrong result", true),
        ("operations", "pop & push: wrong result", false),
        ("operations", "pop & pop: hang", false),
        ("requests", "PUT /a & PUT /a: GET /b 200", true),
        ("requests", "PUT /a & PUT /a: GET /a 200; PUT /a 500", false),
    ] {
        assert_eq!(accepted.recognises(kind, symptom), expected, "{symptom}");
    }
}
