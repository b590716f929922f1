//! `Checker`: configures a check and runs it. The attribute macro expands to it.

use super::{
    body::{Erased, Outcome},
    bound::BeyondBound,
    config::{Config, Expect, Flavor, Inconclusive, Resolved},
    failure,
    plan::pin::Tried,
    quiet::Prints,
    report::Report,
    session::{Session, Shown, Standing, Work},
    setup::{OwnExplorer, Setup, with_session},
    warn,
};
use delay_core::{explorer::Explorer, live::Body};
use delay_explorers::any::AnyExplorer;
use delay_formats::{
    settings::{
        Algorithm, Cache, Delta, End, Execution, Fingerprints, Granularity, Inputs, Panics, Reduction, Shard, Waiting,
        fault::{Faults, Kind, Time},
    },
    trace::{TestName, Trace},
};
use std::{future::Future, num::NonZeroU64, sync::atomic::AtomicBool, time::Duration};

/// Configures a check of a test body. A `const` can hold one and the attribute can name it (`config = SHARED`).
#[derive(Clone, Copy, Debug)]
pub struct Checker {
    pub(super) config: Config,
}

impl Default for Checker {
    fn default() -> Self {
        Self::new()
    }
}

impl Checker {
    /// The defaults: explorer `rtc`, mode `ses` without a delay bound, 10 seconds.
    #[must_use]
    pub const fn new() -> Self {
        Self { config: Config::DEFAULT }
    }

    /// The explorer, by name.
    #[must_use]
    pub const fn explorer(mut self, name: &'static str) -> Self {
        self.config.explorer = name;
        self
    }

    /// Seed of samplers, of seeded explorers and of `delay::rng`.
    #[must_use]
    pub const fn seed(mut self, seed: u64) -> Self {
        self.config.seed = seed;
        self
    }

    /// How the executions are visited.
    ///
    /// Unless this is set, a large exhaustive search also takes samples.
    #[must_use]
    pub const fn mode(mut self, mode: Algorithm) -> Self {
        self.config.mode = mode;
        self.config.plan.samples = false;
        self
    }

    /// Another name for [`Checker::mode`].
    #[must_use]
    pub const fn algorithm(self, algorithm: Algorithm) -> Self {
        self.mode(algorithm)
    }

    /// Whether the baseline and random executions run beside the search. They do by default; the latter find races on memory that the search cannot see.
    /// Turn them off to measure an algorithm alone.
    #[must_use]
    pub const fn probes(mut self, probes: bool) -> Self {
        self.config.plan.probes = probes;
        self
    }

    /// The maximum number of delays in an execution that the result covers. If this is not set, the bound rises until nothing is
    /// left or the budget ends. Samples may go [beyond the bound](Self::beyond_bound).
    ///
    /// A test with `expect = "fail"` may be searched beyond its limit. This happens if nothing was found within the
    /// limit and the search has had to divide steps, because the same bug may then need more delays.
    #[must_use]
    pub const fn max_delays(mut self, delays: u32) -> Self {
        self.config.max_delays = Some(delays);
        self
    }

    /// What a failure with more delays than [`max_delays`](Self::max_delays) leads to. The default is [`BeyondBound::Auto`].
    ///
    /// With [`BeyondBound::Deny`], [`Report::failure`] holds such a failure unless the search finds one within the bound.
    #[must_use]
    pub const fn beyond_bound(mut self, level: BeyondBound) -> Self {
        self.config.beyond_bound = level;
        self
    }

    /// By how much the delay bound rises from one stratum to the next: by one unless told otherwise, and from 8 delays on by a quarter of the
    /// bound. More is faster where all is to be visited, and what is found may take more delays than it needs.
    ///
    /// # Panics
    /// If 0.
    #[must_use]
    pub const fn delta(mut self, delta: u32) -> Self {
        assert!(delta > 0, "delta must be at least 1");
        self.config.delta = Delta::By(delta);
        self
    }

