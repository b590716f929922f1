//! Mirrors [`std::sync::atomic`]. Under test each ordering is `SeqCst`, and a weak exchange fails only for a reason.

use crate::std::gate::{self, Gate, Usage};
use delay_formats::{event::Verb, hash::Fingerprint};
pub use std::sync::atomic::{Ordering, compiler_fence, fence};
use std::{fmt, sync::atomic as theirs};

/// One op on an atomic whose value `peek` tells. `number` has none for an address, which differs between executions.
#[track_caller]
fn access<V: Copy + PartialEq, R>(
    gate: &Gate,
    usage: Usage,
    peek: impl Fn() -> V,
    number: fn(V) -> Option<i128>,
    op: impl FnOnce() -> R,
) -> R {
    let Some(visit) = gate.visit("atomic", usage) else { return op() };
    let (before, result, after) = (peek(), op(), peek());
    let is_changed = usage == Usage::Write || before != after;
    let (Some(before), Some(after)) = (number(before), number(after)) else {
        if is_changed {
            visit.wrote();
        }
        visit.record(if is_changed { Verb::WritesUnseen } else { Verb::Reads });
        return result;
    };
    let bits = |number: i128| number.cast_unsigned() as u64;
    if usage != Usage::Write {
        gate::see_number(bits(before));
    }
    if is_changed {
        visit.set_version(|_| Fingerprint::of(delay_formats::hash::Domain::Version).with(bits(after)));
        visit.record_with(|| Verb::Overwrites.with(after.to_string()).with_peer(before.to_string()));
    } else {
        visit.record_with(|| Verb::ReadsValue.with(before.to_string()));
    }
    result
}

macro_rules! ops {
    ($($usage:ident $method:ident($($argument:ident: $type:ty),*) $(-> $result:ty)?;)*) => {$(
        /// As std's: one op.
        #[track_caller]
        pub fn $method(&self, $($argument: $type),*) $(-> $result)? {
            let peek = || self.inner.load(Ordering::SeqCst);
            access(&self.gate, Usage::$usage, peek, Self::NUMBER, || self.inner.$method($($argument),*))
        }
    )*};
}

macro_rules! atomic {
    ($name:ident $(<$of:ident>)?, $value:ty, $number:expr, $($fetch:ident)*) => {
        #[doc = concat!("Mirrors [`std::sync::atomic::", stringify!($name), "`].")]
        pub struct $name $(<$of>)? {
            gate: Gate,
            inner: theirs::$name $(<$of>)?,
        }

        impl $(<$of>)? $name $(<$of>)? {
            const NUMBER: fn($value) -> Option<i128> = $number;

            /// An atomic with this value.
            pub const fn new(value: $value) -> Self {
                Self { gate: Gate::new(), inner: theirs::$name::new(value) }
            }

            /// The value, which nobody else can reach.
            #[track_caller]
            pub fn get_mut(&mut self) -> &mut $value {
                if let Some(visit) = self.gate.visit("atomic", Usage::Try) {
                    visit.wrote();
                }
                self.inner.get_mut()
            }

            /// The value.
            #[track_caller]
            pub fn into_inner(self) -> $value {
                self.load(Ordering::Relaxed)
            }

            ops! {
                Read load(order: Ordering) -> $value;
                Write store(value: $value, order: Ordering);
                Try swap(value: $value, order: Ordering) -> $value;
                Try compare_exchange(current: $value, new: $value, success: Ordering, failure: Ordering) -> Result<$value, $value>;
                $(Try $fetch(value: $value, order: Ordering) -> $value;)*
            }

            /// The same as [`Self::compare_exchange`].
            #[track_caller]
            pub fn compare_exchange_weak(
                &self,
                current: $value,
                new: $value,
                success: Ordering,
                failure: Ordering,
            ) -> Result<$value, $value> {
                self.compare_exchange(current, new, success, failure)
            }

            /// As std's: a load, then exchanges until one succeeds.
            #[track_caller]
            pub fn try_update<F>(&self, set: Ordering, fetch: Ordering, mut f: F) -> Result<$value, $value>
            where
                F: FnMut($value) -> Option<$value>,
            {
                let mut seen = self.load(fetch);
                while let Some(new) = f(seen) {
                    match self.compare_exchange(seen, new, set, fetch) {
                        Ok(old) => return Ok(old),
                        Err(other) => seen = other,
                    }
                }
                Err(seen)
            }

            /// The older name of [`Self::try_update`].
            #[track_caller]
            pub fn fetch_update<F>(&self, set: Ordering, fetch: Ordering, f: F) -> Result<$value, $value>
            where
                F: FnMut($value) -> Option<$value>,
            {
                self.try_update(set, fetch, f)
            }

            /// As [`Self::try_update`], with a function that always gives a new value.
            #[track_caller]
            pub fn update(&self, set: Ordering, fetch: Ordering, mut f: impl FnMut($value) -> $value) -> $value {
                let (Ok(old) | Err(old)) = self.try_update(set, fetch, |seen| Some(f(seen)));
                old
            }
        }

        impl $(<$of>)? Default for $name $(<$of>)? {
            fn default() -> Self {
                Self::new(Default::default())
            }
        }

        impl $(<$of>)? From<$value> for $name $(<$of>)? {
            fn from(value: $value) -> Self {
                Self::new(value)
            }
        }

        // No op: values are also shown for traces, which must not change an execution.
        impl $(<$of>)? fmt::Debug for $name $(<$of>)? {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                self.inner.fmt(f)
            }
        }
    };
}

macro_rules! integers {
    ($($name:ident $value:ty),*) => {$(
        atomic!($name, $value, |value| i128::try_from(value).ok(),
            fetch_add fetch_sub fetch_and fetch_nand fetch_or fetch_xor fetch_max fetch_min);
    )*};
}

integers!(AtomicU8 u8, AtomicU16 u16, AtomicU32 u32, AtomicU64 u64, AtomicUsize usize);
integers!(AtomicI8 i8, AtomicI16 i16, AtomicI32 i32, AtomicI64 i64, AtomicIsize isize);
atomic!(AtomicBool, bool, |value| Some(value.into()), fetch_and fetch_nand fetch_or fetch_xor);
atomic!(AtomicPtr<T>, *mut T, |_| None,);

impl AtomicBool {
    ops! { Try fetch_not(order: Ordering) -> bool; }
}
