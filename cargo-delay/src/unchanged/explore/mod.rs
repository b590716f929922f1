//! The process that stands in for one unchanged test. To the runner it is a delay test: it reads a request and writes events.

mod attach;
mod bound;
mod budget;
mod execution;
mod finding;
mod late;
mod minimise;
mod names;
mod repair;
mod sampler;
mod search;
mod server;
mod statement;
mod story;
mod traces;
mod triage;

use super::{options::Policy, rounds::Turn};
use crate::command::attach::AttachArgs;
use budget::Budget;
use delay_formats::{
    protocol::{
        self, Command, Emitter, ErrorKind, Event, Finished, Overrides, Progress, REQUEST_ENV, Request, Started, Verdict,
    },
    trace::TestName,
};
use delay_sim::wire::{Limits, Schedule};
use execution::Execution;
use names::Names;
use serde::{Deserialize, Serialize};
use server::Server;
use std::{
    cell::OnceCell,
    env, io,
    path::{Path, PathBuf},
    process::ExitCode,
    rc::Rc,
    time::{Duration, Instant},
};

/// Holds a [`Job`] as JSON.
pub(super) const JOB_ENV: &str = "CARGO_DELAY_UNCHANGED_TEST";

/// An unchanged test, and how to explore it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Job {
    pub(super) binary: PathBuf,
    pub(super) binary_id: String,
    /// What cargo starts the binary with, if anything.
    pub(super) runner: Vec<String>,
    pub(super) map: PathBuf,
    /// Of the workspace.
    pub(super) root: String,
    pub(super) traces: PathBuf,
    pub(super) package: String,
    pub(super) krate: String,
    pub(super) path: String,
    pub(super) file: String,
    pub(super) line: u32,
    /// As `--tokio` and the package `delay-tokio` do.
    pub(super) denies_all: bool,
    pub(super) policy: Policy,
    /// If the run has a budget.
    pub(super) turn: Option<Turn>,
    /// A trace to step through, in place of the runner's request.
    pub(crate) attach: Option<(PathBuf, AttachArgs)>,
    /// The locked version, if the binary has a newer one.
    pub(super) replaced_tokio: Option<String>,
}

impl Job {
    /// A command that explores the test, in the directory and environment of `plain`.
    pub(crate) fn command(&self, plain: &std::process::Command) -> io::Result<std::process::Command> {
        let mut command = crate::build::in_place_of(plain, env::current_exe()?.as_ref());
        command.env(JOB_ENV, serde_json::to_string(self)?);
        Ok(command)
    }

    fn shown(&self, path: &Path) -> String {
        path.strip_prefix(&self.root).unwrap_or(path).display().to_string()
    }

    fn test_name(&self) -> TestName {
        let Self { package, krate, path, .. } = self.clone();
        TestName { package, krate, path }
    }
}

/// A verdict and its statement.
type Ended = (Verdict, String);

struct Session<'a> {
    job: &'a Job,
    emitter: &'a Emitter,
    server: Server,
    budget: Budget,
    /// The runner removes it to ask for an early end.
    request: Option<PathBuf>,
    started: Instant,
    /// The time that is kept for schedules with a late task.
    reserved: Duration,
    progress: Progress,
    /// The first execution that passed.
    usual: Option<Rc<Execution>>,
    /// The default schedule, once it has passed. Each search begins with it, and need not run it again.
    default: Option<(Schedule, Rc<Execution>)>,
    names: OnceCell<Rc<Names>>,
    /// Whether each schedule that ran twice did the same.
    repeats: bool,
}

pub(super) fn run(job: &str) -> io::Result<ExitCode> {
    let (job, emitter, started): (Job, _, _) = (serde_json::from_str(job)?, Emitter::from_env(), Instant::now());
    if let Some((trace, arguments)) = &job.attach {
        let scratch = tempfile::tempdir()?;
        return Session::start(&job, &emitter, &Overrides::default(), scratch.path())?.attach(trace, arguments);
    }
    let (file, line) = (job.file.clone(), job.line);
    emitter.send(Event::Started(Started { version: protocol::VERSION, test: job.path.clone(), file, line }));
    let invalid =
        |error: io::Error| (Verdict::Error { kind: ErrorKind::Invalid, message: error.to_string() }, String::new());
    let ((verdict, coverage), Progress { executions, steps, .. }) =
        serve(&job, &emitter).unwrap_or_else(|error| (invalid(error), Progress::default()));
    let (code, elapsed_ms) = (u8::from(!verdict.is_success()), started.elapsed().as_millis() as u64);
    let (states, covered) = (0, None);
    emitter.send(Event::Finished(Finished {
        verdict,
        coverage,
        summary: None,
        executions,
        steps,
        states,
        elapsed_ms,
        covered,
    }));
    Ok(code.into())
}

