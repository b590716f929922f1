//! Where `linux.rs` does not apply. No task runs in the middle of another's poll there, so there is nothing to look at.

pub(in crate::live) fn watch_waits() {}

pub(in crate::live) fn thread_locals() -> Vec<usize> {
    Vec::new()
}

pub fn is_static<T>(_: &T) -> bool {
    false
}

pub fn break_into_debugger() -> bool {
    false
}
