//! Identifies the compiler, its wrappers and its flags. Whatever the command caches has the parts that affect it in its key.
//!
//! | cache | place | renewed after a change of |
//! |---|---|---|
//! | a proof that has passed | *target/delay* | the compiler, a wrapper's path or contents, the flags, the linker or the target |
//! | the builds with hooks | *target/delay* | the compiler or a wrapper, and whatever cargo notices |
//! | the simulator | *target/delay* and *~/.cache/cargo-delay* | the compiler, the target or cargo's key `linker`; your flags and wrappers do not reach its build |
//! | each library of the model | *target/delay* and *~/.cache/cargo-delay* | the compiler, its arguments, the library's sources or their path, or the build of any direct or indirect dependency |
//!
//! # Assumptions
//!
//! The engines rely on the following, which no release promises. A *run-time* check runs with the user's compiler, while a test covers
//! only the compiler that it is run with. Paths that begin with `live/` are in `delay-core/src/`.
//!
//! ## rustc and LLVM
//!
//! - `-Cpasses` runs `tsan` without `-Zsanitizer`, and `atomic-expand` turns `fetch_max` and `fetch_min` into loops. Used by:
//!   `build/instrument.rs`. Check: run-time: the proof of the toolchain; `everyday_bugs_are_found_and_their_fixes_pass`.
//! - LLVM knows our passes and `-Cllvm-args`. Used by: `build/instrument.rs`, `model/watch/passes.rs`, `unchanged/build/`. Check:
//!   run-time: the build fails, or a hot crate stays unoptimised with a warning.
//! - The short pipeline keeps the calls that lead to a hook, and rustc's own inliner is off in incremental builds. Used by: the same.
//!   Check: `the_provisional_and_the_optimised_build_have_the_same_verdicts`, `a_hot_dependency_is_optimised_and_keeps_its_steps`.
//! - `-force-attribute` can mark all functions for the pass, the rlibs of std and libtest hold bitcode, and `rust-lld` can compile that.
//!   Used by: `unchanged/build/memory.rs`. Check: run-time: without hooks in std, the result says that the checks are off;
//!   `bugs_in_unsafe_code_are_found_explained_and_pinned`.
//! - Textual IR has one definition or call on a line. Used by: `unchanged/build/optimise.rs`. Check:
//!   `a_hot_dependency_is_optimised_and_keeps_its_steps`.
//! - rustc accepts the engine's `-Z` flags. Used by: `model/watch/engine.rs`. Check: run-time: if rustc refuses one, the
//!   command warns and builds the engine at opt-level 2.
//! - A library's metadata has a hash of each dependency, and no trace of a remapped path. Used by: `model/watch/reuse.rs`. Check:
//!   `a_second_project_reuses_the_engine_unless_an_input_differs`.
//! - The precompiled std has frame pointers. Used by: `crates/simulator/delay-sim/src/machine/stack.rs`. Check: none of its own.
//! - Symbol names use Rust's `v0` mangling. Used by: `crates/simulator/delay-binaries/src/symbols.rs`. Check:
//!   `a_method_is_named_after_the_module_that_has_its_code`, on fixed symbols; none at run time.
//! - Drop glue is `core::ptr::drop_glue`. Used by: `crates/simulator/delay-binaries/src/symbols.rs`. Check: run-time:
//!   `crates/simulator/delay-binaries/src/hooks.rs` refuses the binary.
//! - The drop glue of a future has the line of its `await`. Used by: `unchanged/explore/story/futures.rs`. Check:
//!   `a_dropped_future_is_shown_at_its_await`.
//! - A global allocator's symbols end in `__rust_alloc` and the like. Used by: `model/watch/map.rs`. Check:
//!   `watching_changes_no_verdict_and_names_what_it_cannot_follow`.
//!
//! ## std and libtest
//!
//! - Locks, threads, files and sockets keep their modules, such as `std::sync` and `std::thread::functions`. `io` may be in `std`, `alloc`
//!   or `core`. Used by: `crates/simulator/delay-binaries/src/code_map.rs`, `unchanged/explore/story/calls.rs`. Check: `a_wait_for_a_lock_names_its_holder` and the
//!   other tests of reports; none at run time.
//! - `Arc` is in `alloc::sync` or `alloc::rcs::arc`. An atomic is named like `AtomicU32` or `Atomic<u32>`. Used by:
//!   `crates/simulator/delay-binaries/src/symbols.rs`. Check: `what_std_has_renamed_keeps_its_name`, on fixed symbols; none at run time.
//! - `Mutex`, `RwLock`, `Once`, `Arc` and the poison flag keep their files and function names. A lock is one word, which is zero when it
//!   is free. Its fast path is compiled with its caller. Used by: `live/memory/caller.rs`. Check: run-time: `live/memory/trial.rs`; if
//!   that fails, the result says "not watched".
//! - A full `Backtrace` prints the address, name and file of each frame. Used by: `live/memory/frames.rs`. Check: the same.
//! - Parking, the contexts of channels and the count of panics keep their files. `fetch_max` calls `atomic_max` or `atomic_umax`. Used by:
//!   `live/memory/caller.rs`. Check: none; an operation that is not recognised is a plain atomic, and costs more steps.
//! - `Debug` for atomics is precompiled, so the linker can wrap it. Used by: `model/watch/hooks.rs`. Check:
//!   `everyday_bugs_are_found_and_their_fixes_pass`.
//! - The system allocator calls `malloc`, `calloc`, `realloc` and `posix_memalign`. Used by: `model/watch/hooks.rs`. Check: run-time:
//!   `live/memory/` checks that allocations arrive, but not each function.
//! - The keys of `RandomState` and the count of panics are thread-local words. Used by: `live/native/linux/locals.rs`. Check: run-time: a
//!   word that is not found is left alone; `maps_follow_the_keys_and_are_counted`, `the_count_of_panics_is_found`.
//! - Waits, threads, sleeps and clocks call libc's `syscall` with `futex`, `pthread_create`, `clock_nanosleep` and `clock_gettime`. Used
//!   by: `live/native/linux/calls.rs`, `crates/simulator/delay-sim/src/calls/`. Check: run-time: the proof of the toolchain.
//! - Random numbers, files, sockets and child processes use only functions of libc that the simulator replaces. Used by:
//!   `crates/simulator/delay-sim/src/calls/`. Check: `hash_orders_and_clocks_replay`, `careful_code_survives_power_cuts`, `faults_reach_sockets_and_files`;
//!   none notices a new function as such.
//! - A panic prints `panicked at` and its place. Used by: `crates/simulator/delay-sim/src/real/output.rs`, `crates/simulator/delay-driver/src/execution/mod.rs`. Check:
//!   `each_panic_has_its_own_task_and_line`.
//! - libtest has a function with `test_main` in its name. Used by: `suite/discover.rs`. Check: run-time: a note that the binary is left
//!   out.
//! - libtest lists tests with `--list --format terse`, and ends with `failures:` and `test result:`. Used by: `suite/discover.rs`,
//!   `report/libtest.rs`, `unchanged/explore/server.rs`. Check: the end-to-end tests of the command; none at run time.
//!
//! ## cargo
//!
//! - The wrapper gets `--target` as an argument for the code under test, and not for build scripts or macros. Used by:
//!   `model/watch/mod.rs`, `unchanged/build/rustc.rs`. Check: run-time: `crates/simulator/delay-binaries/src/hooks.rs` refuses a binary without hooks.
//! - Only packages that are not found by their path get `--cap-lints`. Used by: `build/wrapper.rs`. Check: none of its own.
//! - `--out-dir`, `--crate-name` and `extra-filename` give the names of the output files. A test binary is `CRATE-HASH`. Used by:
//!   `model/watch/map.rs`, `unchanged/build/rustc.rs`, `unchanged/discover.rs`. Check:
//!   `a_finding_names_the_lines_and_its_pin_says_what_it_needs`.
//! - Cargo reads `# env-dep:` lines in dep-info files. Used by: `unchanged/build/dep_info.rs`. Check:
//!   `a_hot_dependency_is_optimised_and_keeps_its_steps`.
//! - Cargo ignores the outputs that a dep-info file names, and needs no message that the metadata is ready. Used by:
//!   `model/watch/reuse.rs`. Check: `a_second_project_reuses_the_engine_unless_an_input_differs`.
//! - Test binaries are below the target's directory in the build directory. Used by: `unchanged/build/mod.rs`. Check: run-time: a note
//!   that the binary is left out.
//! - A test binary is in `PROFILE/build/PACKAGE/HASH/out`. Used by: `build/mod.rs`, for the library path. Check: none of its own.
//! - Cargo's messages name each library and its files. Those files are not beside the test binary. Used by: `build/mod.rs`.
//!   Check: `the_build_and_the_variables_are_those_of_cargo_test`.
//! - A call that is too long arrives as one `@FILE`. Used by: `build/wrapper.rs`. Check:
//!   `a_call_that_is_too_long_arrives_in_a_file_and_leaves_in_one`, without cargo.
//! - The lockfile is `Cargo.lock` in the workspace's root, unless `resolver.lockfile-path` moves it. Used by:
//!   `unchanged/build/lockfile.rs`. Check: `a_killed_build_leaves_no_lockfile`; none for a moved file.

