//! Runs a test once as `cargo test` would: outside the simulator, and on the user's real files.
//!
//! Such a run shows whether a test that passes under no schedule fails by itself, and writes the outputs of a test that was explored in a private copy.
//! A run that is killed cannot put back a file that it has set aside. So a run that changes the user's files is given time to end.
//! The simulator's `calls/confined.rs` limits the addresses that this run can reach.

use super::{
    server::{self, Server},
    session::{Ended, Session},
    user_files::Holder,
};
use crate::run::{family::Family, outcome::is_sigkill};
use delay_driver::{
    driver::Runner as _,
    execution::{Execution, out_of_memory},
};
use delay_formats::{
    memory::KILLED,
    protocol::{Event, Terms, Verdict},
};
use delay_sim::{
    access::{ACCESS_ENV, CONFINED_ENV},
    places::PLACES_ENV,
    procfs,
    wire::{Fact, MAP_ENV},
};
use std::{
    fs, io,
    process::{Child, Stdio},
    thread,
    time::{Duration, Instant},
};

/// A test that is stuck in the simulator is taken to hang outside too, if it has not ended there after this long.
pub(super) const HANGS_AFTER: Duration = Duration::from_secs(5);

/// A run that changes the user's files gets at least this long, unless it is in a deadlock.
const PATIENCE_IF_CHANGING: Duration = Duration::from_mins(10);

/// A test whose sleeps add up to more than this is not run for its outputs.
const OUTPUT_SLEEPS_MAX: Duration = Duration::from_mins(1);

const POLL: Duration = Duration::from_millis(5);

/// How the test ends outside the simulator.
#[derive(PartialEq, Eq)]
pub(super) enum Plain {
    Passes,
    Fails,
    /// The test had not ended after this long.
    GoesOn(Duration),
    /// The text says which limit the test has passed.
    OutOfMemory(String),
    /// The test was ended when it tried to reach this address, which the user has not named.
    Refused(String),
}

impl Session {
    /// Runs the test as `cargo test` would, and gives up after the `patience` if that is safe. The test reaches only the named servers.
    pub(super) fn run_plainly(&mut self, patience: Duration, is_shown: bool) -> io::Result<Plain> {
        if self.driver.runner.is_interrupted() {
            return Ok(Plain::GoesOn(Duration::ZERO));
        }
        let holder = if self.driver.runner.files.are_at_stake { Holder::ChangingRun } else { Holder::PlainRun };
        self.driver.runner.prepare_servers(true)?;
        self.driver.runner.lock_workspace(holder)?;
        let longest = patience.max(PATIENCE_IF_CHANGING).as_millis() as u64;
        let terms = self.driver.runner.terms.as_ref().unwrap_or(&self.terms);
        let deadline_ms = self.terms.deadline_ms.map(|it| it.saturating_add(longest));
        self.emitter.send(Event::Terms(Terms { deadline_ms, ..terms.clone() }));
        let plain = self.start_plainly(is_shown).and_then(|child| self.await_plain_run(child, patience));
        self.driver.runner.renew_deadline();
        let Server { files, lock, .. } = &mut self.driver.runner;
        if files.are_changing() && !matches!(plain, Ok(Plain::Passes | Plain::Fails)) {
            let text = "its run outside the simulator did not reach its end, so check the files that the test changes";
            self.emitter.send(Event::Warning { text: text.to_owned() });
        }
        files.end_plain_run().and(lock.release(holder)).and(plain)
    }

    fn start_plainly(&self, is_shown: bool) -> io::Result<Child> {
        let (Server { gateway, files, .. }, job) = (&self.driver.runner, self.job);
        let output = if is_shown { Stdio::inherit } else { Stdio::null };
        let mut command = server::command(job, &job.binary, &job.runner);
        command.env(MAP_ENV, &job.map).env(ACCESS_ENV, &gateway.file).env(PLACES_ENV, &files.file);
        command.env(CONFINED_ENV, gateway.file.with_extension("refused"));
        command.stdin(Stdio::null()).stdout(output()).stderr(output()).spawn()
    }

