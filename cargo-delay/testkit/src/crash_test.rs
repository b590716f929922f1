//! Crash tests for storage code, without a runtime.

use crate::{is_explored, simulator::call};
use std::{
    mem,
    panic::{self, AssertUnwindSafe},
    sync::{Arc, Mutex, PoisonError},
    thread,
};

/// What the workload of a [`crash_test`] has confirmed so far. Clones share one list.
#[derive(Debug)]
pub struct Progress<T>(Arc<Mutex<Vec<T>>>);

impl<T> Progress<T> {
    /// Records a `value` that the storage code has promised to keep. A crash can come just before this call, and any time after it.
    pub fn confirm(&self, value: T) {
        call("may crash", "");
        if !call("has crashed", "") {
            self.0.lock().unwrap_or_else(PoisonError::into_inner).push(value);
        }
    }
}

impl<T> Clone for Progress<T> {
    fn clone(&self) -> Self {
        Self(Arc::clone(&self.0))
    }
}

/// Runs `workload` until the power is cut, and then `check` with the values that the workload had confirmed.
///
/// Under `cargo delay test`, the workload and the threads that it starts stop at a call on a file, without running destructors.
/// The locks of those threads are released, and any change that was not synced may be lost. What the test has written before this
/// call is safe. One crash is allowed by default. With `--faults crash=2` the check can crash too, and then starts again.
///
/// If the workload shares a thread or a runtime with the rest of the test, the crash stops nothing. The workload then runs to its
/// end, and what it has written or confirmed since the crash is undone before the check begins.
///
/// Without a crash, as under `cargo test`, the workload runs to its end, and then the check runs once.
///
/// ```
/// use std::{fs, io::Write};
///
/// let path = std::env::temp_dir().join(format!("greeting-{}", std::process::id()));
/// fs::write(&path, "").unwrap();
/// delay_testkit::crash_test(
///     |progress| {
///         let mut file = fs::File::options().append(true).open(&path).unwrap();
///         file.write_all(b"hello").unwrap();
///         file.sync_data().unwrap();
///         progress.confirm("hello");
///     },
///     |confirmed| assert!(fs::read_to_string(&path).unwrap().starts_with(&confirmed.concat())),
/// );
/// # fs::remove_file(path).unwrap();
/// ```
///
/// # Panics
/// If the workload or the check does.
pub fn crash_test<T: Send + Sync>(workload: impl Fn(&Progress<T>) + Sync, check: impl Fn(&[T]) + Sync) {
    let progress = Progress(Arc::default());
    let take_confirmed = || mem::take(&mut *progress.0.lock().unwrap_or_else(PoisonError::into_inner));
    if !is_explored() {
        workload(&progress);
        return check(&take_confirmed());
    }
    let mut node = "the workload".to_owned();
    for nth in 2.. {
        if call("add node", &node) {
            break;
        }
        node = format!("workload {nth}");
    }
    call("needs a crash", "");
    if !crashes(&node, &|| workload(&progress)) {
        return check(&take_confirmed());
    }
    let confirmed = take_confirmed();
    while crashes(&node, &|| check(&confirmed)) {}
}

/// Runs `work` on a thread of `node`, and returns whether the node has crashed instead of finishing.
#[expect(unsafe_code, reason = "a scope would wait for a thread that has crashed")]
fn crashes(node: &str, work: &(dyn Fn() + Sync)) -> bool {
    let on_node = || {
        call("enter node", node);
        let result = panic::catch_unwind(AssertUnwindSafe(work));
        if result.is_ok() {
            call("may crash", "");
        }
        call("leave node", "");
        result
    };
    call("begin workload", node);
    // SAFETY: before this function returns, the thread is joined or has crashed. The simulator never runs a crashed thread again.
    let thread = unsafe { thread::Builder::new().spawn_unchecked(on_node) }.expect("a thread starts");
    let is_stopped = call("await crash", node);
    let result = if is_stopped { Ok(()) } else { thread.join().flatten() };
    let is_undone = call("end workload", node);
    if let Err(panic) = result {
        panic::resume_unwind(panic);
    }
    is_stopped || is_undone
}
