//! Stops a child that the schedule delays before the first instruction of its executable.
//!
//! A `SIGSTOP` after `posix_spawn` has returned can come too late on a busy machine. The supervisor sees the child's `execve`, and sends
//! the signal during that call. The kernel delivers it once the call has replaced the child's program.

use super::executables::is_executable;
use std::{
    ffi::OsStr,
    os::unix::ffi::OsStrExt as _,
    path::Path,
    sync::atomic::{AtomicU64, Ordering::SeqCst},
    thread,
    time::Duration,
};

/// Holds [`IS_STARTING`] while a delayed child is being started. Only that child shares this word with the test until its `execve`.
static MARK: AtomicU64 = AtomicU64::new(0);

/// A number that another program is unlikely to have at the address of the [`MARK`].
const IS_STARTING: u64 = 0x5107_c41d_e1a7_ed01;

/// The supervisor looks this often, and this many times, whether `posix_spawn` has returned.
const POLL: Duration = Duration::from_micros(100);
const POLLS_MAX: u32 = 10_000;

/// Makes a `call` that starts a child. If that child `is_delayed`, the supervisor stops it at its start.
pub(crate) fn start<T>(is_delayed: bool, call: impl FnOnce() -> T) -> T {
    MARK.store(if is_delayed { IS_STARTING } else { 0 }, SeqCst);
    let result = call();
    MARK.store(0, SeqCst);
    result
}

/// Signals a `process` that is about to execute `path`, if that is the delayed child. `read` reads the memory of the process.
/// Returns whether the signal was sent.
pub(super) fn stop(process: u32, path: &[u8], read: impl FnOnce(usize, usize) -> Option<Vec<u8>>) -> bool {
    let has_mark = || read(MARK.as_ptr().addr(), size_of::<u64>()).is_some_and(|it| it == IS_STARTING.to_ne_bytes());
    // A search of `PATH` tries many paths that do not exist.
    let will_succeed = || is_executable(&Path::new(&format!("/proc/{process}/cwd")).join(OsStr::from_bytes(path)));
    // SAFETY: the call takes no pointer.
    MARK.load(SeqCst) != 0 && has_mark() && will_succeed() && unsafe { libc::kill(process as i32, libc::SIGSTOP) } == 0
}

/// Lets the stopped `process` go on if its `execve` has failed after all, because `posix_spawn` would then wait for ever.
pub(super) fn await_start(process: u32) {
    let polls = (0..POLLS_MAX).take_while(|_| MARK.load(SeqCst) != 0).map(|_| thread::sleep(POLL));
    if polls.count() == POLLS_MAX as usize {
        // SAFETY: the call takes no pointer.
        unsafe { libc::kill(process as i32, libc::SIGCONT) };
    }
}
