//! What `#[observer]` expands to: checks recordings when cargo-delay asks for it.
//!
//! Invariant: without a request nothing is claimed. The test is ignored then, and run all the same it makes its observer, so that mistakes in
//! that show, and says how it is meant to be run.

use super::test::{finished, milliseconds, start};
use delay_api::{
    record,
    record::{Extent, Observer, Verdict},
};
use delay_explorers::search::budget::Budget;
use delay_formats::{
    protocol,
    protocol::{Command, Emitter, ErrorKind, Event, Finding, Finished, REQUEST_ENV, Request, Verdict as VerdictEvent},
    settings::Limits,
};
use std::{env, panic::resume_unwind, path::Path, sync::atomic::AtomicBool};

/// Runs an observer.
///
/// # Panics
/// If a monitor objects, or nothing could be checked; the payload says so.
pub fn observe(record: &str, make: fn() -> Observer) {
    let (record, emitter) = start(record);
    let interrupted = AtomicBool::new(false);
    let clock = Budget::start(Limits::default(), &interrupted, &|_, _| {});
    let (verdict, coverage) = answer(&emitter, make);
    let elapsed_ms = milliseconds(clock.elapsed());
    if !emitter.is_heard() {
        println!("{}: {coverage}", record.path);
    }
    let message = match &verdict {
        VerdictEvent::Error { kind: _, message } => Some(message.clone()),
        VerdictEvent::Failed => Some(coverage.clone()),
        VerdictEvent::Passed | VerdictEvent::Unfinished | VerdictEvent::Risk(_) | VerdictEvent::ExpectedFailure => None,
    };
    emitter.send(Event::Finished(Finished { coverage, elapsed_ms, ..finished(verdict, None) }));
    if let Some(message) = message {
        // Not `panic!`: everything a person needs was told; the payload is for libtest.
        resume_unwind(Box::new(format!("{}: {message}", record.path)));
    }
}

/// The verdict, and what was checked.
fn answer(emitter: &Emitter, make: fn() -> Observer) -> (VerdictEvent, String) {
    let error = |kind, message: String| (VerdictEvent::Error { kind, message }, String::new());
    let request = env::var_os(REQUEST_ENV).map(|path| Request::load(Path::new(&path))).transpose();
    let (recordings, extent) = match request.map(|request| request.map(|request| request.command)) {
        Ok(Some(Command::Check { recordings, extent })) => (recordings, extent),
        Ok(Some(Command::Test | Command::Reach | Command::Follow { .. } | Command::Replay { trace: _ })) => {
            return error(ErrorKind::Invalid, "an observer checks recordings: cargo delay check FILE..".to_owned());
        }
        Ok(None) => {
            let observer = make();
            return (VerdictEvent::Passed, format!("{observer:?}; it checks recordings: cargo delay check FILE.."));
        }
        Err(problem) => return error(ErrorKind::Invalid, problem),
    };
    let extent = match extent {
        protocol::Extent::Whole => Extent::Whole,
        protocol::Extent::Part => Extent::Part,
    };
    let checked = match record::check(&recordings, make(), extent) {
        Ok(checked) => checked,
        Err(unreadable) => return error(ErrorKind::Invalid, unreadable.to_string()),
    };
    for (title, report) in checked.findings() {
        emitter.send(Event::Finding(Finding {
            title,
            report: report.as_str().into(),
            trace_path: None,
            replay: String::new(),
        }));
    }
    for text in checked.warnings() {
        emitter.send(Event::Warning { text });
    }
    match checked.verdict() {
        Verdict::Holds => (VerdictEvent::Passed, checked.sentences()),
        Verdict::Violated => (VerdictEvent::Failed, checked.sentences()),
        Verdict::Unheard if !checked.undecided.is_empty() => (VerdictEvent::Unfinished, checked.sentences()),
        Verdict::Unheard => {
            let message = format!("nothing was checked: {}", checked.sentences());
            (VerdictEvent::Error { kind: ErrorKind::Unheard, message }, checked.sentences())
        }
    }
}
