//! raft-rs: members agree on the committed log while a follower challenges the leader.

use crate::agreement::{Agreement, Committed};
use delay::{
    net::{Delivery, Network},
    prelude::*,
    sans_io::{self, Machine},
};
use protobuf::Message as _;
use raft::{GetEntriesContext, StateRole, prelude::*, storage::MemStorage};
use std::time::Duration;

struct Member<const IS_DURABLE: bool> {
    node: RawNode<MemStorage>,
    committed: Committed,
}

impl<const IS_DURABLE: bool> Member<IS_DURABLE> {
    fn log(&self) -> Vec<Entry> {
        self.node.raft.raft_log.entries(1, None, GetEntriesContext::empty(false)).unwrap()
    }
}

impl<const IS_DURABLE: bool> Machine for Member<IS_DURABLE> {
    type Message = Message;
    /// The hard state and the log, encoded.
    type Saved = (Vec<u8>, Vec<Vec<u8>>);

    fn receive(&mut self, message: Message) {
        self.node.step(message).unwrap();
    }

    fn tick(&mut self) {
        self.node.tick();
    }

    fn outgoing(&mut self) -> Vec<(usize, Message)> {
        let mut messages = Vec::new();
        while self.node.has_ready() {
            let mut ready = self.node.ready();
            self.node.store().wl().append(ready.entries()).unwrap();
            messages.extend(ready.take_messages());
            messages.extend(ready.take_persisted_messages());
            messages.extend(self.node.advance(ready).take_messages());
            self.node.advance_apply();
        }
        messages.into_iter().map(|message| (message.to as usize - 1, message)).collect()
    }

    fn save(&self) -> Self::Saved {
        if !IS_DURABLE {
            return Default::default();
        }
        let log = self.log().iter().map(|entry| entry.write_to_bytes().unwrap()).collect();
        (self.node.raft.hard_state().write_to_bytes().unwrap(), log)
    }

    fn recover(index: usize, (state, log): Self::Saved) -> Self {
        let storage = MemStorage::new_with_conf_state(([1, 2, 3], []));
        let log: Vec<_> = log.iter().map(|entry| Entry::parse_from_bytes(entry).unwrap()).collect();
        storage.wl().append(&log).unwrap();
        storage.wl().set_hardstate(HardState::parse_from_bytes(&state).unwrap());
        let config = Config {
            heartbeat_tick: 1,
            election_tick: 2,
            // A range of one value makes the random timeout repeatable.
            min_election_tick: 2 + index,
            max_election_tick: 3 + index,
            ..Config::new(index as u64 + 1)
        };
        let node = RawNode::new(&config, storage, &slog::Logger::root(slog::Discard, slog::o!())).unwrap();
        Self { node, committed: Committed::default() }
    }

    fn publish(&mut self) {
        let committed = &self.log()[..self.node.raft.raft_log.committed as usize];
        // A new leader appends an empty entry.
        self.committed.update(committed.iter().map(|entry| entry.data.first().copied().unwrap_or(0)).collect());
    }
}

fn propose_during_an_election<const IS_DURABLE: bool>() {
    delay::monitor::register(Agreement::default());
    let mut members = [0, 1, 2].map(|index| Member::<IS_DURABLE>::recover(index, Default::default()));
    sans_io::boot(&mut members, |all| all[0].node.raft.state == StateRole::Leader);
    members[0].node.propose(Vec::new(), vec![7]).unwrap();
    members[1].node.campaign().unwrap();
    sans_io::start(&Network::with_payload(Delivery::Unordered, Payload::by_debug()), members, Duration::from_secs(1));
}

#[delay_test(faults(drop = 1, crash = 1, restart = 1), time = "ordered", horizon = "3s", max_delays = 2, budget = "1h")]
async fn logs_agree() {
    propose_during_an_election::<true>();
}

#[delay_test(faults(crash = 1, restart = 1), time = "ordered", horizon = "3s", budget = "1h", expect = "fail")]
async fn members_must_save_their_state() {
    propose_during_an_election::<false>();
}
