//! How `sometimes!` conditions guide a search, and what they make of its result.

use super::fake::{Fake, places_of, statement, survey};
use crate::{
    driver::{Driver, budget::Budget},
    survey::Stop,
};
use delay_sim::wire::{Evaluation, Schedule};
use std::time::Duration;

/// The places that a bug needs delayed. The first two are the stages on the way to the bug.
const STAGES: [u32; 3] = [7, 21, 33];

fn stages(schedule: &Schedule) -> Vec<Evaluation> {
    let stage = |length: usize| {
        let held_after = places_of(schedule).starts_with(&STAGES[..length]).then_some(STAGES[length - 1] + 1);
        Evaluation::new(&format!("src/lib.rs:{length}: stage {length}"), held_after)
    };
    vec![stage(1), stage(2)]
}

fn never(_: &Schedule) -> Vec<Evaluation> {
    vec![Evaluation::new("src/lib.rs:9: the leader's \"lease\": lost", None)]
}

#[test]
fn conditions_lead_to_a_bug_that_the_same_search_misses_without_them() {
    for seed in 0..3 {
        let finds = |evaluates| {
            let fake = Fake { fails: |it, _| places_of(it) == STAGES, evaluates, ..Fake::new(40) };
            let budget = Budget { samples: Some(400), seed, ..Budget::default() };
            matches!(survey(&mut Driver::new(fake, budget), &[]), Err(Stop::Failed(_)))
        };
        assert_eq!([finds(|_| Vec::new()), finds(stages)], [false, true], "seed {seed}");
    }
}

#[test]
fn guidance_keeps_to_the_users_bound() {
    let budget = Budget { samples: Some(1_000), max_delays: Some(2), ..Budget::default() };
    let (statement, fake) = statement(Fake { evaluates: stages, ..Fake::new(40) }, budget);
    assert!(fake.log.iter().all(|schedule| schedule.deviations.len() <= 2));
    assert!(statement.summary().to_string().contains("; 2 `sometimes!` conditions held"), "{statement:?}");
}

#[test]
fn an_unmet_condition_uses_the_whole_budget_and_is_named() {
    let fake = |evaluates| Fake { evaluates, cost: Duration::from_millis(2), ..Fake::new(12) };
    let (_, without) = statement(fake(|_| Vec::new()), Budget::default());
    let (statement, with) = statement(fake(never), Budget::default());
    assert!(without.log.len() < 2_500 && with.log.len() > 4_900, "{} and {}", without.log.len(), with.log.len());
    assert_eq!(
        statement.summary().to_string(),
        r#"inconclusive: `sometimes!` "the leader's \"lease\": lost" at src/lib.rs:9 was never true (see --budget)"#
    );
}

#[test]
fn an_exhausted_search_ends_with_an_unmet_condition() {
    let (statement, _) = statement(Fake { evaluates: never, ..Fake::new(2) }, Budget::default());
    assert!(statement.summary().to_string().ends_with("was never true; no schedule is left to try"), "{statement:?}");
}
