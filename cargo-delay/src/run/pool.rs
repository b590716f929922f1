//! Runs the tests of a [`Plan`] on a pool of worker threads, and passes their events on to the calling thread.
//!
//! Invariant: no child outlives the run.

use super::{
    OnFailure, Plan, Provisional, RunEvent,
    child::{Files, POLL, execute},
    idle_cores,
    interrupt::{Interrupt, Wish},
    outcome::{Position, Story, TestRun},
    watchdog::Watchdog,
};
use crate::{exit::error::Error, suite::discover::Test};
use delay_formats::protocol::{Command as Request, Overrides, Progress};
use std::{
    path::Path,
    sync::{
        atomic::{AtomicBool, AtomicUsize, Ordering},
        mpsc::{self, RecvTimeoutError},
    },
    thread,
};

/// Runs the plan, and calls `tell` on this thread for each event. The first error ends the run, and no test starts after it.
pub(crate) fn run(plan: &Plan<'_>, tell: impl FnMut(RunEvent) -> Result<(), Error>) -> Result<(), Error> {
    run_in(scratch_directory()?.path(), plan, tell)
}

/// A new temporary directory for a run.
pub(super) fn scratch_directory() -> Result<tempfile::TempDir, Error> {
    let scratch = tempfile::Builder::new().prefix("cargo-delay-").tempdir();
    scratch.map_err(|error| Error::File { path: std::env::temp_dir(), error })
}

/// As [`run`], with a `scratch` directory that earlier rounds may have used.
pub(super) fn run_in(
    scratch: &Path,
    plan: &Plan<'_>,
    mut tell: impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<(), Error> {
    idle_cores::withdraw_all(scratch);
    let control =
        Control { interrupt: plan.interrupt, halted: AtomicBool::new(false), abandoned: AtomicBool::new(false) };
    let threads = plan.threads.min(plan.tests.len());
    let (next, busy) = (AtomicUsize::new(0), &AtomicUsize::new(threads));
    idle_cores::offer(scratch, threads..plan.cores);
    let (sender, receiver) = mpsc::channel();
    thread::scope(|scope| {
        for _ in 0..threads {
            let (sender, control, next) = (sender.clone(), &control, &next);
            scope.spawn(move || {
                work(plan, control, next, scratch, &sender);
                idle_cores::offer(scratch, busy.fetch_sub(1, Ordering::Relaxed) - 1..plan.cores);
            });
        }
        drop(sender);
        let result = listen(&receiver, &mut tell);
        if result.is_err() {
            control.abandoned.store(true, Ordering::Relaxed);
        }
        result
    })
}

/// Runs the tests one after another with their own settings. Returns one run for each.
pub(crate) fn each(tests: &[Test], request: Request, interrupt: &Interrupt) -> Result<Vec<TestRun>, Error> {
    let plan = Plan {
        tests,
        request,
        overrides: Overrides::default(),
        threads: 1,
        cores: 1,
        on_failure: OnFailure::GoOn,
        interrupt,
        provisional: None,
    };
    let mut runs = Vec::new();
    run(&plan, |event| {
        if let RunEvent::Ended(_, run) = event {
            runs.push(*run);
        }
        Ok(())
    })?;
    if runs.len() < tests.len() { Err(Error::Interrupted) } else { Ok(runs) }
}

/// Runs one test with its own settings.
pub(crate) fn one(test: &Test, request: Request, interrupt: &Interrupt) -> Result<TestRun, Error> {
    each(std::slice::from_ref(test), request, interrupt)?.pop().ok_or(Error::Interrupted)
}

/// Passes on what the workers send until all are gone.
fn listen(
    receiver: &mpsc::Receiver<Result<RunEvent, Error>>,
    tell: &mut impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<(), Error> {
    loop {
        match receiver.recv_timeout(4 * POLL) {
            Ok(happening) => tell(happening?)?,
            Err(RecvTimeoutError::Timeout) => tell(RunEvent::Quiet)?,
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        }
    }
}

/// The state that tells the workers when to stop.
#[derive(Debug)]
struct Control<'a> {
    interrupt: &'a Interrupt,
    /// No further test starts.
    halted: AtomicBool,
    /// Nobody listens any more.
    abandoned: AtomicBool,
}

impl Control<'_> {
    fn wish(&self) -> Wish {
        if self.abandoned.load(Ordering::Relaxed) { Wish::Kill } else { self.interrupt.wish() }
    }
}

/// Runs one test after another, until none is left or the run is halted.
fn work(
    plan: &Plan<'_>,
    control: &Control<'_>,
    next: &AtomicUsize,
    scratch: &Path,
    sender: &mpsc::Sender<Result<RunEvent, Error>>,
) {
    // A send fails only if nobody listens any more; `abandoned` then ends the loop.
    let tell = |happening| drop(sender.send(happening));
    let is_halted =
        || control.halted.load(Ordering::Relaxed) || plan.provisional.is_some_and(Provisional::is_superseded);
    let mut watchdog = Watchdog::default();
    while control.wish() == Wish::GoOn && !is_halted() {
        let index = next.fetch_add(1, Ordering::Relaxed);
        let Some(test) = plan.tests.get(index) else { return };
        tell(Ok(RunEvent::Started(index)));
        let shares_cores = plan.provisional.is_some_and(|it| it.is_building.load(Ordering::Relaxed));
        let overrides = Overrides {
            jobs: plan.overrides.jobs.map(|jobs| if shares_cores { jobs.div_ceil(2) } else { jobs }),
            beyond_bound: test.beyond_bound.map(str::to_owned).or_else(|| plan.overrides.beyond_bound.clone()),
            accepted_findings: test.accepted_findings.clone(),
            ..plan.overrides.clone()
        };
        let request = delay_formats::protocol::Request::new(plan.request.clone(), overrides);
        let files = Files::new(scratch, index);
        let on_news = |story: &mut Story, progress: Option<Progress>| {
            if let Some(progress) = progress {
                tell(Ok(RunEvent::Progress(
                    index,
                    Position { progress, budget_ms: story.terms.as_ref().and_then(|(terms, _)| terms.budget_ms) },
                )));
            }
            if let Some(failing) = story.failing.take() {
                tell(Ok(RunEvent::Failing(index, failing)));
            }
        };
        match request
            .save(&files.request)
            .map_err(|error| Error::File { path: files.request.clone(), error })
            .and_then(|()| execute(test, (&files, &mut watchdog), &|| control.wish(), plan.provisional, &on_news))
        {
            Ok(run) => {
                if plan.on_failure == OnFailure::Stop && !run.status().is_success() && !run.story.is_postponed {
                    control.halted.store(true, Ordering::Relaxed);
                }
                tell(Ok(RunEvent::Ended(index, Box::new(run))));
            }
            Err(error) => {
                control.halted.store(true, Ordering::Relaxed);
                tell(Err(error));
            }
        }
    }
}
