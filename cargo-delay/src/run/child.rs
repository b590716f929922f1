//! Supervises the child process of one test: starts it, reads its events, and stops it if that is needed.
//!
//! Invariants: a child's output can fill neither a pipe nor our memory. A child's events are read while the child runs.
//! A stop first asks the child to end, and kills the child only after [`GRACE`] or on a second request to stop.
//! A child that goes far past the limits that it has announced is killed (`backstop.rs`).

use super::{
    Provisional,
    backstop::Excess,
    family::Family,
    interrupt::Wish,
    outcome::{End, Leave, Status, Story, TestRun},
    output::Output,
    watchdog::Watchdog,
};
use crate::{exit::error::Error, suite::discover::Test};
use delay_formats::protocol::{EVENTS_ENV, Progress, REQUEST_ENV};
use std::{
    fs::{self, File},
    io::{self, Read as _},
    mem,
    path::{Path, PathBuf},
    process::{Child, ExitStatus, Stdio},
    thread,
    time::{Duration, Instant},
};

/// How long a child may take to stop when asked.
const GRACE: Duration = Duration::from_secs(5);

/// How often the events are read and the signals are checked. The end of a child is seen at once, through its output.
pub(super) const POLL: Duration = Duration::from_millis(50);

/// How often the end of a child is checked once its output is closed.
const EXIT_POLL: Duration = Duration::from_micros(200);

/// How long the output may stay open after its process has ended. A descendant of that process may still hold it.
const LEAK: Duration = Duration::from_millis(200);

/// How much of the events is read at a time.
const CHUNK_BYTES: usize = 64 << 10;

/// An event is shorter than this.
const LINE_BYTES_MAX: usize = 16 << 20;

/// The two files of one test.
#[derive(Debug)]
pub(super) struct Files {
    pub(super) request: PathBuf,
    events: PathBuf,
    /// The run's temporary directory, which holds them.
    scratch: PathBuf,
}

impl Files {
    pub(super) fn new(scratch: &Path, index: usize) -> Self {
        let file = |extension| scratch.join(format!("{index}.{extension}"));
        Self { request: file("json"), events: file("ndjson"), scratch: scratch.to_owned() }
    }
}

/// Runs one test to its end, or until `wish` says that it has to stop. `on_news` is called after each look at its events, with the
/// latest progress if there were any.
pub(super) fn execute(
    test: &Test,
    (files, watchdog): (&Files, &mut Watchdog),
    wish: &dyn Fn() -> Wish,
    provisional: Option<&Provisional>,
    on_news: &dyn Fn(&mut Story, Option<Progress>),
) -> Result<TestRun, Error> {
    let unusable = |error| Error::File { path: files.events.clone(), error };
    File::create(&files.events).map_err(unusable)?;
    let mut events = EventFile { file: File::open(&files.events).map_err(unusable)?, pending: Vec::new() };
    let started = Instant::now();
    let failed = |error| Error::Process { program: test.binary.path.to_string(), error };
    let (mut child, output) = start(test, files, watchdog).map_err(failed)?;
    let mut story = Story::default();
    let mut stop = Stop::default();
    let mut family = Family::of(child.id());
    let (mut is_cut_off, mut was_closed) = (false, false);
    let (status, excess) = loop {
        // A process closes its output shortly before it has ended.
        if output.wait(POLL) && mem::replace(&mut was_closed, true) {
            thread::sleep(EXIT_POLL);
        }
        let progress = events.read(&mut story).map_err(unusable)?;
        on_news(&mut story, progress);
        if let Some(status) = child.try_wait().map_err(failed)? {
            break (status, None);
        }
        // A look at all processes would be a large part of a short test.
        let excess = (started.elapsed() >= POLL).then(|| Excess::of(&story, &mut family)).flatten();
        is_cut_off = stop.since.is_none()
            && story.findings.is_empty()
            && provisional.is_some_and(|it| it.postpones(started.elapsed()));
        if excess.is_some() || is_cut_off {
            family.kill();
            break (child.kill().and_then(|()| child.wait()).map_err(failed)?, excess);
        }
        stop.enact(wish(), &mut child, files).map_err(failed)?;
    };
    output.wait(LEAK);
    events.read(&mut story).map_err(unusable)?;
    on_news(&mut story, None);
    let (end, leave) = match (stop.since, excess) {
        (Some(_), _) => (end(status), Leave::Stopped),
        (None, Some(excess)) => (excess.conclude(&mut story, started.elapsed()), Leave::Cut),
        (None, None) => (end(status), Leave::Undisturbed),
    };
    let is_too_slow =
        provisional.is_some() && (is_cut_off || excess == Some(Excess::Time) || story.has_run_out_of_time());
    story.is_postponed &= leave == Leave::Undisturbed;
    let mut run = TestRun { story, end, leave, elapsed: started.elapsed(), output: output.text() };
    let has_failure = matches!(run.status(), Status::Failed | Status::ExpectedFailure);
    run.story.is_postponed |= is_too_slow && leave != Leave::Stopped && !has_failure;
    Ok(run)
}

