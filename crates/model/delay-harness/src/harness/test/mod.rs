//! The code that a `#[delay_test]` calls. It replays the test's pins, searches, saves and reports a failure, and then returns or panics as
//! libtest expects. Read `run` in this file first, then `pins.rs`.

mod flaky;
mod inconclusive;
mod pins;
mod replaying;
mod risk;
mod unused_pins;

use super::{
    checker::Checker,
    checkpoint::{Checkpoint, Subject},
    config::{self, Config, Expect, Inconclusive, Resolved},
    confinement::{self, Confined, Confinement},
    failure,
    inspect::Inspected,
    quiet::{self, Prints},
    report::Report,
    schedule,
    sentences::Sentences,
    session::{Failure, Shown, Standing, Work},
    setup::{OwnExplorer, Setup, unknown_explorer, with_session},
    unconfined::Unconfined,
    warn, why,
};
use crate::replay::{Replayed, story::Story};
use delay_core::live::{Body, statics};
use delay_explorers::{
    registry,
    search::budget::{Budget, Progress},
};
use delay_formats::{
    coverage::FRESH_STATICS,
    memory,
    protocol::{
        Command, Covered, Emitter, ErrorKind, Event, Finding, Finished, Overrides, Progress as ProgressEvent,
        REQUEST_ENV, Request, Started, Terms, TestRecord, VERSION, Verdict as VerdictEvent, quoted, suggested,
    },
    report::Row,
    settings::{Algorithm, Limits, fault::Kind},
    trace::{TestName, Trace, pin, text},
    verdict::{NONDETERMINISM, Stop, Violation, problem},
};
use pins::Pins;
use risk::Accepted;
use std::{
    env, io,
    panic::resume_unwind,
    path::{Path, PathBuf},
    sync::atomic::{AtomicBool, Ordering},
    time::Duration,
};

/// What the macro's closure hands to insta, in the user's crate.
#[derive(Clone, Copy, Debug)]
pub struct Pin<'a> {
    /// Where the snapshot lies.
    pub directory: &'a Path,
    /// The snapshot's name.
    pub name: &'a str,
    /// For people.
    pub description: &'a str,
    /// The snapshot's contents.
    pub body: &'a str,
}

/// Which test this is, as the macro knows it.
#[derive(Clone, Copy, Debug)]
pub struct Test<'a> {
    /// The text of its link-section record.
    pub record: &'a str,
    /// The package's directory at compile time.
    pub manifest_dir: &'a str,
    /// The test's own explorer, if it brings one.
    pub own_explorer: Option<&'a dyn OwnExplorer>,
}

/// Runs a test.
///
/// # Panics
/// If it fails; the payload holds the violation's text.
pub fn run<'b>(test: &Test<'_>, checker: &Checker, pin: &(dyn Fn(&Pin<'_>) + Sync), body: &'b Body<'b>) {
    let (record, emitter) = start(test.record);
    let interrupted = AtomicBool::new(false);
    let clock = Budget::start(Limits::default(), &interrupted, &|_, _| {});
    let prints = Prints::of_test(&record.path);
    let mut run = Run {
        name: TestName { package: record.package, krate: record.krate, path: record.path },
        place: format!("{}:{}", record.file, record.line),
        manifest_dir: env::var_os("CARGO_MANIFEST_DIR").map_or_else(|| test.manifest_dir.into(), PathBuf::from),
        emitter: &emitter,
        interrupted: &interrupted,
        progress: &|elapsed, progress| tell_progress(&emitter, &interrupted, elapsed, progress),
        pin,
        own_explorer: test.own_explorer,
        body,
        prints,
        confinement: None,
        files: Unconfined::start(),
    };
    run.confinement = run.prepare_confinement();
    let mut config = checker.config;
    if test.own_explorer.is_some() {
        // Stands until a flag or a variable names another.
        config.explorer = "";
    }
    let mut ended = run.all(config);
    if let (Some(covered), Some(Inconclusive::Allow)) = (&mut ended.finished.covered, config.inconclusive) {
        // `--strict` heeds the attribute, but not the variable.
        covered.settings.insert("inconclusive".to_owned(), "allow".to_owned());
    }
    let elapsed_ms = milliseconds(clock.elapsed());
    emitter.send(Event::Finished(Finished { elapsed_ms, ..ended.finished }));
    if let Some(message) = ended.panics_with {
        // Not `panic!`: everything a person needs was printed; the payload is for libtest and `should_panic`.
        resume_unwind(Box::new(message));
    }
}

/// Reads the record of a test, and tells cargo-delay that it has started.
pub(super) fn start(record: &str) -> (TestRecord, Emitter) {
    let record = TestRecord::from_text(record).unwrap_or_else(|error| crate::bug!("{error}"));
    let emitter = Emitter::from_env();
    let (test, file) = (record.path.clone(), record.file.clone());
    emitter.send(Event::Started(Started { version: VERSION, test, file, line: record.line }));
    (record, emitter)
}

struct Run<'r, 'b> {
    name: TestName,
    /// `file:line` of the test.
    place: String,
    manifest_dir: PathBuf,
    emitter: &'r Emitter,
    interrupted: &'r AtomicBool,
    progress: &'r (dyn Fn(Duration, &Progress) + Sync),
    pin: &'r (dyn Fn(&Pin<'_>) + Sync),
    own_explorer: Option<&'r dyn OwnExplorer>,
    body: &'b Body<'b>,
    prints: Prints,
    /// `None` on a system without Landlock.
    confinement: Option<Confinement>,
    files: Unconfined,
}

