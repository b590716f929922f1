//! A handle remembers the execution that made it. Using it in another is the program's mistake, and panics with what happened.

use super::context::{Context, with};

/// Runs an op of a controlled handle in its execution.
///
/// # Panics
/// If there is no execution here, or another one: the handle was kept in a static, or moved to a thread.
#[inline]
#[track_caller]
pub fn within<R>(execution: u64, f: impl FnOnce(&mut Context) -> R) -> R {
    let done = with(|context| (context.execution == execution).then(|| f(context)));
    match done {
        Some(Some(result)) => result,
        Some(None) => panic!(
            "a handle of an earlier execution is used: do not keep channels, tasks or timers in statics or in what the test body captures; create them in the body"
        ),
        None => misplaced(),
    }
}

/// A controlled handle turned up where there is no execution.
#[cold]
#[track_caller]
pub fn misplaced() -> ! {
    panic!(
        "a controlled handle is used outside its execution: delay controls one thread; use delay::task::spawn instead of std::thread"
    )
}

/// Runs an op of a controlled handle that is being dropped, if its execution is still there.
#[inline]
pub fn within_if<R>(execution: u64, f: impl FnOnce(&mut Context) -> R) -> Option<R> {
    with(|context| (context.execution == execution).then(|| f(context))).flatten()
}