    /// The maximum number of steps in an execution. A longer execution is cut and counted as truncated.
    ///
    /// # Panics
    /// If 0.
    #[must_use]
    pub const fn max_steps(mut self, steps: u32) -> Self {
        assert!(steps > 0, "max_steps must be at least 1");
        self.config.max_steps = steps;
        self
    }

    /// Where scheduling points stand.
    #[must_use]
    pub const fn granularity(mut self, granularity: Granularity) -> Self {
        self.config.granularity = granularity;
        self
    }

    /// What ends an execution whose body has returned.
    #[must_use]
    pub const fn end(mut self, end: End) -> Self {
        self.config.end = end;
        self
    }

    /// What counts as visited.
    ///
    /// Without watched memory, a search may still notice a race on std's locks and atomics by chance: in the random
    /// executions at the end of a search, or when two states that seemed equal behave differently. In the second case
    /// the search starts again and no longer skips visited states. If the test calls `checkpoint` or its search is
    /// saved, it reports nondeterminism instead.
    #[must_use]
    pub const fn cache(mut self, cache: Cache) -> Self {
        self.config.cache = cache;
        self
    }

    /// How many bits of a fingerprint are kept of what was visited.
    #[must_use]
    pub const fn fingerprints(mut self, fingerprints: Fingerprints) -> Self {
        self.config.fingerprints = fingerprints;
        self
    }

    /// Which executions an exhaustive search leaves out because others stand for them. See [`Reduction`].
    ///
    /// Unless this is set, a large search makes independent steps in one order only.
    ///
    /// The search does not do so with `max_delays`, `granularity = "op"`, `end = "body"`, a `cache` other than `"state"`, a
    /// `mode` other than `"ses"` or `"portfolio"`, live execution, shards, saved searches, liveness monitors, or
    /// executions that are cut.
    ///
    /// The search cannot see which task drops the last clone of an `Arc` or of a `watch` value. If that drop closes a
    /// channel, its order matters. Unless the first 4,096 states have revealed this, only the random executions at the
    /// end of the search try the other order.
    #[must_use]
    pub const fn reduction(mut self, reduction: Reduction) -> Self {
        self.config.reduction = reduction;
        self.config.plan.movers = false;
        self
    }

    /// How an exhaustive search knows what a task does next. See [`Execution`].
    ///
    /// The search checks its records by really running some of the schedules. If a task then behaves differently, the
    /// search starts again with live execution, and says `tasks that share memory that delay does not see`. One cause
    /// is a sender that tasks share in an `Arc`, because the search cannot see which task drops the last clone and so
    /// closes the channel. Give each task its own clone of the sender instead.
    #[must_use]
    pub const fn execution(mut self, execution: Execution) -> Self {
        self.config.execution = execution;
        self
    }

    /// Longest time to search.
    #[must_use]
    pub const fn budget(mut self, budget: Duration) -> Self {
        self.config.budget = budget;
        self.config.has_own_budget = true;
        self
    }

    /// The maximum number of states to visit.
    #[must_use]
    pub const fn max_states(mut self, states: u64) -> Self {
        self.config.max_states = Some(states);
        self
    }

    /// The maximum size of the cache of visited states in bytes, by default half of the test's memory. The rest of a search may
    /// take four times that. A search that has used up this memory stops and says so, or switches to sampling.
    ///
    /// The rest gets at least 64 MiB, and at most half of the test's memory. Setting this size raises the default limit of the test to
    /// eight times the size, and that of the process to twice the size.
    ///
    /// # Panics
    /// If 0.
    #[must_use]
    pub const fn max_cache(mut self, bytes: u64) -> Self {
        assert!(bytes > 0, "max_cache must be at least 1");
        self.config.max_cache = Some(bytes);
        self
    }

    /// The maximum number of bytes that the test adds to the resident memory of its process, whoever allocates them; 4 GiB by
    /// default. A search that reaches this limit stops and is inconclusive. `DELAY_MAX_MEMORY`, the limit of a whole run,
    /// overrides it. On Linux only.
    ///
    /// # Panics
    /// If 0.
    #[must_use]
    pub const fn max_memory(mut self, bytes: u64) -> Self {
        assert!(bytes > 0, "max_memory must be at least 1");
        self.config.max_memory = NonZeroU64::new(bytes);
        self
    }

