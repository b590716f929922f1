//! Runs a test once outside the simulator, to show whether a test that passes under no schedule fails by itself.
//!
//! The run has the same private view of the files as the schedules, so it can be killed at any moment.
//! The simulator's `calls/confined.rs` limits the addresses that it can reach.

use super::{
    connection::TemporaryDirectory,
    secrets::SECRETS,
    server::{self, OUTPUT_BYTES_MAX, Server},
    session::Session,
    user_files::permission_note,
};
use crate::run::{family::Family, outcome::is_sigkill};
use delay_driver::{
    driver::Runner as _,
    execution::{Execution, out_of_memory},
    need::{Halt, Need},
};
use delay_formats::{
    memory::KILLED,
    protocol::{Event, Terms},
};
use delay_sim::{
    access::{ACCESS_ENV, CONFINED_ENV},
    places::{PLACES_ENV, REPLIES_EXTENSION},
    wire::{End, Fact, MAP_ENV, Reply},
};
use std::{
    fs::{self, File},
    io::{self, BufReader, Read as _, Write as _},
    process::{Child, Stdio},
    thread,
    time::{Duration, Instant},
};

/// A test that is stuck in the simulator is taken to hang outside too, if it has not ended there after this long.
pub(super) const HANGS_AFTER: Duration = Duration::from_secs(5);

const POLL: Duration = Duration::from_millis(5);

/// The facts which show that the test has seen other files than under `cargo test`. Each fact names a path, and comes with the words
/// that the result prints before and after that path.
const DOUBTS: [(Fact<String>, &str, &str); 3] = [
    (Fact::ChangesView, "its change to", "went to a private view of the files"),
    (Fact::LeavesFiles, "earlier schedules have left", "behind"),
    (Fact::MissesBuildPath, "it looks for", "from a build directory that is not that of `cargo test`"),
];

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
    /// The test was ended before it changed one of the user's files. The text says how it would have.
    Stopped(String),
}

pub(super) struct PlainRun {
    pub(super) end: Plain,
    /// What the guard of the user's files has said, and what the test has printed.
    execution: Execution,
}

impl PlainRun {
    /// Why the protection of the user's files may be the reason that both this run and a `simulated` one fail, as the end of a sentence.
    pub(super) fn doubt(&self, simulated: &Execution) -> Option<String> {
        let both = [&self.execution, simulated];
        let explain = |(fact, before, after): &(Fact<String>, &str, &str)| {
            both.iter().find_map(|it| it.value(*fact)).map(|path| format!("perhaps because {before} {path} {after}"))
        };
        let passes_own_path = both.iter().any(|it| it.has(Fact::ReadsOwnPath) && it.has(Fact::HasChildren));
        let own_path = "perhaps because a child process cannot see the paths that `current_exe` leads to";
        let permission = permission_note(&self.execution.output).map(|note| format!("and {note}"));
        let doubt =
            permission.or_else(|| DOUBTS.iter().find_map(explain)).or(passes_own_path.then(|| own_path.to_owned()))?;
        Some(format!("{doubt}; run it with `cargo test`"))
    }
}

impl Session {
    /// Runs the test outside the simulator, and gives up after the `patience`. The test reaches only the named servers.
    pub(super) fn run_plainly(&mut self, patience: Duration, is_shown: bool) -> Result<PlainRun, Halt> {
        loop {
            if self.driver.runner.is_interrupted() {
                return Ok(PlainRun { end: Plain::GoesOn(Duration::ZERO), execution: Execution::default() });
            }
            self.driver.runner.prepare_servers(true)?;
            let _turn = self.driver.runner.take_turn()?;
            let terms = self.driver.runner.terms.as_ref().unwrap_or(&self.terms);
            let deadline_ms = self.terms.deadline_ms.map(|it| it.saturating_add(patience.as_millis() as u64));
            self.emitter.send(Event::Terms(Terms { deadline_ms, ..terms.clone() }));
            let run = self.try_plainly(patience);
            self.driver.runner.renew_deadline();
            let PlainRun { end, mut execution } = run?;
            let need = self.driver.runner.files.reset()?.or_else(|| Need::of(&execution));
            if need.map(|need| self.driver.runner.grant(need, &mut execution)).transpose()?.flatten().is_none() {
                if is_shown {
                    io::stdout().write_all(&execution.output)?;
                }
                let stop = execution.ended_by(End::EndangersFiles).map(|why| Plain::Stopped(why.to_owned()));
                return Ok(PlainRun { end: stop.unwrap_or(end), execution });
            }
        }
    }

    /// Runs the test with the view as it is now.
    fn try_plainly(&self, patience: Duration) -> io::Result<PlainRun> {
        let (Server { gateway, files, scratch, .. }, job) = (&self.driver.runner, self.job);
        let (temporary, refusal) = (TemporaryDirectory::new(scratch)?, gateway.file.with_extension("refused"));
        let (replies, output) = (refusal.with_extension(REPLIES_EXTENSION), temporary.path().with_extension("output"));
        File::create(&replies)?;
        let printed = File::options().append(true).create(true).open(&output)?;
        let mut command = server::command(job, &job.binary, None, &job.runner);
        command.env(MAP_ENV, &job.map).env(ACCESS_ENV, &gateway.file).env(PLACES_ENV, &files.file);
        command.env(CONFINED_ENV, &refusal).env("TMPDIR", temporary.path());
        command.stdin(Stdio::null()).stdout(printed.try_clone()?).stderr(printed.try_clone()?);
        files.begin()?;
        let end = self.await_plain_run(command.spawn()?, patience, &printed)?;
        let last_reply = format!("\n{}\n", Reply::Exit(0));
        let execution = Execution::read(&mut BufReader::new(File::open(replies)?.chain(last_reply.as_bytes())))?;
        let mut execution = Execution { output: fs::read(&output)?, ..execution.unwrap_or_default() };
        SECRETS.hide_all_in(&mut execution.output);
        fs::remove_file(output)?;
        Ok(PlainRun { end: fs::read_to_string(refusal).map_or(end, Plain::Refused), execution })
    }

    /// Waits for the test, and then kills what is left of its processes. `printed` is the file with its output.
    fn await_plain_run(&self, mut child: Child, patience: Duration, printed: &File) -> io::Result<Plain> {
        let (runner, memory) = (&self.driver.runner, self.driver.budget.memory);
        let (started, mut family) = (Instant::now(), Family::of(child.id()));
        let end = loop {
            match child.try_wait()? {
                Some(status) if status.success() => break Plain::Passes,
                Some(status) if is_sigkill(&status.to_string()) => break Plain::OutOfMemory(KILLED.to_owned()),
                Some(_) => break Plain::Fails,
                None if family.resident() > memory => break Plain::OutOfMemory(out_of_memory(memory)),
                None if runner.is_interrupted() || started.elapsed() > patience => {
                    break Plain::GoesOn(started.elapsed().min(patience));
                }
                // The end of the output shows the failure.
                None if printed.metadata()?.len() > OUTPUT_BYTES_MAX => printed.set_len(0)?,
                None => thread::sleep(POLL),
            }
        };
        family.kill();
        child.kill().and_then(|()| child.wait()).map(|_| end)
    }
}
