//! The engine behind `#[delay_test]`. This crate keeps the state of a program under test as plain data, and polls the program's
//! futures one step at a time, in the order that a search chooses. The searches are in `delay-explorers`.
//!
//! Read `world/mod.rs` first (what a state is), then `live/mod.rs` (how real futures change it) and `explorer.rs` (which task
//! runs next).
//!
//! Tests depend on `delay-test`, not on this crate. Authors of explorers may use [`explorer`], [`ids`], [`random`] and
//! [`soundness`]; the rest is internal.
//!
//! "The paper" is Desai, Qadeer and Seshia, "Systematic testing of asynchronous reactive systems", FSE 2015. Its terms map as
//! follows:
//!
//! | the paper | here | tokio |
//! |---|---|---|
//! | process | [`ids::Process`] | task |
//! | program state S | [`world::World`] | |
//! | Choices(s) | [`world::Choice`], `world/state/choices.rs` | |
//! | delaying explorer (D, Next, Step, Delay, d0) | [`explorer::Explorer`] | scheduler |

#![expect(
    missing_debug_implementations,
    reason = "`live` is public for the other crates only, and holds futures and the user's values"
)]

pub mod explorer;
pub mod ids;
pub mod learned;
pub mod live;
pub mod name;
pub mod random;
pub mod soundness;
pub mod world;

use delay_formats::bug;

/// Whether this crate was compiled with optimisation. Without it, searches are several times slower.
pub const IS_OPTIMISED: bool = cfg!(optimised);
