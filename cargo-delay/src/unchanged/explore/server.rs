//! Has the test binary run one schedule after another.

use super::{
    connection::{Connection, Process},
    gateway::Gateway,
    ignored_join,
    lazy_names::LazyNames,
    lookahead::Lookahead,
    secrets::SECRETS,
    sharing,
    symptom::symptom,
    user_files::{self, UserFiles},
};
use crate::{
    suite::job::{JOB_ENV, Job},
    unchanged::build::fast,
};
use delay_binaries::constants::Constants;
use delay_driver::{
    driver::Runner,
    execution::{Execution, Failure, Shortcut},
    need::{Grant, Halt, Need, Restart},
};
use delay_formats::{
    numbers::count,
    protocol::{EVENTS_ENV, Emitter, Event, Failing, Progress, REQUEST_ENV, Terms},
};
use delay_sim::{
    access::ACCESS_ENV,
    places::PLACES_ENV,
    wire::{
        Database, End, Fact, Limits, MAP_ENV, NODES_ENV, Schedule, THREADS_MAX, executable::EXECUTABLES_ENV, preload,
    },
};
use std::{
    collections::{HashMap, hash_map::Entry},
    fs::{self, File},
    io::{self, Read as _, Write as _},
    mem,
    path::{Path, PathBuf},
    process::Command,
    slice::SliceIndex,
    time::{Duration, Instant},
};

/// The simulator keeps Rust's prints below this. C's go past it.
pub(super) const OUTPUT_BYTES_MAX: u64 = 4 << 20;

const PROGRESS_EVERY_MS: u64 = 200;

/// The test binary, stopped before its `main`.
pub(super) struct Server {
    /// A process for each build of the test, by the path of its binary and the test's partner. Each process starts with its first schedule.
    processes: HashMap<(PathBuf, Option<String>), (Process, Connection)>,
    /// The fast build, if there is one that is up to date.
    pub(super) fast_build: Option<PathBuf>,
    /// The temporary directory of the run.
    pub(super) scratch: PathBuf,
    /// `None` once it is known that executions could disturb each other.
    lookahead: Option<Lookahead>,
    job: &'static Job,
    pub(super) names: LazyNames,
    pub(super) gateway: Gateway<'static>,
    pub(super) files: UserFiles,
    /// How long the test has waited for its [turns](Self::take_turn).
    waited: Duration,
    emitter: &'static Emitter,
    constants: Constants<'static>,
    started: Instant,
    /// The user knows that two nodes write to one file.
    has_warned_of_file: bool,
    pub(super) progress: Progress,
    /// The file of the request, which the command removes to ask for an early end.
    pub(super) request: Option<PathBuf>,
    /// Sent again while the test waits for a server, which moves its deadline.
    pub(super) terms: Option<Terms>,
}

/// The name of the test that runs beside the test in this `schedule`.
pub(super) fn partner(schedule: &Schedule) -> Option<&str> {
    schedule.settings.pair.as_ref().map(|pair| pair.partner.as_str())
}

/// The test in this `binary`, alone or beside a `partner`. It is started by the program and words in `through`, if there are any.
pub(super) fn command(job: &Job, binary: &Path, partner: Option<&str>, through: &[String]) -> Command {
    let mut command = Command::new(through.first().map_or(binary.as_os_str(), AsRef::as_ref));
    if let [_, words @ ..] = through {
        command.args(words).arg(binary);
    }
    let threads = if partner.is_some() { "--test-threads=2" } else { "--test-threads=1" };
    command.args(["--exact", &job.path]).args(partner).args(["--include-ignored", "--nocapture", threads, "--quiet"]);
    command.env_remove(JOB_ENV).env_remove(REQUEST_ENV).env_remove(EVENTS_ENV);
    // insta would write a `.snap.new` file after a failure. That write would go to the test's private copy of the files, and we could
    // then no longer rule that copy out as the cause of the failure. The test would be reported as `OPEN` instead of `FAIL`.
    command.env("INSTA_UPDATE", "no");
    command
}

/// The same in the simulator.
pub(super) fn simulated(job: &Job, binary: &Path, partner: Option<&str>, through: &[String]) -> Command {
    let mut command = command(job, binary, partner, through);
    // The map of the code describes only the ordinary binary.
    command.env(MAP_ENV, if binary == job.binary { &job.map } else { Path::new("") });
    let executables = job.executables.as_ref().map(|list| fast::executables(binary).unwrap_or_else(|| list.clone()));
    let (padding, simulator) = (preload::padding(executables.as_deref()), &job.outputs.simulator);
    if through.is_empty() && padding.iter().chain([simulator]).all(|library| preload::can_be_listed(library)) {
        command.envs(preload::variables(padding, simulator.clone()));
    }
    command.envs(executables.map(|list| (EXECUTABLES_ENV, list)));
    // With faults, any program that listens is a node too.
    let has_faults = !job.policy.settings.faults.is_empty();
    command.envs((job.may_start_nodes || job.executables.is_some() && has_faults).then_some((NODES_ENV, "1")));
    // These would cost time in every execution, or change its steps.
    command.env_remove("TERM").env("RUST_BACKTRACE", "0").env_remove("RUST_LIB_BACKTRACE");
    command
}

