//! The bugs that are searched for: the rows of the table.

use delay::{Checker, Faults, Time, net::Delivery::Unordered};
use delay_examples::{
    chain_replication, paxos, raft, reliable_channel, reported, ring_election,
    services::{
        commit::{self, driver::Replication},
        multi_paxos::{self, driver::Links},
    },
    two_phase_commit, usb_driver,
};
use std::pin::Pin;

pub(crate) type Body = Pin<Box<dyn Future<Output = ()>>>;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Version {
    Buggy,
    /// The buggy program with its `sometimes!` lines. Only a few programs have such lines.
    Annotated,
    /// The same driver without the mutation.
    Correct,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Family {
    Commit,
    Chain,
    MultiPaxos,
    Paxos,
    Manager,
    Driver,
    Raft,
    Channel,
    Election,
    Reported,
    /// Only on the scoreboard, like `Hang`.
    Cluster,
    Hang,
    /// Clusters that the scoreboard runs only if the filter names this family.
    HeldOut,
}

impl Family {
    /// Whether Table 1 of the paper has it.
    pub(crate) fn is_of_paper(self) -> bool {
        matches!(self, Self::Commit | Self::Chain | Self::MultiPaxos | Self::Paxos | Self::Manager | Self::Driver)
    }

    pub(crate) fn name(self) -> &'static str {
        match self {
            Self::Commit => "2pc",
            Self::Chain => "chain",
            Self::MultiPaxos => "multi-paxos",
            Self::Paxos => "paxos",
            Self::Manager => "manager",
            Self::Driver => "usb",
            Self::Raft => "raft",
            Self::Channel => "channel",
            Self::Election => "ring",
            Self::Reported => "reported",
            Self::Cluster => "cluster",
            Self::Hang => "hang",
            Self::HeldOut => "held-out",
        }
    }
}

#[derive(Clone, Copy, Debug)]
pub(crate) struct Row {
    pub(crate) family: Family,
    pub(crate) mutation: &'static str,
    /// Faults and time, and nothing about the search.
    pub(crate) environment: Checker,
    pub(crate) body: fn(Version) -> Body,
}

impl Row {
    pub(crate) fn name(&self) -> String {
        format!("{}/{}", self.family.name(), self.mutation)
    }
}

/// A row for each of the mutations, all with one driver.
macro_rules! rows {
    ($family:ident, $environment:expr, $room:ident::{$($mutation:ident),+}, |$bug:ident| $driver:expr) => {
        vec![$(Row {
            family: Family::$family,
            mutation: stringify!($mutation),
            environment: $environment,
            body: |version| {
                let $bug = if version == Version::Correct { $room::Bug::None } else { $room::Bug::$mutation };
                Box::pin(async move { $driver })
            },
        }),+]
    };
}

pub(crate) const PLAIN: Checker = Checker::new();
pub(crate) const ORDERED: Checker = PLAIN.time(Time::Ordered);

pub(crate) fn all() -> Vec<Row> {
    [of_paper(), beyond_paper(), reports()].concat()
}

fn of_paper() -> Vec<Row> {
    let (crash, loss) = (PLAIN.faults(Faults::NONE.crash(1)), Faults::NONE.drop(1));
    [
        rows!(Commit, PLAIN, two_phase_commit::{CountsStaleVotes, CountsVotesTwice, CommitsEarly, KeepsOneTransaction}, |bug| {
            two_phase_commit::driver::commit(Unordered, 4, 3, bug).await;
        }),
        rows!(Chain, crash, chain_replication::{
            IndexesEmptySent, RemovesOldest, TakesFromAnybody, KeepsOldTail, SilentIfEmpty, KeepsSent, ConfirmsEarly
        }, |bug| chain_replication::driver::outlasts_crashes(4, 3, bug).await),
        // The head is only read once it is alone.
        rows!(Chain, crash, chain_replication::{HeadForgets}, |bug| chain_replication::driver::outlasts_crashes(2, 3, bug).await),
        rows!(Chain, crash, chain_replication::{CountsInAByte, CompactsRequests}, |bug| {
            chain_replication::driver::outlasts_crashes(4, 260, bug).await;
        }),
        rows!(MultiPaxos, PLAIN, multi_paxos::{ErasesAccepted, PromisesLower, TakesFirstValue}, |bug| {
            multi_paxos::driver::two_lead(Links::Cut, [2, 1, 0], bug);
        }),
        rows!(Paxos, PLAIN, paxos::{ForgetsPromise, TakesFirstValue, AcceptsLowerBallot}, |bug| {
            paxos::driver::consensus(&[Some(2), Some(0), Some(2)], 1, bug).await;
        }),
        rows!(Manager, ORDERED.faults(loss), commit::{TrustsItself, TakesSilenceForAbort, FinishesBlindly, FinishesBackwards}, |bug| {
            commit::driver::contested_transfers(Replication::Chain, 2, bug).await;
        }),
        rows!(Driver, PLAIN, usb_driver::{NoChangeWhileStopping, PurgesEarly}, |bug| usb_driver::driver::removal(2, 2, 1, bug).await),
    ]
    .concat()
}

