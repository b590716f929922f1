//! Has the test binary run one schedule after another.

use super::{
    JOB_ENV, Job,
    execution::{Execution, too_large},
};
use crate::{
    family::Family,
    outcome::{KILLED, is_sigkill},
};
use delay_formats::protocol::{EVENTS_ENV, REQUEST_ENV};
use delay_sim::wire::{Fact, Limits, MAP_ENV, OUTPUT_ENV, Reply, Schedule, Totals};
use std::{
    fs::{self, File},
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    path::{Path, PathBuf},
    process::{Child, ChildStdin, ChildStdout, Command, Stdio},
    thread,
    time::{Duration, Instant},
};
use tempfile::TempDir;

/// The simulator keeps Rust's prints below this. C's go past it.
const OUTPUT_BYTES_MAX: u64 = 4 << 20;

/// The test binary, stopped before its `main`.
pub(super) struct Server {
    child: Child,
    requests: ChildStdin,
    replies: BufReader<ChildStdout>,
    output: PathBuf,
    /// The test's `TMPDIR`, emptied before each execution.
    temporary: TempDir,
    runner: Option<String>,
}

/// How the test ends outside the simulator.
#[derive(PartialEq, Eq)]
pub(super) enum Plain {
    Passes,
    Fails,
    /// It had not ended when we gave up.
    GoesOn,
    /// With the words for it.
    OutOfMemory(String),
}

/// The test alone, started by the program and words in `through`, if there are any.
fn command(job: &Job, through: &[String]) -> Command {
    let mut command = Command::new(through.first().map_or(job.binary.as_os_str(), AsRef::as_ref));
    if let [_, words @ ..] = through {
        command.args(words).arg(&job.binary);
    }
    command.args(["--exact", &job.path, "--include-ignored", "--nocapture", "--test-threads=1", "--quiet"]);
    command.env_remove(JOB_ENV).env_remove(REQUEST_ENV).env_remove(EVENTS_ENV);
    command
}

/// The same in the simulator.
pub(super) fn simulated(job: &Job, through: &[String], temporary: &Path) -> Command {
    let mut command = command(job, through);
    command.env(MAP_ENV, &job.map).env("TMPDIR", temporary);
    // These would cost time in every execution, change its steps, or leave files for failing schedules.
    command.env_remove("TERM").env("RUST_BACKTRACE", "0").env_remove("RUST_LIB_BACKTRACE").env("INSTA_UPDATE", "no");
    command
}

impl Server {
    pub(super) fn start(job: &Job, scratch: &Path) -> io::Result<Self> {
        let temporary = tempfile::Builder::new().prefix("").tempdir_in(scratch)?;
        let (output, mut command) =
            (temporary.path().with_extension("output"), simulated(job, &job.runner, temporary.path()));
        let mut child = command.env(OUTPUT_ENV, &output).stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let (requests, replies) = child.stdin.take().zip(child.stdout.take()).expect("both are piped");
        Ok(Self {
            child,
            requests,
            replies: BufReader::new(replies),
            output,
            temporary,
            runner: job.runner.first().cloned(),
        })
    }

    pub(super) fn execute(
        &mut self,
        schedule: &Schedule,
        limits: Limits,
        usual: Option<Totals>,
    ) -> io::Result<Execution> {
        if !fs::read_dir(&self.temporary).is_ok_and(|mut entries| entries.next().is_none()) {
            // What cannot be removed shows as a difference between executions.
            let _ = fs::remove_dir_all(&self.temporary);
            fs::create_dir_all(&self.temporary)?;
        }
        let output = limits.is_narrated.then(|| self.new_output()).transpose()?;
        // If it has ended, the missing answer says more.
        let _ = self.requests.write_all(schedule.request(limits).as_bytes());
        let mut execution = Execution::default();
        for line in self.replies.by_ref().split(b'\n') {
            match Reply::parse(&String::from_utf8_lossy(&line?)) {
                Some(Reply::Candidate(candidate)) => execution.candidates.push(candidate),
                Some(Reply::Swept(swept)) => execution.swept.push(swept),
                Some(Reply::Taken(taken)) => execution.taken.push(taken),
                Some(Reply::Event(event)) => execution.events.push(event),
                Some(Reply::Fact(fact, text)) => drop(execution.facts.insert(fact, text)),
                Some(Reply::Totals(totals)) => execution.totals = totals,
                Some(Reply::Exit(status)) => {
                    execution.outcome = execution.judge(status, limits, usual);
                    if execution.passes() && !execution.has(Fact::HasBody) {
                        return Err(io::Error::other(UNSEEN));
                    }
                    output.map(|file| file.take(OUTPUT_BYTES_MAX).read_to_end(&mut execution.output)).transpose()?;
                    return Ok(execution);
                }
                None => {}
            }
        }
        let cause = self.runner.as_ref().map_or_else(String::new, |runner| {
            format!(". Does cargo's runner `{runner}` pass on the environment, standard input and standard output?")
        });
        Err(io::Error::other(format!(
            "the simulator in the test binary does not answer ({}){cause}",
            self.child.wait()?
        )))
    }

    fn new_output(&self) -> io::Result<File> {
        // Truncating would make ext4 write the old contents out.
        let _ = fs::remove_file(&self.output);
        File::create_new(&self.output)
    }
}

const UNSEEN: &str = "the simulator has not seen the test run. Does the test leave by `_exit`, or does a sanitizer or a \
                      preloaded library take `pthread_create`?";

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

/// Runs the test once as `cargo test` would, until it has more than `memory` bytes or `gives_up` says so.
pub(super) fn run_plainly(
    job: &Job,
    is_shown: bool,
    memory: u64,
    gives_up: impl Fn(Duration) -> bool,
) -> io::Result<Plain> {
    let output = if is_shown { Stdio::inherit } else { Stdio::null };
    let (started, mut child) =
        (Instant::now(), command(job, &job.runner).stdin(Stdio::null()).stdout(output()).stderr(output()).spawn()?);
    let mut family = Family::of(child.id());
    let end = loop {
        if let Some(status) = child.try_wait()? {
            return Ok(match status.success() {
                true => Plain::Passes,
                false if is_sigkill(&status.to_string()) => Plain::OutOfMemory(KILLED.to_owned()),
                false => Plain::Fails,
            });
        }
        if family.resident() > memory {
            break Plain::OutOfMemory(too_large(memory));
        }
        if gives_up(started.elapsed()) {
            break Plain::GoesOn;
        }
        thread::sleep(Duration::from_millis(5));
    };
    family.kill();
    child.kill().and_then(|()| child.wait()).map(|_| end)
}