/// How the test ends.
struct Ended {
    finished: Finished,
    panics_with: Option<String>,
}

pub(super) fn milliseconds(time: Duration) -> u64 {
    u64::try_from(time.as_millis()).unwrap_or(u64::MAX)
}

pub(super) fn finished(verdict: VerdictEvent, report: Option<&Report>) -> Finished {
    let coverage = report.map(|report| &report.coverage);
    Finished {
        verdict,
        coverage: report.map_or_default(Report::sentences),
        summary: report
            .map(|report| if problem(&report.stop).is_some() { String::new() } else { report.summary() }.into()),
        executions: coverage.map_or(0, |coverage| coverage.totals.executions),
        steps: coverage.map_or(0, |coverage| coverage.totals.steps),
        states: coverage.map_or(0, |coverage| coverage.states),
        // Known only at the very end: `run` fills it in.
        elapsed_ms: 0,
        covered: None,
    }
}

fn terms(resolved: &Resolved, error_if_open: Option<ErrorKind>) -> Terms {
    let (limits, budget, expect) = (resolved.settings().limits, resolved.config.budget, resolved.config.expect);
    let own = limits.test_memory().saturating_add(memory::resident().unwrap_or(0));
    let terms = Terms::new(budget, limits.process_memory().min(own));
    Terms { budget_ms: Some(milliseconds(budget)), expects_failure: expect == Expect::Fail, error_if_open, ..terms }
}

/// Adds a paragraph to a report. If its trace was saved in a file, the commands that replay and pin it stay the last paragraph.
fn insert_before_commands(rows: &mut Vec<Row>, trace: Option<&Path>, paragraph: impl IntoIterator<Item = Row>) {
    let at = trace.and(rows.iter().rposition(|row| *row == Row::BLANK)).unwrap_or(rows.len());
    rows.splice(at..at, paragraph);
}

/// The row that names the faults of a `failure` which only `--faults` allows, if it has any.
fn requested_faults(failure: &Failure, resolved: &Resolved) -> Option<Row> {
    let used = |kind| failure.trace.faults.left(kind).saturating_sub(failure.story.faults_left.left(kind));
    let is_requested = |kind: &Kind| {
        used(*kind) > resolved.own_faults.left(*kind) && used(*kind) <= resolved.requested_faults.left(*kind)
    };
    let budgets: Vec<_> =
        Kind::ALL.into_iter().filter(is_requested).map(|it| format!("{} = {}", it.name(), used(it))).collect();
    let text =
        format!("this schedule needs `faults({})`, which only --faults allows, and not the test", budgets.join(", "));
    (!budgets.is_empty()).then(|| Row::sentence("faults: ", text))
}

