//! `replay --step`, `--stop-at` and `--debugger` for an unchanged test.
//!
//! A schedule repeats, so stepping reads an execution that has run already. Only a debugger gets a live one.

use super::{
    connection::TemporaryDirectory,
    server::{self, print_output},
    session::Session,
};
use crate::{cli::attach::AttachArgs, exit::code::Code};
use delay_driver::{execution::Execution, need::Halt};
use delay_formats::{event::Event, protocol::ReplayOutcome};
use delay_sim::{
    access::ACCESS_ENV,
    places::PLACES_ENV,
    wire::{Kind, Limits, REQUEST_ENV, Schedule},
};
use std::{
    collections::BTreeMap,
    io::{self, Write as _},
    path::Path,
    process::ExitCode,
};

const HELP: &str = "Enter or n: next, a number or /text: go there, t: tasks, c: continue, q: quit";

fn line(Event { step, process, action, place, .. }: &Event) -> String {
    format!("{step:7}  {process}  {action}  {}", place.as_deref().unwrap_or_default()).trim_end().to_owned()
}

/// The first note from `from` on that has the text, or the first of all that is not before that step.
fn find(notes: &[Event], from: usize, wanted: &str) -> Option<usize> {
    if let Ok(step) = wanted.parse::<u64>() {
        return notes.iter().position(|note| note.step >= step);
    }
    let words = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    (from..notes.len()).find(|at| words(&line(&notes[*at])).contains(&words(wanted)))
}

impl Session {
    pub(super) fn attach(&mut self, trace: &Path, arguments: &AttachArgs) -> Result<ExitCode, Halt> {
        let (then, staged) = self.load_and_run(trace)?;
        let (schedule, execution) = staged.run;
        let story = self.titled_story(&execution, then.trace.violation.first())?;
        let notes = story.notes();
        let stop = arguments.stop().map(|wanted| find(&notes, 0, wanted).ok_or(wanted));
        let stop = stop.transpose().unwrap_or_else(|wanted| {
            eprintln!("warning: the execution has no step `{wanted}` to stop at");
            None
        });
        if let Some(debugger) = arguments.debugger().map_err(io::Error::other)? {
            let schedule = self.driver.with_usual_messages(&schedule)?.unwrap_or(schedule);
            return Ok(self.debug(&debugger, &schedule, stop.map_or(0, |at| notes[at].step as u32))?);
        }
        self.step(&execution, &notes, stop.unwrap_or(notes.len()))?;
        let replayed = self.compare(&then, &schedule, &execution)?;
        let (code, words) = match replayed.outcome {
            ReplayOutcome::AsRecorded => (Code::Ok, "as recorded".to_owned()),
            ReplayOutcome::VerdictDiffers => (Code::TestFailed, format!("recorded: {}\nseen now", replayed.recorded)),
            ReplayOutcome::Diverged => (Code::Diverged, format!("recorded: {}\nseen now", replayed.recorded)),
        };
        eprintln!("{words}: {}", replayed.seen);
        Ok(code.into())
    }

    fn debug(&mut self, debugger: &[String], schedule: &Schedule, stop: u32) -> io::Result<ExitCode> {
        let (temporary, limits) = (
            TemporaryDirectory::new(&self.driver.runner.scratch)?,
            Limits { stop, ..self.driver.budget.limits(self.driver.time_left()) },
        );
        let mut command = server::simulated(self.job, &self.job.binary, server::partner(schedule), debugger);
        command.env("TMPDIR", temporary.path());
        command.env(ACCESS_ENV, &self.driver.runner.gateway.file).env(PLACES_ENV, &self.driver.runner.files.file);
        self.driver.runner.prepare_servers(true)?;
        if stop > 0 {
            eprintln!(
                "the test will stop with SIGTRAP before step {stop}; `backtrace` shows your code below the simulator's"
            );
        }
        // Ctrl-C is the debugger's.
        let _ = ctrlc::set_handler(|| ());
        self.driver.runner.files.begin()?;
        let status = command.env(REQUEST_ENV, schedule.request(limits)).status();
        self.driver.runner.files.reset()?;
        let status = status.map_err(|error| io::Error::other(format!("cannot run {}: {error}", debugger[0])))?;
        Ok(status.code().and_then(|code| u8::try_from(code).ok()).map_or(ExitCode::FAILURE, ExitCode::from))
    }

    /// Shows the notes and prints up to `stop`, and goes on as standard input says.
    fn step(&self, execution: &Execution, notes: &[Event], mut stop: usize) -> io::Result<()> {
        let printed = |at: usize| {
            let is_earlier = |step: u32| notes.get(at).is_none_or(|note| u64::from(step) < note.step);
            let last = execution.events.iter().rfind(|event| event.kind == Kind::Print && is_earlier(event.step));
            last.map_or(0, |event| event.address)
        };
        let (mut at, mut shown, mut commands) = (0, 0, io::stdin().lines());
        eprintln!("{HELP}");
        loop {
            (at, shown) = if stop < at { (0, 0) } else { (at, shown) };
            for (next, note) in (at + 1..).zip(&notes[at..stop]) {
                writeln!(io::stdout(), "{}", line(note))?;
                let until = if note.action.verb.is_panic() { shown } else { printed(next).max(shown) };
                print_output(execution, self.job, std::mem::replace(&mut shown, until)..until)?;
            }
            at = stop;
            let Some(note) = notes.get(at) else { return print_output(execution, self.job, shown..) };
            eprint!("stopped before step {}\n(delay) ", line(note).trim_start());
            let Some(command) = commands.next().transpose()? else { return Ok(()) };
            match command.trim() {
                "" | "n" | "next" => stop += 1,
                "c" | "continue" => stop = notes.len(),
                "q" | "quit" => return Ok(()),
                "t" | "tasks" => {
                    let last: BTreeMap<_, _> = notes[..at].iter().map(|note| (&note.process, note)).collect();
                    for note in last.into_values() {
                        eprintln!("last: {}", line(note));
                    }
                }
                other => match other.strip_prefix('/').or(other.parse::<u64>().is_ok().then_some(other)) {
                    Some(wanted) if let Some(found) = find(notes, at + 1, wanted) => stop = found,
                    Some(wanted) => eprintln!("there is no step `{wanted}` from here on"),
                    None => eprintln!("{HELP}"),
                },
            }
        }
    }
}
