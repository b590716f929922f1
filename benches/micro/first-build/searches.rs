//! Searches of a fixed size, which `profiles` times in a user's debug build. Without an argument it lists them.
#![allow(unused, reason = "the examples are compiled whole")]

#[path = "../../../examples/protocols/src/chain_replication/mod.rs"]
mod chain_replication;
#[path = "../states/locked.rs"]
mod locked;
#[path = "../states/lossy.rs"]
mod lossy;
#[path = "../../../examples/protocols/src/paxos/mod.rs"]
mod paxos;
#[path = "../../../examples/protocols/src/raft/mod.rs"]
mod raft;
#[path = "../../../examples/protocols/src/two_phase_commit/mod.rs"]
mod two_phase_commit;
#[path = "../../peers/model-checkers/src/programs/voting.rs"]
mod voting;

use delay::{Checker, Faults, Granularity, Mode, Report, net::Delivery};
use std::{env, time::Duration};

const PATIENT: Checker = Checker::new().budget(Duration::from_hours(1));
const SAMPLES: Checker = PATIENT.mode(Mode::Random).samples(1_000);

fn commit() -> impl Future<Output = ()> {
    two_phase_commit::driver::commit(Delivery::Unordered, 3, 2, two_phase_commit::Bug::None)
}

const SEARCHES: [(&str, fn() -> Report); 8] = [
    ("commit", || PATIENT.max_states(10_000).check(commit)),
    ("commit, sampled", || SAMPLES.check(commit)),
    ("paxos", || PATIENT.max_states(10_000).check(|| paxos::driver::consensus(&[Some(2), Some(0)], 2, paxos::Bug::None))),
    ("raft", || PATIENT.max_states(5_000).check(|| raft::driver::elections(3, 3, raft::Bug::None))),
    ("chain", || {
        PATIENT.max_states(10_000).check(|| chain_replication::driver::survives(3, 1, 3, chain_replication::Bug::None))
    }),
    ("voting", || PATIENT.granularity(Granularity::Op).check(|| voting::voting(6))),
    ("lossy", || PATIENT.faults(Faults::NONE.drop(1)).max_states(50_000).check(|| lossy::lossy(3))),
    ("locked", || PATIENT.max_states(50_000).check(|| locked::locked(4))),
];

fn main() {
    match SEARCHES.iter().find(|(name, _)| env::args().nth(1).as_deref() == Some(name)) {
        Some((_, search)) => {
            let report = search();
            report.assert_passed();
            println!("{} states, {} steps", report.coverage.states, report.coverage.totals.steps);
        }
        None => SEARCHES.iter().for_each(|(name, _)| println!("{name}")),
    }
}
