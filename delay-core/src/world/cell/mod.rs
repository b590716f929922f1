//! A *cell* is a field of a [rule](crate::world::rules) that reports each use of itself; it has nothing to do with `std::cell`.
//! A cell opens only with a [`Cx`], and each of its methods reports one verb (`verb.rs`). So the engine knows what an op
//! touches without a separate declaration.
//!
//! Two kinds of read do not count as accesses. [`Look`] is for readiness and fingerprints. `peek` is for the engine's own
//! bookkeeping: which task to wake, what the environment may do, what a report says. The rules of `rules/shared/` never peek.

mod channel;
mod cx;
mod ledger;
mod life;
mod queue;
mod roster;
mod var;
mod verb;

pub use channel::Senders;
pub(super) use channel::{Closed, Host};
pub use cx::{Cx, Look, Waiter};
pub(super) use cx::{Effects, Probe};
pub use ledger::{EnvironmentEvent, Ledger, Link};
pub(super) use ledger::{Phase, Progress};
pub use life::Status;
pub(super) use life::{Aborted, Life};
pub(super) use queue::Queue;
pub use roster::Roster;
pub use var::{Unhashed, Var};
#[cfg(test)]
pub(super) use verb::{Meaning, Verb, spy};
