//! The functions of libc that the simulator replaces, with one file for each subject. Start with `wrap.rs`, which has the macro
//! `wrap!` that defines them.
//!
//! The loader finds these functions before libc's (`server/`), for every library of the process and for this one too. While a
//! thread is inside the simulator, they pass the call on. A function without a wrapper goes to the real libc, even if glibc builds
//! it on a wrapped one. Clocks are in `repeatable.rs`, sleeps in `threads.rs`, and refused calls and calls by number in `syscalls.rs`.
//!
//! A call that blocks lets other threads use the devices, so it cannot borrow one. It borrows the [`Sim`] instead, together with
//! its subject: a [`descriptors::Descriptor`], a [`files::Name`], a [`transfer::Transfer`] or the word of a lock.
//!
//! # Adding a function
//! 1. Define it in a `wrap!` block of the file for its subject. The body runs inside a simulation, and gets the `Sim` and
//!    libc's arguments. `NAME::real` is libc's own function. A function that takes a path names its `Signature` after `as`, so that
//!    the guard of the user's files sees the call.
//! 2. Take a step first if another process could tell when the call happens. Never block in the real kernel.
//!
//!    | the call | use |
//!    |---|---|
//!    | reads files, or changes them | `sim.before_looking_at_files(path)`, or `sim.before_file_change(path)`, which is also a crash point |
//!    | changes the contents or names of files | a method of `Descriptor` or `Name` in `files.rs`, so that a crash can undo the change |
//!    | uses a socket or a pipe | `sim.before_socket_use()`, and `sim.delivered(result)` to wake those who wait for that descriptor |
//!    | reads a clock, or draws random bytes | `sim.read_clock`, which takes the step itself, or `sim.draws_real_bytes` and `fill`; all are in `repeatable.rs` |
//!    | waits | `sim.block(wait, deadline)`, or `Descriptor::retry`; the call that ends the wait uses `Scheduler::wake` |
//!    | cannot be simulated | `sim.refuse("..")`, which leaves the test open |
//!
//! 3. Give the function its class in `catalogue/functions.rs`. If programs also make the call by its number, add it to `namesake` in `syscalls.rs`.
//! 4. Add a test to `cargo-delay/tests/unchanged/correct.rs`. The end-to-end tests run that file both with and without the simulator.
//!
//! A new step needs no special care for saved traces. They are migrated when they are loaded, and the search around a pin finds
//! steps that have moved.
//!
//! `cargo clippy -p delay-sim --features simulator` compiles all layers. A new file needs only its `mod` line.
//!
//! # Safety
//! All functions in `wrap!` share one argument. Each has the contract of its namesake in libc, which its caller keeps. It reads and
//! writes only what that contract allows, or hands its arguments to a function with the same contract. Every other unsafe function
//! says what it needs.
#![expect(unsafe_code, unsafe_op_in_unsafe_fn, reason = "see above")]
#![expect(clippy::cast_sign_loss, clippy::cast_possible_wrap, reason = "libc mixes signed and unsigned sizes")]

#[macro_use]
pub(crate) mod wrap;
pub(crate) mod allocator;
mod ancillary;
mod bindings;
mod buffers;
mod children;
pub(crate) mod confined;
mod descriptors;
mod environment;
mod file_locks;
mod files;
mod http_client;
mod imports;
mod io;
mod locks;
mod lookups;
mod maps;
mod paths;
mod process;
mod process_ids;
mod programs;
mod readiness;
mod record_locks;
mod repeatable;
mod signals;
mod sockets;
pub(crate) mod spawn;
mod syscalls;
mod temporary_files;
mod threads;
mod transfer;