fn beyond_paper() -> Vec<Row> {
    [
        // Of three servers, one vote beside its own is a majority anyway.
        rows!(Raft, PLAIN.faults(Faults::NONE.duplicate(1)), raft::{CountsVotesTwice}, |bug| raft::driver::elections(5, 2, bug).await),
        rows!(Raft, PLAIN, raft::{CountsStaleVotes, ForgetsVote}, |bug| raft::driver::elections(3, 3, bug).await),
        rows!(Raft, PLAIN, raft::{CommitsOldTerms, VotesForAnyLog}, |bug| raft::driver::replication(3, 4, 2, bug).await),
        rows!(Channel, PLAIN.faults(Faults::NONE.drop(1).duplicate(1)), reliable_channel::{DeliversAgain, CountsStaleAcks}, |bug| {
            reliable_channel::driver::exactly_once(3, bug);
        }),
        rows!(Election, PLAIN, ring_election::{ForwardsSmaller, TrustsOrder}, |bug| {
            ring_election::driver::election(Unordered, &[1, 2, 3, 4, 5], bug).await;
        }),
    ]
    .concat()
}

macro_rules! report {
    ($module:ident, $environment:expr) => {
        Row {
            family: Family::Reported,
            mutation: stringify!($module),
            environment: $environment,
            body: |version| {
                let version =
                    if version == Version::Correct { reported::Version::Fixed } else { reported::Version::Reported };
                Box::pin(reported::$module::scenario(version))
            },
        }
    };
}

fn reports() -> Vec<Row> {
    const RESTARTING: Checker = PLAIN.faults(Faults::NONE.crash(1).restart(1));
    vec![
        report!(akka_late_vote, PLAIN),
        report!(akka_split_vote, PLAIN),
        report!(atomix_orphaned_lock, RESTARTING),
        report!(base_sliding_timeout, ORDERED),
        report!(bb8_lost_connection, PLAIN),
        report!(camunda_forgotten_vote, PLAIN),
        report!(canonical_transfer, PLAIN),
        report!(elasticsearch_split_brain, PLAIN.faults(Faults::NONE.partial_partition(1))),
        report!(etcd_stale_read, PLAIN),
        report!(habitat_incarnation, RESTARTING),
        report!(iroh_early_exit, PLAIN),
        report!(jito_lagged_stream, PLAIN),
        report!(kafka_truncation, RESTARTING),
        report!(mcp_missed_close, PLAIN),
        report!(mdk_dropped_event, PLAIN),
        report!(rumqtt_blocked_loop, PLAIN),
        report!(scylla_marked_down, RESTARTING.time(Time::Ordered)),
        report!(tokio_late_subscriber, PLAIN),
        report!(tokio_parked_writer, PLAIN),
        report!(tower_double_charge, PLAIN),
    ]
}

#[cfg(test)]
mod tests {
    use super::{Family, all};

    #[test]
    fn the_families_have_the_sizes_of_the_papers() {
        use Family::{Chain, Channel, Commit, Driver, Election, Manager, MultiPaxos, Paxos, Raft};
        let count = |family| all().iter().filter(|row| row.family == family).count();
        assert_eq!([Commit, Chain, MultiPaxos, Paxos, Manager, Driver].map(count), [4, 10, 3, 3, 4, 2]);
        assert_eq!([Raft, Channel, Election].map(count), [5, 2, 2]);
    }
}
