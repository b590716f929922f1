//! Which schedules run, and that each printed number is that of the fake's log.

use super::fake::{Fake, places_of, statement};
use crate::driver::budget::Budget;
use delay_formats::numbers::{count, parse_milliseconds};
use delay_sim::wire::{Explorer, Fact, Schedule, Settings, Switch};
use std::{
    collections::{BTreeSet, HashSet},
    time::Duration,
};

fn samples(samples: u64) -> Budget {
    Budget { samples: Some(samples), ..Budget::default() }
}

fn distinct(log: &[Schedule]) -> u64 {
    log.iter().collect::<HashSet<_>>().len() as u64
}

#[test]
fn a_complete_bound_has_run_every_set_of_places_within_it() {
    let mut bounds_seen = BTreeSet::new();
    for (places, max_delays) in [(3, None), (6, Some(1)), (6, Some(2)), (9, None)] {
        for schedules in [2, 7, 21, 22, 60, 400] {
            let (statement, fake) = statement(Fake::new(places), Budget { max_delays, ..samples(schedules) });
            let details = statement.details();
            let delays: u32 = details.split_once("complete up to ").unwrap().1[..1].parse().unwrap();
            let subsets = (0..1_u32 << places).filter(|subset| subset.count_ones() <= delays);
            let all: BTreeSet<Vec<u32>> =
                subsets.map(|subset| (0..places).filter(|place| subset & (1 << place) != 0).collect()).collect();
            let run: BTreeSet<Vec<u32>> = fake.log.iter().filter(|it| it.seed == 0).map(places_of).collect();
            assert!(all.is_subset(&run), "{details}");
            assert!(details.contains(&format!("({})", count(all.len() as u64, "schedule"))), "{details}");
            bounds_seen.insert(delays);
        }
    }
    assert_eq!(Vec::from_iter(bounds_seen), [0, 1, 2]);
}

#[test]
fn the_numbers_of_a_statement_are_those_of_the_log() {
    for schedules in [5, 12, 30] {
        let (statement, fake) = statement(Fake::new(40), samples(schedules));
        let tried = fake.delayed_places(|_| true).len();
        assert_eq!(distinct(&fake.log), schedules);
        let details = format!("{schedules} schedules with up to 1 delay, at {tried} of 40 places;");
        assert!(statement.details().starts_with(&details), "{statement:?}");
        let summary = format!(
            "inconclusive: {schedules} schedules tried {tried} of the 40 places in your code that a pass needs (see --samples)"
        );
        assert_eq!(statement.summary().to_string(), summary);
    }
}

#[test]
fn samples_cover_each_stratum_and_explorer_and_keep_to_the_limit() {
    for (max_delays, most) in [(None, 3), (Some(1), 1), (Some(5), 5)] {
        let (_, fake) = statement(Fake::new(60), Budget { max_delays, ..samples(1500) });
        let strata: BTreeSet<usize> = fake.log.iter().map(|it| it.deviations.len()).collect();
        let explorers: BTreeSet<Explorer> = fake.log.iter().map(|it| it.settings.explorer).collect();
        assert_eq!((strata, explorers.len()), ((0..=most).collect(), Explorer::ALL.len()));
    }
}

#[test]
fn a_longer_search_continues_a_shorter_one_and_another_seed_does_not() {
    let log = |budget| statement(Fake::new(20), budget).1.log;
    let (short, long, other) = (log(samples(100)), log(samples(300)), log(Budget { seed: 7, ..samples(100) }));
    assert!(long.starts_with(&short));
    assert!(short.iter().map(places_of).ne(other.iter().map(places_of)));
}

#[test]
fn a_default_search_ends_sooner_once_its_highest_bound_is_complete() {
    let search =
        |is_deterministic| statement(Fake { is_deterministic, steps: 20_000, ..Fake::new(8) }, Budget::default());
    let ((complete, shorter), (_, longer)) = (search(true), search(false));
    assert!(complete.summary().to_string().ends_with("exhaustive up to 2 delays for one seed"), "{complete:?}");
    assert!(shorter.log.len() < longer.log.len() / 2, "{} and {}", shorter.log.len(), longer.log.len());
}

#[test]
fn a_long_test_gets_its_baseline_from_a_sweep() {
    let (statement, fake) = statement(Fake { steps: 1_000_000, ..Fake::new(200) }, samples(2));
    assert_eq!(statement.summary().to_string(), "2 schedules; each racing call was delayed");
    assert_eq!(fake.delayed_places(|_| true).len(), 200);
}

#[test]
fn the_places_that_a_sweep_reveals_belong_to_the_baseline() {
    let long = || Fake { steps: 1_000_000, hidden_places: 3, ..Fake::new(200) };
    let summary = statement(long(), samples(2)).0.summary().to_string();
    assert_eq!(
        summary,
        "inconclusive: 2 schedules tried 200 of the 203 places in your code that a pass needs (see --samples)"
    );
    let (statement, fake) = statement(long(), samples(3));
    assert!(statement.doubts.is_empty() && fake.delayed_places(|_| true).len() == 203, "{statement:?}");
}

#[test]
fn a_search_whose_first_schedule_runs_out_of_time_has_no_baseline() {
    let slow = || Fake {
        cost: Duration::from_secs(6),
        facts: vec![Fact::HasTasks, Fact::UsesTime, Fact::HasOwnTimer],
        ..Fake::new(0)
    };
    let (limited, _) = statement(slow(), Budget { time: Some(Duration::from_secs(10)), ..Budget::default() });
    assert_eq!(
        limited.summary().to_string(),
        "inconclusive: with a slow task, the first schedule ran out of time (see --budget)"
    );
    let (extended, _) = statement(slow(), Budget::default());
    assert!(extended.doubts.is_empty() && !extended.summary().to_string().contains("neither passed"), "{extended:?}");
}

