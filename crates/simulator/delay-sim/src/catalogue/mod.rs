//! Lists what a simulated program may use: functions of libc, system calls and paths below `/proc`.
//!
//! A program (`wire/executable.rs`) shares its real process with the test, and has a process id that the kernel does not know. A call
//! that depends on either would give a wrong result. So each call has a [`Class`], and **whatever is not listed needs a real process**.
//! The test then starts again with real children, and its result names the call.

pub(crate) mod functions;
pub(crate) mod proc_paths;
pub(crate) mod system_calls;

/// What the simulator does about a call of a program.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Class {
    /// The real libc or kernel gives the program the answer that a process of its own would get.
    Harmless,
    /// The simulator answers, or checks the arguments first.
    Modelled,
    NeedsRealProcess,
}
