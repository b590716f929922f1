//! The operations on integers. A value is its bits in a `u128`, with zeros above them.

/// An integer type. A condition is an unsigned integer of one bit.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Sort {
    /// A power of two, up to 128.
    pub bits: u32,
    /// Two's complement.
    pub is_signed: bool,
}

impl Sort {
    /// That of conditions.
    pub const BOOL: Self = Self { bits: 1, is_signed: false };

    /// Drops the bits that do not fit.
    #[inline]
    pub const fn wrap(self, value: u128) -> u128 {
        value & u128::MAX >> (128 - self.bits)
    }

    /// The value with its sign in the upper bits.
    #[inline]
    pub const fn extend(self, value: u128) -> u128 {
        if self.is_negative(value) { value | !self.wrap(u128::MAX) } else { value }
    }

    #[inline]
    pub(crate) const fn is_negative(self, value: u128) -> bool {
        self.is_signed && value >> (self.bits - 1) == 1
    }

    /// The least value.
    #[inline]
    pub const fn min(self) -> u128 {
        if self.is_signed { 1 << (self.bits - 1) } else { 0 }
    }

    /// The greatest value.
    #[inline]
    pub const fn max(self) -> u128 {
        self.wrap(!self.min())
    }

    #[inline]
    const fn negated_if(self, is_negated: bool, value: u128) -> u128 {
        if is_negated { self.wrap(value.wrapping_neg()) } else { value }
    }
}

/// An operation on two values of one sort. All are total, as in SMT-LIB: callers check for overflow and zero first.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Op {
    Add,
    Sub,
    Mul,
    Div,
    Rem,
    And,
    Or,
    Xor,
    /// Shifts take their distance modulo the width.
    Shl,
    Shr,
    Eq,
    Lt,
    AddOverflows,
    SubOverflows,
    MulOverflows,
    DivOverflows,
}

impl Op {
    /// Whether its result is a condition.
    #[inline]
    pub const fn is_test(self) -> bool {
        self as u8 >= Self::Eq as u8
    }

    /// The result for two known values.
    #[inline]
    pub fn apply(self, sort: Sort, a: u128, b: u128) -> u128 {
        let (a_is_negative, b_is_negative) = (sort.is_negative(a), sort.is_negative(b));
        let (x, y) = (sort.negated_if(a_is_negative, a), sort.negated_if(b_is_negative, b));
        let distance = b as u32 % sort.bits;
        let overflows = |signed: fn(i128, i128) -> Option<i128>, unsigned: fn(u128, u128) -> Option<u128>| {
            let exact = if sort.is_signed {
                signed(sort.extend(a).cast_signed(), sort.extend(b).cast_signed()).map(i128::cast_unsigned)
            } else {
                unsigned(a, b)
            };
            exact.is_none_or(|exact| sort.extend(sort.wrap(exact)) != exact).into()
        };
        sort.wrap(match self {
            Self::Add => a.wrapping_add(b),
            Self::Sub => a.wrapping_sub(b),
            Self::Mul => a.wrapping_mul(b),
            Self::Div => sort.negated_if(a_is_negative != b_is_negative, x.checked_div(y).unwrap_or(u128::MAX)),
            Self::Rem => sort.negated_if(a_is_negative, x.checked_rem(y).unwrap_or(x)),
            Self::And => a & b,
            Self::Or => a | b,
            Self::Xor => a ^ b,
            Self::Shl => a << distance,
            Self::Shr if a_is_negative => !(!sort.extend(a) >> distance),
            Self::Shr => a >> distance,
            Self::Eq => (a == b).into(),
            Self::Lt => (a ^ sort.min() < b ^ sort.min()).into(),
            Self::AddOverflows => overflows(i128::checked_add, u128::checked_add),
            Self::SubOverflows => overflows(i128::checked_sub, u128::checked_sub),
            Self::MulOverflows => overflows(i128::checked_mul, u128::checked_mul),
            Self::DivOverflows => (sort.is_signed && a == sort.min() && b == sort.wrap(u128::MAX)).into(),
        })
    }
}