fn end(status: ExitStatus) -> End {
    if status.success() { End::Success } else { End::Failure(status.to_string()) }
}

/// Starts the test's process, and captures its output.
fn start(test: &Test, files: &Files, watchdog: &mut Watchdog) -> io::Result<(Child, Output)> {
    let (reader, writer) = io::pipe()?;
    let mut command = test.binary.command();
    command.args(["--exact", &test.record.path, "--nocapture"]);
    if test.ignored {
        command.arg("--ignored");
    }
    if let Some(job) = &test.unchanged {
        command = job.command(&command)?;
    }
    command.env(REQUEST_ENV, &files.request).env(EVENTS_ENV, &files.events);
    command.stdin(Stdio::null()).stdout(writer.try_clone()?).stderr(writer);
    detach(&mut command);
    watchdog.watch(&mut command, &files.scratch, GRACE);
    let child = command.spawn()?;
    // The command holds our copies of the pipe's writing end. While they are open, the output never ends.
    drop(command);
    Ok((child, Output::capture(reader)))
}

/// Keeps the terminal's signals from the child. We ask it to stop by removing its request file, so that it can still report.
pub(crate) fn detach(command: &mut std::process::Command) {
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(command, 0);
    #[cfg(windows)]
    std::os::windows::process::CommandExt::creation_flags(command, 0x0000_0200 /* CREATE_NEW_PROCESS_GROUP */);
}

/// The time since which a child has been asked to stop, if it has.
#[derive(Debug, Default)]
struct Stop {
    since: Option<Instant>,
}

impl Stop {
    /// Follows a `wish` to stop: first asks the child to end, and kills it if it takes too long or the wish is to kill.
    fn enact(&mut self, wish: Wish, child: &mut Child, files: &Files) -> io::Result<()> {
        if wish == Wish::GoOn {
            return Ok(());
        }
        let since = *self.since.get_or_insert_with(|| {
            // A file that is already gone has the same effect.
            let _ = fs::remove_file(&files.request);
            Instant::now()
        });
        if wish == Wish::Kill || since.elapsed() > GRACE { child.kill() } else { Ok(()) }
    }
}

/// The file to which a child appends its events.
#[derive(Debug)]
struct EventFile {
    file: File,
    /// The start of a line whose end is not there yet.
    pending: Vec<u8>,
}

impl EventFile {
    /// Adds all complete lines to the `story`. Returns the latest progress, if there was any.
    fn read(&mut self, story: &mut Story) -> io::Result<Option<Progress>> {
        let mut buffer = vec![0; CHUNK_BYTES];
        let mut latest = None;
        loop {
            let count = self.file.read(&mut buffer)?;
            if count == 0 {
                return Ok(latest);
            }
            self.pending.extend_from_slice(&buffer[..count]);
            while let Some(end) = self.pending.iter().position(|&byte| byte == b'\n') {
                let line: Vec<u8> = self.pending.drain(..=end).collect();
                latest = story.add_line(&String::from_utf8_lossy(&line)).or(latest);
            }
            if self.pending.len() > LINE_BYTES_MAX {
                self.pending.clear();
                story
                    .broken
                    .get_or_insert_with(|| format!("the test sent an event of more than {LINE_BYTES_MAX} bytes"));
            }
        }
    }
}
