//! Runs each test in a child process, and passes on the events that the child reports. Start with [`Plan`] in this file.
//!
//! Invariants: a child's output can fill neither a pipe nor our memory. A child's events are read while the child runs. No child
//! outlives the run. A stop first asks each child to end, and kills the child only after [`GRACE`] or on a second request to stop.
//! A child that goes far past the limits that it has announced is killed (`backstop.rs`).

mod backstop;
pub(crate) mod family;
pub(crate) mod idle_cores;
pub(crate) mod interrupt;
pub(crate) mod outcome;
mod output;
pub(crate) mod provisional;
mod restarts;
pub(crate) mod rounds;
pub(crate) mod strict;
mod watchdog;

use crate::{
    exit::error::Error,
    run::{
        backstop::Excess,
        family::Family,
        interrupt::{Interrupt, Wish},
        outcome::{End, Leave, Position, Status, Story, TestRun},
        output::Output,
        watchdog::Watchdog,
    },
    suite::discover::Test,
};
use delay_formats::protocol::{Command as Request, EVENTS_ENV, Failing, Overrides, Progress, REQUEST_ENV};
use std::{
    fs::{self, File},
    io::{self, Read as _},
    path::{Path, PathBuf},
    process::{Child, ExitStatus, Stdio},
    sync::{
        atomic::{AtomicBool, AtomicUsize, Ordering},
        mpsc::{self, RecvTimeoutError},
    },
    thread,
    time::{Duration, Instant},
};

/// How long a child may take to stop when asked.
const GRACE: Duration = Duration::from_secs(5);

/// How often events are read and signals looked at. The end of a child is seen at once, through its output.
const POLL: Duration = Duration::from_millis(50);

/// How long the output may stay open after its process has ended: something it started may hold it.
const LEAK: Duration = Duration::from_millis(200);

/// How much of the events is read at a time.
const CHUNK_BYTES: usize = 64 << 10;

/// An event is shorter than this.
const LINE_BYTES_MAX: usize = 16 << 20;

/// What to run and how.
#[derive(Debug)]
pub(crate) struct Plan<'a> {
    /// In this order.
    pub(crate) tests: &'a [Test],
    /// Of each test.
    pub(crate) request: Request,
    /// Of each test.
    pub(crate) overrides: Overrides,
    /// How many tests at a time, at least 1.
    pub(crate) threads: usize,
    /// How many cores the run may use. Tests can borrow those that have no test of their own.
    pub(crate) cores: usize,
    /// Whether a failure ends the run.
    pub(crate) on_failure: OnFailure,
    /// Heard while tests run.
    pub(crate) interrupt: &'a Interrupt,
    /// Set if the tests are of a provisional build. A test that runs out of time without a finding is then postponed.
    pub(crate) provisional: Option<&'a Provisional>,
}

/// The progress of the optimised build, as the tests of the provisional build need to know it.
#[derive(Debug, Default)]
pub(crate) struct Provisional {
    /// The optimised build has started, so further tests leave it half of their cores.
    is_building: AtomicBool,
    /// The optimised build has ended. No further test starts, and the running tests are postponed unless they have a finding.
    is_superseded: AtomicBool,
}

impl Provisional {
    fn is_superseded(&self) -> bool {
        self.is_superseded.load(Ordering::Relaxed)
    }
}

impl Plan<'_> {
    /// The same plan for other tests.
    pub(crate) fn with<'a>(&'a self, tests: &'a [Test]) -> Plan<'a> {
        Plan { tests, request: self.request.clone(), overrides: self.overrides.clone(), ..*self }
    }
}

/// What a failing test does to the rest.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum OnFailure {
    /// No further test is started.
    Stop,
    /// Nothing.
    GoOn,
}

/// What happens in a run; tests are named by their place in the plan.
#[derive(Debug)]
pub(crate) enum RunEvent {
    /// A test starts.
    Started(usize),
    /// A test got on.
    Progress(usize, Position),
    /// A test has found a failure, and is minimising it.
    Failing(usize, Failing),
    /// A test has had a first look, and goes on later.
    Postponed(usize),
    /// A test ended.
    Ended(usize, Box<TestRun>),
    /// The optimised build of the delay tests starts in the background.
    Optimising,
    /// The tests are being built again, and cargo writes to the terminal.
    Rebuilding,
    /// That build has ended, after this time.
    Rebuilt(Duration),
    /// Nothing, for a while.
    Quiet,
}

