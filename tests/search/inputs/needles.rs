//! One 64-bit value breaks each of these. The solver finds it, and drawing values at random does not.

use super::assert_fails;
use delay::{Checker, Mode, Sym, assume, input, rng, sync::mpsc, task};
use rand::RngExt as _;

/// `body` passes for so many random values.
const SAMPLES: usize = 5_000;

fn assert_sampling_misses<F: Future<Output = ()>>(body: impl Fn(u64) -> F + Sync) {
    let report = Checker::new().mode(Mode::Random).samples(1).max_steps(1_000_000).check(|| async {
        for _ in 0..SAMPLES {
            body(rng().random()).await;
        }
    });
    assert!(report.failure.is_none() && report.coverage.truncated == 0, "{}", report.sentences());
}

/// A task that receives a value, and sends on what `f` makes of it.
fn relay<T: Send + 'static>(mut from: mpsc::Receiver<T>, f: fn(T) -> T) -> mpsc::Receiver<T> {
    let (to, next) = mpsc::channel(1);
    task::spawn(async move { to.send(f(from.recv().await?)).await.ok() });
    next
}

async fn through<T: Send + 'static>(value: T, relays: &[fn(T) -> T]) -> T {
    let (first, from) = mpsc::channel(1);
    let mut last = relays.iter().fold(from, |from, f| relay(from, *f));
    assert!(first.send(value).await.is_ok());
    last.recv().await.expect("every relay sends")
}

async fn token(key: Sym<u64>) {
    let token = through(key, &[|key| key ^ 0x5bd1_e995, |key| key.wrapping_mul(31), |key| key.wrapping_add(7)]).await;
    assert!(token != (0xdead_beef_0bad_cafe_u64 ^ 0x5bd1_e995).wrapping_mul(31).wrapping_add(7), "the reserved token");
}

#[test]
fn a_constant_three_messages_deep() {
    assert_fails(&format!("key = {}", 0xdead_beef_0bad_cafe_u64), "the reserved token", || token(input("key")));
    assert_sampling_misses(|key| token(key.into()));
}

/// The acceptor has promised ballot 1, and compares by the sign of the difference.
async fn prepare(ballot: Sym<i64>) {
    let ballot = through(ballot, &[|ballot| ballot]).await;
    assert_eq!(ballot.wrapping_sub(1) > 0, ballot > 1, "it promises a lower ballot");
}

#[test]
fn a_signed_overflow_in_the_comparison_of_ballots() {
    assert_fails(&format!("ballot = {}", i64::MIN), "a lower ballot", || prepare(input("ballot")));
    assert_sampling_misses(|ballot| prepare(ballot.cast_signed().into()));
}

/// The receiver takes a packet for a duplicate unless its number is greater than the last.
async fn two_packets(first: Sym<u64>) {
    let last = through(first, &[|number| number]).await;
    assert!(through(first.wrapping_add(1), &[|number| number]).await > last, "a new packet is dropped");
}

#[test]
fn a_sequence_number_that_wraps() {
    assert_fails(&format!("first = {}", u64::MAX), "is dropped", || two_packets(input("first")));
    assert_sampling_misses(|first| two_packets(first.into()));
    super::assert_proven(|| {
        let first = input("first");
        assume(|| first < u64::MAX);
        two_packets(first)
    });
}
