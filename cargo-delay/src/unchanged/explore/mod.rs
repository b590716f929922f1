//! The process that explores one unchanged test. It reads a request and writes events as a `#[delay_test]` does, so `run/` can treat both
//! kinds of test alike. Start with `run` in this file, then read `session.rs` and `verdict.rs`.
//!
//! The crate `delay-driver` chooses the schedules. This module runs them in the test binary, and turns findings into reports and traces.

mod attach;
mod attributes;
mod budget;
mod connection;
mod excused;
mod finding;
mod gateway;
mod ignored_join;
mod incident;
mod lazy_names;
mod lookahead;
mod migration;
mod needs;
mod pasted_test;
mod plain_run;
mod profile;
mod saved_directory;
mod saved_incident;
mod secrets;
mod server;
mod session;
mod sharing;
mod story;
mod symptom;
mod traces;
mod triage;
mod user_files;
mod verdict;

use crate::suite::job::Job;
use delay_formats::protocol::{
    self, Command, Emitter, ErrorKind, Event, Finished, Overrides, Progress, REQUEST_ENV, Request, Started, Verdict,
};
use session::{Ended, Session};
use std::{env, io, path::PathBuf, process::ExitCode, time::Instant};

/// Does what the runner asks of the test. `job` is a [`Job`] as JSON.
pub(crate) fn run(job: &str) -> io::Result<ExitCode> {
    // This process explores one test, so the job and the emitter live as long as the process.
    let job: &Job = Box::leak(Box::new(serde_json::from_str::<Job>(job)?));
    let (emitter, started) = (&*Box::leak(Box::new(Emitter::from_env())), Instant::now());
    if let Some((trace, arguments)) = &job.attach {
        let scratch = tempfile::tempdir()?;
        let mut session = Session::start(job, emitter, &Overrides::default(), scratch.path())?;
        return session.attach(trace, arguments).map_err(needs::as_error);
    }
    let (file, line) = (job.file.clone(), job.line);
    emitter.send(Event::Started(Started { version: protocol::VERSION, test: job.path.clone(), file, line }));
    let invalid =
        |error: io::Error| Ended::new(Verdict::Error { kind: ErrorKind::Invalid, message: error.to_string() }, "");
    let (Ended { verdict, details, summary, .. }, Progress { executions, steps, .. }) =
        serve(job, emitter).unwrap_or_else(|error| (invalid(error), Progress::default()));
    let (code, elapsed_ms) = (u8::from(!verdict.is_success()), started.elapsed().as_millis() as u64);
    emitter.send(Event::Finished(Finished {
        verdict,
        coverage: details,
        summary,
        executions,
        steps,
        states: 0,
        elapsed_ms,
        covered: None,
    }));
    Ok(code.into())
}

fn serve(job: &'static Job, emitter: &'static Emitter) -> io::Result<(Ended, Progress)> {
    let request = PathBuf::from(env::var_os(REQUEST_ENV).unwrap_or_default());
    let Request { command, overrides, version: _ } = Request::load(&request).map_err(io::Error::other)?;
    let mut session = Session::start(job, emitter, &overrides, &request.with_file_name(""))?;
    session.driver.runner.request = Some(request);
    let mut terms = session.terms.clone();
    if matches!(command, Command::Replay { .. } | Command::Follow { .. }) {
        terms.error_if_open = Some(ErrorKind::Invalid);
    }
    session.driver.runner.terms = Some(terms.clone());
    emitter.send(Event::Terms(terms));
    let ended = match command {
        Command::Replay { trace } => session.replay(trace.as_ref()),
        Command::Follow { trace, to } => session.follow(trace.as_ref(), to.as_ref()),
        Command::Test | Command::Reach | Command::Check { .. } => {
            let ended;
            (session, ended) = session.test_with_needs(&overrides)?;
            ended
        }
    };
    let ended = match ended.map_err(needs::as_error) {
        Err(error) if error.kind() == io::ErrorKind::Interrupted => session.not_explored(&error.to_string()),
        ended => ended?,
    };
    Ok((ended, session.driver.runner.progress))
}
