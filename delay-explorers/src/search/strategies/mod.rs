//! The default search: a short list of strategies that take turns.
//!
//! | strategy | what it runs |
//! |---|---|
//! | `baseline.rs` | the default schedule, and one deviation of each kind at each place in the code |
//! | `sweep.rs` | each fault at each step of the default schedule, with a short outage and a long one |
//! | `stalls.rs` | under `max_delays`, one stall of any length at each place in the code |
//! | `incidents.rs` | samples in which a few faults, pauses and slow links overlap |
//! | `exhaustive.rs` | SES, which can visit every state |
//! | `bounded.rs` | every schedule with few delays, up to a virtual time |
//! | `guided.rs` | samples that go on from where a `sometimes!` condition has held |
//! | `priorities.rs` | samples of PCTCP, with swarm testing |
//!
//! `scheduler.rs` hands out the turns, and `shared.rs` is what the strategies have in common. `mode = "portfolio"` has a longer list,
//! and `mode = "ses"` a shorter one. `parts.rs` names the strategies for the measurements of `docs/evaluation.md`.
//!
//! Terms:
//! - The *lead* is the exhaustive search with the test's own explorer. The result describes its coverage first.
//! - For *splits*, preemption points inside a poll, see `delay-core/src/world/assume/splits.rs`. Searches start without any, and
//!   report the ones that they find missing.
//! - A *grain* is one set of splits with which samples run (`shared.rs`).
//! - For *movers*, the steps before which the exhaustive search tries no other order, see
//!   `delay-core/src/world/state/reduction.rs`.
//! - For *lanes*, which take samples on further cores, see `lanes.rs`.
//!
//! Invariants:
//! - Turns are counted in steps. The clock only ends the search, so a longer budget runs every schedule that a shorter one does.
//! - Each strategy has its own random numbers (`Shared::seed_of`), so a change to one does not redraw another.
//! - No execution is under way between two turns, since executions can meet in the program's statics.
//!
//! # Which strategies run
//!
//! The [`Facts`] of a test decide which strategies run, and which share of the steps each one gets:
//!
//! - If the test names `mode = "ses"`, `max_delays` or `execution = "live"`, the search takes no random samples, except
//!   incidents in a *cluster*: a program whose default schedule does not end and has no `checkpoint`, or is long under a `horizon`.
//!   With `max_delays`, further incidents exceed that bound (`incidents.rs`).
//!   `mode = "portfolio"` adds samplers and explorers instead.
//! - If the test turns off `Checker::probes`, only the exhaustive strategy runs, and the bounded one joins it once an
//!   execution is long.
//! - If the test sets `inconclusive = "deny"`, the exhaustive strategy gets most of the steps.
//! - If a loop can go on for ever and the test sets no `budget`, `max_states` or `max_steps`, the search may end early.
//!   It first sweeps the default schedule, or 256 steps of one without an end, and runs all schedules of up to 4,096 steps with up to 8 delays (or `max_delays`).
//!   It does not end early while a `sometimes!` condition has not held.
//! - The length of the default schedule sets the lengths of samples and of the bounded strategy's executions. If that
//!   schedule is long, the sweep of faults and the samplers get more steps. With a `horizon`, that sweep always does.
//! - If the default schedule does not end and has no `checkpoint`, the exhaustive strategy gets few steps, and further
//!   cores take samples.
//! - Once the exhaustive strategy has finished, the search ends with the harness's closing checks.
//!
//! In the portfolio, each further explorer has a state cache of its own. A shared cache would hide states from the
//! lead, whose coverage the result claims.
//!
//! # Splits
//!
//! Each strategy has its own splits, because most bugs are found soonest without any. The exhaustive strategy starts
//! without splits, and samplers divide their steps among three grains: no splits, those that some strategy has lacked,
//! and all splits. A refuted [premise](delay_core::world::assume), or a finding that tokio cannot show, starts all strategies
//! again (`crates/model/delay-harness/src/harness/plan/refine.rs`).

mod baseline;
mod bounded;
mod candidates;
mod exhaustive;
mod guided;
mod incidents;
mod lanes;
mod parts;
mod priorities;
mod risk;
mod samples;
mod scheduler;
mod shared;
mod stalls;
mod sweep;
mod trial;

