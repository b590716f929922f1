//! The methods of integers, on [`Sym`]. Those that return an `Option` or may panic are branches; the others are not.

use super::{Integer, Sym};
use delay_symbolic::Op;

macro_rules! variants {
    ($sign:literal, $op:ident, $overflows:ident, $wrapping:ident, $checked:ident, $saturating:ident, |$a:ident, $b:ident| $is_low:expr) => {
        #[doc = concat!("`self ", $sign, " other`, wrapping around.")]
        #[must_use]
        pub fn $wrapping(self, other: impl Into<Self>) -> Self {
            self.compute(Op::$op, other.into())
        }

        #[doc = concat!("`self ", $sign, " other`, unless that overflows.")]
        #[track_caller]
        pub fn $checked(self, other: impl Into<Self>) -> Option<Self> {
            let other = other.into();
            (!self.decide(Op::$overflows, other)).then(|| self.compute(Op::$op, other))
        }

        #[doc = concat!("`self ", $sign, " other`, or the bound that this passes.")]
        #[must_use]
        pub fn $saturating(self, other: impl Into<Self>) -> Self {
            let ($a, $b) = (self, other.into());
            let (less, than) = $is_low;
            let bound = less.select(Op::Lt, than, Self::least(), Self::greatest());
            $a.select(Op::$overflows, $b, bound, $a.compute(Op::$op, $b))
        }
    };
}

impl<T: Integer> Sym<T> {
    // The last argument is a pair whose first is the less if an overflow is downwards.
    variants!("+", Add, AddOverflows, wrapping_add, checked_add, saturating_add, |a, b| (b, Self::default()));
    variants!("-", Sub, SubOverflows, wrapping_sub, checked_sub, saturating_sub, |a, b| (a, b));
    variants!("*", Mul, MulOverflows, wrapping_mul, checked_mul, saturating_mul, |a, b| (a ^ b, Self::default()));

    fn least() -> Self {
        Self::new(T::from_bits(T::SORT.min()))
    }

    fn greatest() -> Self {
        Self::new(T::from_bits(T::SORT.max()))
    }

    /// `self / other`, unless `other` is 0 or that overflows.
    #[track_caller]
    pub fn checked_div(self, other: impl Into<Self>) -> Option<Self> {
        self.divided(Op::Div, other.into()).ok()
    }

    /// `self % other`, unless `other` is 0 or the quotient overflows.
    #[track_caller]
    pub fn checked_rem(self, other: impl Into<Self>) -> Option<Self> {
        self.divided(Op::Rem, other.into()).ok()
    }

    #[track_caller]
    pub(super) fn divided(self, op: Op, other: Self) -> Result<Self, &'static str> {
        if other.decide(Op::Eq, Self::default()) {
            Err("attempt to divide by zero")
        } else if T::SORT.is_signed && self.decide(Op::DivOverflows, other) {
            Err("attempt to divide with overflow")
        } else {
            Ok(self.compute(op, other))
        }
    }

    /// The absolute value.
    ///
    /// # Panics
    /// If that overflows.
    #[must_use]
    #[track_caller]
    pub fn abs(self) -> Self {
        Self::default() - self.min(Self::default()) + self.max(Self::default())
    }

    /// `self as U`.
    pub fn cast<U: Integer>(self) -> Sym<U> {
        self.known()
            .map_or_else(|| Sym::of(self.term().cast(U::SORT)), |bits| Sym::new(U::from_bits(T::SORT.extend(bits))))
    }

    /// `U::try_from(self).ok()`.
    #[track_caller]
    pub fn try_cast<U: Integer>(self) -> Option<Sym<U>> {
        let cast = self.cast::<U>();
        let changes_sign = T::SORT.is_signed != U::SORT.is_signed
            && (T::SORT.is_signed && self.decide(Op::Lt, Self::default())
                || U::SORT.is_signed && cast.decide(Op::Lt, Sym::default()));
        (!changes_sign && cast.cast::<T>().decide(Op::Eq, self)).then_some(cast)
    }
}
