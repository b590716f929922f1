//! The correct protocols in growing configurations.

use crate::{
    bugs::{Body, ORDERED, PLAIN},
    cell::{Cost, short},
    journal::{End, Journal, Key, Run},
};
use delay::{Checker, Faults, choose, net::Delivery};
use delay_examples::{
    chain_replication, dispatcher, durable_paxos, failure_detector, paxos, raft, reliable_channel, replicated_commit,
    ring_election,
    services::{
        chain,
        commit::{self, driver::Replication},
        multi_paxos::{self, driver::Links},
    },
    timer_client, two_phase_commit, usb_driver,
};
use std::time::Duration;

/// A size is not tried if the growth so far says that it takes this many times the limit.
const HOPELESS: f64 = 2.0;

#[derive(Debug)]
pub(crate) struct Ladder {
    /// The protocol's directory in `examples/protocols/src`.
    pub(crate) room: &'static str,
    /// The configuration, with `#` for the size.
    what: &'static str,
    pub(crate) sizes: &'static [u32],
    pub(crate) environment: Checker,
    pub(crate) body: fn(u32) -> Body,
}

/// How far a ladder has been climbed.
#[derive(Debug, Default)]
pub(crate) struct Climbed {
    pub(crate) exhausted: Vec<(u32, Run)>,
    /// The size to try now.
    pub(crate) next: Option<u32>,
    /// Why no larger size was exhausted.
    pub(crate) beyond: String,
}

impl Ladder {
    pub(crate) fn key(&self, size: u32) -> Key {
        Key::new(self.room, &self.what.replace('#', &size.to_string()), 0)
    }

    pub(crate) fn smallest(&self) -> u32 {
        self.sizes[0]
    }

    pub(crate) fn climbed(&self, journal: &Journal, limit: Duration) -> Climbed {
        let mut climbed = Climbed::default();
        for &size in self.sizes {
            match (journal.get(&self.key(size)), expected_seconds(&climbed.exhausted)) {
                (Some(run), _) if run.end == End::Exhausted => {
                    climbed.exhausted.push((size, run));
                    continue;
                }
                (Some(run), _) => {
                    let why = run.mishap().unwrap_or_else(|| "out of time".to_owned());
                    climbed.beyond = match run.last_states {
                        0 => format!("{size}: {why} after {}", short(Cost::Seconds, run.seconds)),
                        states => format!("{size}: {why} after {} states", short(Cost::Steps, states as f64)),
                    };
                }
                (None, seconds) if seconds > HOPELESS * limit.as_secs_f64() => {
                    climbed.beyond = format!("{size}: not tried, about {:.0} min", (seconds / 60.0).max(1.0));
                }
                (None, _) => (climbed.next, climbed.beyond) = (Some(size), format!("{size}: not tried")),
            }
            break;
        }
        climbed
    }
}

/// Of the next size, if the states grow by the same factor again.
fn expected_seconds(exhausted: &[(u32, Run)]) -> f64 {
    let [.., (_, before), (_, last)] = exhausted else { return 0.0 };
    last.seconds * last.last_states as f64 / before.last_states as f64
}

macro_rules! ladder {
    ($room:literal, $what:literal, $sizes:expr, $environment:expr, |$size:ident| $driver:expr) => {
        Ladder {
            room: $room,
            what: $what,
            sizes: $sizes,
            environment: $environment,
            body: |$size| Box::pin(async move { $driver }),
        }
    };
}

const COUNTS: &[u32] = &[1, 2, 3, 4, 5, 6, 7, 8];
const DOUBLING: &[u32] = &[1, 2, 4, 8, 16, 32, 64];
const LOSSY: Checker = PLAIN.faults(Faults::NONE.drop(1).duplicate(1));
const CRASHING: Checker = PLAIN.faults(Faults::NONE.crash(1));
const NODES: [&str; 8] = ["n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8"];

