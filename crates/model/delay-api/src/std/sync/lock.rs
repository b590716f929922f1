//! `Mutex` and `RwLock`: std's own behind a gate (`std/gate.rs`), so that under test they are free whenever they are asked for.

use crate::std::gate::{Gate, OnDrop, Until, Usage, Visit, surely, within};
use delay_core::world::op::GateOp;
use delay_formats::{event::Verb, site::Site};
use std::{
    fmt,
    ops::{Deref, DerefMut},
    sync::{self as theirs, LockResult, PoisonError, TryLockError, TryLockResult},
    thread,
};

/// The word of a lock: one bit for the writer, a count of readers, a count of writers that wait.
pub(super) const WRITER: u32 = 1;
const READER: u32 = 2;
const WAITER: u32 = 1 << 20;
const FREE: Until = Until::Clear(WAITER - 1);
/// A writer that waits keeps new readers out, as on Linux: reading twice can deadlock.
const READABLE: Until = Until::Clear(WRITER | !(WAITER - 1));

pub(super) fn take(visit: &Visit, share: u32) {
    visit.set_word(|word| word + share);
    visit.change(GateOp::Hold(true));
    visit.read();
    visit.record(if share == WRITER { Verb::Locks } else { Verb::LocksForReading });
}

pub(super) fn give(visit: &Visit, share: u32) {
    if share == WRITER {
        visit.wrote();
    }
    visit.set_word(|word| word.saturating_sub(share));
    visit.change(GateOp::Hold(false));
    visit.record(Verb::Unlocks);
}

pub(super) fn map<A, B>(result: LockResult<A>, f: impl FnOnce(A) -> B) -> LockResult<B> {
    match result {
        Ok(guard) => Ok(f(guard)),
        Err(poisoned) => Err(PoisonError::new(f(poisoned.into_inner()))),
    }
}

fn map_tried<A, B>(result: TryLockResult<A>, f: impl FnOnce(A) -> B) -> TryLockResult<B> {
    match result {
        Ok(guard) => Ok(f(guard)),
        Err(TryLockError::Poisoned(poisoned)) => Ok(map(Err(poisoned), f)?),
        Err(TryLockError::WouldBlock) => Err(TryLockError::WouldBlock),
    }
}

macro_rules! lock {
    ($name:ident, $word:literal) => {
        #[doc = concat!("Mirrors [`std::sync::", stringify!($name), "`]. It is not fair: any of those who want it may be next.")]
        #[derive(Default)]
        pub struct $name<T: ?Sized> {
            gate: Gate,
            inner: theirs::$name<T>,
        }

        impl<T> $name<T> {
            /// A lock that is free.
            pub const fn new(value: T) -> Self {
                Self { gate: Gate::new(), inner: theirs::$name::new(value) }
            }

            /// The value.
            #[track_caller]
            pub fn into_inner(self) -> LockResult<T> {
                self.visit(Usage::Read);
                self.inner.into_inner()
            }
        }

        impl<T: ?Sized> $name<T> {
            #[track_caller]
            fn visit(&self, usage: Usage) -> Option<Visit> {
                self.gate.visit($word, usage)
            }

            /// The value, which nobody else can reach.
            #[track_caller]
            pub fn get_mut(&mut self) -> LockResult<&mut T> {
                self.visit(Usage::Try).inspect(Visit::wrote);
                self.inner.get_mut()
            }

            /// Whether a holder has panicked.
            #[track_caller]
            pub fn is_poisoned(&self) -> bool {
                let _visit = self.visit(Usage::Read);
                self.inner.is_poisoned()
            }

            /// Forgets that a holder has panicked.
            #[track_caller]
            pub fn clear_poison(&self) {
                let _visit = self.visit(Usage::Write).inspect(Visit::wrote);
                self.inner.clear_poison();
            }
        }

        impl<T> From<T> for $name<T> {
            fn from(value: T) -> Self {
                Self::new(value)
            }
        }

        impl<T: ?Sized + fmt::Debug> fmt::Debug for $name<T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.inner.fmt(f)
            }
        }
    };
}