    /// Samples per stratum, or in all for the samplers that have no strata.
    #[must_use]
    pub const fn samples(mut self, samples: u64) -> Self {
        self.config.samples = Some(samples);
        self
    }

    /// Whether several threads come to what one does: what they find is searched for once more by one. Samples do not depend on the number
    /// of threads anyway, nor do the totals of an exhausted search with [`Reduction::None`].
    #[must_use]
    pub const fn deterministic(mut self, deterministic: bool) -> Self {
        self.config.deterministic = deterministic;
        self
    }

    /// Threads that search.
    ///
    /// With a named `mode`, the samples do not depend on the number of threads. The default search takes more samples
    /// on more cores, unless you set `deterministic` or `max_states`. In an exhaustive search, the timing of the
    /// threads can change which bug is reported, and how many states are counted for each number of delays. It changes
    /// the total number of states only if the search skips independent steps.
    ///
    /// # Panics
    /// If 0.
    #[must_use]
    pub const fn jobs(mut self, jobs: u32) -> Self {
        assert!(jobs > 0, "jobs must be at least 1");
        self.config.jobs = jobs;
        self
    }

    /// Only one of several parts of the search, by its number from 1: all together come to the whole. In mode `ses` by the frontier, in
    /// the others by the number of the sample.
    ///
    /// If the program never ends and has no `checkpoint`, the default search and `ses` divide their samples and their sweep of single
    /// faults instead. Each shard then runs the whole baseline. The merged result makes no claim about single faults if the shards have
    /// swept different default schedules, as when only some of them discover a race, or that the program reads the clock.
    ///
    /// Shards that divide the frontier have these limits:
    ///
    /// - Each uses one thread and its own cache, so the merged count of states is only an upper bound.
    /// - They do not merge identical tasks, skip independent steps, recheck skipped states, or end with random
    ///   schedules.
    /// - A shard that discovers a new race after the division does the whole search by itself.
    /// - They find a liveness loop only if it lies within one shard.
    ///
    /// # Panics
    /// If there is no such part.
    #[must_use]
    pub const fn shard(mut self, number: u32, of: u32) -> Self {
        self.config.shard = Shard::new(number, of).expect("there is such a shard: 1 <= number <= of");
        self
    }

    /// Whether a bug is expected.
    #[must_use]
    pub const fn expect(mut self, expect: Expect) -> Self {
        self.config.expect = expect;
        self
    }

    /// What a `#[delay_test]` does if its search finds nothing but is inconclusive. By default it warns.
    #[must_use]
    pub const fn inconclusive(mut self, level: Inconclusive) -> Self {
        self.config.inconclusive = Some(level);
        self
    }

    /// What may go wrong, and how often.
    ///
    /// # Panics
    /// If nodes may restart and none may crash.
    #[must_use]
    pub const fn faults(mut self, faults: Faults) -> Self {
        assert!(
            faults.left(Kind::Restart) == 0 || faults.left(Kind::Crash) > 0,
            "faults: a restart needs a crash; add crash(1)"
        );
        self.config.faults = faults;
        self
    }

    /// Which timers may fire when.
    #[must_use]
    pub const fn time(mut self, time: Time) -> Self {
        self.config.time = time;
        self
    }

    /// Short for `time(Time::Real)`, which is the default.
    #[must_use]
    pub const fn real_time(self) -> Self {
        self.time(Time::Real)
    }

    /// How far the clocks of two nodes may differ.
    #[must_use]
    pub const fn skew(mut self, skew: Duration) -> Self {
        self.config.skew = skew;
        self
    }

    /// By how many parts per million the clock of a node may run fast.
    #[must_use]
    pub const fn drift(mut self, ppm: u32) -> Self {
        self.config.drift = ppm;
        self
    }

    /// The time since the start after which no timer fires: an end for ticks that never stop.
    #[must_use]
    pub const fn horizon(mut self, horizon: Duration) -> Self {
        self.config.horizon = Some(horizon);
        self
    }

