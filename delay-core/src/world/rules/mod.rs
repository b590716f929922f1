//! A *rule* is the state of one kind of object, with the code that applies ops to that state. Each rule has its own file, and never sees
//! the World. Read `shared/mod.rs` first, which shows a small rule in full.
//!
//! The rules in [`shared`], such as the semaphore, implement one trait, and each of their ops works on a single object. A new primitive
//! goes there. The other rules, such as those of mailboxes, tasks and the clock, are built into the engine. If such a rule needs another
//! part of the World, its caller passes a reference to that part.

pub(super) mod clock;
pub(super) mod faults;
pub mod mailbox;
pub(super) mod monitor;
pub(super) mod node;
pub(super) mod point;
pub mod shared;
mod sliding;
pub(super) mod store;
pub mod task;

pub use clock::NEVER;
pub use faults::{Plan, Wire};
