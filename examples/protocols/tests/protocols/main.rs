//! The searches of the examples: each correct protocol, and each of its bugs.

mod chain_replication;
mod crash_neighbours;
mod custom_explorer;
mod dispatcher;
mod durable_paxos;
mod failure_detector;
mod limits;
mod paxos;
mod raft;
mod reliable_channel;
mod replays;
mod replicated_commit;
mod reported;
mod ring_election;
mod services_chain;
mod services_commit;
mod services_paxos;
mod symbolic;
mod timer_client;
mod two_phase_commit;
mod usb_driver;
