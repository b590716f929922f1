//! How a test spends its budget: one table of phases. Each row runs once, in order, if the facts are as it asks.
//!
//! Invariant: every share of time, and every size that ends a phase, stands here. Nothing here runs a program.

use super::facts::{Fact, Facts};
use Fact::{
    Asked, Capped, Cut, Default, Dry, Endless, Exhausted, Faults, Horizon, Hurried, Lazy, Long, Outgrown, Passed,
    Probes, Quiet, Repeats, Sampled, Searched, Staged, Stopped, Ticks, Tried, Unreturned, WantsSamples,
};
use Share::{Extended, Most, Overtime, Part, PartUntil, Until};
use Stage::{Aside, Early, Late, Main};
use delay_explorers::search::mix::Mix;
use delay_formats::settings::Algorithm;

/// One row.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::harness) struct Phase {
    /// What the guide calls it.
    pub(super) name: &'static str,
    pub(super) stage: Stage,
    pub(super) work: Work,
    pub(super) share: Share,
    /// All of these must hold.
    when: &'static [Fact],
    /// None of these may.
    unless: &'static [Fact],
}

/// What a phase does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Work {
    /// The explorer's own schedule, up to `max_steps`.
    FirstSchedule,
    /// Walks that tell whether the body hangs in that schedule.
    Hang,
    /// SES of so many states, on one thread.
    Small(u64),
    /// SES until an execution turns out to be long.
    UntilLong,
    /// The search that the settings name.
    Search,
    /// All of a bound, in executions that have been idle for so many steps. Without a number it is the bound that makes a pass.
    Bound {
        delays: Option<u32>,
        idle: u32,
    },
    /// The same executions with so many delays, if they have no more states than these.
    Deep {
        delays: u32,
        idle: u32,
        states: u64,
    },
    /// Each execution with one fault, early timer or other order, for so many steps.
    Sweep(u64),
    /// Each execution with one long stall, for so many steps.
    Stalls(u64),
    /// Samples that learn, for so many steps.
    Guided(u64),
    Samples(&'static Mix),
    /// The search once more, with futures that take what is ready.
    Eager,
    /// A look at the thread-locals, which a claim has to speak of.
    Locals,
    /// Searches up to ever later virtual times.
    Horizons,
}

/// Which splits a phase has, and what follows when it refutes an assumption.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Stage {
    /// It does without those that it lacks, since most bugs need none. The table begins anew.
    Early,
    /// It gets those that it lacks, and gives them back at its end. It begins anew.
    Aside,
    /// It gets those that it lacks, and begins anew.
    Main,
    /// It has these too. The claim is made, so the premises stay.
    Late(More),
}

/// Further splits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum More {
    None,
    /// Those that the search has lacked.
    Lacking,
    /// Those of eager futures.
    Eager,
    /// A step for every op.
    All,
}

/// The time of a phase.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Share {
    /// Until so many percent of the budget are spent; all of it where no samples follow.
    Until(u32),
    /// One in so many parts of the budget.
    Part(u32),
    /// Both: what the phases before it have left of a large budget goes to the samples after it.
    PartUntil(u32, u32),
    /// Until four fifths of it are spent, whatever follows.
    Most,
    /// What is left, and a little more.
    Overtime,
    /// Until twice the budget is spent.
    Extended,
}

pub(super) const MOST_PERCENT: u32 = 80;

/// The least bound that makes a pass.
pub(super) const PASSING_DELAYS: u32 = 3;

/// A search with more states than this is large.
pub(super) const SMALL_STATES: u64 = 1 << 12;

/// Most states of a search that is made again with eager futures, and of that second one.
pub(super) const LAZY_STATES: u64 = 1 << 10;
pub(super) const EAGER_STATES: u64 = 1 << 14;

/// After a failure with needless delays, a search for one with few visits this many states more than it took to find it.
pub(super) const SIMPLER_STATES: u64 = 1 << 16;
pub(super) const SIMPLER_SHARE: Share = Until(80);

/// For finding a failure again that was in doubt, and for telling whether a program ticks.
pub(super) const GLANCE_SHARE: Share = Part(16);

/// One in so many parts of the budget, for a first execution that is long.
pub(in crate::harness) const WARM_UP_PARTS: u32 = 16;

/// After so many executions that began anew for the start of a task, all starts at those places are steps.
pub(super) const RESTARTS_MAX: u32 = 32;

/// For the look at a program that comes before its first split.
pub(super) const SURVEY_SHARE: Share = Part(8);

/// Steps without news after which samples are dry.
pub(super) const DRY_STEPS: u64 = 1 << 15;

const SHORT: Mix =
    Mix { samplers: &[Algorithm::Random], length: 1 << 10, guided: 0, steps: 1 << 14, steps_for_each: 128 };

/// Each of these samplers does well in `docs/evaluation.md`, on other bugs.
const TIMED: Mix = Mix {
    samplers: &[Algorithm::Random, Algorithm::Ss, Algorithm::Sparse, Algorithm::Pct, Algorithm::Pos],
    length: 1 << 12,
    guided: 1,
    steps: u64::MAX,
    steps_for_each: u64::MAX,
};
const ENDLESS: Mix = Mix { length: 1 << 8, guided: 3, ..TIMED };

const ONE_DELAY: Work = Work::Bound { delays: Some(1), idle: 256 };
const BOUND: Work = Work::Bound { delays: None, idle: 16 };
const LONGER_BOUND: Work = Work::Bound { delays: None, idle: 64 };
const DEEP: Work = Work::Deep { delays: 32, idle: 16, states: 1 << 16 };

