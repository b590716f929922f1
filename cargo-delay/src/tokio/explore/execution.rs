//! Has the test binary run one schedule, and reads what came of it.

use super::{JOB_ENV, Job};
use delay_formats::{
    protocol::{EVENTS_ENV, REQUEST_ENV},
    trace,
};
use delay_sim::wire::{Candidate, Event, Fact, Kind, Limits, MAP_ENV, OUTPUT_ENV, Reply, Schedule, Totals};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, BufRead as _, BufReader, Read as _, Write as _},
    path::{Path, PathBuf},
    process::{Child, ChildStdin, ChildStdout, Command, Stdio},
    thread,
    time::{Duration, Instant},
};
use tempfile::TempDir;

const SIGALRM: i32 = 14;
const MINUTE: u64 = 60_000_000_000;
const OUTPUT_BYTES_MAX: u64 = 64 << 20;

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Failure {
    /// libtest says so.
    Test,
    Signal(i32),
    UnjoinedPanic,
    Deadlock,
    /// It was cut after far more steps than a passing execution takes, and has no timer or has waited far longer too.
    Endless,
}

#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub(super) enum Outcome {
    #[default]
    Passed,
    Failed(Failure),
    /// Why there is no verdict.
    Unknown(String),
}

#[derive(Default)]
pub(super) struct Execution {
    pub(super) outcome: Outcome,
    pub(super) facts: BTreeMap<Fact, String>,
    pub(super) totals: Totals,
    pub(super) candidates: Vec<Candidate>,
    /// These two only if it was narrated.
    pub(super) events: Vec<Event>,
    pub(super) output: Vec<u8>,
}

impl Execution {
    pub(super) fn has(&self, fact: Fact) -> bool {
        self.facts.contains_key(&fact)
    }

    /// Those of `schedule` that took place, if it was narrated.
    pub(super) fn deviations(&self, schedule: &Schedule) -> Vec<trace::Deviation> {
        let applied = |event: &Event| {
            let asked = schedule.deviations.iter().find(|it| it.process == event.process && it.nth == event.nth)?;
            Some(trace::Deviation {
                step: event.step - 1,
                delays: asked.alternative,
                process: event.process.clone(),
                nth: event.nth,
            })
        };
        self.events.iter().filter(|event| event.kind == Kind::Deviation).filter_map(applied).collect()
    }

    pub(super) fn ends_like(&self, other: &Self) -> bool {
        self.outcome == other.outcome && self.facts.get(&Fact::Panic) == other.facts.get(&Fact::Panic)
    }

    pub(super) fn passes(&self) -> bool {
        self.outcome == Outcome::Passed
    }

    pub(super) fn failure(&self) -> Option<Failure> {
        if let Outcome::Failed(failure) = self.outcome { Some(failure) } else { None }
    }

    /// Passes on what the test has printed, without libtest's summary.
    pub(super) fn print(&self, job: &Job) -> io::Result<()> {
        let (text, failed) = (String::from_utf8_lossy(&self.output), format!("{} --- FAILED\n", job.path));
        let own =
            text.rsplit_once(&failed).or_else(|| text.rsplit_once(".\ntest result: ")).map_or(&*text, |(own, _)| own);
        own.lines()
            .filter(|line| !line.starts_with("note: run with `RUST_BACKTRACE"))
            .try_for_each(|line| writeln!(io::stdout(), "{line}"))
    }

    fn judge(&self, status: i32, limits: Limits, usual: Option<Totals>) -> Outcome {
        let Totals { steps, nanoseconds, digest: _ } = self.totals;
        let is_far_beyond = |usual: Totals| {
            steps / 10 > usual.steps && nanoseconds.saturating_sub(MINUTE) / 10 > usual.nanoseconds
                || steps / 100 > usual.steps && !self.has(Fact::HasTimer)
        };
        if let Some(why) = self.facts.get(&Fact::Unsupported) {
            return Outcome::Unknown(why.clone());
        }
        Outcome::Failed(match status & 0x7f {
            SIGALRM => {
                return Outcome::Unknown(format!(
                    "it computes, or blocks in the kernel, for over {} s",
                    limits.seconds
                ));
            }
            signal @ 1.. => Failure::Signal(signal),
            _ if status != 0 => Failure::Test,
            _ if self.has(Fact::UnjoinedPanic) => Failure::UnjoinedPanic,
            _ if self.has(Fact::Deadlock) => Failure::Deadlock,
            _ if !self.has(Fact::Cut) => return Outcome::Passed,
            _ if usual.is_some_and(is_far_beyond) => Failure::Endless,
            _ => return Outcome::Unknown("it takes more steps than --max-steps allows".to_owned()),
        })
    }
}