impl RunEvent {
    /// Replaces the test's place in its plan by the place that `index_of` gives.
    fn renumbered(mut self, index_of: impl FnOnce(usize) -> usize) -> Self {
        if let Self::Started(at)
        | Self::Progress(at, _)
        | Self::Failing(at, _)
        | Self::Postponed(at)
        | Self::Ended(at, _) = &mut self
        {
            *at = index_of(*at);
        }
        self
    }
}

/// Runs the plan and tells `tell`, on this thread. Ends with the first error, and after that starts nothing.
pub(crate) fn run(plan: &Plan<'_>, tell: impl FnMut(RunEvent) -> Result<(), Error>) -> Result<(), Error> {
    run_in(scratch_directory()?.path(), plan, tell)
}

/// A new temporary directory for a run.
fn scratch_directory() -> Result<tempfile::TempDir, Error> {
    let scratch = tempfile::Builder::new().prefix("cargo-delay-").tempdir();
    scratch.map_err(|error| Error::File { path: std::env::temp_dir(), error })
}

/// As [`run`], with a `scratch` directory that earlier rounds may have used.
fn run_in(scratch: &Path, plan: &Plan<'_>, mut tell: impl FnMut(RunEvent) -> Result<(), Error>) -> Result<(), Error> {
    idle_cores::withdraw_all(scratch);
    let control =
        Control { interrupt: plan.interrupt, halted: AtomicBool::new(false), abandoned: AtomicBool::new(false) };
    let threads = plan.threads.min(plan.tests.len());
    let (next, busy) = (AtomicUsize::new(0), &AtomicUsize::new(threads));
    idle_cores::offer(scratch, threads..plan.cores);
    let (sender, receiver) = mpsc::channel();
    thread::scope(|scope| {
        for _ in 0..threads {
            let (sender, control, next) = (sender.clone(), &control, &next);
            scope.spawn(move || {
                work(plan, control, next, scratch, &sender);
                idle_cores::offer(scratch, busy.fetch_sub(1, Ordering::Relaxed) - 1..plan.cores);
            });
        }
        drop(sender);
        let result = listen(&receiver, &mut tell);
        if result.is_err() {
            control.abandoned.store(true, Ordering::Relaxed);
        }
        result
    })
}

/// Runs the tests one after another with their own settings. Returns one run for each.
pub(crate) fn each(tests: &[Test], request: Request, interrupt: &Interrupt) -> Result<Vec<TestRun>, Error> {
    let plan = Plan {
        tests,
        request,
        overrides: Overrides::default(),
        threads: 1,
        cores: 1,
        on_failure: OnFailure::GoOn,
        interrupt,
        provisional: None,
    };
    let mut runs = Vec::new();
    run(&plan, |event| {
        if let RunEvent::Ended(_, run) = event {
            runs.push(*run);
        }
        Ok(())
    })?;
    if runs.len() < tests.len() { Err(Error::Interrupted) } else { Ok(runs) }
}

/// Runs one test with its own settings.
pub(crate) fn one(test: &Test, request: Request, interrupt: &Interrupt) -> Result<TestRun, Error> {
    each(std::slice::from_ref(test), request, interrupt)?.pop().ok_or(Error::Interrupted)
}

/// Passes on what the workers send until all are gone.
fn listen(
    receiver: &mpsc::Receiver<Result<RunEvent, Error>>,
    tell: &mut impl FnMut(RunEvent) -> Result<(), Error>,
) -> Result<(), Error> {
    loop {
        match receiver.recv_timeout(4 * POLL) {
            Ok(happening) => tell(happening?)?,
            Err(RecvTimeoutError::Timeout) => tell(RunEvent::Quiet)?,
            Err(RecvTimeoutError::Disconnected) => return Ok(()),
        }
    }
}

/// What the workers look at.
#[derive(Debug)]
struct Control<'a> {
    interrupt: &'a Interrupt,
    /// No further test starts.
    halted: AtomicBool,
    /// Nobody listens any more.
    abandoned: AtomicBool,
}

impl Control<'_> {
    fn wish(&self) -> Wish {
        if self.abandoned.load(Ordering::Relaxed) { Wish::Kill } else { self.interrupt.wish() }
    }
}

