//! How a test with nodes divides its time, what its result says, and when it asks for a fast build.
//! `cargo-delay/src/unchanged/build/fast.rs` defines the fast build.

use super::fake::{Fake, nodes_with_faults, statement, survey};
use crate::{
    driver::{Driver, budget::Budget},
    need::{Halt, Need},
    survey::Stop,
};
use delay_sim::wire::{Draw, Fact, Schedule};
use std::{collections::HashSet, time::Duration};

/// A correct cluster with 150 racing lines, each of whose executions takes this long.
fn cluster(milliseconds: u64) -> Fake {
    let facts = vec![Fact::HasOrders, Fact::UsesNetwork];
    Fake { facts, values: nodes_with_faults(), cost: Duration::from_millis(milliseconds), ..Fake::new(150) }
}

/// How many incidents and how many other executions have run.
fn counts(fake: &Fake) -> (usize, usize) {
    let incidents = fake.log.iter().filter(|it| matches!(it.draw, Some(Draw::Sample(_)))).count();
    (incidents, fake.log.len() - incidents)
}

fn within(seconds: u64) -> Budget {
    Budget { time: Some(Duration::from_secs(seconds)), ..Budget::default() }
}

#[test]
fn a_default_search_uses_its_time_or_takes_64_incidents_for_each_call() {
    for (milliseconds, incidents, beginning) in [
        (1, 6_400, "6,400 incidents among "),
        (20, 1_499, "1,499 incidents among "),
        (500, 59, "only 59 incidents among "),
    ] {
        let (statement, fake) = statement(cluster(milliseconds), Budget::default());
        let summary = statement.summary().to_string();
        assert!(summary.starts_with(beginning) && statement.doubts.is_empty(), "{summary}");
        assert_eq!(summary.contains("--samples"), incidents < 1_000, "{summary}");
        assert_eq!(counts(&fake).0, incidents);
        assert!(fake.cost * fake.log.len() as u32 <= Duration::from_secs(41));
    }
}

#[test]
fn the_other_searches_get_an_eighth_of_a_budget_and_the_claim_says_so() {
    // With one delay, each racing line needs a schedule of its own.
    let (statement, fake) = statement(cluster(500), Budget { max_delays: Some(1), ..within(400) });
    let (incidents, others) = counts(&fake);
    assert!((695..=700).contains(&incidents) && (98..=105).contains(&others), "{incidents} and {others}");
    assert!(
        statement.summary().to_string().contains("at only some places") && statement.doubts.is_empty(),
        "{statement:?}"
    );
    // The baseline has its turn after the first 30 seconds.
    assert!(fake.log[70..75].iter().all(|it| it.draw.is_none()));
}

#[test]
fn incidents_share_only_a_long_start_and_each_has_its_own_faults() {
    let starts = |start_steps| {
        let budget = Budget { samples: Some(127), max_delays: Some(1), ..Budget::default() };
        let (_, mut fake) = statement(Fake { start_steps, ..cluster(20) }, budget);
        fake.log.retain(|it| matches!(it.draw, Some(Draw::Sample(_))));
        assert_eq!(fake.log.iter().collect::<HashSet<_>>().len(), 127);
        fake.log.chunk_by(Schedule::shares_start_with).map(<[_]>::len).collect::<Vec<_>>()
    };
    assert_eq!(starts(100), [1; 127]);
    assert_eq!(starts(100_000), [&[1; 15][..], &[2; 8], &[4; 8], &[8; 8]].concat());
}

#[test]
fn only_much_work_is_worth_a_fast_build() {
    let samples = |samples| Budget { samples: Some(samples), max_delays: Some(1), ..Budget::default() };
    for (steps, budget, asks) in [
        (100_000, Budget::default(), true),
        (10_000, Budget::default(), false),
        (10_000, within(10), true),
        (100_000, within(9), false),
        (100_000, samples(100), false),
        (100_000, samples(1_000), true),
    ] {
        let mut driver = Driver::new(Fake { steps, ..cluster(20) }, Budget { may_ask_for_fast_build: true, ..budget });
        assert_eq!(
            matches!(survey(&mut driver, &[]), Err(Stop::Halted(Halt::Needs(Need::FastBuild)))),
            asks,
            "{steps} steps, {budget:?}"
        );
    }
}
