//! One test from start to end: settings, pins, search, confirmation, minimisation, saving, report.
//!
//! The outer ring: here things may be printed, allocated and fail. Nothing below it knows that a command line tool
//! exists.
//!
//! Invariants: a test that is told as passed has replayed its pins and stands behind its coverage statement; a failure
//! is saved before it is minimised.

mod backtrace;
mod checker;
mod checkpoint;
mod config;
pub mod conformance;
mod digest;

pub mod failure;
mod fits;
mod inconclusive;
mod inspect;
mod measure;
mod observe;
mod outcome;
#[cfg(feature = "test-hooks")]
mod own_tests;
mod pins;
mod places;
mod plan;
mod quiet;
mod replaying;
mod risk;
mod schedule;
mod sentences;
mod session;
mod settings_text;
mod stepper;
mod test;
mod unused_pins;
mod warn;

pub use checker::Checker;
use checkpoint::Checkpoint;
use config::Resolved;
pub use config::{BeyondBound, Expect, Flavor};
use delay_core::{
    explorer::Explorer,
    live::{
        Body, Make,
        context::{self, TaskFuture},
        sometimes, traced,
    },
};
use delay_explorers::{
    any::AnyExplorer,
    registry,
    search::{
        Program,
        budget::{Budget, Progress},
        room::Room,
    },
};
use delay_formats::{
    coverage::{Conditions, Coverage},
    settings::{Algorithm, ConfigError},
    trace::{TestName, Trace},
    verdict::{Stop, Unsupported},
};
pub use inconclusive::Inconclusive;
use measure::Counted;
pub use measure::Measured;
pub use observe::observe;
pub use outcome::Outcome;
use quiet::Prints;
pub use session::Failure;
use session::{Session, Shown, Work};
use std::{any::type_name, fmt, future::Future, sync::atomic::AtomicBool, time::Duration};
pub use test::{Pin, Test, run};

/// The explanation that follows a report of nondeterminism.
const NONDETERMINISM: &str = "the same choices led to different behaviour; usual causes: iteration order of std HashMap or HashSet (use delay::collections), SystemTime or Instant (use delay::time), a random generator (use delay::rng), statics, Rc or Arc state shared between tasks, threads, a checkpoint that leaves part of the state out";

/// The explorers that the portfolio runs beside the test's own.
const PORTFOLIO: [&str; 3] = ["rtc", "rr", "prr"];

/// What a check covered and found.
#[derive(Clone, Debug)]
pub struct Report {
    /// What was covered.
    pub coverage: Coverage,
    /// Why the search stopped. If the program is [unsupported](Self::unsupported), this is [`Stop::Time`].
    pub stop: Stop,
    /// The failing execution, minimised.
    pub failure: Option<Failure>,
}

impl Report {
    /// What was covered, in sentences with their numbers.
    pub fn sentences(&self) -> String {
        self.coverage.sentences(&self.stop)
    }

    /// The same in one plain line, and at most two of advice.
    pub fn summary(&self) -> String {
        self.coverage.summary(&self.stop)
    }

    /// What the program has done that no search can follow, if the search has stopped for that reason. More time would not help.
    pub fn unsupported(&self) -> Option<Unsupported> {
        self.coverage.unsupported()
    }

    /// Whether a violation was found.
    pub fn is_failure(&self) -> bool {
        self.failure.is_some()
    }

    /// Whether everything was visited: nothing found, nothing cut, nothing uncontrolled.
    pub fn is_complete(&self) -> bool {
        self.coverage.is_complete(&self.stop)
    }

    /// Panics with the failure's report if there is one, or if nothing could be said of the program.
    ///
    /// # Panics
    /// See above.
    #[track_caller]
    pub fn assert_passed(&self) {
        if let Some(failure) = &self.failure {
            let beyond = if matches!(self.stop, Stop::Found(_)) { "" } else { " beyond `max_delays`" };
            panic!("{}", failure::report(failure, &format!("found by a Checker{beyond}"), None));
        }
        if let Some(problem) = problem(&self.stop) {
            panic!("{problem}");
        }
    }
}