pub(crate) fn protocols() -> Vec<Ladder> {
    vec![
        ladder!("two_phase_commit", "# participants, 1 transaction", COUNTS, PLAIN, |n| {
            two_phase_commit::driver::commit(Delivery::Unordered, n as usize, 1, two_phase_commit::Bug::None).await;
        }),
        ladder!("chain_replication", "# servers, any of which fails, 2 writes", &COUNTS[1..], PLAIN, |n| {
            let fails = choose(n as usize).await;
            chain_replication::driver::survives(n as usize, fails, 2, chain_replication::Bug::None).await;
        }),
        ladder!("paxos", "# proposers that each reach 2 of 3 acceptors", COUNTS, PLAIN, |n| {
            let cut: Vec<_> = (0..n as usize).map(|proposer| Some(2 * proposer % 3)).collect();
            paxos::driver::consensus(&cut, 1, paxos::Bug::None).await;
        }),
        ladder!("durable_paxos", "2 proposers, 3 acceptors, # crashes", DOUBLING, PLAIN, |n| {
            durable_paxos::driver::consensus(n, durable_paxos::Bug::None);
        }),
        ladder!(
            "ring_election",
            "# nodes, links that reorder",
            &[2, 4, 8, 12, 14, 16, 18, 20, 22, 24, 26, 28],
            PLAIN,
            |n| {
                let numbers: Vec<_> = (1..=n).collect();
                ring_election::driver::election(Delivery::Unordered, &numbers, ring_election::Bug::None).await;
            }
        ),
        ladder!("dispatcher", "# requests, 2 changes of the membership", COUNTS, PLAIN, |n| {
            dispatcher::driver::dispatches(n, dispatcher::Bug::None);
        }),
        ladder!("reliable_channel", "# values, 1 loss, 1 duplicate", COUNTS, LOSSY, |n| {
            reliable_channel::driver::exactly_once(n, reliable_channel::Bug::None);
        }),
        ladder!("failure_detector", "# nodes, 1 crash, slow messages", COUNTS, CRASHING, |n| {
            failure_detector::driver::detects(&NODES[..n as usize], failure_detector::Bug::None);
        }),
        ladder!("timer_client", "# requests", &[1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12], PLAIN, |n| {
            timer_client::driver::ask(n, timer_client::driver::on_clock, timer_client::Bug::None).await;
        }),
        ladder!("raft", "3 servers, # terms, 1 command", COUNTS, PLAIN, |n| raft::driver::replication(
            3,
            n,
            1,
            raft::Bug::None
        )
        .await),
        ladder!("usb_driver", "# requests, 1 switch change, 1 power cycle, removal", COUNTS, PLAIN, |n| {
            usb_driver::driver::removal(n as _, 1, 1, usb_driver::Bug::None).await;
        }),
        ladder!("services/chain", "3 replicas, a new head, 2 clients with # requests", COUNTS, ORDERED, |n| {
            chain::driver::the_head_is_replaced(3, n as usize, chain::Bug::None);
        }),
        ladder!("services/multi_paxos", "3 replicas, 2 clients, # ticks of two replicas", COUNTS, ORDERED, |n| {
            multi_paxos::driver::two_lead(Links::All, [n.div_ceil(2), n / 2, 0], multi_paxos::Bug::None);
        }),
    ]
}

/// Clients over an abstraction, each followed by the same over what that stands for.
pub(crate) fn compositions() -> Vec<Ladder> {
    use reliable_channel::driver::{abstraction, implementation, payments};
    vec![
        ladder!("reliable_channel", "# payments over the abstraction", DOUBLING, PLAIN, |n| payments(n, abstraction())),
        ladder!("reliable_channel", "# payments over a network with 1 loss and 1 duplicate", COUNTS, LOSSY, |n| {
            payments(n, implementation(reliable_channel::Bug::None));
        }),
        ladder!("replicated_commit", "# coordinators over single nodes", COUNTS, PLAIN, |n| {
            replicated_commit::driver::over_single_nodes(n, replicated_commit::Bug::None).await;
        }),
        ladder!("replicated_commit", "# coordinators over primary and backup, 1 crash", COUNTS, CRASHING, |n| {
            replicated_commit::driver::over_primaries_and_backups(n, replicated_commit::Bug::None).await;
        }),
        ladder!("services/commit", "# transfers over single nodes", COUNTS, ORDERED, |n| transfers(
            Replication::SingleNode,
            n
        )
        .await),
        ladder!("services/commit", "# transfers over chains", COUNTS, ORDERED, |n| transfers(Replication::Chain, n)
            .await),
        ladder!("services/commit", "# transfers over Multi-Paxos", COUNTS, ORDERED, |n| transfers(
            Replication::MultiPaxos,
            n
        )
        .await),
    ]
}

async fn transfers(replication: Replication, count: u32) {
    commit::driver::contested_transfers(replication, count, commit::Bug::None).await;
}

#[cfg(test)]
mod tests {
    use super::{compositions, protocols};
    use std::time::Duration;

    #[test]
    #[ignore = "weekly tier"]
    fn the_smallest_configuration_of_each_protocol_is_exhausted() {
        let over_abstractions = compositions().into_iter().filter(|ladder| ladder.what.contains("single nodes"));
        for ladder in protocols().into_iter().chain(over_abstractions) {
            let checker = ladder.environment.budget(Duration::from_hours(1));
            let report = checker.check(|| (ladder.body)(ladder.smallest()));
            assert!(report.is_complete(), "{}: {}", ladder.room, report.sentences());
        }
    }
}
