//! The driver of sans-IO libraries: booting is free, and faults reach what follows.

use delay::{
    Checker, Execution, Faults, Mode, Payload, Time, flip, invariant,
    net::{Delivery, Network},
    observe,
    sans_io::{self, Machine},
};
use std::time::Duration;

const PERIOD: Duration = Duration::from_secs(1);

/// Member 0 counts its ticks and sends each count to member 1.
struct Counter<const IS_DURABLE: bool = true> {
    index: usize,
    count: u32,
    outbox: Vec<(usize, u32)>,
}

impl<const IS_DURABLE: bool> Machine for Counter<IS_DURABLE> {
    type Message = u32;
    type Saved = u32;

    fn receive(&mut self, count: u32) {
        assert!(count > self.count, "a count came twice");
        self.count = count;
    }

    fn tick(&mut self) {
        if self.index == 0 {
            self.count += 1;
            self.outbox.push((1, self.count));
        }
    }

    fn outgoing(&mut self) -> Vec<(usize, u32)> {
        std::mem::take(&mut self.outbox)
    }

    fn save(&self) -> u32 {
        if IS_DURABLE { self.count } else { 0 }
    }

    fn recover(index: usize, count: u32) -> Self {
        Self { index, count, outbox: Vec::new() }
    }

    fn publish(&mut self) {
        observe(self.index.to_string(), self.count);
    }
}

fn count_from<const IS_DURABLE: bool>(count: u32) {
    let mut counters = [0, 1].map(|index| Counter::<IS_DURABLE>::recover(index, 0));
    sans_io::boot(&mut counters, |all| all[1].count == count);
    sans_io::start(&Network::with_payload(Delivery::Fifo, Payload::by_debug().cloned()), counters, PERIOD);
}

fn checker(faults: Faults) -> Checker {
    Checker::new().time(Time::Ordered).horizon(2 * PERIOD).faults(faults)
}

#[test]
fn a_long_boot_adds_nothing_to_the_search() {
    let states = [0, 50].map(|count| {
        let report = checker(Faults::NONE.drop(1)).check(|| async { count_from::<true>(count) });
        assert!(report.is_complete(), "{}", report.sentences());
        report.coverage.states
    });
    assert_eq!(states[0], states[1]);
}

#[test]
fn lost_messages_and_partitions_reach_the_machines() {
    let body = || async {
        invariant("keeps up", |seen| match (seen.get::<u32>("0"), seen.get::<u32>("1")) {
            (Some(7), Some(5)) => Err("two behind".to_owned()),
            _ => Ok(()),
        });
        count_from::<true>(5);
    };
    assert!(checker(Faults::NONE).check(body).is_complete());
    for faults in [Faults::NONE.drop(1), Faults::NONE.partition(1), Faults::NONE.partial_partition(1)] {
        assert!(checker(faults).check(body).failure.unwrap().violation.to_string().contains("two behind"));
    }
}

#[test]
fn what_was_saved_survives_a_crash_whether_learned_or_live() {
    let states = [Execution::Learned, Execution::Live].map(|execution| {
        let checker = checker(Faults::NONE.crash(1).restart(1)).execution(execution);
        let report = checker.check(|| async { count_from::<true>(5) });
        assert!(report.is_complete(), "{}", report.sentences());
        assert!(execution == Execution::Live || !report.sentences().contains("slower search"));
        report.coverage.states
    });
    assert_eq!(states[0], states[1]);
}

#[test]
fn every_mode_finds_unsaved_state_and_its_trace_replays() {
    let body = || async { count_from::<false>(5) };
    assert!(checker(Faults::NONE).check(body).is_complete());
    for mode in [Mode::Ses, Mode::Ss, Mode::SesSs, Mode::Random] {
        let failure = checker(Faults::NONE.crash(1).restart(1)).mode(mode).check(body).failure.unwrap();
        assert!(failure.violation.to_string().contains("a count came twice"), "{}", failure.violation);
        assert_eq!(Checker::new().replay(&failure.trace, body), failure.trace);
    }
}

#[test]
fn debug_text_merges_the_same_states_as_a_hash() {
    let [by_debug, by_hash, by_origin] = [Payload::by_debug(), Payload::visible(), Payload::debug()].map(|payload| {
        let report = Checker::new().check(|| async {
            let net = Network::with_payload(Delivery::Fifo, payload);
            let (sender, mut receiver) = (net.endpoint("sender"), net.endpoint("receiver"));
            let to = receiver.address();
            delay::spawn(async move {
                let sum = u8::from(flip().await) + u8::from(flip().await);
                sender.send(to, sum).await.unwrap();
                delay::checkpoint(&());
                std::future::pending::<()>().await;
            });
            receiver.recv().await;
        });
        assert!(report.is_complete(), "{}", report.sentences());
        report.coverage.states
    });
    assert_eq!(by_debug, by_hash);
    assert!(by_debug < by_origin);
}

#[test]
#[should_panic(expected = "did not boot in 100000 deliveries")]
fn a_boot_that_never_ends_panics() {
    sans_io::boot::<Counter>(&mut [], |_| false);
}

#[test]
#[should_panic(expected = "sent to index 1 in a cluster of 1")]
fn a_receiver_outside_the_cluster_is_named() {
    sans_io::boot::<Counter>(&mut [Counter::recover(0, 0)], |_| false);
}

#[test]
#[should_panic(expected = "must not be zero")]
fn a_period_of_zero_is_refused() {
    sans_io::start::<Counter>(&Network::new(Delivery::Fifo), [], Duration::ZERO);
}
