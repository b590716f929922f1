//! The symbolic integer: comparing it, showing it, and making a plain one of it.

use super::{Integer, controlled, integer::each_integer};
use delay_formats::{hash::PrintHasher, shape::Shape, site::Site};
use delay_symbolic::{Op, Term};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use std::{
    cmp::Ordering,
    fmt,
    hash::{Hash, Hasher},
};

/// An integer that may depend on [inputs](super::input). It has the operators of `T`, with either on each side.
///
/// Arithmetic panics on overflow in every profile, also outside a test. To deploy plain integers, use a type alias that
/// depends on `cfg(test)`. Because integers can be compared with a `Sym`, `a == b.into()` may need a type annotation.
///
/// | to do this | write |
/// |---|---|
/// | convert a number | `Sym::new(5)`, `5.into()` |
/// | compute without a branch | `wrapping_add`, `saturating_sub`, `min`, `max`, bit operators |
/// | `as u32`, `u32::try_from` | `cast::<u32>()`, `try_cast::<u32>()` |
/// | `match` on it | guards, as in `n if n == 0 => ..` |
/// | get a plain integer | [`Sym::get`], which may lose values |
///
/// # Values that the search leaves out
///
/// In the following cases the test is `OPEN`, and the result names the line:
///
/// - The value becomes a plain integer, through [`Sym::get`], `Display`, `Debug`, serde, a `HashMap` key or
///   `let n: u64 = input("n")`. The search still tries all values of an 8-bit type, and 16 values of a wider one, at
///   its extremes and near zero. Keep the `Sym`, use a `BTreeMap`, or `assume` a small range first. Hashing for
///   `delay`'s own states loses no values.
/// - The value indexes more than 256 elements. The search tries 256 positions, so `assume` a range.
/// - The solver gives up, as on products of wide inputs or long sums. The search then tries only the outcome for the
///   current values. Use narrower types, or the feature `z3`, which runs the program `z3` from your `PATH`.
/// - The comparison is in a destructor of a panicking or aborted task, in a poll with a pending `choose` or `flip`, or
///   next to a contended std lock. Here too the search tries only the outcome for the current values.
/// - One `assume` or invariant has more than 4,096 paths. The search tries the first 4,096, so use several `assume`s.
///
/// # Other limits
///
/// The abstraction of a conformance test cannot announce a `Sym` that depends on an input. `KeyValue` checks keys that
/// differ only in their `Sym`s together, which is slow for long histories. Each distinct expression stays in memory
/// until the process ends.
#[derive(Clone, Copy)]
pub struct Sym<T>(Value<T>);

#[derive(Clone, Copy)]
enum Value<T> {
    Known(T),
    /// Never a constant.
    Open(Term),
}

impl<T: Integer> Sym<T> {
    /// A known value.
    pub const fn new(value: T) -> Self {
        Self(Value::Known(value))
    }

    /// A plain value. The search tries up to 256 of an 8-bit type, and up to 16 of a wider one: its extremes and those nearest to
    /// zero. If it can have more, the test is inconclusive.
    #[track_caller]
    pub fn get(self) -> T {
        self.one_of(if T::SORT.bits == 8 { 256 } else { 16 })
    }

    #[track_caller]
    pub(super) fn one_of(self, most: usize) -> T {
        match self.0 {
            Value::Known(value) => value,
            Value::Open(term) => T::from_bits(controlled::value(term, most, Site::caller())),
        }
    }

    pub(super) fn of(term: Term) -> Self {
        Self(term.as_constant().map_or(Value::Open(term), |bits| Value::Known(T::from_bits(bits))))
    }

    #[inline]
    pub(super) fn known(self) -> Option<u128> {
        if let Value::Known(value) = self.0 { Some(value.to_bits()) } else { None }
    }

    pub(super) fn term(self) -> Term {
        match self.0 {
            Value::Known(value) => Term::constant(T::SORT, value.to_bits()),
            Value::Open(term) => term,
        }
    }

    /// `self op other`, wrapping.
    #[inline]
    pub(super) fn compute(self, op: Op, other: Self) -> Self {
        match self.known().zip(other.known()) {
            Some((a, b)) => Self::new(T::from_bits(op.apply(T::SORT, a, b))),
            None => Self::of(self.term().binary(op, other.term())),
        }
    }

    /// `if self op other { then } else { otherwise }`, without a branch for the search.
    #[inline]
    pub(super) fn select(self, op: Op, other: Self, then: Self, otherwise: Self) -> Self {
        match self.known().zip(other.known()) {
            Some((a, b)) if op.apply(T::SORT, a, b) == 1 => then,
            Some(_) => otherwise,
            None => Self::of(self.term().binary(op, other.term()).select(then.term(), otherwise.term())),
        }
    }

