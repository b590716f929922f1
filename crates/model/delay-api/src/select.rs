//! tokio's `select!`, except that the search chooses which branch is polled first (`race.rs`). tokio chooses that branch at
//! random, so no execution could be repeated.

// Exported macros live at the root of their crate.
pub use crate::delay_select as select;
#[doc(hidden)]
pub use ::tokio;

/// Whether branches are polled in order.
#[doc(hidden)]
pub fn polls_in_order() -> bool {
    super::backend::is_controlled()
}

/// Waits for several futures at once, and continues with the first that is ready, like tokio's `select!`. If several branches
/// are ready in a test, the search tries each of them. With `biased;`, the branches are polled in their order.
///
/// ```
/// use delay::{select, sync::mpsc};
/// async fn either(one: &mut mpsc::Receiver<u32>, other: &mut mpsc::Receiver<u32>) -> Option<u32> {
///     select! {
///         number = one.recv() => number,
///         number = other.recv() => number,
///     }
/// }
/// ```
#[macro_export]
macro_rules! delay_select {
    // tokio's own rule that takes the first branch as an expression, evaluated in each poll. It has no public way to do that.
    (@wrap $select:ident $biased:tt ($count:expr) {$($done:tt)*} $(else => $($otherwise:tt)*)?) => {
        match $crate::race::Select::new($biased, $count) {
            $select => $crate::select::tokio::select!(@{ start=$select.start(); () } $($done)* $(else => $($otherwise)*)?),
        }
    };
    // Branches are read as tokio reads them.
    (@wrap $select:ident $biased:tt ($count:expr) {$($done:tt)*} $(#[cfg($($cfg:tt)*)])? $pattern:pat = $future:expr $(, if $condition:expr)? => $then:block, $($rest:tt)*) => {
        $crate::select::select!(@wrap $select $biased ($count + 1 $(- !cfg!($($cfg)*) as u32)?) {
            $($done)* $(#[cfg($($cfg)*)])? $pattern = $crate::race::Branch { select: &$select, future: $future } $(, if $condition)? => $then,
        } $($rest)*)
    };
    (@wrap $select:ident $biased:tt ($count:expr) {$($done:tt)*} $(#[cfg($($cfg:tt)*)])? $pattern:pat = $future:expr $(, if $condition:expr)? => $then:block $($rest:tt)*) => {
        $crate::select::select!(@wrap $select $biased ($count + 1 $(- !cfg!($($cfg)*) as u32)?) {
            $($done)* $(#[cfg($($cfg)*)])? $pattern = $crate::race::Branch { select: &$select, future: $future } $(, if $condition)? => $then,
        } $($rest)*)
    };
    (@wrap $select:ident $biased:tt ($count:expr) {$($done:tt)*} $(#[cfg($($cfg:tt)*)])? $pattern:pat = $future:expr $(, if $condition:expr)? => $then:expr $(, $($rest:tt)*)?) => {
        $crate::select::select!(@wrap $select $biased ($count + 1 $(- !cfg!($($cfg)*) as u32)?) {
            $($done)* $(#[cfg($($cfg)*)])? $pattern = $crate::race::Branch { select: &$select, future: $future } $(, if $condition)? => { $then }
        } $($($rest)*)?)
    };
    ($(biased;)? else => $($otherwise:tt)*) => { $crate::select::tokio::select! { else => $($otherwise)* } };
    (biased; $(#[cfg($($cfg:tt)*)])? $pattern:pat = $($branches:tt)*) => {
        if $crate::select::polls_in_order() {
            $crate::select::select!(@wrap select true (0) {} $(#[cfg($($cfg)*)])? $pattern = $($branches)*)
        } else {
            $crate::select::tokio::select! { biased; $(#[cfg($($cfg)*)])? $pattern = $($branches)* }
        }
    };
    ($(#[cfg($($cfg:tt)*)])? $pattern:pat = $($branches:tt)*) => {
        if $crate::select::polls_in_order() {
            $crate::select::select!(@wrap select false (0) {} $(#[cfg($($cfg)*)])? $pattern = $($branches)*)
        } else {
            $crate::select::tokio::select! { $(#[cfg($($cfg)*)])? $pattern = $($branches)* }
        }
    };
    () => { $crate::select::tokio::select! {} };
}