use crate::{any::AnyExplorer, search::context::Outcome};
use bounded::Bounded;
use delay_core::live::Options;
use delay_formats::{
    limits::LONG_STEPS,
    settings::{Algorithm, Shard},
};
use exhaustive::Exhaustive;
pub use exhaustive::find_with_few_delays;
use guided::Guided;
use incidents::Incidents;
pub use parts::{Part, Parts};
use priorities::Priorities;
pub use risk::{Judge, Judgement, end_search};
use samples::Samples;
pub use scheduler::search;
pub use shared::Resources;
use shared::Shared;
use stalls::Stalls;
use sweep::Sweep;

/// All that decides which strategies run, and how many steps each gets.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "independent facts")]
pub struct Facts {
    /// Which samplers the test asks for.
    pub samplers: Samplers,
    /// The test allows executions beside its exhaustive search.
    pub has_probes: bool,
    /// The test asks for a search that finishes.
    pub wants_proof: bool,
    /// The program has no last state, and the test sets no limit of time, states or steps. The search may then end before its time is up.
    pub may_end_early: bool,
    /// The steps of the default schedule, as far as it was run.
    pub default_steps: u32,
    /// The steps after which the body returns in that schedule; 0 if it does not.
    pub body_steps: u32,
    /// The default schedule does not end, and no `checkpoint` makes its states repeat.
    pub is_endless: bool,
    /// The test sets a `horizon`.
    pub has_horizon: bool,
    /// The part of the samples and of the sweep that this search takes. The other strategies are not divided.
    pub shard: Shard,
    /// The test has `max_delays`, and samples may spend more.
    pub may_exceed_bound: bool,
    /// The program has timers that can fire while a task stalls. Each of those adds a delay to the stall.
    pub has_long_stalls: bool,
}

/// With a `horizon`, a default schedule of so many steps is taken to be too long for an exhaustive search.
const CLUSTER_STEPS_MIN: u32 = 256;

impl Facts {
    /// Whether the program never ends by itself, so that samples come first.
    pub fn is_cluster(self) -> bool {
        self.is_endless || self.has_horizon && self.default_steps >= CLUSTER_STEPS_MIN
    }
}

/// Which samplers take turns.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Samplers {
    /// None: the test names `mode = "ses"` or a bound.
    None,
    /// Those of the default search.
    Default,
    /// Also the other published ones, and other explorers.
    Portfolio,
}

/// The end of a search.
#[derive(Clone, Debug)]
pub struct Ended {
    /// What was covered, and why it stopped.
    pub outcome: Outcome,
    /// How the program was run by the strategy that this outcome is about. A finding can be repeated only with these.
    pub options: Options,
}

/// One way to look for failures. It keeps its progress from turn to turn.
trait Strategy<'s, 'b> {
    /// Runs the program for about so many steps.
    ///
    /// # Errors
    /// The whole search ends: something was found, an assumption was refuted, or the budget is spent.
    fn take_turn(&mut self, shared: &mut Shared<'s, 'b>, steps: u64) -> Result<Turn, Box<Ended>>;

    /// Whether the strategy has something to start from. Until then it gets no turns, and the search does not wait for it.
    fn has_work(&self, _: &Shared<'s, 'b>) -> bool {
        true
    }

    /// Whether a search that could end now has to wait for the strategy, which has had so many steps and is not done.
    fn is_required(&self, _: &Shared<'s, 'b>, _steps: u64) -> bool {
        false
    }

    /// The search has ended without a finding: records what is not in the shared coverage yet.
    ///
    /// # Errors
    /// A last look has found something.
    fn finish(&mut self, _: &mut Shared<'s, 'b>) -> Result<(), Box<Ended>> {
        Ok(())
    }
}

/// What a turn has come to.
#[derive(Clone, Copy, Debug)]
struct Turn {
    /// The steps that it took.
    steps: u64,
    /// The strategy has nothing left to run.
    is_done: bool,
}

/// A strategy and its share of the steps.
struct Entry<'s, 'b> {
    part: Part,
    strategy: Box<dyn Strategy<'s, 'b> + 's>,
    weight: u64,
    /// The steps that it has had.
    steps: u64,
    /// Further steps, from before the turns began.
    early_steps: u64,
    is_done: bool,
}

fn entry<'s, 'b>(part: Part, weight: u64, strategy: impl Strategy<'s, 'b> + 's) -> Entry<'s, 'b> {
    Entry { part, strategy: Box::new(strategy), weight, steps: 0, early_steps: 0, is_done: false }
}