/// The command that starts a `binary` so that it runs the schedules of a search.
fn serving(job: &Job, binary: &Path, partner: Option<&str>, gateway: &Gateway<'_>, files: &UserFiles) -> Command {
    let mut command = simulated(job, binary, partner, &job.runner);
    command.env(ACCESS_ENV, &gateway.file).env(PLACES_ENV, &files.file);
    command
}

impl Server {
    pub(super) fn start(job: &'static Job, emitter: &'static Emitter, scratch: &Path) -> io::Result<Self> {
        // Only the unique name is needed. The gateway creates the file once it has something to say.
        let access = tempfile::NamedTempFile::with_suffix_in(".access", scratch)?.path().to_owned();
        Ok(Self {
            processes: HashMap::new(),
            fast_build: fast::find(&job.binary, job.executables.as_deref()),
            scratch: scratch.to_owned(),
            lookahead: Some(Lookahead::new()),
            job,
            names: LazyNames::default(),
            gateway: Gateway::new(job, access)?,
            files: UserFiles::of(job, scratch)?,
            waited: Duration::ZERO,
            emitter,
            constants: Constants::of(&job.binary),
            started: Instant::now(),
            has_warned_of_file: false,
            progress: Progress::default(),
            request: None,
            terms: None,
        })
    }

    /// The binary and the limits with which a `schedule` uses the `allowed` shortcuts.
    fn way(&self, schedule: &Schedule, limits: Limits, allowed: &[Shortcut]) -> (PathBuf, Limits) {
        let is_fast = allowed.contains(&Shortcut::FastBuild) && schedule.needs_no_stacks(limits);
        let binary = self.fast_build.as_ref().filter(|_| is_fast).unwrap_or(&self.job.binary);
        // The forks of a kept start would share the view.
        (
            binary.clone(),
            Limits { keeps_start: allowed.contains(&Shortcut::KeptStart) && !self.files.has_view(), ..limits },
        )
    }

    /// Runs a `schedule`, and runs it again after each need that it is granted.
    fn execute(&mut self, schedule: &Schedule, limits: Limits, allowed: &[Shortcut]) -> Result<Execution, Halt> {
        loop {
            let (mut execution, need) = self.attempt(schedule, limits, allowed)?;
            for Database { name, exists } in sharing::databases(&execution) {
                self.emitter.send(Event::Database { name, exists });
            }
            match need.map(|need| self.grant(need, &mut execution)).transpose()?.flatten() {
                Some(Restart::Schedule) => self.gateway.learn(&execution)?,
                // The execution was stopped halfway, so reset the real servers that it has used.
                Some(_) => self.prepare_servers(true)?,
                None => return Ok(self.gateway.finish(&execution).map(|()| execution)?),
            }
        }
    }

    /// Runs a `schedule` once, and returns what it needs, if anything.
    fn attempt(
        &mut self,
        schedule: &Schedule,
        limits: Limits,
        allowed: &[Shortcut],
    ) -> io::Result<(Execution, Option<Need>)> {
        let (binary, limits) = self.way(schedule, limits, allowed);
        let ahead = self.lookahead.as_mut().and_then(|it| it.take(schedule, limits));
        let is_ahead = ahead.is_some();
        let (mut execution, need_of_files) = if let Some(execution) = ahead {
            (execution, None)
        } else {
            self.prepare_servers(limits.is_narrated)?;
            let _turn = self.files.uses_shared_directory().then(|| self.take_turn()).transpose()?;
            self.files.begin()?;
            (self.ask(&binary, schedule, limits)?, self.files.reset()?)
        };
        SECRETS.hide_in(&mut execution);
        execution.shortcuts.extend(execution.has(Fact::IsFromKeptStart).then_some(Shortcut::KeptStart));
        execution.shortcuts.extend(is_ahead.then_some(Shortcut::Cores));
        execution.shortcuts.extend((binary != self.job.binary).then_some(Shortcut::FastBuild));
        // A trial or a pair must have no real effect, and must not change how the test itself runs.
        let is_allowed = |need: &Need| !schedule.settings.is_confined() || matches!(need, Need::PrivateCopy(_));
        let need = need_of_files.or_else(|| Need::of(&execution).filter(is_allowed));
        Ok((execution, need))
    }

