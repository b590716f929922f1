//! What uses the replicated machines, over the abstraction of what replicates; and that this is one.

use crate::limits::{PATIENT, SEEK, WHOLE};
use delay::{
    Checker, Faults, Granularity, Payload, Time, announce,
    conformance::Traces,
    delay_test,
    monitor::register,
    net::{Delivery, Network},
    node::Node,
    task,
};
use delay_examples::services::{
    MessageOf, chain,
    clock::Ticks,
    commit::{
        Bug,
        driver::{Replication, client, contested_transfers},
    },
    dispatcher::Dispatcher,
    machine::{HashTable, table},
    multi_paxos,
    replica::{self, Group, Settings},
    single_node,
};

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", time = "ordered")]
async fn a_transfer_is_done_at_both_or_at_none() {
    contested_transfers(Replication::SingleNode, 1, Bug::None).await;
}

#[delay_test(config = WHOLE, time = "ordered", faults(drop = 1))]
async fn so_it_is_although_a_message_is_lost() {
    contested_transfers(Replication::SingleNode, 1, Bug::None).await;
}

#[delay_test(config = WHOLE, time = "ordered", max_delays = 1)]
async fn so_it_is_over_chains() {
    contested_transfers(Replication::Chain, 1, Bug::None).await;
}

#[delay_test(config = WHOLE, time = "ordered", max_delays = 1)]
async fn so_it_is_over_multi_paxos() {
    contested_transfers(Replication::MultiPaxos, 1, Bug::None).await;
}

#[delay_test(config = SEEK, time = "ordered", expect = "fail")]
async fn t3_the_last_participant_is_not_asked() {
    contested_transfers(Replication::SingleNode, 1, Bug::SkipsLast).await;
}

#[delay_test(config = SEEK, time = "ordered", expect = "fail")]
async fn a_coordinator_is_sure_of_its_own_decision() {
    contested_transfers(Replication::SingleNode, 1, Bug::TrustsItself).await;
}

#[delay_test(config = SEEK, time = "ordered", faults(drop = 1), expect = "fail")]
async fn a_lost_answer_is_taken_for_an_abort() {
    contested_transfers(Replication::SingleNode, 1, Bug::TakesSilenceForAbort).await;
}

#[delay_test(config = SEEK, time = "ordered", expect = "fail")]
async fn a_committed_transfer_is_aborted_at_the_other_participant() {
    contested_transfers(Replication::SingleNode, 1, Bug::FinishesBlindly).await;
}

#[delay_test(config = SEEK, time = "ordered", expect = "fail")]
async fn each_participant_hears_another_decision_first() {
    contested_transfers(Replication::SingleNode, 1, Bug::FinishesBackwards).await;
}

/// What clients do and see.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Event {
    Asks(&'static str),
    Gets(&'static str, table::Ret),
}

type Net = Network<MessageOf<HashTable>>;

/// Two clients, one of which asks for what the other one does.
fn two_clients() -> Net {
    let net = Net::with_payload(Delivery::PerSender, Payload::visible());
    start_clients(&net);
    net
}

fn start_clients(net: &Net) {
    let ops = [("ada", table::Op::Put("k".into(), "a".into())), ("bob", table::Op::Get("k".into()))];
    for (name, op) in ops {
        let mut client = client::<HashTable>(net, name, "dispatcher");
        task::spawn_named(name, async move {
            announce(Event::Asks(name));
            let answer = client.call(op).await.expect("it is answered");
            announce(Event::Gets(name, answer));
        });
    }
}

/// A dispatcher and these replicas in place of the single node.
fn group(net: &Net, replicas: &[&str]) -> Group {
    let group = Group {
        replicas: replicas.iter().map(|name| net.address(name)).collect(),
        dispatchers: vec![net.address("dispatcher")],
    };
    let dispatcher = Dispatcher::<HashTable>::new(net.endpoint("dispatcher"), group.replicas.clone());
    task::spawn_named("dispatcher", dispatcher.serve(Ticks::times(0)));
    group
}

fn allowed() -> Traces<Event> {
    let checker = PATIENT.time(Time::Ordered);
    Traces::of(&checker, || async {
        let net = two_clients();
        task::spawn_named("node", single_node::serve::<HashTable>(net.endpoint("dispatcher")));
    })
}

/// So what is tested over a single node holds over a chain of which the head is taken out.
#[test]
fn a_chain_does_nothing_a_single_node_does_not() {
    let allowed = allowed();
    let checker = PATIENT.time(Time::Ordered);
    let conforms = |checker: Checker, bug| {
        checker.faults(Faults::NONE.crash(1)).check(|| async {
            register(allowed.monitor());
            let net = two_clients();
            let group = group(&net, &["r0", "r1"]);
            let master = chain::Master::<HashTable>::new(net.endpoint("master"), group.clone(), 2).founded();
            task::spawn_named("master", master.serve(Ticks::times(4)));
            for (id, name) in [(0, "r0"), (1, "r1")] {
                let (there, group) = (net.clone(), group.clone());
                Node::start(name, move || {
                    let master = there.address("master");
                    let replica = chain::Replica::<HashTable>::new(id, group.clone(), master, bug);
                    replica::run(there.endpoint(name), replica.founded(), Settings::small(0))
                });
            }
        })
    };
    conforms(checker.granularity(Granularity::Macro).max_delays(2), chain::Bug::None).assert_passed();
    // Between the answer and what is passed on is a moment in which a head can crash.
    let report = conforms(checker, chain::Bug::AnswersBeforeTheTail);
    assert!(report.is_failure(), "{}", report.sentences());
}

/// Nor does a majority.
#[test]
fn multi_paxos_does_nothing_a_single_node_does_not() {
    let allowed = allowed();
    let checker = PATIENT.time(Time::Ordered).granularity(Granularity::Macro).max_delays(1);
    let report = checker.check(|| async {
        register(allowed.monitor());
        let net = Net::with_payload(Delivery::PerSender, Payload::visible());
        let group = group(&net, &["r0", "r1", "r2"]);
        for (id, name) in [(0, "r0"), (1, "r1"), (2, "r2")] {
            let (there, group) = (net.clone(), group.clone());
            Node::start(name, move || {
                let ticks = u32::from(id == 0);
                let replica = multi_paxos::Replica::<HashTable>::new(id, group.clone(), 2, 0, multi_paxos::Bug::None);
                replica::run(there.endpoint(name), replica, Settings::small(ticks))
            });
        }
        // The clients ask only once, and a request that comes before there is a leader is dropped.
        delay::time::sleep(std::time::Duration::from_nanos(1)).await;
        start_clients(&net);
    });
    report.assert_passed();
}
