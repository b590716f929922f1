//! The protocols with symbolic inputs. `benches/evaluation` measures their larger sizes.

use crate::limits::{PATIENT, SEEK, WHOLE};
use delay::{Algorithm, Checker, End, Granularity, Reduction, Report, Waiting, delay_test, net::Delivery};
use delay_examples::symbolic::{
    commit::{Bug, transaction},
    election::ring,
    figure_5::reaches_error,
    shortest_paths::graph,
    sorting::pipeline,
};

const EFFICIENT: Checker =
    PATIENT.algorithm(Algorithm::Concolic).granularity(Granularity::Macro).waiting(Waiting::Deny);
const SIMPLE: Checker = EFFICIENT.reduction(Reduction::None);
const DPOR: Checker = EFFICIENT.reduction(Reduction::Dpor);

fn executions(report: &Report) -> u64 {
    assert!(report.is_complete(), "{}", report.sentences());
    report.coverage.executions
}

#[test]
fn figure_5_takes_the_executions_of_the_paper() {
    let [simple, efficient] = [SIMPLE, EFFICIENT].map(|it| it.explorer("rr").end(End::Body).waiting(Waiting::Allow));
    let goes_on = || async {
        reaches_error().await;
    };
    assert_eq!((executions(&simple.check(goes_on)), executions(&efficient.check(goes_on))), (8, 3));
    let failure = efficient.check(|| async { assert!(!reaches_error().await) }).failure.expect("it is reached");
    assert_eq!(failure.trace.inputs().collect::<Vec<_>>(), [("x", "1"), ("y", "0")]);
}

#[delay_test(config = SEEK, mode = "concolic", granularity = "macro", end = "body", expect = "fail")]
async fn figure_5_comes_to_its_error() {
    assert!(!reaches_error().await, "ERROR");
}

#[delay_test(config = WHOLE, mode = "concolic", waiting = "deny")]
async fn any_ring_of_three_elects_its_greatest() {
    ring(3, Delivery::PerSender);
}

#[test]
fn links_that_reorder_break_the_election_within_ten_executions() {
    for checker in [SIMPLE, EFFICIENT, DPOR] {
        let report = checker.check(|| async { ring(3, Delivery::Unordered) });
        assert!(report.failure.is_some() && report.coverage.executions <= 10, "{}", report.sentences());
    }
}

/// The paper's Table 1 has the same counts for its efficient algorithm.
#[test]
fn sorting_takes_one_execution_for_each_way_through_the_comparisons() {
    for checker in [EFFICIENT, DPOR] {
        assert_eq!([4, 5].map(|processes| executions(&checker.check(|| pipeline(processes)))), [7, 35]);
    }
}

#[test]
fn the_efficient_algorithm_takes_the_same_branches_in_a_tenth_of_the_executions() {
    let [simple, efficient] = [SIMPLE, EFFICIENT].map(|checker| checker.check(|| graph(3)));
    assert!(executions(&efficient) * 10 <= executions(&simple));
    assert_eq!(simple.coverage.totals.inputs, efficient.coverage.totals.inputs);
}

#[delay_test(config = WHOLE, mode = "concolic", reduction = "dpor", granularity = "macro", waiting = "deny")]
async fn four_nodes_find_their_shortest_paths() {
    graph(4).await;
}

#[test]
#[ignore = "weekly tier"]
fn five_nodes_find_their_shortest_paths() {
    println!("{} executions", executions(&DPOR.check(|| graph(5))));
}

#[delay_test(config = WHOLE, mode = "ses")]
async fn all_agree_whatever_the_votes_and_times() {
    transaction(2, Bug::None).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn a_vote_at_the_very_deadline_splits_the_decision() {
    transaction(2, Bug::GivesUpAtTheDeadline).await;
}
