//! The catalogue: twelve protocols, and the services they lead to, as their authors would write them, each correct and with seeded bugs.
//!
//! A protocol is a room: `protocol.rs` is plain async Rust over `delay::{net, sync, task, time}`, `spec.rs` the monitors fed
//! by what the protocol announces, for safety and where `is_hot` stands for liveness, `bugs.rs` the mutations it can be
//! built with, `abstraction.rs` what stands in for it in the tests of its clients. `driver.rs` starts the protocol,
//! chooses what its environment does, and waits for its result; the `#[delay_test]`s in `tests/protocols/<protocol>.rs` call it.
//! A correct variant ends with its coverage, a seeded bug with the schedule that shows it.
//! `cargo delay test -p delay-examples` prints the numbers of states and delays.
//!
//! | protocol | source | what is shown of the correct variant |
//! |---|---|---|
//! | [`two_phase_commit`] | Gray 1978 | one transaction, two undecided participants, a coordinator that may lose patience at any time, a network that reorders: every state |
//! | [`chain_replication`] | van Renesse, Schneider 2004 | three servers of which any one fails at any time, an update and a read: every state |
//! | [`paxos`] | Lamport 2001 | two proposers, three acceptors, each proposer cut off from one: every state in macro steps |
//! | [`ring_election`] | Chang, Roberts 1979 | every ring of four: every state; every ring of three with links that reorder: every state |
//! | [`durable_paxos`] | Lamport 2001, section 2.5 | two proposers, and between them an acceptor that crashes and starts again at any time: macro steps, as far as a minute goes |
//! | [`timer_client`] | the P report, listing 1 | three requests to a server that may keep silent, with the abstract timer: every state; with a timer on a clock: every state; the one conforms to the other |
//! | [`reliable_channel`] | the P report, listings 2 to 8 | two values over a network that reorders, loses a packet and repeats one: every state; it conforms to its abstraction; a client over both |
//! | [`failure_detector`] | the P report, chain replication's | slow messages, a node that crashes at any time: every state; fast ones, two nodes of which one crashes, a message that is lost: every state; with fast ones it conforms to a perfect one |
//! | [`dispatcher`] | the P report, section 7 | two requests, two replicas, two changes of the membership: every state in macro steps; it conforms to its abstraction |
//! | [`replicated_commit`] | the P report, listings 9 and 10 | two coordinators, two participants that are single nodes: every state; primary and backup, whose primary may crash, conform to the single node; one coordinator over two of these: every state in macro steps |
//! | [`raft`] | Ongaro, Ousterhout 2014 | three servers with two elections or a command: every state; two with faults of the network, a restart or a change of the membership: every state; it conforms to a single log |
//! | [`usb_driver`] | the OSR learning kit, as in P | a power cycle or a removal beside bouncing switches or a request: every state |
//!
//! [`services`] are the P report's services as they are deployed: a hash table, lists, and accounts with atomic transfers, replicated by
//! chains or by majorities. Each of their protocols is a room of its own:
//!
//! | protocol | source | what is shown of the correct variant |
//! |---|---|---|
//! | [`services::chain`] | van Renesse, Schneider 2004; the P report, section 6 | two replicas, a head that is suspected wrongly: every state in macro steps; one that crashes and starts again: every state; one whose request or answer is lost: every state; one message that is lost, and time: every state; replicas that join, up to 3 delays; with master and dispatcher, of two replicas either one gone, up to 2; it conforms to the single node, up to 2 |
//! | [`services::multi_paxos`] | Lamport 2001, section 3 | two leaders that share one acceptor, up to 4 delays; a message that is lost, and time: every state; an acceptor that crashes: every state; one that is behind: every state; it conforms to the single node, up to 1 |
//! | [`services::commit`] | the P report, section 6; Gray, Lamport 2006 | a transfer over single nodes that somebody else may end: every state |
//!
//! The P report is Desai, Jackson, Phanishayee, Qadeer, Seshia, "Building reliable distributed systems with P", 2015.
//!
//! [`reported`] has bugs of real systems, and [`symbolic`] protocols that are tested for all inputs.
//!
//! Each room's `Bug` lists its mutations, and each mutation has a test that expects the failure. Identifiers such as T1 or C5 in their names are those
//! of the list the bugs were drawn from: public models of the P language and Zing, and issues of real systems; those without one are ours.
//! `docs/evaluation.md` says how to measure which search finds which.
//!
//! `src/bin/two_phase_on_tokio.rs` runs two-phase commit on tokio, `src/bin/two_phase_deployed.rs` between processes over TCP,
//! `src/bin/services.rs` is a node of replicated services, `src/bin/judge` kills these under a load and measures them, and `tests/protocols/custom_explorer.rs` brings an explorer of
//! its own.
// The library has no unit tests, but `cargo test --workspace --lib` would compile all of it again.
#![cfg(not(test))]

pub mod chain_replication;
pub mod dispatcher;
pub mod durable_paxos;
pub mod failure_detector;
pub mod paxos;
pub mod raft;
pub mod reliable_channel;
pub mod replicated_commit;
pub mod reported;
pub mod ring_election;
pub mod services;
pub mod symbolic;
pub mod timer_client;
pub mod two_phase_commit;
pub mod usb_driver;