    /// Grants the `need` of an `execution`, and returns how much has started again. `None` means that the need cannot be granted, so
    /// the execution stands. A need that is not the server's to grant halts the search.
    pub(super) fn grant(&mut self, need: Need, execution: &mut Execution) -> Result<Option<Restart>, Halt> {
        let row = need.row();
        let is_granted = match row.grant {
            Grant::Access => self.gateway.grant(need)?,
            Grant::Files => self.files.grant(&need, execution)?,
            Grant::Settings(_) | Grant::Waiver | Grant::Runner => return Err(need.into()),
        };
        if is_granted && row.restart == Restart::Binary {
            (self.lookahead, self.processes) = Default::default();
        }
        Ok(is_granted.then_some(row.restart))
    }

    /// Has the process of a `binary` run a `schedule`. Starts that process with the present places if there is none.
    fn ask(&mut self, binary: &Path, schedule: &Schedule, limits: Limits) -> io::Result<Execution> {
        let Self { processes, job, gateway, files, scratch, .. } = self;
        let partner = partner(schedule);
        processes.retain(|(_, other), _| partner.is_none() || other.is_none() || other.as_deref() == partner);
        let (Process(child), connection) = match processes.entry((binary.to_owned(), partner.map(str::to_owned))) {
            Entry::Occupied(entry) => entry.into_mut(),
            Entry::Vacant(entry) => {
                entry.insert(Connection::open(&mut serving(job, binary, partner, gateway, files), scratch)?)
            }
        };
        let output = limits.is_narrated.then(|| connection.new_output()).transpose()?;
        let Some(mut execution) = connection.ask(schedule, limits)? else {
            let cause = job.runner.first().map_or_else(String::new, |runner| {
                format!(". Does cargo's runner `{runner}` pass on the environment, standard input and standard output?")
            });
            return Err(io::Error::other(format!(
                "the simulator in the test binary does not answer ({}){cause}",
                child.wait()?
            )));
        };
        output.map(|file| file.take(OUTPUT_BYTES_MAX).read_to_end(&mut execution.output)).transpose()?;
        Ok(execution)
    }

    /// Waits for the test's turn at its servers, which it has to itself if it `is_alone`.
    pub(super) fn prepare_servers(&mut self, is_alone: bool) -> io::Result<()> {
        let Self { gateway, emitter, request, terms, .. } = self;
        gateway.prepare(is_alone, || keep_waiting("the server", emitter, request.as_deref(), terms.as_ref()))
    }

    /// Waits until no other test uses the real machine's ports and shared directories. The turn lasts while the file is open.
    pub(super) fn take_turn(&mut self) -> io::Result<File> {
        let (start, request) = (Instant::now(), self.request.as_deref());
        let on_wait = || keep_waiting("the workspace", self.emitter, request, self.terms.as_ref());
        let turn = user_files::take_turn(self.job, &on_wait)?;
        self.waited += start.elapsed();
        Ok(turn)
    }
}

impl Runner for Server {
    fn run(&mut self, schedule: &Schedule, limits: Limits) -> Result<Execution, Halt> {
        self.run_quickly(schedule, limits, &[])
    }

    fn run_quickly(&mut self, schedule: &Schedule, limits: Limits, allowed: &[Shortcut]) -> Result<Execution, Halt> {
        let mut execution = self.execute(schedule, limits, allowed)?;
        if let Some(site) = execution.ended_by(End::TooManyThreads) {
            let place = self.names.get(self.job)?.place(site.parse().unwrap_or_default());
            let place = if place.is_empty() { place } else { format!("; they are started at {place}") };
            execution.end_text = format!("it keeps more than {} at once{place}", count(THREADS_MAX as u64, "thread"));
        }
        self.lookahead.take_if(|_| execution.has(Fact::SharesFiles) || execution.has(Fact::OutsideWork));
        if let Some(file) = execution.value(Fact::NodesShareFile)
            && !mem::replace(&mut self.has_warned_of_file, true)
        {
            let text = format!(
                "two nodes write to the file {file}; real machines have separate disks, so give each node its own directory"
            );
            self.emitter.send(Event::Warning { text });
        }
        self.gateway.learn_databases(schedule, &execution)?;
        let (elapsed_ms, progress) = (self.elapsed().as_millis() as u64, &mut self.progress);
        progress.executions += 1;
        progress.steps += u64::from(execution.totals.steps);
        progress.delays = progress.delays.max(schedule.deviations.len() as u32);
        if elapsed_ms > progress.elapsed_ms + PROGRESS_EVERY_MS {
            progress.elapsed_ms = elapsed_ms;
            self.emitter.send(Event::Progress(*progress));
        }
        Ok(execution)
    }

