//! The state of a program under test, and its live execution. Authors of explorers may use [`explorer`], [`ids`], [`random`] and
//! [`soundness`]; the rest is internal, and tests depend on `delay-test`.
//!
//! | the paper | here | tokio |
//! |---|---|---|
//! | process | [`ids::Process`] | task |
//! | program state S | [`world::World`] | |
//! | Choices(s) | [`world::Choice`], `world/state/choices.rs` | |
//! | delaying explorer (D, Next, Step, Delay, d0) | [`explorer::Explorer`] | scheduler |
//!
//! Reading order: `world/mod.rs` (what a state is), `live/mod.rs` (how real futures move it), `explorer.rs` (who decides).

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
