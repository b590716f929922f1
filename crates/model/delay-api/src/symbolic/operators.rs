//! The operators of [`Sym`], which panic as those of integers do in a debug build.

use super::{Integer, Sym, integer::each_integer};
use delay_symbolic::Op;
use std::{
    collections::VecDeque,
    iter::Sum,
    ops::{
        Add, AddAssign, BitAnd, BitAndAssign, BitOr, BitOrAssign, BitXor, BitXorAssign, Div, DivAssign, Index,
        IndexMut, Mul, MulAssign, Neg, Not, Rem, RemAssign, Shl, ShlAssign, Shr, ShrAssign, Sub, SubAssign,
    },
};

/// The search tries so many places of a collection at most.
const PLACES_MAX: usize = 256;

macro_rules! operator {
    ($trait:ident $method:ident, $assign:ident $assign_method:ident, $right:ty, |$a:ident, $b:ident| $result:expr) => {
        impl<T: Integer, R: Into<Sym<$right>>> $trait<R> for Sym<T> {
            type Output = Self;

            #[inline]
            #[track_caller]
            fn $method(self, other: R) -> Self {
                let ($a, $b): (Self, Sym<$right>) = (self, other.into());
                $result
            }
        }

        impl<T: Integer, R: Into<Sym<$right>>> $assign<R> for Sym<T> {
            #[inline]
            #[track_caller]
            fn $assign_method(&mut self, other: R) {
                *self = $trait::$method(*self, other);
            }
        }
    };
}

operator!(Add add, AddAssign add_assign, T, |a, b| a.checked_add(b).expect("attempt to add with overflow"));
operator!(Sub sub, SubAssign sub_assign, T, |a, b| a.checked_sub(b).expect("attempt to subtract with overflow"));
operator!(Mul mul, MulAssign mul_assign, T, |a, b| a.checked_mul(b).expect("attempt to multiply with overflow"));
operator!(Div div, DivAssign div_assign, T, |a, b| or_panic(a.divided(Op::Div, b)));
operator!(Rem rem, RemAssign rem_assign, T, |a, b| or_panic(a.divided(Op::Rem, b)));
operator!(BitAnd bitand, BitAndAssign bitand_assign, T, |a, b| a.compute(Op::And, b));
operator!(BitOr bitor, BitOrAssign bitor_assign, T, |a, b| a.compute(Op::Or, b));
operator!(BitXor bitxor, BitXorAssign bitxor_assign, T, |a, b| a.compute(Op::Xor, b));
operator!(Shl shl, ShlAssign shl_assign, u32, |a, b| shifted(a, Op::Shl, b));
operator!(Shr shr, ShrAssign shr_assign, u32, |a, b| shifted(a, Op::Shr, b));

#[track_caller]
fn or_panic<T>(result: Result<T, &'static str>) -> T {
    match result {
        Ok(value) => value,
        Err(message) => panic!("{message}"),
    }
}

#[track_caller]
fn shifted<T: Integer>(value: Sym<T>, op: Op, distance: Sym<u32>) -> Sym<T> {
    assert!(distance.decide(Op::Lt, T::SORT.bits.into()), "attempt to shift with overflow");
    value.compute(op, distance.cast())
}

macro_rules! plain_on_the_left {
    ($type:ty) => {
        plain_on_the_left!($type: Add add, Sub sub, Mul mul, Div div, Rem rem, BitAnd bitand, BitOr bitor, BitXor bitxor);
    };
    ($type:ty: $($trait:ident $method:ident),*) => {$(
        impl $trait<Sym<$type>> for $type {
            type Output = Sym<$type>;

            #[inline]
            #[track_caller]
            fn $method(self, other: Sym<$type>) -> Sym<$type> {
                $trait::$method(Sym::new(self), other)
            }
        }
    )*};
}

each_integer!(plain_on_the_left);

impl<T: Integer> From<&Self> for Sym<T> {
    fn from(value: &Self) -> Self {
        *value
    }
}

impl<T: Integer + Neg> Neg for Sym<T> {
    type Output = Self;

    #[track_caller]
    fn neg(self) -> Self {
        Self::default().checked_sub(self).expect("attempt to negate with overflow")
    }
}

impl<T: Integer> Not for Sym<T> {
    type Output = Self;

    fn not(self) -> Self {
        self.compute(Op::Xor, Self::new(T::from_bits(u128::MAX)))
    }
}

impl<T: Integer, R: Into<Self>> Sum<R> for Sym<T> {
    #[track_caller]
    fn sum<I: Iterator<Item = R>>(values: I) -> Self {
        let mut sum = Self::default();
        for value in values {
            sum += value;
        }
        sum
    }
}

#[track_caller]
fn place(index: Sym<usize>, length: usize) -> usize {
    assert!(index.decide(Op::Lt, length.into()), "index out of bounds: the len is {length} but the index is {index:?}");
    index.one_of(PLACES_MAX)
}

macro_rules! indexed {
    ($($collection:ty),*) => {$(
        impl<T> Index<Sym<usize>> for $collection {
            type Output = T;

            #[track_caller]
            fn index(&self, index: Sym<usize>) -> &T {
                &self[place(index, self.len())]
            }
        }

        impl<T> IndexMut<Sym<usize>> for $collection {
            #[track_caller]
            fn index_mut(&mut self, index: Sym<usize>) -> &mut T {
                let place = place(index, self.len());
                &mut self[place]
            }
        }
    )*};
}

indexed!([T], Vec<T>, VecDeque<T>);
