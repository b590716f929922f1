//! The types that can be symbolic.

use delay_symbolic::Sort;
use std::{fmt, hash::Hash};

/// Rust's twelve integer types.
pub trait Integer: Bits + Default + Ord + Hash + fmt::Debug + fmt::Display + Send + Sync + 'static {}

/// Not exported, which seals [`Integer`].
pub trait Bits: Copy {
    const SORT: Sort;
    fn to_bits(self) -> u128;
    fn from_bits(bits: u128) -> Self;
}

/// Calls a macro with each integer type.
macro_rules! each_integer {
    ($macro:ident) => {
        each_integer!($macro: u8 u16 u32 u64 u128 usize i8 i16 i32 i64 i128 isize);
    };
    ($macro:ident: $($type:ty)*) => {
        $($macro!($type);)*
    };
}

pub(super) use each_integer;

macro_rules! integer {
    ($type:ty) => {
        impl Integer for $type {}

        #[expect(clippy::allow_attributes, reason = "the lints differ by type")]
        #[allow(
            clippy::cast_sign_loss,
            clippy::cast_possible_wrap,
            clippy::cast_lossless,
            reason = "the bits are meant"
        )]
        impl Bits for $type {
            const SORT: Sort = Sort { bits: Self::BITS, is_signed: Self::MIN != 0 };

            #[inline]
            fn to_bits(self) -> u128 {
                Self::SORT.wrap(self as u128)
            }

            #[inline]
            fn from_bits(bits: u128) -> Self {
                bits as Self
            }
        }
    };
}

each_integer!(integer);