    /// Leaves a part of the state out of its fingerprint: for this repository's own tests.
    #[cfg(feature = "test-hooks")]
    #[must_use]
    pub const fn mask(mut self, part: delay_core::world::Mask) -> Self {
        self.config.masked = Some(part);
        self.config.plan.probes = false;
        self
    }

    /// For our own tests: the search begins with these splits, and no probe follows it.
    #[doc(hidden)]
    #[cfg(feature = "test-hooks")]
    #[must_use]
    pub const fn search_from(mut self, splits: &'static delay_formats::settings::splits::Splits) -> Self {
        self.config.first_splits = Some(splits);
        self.config.plan.probes = false;
        self
    }

    /// Lets the search end early as it does without a budget, so that our own tests of that need not depend on the clock.
    #[doc(hidden)]
    #[cfg(feature = "test-hooks")]
    #[must_use]
    pub const fn as_if_without_budget(mut self) -> Self {
        self.config.has_own_budget = false;
        self
    }

    /// Measures the budget with this time since the start: for this repository's own tests.
    #[doc(hidden)]
    #[cfg(feature = "test-hooks")]
    #[must_use]
    pub const fn clock(mut self, clock: fn() -> Duration) -> Self {
        self.config.clock = Some(clock);
        self
    }

    /// Runs only these strategies and stages of the default search: for this repository's scoreboard and tests.
    #[doc(hidden)]
    #[must_use]
    pub const fn parts(mut self, parts: delay_explorers::search::strategies::Parts) -> Self {
        self.config.parts = parts;
        self
    }

    /// Treats the program as a large one, so that movers are made at once: for this repository's own tests.
    #[doc(hidden)]
    #[cfg(feature = "test-hooks")]
    #[must_use]
    pub const fn as_if_large(mut self) -> Self {
        self.config.plan.is_large = true;
        self
    }

    /// Has messages carried as another checker's network does: for this repository's own tests.
    #[cfg(feature = "test-hooks")]
    #[must_use]
    pub const fn wire(mut self, wire: delay_core::world::rules::Wire) -> Self {
        self.config.wire = Some(wire);
        self.config.plan.probes = false;
        self
    }

    /// Whether the body is meant never to return, as one that joins a server is. Otherwise a body that waits for ever fails the test.
    #[must_use]
    pub const fn endless(mut self, endless: bool) -> Self {
        self.config.endless = endless;
        self
    }

    /// For how many choices at most a monitor may be hot without a break. A heuristic for programs whose states do not
    /// repeat, in mode `random` only: a uniform choice is fair with probability 1. A program that needs more choices than
    /// that to do what it owes is reported all the same.
    #[must_use]
    pub const fn temperature(mut self, choices: u32) -> Self {
        self.config.temperature = Some(choices);
        self
    }

    /// Which of tokio's runtimes is explored.
    #[must_use]
    pub const fn flavor(mut self, flavor: Flavor) -> Self {
        self.config.flavor = flavor;
        self
    }

    /// What a branch on symbolic inputs costs.
    #[must_use]
    pub const fn inputs(mut self, inputs: Inputs) -> Self {
        self.config.inputs = inputs;
        self
    }

    /// What the panic of a spawned task is.
    #[must_use]
    pub const fn panics(mut self, panics: Panics) -> Self {
        self.config.panics = panics;
        self
    }

    /// Whether processes may be left waiting at the end.
    #[must_use]
    pub const fn waiting(mut self, waiting: Waiting) -> Self {
        self.config.waiting = waiting;
        self
    }

    /// Checks a test body and says what was covered and found. Saves nothing, and does not panic for what it finds.
    /// Prints only warnings about failures that the report does not hold, such as one [beyond the bound](Self::beyond_bound).
    ///
    /// # Panics
    /// If a setting cannot be: an unknown explorer, say.
    pub fn check<F, Fut>(&self, body: F) -> Report
    where
        F: Fn() -> Fut + Send + Sync,
        Fut: Future,
        Fut::Output: Outcome,
    {
        check(self, None, &Erased(&body), Work::Explore)
    }

