//! Raft: the correct protocol, by exhaustion where it is small; its conformance to a single log; the seeded bugs.

use crate::limits::{PART, PATIENT, SEEK, WHOLE};
use delay::{
    Checker, Time,
    conformance::Traces,
    delay_test,
    monitor::{Monitor, register},
    net::{Delivery, Network},
};
use delay_examples::raft::{
    Bug, Entry, Progress, Request,
    driver::{Seen, clients_of_a_cluster, clients_of_one_log, elections, membership, on_clocks, replication},
    spec::{LeaderAppendOnly, LogMatching, StateMachineSafety},
};

#[delay_test(config = WHOLE)]
async fn two_elections_may_overlap() {
    elections(3, 2, Bug::None).await;
}

#[delay_test(config = WHOLE)]
async fn a_command_is_replicated() {
    replication(3, 1, 1, Bug::None).await;
}

#[delay_test(config = WHOLE, faults(drop = 1, duplicate = 1, reorder = 1))]
async fn messages_may_be_lost_repeated_and_reordered() {
    replication(2, 1, 1, Bug::None).await;
}

#[delay_test(config = WHOLE, faults(crash = 1, restart = 1))]
async fn a_server_may_start_again() {
    replication(2, 1, 1, Bug::None).await;
}

#[delay_test(config = WHOLE)]
async fn any_server_may_be_added_or_removed() {
    membership(2, 1, Bug::None).await;
}

#[delay_test(config = WHOLE, time = "ordered", end = "body")]
async fn servers_on_their_clocks_replace_their_leader() {
    on_clocks(2, Bug::None).await;
}

#[delay_test(config = PART)]
async fn three_elections_may_overlap() {
    elections(3, 3, Bug::None).await;
}

#[delay_test(config = PART, faults(duplicate = 1))]
async fn a_vote_may_arrive_twice() {
    elections(5, 2, Bug::None).await;
}

#[delay_test(config = PART, faults(crash = 1, restart = 1))]
async fn a_voter_may_start_again() {
    elections(3, 2, Bug::None).await;
}

#[delay_test(config = PART)]
async fn a_command_outlasts_its_leader() {
    replication(3, 2, 1, Bug::None).await;
}

#[delay_test(config = PART)]
async fn commands_outlast_four_terms() {
    replication(3, 4, 2, Bug::None).await;
}

#[delay_test(config = PATIENT, mode = "ses", max_delays = 5)]
#[ignore = "weekly tier"]
async fn commands_outlast_four_terms_and_five_delays() {
    replication(3, 4, 2, Bug::None).await;
}

#[test]
fn the_cluster_does_nothing_a_single_log_does_not() {
    let allowed = Traces::<Seen>::of(&PATIENT, || clients_of_one_log(2));
    let check = |checker: Checker, nodes, bug| {
        checker.check(|| async {
            register(allowed.monitor());
            clients_of_a_cluster(nodes, 2, bug).await;
        })
    };
    for report in [check(PATIENT, 2, Bug::None), check(PATIENT.time(Time::Ordered), 3, Bug::None)] {
        report.assert_passed();
        assert!(report.is_complete(), "{}", report.sentences());
    }
    // A leader without the first command gives its index away again.
    let failure = check(PATIENT, 3, Bug::VotesForAnyLog).failure.expect("two commands are committed at one index");
    assert!(failure.violation.to_string().contains("Some(1))"), "{}", failure.violation);
}

/// Each seeded bug breaks Election Safety or Leader Completeness first, so none shows that these monitors can object.
#[test]
fn the_other_properties_can_be_broken() {
    let server = Network::<()>::new(Delivery::Fifo).address("s1");
    let entry = |command| Entry { term: 1, client: server, request: Request::Record(command) };
    let leads = |command| Progress::Leads { server, term: 1, log: vec![entry(command)] };
    let applies = |command| Progress::Applied { server, term: 1, index: 1, entry: entry(command) };
    objects_to_the_last(LeaderAppendOnly::default(), [1, 1, 2].map(leads));
    objects_to_the_last(LogMatching::default(), [1, 1, 2].map(leads));
    objects_to_the_last(StateMachineSafety::default(), [1, 1, 2].map(applies));
}

fn objects_to_the_last(mut monitor: impl Monitor<Event = Progress>, events: [Progress; 3]) {
    assert_eq!(events.map(|event| monitor.on(&event).is_ok()), [true, true, false]);
}

#[delay_test(config = SEEK, faults(duplicate = 1), expect = "fail")]
async fn r1_a_vote_counts_twice() {
    elections(5, 2, Bug::CountsVotesTwice).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn r2_a_vote_counts_in_a_later_term() {
    elections(3, 3, Bug::CountsStaleVotes).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn r3_a_follower_votes_again() {
    elections(3, 2, Bug::ForgetsVote).await;
}

#[delay_test(config = PATIENT, mode = "pos", expect = "fail")]
async fn r4_an_entry_of_an_old_term_is_committed_and_lost() {
    replication(3, 4, 2, Bug::CommitsOldTerms).await;
}

#[delay_test(config = PATIENT, expect = "fail")]
#[ignore = "weekly tier"]
async fn r4_is_found_by_the_default_search() {
    replication(3, 4, 2, Bug::CommitsOldTerms).await;
}

#[delay_test(config = SEEK, expect = "fail")]
async fn r6_a_server_that_is_behind_is_elected() {
    replication(3, 2, 1, Bug::VotesForAnyLog).await;
}

#[delay_test(config = SEEK, faults(crash = 1, restart = 1), expect = "fail")]
async fn r7_a_vote_is_lost_in_a_crash() {
    elections(3, 2, Bug::VoteNotStored).await;
}
