//! The compiler flags by which both engines see atomic operations. They come last, and so override the profile.

use super::{
    workspace::Workspace,
    wrapper::{LLVM_ENV, has, is_local},
};
use std::{env, ffi::OsString};

/// The targets for which the hooks exist.
pub(crate) const TARGETS: [&str; 2] = ["x86_64-unknown-linux-gnu", "aarch64-unknown-linux-gnu"];

/// Frames tell an engine what an operation is part of.
pub(crate) const FRAME_POINTERS: &str = "-Cforce-frame-pointers=yes";

/// For all crates under test: their frames and symbols can be read.
pub(crate) const READABLE: [&str; 3] = [FRAME_POINTERS, "-Csplit-debuginfo=off", "-Cstrip=none"];

/// Turns each atomic operation into a call. The pass has no hooks for `fetch_max` and `fetch_min`, so it runs again once these
/// are loops of compare-and-swap.
pub(crate) const TSAN_PASSES: &str = "-Cpasses=tsan atomic-expand tsan";

/// Without `-Zsanitizer` the pass leaves plain memory accesses alone. With these flags it leaves all else alone too.
pub(crate) const ONLY_ATOMICS: [&str; 2] =
    ["-Cllvm-args=-tsan-instrument-func-entry-exit=0", "-Cllvm-args=-tsan-instrument-memintrinsics=0"];

/// Adds the hooks after the passes of the profile.
pub(crate) const HOOKED: [&str; 3] = [TSAN_PASSES, ONLY_ATOMICS[0], ONLY_ATOMICS[1]];

/// The operations for which the pass has hooks. A hook has a name such as `__tsan_atomic32_load`.
pub(crate) const OPERATIONS: [&str; 10] = [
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

const SIMPLIFY: &str = "sroa,early-cse<memssa>,instcombine<no-verify-fixpoint>,simplifycfg,\
    sroa,memcpyopt,dse,instcombine<no-verify-fixpoint>,simplifycfg";

/// The flags of a crate that gets [`optimising_passes`].
pub(crate) const OPTIMISED: [&str; 7] = [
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

/// The flag that has to precede all our other passes, in a call of the wrapper.
///
/// From LLVM 23 on, `atomic-expand` does nothing unless this analysis has run. LLVM 22 is the first that knows the name, and some
/// distributions build rustc with an older one.
pub(crate) fn required_analysis() -> Option<OsString> {
    let llvm: u32 = env::var(LLVM_ENV).ok()?.parse().ok()?;
    (llvm >= 22).then(|| "-Cpasses=require<libcall-lowering-info>".into())
}

/// [`TSAN_PASSES`] as a part of a longer pipeline.
pub(crate) fn hook_passes() -> String {
    TSAN_PASSES.trim_start_matches("-Cpasses=").replace(' ', ",")
}

/// A short pipeline in place of LLVM's usual one, with `more` passes for each function.
///
/// - The hooks are inserted first, so the program calls the same hooks in the same order as without optimisation.
/// - No pass infers attributes, makes tail calls, merges calls or unrolls loops.
pub(crate) fn optimising_passes(more: &[&str]) -> String {
    let tsan = hook_passes();
    let simplify: Vec<&str> = [SIMPLIFY].into_iter().chain(more.iter().flat_map(|passes| [passes, SIMPLIFY])).collect();
    let simplify = simplify.join(",");
    format!(
        "-Cpasses=always-inline function({tsan},lower-expect) forceattrs cgscc(inline,function({simplify})) globaldce"
    )
}

/// Whether a call of the compiler keeps its full debug information. Reports need only lines, and a debugger needs more only of the
/// user's own code.
pub(crate) fn is_debuggable(words: &[OsString]) -> bool {
    is_local(words) && has(words, "debuginfo=2")
}

/// Whether the tests of `workspace` are built for one of the [`TARGETS`].
pub(crate) fn is_supported(workspace: &Workspace) -> bool {
    TARGETS.contains(&workspace.config.target.as_str())
}
