//! The catalogue: ten protocols, and the services they lead to, as their authors would write them, each correct and with seeded bugs.
//!
//! A protocol is a room: `protocol.rs` is plain async Rust over `delay::{net, sync, task, time}`, `spec.rs` the monitors fed
//! by what the protocol announces, for safety and where `is_hot` stands for liveness, `bugs.rs` the mutations it can be
//! built with, `abstraction.rs` what stands in for it in the tests of its clients. The drivers are the
//! `#[delay_test]`s in `tests/<protocol>.rs`: they start the protocol, choose what its environment does, and wait for
//! its result. A correct variant ends with its coverage, a seeded bug with the schedule that shows it.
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
//! | bug | its mutation | violates | found by |
//! |---|---|---|---|
//! | T1 | [`CountsStaleVotes`](two_phase_commit::Bug::CountsStaleVotes) | monitor | `prr`, `ses` |
//! | T2 | [`CountsVotesTwice`](two_phase_commit::Bug::CountsVotesTwice) | monitor | `rtc`, `ses` |
//! | T3 | [`CommitsEarly`](two_phase_commit::Bug::CommitsEarly) | monitor | `rtc`, `ss` |
//! | T6 | [`KeepsOneTransaction`](two_phase_commit::Bug::KeepsOneTransaction) | assertion | `random` |
//! | C2 | [`IndexesEmptySent`](chain_replication::Bug::IndexesEmptySent) | index out of bounds | `rtc`, `ses` |
//! | C5 | [`TakesFromAnybody`](chain_replication::Bug::TakesFromAnybody) | monitor | `rr`, `ses` |
//! | C6 | [`HeadForgets`](chain_replication::Bug::HeadForgets) | monitor | `prr`, `ss` |
//! | C8 | [`SilentIfEmpty`](chain_replication::Bug::SilentIfEmpty) | deadlock | `rtc`, `ses+ss` |
//! | C11 | [`KeepsSent`](chain_replication::Bug::KeepsSent) | deadlock | `ordered`, `ses` |
//! | X1 | [`ForgetsPromise`](paxos::Bug::ForgetsPromise) | monitor | `rtc`, `ses` |
//! | X2 | [`TakesFirstValue`](paxos::Bug::TakesFirstValue) | monitor | `random` |
//! | X4 | [`AcceptsLowerBallot`](paxos::Bug::AcceptsLowerBallot) | monitor | `rr`, `ss` |
//! | X5 | [`ForgetsAccepted`](paxos::Bug::ForgetsAccepted) | monitor | `ordered`, `ses` |
//! | L1 | [`ForwardsSmaller`](ring_election::Bug::ForwardsSmaller) | monitor | `rtc`, `ses` |
//! | L1 | [`SwallowsLarger`](ring_election::Bug::SwallowsLarger) | deadlock | `rr`, `ses` |
//! | L2 | [`TrustsOrder`](ring_election::Bug::TrustsOrder) | monitor | `rtc`, `ss` |
//! |  | [`PromiseNotSynced`](durable_paxos::Bug::PromiseNotSynced) | monitor | `rtc`, `ses` |
//! |  | [`AcceptanceNotSynced`](durable_paxos::Bug::AcceptanceNotSynced) | monitor | `rtc`, `ses` |
//! |  | [`StoresPromisesOnly`](durable_paxos::Bug::StoresPromisesOnly) | monitor | `rtc`, `ses` |
//! | T10 | [`LeavesTimeout`](timer_client::Bug::LeavesTimeout) | monitor | `rtc`, `ses` |
//! |  | [`CannotFireNow`](timer_client::Bug::CannotFireNow) | unhandled message | `rr`, `ses` |
//! |  | [`DropsTimeout`](timer_client::Bug::DropsTimeout) | deadlock | `ordered`, `ses` |
//! | N1 | [`DeliversAgain`](reliable_channel::Bug::DeliversAgain) | monitor | `rtc`, `ses` |
//! | N3 | [`GivesUpSilently`](reliable_channel::Bug::GivesUpSilently) | hot monitor | `rtc`, `ses` |
//! |  | [`CountsStaleAcks`](reliable_channel::Bug::CountsStaleAcks) | hot monitor | `rtc`, `ses` |
//! | F1 | [`CountsStalePongs`](failure_detector::Bug::CountsStalePongs) | monitor | `rtc`, `ses` |
//! | F3 | [`KeepsItToItself`](failure_detector::Bug::KeepsItToItself) | hot monitor | `rr`, `ses` |
//! |  | [`AsksOnce`](failure_detector::Bug::AsksOnce) | monitor | `rtc`, `ses` |
//! |  | [`TakesOlderMembership`](dispatcher::Bug::TakesOlderMembership) | hot monitor | `rtc`, `ses` |
//! |  | [`ForgetsRefused`](dispatcher::Bug::ForgetsRefused) | hot monitor | `rr`, `ses` |
//! |  | [`SendsAllAgain`](dispatcher::Bug::SendsAllAgain) | monitor | `rtc`, `ses` |
//! | T3 | [`SkipsLast`](replicated_commit::Bug::SkipsLast) | monitor | `rtc`, `ses` |
//! |  | [`LeavesOthersWaiting`](replicated_commit::Bug::LeavesOthersWaiting) | hot monitor | `rr`, `ses` |
//! | S1 | [`AppliesAgain`](replicated_commit::Bug::AppliesAgain) | assertion, conformance | `rtc`, `ses` |
//! |  | [`AnswersFirst`](replicated_commit::Bug::AnswersFirst) | conformance | `rtc`, `ses` |
//! | C5 | [`TakesOlderViews`](services::chain::Bug::TakesOlderViews) | assertion | `rtc`, `ses` |
//! | C12 | [`AnswersBeforeTheTail`](services::chain::Bug::AnswersBeforeTheTail) | linearizability, conformance | `rtc`, `ses` |
//! | S1 | [`ForgetsTickets`](services::chain::Bug::ForgetsTickets) | linearizability | `rtc`, `ses` |
//! |  | [`ForwardsBeforeStoring`](services::chain::Bug::ForwardsBeforeStoring) | assertion | `rtc`, `ses` |
//! |  | [`JoinsWithoutTransfer`](services::chain::Bug::JoinsWithoutTransfer) | linearizability | `rtc`, `ses` |
//! |  | [`KeepsWhatDiffers`](services::chain::Bug::KeepsWhatDiffers) | monitor | `rtc`, `ses` |
//! |  | [`ForgetsView`](services::chain::Bug::ForgetsView) | monitor | `rtc`, `ses` |
//! | X4 | [`ForgetsPromise`](services::multi_paxos::Bug::ForgetsPromise) | monitor | `rtc`, `ses` |
//! | X2 | [`TakesFirstValue`](services::multi_paxos::Bug::TakesFirstValue) | monitor | `rr`, `ses` |
//! | M1 | [`ErasesAccepted`](services::multi_paxos::Bug::ErasesAccepted) | monitor | `rtc`, `ses` |
//! | M3 | [`PromisesLower`](services::multi_paxos::Bug::PromisesLower) | monitor | `rtc`, `ses` |
//! | M5 | [`CountsAnySlot`](services::multi_paxos::Bug::CountsAnySlot) | monitor | `rtc`, `ses` |
//! | M6 | [`AppliesPastGap`](services::multi_paxos::Bug::AppliesPastGap) | monitor | `rtc`, `ses` |
//! |  | [`PromiseNotSynced`](services::multi_paxos::Bug::PromiseNotSynced) | assertion | `rtc`, `ses` |
//! |  | [`NoCatchUp`](services::multi_paxos::Bug::NoCatchUp) | monitor | `rtc`, `ses` |
//! | T3 | [`SkipsLast`](services::commit::Bug::SkipsLast) | assertion | `rtc`, `ses` |
//! |  | [`TrustsItself`](services::commit::Bug::TrustsItself) | assertion | `rtc`, `ses` |
//!
//! The identifiers are those of the list the bugs were drawn from: public models of the P language and Zing, and issues
//! of real systems; those without one are ours.
//!
//! `src/bin/two_phase_on_tokio.rs` runs two-phase commit on tokio, `src/bin/two_phase_deployed.rs` between processes over TCP,
//! `src/bin/services.rs` is a node of replicated services, `src/bin/judge` kills these under a load and measures them, and `tests/custom_explorer.rs` brings an explorer of
//! its own.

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