/// The shares of the steps.
struct Weights {
    exhaustive: u64,
    bounded: u64,
    faults: u64,
    incidents: u64,
    guided: u64,
}

impl Weights {
    /// In a long execution the bugs lie beyond the reach of the exhaustive search, and that cannot finish unless states repeat.
    fn of(facts: Facts) -> Self {
        let is_exhaustive = facts.wants_proof || facts.samplers == Samplers::None;
        let factor = if is_exhaustive { 6 } else { 1 };
        let [exhaustive, bounded, faults, incidents, guided] =
            match (facts.is_endless, facts.default_steps >= LONG_STEPS) {
                (true, _) if is_exhaustive => [4, 16, 48, 64, 8],
                (true, _) => [1, 4, 24, 64, 16],
                (false, true) => [16 * factor, 2, 16, 16, 48],
                (false, false) => [8 * factor, 2, 2, 4, 4],
            };
        // A cluster that only its horizon ends needs the sweep as much as an endless one does.
        let faults = if facts.has_horizon && !facts.is_endless { exhaustive + incidents + guided } else { faults };
        let incidents = if facts.is_cluster() && !facts.wants_proof { incidents.max(faults) } else { incidents };
        Self { exhaustive, bounded, faults, incidents, guided }
    }
}

/// The exhaustive search with the test's own explorer.
fn lead<'s, 'b: 's>(shared: &Shared<'s, 'b>) -> Entry<'s, 'b> {
    entry(Part::Exhaustive, Weights::of(shared.facts).exhaustive, Exhaustive::lead(shared))
}

/// The other strategies that run on the test's own thread only.
fn systematic<'s, 'b: 's>(shared: &Shared<'s, 'b>, others: &[AnyExplorer]) -> Vec<Entry<'s, 'b>> {
    let mut entries = Vec::new();
    if shared.facts.has_probes && shared.settings.max_delays != Some(0) {
        entries.push(entry(Part::Faults, Weights::of(shared.facts).faults, Sweep::new()));
        if shared.facts.has_long_stalls && shared.facts.may_exceed_bound {
            entries.push(entry(Part::Baseline, Weights::of(shared.facts).faults, Stalls::default()));
        }
    }
    entries.push(entry(Part::Bounded, Weights::of(shared.facts).bounded, Bounded::new(shared)));
    entries.extend(others.iter().map(|other| entry(Part::Portfolio, 2, Exhaustive::with_explorer(shared, other))));
    entries
}

/// The strategies that further cores run too.
fn sampling<'s, 'b: 's>(shared: &Shared<'s, 'b>, others: &[AnyExplorer]) -> Vec<Entry<'s, 'b>> {
    let (facts, weights, mut entries) = (shared.facts, Weights::of(shared.facts), Vec::new());
    let may_sample = facts.has_probes && shared.settings.max_delays != Some(0);
    if may_sample && facts.may_exceed_bound {
        entries.push(entry(Part::Incidents, weights.incidents, Incidents::beyond_bound()));
    }
    if facts.samplers != Samplers::None || may_sample && facts.is_cluster() {
        // Within a bound, most incidents repeat what the sweep and the bounded strategy do.
        let weight = weights.incidents.div_ceil(if shared.settings.max_delays.is_some() { 6 } else { 1 });
        entries.push(entry(Part::Incidents, weight, Incidents::default()));
    }
    if facts.samplers != Samplers::None {
        entries.push(entry(Part::Guided, weights.guided, Samples::new(Guided)));
        entries.push(entry(Part::Pctcp, 4, Samples::new(Priorities::with_swarm(Algorithm::Pctcp))));
    }
    if facts.samplers == Samplers::Portfolio {
        let published = [Algorithm::Ss, Algorithm::Random, Algorithm::Pct, Algorithm::Urw, Algorithm::Sparse];
        let samplers = (published.into_iter().map(|it| Priorities::as_published(it, None)))
            .chain(others.iter().map(|it| Priorities::as_published(Algorithm::Ss, Some(it.clone()))))
            .chain([Priorities::with_swarm(Algorithm::Pos)]);
        entries.extend(samplers.map(|sampler| entry(Part::Portfolio, 2, Samples::new(sampler))));
    }
    entries
}
