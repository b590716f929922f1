//! Raft: servers elect a leader for a term, and the leader copies its log to the others.
//!
//! Source: D. Ongaro, J. Ousterhout, "In search of an understandable consensus algorithm", USENIX ATC 2014. The
//! membership changes by one server at a time, as in chapter 4 of Ongaro's dissertation (Stanford, 2014). Messages
//! between servers may be lost, repeated and reordered; servers may crash and start again.
//!
//! [`protocol`] has the rules for a server, [`message`] what it sends and stores, [`server`] its network, disk and timer,
//! [`client`] who uses it. [`abstraction`] is all that a client may rely on, [`spec`] what must never happen, [`bugs`] the
//! mutations that a search must find, [`driver`] the scenarios.

pub mod abstraction;
pub mod bugs;
pub mod client;
pub mod driver;
pub mod message;
pub mod protocol;
pub mod server;
pub mod spec;

pub use bugs::Bug;
pub use client::Client;
pub use message::{Command, Entry, Index, Members, Message, Request, Term};
pub use server::{Timer, serve};
pub use spec::Progress;