macro_rules! guard {
    ($name:ident, $lock:ident, $share:ident, $until:ident, $wait:ident, $take:ident, $try:ident) => {
        #[doc = concat!("Mirrors [`std::sync::", stringify!($name), "`].")]
        #[must_use = "the lock is held as long as this"]
        pub struct $name<'a, T: ?Sized> {
            pub(super) lock: &'a $lock<T>,
            /// None only while it is given up.
            pub(super) inner: Option<theirs::$name<'a, T>>,
            site: Site,
        }

        impl<T: ?Sized> $lock<T> {
            /// Blocks until it has the lock.
            #[track_caller]
            pub fn $take(&self) -> LockResult<$name<'_, T>> {
                let (site, visit) = (Site::caller(), self.visit(Usage::Take));
                if let Some(visit) = &visit {
                    $wait(visit, $until);
                    take(visit, $share);
                }
                let guard = map(self.inner.$take(), |inner| $name { lock: self, inner: Some(inner), site });
                // A crash may unwind from the end of the op, and has to drop the guard then.
                drop(visit);
                guard
            }

            /// Takes the lock if that needs no waiting.
            #[track_caller]
            pub fn $try(&self) -> TryLockResult<$name<'_, T>> {
                let (site, visit) = (Site::caller(), self.visit(Usage::Try));
                if let Some(visit) = &visit {
                    if !visit.is($until) {
                        visit.record(Verb::FailsToLock);
                        return Err(TryLockError::WouldBlock);
                    }
                    take(visit, $share);
                }
                let guard = map_tried(self.inner.$try(), |inner| $name { lock: self, inner: Some(inner), site });
                drop(visit);
                guard
            }
        }

        impl<T: ?Sized> Drop for $name<'_, T> {
            fn drop(&mut self) {
                let (lock, site) = (self.lock, self.site);
                unlock(&lock.gate, site, $share, self.inner.take(), || lock.inner.clear_poison());
            }
        }

        impl<T: ?Sized> Deref for $name<'_, T> {
            type Target = T;

            fn deref(&self) -> &T {
                self.inner.as_ref().unwrap_or_else(|| crate::bug!("a guard without its lock"))
            }
        }

        impl<T: ?Sized + fmt::Debug> fmt::Debug for $name<'_, T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                (**self).fmt(f)
            }
        }

        impl<T: ?Sized + fmt::Display> fmt::Display for $name<'_, T> {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                (**self).fmt(f)
            }
        }
    };
}

fn unlock<G>(gate: &Gate, site: Site, share: u32, guard: Option<G>, clear_poison: impl Fn()) {
    let Some(guard) = guard else { return };
    surely(gate, site, |visit| {
        drop(guard);
        let Some(visit) = visit else { return };
        // An unwind by the engine is no panic of the program.
        if thread::panicking() && within(|context| !context.threads.unwinding.is_empty()) {
            clear_poison();
        }
        give(visit, share);
    });
}

fn wait(visit: &Visit, until: Until) {
    visit.wait(until, None);
}

fn wait_before_readers(visit: &Visit, until: Until) {
    // That it waits shows to readers, so it matters whether an unlock has come before.
    visit.also(Usage::Write);
    visit.set_word(|word| word + WAITER);
    let _waiter = OnDrop(|| visit.set_word(|word| word - WAITER));
    visit.wait(until, None);
}

lock!(Mutex, "mutex");
lock!(RwLock, "rwlock");
guard!(MutexGuard, Mutex, WRITER, FREE, wait, lock, try_lock);
guard!(RwLockReadGuard, RwLock, READER, READABLE, wait, read, try_read);
guard!(RwLockWriteGuard, RwLock, WRITER, FREE, wait_before_readers, write, try_write);

impl<T: ?Sized> DerefMut for MutexGuard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        self.inner.as_mut().unwrap_or_else(|| crate::bug!("a guard without its lock"))
    }
}

impl<T: ?Sized> DerefMut for RwLockWriteGuard<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        self.inner.as_mut().unwrap_or_else(|| crate::bug!("a guard without its lock"))
    }
}