use crate::{build::cargo_config::CargoConfig, exit::error::Error};
use std::{
    env,
    fs::File,
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash},
    io::{self, Read as _},
    path::Path,
    process::Command,
};

/// The oldest supported version of Rust. The project's own tests run on it.
pub(crate) const RUST_VERSION: &str = env!("CARGO_PKG_RUST_VERSION");

/// This much of a wrapper is read in each run: all of a script, or the headers and the build ID of a large program.
const WRAPPER_BYTES: u64 = 64 << 10;

/// The programs that compile the user's tests.
#[derive(Debug, Hash)]
pub(crate) struct Toolchain {
    /// The output of `rustc -vV`.
    pub(crate) version: String,
    /// The path of each wrapper, and a hash of its contents.
    wrappers: Vec<(String, Option<u64>)>,
}

impl Toolchain {
    pub(crate) fn of(config: &CargoConfig) -> Result<Self, Error> {
        let failed = |error| Error::Process { program: format!("{} -vV", config.rustc.display()), error };
        let output = Command::new(&config.rustc).arg("-vV").output().map_err(failed)?;
        if !output.status.success() {
            return Err(failed(io::Error::other(String::from_utf8_lossy(&output.stderr).trim_end())));
        }
        // `build.rustc` can name a script too.
        let rustc = Some(&config.rustc).filter(|rustc| *rustc != Path::new("rustc"));
        let wrappers = config.rustc_wrapper.iter().chain(&config.workspace_wrapper).chain(rustc);
        Ok(Self {
            version: String::from_utf8_lossy(&output.stdout).into_owned(),
            wrappers: wrappers.map(|path| (path.display().to_string(), hash_program(path))).collect(),
        })
    }