    /// Decides `self op other`.
    #[inline]
    #[track_caller]
    pub(super) fn decide(self, op: Op, other: Self) -> bool {
        match self.known().zip(other.known()) {
            Some((a, b)) => op.apply(T::SORT, a, b) == 1,
            None => controlled::decide(self.term().binary(op, other.term()), Site::caller()),
        }
    }

    /// Notes the outcome of a comparison that the program wrote.
    #[inline]
    #[track_caller]
    fn branch(self, other: Self, outcome: bool) -> bool {
        controlled::branch(Site::caller(), outcome, self.known().is_none() || other.known().is_none());
        outcome
    }
}

impl<T: Integer> From<T> for Sym<T> {
    fn from(value: T) -> Self {
        Self::new(value)
    }
}

impl<T: Integer> Default for Sym<T> {
    fn default() -> Self {
        Self::new(T::default())
    }
}

/// Comparisons of two things of which at least one is a `Sym`.
macro_rules! comparisons {
    ($(#[$lint:meta])? [$($generics:tt)*] $type:ty: $left:ty, $right:ty) => {
        #[expect(clippy::partialeq_ne_impl, reason = "a branch is noted as it was written")]
        impl<$($generics)*> PartialEq<$right> for $left {
            comparisons!(@ $type, $right, eq, |a, b| a.decide(Op::Eq, b));
            comparisons!(@ $type, $right, ne, |a, b| !a.decide(Op::Eq, b));
        }

        $(#[$lint])?
        impl<$($generics)*> PartialOrd<$right> for $left {
            #[track_caller]
            fn partial_cmp(&self, other: &$right) -> Option<Ordering> {
                Some(Sym::<$type>::from(*self).cmp(&Sym::from(*other)))
            }

            comparisons!(@ $type, $right, lt, |a, b| a.decide(Op::Lt, b));
            comparisons!(@ $type, $right, gt, |a, b| b.decide(Op::Lt, a));
            comparisons!(@ $type, $right, le, |a, b| !b.decide(Op::Lt, a));
            comparisons!(@ $type, $right, ge, |a, b| !a.decide(Op::Lt, b));
        }
    };
    (@ $type:ty, $right:ty, $method:ident, |$a:ident, $b:ident| $outcome:expr) => {
        #[inline]
        #[track_caller]
        fn $method(&self, other: &$right) -> bool {
            let ($a, $b) = (Sym::<$type>::from(*self), Sym::<$type>::from(*other));
            $a.branch($b, $outcome)
        }
    };
}

macro_rules! plain_on_the_left {
    ($type:ty) => {
        comparisons!([] $type: $type, Sym<$type>);
    };
}

comparisons!(#[expect(clippy::non_canonical_partial_ord_impl, reason = "it is `cmp`, behind conversions")] [T: Integer] T: Sym<T>, Sym<T>);
comparisons!([T: Integer] T: Sym<T>, T);
each_integer!(plain_on_the_left);

impl<T: Integer> Eq for Sym<T> {}

impl<T: Integer> Ord for Sym<T> {
    #[track_caller]
    fn cmp(&self, other: &Self) -> Ordering {
        match () {
            () if self.decide(Op::Lt, *other) => Ordering::Less,
            () if other.decide(Op::Lt, *self) => Ordering::Greater,
            () => Ordering::Equal,
        }
    }

    fn max(self, other: Self) -> Self {
        self.select(Op::Lt, other, other, self)
    }

    fn min(self, other: Self) -> Self {
        self.select(Op::Lt, other, self, other)
    }
}

impl<T: Integer> Hash for Sym<T> {
    /// States differ if their expressions do. For any other hasher equal values must hash alike, whatever their expressions.
    #[track_caller]
    fn hash<H: Hasher>(&self, state: &mut H) {
        match self.0 {
            _ if Shape::skips(state, self.known().is_none()) => {}
            _ if !PrintHasher::is(state) => self.get().hash(state),
            Value::Known(value) => (false, value).hash(state),
            Value::Open(term) => (true, term).hash(state),
        }
    }
}

impl<T: Integer> fmt::Debug for Sym<T> {
    /// Writes the value, as `Display` does: the program may compare such texts. Only `delay`'s own output shows the expression.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0 {
            Value::Known(value) => fmt::Debug::fmt(&value, f),
            Value::Open(term) if controlled::is_for_state() => write!(f, "<{:x}>", term.print()),
            Value::Open(term) => match controlled::shown(term) {
                Some(bits) => fmt::Debug::fmt(&T::from_bits(bits), f),
                None if controlled::is_for_trace() => term.fmt(f),
                None => fmt::Debug::fmt(&self.get(), f),
            },
        }
    }
}

impl<T: Integer> fmt::Display for Sym<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(&self.get(), f)
    }
}

impl<T: Integer + Serialize> Serialize for Sym<T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.get().serialize(serializer)
    }
}

impl<'de, T: Integer + Deserialize<'de>> Deserialize<'de> for Sym<T> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        T::deserialize(deserializer).map(Self::new)
    }
}
