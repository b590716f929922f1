//! The variants of a program, and their rows.

use std::time::Duration;

/// By how much a variant changes a period.
const FACTOR: u32 = 5;

/// A change of a program that does not change its bug.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Variant {
    Written,
    /// The periods of the background timers are shorter.
    Faster,
    /// The periods of the background timers are longer.
    Slower,
    /// The tasks and nodes are started in the opposite order.
    Reversed,
}

impl Variant {
    pub(super) fn period(self, written: Duration) -> Duration {
        match self {
            Self::Written | Self::Reversed => written,
            Self::Faster => written / FACTOR,
            Self::Slower => written * FACTOR,
        }
    }

    /// The items in the order in which they are to be started.
    pub(super) fn order<T>(self, written: impl IntoIterator<Item = T>) -> Vec<T> {
        let mut items: Vec<T> = written.into_iter().collect();
        if self == Self::Reversed {
            items.reverse();
        }
        items
    }

    /// Starts two things of different kinds, in the order of this variant.
    pub(super) fn both<A, B>(self, first: impl FnOnce() -> A, second: impl FnOnce() -> B) -> (A, B) {
        if self == Self::Reversed {
            let second = second();
            (first(), second)
        } else {
            (first(), second())
        }
    }
}

/// A row for the program as it is written, and one for each of the named variants, or for each that there is.
macro_rules! variants {
    ($family:ident, $name:literal, $environment:expr, |$version:ident, $variant:ident| $scenario:expr) => {
        variants!($family, $name, $environment, [Faster, Slower, Reversed], |$version, $variant| $scenario)
    };
    (
        $family:ident, $name:literal, $environment:expr, [$($kind:ident),+],
        |$version:ident, $variant:ident| $scenario:expr
    ) => {
        variants!(@rows $family, $name, $environment, [Written, $($kind),+], |$version, $variant| $scenario)
    };
    (
        @rows $family:ident, $name:literal, $environment:expr, [$($kind:ident),+],
        |$version:ident, $variant:ident| $scenario:expr
    ) => {
        vec![$(Row {
            family: Family::$family,
            mutation: match Variant::$kind {
                Variant::Written => $name,
                Variant::Faster => concat!($name, ", faster timers"),
                Variant::Slower => concat!($name, ", slower timers"),
                Variant::Reversed => concat!($name, ", reversed"),
            },
            environment: $environment,
            body: |$version| {
                let $variant = Variant::$kind;
                Box::pin(async move { $scenario })
            },
        }),+]
    };
}
pub(super) use variants;

#[cfg(test)]
mod tests {
    use super::Variant;
    use std::{cell::Cell, time::Duration};

    #[test]
    fn a_variant_changes_either_the_period_or_the_order() {
        let of = |variant: Variant| {
            let count = Cell::new(0);
            let next = || count.replace(count.get() + 1);
            (variant.period(Duration::from_millis(100)).as_millis(), variant.order(0..3), variant.both(next, next))
        };
        assert_eq!(of(Variant::Written), (100, vec![0, 1, 2], (0, 1)));
        assert_eq!(of(Variant::Faster), (20, vec![0, 1, 2], (0, 1)));
        assert_eq!(of(Variant::Slower), (500, vec![0, 1, 2], (0, 1)));
        assert_eq!(of(Variant::Reversed), (100, vec![2, 1, 0], (1, 0)));
    }
}
