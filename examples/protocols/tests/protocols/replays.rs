//! A saved trace gives the same events each time it is followed.

use crate::limits::{SAMPLE, SEEK};
use delay::{Checker, Granularity, Mode, Outcome, net::Delivery};
use delay_examples::{chain_replication, paxos, ring_election, two_phase_commit};

/// Finds the bug in `body`, then follows its trace a thousand times.
fn a_thousand_times<F, Fut>(checker: Checker, body: F)
where
    F: Fn() -> Fut + Send + Sync,
    Fut: Future,
    Fut::Output: Outcome,
{
    let report = checker.check(&body);
    let found = report.failure.expect("the bug is found").trace;
    for _ in 0..1_000 {
        assert_eq!(checker.replay(&found, &body), found);
    }
}

/// Each trace is of another protocol and another search. The modules of the protocols find the other bugs.
#[test]
#[ignore = "long tier"]
fn a_saved_trace_replays_a_thousand_times() {
    a_thousand_times(SEEK.explorer("rr"), || {
        ring_election::driver::election(Delivery::PerSender, &[1, 2, 3], ring_election::Bug::SwallowsLarger)
    });
    a_thousand_times(SAMPLE.max_delays(4), || {
        two_phase_commit::driver::commit(Delivery::PerSender, 2, 1, two_phase_commit::Bug::CommitsEarly)
    });
    a_thousand_times(SEEK.explorer("prr"), || {
        chain_replication::driver::survives(2, 1, 1, chain_replication::Bug::HeadForgets)
    });
    a_thousand_times(SEEK.granularity(Granularity::Macro).mode(Mode::Random), || {
        paxos::driver::consensus(&[Some(2), Some(0), Some(2)], 1, paxos::Bug::TakesFirstValue)
    });
}
