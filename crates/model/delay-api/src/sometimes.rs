//! `sometimes!`, which checks that a condition is true in at least one execution of a test, and the items that its expansion calls.
//!
//! The build decides where an evaluation goes: to the model with the feature `controlled`, to the simulator under
//! `cargo delay test --unchanged`, and otherwise nowhere.

// Exported macros live at the root of their crate.
pub use crate::delay_sometimes as sometimes;
#[cfg(feature = "controlled")]
#[doc(hidden)]
pub use delay_core::live::{
    context::is_controlled,
    sometimes::{Line, Listed, inventory, note},
};
#[cfg(delay_sim)]
#[doc(hidden)]
pub use tokio::__delay::call;

/// Demands that a condition is true at this line in at least one execution of the test.
///
/// A pass says that a search found nothing. Use this macro to check that the search also reached the situations that you care
/// about, such as a retry or a second election. If the condition never holds, the test is `OPEN`, and its result names the
/// condition and this line. Write `sometimes!(true, "..")` to demand only that the line is reached.
///
/// The condition also guides the default search, which takes further samples from the steps at which it has become true.
/// A few lines on the way to a rare situation can therefore uncover a bug that the search would otherwise miss.
///
/// ```
/// use delay::sometimes;
/// fn on_vote(term: u64, current_term: u64) {
///     sometimes!(term < current_term, "a vote arrives after its election");
/// }
/// ```
///
/// # Which lines belong to a test
///
/// A test has to satisfy the lines that are written in its own function, and all other lines that it evaluates. A line
/// elsewhere that the test never reaches does not count, so a library can have lines that only some of its tests concern.
///
/// Lines with the same name are one condition, which holds if any of them does. So to demand that a test reaches a line in
/// other code, write `sometimes!(false, "its name")` in the test.
///
/// A closure that is passed to a `Checker` has no function of its own, and has to satisfy only the lines that it evaluates.
///
/// # Cost
///
/// The condition is evaluated only while a `#[delay_test]` or an unchanged test is explored, so it should have no side effects.
/// Without the feature `controlled` it is only type-checked, and leaves no code or data. The name is a string literal.
///
/// The macro adds no step and no state to a search, and nothing to a trace. The condition itself is ordinary code: if it takes
/// a lock, reads the clock or looks at a channel, the search explores that operation like any other.
#[macro_export]
macro_rules! delay_sometimes {
    ($condition:expr, $name:literal $(,)?) => {{
        const _: &str = $name;
        $crate::delay_sometimes_in_model!($condition, $name);
    }};
}

/// Reports to the model if it controls this thread, and otherwise tries the simulator.
#[cfg(feature = "controlled")]
#[doc(hidden)]
#[macro_export]
macro_rules! delay_sometimes_in_model {
    ($condition:expr, $name:literal) => {
        fn __delay_item() -> &'static str {
            ::core::any::type_name_of_val(&__delay_item)
        }
        static __DELAY_LINE: $crate::sometimes::Line = $crate::sometimes::Line {
            name: $name,
            place: ::core::concat!(::core::file!(), ":", ::core::line!()),
            item: __delay_item,
        };
        $crate::sometimes::inventory::submit!($crate::sometimes::Listed(&__DELAY_LINE));
        if $crate::sometimes::is_controlled() || $crate::delay_sometimes_in_simulator!(@is_explored) {
            let holds: bool = $condition;
            $crate::sometimes::note(&__DELAY_LINE, holds);
            $crate::delay_sometimes_in_simulator!(holds, $name);
        }
    };
}

#[cfg(not(feature = "controlled"))]
#[doc(hidden)]
#[macro_export]
macro_rules! delay_sometimes_in_model {
    ($condition:expr, $name:literal) => {
        if $crate::delay_sometimes_in_simulator!(@is_explored) {
            let _holds: bool = $condition;
            $crate::delay_sometimes_in_simulator!(_holds, $name);
        }
    };
}

/// The request and the static are the same as in the package `delay-testkit`, and `cargo-delay` knows both.
#[cfg(delay_sim)]
#[doc(hidden)]
#[macro_export]
macro_rules! delay_sometimes_in_simulator {
    (@is_explored) => {
        $crate::sometimes::call("is explored", "")
    };
    ($holds:ident, $name:literal) => {{
        const TEXT: &str = ::core::concat!(::core::file!(), ":", ::core::line!(), ": ", $name);
        #[used]
        static DELAY_SOMETIMES: [u8; TEXT.len()] = *TEXT.as_bytes().first_chunk().unwrap();
        $crate::sometimes::call(if $holds { "condition holds" } else { "condition is false" }, TEXT);
    }};
}

#[cfg(not(delay_sim))]
#[doc(hidden)]
#[macro_export]
macro_rules! delay_sometimes_in_simulator {
    (@is_explored) => {
        false
    };
    ($holds:ident, $name:literal) => {};
}