/// Why nothing can be said of the program, if so.
fn problem(stop: &Stop) -> Option<String> {
    match stop {
        Stop::Nondeterministic(divergence) => {
            Some(format!("uncontrolled nondeterminism: {divergence}\n  {NONDETERMINISM}"))
        }
        Stop::Unsound(process) => Some(format!(
            "the explorer is not sound: it chose {process}, which cannot run or was already chosen in the same state; check the explorer with delay::explorer::check_soundness"
        )),
        Stop::Impossible(what) => Some(what.clone()),
        Stop::Irreducible(what) => {
            Some(format!("reduction \"dpor\" does not support {what}: remove the key `reduction`"))
        }
        Stop::Exhausted
        | Stop::Delays
        | Stop::Samples
        | Stop::Time
        | Stop::States
        | Stop::Memory
        | Stop::Interrupted
        | Stop::Found(_) => None,
    }
}

/// A user's body as the engine holds it: whatever it returns is success or an error in words.
#[derive(Debug)]
pub struct Erased<'b, F>(pub &'b F);

impl<'b, F, Fut> Make<'b> for Erased<'b, F>
where
    F: Fn() -> Fut + Send + Sync,
    Fut: Future + 'b,
    Fut::Output: Outcome,
{
    fn make(&self) -> TaskFuture<'b> {
        // Called inside the first poll, where it may panic, block or ask about inputs.
        let body = self.0;
        Box::pin(async move { context::returned(body().await.outcome()) })
    }

    fn conditions(&self) -> Conditions {
        // All closures of a function have the same name, so the lines of one cannot be told from those of another.
        let function = type_name::<F>();
        if function.contains('{') { Conditions::default() } else { sometimes::written_in(function) }
    }
}

/// Makes the explorer that a test brings. Functions from a seed to an explorer implement it.
pub trait OwnExplorer: Sync {
    /// What traces call it.
    fn name(&self) -> &'static str;
    /// The explorer in its initial state.
    fn make(&self, seed: u64) -> AnyExplorer;
}

impl<E: Explorer, F: Fn(u64) -> E + Sync> OwnExplorer for F {
    fn name(&self) -> &'static str {
        type_name::<E>()
    }

    fn make(&self, seed: u64) -> AnyExplorer {
        AnyExplorer::custom(self(seed))
    }
}

impl fmt::Debug for dyn OwnExplorer + '_ {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}

/// Runs one session on a thread of its own: no runtime of the caller's is entered there, so that a raw tokio call
/// fails instead of escaping.
#[expect(clippy::disallowed_methods, reason = "the session's own thread, joined here")]
fn on_own_thread<T: Send>(work: impl FnOnce() -> T + Send) -> T {
    let name = std::thread::current().name().unwrap_or("delay").to_owned();
    let listener = traced::listener();
    std::thread::scope(|scope| {
        let spawned = std::thread::Builder::new().name(name).spawn_scoped(scope, || traced::silenced(listener, work));
        match spawned.map(std::thread::ScopedJoinHandle::join) {
            Ok(Ok(result)) => result,
            Ok(Err(payload)) => std::panic::resume_unwind(payload),
            Err(error) => panic!("cannot start a thread to explore on: {error}"),
        }
    })
}

/// Everything about one session but its work.
struct Setup<'s, 'b> {
    body: &'b Body<'b>,
    test: TestName,
    resolved: &'s Resolved,
    own_explorer: Option<&'s dyn OwnExplorer>,
    interrupted: &'s AtomicBool,
    progress: &'s (dyn Fn(Duration, &Progress) + Sync),
    prints: Prints,
    on_failure: &'s (dyn Fn(&Failure) + Sync),
    on_risk: &'s (dyn Fn(&Failure) + Sync),
    checkpoint: Option<&'s Checkpoint>,
}

