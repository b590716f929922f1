//! The compiler flags for a crate with hooks.
//!
//! The engine recognises a lock by the calls that lead to its atomic operation, and a crash unwinds a task from such a
//! call. LLVM's usual pipeline would break both, because it drops and merges calls and finds that an atomic operation
//! never unwinds. An optimised crate therefore gets a short pipeline of its own:
//!
//! - The hooks are inserted first, so the program calls the same hooks in the same order as without optimisation.
//! - A function that calls a hook is never inlined, so its callers still expect it to unwind.
//! - No pass infers attributes, makes tail calls, merges calls or unrolls loops.

use crate::instrument::{HOOKED, ONLY_ATOMICS, TSAN_PASSES};

const SIMPLIFY: &str = "sroa,early-cse<memssa>,instcombine<no-verify-fixpoint>,simplifycfg,\
    sroa,memcpyopt,dse,instcombine<no-verify-fixpoint>,simplifycfg";

const OPTIMISED: [&str; 7] = [
    // Below this level a crate would call the unoptimised generic code of its dependencies.
    "-Copt-level=2",
    "-Cno-prepopulate-passes",
    // Otherwise the usual pipeline would run across the crate's codegen units.
    "-Clto=off",
    // The code generator also merges and duplicates calls.
    "-Cllvm-args=-enable-tail-merge=false",
    "-Cllvm-args=-tail-dup-placement=false",
    "-Cllvm-args=-disable-tail-duplicate",
    // This level has the lines of inlined functions.
    "-Cdebuginfo=1",
];

const OPERATIONS: [&str; 10] = [
    "load",
    "store",
    "exchange",
    "compare_exchange_val",
    "fetch_add",
    "fetch_sub",
    "fetch_and",
    "fetch_or",
    "fetch_xor",
    "fetch_nand",
];

pub(super) fn unoptimised() -> impl Iterator<Item = String> {
    HOOKED.into_iter().chain(["-Copt-level=0"]).map(str::to_owned)
}

pub(super) fn optimised() -> impl Iterator<Item = String> {
    let tsan = TSAN_PASSES.trim_start_matches("-Cpasses=").replace(' ', ",");
    let passes = format!(
        "-Cpasses=always-inline function({tsan},lower-expect) forceattrs cgscc(inline,function({SIMPLIFY})) globaldce"
    );
    // LLVM does not inline the caller of a function that can return twice.
    let attributes = [8, 16, 32, 64, 128].into_iter().flat_map(|bits| {
        OPERATIONS.map(|name| format!("-Cllvm-args=-force-attribute=__tsan_atomic{bits}_{name}:returns_twice"))
    });
    OPTIMISED.into_iter().chain(ONLY_ATOMICS).map(str::to_owned).chain([passes]).chain(attributes)
}
