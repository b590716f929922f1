//! What is said of a search over inputs, and what their branches cost.

use super::{EFFICIENT, EXHAUSTIVE, SES, assert_proven, inputs, said};
use delay::{Checker, Inputs, Mode, Report, Sym, Waiting, assume, delay_test, input, sync::oneshot, task, time};
use std::time::Duration;

#[track_caller]
fn assert_open(report: &Report, why: &str) {
    let said = report.sentences();
    assert!(report.failure.is_none() && !report.is_complete(), "{said}");
    assert!(said.contains(why) && said.contains("for some values") && !said.contains("every "), "{said}");
}

#[test]
fn a_plain_integer_of_many_values_loses_completeness() {
    for (_, checker) in EXHAUSTIVE {
        let report = checker.check(|| async { assert_ne!(input::<u64>("x"), 1_000) });
        assert_open(
            &report,
            &format!("`assume` a small range of the `Sym` first): tests/search/inputs/claims.rs:{}", line!() - 3),
        );
    }
    assert_eq!(inputs(&SES.check(|| async { assert_ne!(input::<u64>("x"), u64::MAX) })), format!("x = {}", u64::MAX));
}

#[test]
#[ignore = "weekly tier"]
fn what_the_solver_cannot_answer_is_not_infeasible() {
    let report = SES.check(|| async {
        let (p, q): (Sym<u32>, Sym<u32>) = input("factor");
        assert!(p.cast::<u64>().wrapping_mul(q.cast()) != 3_141_592_661 * 2_718_281_831_u64);
    });
    assert_open(&report, "the solver gave up");
}

#[test]
fn branches_that_are_never_taken_are_listed() {
    let report = EFFICIENT.check(|| async {
        let x: Sym<u32> = input("x");
        assert!(x > 10 || x != 20);
    });
    let said = report.sentences();
    assert!(said.contains("for all values of the inputs: 3 of 4 branches on them were taken"), "{said}");
    assert!(said.contains(&format!("never false: tests/search/inputs/claims.rs:{}:27", line!() - 4)), "{said}");
}

#[test]
fn an_assumption_that_never_holds_is_an_error() {
    let report = SES.check(|| async {
        let x: Sym<u8> = input("x");
        assume(|| x > 5 && x / 2 == 1);
    });
    assert!(said(&report).contains("`assume` ends every execution"));
}

#[test]
fn a_disjunction_keeps_both_sides() {
    assert_proven(|| async {
        let x: Sym<u8> = input("x");
        assume(|| x == 3 || x > 250);
        assert!(x != 0 && x != 250);
    });
    let report = SES.check(|| async {
        let x: Sym<u8> = input("x");
        assume(|| x == 3 || x > 250);
        assert_eq!(x, 3);
    });
    assert_eq!(inputs(&report), "x = 251");
}

async fn three_branches() {
    let [a, b, c]: [Sym<u32>; 3] = input("x");
    assert!(!(a == 1 && b == 2 && c == 3));
}

#[test]
fn branches_cost_delays_unless_they_are_free() {
    assert!(SES.max_delays(2).check(three_branches).failure.is_none());
    let sampler = Checker::new().mode(Mode::Ss).max_delays(0);
    assert!(sampler.check(three_branches).failure.is_none());
    for checker in [SES.max_delays(3), SES.max_delays(0).inputs(Inputs::Free), sampler.inputs(Inputs::Free)] {
        assert_eq!(inputs(&checker.check(three_branches)), "x[0] = 1, x[1] = 2, x[2] = 3");
    }
}

#[test]
fn a_task_that_is_left_waiting_for_some_input_is_a_deadlock_if_so_wanted() {
    let body = || async {
        let (sender, receiver) = oneshot::channel();
        task::spawn(receiver);
        if input::<Sym<u64>>("x") == 99 {
            std::mem::forget(sender);
        } else {
            sender.send(()).expect("it waits");
        }
    };
    assert_proven(body);
    assert_eq!(inputs(&EFFICIENT.waiting(Waiting::Deny).check(body)), "x = 99");
}

#[test]
fn with_timers_the_efficient_algorithm_is_the_simple_one() {
    let report = EFFICIENT.check(|| async {
        let _: bool = input("x");
        time::sleep(Duration::from_secs(1)).await;
    });
    assert!(report.sentences().starts_with("every execution visited: 2 executions"), "{}", report.sentences());
}

#[delay_test(mode = "concolic", reduction = "none")]
async fn the_attribute_takes_the_mode() {
    let x: Sym<u8> = input("x");
    assert!(x / 2 <= x);
}

#[delay_test(mode = "ses", inputs = "free", max_delays = 0)]
async fn the_attribute_takes_free_inputs() {
    let x: Sym<u8> = input("x");
    assert!(x < 10 || x / 2 > 0);
}

#[test]
fn a_comparison_may_follow_a_spawn_at_once() {
    assert_proven(|| async {
        let (x, task) = (input::<Sym<u32>>("x"), task::spawn(async {}));
        assert!(x < 5 || x > 3);
        task.await.expect("it does not panic");
    });
    super::assert_fails("vote = true, vote#2 = false", "the second is first", || async {
        let (sender, mut votes) = delay::sync::mpsc::unbounded_channel();
        for voter in 0..2 {
            let (vote, sender) = (input::<bool>("vote"), sender.clone());
            task::spawn(async move { sender.send((voter, vote)) });
        }
        assert!([votes.recv().await, votes.recv().await] != [Some((1, false)), Some((0, true))], "the second is first");
    });
}

#[test]
fn an_assumption_about_a_plain_integer_is_not_blamed_alone() {
    let report = SES.check(|| async {
        let n: u32 = input("n");
        assume(|| n > 100 && n < 104);
    });
    assert!(said(&report).contains("`assume` only narrows a `Sym`"), "{}", said(&report));
}
