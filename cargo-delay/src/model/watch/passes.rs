//! The compiler flags for a crate with hooks.
//!
//! The engine recognises a lock by the calls that lead to its atomic operation, and a crash unwinds a task from such a
//! call. LLVM's usual pipeline would break both, because it drops and merges calls and finds that an atomic operation
//! never unwinds. An optimised crate therefore gets the short pipeline of `instrument.rs`. A function that calls a hook is
//! never inlined, so its callers still expect it to unwind.
//!
//! The optimised build includes the packages of your workspace, and leaves debug assertions and overflow checks as your
//! profile has them. If your profile sets an `opt-level`, the command respects it, and does not optimise packages whose
//! level is 0. To speed up a dependency, such as a Raft library, set `[profile.dev.package.NAME] opt-level = 2`. `cargo
//! delay replay --debugger` builds your packages at your profile's level, because a debugger can show their variables
//! only at level 0.

use crate::build::instrument::{HOOKED, ONLY_ATOMICS, OPERATIONS, OPTIMISED, optimising_passes};

pub(super) fn unoptimised() -> impl Iterator<Item = String> {
    HOOKED.into_iter().chain(["-Copt-level=0"]).map(str::to_owned)
}

pub(super) fn optimised() -> impl Iterator<Item = String> {
    // LLVM does not inline the caller of a function that can return twice.
    let attributes = [8, 16, 32, 64, 128].into_iter().flat_map(|bits| {
        OPERATIONS.map(|name| format!("-Cllvm-args=-force-attribute=__tsan_atomic{bits}_{name}:returns_twice"))
    });
    OPTIMISED.into_iter().chain(ONLY_ATOMICS).map(str::to_owned).chain([optimising_passes(&[])]).chain(attributes)
}
