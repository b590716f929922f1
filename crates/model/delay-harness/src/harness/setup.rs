//! Starts a session on a thread of its own, with the explorer and the budget that the settings ask for.

use super::{
    body::Counted,
    checkpoint::Checkpoint,
    config::{Inconclusive, Resolved},
    confinement::Confinement,
    quiet::{self, Prints},
    session::{Failure, Risks, Session, Standing, Work},
};
use delay_core::{
    explorer::Explorer,
    live::{Body, traced},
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
    settings::{Algorithm, ConfigError},
    trace::TestName,
    verdict::Violation,
};
use std::{any::type_name, fmt, sync::atomic::AtomicBool, time::Duration};

/// The explorers that the portfolio runs beside the test's own.
const PORTFOLIO: [&str; 3] = ["rtc", "rr", "prr"];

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
pub(super) struct Setup<'s, 'b> {
    pub(super) body: &'b Body<'b>,
    pub(super) test: TestName,
    pub(super) resolved: &'s Resolved,
    pub(super) own_explorer: Option<&'s dyn OwnExplorer>,
    pub(super) interrupted: &'s AtomicBool,
    pub(super) progress: &'s (dyn Fn(Duration, &Progress) + Sync),
    pub(super) prints: Prints,
    pub(super) on_failure: &'s (dyn Fn(&Failure) + Sync),
    pub(super) on_risk: &'s (dyn Fn(&Failure) + Sync),
    /// Whether the user has pinned or accepted a failure.
    pub(super) standing: &'s (dyn Fn(&Violation) -> Standing + Sync),
    pub(super) checkpoint: Option<&'s Checkpoint>,
    /// Keeps the session from changing the user's files.
    pub(super) confinement: Option<&'s Confinement>,
}

/// Starts a session for the work, and hands it to `run` with its explorer. Fails if that is unknown.
pub(super) fn with_session<T: Send>(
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
        (options.time, options.skew, options.clocks) = (trace.time, trace.skew, trace.clocks);
    }
    quiet::install_hook();
    on_own_thread(|| {
        if let Some(confinement) = setup.confinement {
            confinement.confine_this_thread();
        }
        let budget = Budget::start(settings.limits, setup.interrupted, setup.progress).within(Room::new(&settings));
        let baseline_time = resolved.baseline_time();
        #[cfg(feature = "test-hooks")]
        let (budget, baseline_time) = resolved.config.patient(&budget, baseline_time);
        let body = Counted::new(setup.body);
        let is_portfolio = settings.mode == Algorithm::Portfolio;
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
            beyond_bound: resolved.config.beyond_bound,
            on_risk: setup.on_risk,
            standing: setup.standing,
            risks: Risks::default(),
            unconfirmed: Vec::new(),
            prints: setup.prints,
            checkpoint: setup.checkpoint,
            work,
            others: others.filter_map(|other| registry::by_name(other, seed)).collect(),
            expect: resolved.config.expect,
            own_faults: resolved.own_faults,
            requested_faults: resolved.requested_faults,
        };
        let explorer = match setup.own_explorer.filter(|own| own.name() == explorer) {
            Some(own) => own.make(seed),
            None => registry::by_name(explorer, seed).ok_or_else(|| unknown_explorer(explorer))?,
        };
        Ok(run(&mut session, &explorer))
    })
}

pub(super) fn unknown_explorer(name: &str) -> ConfigError {
    let allowed = registry::NAMES.map(|name| format!("\"{name}\""));
    ConfigError::new("explorer", name, &format!("one of {}", allowed.join(", ")))
}
