//! Where `linux/` does not apply. No task runs in the middle of another's poll there, and nothing below the standard library is seen.

use delay_formats::coverage::Corner;

/// Whether a task that blocks in std is seen to.
pub const SEES_WAITS: bool = false;

/// There is none.
pub(in crate::live) enum Seat {}

impl Seat {
    pub(in crate::live) fn new() -> Option<Self> {
        None
    }

    pub(in crate::live) fn abandon(self) {
        match self {}
    }

    pub(in crate::live) fn enter(&self, _: &mut dyn FnMut()) {
        match *self {}
    }
}

pub(in crate::live) fn watch_waits() {}

pub(in crate::live) fn watch_memory() -> Result<(), Corner> {
    Err(Corner::Unhooked)
}

pub(in crate::live) fn is_woken_outside(_: usize) -> bool {
    false
}

/// An alarm that never rings.
pub(in crate::live) struct Alarm;

#[expect(clippy::unused_self, reason = "the methods of the one in `linux/`")]
impl Alarm {
    pub(in crate::live) fn take() -> &'static Self {
        &Self
    }

    pub(in crate::live) fn give_back(&self) {}

    pub(in crate::live) fn set(&self, _: u32, _: bool) {}

    pub(in crate::live) fn clear(&self) {}

    pub(in crate::live) fn end_patience(&self) {}

    pub(in crate::live) fn extend_to(&self, _: u32) {}
}

pub(in crate::live) fn catch_abort() -> bool {
    false
}

pub(in crate::live) fn forget_panics() -> bool {
    false
}

pub(in crate::live) fn hasher_keys() -> Option<[u64; 2]> {
    None
}

pub(in crate::live) fn set_hasher_keys(_: [u64; 2]) {}

pub(in crate::live) fn thread_locals() -> Vec<usize> {
    Vec::new()
}

pub fn is_static<T>(_: &T) -> bool {
    false
}

pub fn break_into_debugger() -> bool {
    false
}

pub fn trim_heap() {}

pub fn limit_kept_heap(_: u64) {}

pub fn limit_polls(_: u64) {}

/// There is none.
pub enum Fork {}

impl Fork {
    /// # Safety
    /// The same as on Linux, where a copy is made.
    pub unsafe fn start(_: &(dyn Fn() -> Vec<u8> + Sync), _: &(dyn Fn() + Sync)) -> Option<Self> {
        None
    }

    pub fn stop(&self) {}

    pub fn answer(&self) -> Vec<u8> {
        match *self {}
    }

    pub fn give_up(&self) {}
}
