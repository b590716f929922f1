//! The searches, which run a program under many schedules to find one that fails. A search decides which executions to try, in what
//! order, and when to stop.
//!
//! Read `execution/run.rs` first, which runs one schedule, and then `strategies/mod.rs`, the default search. The paper's two
//! algorithms are SES, stratified exhaustive search (`exhaustive/ses.rs`), and SS, stratified sampling (`sampling/ss.rs`).
//!
//! A search sees the World and the choices that change it, never futures, traces or terminals. A search returns an [`Outcome`],
//! which says what was covered and what was found.
//!
//! | module | purpose |
//! |---|---|
//! | [`execution`] | runs one schedule |
//! | [`exhaustive`], [`sampling`] | the algorithms that `mode` names |
//! | [`liveness`] | fair loops, dead ends and hangs |
//! | [`surveys`] | finds the *splits* that a program needs, which end a step before the next await, and repeats a finding with them |
//! | [`strategies`] | the default search, in which several of these take turns |
//! | [`budget`], [`room`], [`saved`] | limits of time and memory, and searches that go on in another process |

#![expect(clippy::large_types_passed_by_value, reason = "a `Program` is copied once for each worker")]

pub mod budget;
mod context;
pub mod execution;
pub mod exhaustive;
pub mod liveness;
pub mod room;
pub mod sampling;
pub mod saved;
pub mod strategies;
pub mod surveys;

use crate::any::AnyExplorer;
use budget::Budget;
pub use context::{Context, Outcome, Program, finding};
use delay_formats::settings::{Algorithm, Family, Reduction, Settings};
pub use execution::run::{Ran, run};
use exhaustive::{dpor, hybrid, pb, turns};
use sampling::{random, ss};
use saved::Keep;

/// Runs the search the settings ask for, or goes on with it.
pub fn search(
    program: Program<'_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
    keep: &Keep<'_>,
) -> Outcome {
    let context = &Context { program, explorer, settings, budget: *budget };
    match settings.mode.family() {
        Family::Exhaustive if settings.mode == Algorithm::Pb => pb::search(context),
        Family::Exhaustive if settings.reduction == Reduction::Dpor => dpor::search(context),
        Family::Exhaustive => turns::search(context, keep).0,
        Family::Stratified => ss::search(context, keep),
        Family::Hybrid => hybrid::search(context, keep),
        Family::Random => random::search(context, keep),
    }
}