    /// As [`Checker::check`], with an explorer of your own. `make` gives it in its initial state, from the seed.
    pub fn check_with<E, F, Fut>(&self, make: impl Fn(u64) -> E + Sync, body: F) -> Report
    where
        E: Explorer,
        F: Fn() -> Fut + Send + Sync,
        Fut: Future,
        Fut::Output: Outcome,
    {
        check(self, Some(&make), &Erased(&body), Work::Explore)
    }

    /// Follows a trace of this body once more and returns it as it is now: the same, if nothing has changed.
    ///
    /// # Panics
    /// If the trace's explorer is none of the built-in ones.
    pub fn replay<F, Fut>(&self, trace: &Trace, body: F) -> Trace
    where
        F: Fn() -> Fut + Send + Sync,
        Fut: Future,
        Fut::Output: Outcome,
    {
        let erased = Erased(&body);
        replay(self, trace, &erased)
    }

    /// Tries a trace as a test tries its pin, for our own benchmark and tests.
    #[doc(hidden)]
    pub fn try_pin<F, Fut>(&self, trace: &Trace, body: F) -> Tried
    where
        F: Fn() -> Fut + Send + Sync,
        Fut: Future,
        Fut::Output: Outcome,
    {
        try_pin(self, trace, &Erased(&body))
    }
}

pub(super) fn check<'b>(
    checker: &Checker,
    own: Option<&dyn OwnExplorer>,
    body: &'b Body<'b>,
    work: Work<'_>,
) -> Report {
    let (mut report, risk) = by_itself(checker, own, body, work, |session, explorer| {
        let report = session.explore(explorer);
        for note in session.notes_on_other_failures() {
            warn::once(&format!("warning: {note}"));
        }
        (report, session.risks.smallest.take())
    });
    match risk {
        Some(risk) if checker.config.bound().is_denied() => report.failure = Some(risk),
        Some(risk) => warn::once(&format!(
            "warning: {}: {}\n  with `.beyond_bound(BeyondBound::Deny)`, the Checker reports this failure",
            checker.config.bound().excess(risk.distance()),
            failure::title(&risk)
        )),
        None => {}
    }
    #[cfg(feature = "test-hooks")]
    checker.config.assert_untimed(&report);
    report
}

fn replay<'b>(checker: &Checker, trace: &Trace, body: &'b Body<'b>) -> Trace {
    by_itself(checker, None, body, Work::Replay(trace), |session, explorer| {
        session.replay(explorer, trace, &Shown::No).trace
    })
}

/// Work outside a test: nothing is told to anybody, nothing is saved.
fn try_pin<'b>(checker: &Checker, trace: &Trace, body: &'b Body<'b>) -> Tried {
    let own = by_itself(checker, None, body, Work::Explore, |session, _| session.program.options);
    by_itself(checker, None, body, Work::Replay(trace), |session, explorer| session.try_pin(explorer, trace, &own))
}

fn by_itself<'b, T: Send>(
    checker: &Checker,
    own_explorer: Option<&dyn OwnExplorer>,
    body: &'b Body<'b>,
    work: Work<'_>,
    run: impl FnOnce(&mut Session<'_, '_>, &AnyExplorer) -> T + Send,
) -> T {
    let explorer = own_explorer.map_or(checker.config.explorer, OwnExplorer::name);
    let config = checker.config;
    #[cfg(feature = "test-hooks")]
    let config = config.reseeded();
    let resolved = Resolved::as_written(explorer, config).unwrap_or_else(|error| panic!("{error}"));
    resolved.fits().unwrap_or_else(|error| panic!("{error}"));
    let setup = Setup {
        body,
        test: TestName { package: "none".to_owned(), krate: "none".to_owned(), path: "checker".to_owned() },
        resolved: &resolved,
        own_explorer,
        interrupted: &AtomicBool::new(false),
        progress: &|_, _| {},
        prints: Prints::Unwanted,
        on_failure: &|_| {},
        on_risk: &|_| {},
        standing: &|_| Standing::New,
        checkpoint: None,
        confinement: None,
    };
    with_session(&setup, work, run).unwrap_or_else(|error| panic!("{error}"))
}