/// One worker: takes the next test until there is none or the run is halted.
fn work(
    plan: &Plan<'_>,
    control: &Control<'_>,
    next: &AtomicUsize,
    scratch: &Path,
    sender: &mpsc::Sender<Result<RunEvent, Error>>,
) {
    // A send fails only if nobody listens any more; `abandoned` then ends the loop.
    let tell = |happening| drop(sender.send(happening));
    let is_halted =
        || control.halted.load(Ordering::Relaxed) || plan.provisional.is_some_and(Provisional::is_superseded);
    while control.wish() == Wish::GoOn && !is_halted() {
        let index = next.fetch_add(1, Ordering::Relaxed);
        let Some(test) = plan.tests.get(index) else { return };
        tell(Ok(RunEvent::Started(index)));
        let shares_cores = plan.provisional.is_some_and(|it| it.is_building.load(Ordering::Relaxed));
        let overrides = Overrides {
            jobs: plan.overrides.jobs.map(|jobs| if shares_cores { jobs.div_ceil(2) } else { jobs }),
            beyond_bound: test.beyond_bound.map(str::to_owned).or_else(|| plan.overrides.beyond_bound.clone()),
            accepted_findings: test.accepted_findings.clone(),
            ..plan.overrides.clone()
        };
        let request = delay_formats::protocol::Request::new(plan.request.clone(), overrides);
        let files = Files::new(scratch, index);
        let on_news = |story: &mut Story, progress: Option<Progress>| {
            if let Some(progress) = progress {
                tell(Ok(RunEvent::Progress(
                    index,
                    Position { progress, budget_ms: story.terms.as_ref().and_then(|(terms, _)| terms.budget_ms) },
                )));
            }
            if let Some(failing) = story.failing.take() {
                tell(Ok(RunEvent::Failing(index, failing)));
            }
        };
        match request
            .save(&files.request)
            .map_err(|error| Error::File { path: files.request.clone(), error })
            .and_then(|()| execute(test, &files, &|| control.wish(), plan.provisional, &on_news))
        {
            Ok(run) => {
                if plan.on_failure == OnFailure::Stop && !run.status().is_success() && !run.story.is_postponed {
                    control.halted.store(true, Ordering::Relaxed);
                }
                tell(Ok(RunEvent::Ended(index, Box::new(run))));
            }
            Err(error) => {
                control.halted.store(true, Ordering::Relaxed);
                tell(Err(error));
            }
        }
    }
}

/// The two files of one test.
#[derive(Debug)]
struct Files {
    request: PathBuf,
    events: PathBuf,
    /// The run's temporary directory, which holds them.
    scratch: PathBuf,
}

impl Files {
    fn new(scratch: &Path, index: usize) -> Self {
        let file = |extension| scratch.join(format!("{index}.{extension}"));
        Self { request: file("json"), events: file("ndjson"), scratch: scratch.to_owned() }
    }
}