/// The test binary, stopped before its `main`.
pub(super) struct Server {
    child: Child,
    requests: ChildStdin,
    replies: BufReader<ChildStdout>,
    output: PathBuf,
    /// The test's `TMPDIR`, emptied before each execution.
    temporary: TempDir,
}

fn command(job: &Job) -> Command {
    let mut command = Command::new(&job.binary);
    command.args(["--exact", &job.path, "--include-ignored", "--nocapture", "--test-threads=1", "--quiet"]);
    command.env_remove(JOB_ENV).env_remove(REQUEST_ENV).env_remove(EVENTS_ENV);
    command
}

impl Server {
    pub(super) fn start(job: &Job, scratch: &Path) -> io::Result<Self> {
        let temporary = tempfile::Builder::new().prefix("").tempdir_in(scratch)?;
        let (output, mut command) = (temporary.path().with_extension("output"), command(job));
        command.env(MAP_ENV, &job.map).env(OUTPUT_ENV, &output).env("TMPDIR", temporary.path());
        // These would cost time in every execution, change its steps, or leave files for failing schedules.
        command
            .env_remove("TERM")
            .env("RUST_BACKTRACE", "0")
            .env_remove("RUST_LIB_BACKTRACE")
            .env("INSTA_UPDATE", "no");
        let mut child = command.stdin(Stdio::piped()).stdout(Stdio::piped()).spawn()?;
        let (requests, replies) = child.stdin.take().zip(child.stdout.take()).expect("both are piped");
        Ok(Self { child, requests, replies: BufReader::new(replies), output, temporary })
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
        // Truncating would make ext4 write the old contents out.
        let _ = fs::remove_file(&self.output);
        let output = File::create_new(&self.output)?;
        self.requests.write_all(schedule.request(limits).as_bytes())?;
        let mut execution = Execution::default();
        for line in self.replies.by_ref().lines() {
            match Reply::parse(&line?) {
                Some(Reply::Candidate(candidate)) => execution.candidates.push(candidate),
                Some(Reply::Event(event)) => execution.events.push(event),
                Some(Reply::Fact(fact, text)) => drop(execution.facts.insert(fact, text)),
                Some(Reply::Totals(totals)) => execution.totals = totals,
                Some(Reply::Exit(status)) => {
                    execution.outcome = execution.judge(status, limits, usual);
                    output
                        .take(if limits.is_narrated { OUTPUT_BYTES_MAX } else { 0 })
                        .read_to_end(&mut execution.output)?;
                    return Ok(execution);
                }
                None => {}
            }
        }
        Err(io::Error::other(format!("the simulator in the test binary has ended ({})", self.child.wait()?)))
    }
}

impl Drop for Server {
    fn drop(&mut self) {
        let _ = self.child.kill().and_then(|()| self.child.wait());
    }
}

/// Runs the test once as `cargo test` would. Returns whether it passed, if it ended before `gives_up` said so.
pub(super) fn run_plainly(job: &Job, is_shown: bool, gives_up: impl Fn(Duration) -> bool) -> io::Result<Option<bool>> {
    let output = if is_shown { Stdio::inherit } else { Stdio::null };
    let (started, mut child) = (Instant::now(), command(job).stdout(output()).stderr(output()).spawn()?);
    while !gives_up(started.elapsed()) {
        if let Some(status) = child.try_wait()? {
            return Ok(Some(status.success()));
        }
        thread::sleep(Duration::from_millis(5));
    }
    child.kill().and_then(|()| child.wait()).map(|_| None)
}
