//! The functions of libc that the simulator replaces, by subject. Each is defined with `wrap!`.
//!
//! The loader finds these functions before libc's (`server/`), for every library of the process and for this one too. While a
//! thread is inside the simulator, they pass the call on. A function without a wrapper goes to the real libc, even if glibc builds
//! it on a wrapped one. Clocks are in `repeatable.rs`, sleeps in `threads.rs`, and refused calls and calls by number in `syscalls.rs`.
//!
//! A call that blocks lets other threads use the devices, so it cannot borrow one. It borrows the [`Sim`] instead, together with
//! its subject: a [`descriptors::Descriptor`], a [`files::Name`], a [`transfer::Transfer`] or the word of a lock.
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
mod buffers;
mod children;
pub(crate) mod confined;
mod descriptors;
mod file_locks;
mod files;
mod http_client;
mod io;
mod locks;
mod lookups;
mod maps;
mod process;
mod readiness;
mod repeatable;
mod sockets;
mod syscalls;
mod temporary_files;
mod threads;
mod transfer;
