//! omnipaxos: members agree on the decided log while a follower takes over from the leader.

use crate::agreement::{Agreement, Committed};
use delay::{
    net::{Delivery, Network},
    prelude::*,
    sans_io::{self, Machine},
};
use omnipaxos::{
    ClusterConfig, OmniPaxos, ServerConfig,
    ballot_leader_election::Ballot,
    messages::Message,
    storage::{Entry, NoSnapshot, Storage},
    util::LogEntry,
};
use omnipaxos_storage::memory_storage::MemoryStorage;
use serde::{Deserialize, Serialize};
use std::time::Duration;

#[derive(Clone, Debug)]
struct Value(u8);

impl Entry for Value {
    type Snapshot = NoSnapshot;
}

#[derive(Clone, PartialEq, Debug, Default, Serialize, Deserialize)]
struct Saved {
    promise: Ballot,
    accepted: Ballot,
    log: Vec<u8>,
    decided: usize,
}

struct Member<const IS_DURABLE: bool> {
    paxos: OmniPaxos<Value, MemoryStorage<Value>>,
    /// The last ballot that reached the accept phase. The library stores it but has no getter.
    accepted: Ballot,
    committed: Committed,
}

impl<const IS_DURABLE: bool> Member<IS_DURABLE> {
    fn is_accepting(&self) -> bool {
        matches!(self.paxos.get_current_leader(), Some((_, true)))
    }

    fn log(&self) -> Vec<u8> {
        let value = |index| match self.paxos.read(index) {
            Some(LogEntry::Decided(Value(value)) | LogEntry::Undecided(Value(value))) => value,
            other => panic!("entry {index} is {other:?}"),
        };
        (0..self.paxos.get_accepted_idx()).map(value).collect()
    }
}

impl<const IS_DURABLE: bool> Machine for Member<IS_DURABLE> {
    type Message = Message<Value>;
    type Saved = Saved;

    fn receive(&mut self, message: Self::Message) {
        self.paxos.handle_incoming(message);
        if self.is_accepting() {
            self.accepted = self.paxos.get_promise();
        }
    }

    fn tick(&mut self) {
        self.paxos.tick();
    }

    fn outgoing(&mut self) -> Vec<(usize, Self::Message)> {
        let mut messages = Vec::new();
        self.paxos.take_outgoing_messages(&mut messages);
        messages.into_iter().map(|message| (message.get_receiver() as usize - 1, message)).collect()
    }

    fn save(&self) -> Saved {
        let (log, decided) = if IS_DURABLE { (self.log(), self.paxos.get_decided_idx()) } else { (Vec::new(), 0) };
        Saved { promise: self.paxos.get_promise(), accepted: self.accepted, log, decided }
    }

    fn recover(index: usize, Saved { promise, accepted, log, decided }: Saved) -> Self {
        let mut storage = MemoryStorage::default();
        if promise != Ballot::default() {
            storage.set_promise(promise).unwrap();
            storage.set_accepted_round(accepted).unwrap();
            storage.append_entries(log.into_iter().map(Value).collect()).unwrap();
            storage.set_decided_idx(decided).unwrap();
        }
        let cluster = ClusterConfig { configuration_id: 1, nodes: vec![1, 2, 3], flexible_quorum: None };
        let server = ServerConfig {
            pid: index as u64 + 1,
            election_tick_timeout: 1,
            resend_message_tick_timeout: 1,
            ..ServerConfig::default()
        };
        Self { paxos: cluster.build_for_server(server, storage).unwrap(), accepted, committed: Committed::default() }
    }

    fn publish(&mut self) {
        self.committed.update(self.log().into_iter().take(self.paxos.get_decided_idx()).collect());
    }
}

fn append_during_a_takeover<const IS_DURABLE: bool>() {
    delay::monitor::register(Agreement::default());
    let mut members = [0, 1, 2].map(|index| Member::<IS_DURABLE>::recover(index, Saved::default()));
    sans_io::boot(&mut members, |all| all.iter().all(Member::is_accepting));
    members[2].paxos.append(Value(1)).unwrap();
    sans_io::boot(&mut members, |all| all.iter().all(|member| member.paxos.get_decided_idx() == 1));
    members[2].paxos.append(Value(2)).unwrap();
    members[0].paxos.try_become_leader();
    members[0].paxos.append(Value(3)).unwrap();
    // The library requires FIFO links.
    sans_io::start(&Network::with_payload(Delivery::PerSender, Payload::by_debug()), members, Duration::from_secs(1));
}

#[delay_test(faults(drop = 1, crash = 1, restart = 1), time = "ordered", horizon = "2s", max_delays = 2, budget = "1h")]
async fn logs_agree() {
    append_during_a_takeover::<true>();
}

#[delay_test(faults(crash = 1, restart = 1), time = "ordered", horizon = "2s", budget = "1h", expect = "fail")]
#[ignore = "weekly tier"]
async fn members_must_save_their_log() {
    append_during_a_takeover::<false>();
}