fn serve(job: &Job, emitter: &Emitter) -> io::Result<(Ended, Progress)> {
    let request = PathBuf::from(env::var_os(REQUEST_ENV).unwrap_or_default());
    let Request { command, overrides, version: _ } = Request::load(&request).map_err(io::Error::other)?;
    let mut session = Session::start(job, emitter, &overrides, &request.with_file_name(""))?;
    session.request = Some(request);
    let mut terms = session.budget.terms(job);
    if matches!(command, Command::Replay { .. } | Command::Follow { .. }) {
        terms.error_if_open = Some(ErrorKind::Invalid);
    }
    emitter.send(Event::Terms(terms));
    let ended = match command {
        Command::Replay { trace } => session.replay(trace.as_ref()),
        Command::Follow { trace, to } => session.follow(trace.as_ref(), to.as_ref()),
        Command::Test | Command::Reach | Command::Check { .. } => session.test(),
    };
    Ok((ended?, session.progress))
}

impl<'a> Session<'a> {
    fn start(job: &'a Job, emitter: &'a Emitter, overrides: &Overrides, scratch: &Path) -> io::Result<Self> {
        let (budget, server) = (Budget::new(overrides, job)?, Server::start(job, scratch)?);
        let (request, progress, usual, default, names) = Default::default();
        Ok(Self {
            job,
            emitter,
            server,
            budget,
            request,
            started: Instant::now(),
            reserved: Duration::ZERO,
            progress,
            usual,
            default,
            names,
            repeats: true,
        })
    }

    fn time_left(&self) -> Duration {
        self.budget.time().saturating_sub(self.started.elapsed())
    }

    /// Runs a schedule within the time that is left.
    fn execute(&mut self, schedule: &Schedule) -> io::Result<Rc<Execution>> {
        self.execute_within(schedule, self.budget.limits(self.time_left()))
    }

    /// The same, for the bound too.
    fn prove(&mut self, schedule: &Schedule) -> io::Result<Rc<Execution>> {
        self.execute_within(schedule, Limits { is_proving: true, ..self.budget.limits(self.time_left()) })
    }

    /// Runs a schedule that decides about a finding. That is not to depend on the time that is left.
    fn repeat(&mut self, schedule: &Schedule) -> io::Result<Rc<Execution>> {
        self.execute_within(schedule, self.budget.limits(Duration::MAX))
    }

    /// The same, for its events.
    fn narrate(&mut self, schedule: &Schedule) -> io::Result<Rc<Execution>> {
        self.execute_within(schedule, Limits { is_narrated: true, ..self.budget.limits(Duration::MAX) })
    }

    fn execute_within(&mut self, schedule: &Schedule, limits: Limits) -> io::Result<Rc<Execution>> {
        let execution =
            Rc::new(self.server.execute(schedule, limits, self.usual.as_ref().map(|usual| usual.totals))?);
        if self.usual.is_none() && execution.passes() {
            self.usual = Some(Rc::clone(&execution));
        }
        let (progress, elapsed_ms) = (&mut self.progress, self.started.elapsed().as_millis() as u64);
        progress.executions += 1;
        progress.steps += u64::from(execution.totals.steps);
        progress.delays = progress.delays.max(schedule.deviations.len() as u32);
        if elapsed_ms > progress.elapsed_ms + 200 {
            progress.elapsed_ms = elapsed_ms;
            self.emitter.send(Event::Progress(*progress));
        }
        Ok(execution)
    }

    /// The panics that a passing execution has too.
    fn usual_panics(&self) -> Vec<u32> {
        self.usual.as_ref().map_or_else(Vec::new, |usual| usual.panics())
    }

    fn names(&self) -> io::Result<Rc<Names>> {
        let names = self.names.get().cloned().map_or_else(|| Names::of(self.job).map(Rc::new), Ok)?;
        Ok(Rc::clone(self.names.get_or_init(|| names)))
    }

    fn is_interrupted(&self) -> bool {
        self.request.as_ref().is_some_and(|request| !request.exists())
    }
}
