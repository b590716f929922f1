//! Connects the simulation to the real world: files, connections to servers, child processes, the date, the output, and cargo-delay.
//! The safe side of these is in `devices/`. Start with `outside/mod.rs` for servers and children, or with `files/mod.rs` for files.
//!
//! Nothing here lets another simulated thread run. These modules call libc by its usual names, which reach the real functions
//! because the calling thread is inside the simulator (`turns/`). They pass pointers to their own locals, unless a function has a
//! section on safety.
#![expect(unsafe_code, unsafe_op_in_unsafe_fn, reason = "see above")]
#![expect(clippy::cast_sign_loss, clippy::cast_possible_wrap, reason = "libc mixes signed and unsigned sizes")]

pub(crate) mod address;
pub(crate) mod assembly;
pub(crate) mod commands;
pub(crate) mod descendants;
pub(crate) mod descriptor;
pub(crate) mod driver;
pub(crate) mod epochs;
pub(crate) mod file_times;
pub(crate) mod files;
pub(crate) mod guard;
pub(crate) mod output;
pub(crate) mod outside;
pub(crate) mod placeholders;
pub(crate) mod programs;
mod quiet_epolls;
pub(crate) mod surroundings;
