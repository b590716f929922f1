//! `sometimes!` guides the default search, and keeps it going. The clock of these searches counts the rounds of their programs.

use delay::{
    Checker, Stop, choose, sometimes,
    time::{Duration, sleep},
};
use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

/// A lock that opens after this sequence of digits. Every attempt takes the same steps, so only a condition shows the progress.
const CODE: [usize; 6] = [5, 9, 3, 7, 12, 2];
const DIGITS: usize = 16;

async fn lock(has_conditions: bool, rounds: &AtomicU64) {
    let mut entered = Vec::new();
    loop {
        rounds.fetch_add(1, Relaxed);
        sleep(Duration::from_millis(10)).await;
        entered.push(choose(DIGITS).await);
        if has_conditions {
            sometimes!(entered.ends_with(&CODE[..1]), "one digit is right");
            sometimes!(entered.ends_with(&CODE[..2]), "two digits are right");
            sometimes!(entered.ends_with(&CODE[..3]), "three digits are right");
            sometimes!(entered.ends_with(&CODE[..4]), "four digits are right");
            sometimes!(entered.ends_with(&CODE[..5]), "five digits are right");
        }
        assert!(!entered.ends_with(&CODE), "the lock opens");
    }
}

#[test]
#[ignore = "weekly tier"]
fn conditions_lead_to_a_bug_that_the_same_search_misses_without_them() {
    static ROUNDS: AtomicU64 = AtomicU64::new(0);
    let clock = || Duration::from_millis(ROUNDS.load(Relaxed));
    let finds = |seed, has_conditions, budget| {
        ROUNDS.store(0, Relaxed);
        let checker = Checker::new().seed(seed).endless(true).budget(budget).clock(clock);
        checker.measure(|| lock(has_conditions, &ROUNDS)).report.is_failure()
    };
    // A seed needs about 350,000 rounds with conditions, and blind guesses need 16 million.
    let (mut left, mut found_without) = (Duration::from_millis(1) * 3_000_000, 0);
    for seed in 0..3 {
        assert!(finds(seed, true, left), "the rounds of all seeds have run out at seed {seed}");
        let needed = clock();
        left = left.saturating_sub(needed);
        found_without += u32::from(finds(seed, false, needed));
    }
    assert!(found_without <= 1, "{found_without} seeds find it as soon without conditions");
}

#[test]
#[ignore = "long tier"]
fn a_search_does_not_end_early_while_a_condition_has_not_held() {
    static ROUNDS: AtomicU64 = AtomicU64::new(0);
    // The condition holds once all executions together have made so many rounds.
    let rounds_until_end = |target: u64| {
        ROUNDS.store(0, Relaxed);
        let report = Checker::new().budget(Duration::from_hours(1)).as_if_without_budget().check(move || async move {
            delay::spawn(async move {
                loop {
                    let round = ROUNDS.fetch_add(1, Relaxed);
                    sometimes!(round >= target, "enough rounds");
                    sleep(Duration::from_millis(10)).await;
                }
            });
            choose(2).await;
        });
        assert_eq!(report.stop, Stop::Delays, "{}", report.sentences());
        assert!(report.summary().contains("1 `sometimes!` condition held"), "{}", report.summary());
        ROUNDS.load(Relaxed)
    };
    let target = rounds_until_end(0) * 5 / 4;
    assert!(rounds_until_end(target) > target);
}