    fn run_ahead(&mut self, upcoming: &dyn Fn(u64) -> Schedule, limits: Limits, allowed: &[Shortcut]) {
        let (binary, limits) = self.way(&upcoming(0), limits, allowed);
        let Self { lookahead: Some(lookahead), terms: Some(terms), job, gateway, files, scratch, .. } = self else {
            return;
        };
        if allowed.contains(&Shortcut::Cores) {
            lookahead.begin(
                (|| serving(job, &binary, None, gateway, files), scratch),
                upcoming,
                limits,
                terms.memory_bytes,
            );
        }
    }

    fn elapsed(&self) -> Duration {
        self.started.elapsed().saturating_sub(self.gateway.waited + self.waited)
    }

    fn symptom(&self, execution: &Execution, expected: &[u32]) -> io::Result<String> {
        Ok(symptom(&*self.names.get(self.job)?, self.job, execution, expected))
    }

    fn announce_failure(&self, execution: &Execution, panic: Option<u32>, origin: &str) -> io::Result<()> {
        let spent = self.job.turn.map_or(Duration::ZERO, |turn| turn.spent);
        let elapsed_ms = (spent + self.elapsed()).as_millis() as u64;
        let line = panic.map(|panic| self.names.get(self.job).map(|names| names.frame(panic).line.clone()));
        let what = match (execution.failure(), line.transpose()?.flatten()) {
            (_, Some(line)) => format!("a panic at {line}"),
            (Some(Failure::Deadlock), None) => "a deadlock".to_owned(),
            (Some(Failure::Endless), None) => "a hang".to_owned(),
            (_, None) => "a failure".to_owned(),
        };
        self.emitter.send(Event::Failing(Failing { text: format!("{what}, {origin}"), elapsed_ms }));
        Ok(())
    }

    fn is_in_test_function(&self, code: u32) -> io::Result<bool> {
        Ok(self.names.get(self.job)?.frame(code).symbol.starts_with(&format!("{}::{}", self.job.krate, self.job.path)))
    }

    fn ignores_join(&self, code: u32) -> io::Result<bool> {
        let frame = self.names.get(self.job)?.frame(code);
        let file = frame
            .line
            .as_ref()
            .and_then(|line| line.rsplit_once(':'))
            .map(|(file, _)| Path::new(&self.job.root).join(file));
        // Generated code may have no source to read.
        let source = file.and_then(|file| fs::read_to_string(file).ok());
        Ok(source.is_some_and(|source| ignored_join::is_ignored(&source, frame.position)))
    }

    fn is_constant(&mut self, word: &str) -> bool {
        self.constants.contain(word)
    }

    fn is_interrupted(&self) -> bool {
        is_withdrawn(self.request.as_deref())
    }

    fn renew_deadline(&self) {
        self.terms.as_ref().inspect(|&terms| self.emitter.send(Event::Terms(terms.clone())));
    }
}

/// Moves the deadline of a test that waits for a `resource`. Fails if the user has asked for an early end.
fn keep_waiting(resource: &str, emitter: &Emitter, request: Option<&Path>, terms: Option<&Terms>) -> io::Result<()> {
    if is_withdrawn(request) {
        let text = format!("another test was using {resource}");
        return Err(io::Error::new(io::ErrorKind::Interrupted, text));
    }
    terms.inspect(|&terms| emitter.send(Event::Terms(terms.clone())));
    Ok(())
}

fn is_withdrawn(request: Option<&Path>) -> bool {
    request.is_some_and(|request| !request.exists())
}

/// Passes on that `part` of what the test has printed, without libtest's summary.
pub(super) fn print_output(
    execution: &Execution,
    job: &Job,
    part: impl SliceIndex<[u8], Output = [u8]>,
) -> io::Result<()> {
    let text = String::from_utf8_lossy(execution.output.get(part).unwrap_or_default());
    let failed = format!("{} --- FAILED\n", job.path);
    let own = text.rsplit_once(&failed).or_else(|| text.rsplit_once(".\ntest result: ")).map_or(&*text, |(own, _)| own);
    let start = own.trim_start_matches('\n');
    let own = start.strip_prefix("running 1 test\n").or_else(|| start.strip_prefix("running 2 tests\n")).unwrap_or(own);
    own.lines()
        .filter(|line| !line.starts_with("note: run with `RUST_BACKTRACE"))
        .try_for_each(|line| writeln!(io::stdout(), "{line}"))
}
