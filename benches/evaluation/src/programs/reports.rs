//! The reports of three long executions are short, and each shows the mechanism of its bug.
//!
//! A snapshot shows one execution of many that fail. So each test names its seed, and leaves out strategies that could find another first.

use super::{Variant, akka_host_during_handoff, kubernetes_renewal_hangs, raftrs_stale_ack_after_rejoin};
use crate::bugs::{ORDERED, PLAIN, Version};
use delay::{Checker, Faults};
use delay_explorers::search::strategies::{Part, Parts};
use delay_harness::harness::failure;
use std::time::Duration;

/// The strategies that draw no random numbers.
const SYSTEMATIC: Parts = Parts::ALL.without(Part::Incidents).without(Part::Guided).without(Part::Pctcp);

/// The report on a screen of 80 columns. It is an error unless it is short and contains the `mechanism`, in this order.
fn report<F: Future<Output = ()>>(
    checker: Checker,
    body: impl Fn() -> F + Send + Sync,
    mechanism: &[&str],
) -> Result<String, String> {
    let failure = checker.budget(Duration::from_hours(1)).check(body).failure.expect("the bug is found");
    let text = failure::report_within(80, &failure, "found", Some("cargo delay replay TRACE")).to_string();
    if text.lines().count() >= 60 || failure.trace.schedule.len() > 5 {
        return Err(format!("this is too long:\n{text}"));
    }
    let words = text.split_whitespace().collect::<Vec<_>>().join(" ");
    let mut rest = words.as_str();
    for step in mechanism {
        rest = rest.split_once(step).ok_or_else(|| format!("{step:?} is missing or out of order in\n{text}"))?.1;
    }
    Ok(text)
}

#[test]
#[ignore = "weekly tier"]
fn the_order_to_host_a_shard_overtakes_the_news_of_its_end() {
    let mechanism = ["sends 0 to mpsc", "r0 receives Host { shard: 0", "r0 sends Started", "instead: r0 receives 0"];
    let body = || akka_host_during_handoff::scenario(Version::Buggy, Variant::Written);
    insta::assert_snapshot!("akka", report(PLAIN.seed(0), body, &mechanism).unwrap());
}

#[test]
#[ignore = "long tier"]
fn the_first_leader_hangs_in_a_renewal() {
    let mechanism = ["c observes leads/c = true", "faults loses", "a observes", "c has waited", "due at 62s"];
    let body = || async { kubernetes_renewal_hangs::scenario(Version::Buggy, Variant::Written) };
    let checker = ORDERED.faults(Faults::NONE.drop(1)).parts(SYSTEMATIC).seed(0);
    insta::assert_snapshot!("kubernetes", report(checker, body, &mechanism).unwrap());
}

#[test]
#[ignore = "weekly tier"]
fn the_leader_takes_an_answer_from_before_the_wipe() {
    let stale = "leader receives Accepted { id: 2, session: 0, upto: 3 }";
    let mechanism = ["holds back", "n2 announces Holds(2, 0)", "Member(2, true)", stale, "n2 sends Rejected"];
    let others = Part::STRATEGIES
        .into_iter()
        .map(|(part, _)| part)
        .filter(|part| !matches!(part, Part::Baseline | Part::Incidents));
    let checker = ORDERED.parts(others.fold(Parts::ALL, Parts::without));
    // The length of the report depends on the step at which the sample delivers the answer.
    let with_seed = |seed| report(checker.seed(seed), raftrs_stale_ack_after_rejoin::scripted, &mechanism);
    insta::assert_snapshot!(
        "raftrs",
        (1..5).fold(with_seed(0), |text, seed| text.or_else(|_| with_seed(seed))).unwrap()
    );
}
