//! Checks a closure in the way that `cargo delay test` checks each command of a test.

use crate::simulator::{delay_sim_begin_command, delay_sim_end_command};
use std::{
    ffi::c_void,
    panic::{self, AssertUnwindSafe},
    ptr,
};

/// The exit code of a Rust program that has panicked.
const PANIC_CODE: usize = 101;

/// Runs `work`, and fails the test if a kill, a full disk or a second copy of `work` can damage the files that it changes.
///
/// Under `cargo delay test`, the closure is killed before each of its changes, and finds the disk full at each write. It then runs
/// again, and its files have to be those of one or two clean runs. It also runs beside a copy of itself, and the files have to be
/// those of a serial order. A copy that panics counts as a command that has failed, and need not have had an effect.
///
/// The rest of the test does not run during those trials, and a kill resets no memory. So the closure should open its files anew in
/// each call, and create any runtime or thread that it needs. It may start the workspace's binaries, but no other programs.
///
/// Under plain `cargo test`, the closure runs once.
///
/// ```
/// use std::{fs, io::Write};
///
/// let directory = tempfile::tempdir().unwrap();
/// let path = directory.path().join("settings");
/// delay_testkit::check_command(|| {
///     let mut file = tempfile::NamedTempFile::new_in(&directory).unwrap();
///     file.write_all(b"colour = true").unwrap();
///     file.persist(&path).unwrap();
/// });
/// assert_eq!(fs::read_to_string(&path).unwrap(), "colour = true");
/// ```
///
/// # Panics
/// If `work` does.
pub fn check_command<F: Fn() + Sync>(work: F) {
    /// Calls the closure to which `work` points, on a thread of the simulator. Returns the exit code.
    #[expect(unsafe_code, reason = "the simulator passes the closure on as a pointer")]
    extern "C" fn run<F: Fn()>(work: *mut c_void) -> *mut c_void {
        // SAFETY: the simulator calls this only while `check_command` waits in `delay_sim_begin_command`, and `F` is `Sync`.
        let work = unsafe { &*work.cast::<F>() };
        ptr::without_provenance_mut(panic::catch_unwind(AssertUnwindSafe(work)).map_or(PANIC_CODE, |()| 0))
    }

    let has_begun = delay_sim_begin_command(run::<F>, (&raw const work).cast_mut().cast());
    work();
    if has_begun {
        delay_sim_end_command();
    }
}
