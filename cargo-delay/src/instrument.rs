//! The compiler flags by which both engines see atomic operations. They come last, and so override the profile.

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
