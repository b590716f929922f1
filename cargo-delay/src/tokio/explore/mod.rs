//! The process that stands in for one tokio test. To the runner it is a delay test: it reads a request and writes events.

mod budget;
mod execution;
mod finding;
mod sampler;
mod search;
mod story;
mod traces;

use budget::Budget;
use delay_formats::{
    protocol::{self, Command, Emitter, ErrorKind, Event, Finished, Progress, REQUEST_ENV, Request, Started, Verdict},
    trace::TestName,
};
use delay_sim::wire::{Limits, Schedule, Totals};
use execution::{Execution, Server};
use serde::{Deserialize, Serialize};
use std::{
    env, io,
    path::{Path, PathBuf},
    process::ExitCode,
    time::Instant,
};

/// Holds a [`Job`] as JSON.
pub(super) const JOB_ENV: &str = "CARGO_DELAY_TOKIO_TEST";

/// A tokio test, and how to explore it.
#[derive(Debug, Clone, Serialize, Deserialize)]
pub(crate) struct Job {
    pub(super) binary: PathBuf,
    pub(super) map: PathBuf,
    /// Of the workspace.
    pub(super) root: String,
    pub(super) traces: PathBuf,
    pub(super) package: String,
    pub(super) krate: String,
    pub(super) path: String,
    pub(super) file: String,
    pub(super) line: u32,
    pub(super) settings: String,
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
    request: PathBuf,
    started: Instant,
    progress: Progress,
    /// Of the first execution that passed.
    usual: Option<Totals>,
    /// Whether each schedule that ran twice did the same.
    repeats: bool,
}

pub(super) fn run(job: &str) -> io::Result<ExitCode> {
    let (job, emitter, started): (Job, _, _) = (serde_json::from_str(job)?, Emitter::from_env(), Instant::now());
    let (file, line) = (job.file.clone(), job.line);
    emitter.send(Event::Started(Started { version: protocol::VERSION, test: job.path.clone(), file, line }));
    let invalid =
        |error: io::Error| (Verdict::Error { kind: ErrorKind::Invalid, message: error.to_string() }, String::new());
    let ((verdict, coverage), Progress { executions, steps, .. }) =
        serve(&job, &emitter, started).unwrap_or_else(|error| (invalid(error), Progress::default()));
    let (code, elapsed_ms) = (u8::from(!verdict.is_success()), started.elapsed().as_millis() as u64);
    emitter.send(Event::Finished(Finished {
        verdict,
        coverage,
        executions,
        steps,
        states: 0,
        elapsed_ms,
        covered: None,
    }));
    Ok(code.into())
}

fn serve(job: &Job, emitter: &Emitter, started: Instant) -> io::Result<(Ended, Progress)> {
    let request = PathBuf::from(env::var_os(REQUEST_ENV).unwrap_or_default());
    let Request { command, overrides, version: _ } = Request::load(&request).map_err(io::Error::other)?;
    let (budget, server) = (Budget::new(&overrides)?, Server::start(job, &request.with_file_name(""))?);
    let mut session = Session {
        job,
        emitter,
        server,
        budget,
        request,
        started,
        progress: Progress::default(),
        usual: None,
        repeats: true,
    };
    let ended = match command {
        Command::Replay { trace } => session.replay(trace.as_ref()),
        Command::Follow { trace, to } => session.follow(trace.as_ref(), to.as_ref()),
        Command::Test | Command::Reach | Command::Check { .. } => session.test(),
    };
    Ok((ended?, session.progress))
}

impl Session<'_> {
    fn execute(&mut self, schedule: &Schedule) -> io::Result<Execution> {
        self.execute_within(schedule, self.budget.limits())
    }

    fn narrate(&mut self, schedule: &Schedule) -> io::Result<Execution> {
        self.execute_within(schedule, Limits { is_narrated: true, ..self.budget.limits() })
    }

    fn execute_within(&mut self, schedule: &Schedule, limits: Limits) -> io::Result<Execution> {
        let execution = self.server.execute(schedule, limits, self.usual)?;
        self.usual = self.usual.or(execution.passes().then_some(execution.totals));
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

    fn is_interrupted(&self) -> bool {
        !self.request.exists()
    }
}
