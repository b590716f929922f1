//! Shows the progress and the results of a run: on the terminal, as diagrams, and in files for other programs.
//! Start with [`Report`] in this file, which receives the events of a run. `terminal.rs` lays out the text.
//!
//! Invariant: each test words its own numbers and claims about its search. This module only counts tests and seconds.

pub(crate) mod diagram;
pub(crate) mod export;
mod footnotes;
mod libtest;
mod old_reports;
mod printable;
pub(crate) mod progress;
pub(crate) mod reach;
pub(crate) mod saved_report;
pub(crate) mod saving;
pub(crate) mod style;
mod summary;
pub(crate) mod terminal;

use crate::{
    exit::error::Error,
    report::{progress::Meter, terminal::Terminal},
    run::{
        RunEvent,
        outcome::{Position, Status, TestRun},
    },
    suite::discover::Test,
};
use delay_formats::protocol::PinState;
use std::{
    collections::BTreeMap,
    io::{self, Write},
    time::Instant,
};
pub(crate) use summary::{Summary, Verbosity};

/// Follows a run and shows it.
#[derive(Debug)]
pub(crate) struct Report<'a, W> {
    tests: &'a [Test],
    terminal: Terminal<W>,
    meter: Meter,
    running: BTreeMap<usize, Option<Position>>,
    started: Instant,
    summary: Summary,
}

impl<'a, W: Write> Report<'a, W> {
    /// A report about `tests`, `skipped` further ones being left out.
    pub(crate) fn new(tests: &'a [Test], skipped: usize, terminal: Terminal<W>, meter: Meter) -> Self {
        let summary = Summary { meant: tests.len(), skipped, ..Summary::default() };
        Self { tests, terminal, meter, running: BTreeMap::new(), started: Instant::now(), summary }
    }

    /// The tests are one `--partition` of a run.
    pub(crate) fn set_partition(&mut self) {
        self.summary.is_partition = true;
    }

    /// Says what will run.
    pub(crate) fn begin(&mut self) -> Result<(), Error> {
        let Self { tests, terminal, summary, .. } = self;
        terminal.starting(tests, summary.skipped).map_err(Error::Output)
    }

    /// Shows what happened.
    pub(crate) fn tell(&mut self, happening: RunEvent) -> Result<(), Error> {
        match happening {
            RunEvent::Started(index) => {
                self.running.insert(index, None);
            }
            RunEvent::Progress(index, progress) => {
                self.running.insert(index, Some(progress));
            }
            RunEvent::Ended(index, run) => {
                self.running.remove(&index);
                self.count(index, &run);
                let Self { tests, terminal, meter, .. } = self;
                meter.hidden(|| terminal.ended(&tests[index], &run)).map_err(Error::Output)?;
            }
            RunEvent::Failing(index, failing) => {
                let Self { tests, terminal, meter, .. } = self;
                meter.hidden(|| terminal.minimising(&tests[index], &failing)).map_err(Error::Output)?;
            }
            RunEvent::Postponed(index) | RunEvent::Held(index) => drop(self.running.remove(&index)),
            RunEvent::Optimising => {
                let Self { terminal, meter, .. } = self;
                meter.hidden(|| terminal.optimising()).map_err(Error::Output)?;
            }
            RunEvent::Rebuilding => self.meter.end(),
            RunEvent::Rebuilt(time) => {
                self.started += time;
                self.meter.resume(self.tests.len());
            }
            RunEvent::Quiet => {}
        }
        self.show_progress().map_err(Error::Output)
    }

    fn count(&mut self, index: usize, run: &TestRun) {
        let summary = &mut self.summary;
        summary.without_choice += usize::from(run.pass().is_some_and(|it| it.has_no_choice));
        summary.sequential += usize::from(run.pass().is_some_and(|it| it.is_sequential));
        summary.databases.extend(&run.story.databases);
        summary.count_pairs(&run.story);
        summary.denied += usize::from(run.story.is_denied);
        match run.status() {
            status @ Status::Risk(_) => summary.risks.push((index, run.elapsed, status)),
            Status::Passed => summary.passed += 1,
            Status::Unfinished => {
                summary.unfinished += 1;
                summary.denied_open.extend(run.story.is_denied.then_some((index, run.elapsed, Status::Unfinished)));
            }
            Status::ExpectedFailure => summary.expected += 1,
            status @ (Status::Failed | Status::Error(_) | Status::Stopped) => {
                summary.failures.push((index, run.elapsed, status));
            }
        }
        summary.pending += run.story.pins.iter().filter(|pin| pin.state == PinState::Pending).count();
    }

    fn show_progress(&mut self) -> io::Result<()> {
        let Self { tests, terminal, meter, running, started, summary } = self;
        let line = progress::line(tests, running, summary);
        match meter.show(line, summary.run(), started.elapsed()) {
            Some(line) => terminal.running(&line),
            None => Ok(()),
        }
    }

    /// Shows the summary and returns it.
    pub(crate) fn finish(mut self) -> Result<Summary, Error> {
        self.meter.end();
        // By the names of their kinds, so `flavor` comes first: most real bugs are of that one.
        self.summary.risks.sort_by_key(|(index, _, status)| (format!("{status:?}"), *index));
        self.terminal.finish(self.tests, &self.summary, self.started.elapsed()).map_err(Error::Output)?;
        Ok(self.summary)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    #[test]
    fn the_time_of_the_summary_leaves_out_a_rebuild() {
        let mut written = Vec::new();
        let mut report = Report::new(&[], 0, Terminal::new(&mut written, Verbosity::Normal), Meter::Silent);
        report.started = report.started.checked_sub(Duration::from_secs(1)).unwrap();
        report.tell(RunEvent::Rebuilding).unwrap();
        // The rebuild is longer than the whole run, so no time is left on any machine.
        report.tell(RunEvent::Rebuilt(Duration::from_hours(24))).unwrap();
        report.finish().unwrap();
        let text = String::from_utf8(written).unwrap();
        assert!(text.contains("[   0.000s]"), "{text}");
    }
}