/// What every test does. Cheap phases come first.
#[rustfmt::skip]
pub(in crate::harness) const PHASES: &[Phase] = &[
    row("first schedule", Early, Work::FirstSchedule,       Part(50),  &[Default, Long],                   &[Tried]),
    row("hang",           Early, Work::Hang,                Extended,  &[Probes, Unreturned],              &[Repeats]),
    // Each state of a program that ticks takes a long execution.
    row("small search",   Early, Work::Small(256),          Until(80), &[Staged, Endless],                 &[]),
    row("small search",   Early, Work::Small(256),          Until(80), &[Staged, Default, Hurried],        &[Endless]),
    row("small search",   Early, Work::Small(SMALL_STATES), Until(80), &[Staged],                          &[Endless, Ticks, Searched]),
    row("short samples",  Early, Work::Samples(&SHORT),     Until(80), &[Default, Outgrown],               &[]),
    row("one delay",      Early, ONE_DELAY,                 Part(25),  &[Default, Outgrown, Long],         &[]),
    row("one departure",  Early, Work::Sweep(1 << 18),      Part(32),  &[Default, Outgrown, Long, Faults], &[]),
    row("one stall",      Aside, Work::Stalls(1 << 17),     Part(8),   &[Default, Outgrown, Long],         &[]),
    row("guided samples", Early, Work::Guided(1 << 21),     Until(70), &[Outgrown, Endless],               &[]),
    row("guided samples", Early, Work::Guided(1 << 20),     Part(3),   &[Default, Outgrown, Long, Faults], &[Endless]),
    row("guided samples", Early, Work::Guided(1 << 18),     Part(6),   &[Default, Outgrown, Long],         &[Endless, Faults]),
    row("guided samples", Early, Work::Guided(1 << 18),     Part(6),   &[Ticks],                           &[Long]),
    row("bound",          Aside, BOUND,                     Until(92), &[Endless, Dry],                    &[Unreturned]),
    row("bound",          Aside, BOUND,              PartUntil(6, 77), &[Outgrown, Endless],               &[Passed]),
    row("bound",          Aside, BOUND,                     Part(4),   &[Ticks, Dry],                      &[Endless]),
    row("longer bound",   Aside, LONGER_BOUND,              Until(60), &[Passed, Long],                    &[]),
    row("deep search",    Aside, DEEP,                      Until(70), &[Ticks, Dry, Passed],              &[]),

    // A test that names its mode or its bound.
    row("search",         Main,  Work::UntilLong,           Until(80), &[Asked],                           &[Staged, Long]),
    row("bound",          Aside, BOUND,                     Most,      &[Asked, Long, Capped],             &[Searched]),
    row("one delay",      Aside, ONE_DELAY,                 Part(10),  &[Asked, Long],                     &[Capped, Searched]),
    row("search",         Main,  Work::Search,              Part(4),   &[Asked, Passed, Hurried],          &[Searched]),

    row("search",         Main,  Work::Search,      PartUntil(10, 80), &[Outgrown, Endless],               &[Searched]),
    row("search",         Main,  Work::Search,              Until(80), &[],                                &[Searched]),
    row("bound",          Aside, BOUND,                     Part(25),  &[Default, Outgrown, Long],         &[Endless, Exhausted, Passed]),

    // Where states repeat, the search may have found a fair loop, which is a proof.
    row("hang",           Late(More::None),    Work::Hang,              Extended,   &[Probes, Unreturned, Repeats], &[]),
    // What is cut may be a dead end.
    row("guided samples", Late(More::None),    Work::Guided(1 << 18),   Overtime,   &[Cut],                     &[]),
    row("guided samples", Late(More::All),     Work::Guided(1 << 17),   Part(6),    &[Quiet],                   &[]),
    row("eager search",   Late(More::Eager),   Work::Eager,             Part(4),    &[WantsSamples, Lazy],      &[]),
    row("thread-locals",  Late(More::None),    Work::Locals,            Overtime,   &[WantsSamples, Exhausted], &[]),
    row("horizons",       Late(More::None),    Work::Horizons,   PartUntil(30, 83), &[Stopped, Endless],        &[Horizon]),
    // Long steps first: each order of them is likelier.
    row("mixed samples",  Late(More::Lacking), Work::Samples(&ENDLESS), Until(95),  &[Stopped, Endless],        &[]),
    row("mixed samples",  Late(More::All),     Work::Samples(&ENDLESS), Until(100), &[Stopped, Endless],        &[]),
    row("mixed samples",  Late(More::Lacking), Work::Samples(&TIMED),   Until(95),  &[Stopped],                 &[Endless]),
    row("mixed samples",  Late(More::All),     Work::Samples(&TIMED),   Until(100), &[Stopped],                 &[Endless]),
    row("short samples",  Late(More::None),    Work::Samples(&SHORT),   Overtime,   &[WantsSamples],            &[Sampled]),
    row("short samples",  Late(More::All),     Work::Samples(&SHORT),   Overtime,   &[WantsSamples],            &[]),
];

/// For tests of the engine, which count what one search does.
#[cfg(feature = "test-hooks")]
pub(in crate::harness) const SEARCH_ALONE: &[Phase] = &[row("search", Main, Work::Search, Until(100), &[], &[])];

const fn row(
    name: &'static str,
    stage: Stage,
    work: Work,
    share: Share,
    when: &'static [Fact],
    unless: &'static [Fact],
) -> Phase {
    Phase { name, stage, work, share, when, unless }
}

impl Phase {
    pub(super) fn applies(&self, facts: Facts) -> bool {
        self.when.iter().all(|fact| facts.has(*fact)) && !self.unless.iter().any(|fact| facts.has(*fact))
    }
}