fn tell_progress(emitter: &Emitter, interrupted: &AtomicBool, elapsed: Duration, progress: &Progress) {
    if !emitter.is_heard() {
        return;
    }
    // cargo-delay takes the request away to ask for an early end.
    if env::var_os(REQUEST_ENV).is_some_and(|path| !Path::new(&path).exists()) {
        interrupted.store(true, Ordering::Relaxed);
    }
    let Progress { executions, steps, states, frontier, delays } = *progress;
    let elapsed_ms = milliseconds(elapsed);
    emitter.send(Event::Progress(ProgressEvent { executions, steps, states, frontier, delays, elapsed_ms }));
}

impl<'b> Run<'_, 'b> {
    /// Tells a person, unless cargo-delay does: what it needs for that is in the events.
    fn say(&self, text: &str) {
        if !self.emitter.is_heard() {
            quiet::aloud(|| eprintln!("{text}"));
        }
    }

    fn error(&self, kind: ErrorKind, message: String, report: Option<&Report>) -> Ended {
        self.say(&message);
        Ended {
            finished: finished(VerdictEvent::Error { kind, message: message.clone() }, report),
            panics_with: Some(message),
        }
    }

    fn all(&self, config: Config) -> Ended {
        if cfg!(panic = "abort") {
            let message = "this test binary is built with panic = \"abort\": delay must catch the panics of the tasks it explores; remove it from the test profile".to_owned();
            return self.error(ErrorKind::Invalid, message, None);
        }
        for name in config::unknown_variables() {
            self.warn(format!("the variable {name} is unknown to delay, and has no effect"));
        }
        let request = match env::var_os(REQUEST_ENV).map(|path| Request::load(Path::new(&path))).transpose() {
            Ok(request) => request,
            Err(error) => return self.error(ErrorKind::Invalid, error, None),
        };
        let overrides = request.as_ref().map_or_default(|request| request.overrides.clone());
        let resolved = match self.resolve(config, &overrides) {
            Ok(resolved) => resolved,
            Err(message) => return self.error(ErrorKind::Invalid, message, None),
        };
        self.tell_terms(&resolved, Some(ErrorKind::Invalid));
        let counts = match request.map(|request| request.command) {
            Some(Command::Replay { trace }) => return self.replay_file(&resolved, Path::new(&trace)),
            Some(Command::Follow { trace, to }) => return self.follow_file(&resolved, trace.as_ref(), to.as_ref()),
            Some(Command::Reach) => true,
            Some(Command::Test | Command::Check { .. }) | None => false,
        };
        if !self.emitter.is_heard()
            && let Some(ended) = self.replay_by_variable(&resolved)
        {
            return ended;
        }
        if resolved.config.mode == Algorithm::Random && resolved.config.max_delays.is_some() {
            let name = &self.name.path;
            self.warn(format!("{name}: mode \"random\" ignores `max_delays`; mode \"ss\" samples within a bound"));
        }
        self.tell_terms(&resolved, resolved.config.error_if_open());
        let checkpoint = match self.checkpoint(&resolved) {
            Ok(checkpoint) => checkpoint,
            Err(message) => return self.error(ErrorKind::Invalid, message, None),
        };
        self.warn_of_unused_pins();
        let accepted = Accepted::new(self, &resolved);
        let pins = self.replay_pins(&resolved, &accepted);
        self.tell_terms(&resolved, pins.error_if_open(&resolved));
        let ended = self.explore(&resolved, &pins, &accepted, checkpoint.as_ref(), counts);
        match pins.problem {
            Some((verdict, message)) if ended.panics_with.is_none() => {
                Ended { finished: Finished { verdict, ..ended.finished }, panics_with: Some(message) }
            }
            _ => ended,
        }
    }

    fn prepare_confinement(&self) -> Option<Confinement> {
        Confinement::new(&Confined {
            name: &self.name,
            package: &self.manifest_dir,
            target: &self.target_directory(),
            is_alone: self.prints == Prints::Ours,
            warn: &|text| self.warn(text),
        })
    }

    /// The paragraph that names the remedy, if the confinement may have caused a `violation`.
    fn remedy(&self, violation: &Violation) -> Vec<Row> {
        let confinement = self.confinement.as_ref().filter(|_| confinement::may_have_caused(violation));
        confinement.map_or_default(|confinement| vec![Row::BLANK, Row::verbatim(confinement.remedy())])
    }

    fn resolve(&self, config: Config, overrides: &Overrides) -> Result<Resolved, String> {
        let mut resolved = Resolved::new(config, overrides).map_err(|error| error.to_string())?;
        resolved.fits().map_err(|error| error.to_string())?;
        if let (Some(own), "") = (self.own_explorer, resolved.explorer.as_str()) {
            own.name().clone_into(&mut resolved.explorer);
        } else if !registry::NAMES.contains(&resolved.explorer.as_str()) {
            return Err(unknown_explorer(&resolved.explorer).to_string());
        }
        Ok(resolved)
    }

    /// Tells cargo-delay when to end this process, counting from now.
    fn tell_terms(&self, resolved: &Resolved, error_if_open: Option<ErrorKind>) {
        if self.emitter.is_heard() {
            self.emitter.send(Event::Terms(terms(resolved, error_if_open)));
        }
    }

    fn note(&self, text: String) {
        self.say(&format!("note: {text}"));
        self.emitter.send(Event::Note { text });
    }

    fn warn(&self, text: String) {
        if !self.emitter.is_heard() {
            warn::once(&format!("warning: {text}"));
        }
        self.emitter.send(Event::Warning { text });
    }

    /// Where the search is saved, if it is.
    fn checkpoint(&self, resolved: &Resolved) -> Result<Option<Checkpoint>, String> {
        let Some(place) = &resolved.place else { return Ok(None) };
        let shard = resolved.config.shard;
        let subject = Subject { test: self.name.clone(), settings: resolved.words(), shard };
        let checkpoint = Checkpoint::open(place, &subject)?;
        if let Some(text) = checkpoint.greeting(place) {
            self.note(text);
        }
        Ok(Some(checkpoint))
    }

    /// Replays a trace. Fails if its explorer is unknown.
    fn replay(&self, resolved: &Resolved, trace: &Trace, shown: &Shown) -> Result<Replayed, String> {
        with_session(&self.setup(resolved), Work::Replay(trace), |session, explorer| {
            session.replay(explorer, trace, shown)
        })
        .map_err(|error| error.to_string())
    }

    fn setup<'s>(&'s self, resolved: &'s Resolved) -> Setup<'s, 'b> {
        Setup {
            body: self.body,
            test: self.name.clone(),
            resolved,
            own_explorer: self.own_explorer,
            interrupted: self.interrupted,
            prints: self.prints,
            progress: self.progress,
            on_failure: &|_| {},
            on_risk: &|_| {},
            standing: &|_| Standing::New,
            checkpoint: None,
            confinement: self.confinement.as_ref(),
        }
    }

    fn explore(
        &self,
        resolved: &Resolved,
        pins: &Pins,
        accepted: &Accepted<'_>,
        checkpoint: Option<&Checkpoint>,
        counts: bool,
    ) -> Ended {
        let file = self.trace_file();
        let saved = AtomicBool::new(false);
        let path = || saved.load(Ordering::Relaxed).then_some(file.as_path());
        let on_failure = |failure: &Failure| {
            saved.store(self.save(&failure.trace, &file), Ordering::Relaxed);
            self.tell(failure, resolved, &format!("mode {}", resolved.config.mode.name()), path(), pins);
        };
        let standing = &|violation: &Violation| match pins.that_recorded(violation) {
            Some(_) => Standing::Pinned,
            None if accepted.contains(violation) => Standing::Accepted,
            None => Standing::New,
        };
        let on_risk = |risk: &Failure| {
            saved.store(self.save(&risk.trace, &file), Ordering::Relaxed);
            self.announce_risk(risk, resolved, pins, path());
        };
        let is_resumed = checkpoint.is_some_and(Checkpoint::is_resumed);
        let setup = Setup { on_failure: &on_failure, on_risk: &on_risk, standing, checkpoint, ..self.setup(resolved) };
        let mut inspected =
            match with_session(&setup, Work::Explore, |session, explorer| session.inspect(explorer, counts)) {
                Ok(inspected) => inspected,
                Err(error) => return self.error(ErrorKind::Invalid, error.to_string(), None),
            };
        if let Some(reach) = inspected.reach.take() {
            self.emitter.send(Event::Reach(reach));
        }
        if inspected.risk.is_none() && !inspected.report.is_failure() {
            inspected.risk = pins.risk.clone().inspect(on_risk);
        }
        inspected.notes.drain(..).for_each(|note| self.note(note));
        let report = &inspected.report;
        if let Some(text) = checkpoint.and_then(|checkpoint| checkpoint.warning(&report.coverage)) {
            self.warn(text);
        }
        if is_resumed && matches!(report.stop, Stop::Nondeterministic(_)) {
            self.warn("this is a resumed search: if the program or its input has changed since it was saved, remove the saved search to start again".to_owned());
        }
        let mut ended = self.judged(&inspected, resolved, pins, path());
        self.conclude_pins(pins, report.failure.as_ref().filter(|_| ended.finished.verdict == VerdictEvent::Failed));
        accepted.tell(self.emitter, &mut ended.finished);
        let mut settings = resolved.words();
        if resolved.config.inconclusive == Some(Inconclusive::Deny) {
            // Some doubts only show when shards are merged.
            settings.insert("inconclusive".to_owned(), "deny".to_owned());
        }
        ended.finished.covered = Some(Box::new(Covered::new(report.coverage.clone(), &report.stop, settings)));
        ended
    }

    /// How the test ends after its search; a failure was saved in the file `path`.
    fn judged(&self, inspected: &Inspected, resolved: &Resolved, pins: &Pins, path: Option<&Path>) -> Ended {
        let Inspected { report, risk, difference, keeps_state, .. } = inspected;
        if let Stop::Nondeterministic(divergence) = &report.stop {
            return self.nondeterministic(&divergence.to_string(), difference.clone(), Some(report));
        }
        if let Some(problem) = problem(&report.stop) {
            return self.error(ErrorKind::Invalid, problem, Some(report));
        }
        let expect = resolved.config.expect;
        let Some(failure) = &report.failure else {
            let within_bound = self.found_nothing(inspected, &resolved.config);
            // A failing pin takes the place of a risk, as a failure within the bound does.
            let Some(risk) = risk.as_ref().filter(|_| pins.problem.is_none()) else { return within_bound };
            return self.judge_risk(within_bound, risk, resolved, pins, path);
        };
        if expect == Expect::Pass && (*keeps_state || self.is_flaky(resolved, failure)) {
            return self.flaky(failure, path);
        }
        let how = report.summary();
        self.save_notes(&failure.trace, &failure.story);
        let text = self.tell(failure, resolved, &how, path, pins).report;
        // A pin that fails in this way has shown its schedule already.
        if expect == Expect::Fail || !pins.lead_to(&failure.violation) {
            self.say(&format!("{}: {text}", self.name.path));
        }
        if pins.lack(&failure.violation) && (expect == Expect::Pass || pins.accepted == 0) {
            self.hand_to_insta(&pin::name(&failure.trace), &failure.trace);
        }
        match expect {
            Expect::Fail => {
                Ended { finished: finished(VerdictEvent::ExpectedFailure, Some(report)), panics_with: None }
            }
            Expect::Pass => Ended {
                finished: finished(VerdictEvent::Failed, Some(report)),
                panics_with: Some(format!("{}: {}", self.name.path, failure.violation)),
            },
        }
    }

    /// How the test ends if the schedule of its failure also passes.
    fn flaky(&self, failure: &Failure, path: Option<&Path>) -> Ended {
        // The trace does not reproduce the failure. If it cannot be removed, nothing refers to it.
        let _ = path.map(std::fs::remove_file);
        let place = if let Violation::Panic { place, .. } = &failure.violation { place.as_ref() } else { None };
        let what = format!("one schedule both passes and fails: {}", failure.violation);
        self.nondeterministic(&what, place.map(|place| format!("at {place}")), None)
    }

    fn nondeterministic(&self, what: &str, place: Option<String>, report: Option<&Report>) -> Ended {
        let place = place.unwrap_or_else(|| format!("in the test at {}", self.place));
        let statics = statics::changed().map(|statics| {
            format!("each execution sees the values that the previous one left in {statics}; {FRESH_STATICS}\n  ")
        });
        let message = format!(
            "uncontrolled nondeterminism: {what}\n  {place}\n  {}{NONDETERMINISM}",
            statics.unwrap_or_default()
        );
        self.error(ErrorKind::Nondeterministic, message, report)
    }

    /// Saves a failure at once: whatever happens while it is minimised, it is not lost. Returns whether it could.
    fn save(&self, trace: &Trace, path: &Path) -> bool {
        let (path, text) = (path.to_owned(), text::print(trace));
        let saved = self.files.run(move || pin::save(&path, &text).map_err(io::Error::other));
        saved.map_err(|error| self.warn(error.to_string())).is_ok()
    }

    /// Saves what `cargo delay show` adds to a trace. It works without, so an error does not matter.
    fn save_notes(&self, trace: &Trace, story: &Story) {
        let notes = story.notes(why::rows(story, &Sentences::default()).into());
        let _ = notes.save(&self.trace_file().with_file_name(""), trace);
    }

    /// Tells cargo-delay of a failure, saved in the file `path`, and returns the finding.
    fn tell(&self, failure: &Failure, resolved: &Resolved, how: &str, path: Option<&Path>, pins: &Pins) -> Finding {
        let mut finding = self.finding(failure, how, path, pins);
        if resolved.config.expect == Expect::Pass {
            let pin = pins.that_missed(&failure.violation).map(|pin| {
                let text = format!("this is the failure of the pin {}, on another schedule", self.shown(&pin.path));
                Row::sentence("pinned: ", text)
            });
            let bound = resolved.config.bound().reason_to_include(failure.distance());
            let reason = pin.or(bound.map(|reason| Row::sentence("bound: ", reason)));
            let paragraph =
                reason.into_iter().chain(requested_faults(failure, resolved)).flat_map(|reason| [Row::BLANK, reason]);
            insert_before_commands(&mut finding.report.rows, path, paragraph);
        }
        // The command keeps only the last finding with each title. If a pin has reported the same bug,
        // reuse the pin's title, so that the bug is shown once.
        let pinned = pins.report_of(&failure.violation);
        finding.title = pinned.map_or(finding.title, |it| it.finding.title.clone());
        self.emitter.send(Event::Finding(
            pinned.filter(|it| it.is_simpler_than(failure)).map_or(&finding, |it| &it.finding).clone(),
        ));
        finding
    }

    /// The report of a failure, with the commands that replay and pin the trace in the file `path`.
    fn finding(&self, failure: &Failure, how: &str, path: Option<&Path>, pins: &Pins) -> Finding {
        let replay = path.map(|path| suggested(&format!("replay {}", quoted(&self.shown(path)))));
        let mut report = failure::report_within(schedule::columns(), failure, how, replay.as_deref());
        insert_before_commands(&mut report.rows, path, self.remedy(&failure.violation));
        if let Some(path) = path.filter(|_| pins.lack(&failure.violation)) {
            let pin = suggested(&format!("pin {}", quoted(&self.shown(path))));
            report.rows.push(Row::verbatim(format!("keep it with:   {pin}")));
        }
        Finding {
            title: failure::title(failure),
            report,
            trace_path: path.map(|path| path.display().to_string()),
            replay: replay.unwrap_or_default(),
        }
    }

    /// The path from the workspace's root, if it lies below that.
    fn shown(&self, path: &Path) -> String {
        let root = self.manifest_dir.ancestors().find(|directory| directory.join("Cargo.lock").exists());
        let short = root.and_then(|root| path.strip_prefix(root).ok()).unwrap_or(path);
        short.display().to_string()
    }

    /// `target/delay/<package>/<crate>__<test>.trace`.
    fn trace_file(&self) -> PathBuf {
        let file = format!("{}.trace", pin::file_stem(&self.name));
        self.target_directory().join("delay").join(&self.name.package).join(file)
    }

    fn target_directory(&self) -> PathBuf {
        let exe = env::current_exe().unwrap_or_default();
        // Cargo tags the directory only if it has created it.
        let target =
            exe.ancestors().find(|dir| ["CACHEDIR.TAG", ".rustc_info.json"].iter().any(|file| dir.join(file).exists()));
        // The command builds below the directory that the user knows.
        let target = exe
            .ancestors()
            .find(|dir| dir.ends_with("delay/.watched"))
            .and_then(|dir| dir.ancestors().nth(2))
            .or(target);
        target.map_or_else(|| self.manifest_dir.join("target"), Path::to_path_buf)
    }
}