    fn field(&self, name: &str) -> Option<&str> {
        self.version.lines().find_map(|line| line.strip_prefix(name)?.strip_prefix(": "))
    }

    pub(crate) fn host(&self) -> Option<&str> {
        self.field("host")
    }

    pub(crate) fn llvm_major(&self) -> Option<u32> {
        self.field("LLVM version")?.split('.').next()?.parse().ok()
    }

    /// The compiler's release, if that is older than [`RUST_VERSION`].
    pub(crate) fn unsupported_release(&self) -> Option<&str> {
        self.field("release").filter(|release| minor(release) < minor(RUST_VERSION))
    }

    /// The compiler and its wrappers as the indented lines of an error.
    pub(crate) fn describe(&self) -> String {
        let llvm = self.field("LLVM version").map_or_default(|version| format!(", LLVM {version}"));
        let compiler = format!("  compiler: {}{llvm}", self.version.lines().next().unwrap_or_default());
        self.wrappers.iter().fold(compiler, |text, (path, _)| text + "\n  called through: " + path)
    }
}

fn minor(version: &str) -> Option<u32> {
    version.split('.').nth(1)?.parse().ok()
}

/// The hash for the keys and checksums of caches.
pub(crate) fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

/// Ignores the file's time, because CI installs the same wrapper again for each job. A bare name is looked up in `PATH`.
fn hash_program(program: &Path) -> Option<u64> {
    let directories = env::var_os("PATH").unwrap_or_default();
    let file = env::split_paths(&directories).find_map(|directory| File::open(directory.join(program)).ok())?;
    let (length, mut start) = (file.metadata().ok()?.len(), Vec::new());
    file.take(WRAPPER_BYTES).read_to_end(&mut start).ok()?;
    Some(hash((length, start)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_as_numbers() {
        for (release, is_supported) in [("1.99.1", false), ("1.100.0", true), ("1.102.0-nightly", true)] {
            let version = format!("rustc {release}\nrelease: {release}\nLLVM version: 23.1.0\n");
            let toolchain = Toolchain { version, wrappers: Vec::new() };
            assert_eq!(toolchain.unsupported_release().is_none(), is_supported, "{release}");
            assert_eq!(toolchain.llvm_major(), Some(23));
        }
    }

    #[test]
    fn a_wrapper_is_identified_by_its_contents() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("wrapper");
        let [first, edited, restored] = ["one", "two", "one"].map(|text| {
            std::fs::write(&path, text).unwrap();
            hash_program(&path).unwrap()
        });
        assert!(first != edited && first == restored);
    }
}
