//! The state of the program under test as plain data, which a search can hash, compare and undo: its tasks, channels, locks and
//! timers. This state is the [`World`], the paper's S. The World holds ids only: no user value, no future, no real clock, no I/O.
//!
//! Read `op/mod.rs` first (what a task can do), then `door/mod.rs` (how an op is applied).
//!
//! Only two methods change the World: a task calls [`World::apply`], and the search calls [`World::grant`]. Both are in the module `door`.
//!
//! Each kind of object, such as a mutex, has one [rule](rules): the code that implements its ops. A rule keeps its state in [cells](cell),
//! which report each read and write. From those reports the engine derives which steps race, where a step ends and which tasks wake up.
//!
//! Because every op passes through `door`, that module knows what to save for undo, what a step has read, and which fingerprints to
//! recompute. `door` also logs each op and its result. With that log, the search can repeat a known step without polling the task.
//!
//! Some things are declared by hand: the `Class` of the point before an op, which traces count; how an op waits; the fingerprint of a
//! rule that holds tasks or handles; and the guess that an op is a mover (`state/reduction.rs`), which the reports check.
//!
//! | module | job |
//! |---|---|
//! | [`op`] | what a task can do, and what it is answered |
//! | [`assume`] | what a search takes for granted: splits, movers, the table of races |
//! | [`record`] | histories, the journal, the undo log, the read set, accesses |
//! | [`cell`] | the cells, and what their verbs (`cell/verb.rs`) mean |
//! | [`rules`] | one file for each kind of object |
//! | [`state`] | the tables, their choices and their fingerprint |
//! | `door` | [`World`] |
//!
//! Each module uses only those above it.
//!
//! Invariants:
//! - `Choices(s)`, the fingerprint and every name are functions of the path, never of the order in which ids or tables were filled.
//! - The number of alternatives kept for a task is current between steps, and the explorer was told when it became or ceased to be 0.
//! - Every field is in the fingerprint, or named there with the reason why it is not.

#![expect(clippy::inline_always, reason = "ops and verbs are constants where they are used, and fold away")]

pub mod assume;
pub mod cell;
mod door;
pub mod op;
pub mod record;
pub mod rules;
pub mod state;

#[cfg(feature = "inputs")]
pub use door::Asked;
pub use door::{Further, Next, Resumption, World};
pub use op::Choice;
pub use record::Mask;
pub use rules::mailbox::{After, FAST_SLOT};
pub use state::fair::{Demand, Lacking};