/// Starts a session for the work, and hands it to `run` with its explorer. Fails if that is unknown.
fn with_session<T: Send>(
    setup: &Setup<'_, '_>,
    work: Work<'_>,
    run: impl FnOnce(&mut Session<'_, '_>, &AnyExplorer) -> T + Send,
) -> Result<T, ConfigError> {
    let resolved = setup.resolved;
    let settings = resolved.settings();
    let (explorer, seed) = match work {
        Work::Replay(trace) => (trace.explorer.as_str(), trace.seed),
        Work::Explore | Work::Find => (resolved.explorer.as_str(), settings.seed),
    };
    let mut options = resolved.options();
    if let Work::Replay(trace) = work {
        options.granularity = trace.granularity;
        (options.end, options.waiting, options.max_steps, options.seed) =
            (trace.end, trace.waiting, trace.max_steps, trace.seed);
        options.faults = trace.faults;
        options.max_choices = crate::replay::choices_max(trace);
        (options.premises, options.premises_are_given) = (trace.premises, true);
        (options.time, options.skew, options.clocks) = (Some(trace.time), trace.skew, trace.clocks);
    }
    quiet::install_hook();
    on_own_thread(|| {
        let budget = Budget::start(settings.limits, setup.interrupted, setup.progress).within(Room::new(&settings));
        let baseline_time = resolved.config.baseline_time();
        #[cfg(feature = "test-hooks")]
        let (budget, baseline_time) = resolved.config.patient(&budget, baseline_time);
        let body = Counted::new(setup.body);
        let is_portfolio = settings.variant == Some(Algorithm::Portfolio);
        let others = PORTFOLIO.into_iter().filter(|other| is_portfolio && *other != explorer);
        let mut session = Session {
            program: Program { body: &body, options },
            executions: &|| body.effort().executions,
            may_end_early: resolved.config.may_end_early(),
            wants_proof: resolved.config.inconclusive == Some(Inconclusive::Deny),
            baseline_time,
            parts: resolved.config.parts,
            settings,
            test: setup.test.clone(),
            explorer: explorer.to_owned(),
            budget,
            on_failure: setup.on_failure,
            samples_beyond_bound: resolved.config.beyond_bound != BeyondBound::Off,
            on_risk: setup.on_risk,
            risk: None,
            prints: setup.prints,
            checkpoint: setup.checkpoint,
            work,
            others: others.filter_map(|other| registry::by_name(other, seed)).collect(),
            expect: resolved.config.expect,
        };
        let explorer = match setup.own_explorer.filter(|own| own.name() == explorer) {
            Some(own) => own.make(seed),
            None => registry::by_name(explorer, seed).ok_or_else(|| unknown_explorer(explorer))?,
        };
        Ok(run(&mut session, &explorer))
    })
}

fn check<'b>(checker: &Checker, own: Option<&dyn OwnExplorer>, body: &'b Body<'b>, work: Work<'_>) -> Report {
    let (mut report, risk) =
        by_itself(checker, own, body, work, |session, explorer| (session.explore(explorer), session.risk.take()));
    match risk {
        Some(risk) if checker.config.beyond_bound == BeyondBound::Deny => report.failure = Some(risk),
        Some(risk) => warn::once(&format!(
            "warning: {}: {}\n  with `.beyond_bound(BeyondBound::Deny)`, the Checker reports this failure",
            checker.config.excess(risk.trace.delays),
            failure::title(&risk)
        )),
        None => {}
    }
    #[cfg(feature = "test-hooks")]
    checker.config.assert_untimed(&report);
    report
}

fn replay<'b>(checker: &Checker, trace: &Trace, body: &'b Body<'b>) -> Trace {
    // An expected failure is not explained, which would take many more runs.
    by_itself(&checker.expect(Expect::Fail), None, body, Work::Replay(trace), |session, explorer| {
        session.replay(explorer, trace, &Shown::No).trace
    })
}

/// Work outside a test: nothing is told to anybody, nothing is saved.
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
        checkpoint: None,
    };
    with_session(&setup, work, run).unwrap_or_else(|error| panic!("{error}"))
}

fn unknown_explorer(name: &str) -> ConfigError {
    let allowed = registry::NAMES.map(|name| format!("\"{name}\""));
    ConfigError::new("explorer", name, &format!("one of {}", allowed.join(", ")))
}
