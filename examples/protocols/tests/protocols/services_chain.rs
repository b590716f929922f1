//! Chain replication with views: what clients see is linearizable whatever fails or is taken for failed, and the seeded bugs.

use crate::limits::{SEEK, WHOLE};
use delay::{Faults, choose, delay_test, node::Node, task};
use delay_examples::services::{
    chain::{
        self, Bug, Master,
        driver::{
            REPLICAS, a_head_crashes, a_head_is_suspected, a_message_is_lost, a_replica_joins, begin, get, put, start,
        },
    },
    client::{Client, Patience},
    clock::Ticks,
    dispatcher::Dispatcher,
    machine::{HashTable, table::Ret},
    replica::{self, Id, Settings},
};

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro", time = "ordered")]
async fn a_head_that_is_suspected_wrongly_does_no_harm() {
    a_head_is_suspected(&[], get(), Bug::None);
}

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro", time = "ordered")]
async fn a_head_that_starts_again_goes_on() {
    a_head_crashes(Bug::None);
}

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro", time = "ordered", max_delays = 3)]
async fn a_replica_that_joins_has_all_before_it_counts() {
    a_replica_joins(&[&[0], &[0, 1], &[1]], get(), Bug::None);
}

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro", time = "ordered", max_delays = 3)]
async fn a_head_that_comes_back_gives_up_what_was_never_committed() {
    a_replica_joins(&[&[1], &[1, 0], &[0]], put("b"), Bug::None);
}

/// All of it: a master, a dispatcher, a client that must be answered, and a replica that crashes for good.
#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro", time = "ordered", max_delays = 2)]
async fn a_client_is_answered_although_a_replica_is_gone() {
    let (net, group) = begin(2, &["dispatcher"]);
    let gone = choose(2).await as Id;
    for (id, name) in (0..).zip(&REPLICAS[..2]) {
        let (net, group) = (net.clone(), group.clone());
        let faults = if id == gone { Faults::NONE.crash(1) } else { Faults::NONE };
        Node::builder(*name).faults(faults).start(move || {
            let replica = chain::Replica::<HashTable>::new(id, group.clone(), net.address("master"), Bug::None);
            replica::run(net.endpoint(name), replica.founded(), Settings::small(0))
        });
    }
    let master = Master::<HashTable>::new(net.endpoint("master"), group.clone(), 2);
    task::spawn_named("master", master.founded().serve(Ticks::times(4)));
    let dispatcher = Dispatcher::<HashTable>::new(net.endpoint("dispatcher"), group.replicas.clone());
    task::spawn_named("dispatcher", dispatcher.serve(Ticks::times(0)));
    let mut client =
        Client::<HashTable>::new(net.endpoint("ada"), 0, net.address("dispatcher"), 1, Patience::default());
    assert_eq!(client.call(put("a")).await, Ok(Ret::Done));
    assert_eq!(client.call(get()).await, Ok(Ret::Value(Some("a".into()))));
}

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro", time = "ordered", faults(drop = 1))]
async fn a_request_that_is_asked_again_is_carried_out_once() {
    a_message_is_lost(Bug::None);
}

/// Whatever is lost once, also between replicas, is made up for in time.
#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro", time = "ordered", faults(drop = 1))]
async fn a_client_is_answered_although_a_message_is_lost() {
    let (net, group) = begin(2, &["ada"]);
    start(&net, &group, &[], 4, Bug::None);
    let mut client = Client::<HashTable>::new(net.endpoint("ada"), 0, net.address("r0"), 1, Patience::default());
    assert_eq!(client.call(put("a")).await, Ok(Ret::Done));
}

#[delay_test(config = SEEK, granularity = "macro", time = "ordered", expect = "fail")]
async fn a_head_forwards_what_it_has_not_stored() {
    a_head_crashes(Bug::ForwardsBeforeStoring);
}

#[delay_test(config = SEEK, granularity = "macro", time = "ordered", expect = "fail")]
async fn a_replica_counts_before_it_has_what_the_others_have() {
    a_replica_joins(&[&[0], &[0, 1], &[1]], get(), Bug::JoinsWithoutTransfer);
}

#[delay_test(config = SEEK, granularity = "macro", time = "ordered", expect = "fail")]
async fn c5_messages_of_an_older_view_are_taken() {
    a_head_is_suspected(&[], put("b"), Bug::TakesOlderViews);
}

#[delay_test(config = SEEK, granularity = "macro", time = "ordered", expect = "fail")]
async fn c12_a_head_that_is_replaced_answers_what_only_it_has() {
    a_head_is_suspected(&[], get(), Bug::AnswersBeforeTheTail);
}

#[delay_test(config = SEEK, granularity = "macro", time = "ordered", expect = "fail")]
async fn a_replica_that_comes_back_keeps_what_was_never_committed() {
    a_replica_joins(&[&[1], &[1, 0], &[0]], put("b"), Bug::KeepsWhatDiffers);
}

#[delay_test(config = SEEK, granularity = "macro", time = "ordered", faults(drop = 1), expect = "fail")]
async fn s1_a_request_that_is_asked_again_is_carried_out_again() {
    a_message_is_lost(Bug::ForgetsTickets);
}

#[delay_test(config = SEEK, granularity = "macro", time = "ordered", expect = "fail")]
async fn a_replica_forgets_its_view_in_a_crash() {
    a_head_is_suspected(&[1], put("b"), Bug::ForgetsView);
}
