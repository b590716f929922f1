//! `sometimes!` for tests that the simulator explores.

/// Demands that a condition is true at this line in at least one schedule of the test.
///
/// If the condition never holds, `cargo delay test` reports the test as `OPEN`, and names the condition and this line. Once it
/// has held, the search tries further delays from that step on. Write `sometimes!(true, "..")` to demand only that the line is reached.
///
/// ```
/// fn on_reply(attempt: u32) {
///     delay_testkit::sometimes!(attempt > 1, "a retry succeeds");
/// }
/// ```
///
/// A test has to satisfy the lines that are written in its own function, and all other lines that it evaluates. Lines with the
/// same name are one condition, which holds if any of them does. So to demand that a test reaches a line in other code, write
/// `sometimes!(false, "its name")` in the test.
///
/// In every other build, including that of `cargo test`, the condition is only type-checked, and leaves no code or data. So it
/// should have no side effects. If it takes a lock or reads an atomic, the search explores that operation like any other.
///
/// In code that a `#[delay_test]` runs too, use `delay::sometimes!`, which works for both kinds of tests.
#[macro_export]
macro_rules! sometimes {
    ($condition:expr, $name:literal $(,)?) => {{
        const _: &str = $name;
        $crate::__evaluate_condition!($condition, $name)
    }};
}

/// `cargo-delay` finds the static by its name, and so knows of lines that are never reached.
#[cfg(delay_sim)]
#[doc(hidden)]
#[macro_export]
macro_rules! __evaluate_condition {
    ($condition:expr, $name:literal) => {
        if $crate::is_explored() {
            const __DELAY_TEXT: &str = ::core::concat!(::core::file!(), ":", ::core::line!(), ": ", $name);
            #[used]
            static DELAY_SOMETIMES: [u8; __DELAY_TEXT.len()] = *__DELAY_TEXT.as_bytes().first_chunk().unwrap();
            let holds: bool = $condition;
            $crate::__private::call(if holds { "condition holds" } else { "condition is false" }, __DELAY_TEXT);
        }
    };
}

#[cfg(not(delay_sim))]
#[doc(hidden)]
#[macro_export]
macro_rules! __evaluate_condition {
    ($condition:expr, $name:literal) => {
        if false {
            let _: bool = $condition;
        }
    };
}
