//! Low-level access to the processor and the process: stacks, coroutines, snapshots of memory, and the real clocks.
//! Nothing here knows of schedules. Start with `gates.rs`, which starts simulated threads and switches between them.
//!
//! `context.rs`, `gates.rs`, `leases.rs` and `snapshot.rs` do what Rust has no rules for. Each states at its top why that is sound, and what it
//! only assumes. Everything else calls libc with pointers to its own locals.
#![expect(unsafe_code, unsafe_op_in_unsafe_fn, reason = "see above")]
#![expect(clippy::cast_sign_loss, clippy::cast_possible_wrap, reason = "libc mixes signed and unsigned sizes")]

pub(crate) mod context;
pub(crate) mod counter;
pub(crate) mod errno;
pub(crate) mod frames;
pub(crate) mod gates;
pub(crate) mod hash_keys;
pub(crate) mod heap;
mod leases;
pub(crate) mod processors;
pub(crate) mod real_time;
pub(crate) mod reuse;
pub(crate) mod samples;
pub(crate) mod snapshot;
pub(crate) mod stack;