    fn await_plain_run(&self, mut child: Child, patience: Duration) -> io::Result<Plain> {
        let (runner, memory) = (&self.driver.runner, self.driver.budget.memory);
        let (started, mut family) = (Instant::now(), Family::of(child.id()));
        let mut last_active = started;
        let end = loop {
            if let Some(status) = child.try_wait()? {
                return Ok(match status.success() {
                    _ if let Ok(address) = fs::read_to_string(runner.gateway.file.with_extension("refused")) => {
                        Plain::Refused(address)
                    }
                    true => Plain::Passes,
                    false if is_sigkill(&status.to_string()) => Plain::OutOfMemory(KILLED.to_owned()),
                    false => Plain::Fails,
                });
            }
            if family.resident() > memory {
                break Plain::OutOfMemory(out_of_memory(memory));
            }
            let is_changing = runner.files.are_changing();
            // A child or a server could still wake the test.
            let is_alone = family.is_alone() && runner.gateway.used().next().is_none();
            if !(is_changing && is_alone && procfs::waits_without_timeout(child.id())) {
                last_active = Instant::now();
            }
            let limit = if is_changing { patience.max(PATIENCE_IF_CHANGING) } else { patience };
            // After an interrupt, the command gives a changing run a few more seconds before it kills this process.
            let gives_up = if is_changing { last_active.elapsed() > HANGS_AFTER } else { runner.is_interrupted() };
            if gives_up || started.elapsed() > limit {
                break Plain::GoesOn(started.elapsed().min(limit));
            }
            thread::sleep(POLL);
        };
        family.kill();
        child.kill().and_then(|()| child.wait()).map(|_| end)
    }

    /// Remembers whether the `first` execution has changed the copy of the workspace, so that [`Self::write_outputs`] can make those
    /// changes in the real one. Call this before any other execution runs.
    pub(super) fn note_outputs(&self, first: &Execution) -> io::Result<()> {
        let files = &self.driver.runner.files;
        // A test that starts a `Node` cannot run outside the simulator.
        if first.has(Fact::HasNodes) || !files.has_changed_copy {
            return Ok(());
        }
        if first.has(Fact::PausesTime) || first.virtual_time() <= OUTPUT_SLEEPS_MAX {
            return files.note_outputs();
        }
        let text = "its changes to the workspace were not written, because its sleeps would take over a minute";
        self.emitter.send(Event::Warning { text: text.to_owned() });
        Ok(())
    }

    /// Runs a test that has `ended` without a failure on the real workspace, if its default schedule has left changes in the copy.
    pub(super) fn write_outputs(&mut self, ended: Ended) -> io::Result<Ended> {
        let has_no_failure = matches!(ended.verdict, Verdict::Passed | Verdict::Unfinished | Verdict::Risk(_));
        let runner = &mut self.driver.runner;
        if !has_no_failure || self.is_postponed || runner.is_interrupted() || !runner.files.has_unwritten_outputs() {
            return Ok(ended);
        }
        runner.files.are_at_stake = true;
        match self.run_plainly(PATIENCE_IF_CHANGING, true) {
            Ok(Plain::Fails) => {
                let text =
                    "it passes in the simulator, but fails when it runs as under `cargo test` to write its outputs";
                Ok(match self.doubt_about_plain_failure() {
                    Some(doubt) => self.inconclusive(&format!("{text}, {doubt}")),
                    None => Ended::new(self.failure_verdict(), text),
                })
            }
            Err(error) if error.kind() != io::ErrorKind::Interrupted => Err(error),
            _ => Ok(ended),
        }
    }

    /// Why a failure outside the simulator may be our fault, as the end of a sentence.
    pub(super) fn doubt_about_plain_failure(&self) -> Option<String> {
        let leftover = self.driver.runner.files.leftover.as_ref()?;
        Some(format!("perhaps because a schedule that was stopped has left {}; remove that first", leftover.display()))
    }
}
