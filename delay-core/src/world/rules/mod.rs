//! A *rule* is the state of one kind of object, with the code that applies ops to that state. Each rule has its own file, and never
//! sees the World.
//!
//! The rules of [`shared`] have one object each, and all look alike: a new primitive goes there. The others are the engine's own, and
//! are lent the tables that they need.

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
