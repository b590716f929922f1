//! What is done once: std's own behind a gate (`std/gate.rs`) that is locked while it is done.
//!
//! In a static it is done once for all executions, so there it is no op and has no steps.

use super::lock::{WRITER, give, take};
use crate::std::gate::{Gate, Until, Usage, locked, surely, with_points};
use delay_core::live::native::platform::is_static;
use delay_formats::site::Site;
use std::{
    fmt,
    ops::Deref,
    sync::{self as theirs, OnceState},
};

struct Running<'a>(&'a Gate, Site);

impl Drop for Running<'_> {
    fn drop(&mut self) {
        surely(self.0, self.1, |visit| _ = visit.inspect(|visit| give(visit, WRITER)));
    }
}

/// Calls std's `initialise` when no other process is in it.
#[track_caller]
fn alone<R>(gate: &Gate, is_done: impl Fn() -> bool, initialise: impl FnOnce() -> R) -> R {
    if is_static(gate) {
        return with_points(false, initialise);
    }
    let site = Site::caller();
    let _running = gate.visit("once", Usage::Take).and_then(|visit| {
        visit.wait(Until::Clear(WRITER), None);
        visit.read();
        (!is_done()).then(|| {
            take(&visit, WRITER);
            Running(gate, site)
        })
    });
    initialise()
}

/// What `look` finds, unless a process is still at it.
#[track_caller]
fn settled<R>(gate: &Gate, look: impl FnOnce() -> R) -> Option<R> {
    let visit = if is_static(gate) { None } else { gate.visit("once", Usage::Read) };
    visit.as_ref().is_none_or(|visit| visit.is(Until::Clear(WRITER))).then(look)
}

/// Mirrors [`std::sync::Once`].
#[derive(Debug)]
pub struct Once {
    gate: Gate,
    inner: theirs::Once,
}

impl Once {
    /// Nothing was called yet.
    #[expect(clippy::new_without_default, reason = "std's has none")]
    pub const fn new() -> Self {
        Self { gate: Gate::new(), inner: theirs::Once::new() }
    }

    /// Calls `f` if this is the first call; blocks while another is under way.
    #[track_caller]
    pub fn call_once<F: FnOnce()>(&self, f: F) {
        alone(&self.gate, || self.inner.is_completed(), || self.inner.call_once(f));
    }

    /// The same, even if an earlier call has panicked.
    #[track_caller]
    pub fn call_once_force<F: FnOnce(&OnceState)>(&self, f: F) {
        alone(&self.gate, || self.inner.is_completed(), || self.inner.call_once_force(f));
    }

    /// Whether a call has returned.
    #[track_caller]
    pub fn is_completed(&self) -> bool {
        settled(&self.gate, || self.inner.is_completed()) == Some(true)
    }
}

/// Mirrors [`std::sync::OnceLock`].
pub struct OnceLock<T> {
    gate: Gate,
    inner: theirs::OnceLock<T>,
}

impl<T> OnceLock<T> {
    /// An empty one.
    pub const fn new() -> Self {
        Self { gate: Gate::new(), inner: theirs::OnceLock::new() }
    }

    /// The value, if there is one.
    #[track_caller]
    pub fn get(&self) -> Option<&T> {
        settled(&self.gate, || self.inner.get())?
    }

    /// The value, made by `f` if there is none; blocks while another makes it.
    #[track_caller]
    pub fn get_or_init<F: FnOnce() -> T>(&self, f: F) -> &T {
        alone(&self.gate, || self.inner.get().is_some(), || self.inner.get_or_init(f))
    }

    /// Sets the value, or gives it back if there is one.
    #[track_caller]
    pub fn set(&self, value: T) -> Result<(), T> {
        alone(&self.gate, || self.inner.get().is_some(), || self.inner.set(value))
    }

    /// The value, which nobody else can reach.
    #[track_caller]
    pub fn get_mut(&mut self) -> Option<&mut T> {
        alone(&self.gate, || false, || self.inner.get_mut())
    }

    /// Takes the value out.
    #[track_caller]
    pub fn take(&mut self) -> Option<T> {
        alone(&self.gate, || false, || self.inner.take())
    }

    /// The value, if there is one.
    #[track_caller]
    pub fn into_inner(mut self) -> Option<T> {
        self.take()
    }
}

impl<T> Default for OnceLock<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T> From<T> for OnceLock<T> {
    fn from(value: T) -> Self {
        Self { gate: Gate::new(), inner: value.into() }
    }
}

impl<T: Clone> Clone for OnceLock<T> {
    fn clone(&self) -> Self {
        self.get().cloned().map_or_else(Self::new, Self::from)
    }
}

impl<T: fmt::Debug> fmt::Debug for OnceLock<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.inner.fmt(f)
    }
}

/// Mirrors [`std::sync::LazyLock`].
pub struct LazyLock<T, F = fn() -> T> {
    value: OnceLock<T>,
    make: theirs::Mutex<Option<F>>,
}

impl<T, F: FnOnce() -> T> LazyLock<T, F> {
    /// A value that `f` makes at its first use.
    pub const fn new(f: F) -> Self {
        Self { value: OnceLock::new(), make: theirs::Mutex::new(Some(f)) }
    }

    /// The value.
    #[track_caller]
    pub fn force(this: &Self) -> &T {
        this.value.get_or_init(|| {
            let make = locked(&this.make).take();
            make.expect("LazyLock instance has previously been poisoned")()
        })
    }
}

impl<T, F: FnOnce() -> T> Deref for LazyLock<T, F> {
    type Target = T;

    #[track_caller]
    fn deref(&self) -> &T {
        Self::force(self)
    }
}

impl<T: Default> Default for LazyLock<T> {
    fn default() -> Self {
        Self::new(T::default)
    }
}

impl<T: fmt::Debug, F> fmt::Debug for LazyLock<T, F> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("LazyLock").field(&self.value.inner.get()).finish()
    }
}
