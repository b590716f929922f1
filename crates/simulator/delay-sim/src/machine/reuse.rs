//! Leaves an execution that has answered, so that its process can run the next schedule (`server/runner.rs`).

use super::{
    context::{self, Context},
    gates, snapshot,
};
use std::ptr;

/// The loop of a runner that has a snapshot, while an execution is under way.
pub(crate) static CONTROL: Context = Context::at(0);

/// Ends an execution that has passed, and goes on with the next. Returns if this process has to end instead.
///
/// # Safety
/// The caller is the thread that has the turn, and the execution has answered. None of its threads ever runs again.
pub(crate) unsafe fn go_on() {
    if gates::are_coroutines() && !snapshot::is_spent() {
        libc::fflush(ptr::null_mut());
        context::switch(&Context::default(), &CONTROL);
    }
}