#[test]
fn a_test_passes_only_with_the_baseline_of_each_search() {
    let searches: [fn(&Settings) -> bool; 3] = [
        |it| !it.has_lateness() && !it.has(Switch::AsWritten),
        |it| it.has_lateness() && !it.has(Switch::AsWritten),
        |it| it.has_lateness() && it.has(Switch::AsWritten),
    ];
    let mut verdicts = BTreeSet::new();
    for milliseconds in [0, 10, 100, 300, 500, 700, 2_000] {
        for is_first_pass in [false, true] {
            let budget = Budget { run_share: Duration::from_millis(milliseconds), is_first_pass, ..Budget::default() };
            let (statement, fake) = statement(Fake { cost: Duration::from_millis(1), ..Fake::tokio(178) }, budget);
            let has_baseline = searches.iter().all(|search| fake.delayed_places(search).len() == 178);
            assert_eq!(statement.doubts.is_empty(), has_baseline, "{milliseconds} ms: {statement:?}");
            assert!(has_baseline || statement.summary().to_string().contains("--run-budget"), "{statement:?}");
            verdicts.insert(has_baseline);
        }
    }
    assert_eq!(verdicts.len(), 2);
}

#[test]
fn the_budget_that_an_open_result_advises_is_enough() {
    for (places, milliseconds) in [(2, 1_500), (40, 100), (178, 30), (100, 1_000)] {
        let fake = || Fake { cost: Duration::from_millis(milliseconds), ..Fake::tokio(places) };
        let with = |time| statement(fake(), Budget { time: Some(Duration::from_millis(time)), ..Budget::default() }).0;
        let open = with(2_000).summary().to_string();
        let advice = open.split_once("; try --budget ").unwrap_or_else(|| panic!("{open}")).1;
        let again = with(parse_milliseconds(advice).unwrap());
        assert!(again.doubts.is_empty(), "{open}: {again:?}");
    }
}

#[test]
fn a_timer_that_only_a_delay_reveals_gets_a_search_with_a_late_task() {
    for has_timer in [false, true] {
        let delayed_facts = Vec::from_iter(has_timer.then_some(Fact::UsesTime));
        let (_, fake) = statement(Fake { delayed_facts, ..Fake::new(3) }, Budget::default());
        assert_eq!(fake.log.iter().any(|schedule| schedule.settings.has_lateness()), has_timer);
    }
}

#[test]
fn only_a_default_budget_is_exceeded_for_the_baseline() {
    let slow = || Fake { cost: Duration::from_millis(100), steps: 1_000_000, ..Fake::tokio(100) };
    let (extended, fake) = statement(slow(), Budget::default());
    assert!(extended.doubts.is_empty() && (200..400).contains(&fake.log.len()), "{extended:?}");
    let (limited, fake) = statement(slow(), Budget { time: Some(Duration::from_secs(10)), ..Budget::default() });
    assert!(
        limited.summary().to_string().starts_with("inconclusive: with a slow task, ") && fake.log.len() <= 101,
        "{limited:?}"
    );
}

#[test]
fn a_nondeterministic_test_has_no_complete_bound() {
    let details = |is_deterministic| statement(Fake { is_deterministic, ..Fake::new(3) }, samples(200)).0.details();
    assert!(details(true).contains("complete up to 2 delays") && !details(false).contains("complete up to"));
}

#[test]
fn a_test_without_a_choice_runs_once() {
    let (statement, fake) = statement(Fake { facts: Vec::new(), ..Fake::new(0) }, Budget::default());
    assert_eq!(
        (statement.summary().to_string().as_str(), fake.log.len()),
        ("1 schedule; sequential; there is no other order to try", 1)
    );
}

#[test]
fn threads_that_share_nothing_are_not_sequential() {
    let summary = statement(Fake::new(0), Budget::default()).0.summary().to_string();
    assert!(summary.ends_with("; nothing raced") && !summary.contains("sequential"), "{summary}");
}

#[test]
fn a_slow_test_gets_schedules_for_its_own_places_and_a_quick_one_for_its_dependencies_too() {
    let search = |outside_work, own_places| {
        let fake = Fake { outside_work, dependency_places: own_places..100, ..Fake::tokio(100) };
        let (statement, fake) = statement(fake, Budget::default());
        assert!(statement.doubts.is_empty(), "{statement:?}");
        let delayed = fake.delayed_places(Settings::has_lateness);
        assert!((0..own_places).all(|place| delayed.contains(&place)), "{delayed:?}");
        (statement.summary().to_string(), distinct(&fake.log), delayed.len())
    };
    let [none, few, many] = [0, 3, 12].map(|own_places| search(1_000_000, own_places));
    assert_eq!(none, ("4 schedules; no race seen in your own code".to_owned(), 5, 0));
    assert!(few.1 < 20 && few.1 * 2 < many.1 && !few.0.contains("no race"), "{few:?} {many:?}");
    assert_eq!(search(1_000, 0).2, 100);
}

#[test]
fn all_baselines_come_before_the_samples_of_any_search() {
    let budget = Budget { run_share: Duration::from_millis(400), ..Budget::default() };
    let (statement, _) = statement(Fake { cost: Duration::from_millis(1), ..Fake::tokio(80) }, budget);
    assert!(statement.doubts.is_empty(), "{statement:?}");
}

#[test]
fn a_slow_test_is_checked_for_nondeterminism_too() {
    let (statement, _) = statement(Fake { is_deterministic: false, steps: 1_000_000, ..Fake::new(3) }, samples(200));
    assert!(!statement.details().contains("complete up to"), "{statement:?}");
}
