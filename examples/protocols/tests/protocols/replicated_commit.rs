//! Two-phase commit with replicated participants: over the abstraction of what replicates, by exhaustion; that abstraction
//! against its implementation; both together; the seeded bugs.

use crate::limits::{PATIENT, SEEK, WHOLE};
use delay::{
    Faults, Payload, announce,
    conformance::Traces,
    delay_test,
    monitor::register,
    net::{Delivery, Network},
    task,
};
use delay_examples::replicated_commit::{
    Bug, Machine, Replicated,
    driver::{over_primaries_and_backups, over_single_nodes, replicate},
    single_node,
};

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses")]
async fn transactions_are_atomic_over_single_nodes() {
    over_single_nodes(2, Bug::None).await;
}

#[delay_test(config = WHOLE, explorer = "rtc", mode = "ses", granularity = "macro", faults(crash = 1))]
async fn a_transaction_is_atomic_over_primaries_and_backups() {
    over_primaries_and_backups(1, Bug::None).await;
}

/// Counts.
#[derive(Clone, Hash)]
struct Counter(u32);

impl Machine for Counter {
    type Op = u32;
    type Ret = u32;

    fn apply(&mut self, op: u32) -> u32 {
        self.0 += op;
        self.0
    }
}

/// What clients do and see.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Event {
    Submits(usize, u32),
    Gets(usize, u32),
}

/// Clients that count on, at the same time; the first twice.
fn count<C: Replicated<Counter> + 'static>(clients: Vec<C>) {
    for (number, mut client) in clients.into_iter().enumerate() {
        task::spawn_named(format!("client {number}"), async move {
            for step in if number == 0 { &[1, 2][..] } else { &[4] } {
                announce(Event::Submits(number, *step));
                let sum = client.submit(*step).await;
                announce(Event::Gets(number, sum));
            }
        });
    }
}

/// So two-phase commit is atomic over primary and backup, because it is over single nodes.
#[test]
fn primary_and_backup_do_nothing_a_single_node_does_not() {
    let allowed = Traces::<Event>::of(&PATIENT, || async {
        let net = Network::with_payload(Delivery::Unordered, Payload::visible());
        task::spawn_named("node", single_node::serve(net.endpoint("node"), Counter(0)));
        count(
            (1..=2)
                .map(|client| single_node::Client::new(net.endpoint(format!("c{client}")), net.address("node")))
                .collect(),
        );
    });
    let conforms = |bug| {
        PATIENT.faults(Faults::NONE.crash(1)).check(|| async {
            register(allowed.monitor());
            let net = Network::with_payload(Delivery::Unordered, Payload::visible());
            count(replicate(&net, "counter", Counter(0), 2, bug));
        })
    };
    let report = conforms(Bug::None);
    report.assert_passed();
    assert!(report.is_complete(), "{}", report.sentences());
    for bug in [Bug::AppliesAgain, Bug::AnswersFirst] {
        assert!(conforms(bug).is_failure(), "{bug:?}");
    }
}

#[delay_test(config = SEEK, explorer = "rtc", mode = "ses", expect = "fail")]
async fn t3_the_last_participant_is_not_asked() {
    over_single_nodes(2, Bug::SkipsLast).await;
}

#[delay_test(config = SEEK, explorer = "rr", mode = "ses", expect = "fail")]
async fn those_who_agreed_are_not_told_of_the_abort() {
    over_single_nodes(2, Bug::LeavesOthersWaiting).await;
}

#[delay_test(config = SEEK, explorer = "rtc", mode = "ses", faults(crash = 1), expect = "fail")]
async fn s1_an_operation_is_carried_out_again_after_a_crash() {
    over_primaries_and_backups(1, Bug::AppliesAgain).await;
}
