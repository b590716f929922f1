//! foca: a lost message does not get a healthy member declared down.

use delay::{
    DelayRng,
    net::{Delivery, Network},
    prelude::*,
    sans_io::{self, Machine},
};
use foca::{AccumulatingRuntime, Config, Foca, Identity, NoCustomBroadcast, OwnedNotification, PostcardCodec, Timer};
use serde::{Deserialize, Serialize};
use std::{collections::BTreeMap, time::Duration};

const TICK: Duration = Duration::from_secs(1);

#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
struct Id(usize);

impl Identity for Id {
    type Addr = usize;

    fn renew(&self) -> Option<Self> {
        None
    }

    fn addr(&self) -> usize {
        self.0
    }

    fn win_addr_conflict(&self, _adversary: &Self) -> bool {
        false
    }
}

struct Member {
    foca: Foca<Id, PostcardCodec, DelayRng, NoCustomBroadcast>,
    runtime: AccumulatingRuntime<Id>,
    now: Duration,
    /// By deadline. Every timeout is a whole number of ticks.
    timers: BTreeMap<Duration, Vec<Timer<Id>>>,
}

impl Machine for Member {
    type Message = Vec<u8>;
    type Saved = ();

    fn receive(&mut self, message: Vec<u8>) {
        self.foca.handle_data(&message, &mut self.runtime).unwrap();
    }

    fn tick(&mut self) {
        self.now += TICK;
        for timer in self.timers.remove(&self.now).unwrap_or_default() {
            self.foca.handle_timer(timer, &mut self.runtime).unwrap();
        }
    }

    fn outgoing(&mut self) -> Vec<(usize, Vec<u8>)> {
        while let Some((after, timer)) = self.runtime.to_schedule() {
            self.timers.entry(self.now + after).or_default().push(timer);
        }
        while let Some(event) = self.runtime.to_notify() {
            assert!(!matches!(event, OwnedNotification::MemberDown(_)), "all members are healthy, but got {event:?}");
        }
        std::iter::from_fn(|| self.runtime.to_send()).map(|(Id(to), data)| (to, data.to_vec())).collect()
    }

    fn save(&self) {}

    fn recover(index: usize, (): ()) -> Self {
        let config =
            Config { probe_period: 2 * TICK, probe_rtt: TICK, suspect_to_down_after: TICK, ..Config::simple() };
        let mut foca = Foca::new(Id(index), config, delay::rng(), PostcardCodec);
        let mut runtime = AccumulatingRuntime::new();
        foca.announce(Id((index + 1) % 3), &mut runtime).unwrap();
        Self { foca, runtime, now: Duration::ZERO, timers: BTreeMap::new() }
    }
}

fn probe() {
    let mut members = [0, 1, 2].map(|index| Member::recover(index, ()));
    sans_io::boot(&mut members, |all| all.iter().all(|member| member.foca.num_members() == 2));
    sans_io::start(&Network::with_payload(Delivery::Unordered, Payload::visible()), members, TICK);
}

#[delay_test(faults(drop = 1), time = "ordered", horizon = "5s", budget = "1h")]
async fn a_lost_message_evicts_nobody() {
    probe();
}

#[delay_test(faults(partition = 1), time = "ordered", horizon = "5s", budget = "1h", expect = "fail")]
async fn a_partition_evicts_a_healthy_member() {
    probe();
}