/// Runs one test to its end, or until `wish` says that it has to stop. `on_news` is called after each look at its events, with the
/// latest progress if there were any.
fn execute(
    test: &Test,
    files: &Files,
    wish: &dyn Fn() -> Wish,
    provisional: Option<&Provisional>,
    on_news: &dyn Fn(&mut Story, Option<Progress>),
) -> Result<TestRun, Error> {
    let unusable = |error| Error::File { path: files.events.clone(), error };
    File::create(&files.events).map_err(unusable)?;
    let mut events = EventFile { file: File::open(&files.events).map_err(unusable)?, pending: Vec::new() };
    let started = Instant::now();
    let failed = |error| Error::Process { program: test.binary.path.to_string(), error };
    let (mut child, output, watchdog) = start(test, files).map_err(failed)?;
    let mut story = Story::default();
    let mut stop = Stop::default();
    let mut family = Family::of(child.id());
    let mut is_cut_off = false;
    let (status, excess) = loop {
        output.wait(POLL);
        let progress = events.read(&mut story).map_err(unusable)?;
        on_news(&mut story, progress);
        if let Some(status) = child.try_wait().map_err(failed)? {
            break (status, None);
        }
        let excess = Excess::of(&story, &mut family);
        is_cut_off =
            stop.since.is_none() && story.findings.is_empty() && provisional.is_some_and(Provisional::is_superseded);
        if excess.is_some() || is_cut_off {
            family.kill();
            break (child.kill().and_then(|()| child.wait()).map_err(failed)?, excess);
        }
        stop.enact(wish(), &mut child, files).map_err(failed)?;
    };
    drop(watchdog);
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

/// Starts the test's process, its output captured.
fn start(test: &Test, files: &Files) -> io::Result<(Child, Output, Option<Watchdog>)> {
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
    let watchdog = Watchdog::over(&mut command, &files.scratch, GRACE);
    let child = command.spawn()?;
    // The command holds our ends for writing; with them open, the end of the output would never be seen.
    drop(command);
    Ok((child, Output::capture(reader), watchdog))
}

/// Keeps the terminal's signals from the child: a stop is asked for through the request file, and with a report.
pub(crate) fn detach(command: &mut std::process::Command) {
    #[cfg(unix)]
    std::os::unix::process::CommandExt::process_group(command, 0);
    #[cfg(windows)]
    std::os::windows::process::CommandExt::creation_flags(command, 0x0000_0200 /* CREATE_NEW_PROCESS_GROUP */);
}

/// How far a child has been stopped.
#[derive(Debug, Default)]
struct Stop {
    since: Option<Instant>,
}

impl Stop {
    /// Does what is wished: asks, then insists.
    fn enact(&mut self, wish: Wish, child: &mut Child, files: &Files) -> io::Result<()> {
        if wish == Wish::GoOn {
            return Ok(());
        }
        let since = *self.since.get_or_insert_with(|| {
            // Already gone is as good.
            let _ = fs::remove_file(&files.request);
            Instant::now()
        });
        if wish == Wish::Kill || since.elapsed() > GRACE { child.kill() } else { Ok(()) }
    }
}

/// The file a child appends its events to.
#[derive(Debug)]
struct EventFile {
    file: File,
    /// The start of a line whose end is not there yet.
    pending: Vec<u8>,
}

impl EventFile {
    /// Takes all whole lines into `story`; returns the latest progress if anything was new.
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

#[cfg(test)]
#[cfg(unix)]
pub(crate) mod tests {
    use super::*;
    use crate::suite::discover::tests::test;
    use std::{os::unix::fs::PermissionsExt as _, sync::Arc};

    pub(crate) const STARTED: &str = r#"{"seq":0,"type":"started","version":9,"test":"t","file":"f","line":1}"#;
    pub(crate) const FINISHED: &str = r#"{"seq":1,"type":"finished","verdict":"passed","coverage":"all","executions":1,"steps":2,"states":3,"elapsed_ms":4}"#;

    /// A test whose process is the shell script `body`, in `directory`.
    pub(crate) fn script(directory: &Path, name: &str, body: &str) -> Test {
        let path = directory.join(name);
        let say = "say() { printf '%s\\n' \"$1\" >> \"$CARGO_DELAY_EVENTS\"; }";
        fs::write(&path, format!("#!/bin/sh\n{say}\n{body}\n")).unwrap();
        fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
        let mut test = test("ex", name, false);
        Arc::get_mut(&mut test.binary).unwrap().place(path.to_str().unwrap(), directory.to_str().unwrap());
        test
    }

    /// The runs of `tests` in the order they ended.
    fn run_all(tests: &[Test], threads: usize, on_failure: OnFailure, interrupt: &Interrupt) -> Vec<(usize, TestRun)> {
        let plan = Plan {
            cores: 1,
            tests,
            request: Request::Test,
            overrides: Overrides::default(),
            threads,
            on_failure,
            interrupt,
            provisional: None,
        };
        let mut runs = Vec::new();
        run(&plan, |happening| {
            if let RunEvent::Ended(index, run) = happening {
                runs.push((index, *run));
            }
            Ok(())
        })
        .unwrap();
        runs
    }

    #[test]
    fn a_test_gets_its_request_and_is_judged_by_its_events() {
        let directory = tempfile::tempdir().unwrap();
        let body = format!("say '{STARTED}'; cat \"$CARGO_DELAY_REQUEST\"; echo \"$@\" >&2; pwd; say '{FINISHED}'");
        let tests = [script(directory.path(), "good", &body), script(directory.path(), "silent", "exit 7")];
        let runs = run_all(&tests, 1, OnFailure::GoOn, &Interrupt::default());
        let [(0, good), (1, silent)] = runs.as_slice() else { panic!("{runs:?}") };
        assert_eq!(good.status(), Status::Passed);
        let place = directory.path().canonicalize().unwrap();
        let printed = format!(
            "{{\"version\":9,\"command\":\"test\",\"overrides\":{{}}}}--exact good --nocapture\n{}\n",
            place.display()
        );
        assert_eq!(good.output, printed);
        let why = "the test process ended before the test began (exit status: 7)".to_owned();
        assert_eq!(silent.status(), Status::Error(why));
    }

    #[test]
    fn endless_output_neither_blocks_nor_fills_memory() {
        let directory = tempfile::tempdir().unwrap();
        let body = format!("say '{STARTED}'; head -c 3000000 /dev/zero; echo end; say '{FINISHED}'");
        let tests = [script(directory.path(), "loud", &body)];
        let runs = run_all(&tests, 1, OnFailure::Stop, &Interrupt::default());
        let (_, run) = &runs[0];
        assert_eq!(run.status(), Status::Passed);
        assert!(run.output.starts_with("[2934468 bytes left out]\n"), "{}", &run.output[..40]);
        assert!(run.output.ends_with("\0end\n"));
    }

    #[test]
    fn a_failure_stops_the_run_unless_told_otherwise() {
        let directory = tempfile::tempdir().unwrap();
        let tests = [script(directory.path(), "a", "exit 1"), script(directory.path(), "b", "exit 1")];
        assert_eq!(run_all(&tests, 1, OnFailure::Stop, &Interrupt::default()).len(), 1);
        assert_eq!(run_all(&tests, 2, OnFailure::GoOn, &Interrupt::default()).len(), 2);
    }

    #[test]
    fn a_stop_is_asked_for_by_removing_the_request_and_nothing_starts_after_it() {
        let directory = tempfile::tempdir().unwrap();
        let wait = "while [ -e \"$CARGO_DELAY_REQUEST\" ]; do sleep 0.05; done";
        let body = format!("say '{STARTED}'; {wait}; say '{FINISHED}'");
        let tests = [script(directory.path(), "polite", &body), script(directory.path(), "next", "exit 1")];
        let interrupt = Interrupt::default();
        let plan = Plan {
            tests: &tests,
            request: Request::Test,
            overrides: Overrides::default(),
            threads: 1,
            cores: 1,
            on_failure: OnFailure::GoOn,
            interrupt: &interrupt,
            provisional: None,
        };
        let mut statuses = Vec::new();
        run(&plan, |happening| {
            match happening {
                RunEvent::Ended(_, run) => statuses.push(run.status()),
                RunEvent::Started(_) => interrupt.signal(),
                _ => {}
            }
            Ok(())
        })
        .unwrap();
        assert_eq!(statuses, [Status::Stopped]);
    }

    #[test]
    fn a_second_signal_kills() {
        let directory = tempfile::tempdir().unwrap();
        let tests = [script(directory.path(), "stubborn", &format!("say '{STARTED}'; exec sleep 1000"))];
        let interrupt = Interrupt::default();
        interrupt.signal();
        interrupt.signal();
        assert!(run_all(&tests, 1, OnFailure::GoOn, &interrupt).is_empty(), "nothing starts after a signal");
        let files = Files::new(directory.path(), 0);
        let run = execute(&tests[0], &files, &|| interrupt.wish(), None, &|_, _| {}).unwrap();
        assert_eq!(run.status(), Status::Stopped);
    }

    /// The lines of a script that starts and tells these terms.
    pub(crate) fn agreeing(deadline_ms: &str, memory_bytes: u64) -> String {
        let terms = format!(r#""deadline_ms":{deadline_ms},"memory_bytes":{memory_bytes},"expects_failure":false"#);
        format!(r#"say '{STARTED}'; say '{{"seq":1,"type":"terms",{terms}}}'"#)
    }

    #[test]
    fn a_test_past_its_deadline_is_open_and_the_next_one_runs() {
        let directory = tempfile::tempdir().unwrap();
        let stuck = script(directory.path(), "stuck", &format!("{}; exec sleep 1000", agreeing("1", u64::MAX)));
        let next = script(directory.path(), "next", &format!("say '{STARTED}'; say '{FINISHED}'"));
        let runs = run_all(&[stuck, next], 1, OnFailure::Stop, &Interrupt::default());
        assert_eq!(runs.iter().map(|(_, run)| run.status()).collect::<Vec<_>>(), [Status::Unfinished, Status::Passed]);
    }

    #[test]
    #[cfg(all(target_os = "linux", not(delay_portable)))]
    fn the_memory_of_what_a_test_has_started_counts_and_is_given_back() {
        let directory = tempfile::tempdir().unwrap();
        // `dd` holds its block for as long as nobody reads it.
        let holds = "sh -c 'echo $$ >&2; exec dd if=/dev/zero bs=65536k count=1' | sleep 1000";
        let tests = [script(directory.path(), "large", &format!("{}; {holds}", agreeing("null", 32 << 20)))];
        let (_, run) = run_all(&tests, 1, OnFailure::Stop, &Interrupt::default()).remove(0);
        assert_eq!(run.status(), Status::Unfinished);
        assert!(run.story.finished.unwrap().coverage.contains("far past its memory limit"));
        let holder = run.output.lines().next().unwrap().parse().unwrap();
        while delay_formats::memory::resident_of(holder).is_some_and(|bytes| bytes > 0) {
            thread::yield_now();
        }
    }

    #[test]
    fn a_test_that_the_system_killed_is_named_as_such() {
        let directory = tempfile::tempdir().unwrap();
        let tests = [script(directory.path(), "killed", &format!("say '{STARTED}'; kill -s KILL $$"))];
        let status = run_all(&tests, 1, OnFailure::Stop, &Interrupt::default())[0].1.status();
        assert!(matches!(&status, Status::Error(why) if why.contains("the system killed it")), "{status:?}");
    }
}
