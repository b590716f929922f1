//! The text for people, in the form of cargo nextest's: a right-aligned label, the time, the test.
//!
//! Invariants: every line is whole when it is written; nothing here knows whether the writer shows colours.

use crate::{
    cli::screen::columns,
    report::{
        footnotes::Footnotes,
        libtest,
        printable::{printable, without_control_characters, without_workflow_commands},
        style::{BINARY, COLUMNS, COUNT, ERROR, FAULT, GOOD, NAME, WARNING},
        summary::{Summary, Verbosity},
    },
    run::outcome::{Leave, Status, TestRun, progress_words},
    suite::discover::Test,
};
use anstyle::Style;
use console::{Term, measure_text_width, truncate_str};
use delay_formats::{
    coverage,
    protocol::{Failing, Finding, Finished, Pin, PinState, ReplayOutcome, Replayed, TestRecord},
    report::{Report, Tone, wrap},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    env,
    io::{self, Write},
    path::{Path, PathBuf},
    time::Duration,
};

/// Where details of a test begin: under its time.
const INDENT: &str = "             ";

/// Explains the lines of passing tests.
const DELAYS: &str = "a delay holds a task back when it is its turn to run; -v shows all that was tried";

/// How much is shown of the title of an expected failure.
const TITLE_COLUMNS_MAX: usize = 100;
const TITLE_COLUMNS_MIN: usize = 16;

/// The width of a result on the line of its test's name.
const RESULT_COLUMNS: usize = 120;

/// Writes to `W`.
#[derive(Debug)]
pub(crate) struct Terminal<W> {
    out: W,
    verbosity: Verbosity,
    /// The directory that paths are shown from; empty if there is none.
    here: PathBuf,
    /// A passing test has had more than one schedule.
    has_searched: bool,
    footnotes: Footnotes,
    /// By the key of a cause, the name of the first test whose finding with that cause was shown.
    causes: BTreeMap<String, String>,
    /// By the key of a cause, the first minor finding with the name of its test. These are shown at the end of the run.
    minor_findings: BTreeMap<String, (String, Finding)>,
    columns: usize,
}

impl Terminal<anstream::Stderr> {
    /// Standard error. Sentences are wrapped for a screen, and stay whole in a log.
    pub(crate) fn stderr(verbosity: Verbosity) -> Self {
        Self { columns: columns(&Term::stderr()).unwrap_or(usize::MAX), ..Self::new(anstream::stderr(), verbosity) }
    }
}

impl<W: Write> Terminal<W> {
    /// A terminal that writes to `out`.
    pub(crate) fn new(out: W, verbosity: Verbosity) -> Self {
        let here = env::current_dir().unwrap_or_default();
        Self {
            out,
            verbosity,
            here,
            has_searched: false,
            footnotes: Footnotes::default(),
            causes: BTreeMap::new(),
            minor_findings: BTreeMap::new(),
            columns: usize::MAX,
        }
    }

    /// What will run.
    pub(crate) fn starting(&mut self, tests: &[Test], skipped: usize) -> io::Result<()> {
        if self.verbosity == Verbosity::Quiet {
            return Ok(());
        }
        let binaries: BTreeSet<&str> = tests.iter().map(|test| test.binary.id.as_str()).collect();
        let skipped = if skipped == 0 { String::new() } else { format!(" ({COUNT}{skipped}{COUNT:#} skipped)") };
        let (count, places) = (plural(tests.len(), "test"), plural_of(binaries.len(), "binary", "binaries"));
        writeln!(self.out, "{} {count} across {places}{skipped}", label("Starting", GOOD))
    }

    /// Where a long test is.
    pub(crate) fn running(&mut self, line: &str) -> io::Result<()> {
        writeln!(self.out, "{} {}", label("Running", GOOD), truncate_str(line, COLUMNS - INDENT.len(), ".."))
    }

    /// The optimised build of the delay tests starts in the background.
    pub(crate) fn optimising(&mut self) -> io::Result<()> {
        if self.verbosity == Verbosity::Quiet {
            return Ok(());
        }
        let text = "the search for tests that need more time; later runs keep this build";
        writeln!(self.out, "{} {text}", label("Optimising", GOOD))
    }

    /// A failure whose report is still to come.
    pub(crate) fn minimising(&mut self, test: &Test, Failing { text, elapsed_ms }: &Failing) -> io::Result<()> {
        if self.verbosity == Verbosity::Quiet {
            return Ok(());
        }
        let (label, time) = (label("Minimising", WARNING), time(Duration::from_millis(*elapsed_ms)));
        writeln!(self.out, "{label} {time} {}: {}", name(test), without_workflow_commands(&printable(text)))
    }

    /// How a test ended: its line, what it covers, what it found, what it printed.
    pub(crate) fn ended(&mut self, test: &Test, run: &TestRun) -> io::Result<()> {
        let status = run.status();
        match self.verbosity {
            Verbosity::Quiet if status.is_success() && !run.story.is_denied => return Ok(()),
            Verbosity::Normal if status.is_success() && !matches!(status, Status::Risk(_)) => {
                return self.succeeded(test, &status, run);
            }
            Verbosity::Quiet | Verbosity::Normal | Verbosity::Verbose => {}
        }
        self.status_line(test, &status, run.elapsed)?;
        let why = match &status {
            Status::Error(why) => why.as_str(),
            Status::Passed
            | Status::Unfinished
            | Status::Risk(_)
            | Status::ExpectedFailure
            | Status::Failed
            | Status::Stopped => "",
        };
        self.details(why)?;
        if run.story.finished.is_none() && run.leave == Leave::Undisturbed {
            // A test that is alone in its process lets nothing through while it explores.
            let TestRecord { package, path, .. } = &test.record;
            let how = format!("cargo test -p {package} -- {path} --nocapture");
            self.details("the test's last output may be missing here; to see it, run:")?;
            writeln!(self.out, "{INDENT}{how}")?;
        }
        self.coverage(run, why)?;
        self.notes(run, why)?;
        for finding in &run.story.findings {
            let cause = run.story.causes.get(&finding.title).filter(|_| self.verbosity != Verbosity::Verbose);
            if let Some((key, true)) = cause.filter(|(key, _)| !self.causes.contains_key(key)) {
                self.minor_findings.entry(key.clone()).or_insert_with(|| (name(test), finding.clone()));
                self.brief_finding(finding, "a report on its cause follows below")?;
                continue;
            }
            match cause.map(|(key, _)| self.causes.entry(key.clone()).or_insert_with(|| name(test)).clone()) {
                Some(first) if first != name(test) => {
                    self.brief_finding(finding, &format!("the same finding as in {first}, shown above"))?;
                }
                _ => self.finding(&name(test), finding)?,
            }
        }
        let prints = match status {
            Status::Failed | Status::Error(_) => true,
            Status::Passed | Status::Unfinished | Status::Risk(_) | Status::ExpectedFailure | Status::Stopped => {
                self.verbosity == Verbosity::Verbose
            }
        };
        if prints { self.output(test, run) } else { Ok(()) }
    }

    /// A test that needs no attention, in as few lines as hold what it says.
    fn succeeded(&mut self, test: &Test, status: &Status, run: &TestRun) -> io::Result<()> {
        let head = head(test, status, run.elapsed);
        if let (Status::ExpectedFailure, Some(finding)) = (status, run.story.findings.last()) {
            let title = without_workflow_commands(&printable(&finding.title));
            let room = RESULT_COLUMNS.saturating_sub(measure_text_width(&head) + 2).max(TITLE_COLUMNS_MIN);
            let room = if test.unchanged.is_some() { room } else { TITLE_COLUMNS_MAX };
            writeln!(self.out, "{head}: {}", truncate_str(&title, room, ".."))?;
            return self.notes(run, "");
        }
        let finished = run.story.finished.as_ref();
        let summary = finished.and_then(|finished| finished.summary.as_ref());
        let text = &summary.map(ToString::to_string).or(finished.map(|it| it.coverage.clone())).unwrap_or_default();
        let line = format!("{head}: {text}");
        if let Some(summary) = run.pass() {
            self.has_searched |= finished.is_some_and(|finished| finished.executions > 1);
            self.pass(&head, summary, RESULT_COLUMNS)?;
        } else if test.unchanged.is_some() && measure_text_width(&line) <= RESULT_COLUMNS {
            self.block(&line)?;
        } else {
            writeln!(self.out, "{head}")?;
            let columns = if test.unchanged.is_some() { self.columns.min(RESULT_COLUMNS) } else { self.columns };
            self.details_within(text, columns)?;
        }
        self.notes(run, "")
    }

    /// A pass is one line. It loses its last clauses to fit into the `columns`, and its limits become footnotes.
    fn pass(&mut self, head: &str, summary: &coverage::Summary, columns: usize) -> io::Result<()> {
        let marks = self.footnotes.marks(&summary.limits);
        let line = |clauses| format!("{head}: {}{marks}", summary.claim(clauses));
        let fitting = (2..=summary.clauses.len()).rfind(|clauses| measure_text_width(&line(*clauses)) <= columns);
        self.block(&line(fitting.unwrap_or(1)))
    }

    fn status_line(&mut self, test: &Test, status: &Status, elapsed: Duration) -> io::Result<()> {
        writeln!(self.out, "{}", head(test, status, elapsed))
    }

    /// What the test says about its search, but for what `said` holds already.
    fn coverage(&mut self, run: &TestRun, said: &str) -> io::Result<()> {
        let story = &run.story;
        match (&story.finished, &story.progress) {
            (Some(Finished { summary: Some(summary), .. }), _) if self.verbosity != Verbosity::Verbose => {
                let summary = summary.to_string();
                if !said.contains(summary.lines().next().unwrap_or_default()) {
                    self.details(&summary)?;
                }
            }
            (Some(finished), _) if said.contains(&finished.coverage) => {}
            (Some(finished), _) => self.details(&finished.coverage)?,
            (None, Some(progress)) => self.details(&format!("until then: {}", progress_words(progress)))?,
            (None, None) => {}
        }
        Ok(())
    }

    /// The test's notes, warnings and pins, but for what `said` holds already.
    fn notes(&mut self, run: &TestRun, said: &str) -> io::Result<()> {
        let story = &run.story;
        for note in &story.notes {
            self.details(&format!("note: {note}"))?;
        }
        for warning in story.warnings.iter().filter(|warning| !said.contains(warning.as_str())) {
            self.details(&format!("{WARNING}warning{WARNING:#}: {warning}"))?;
        }
        self.pins(run)
    }

    /// What has become of the test's pins. The pins that need no attention are only counted, unless the output is verbose.
    fn pins(&mut self, run: &TestRun) -> io::Result<()> {
        let (mut passing, mut failing) = (0, 0);
        for Pin { name, state, path } in &run.story.pins {
            let words = match state {
                // If the search fails, the bug may only have moved.
                PinState::Fixed if matches!(run.status(), Status::Passed | Status::Unfinished) => {
                    self.details(&format!("{GOOD}fixed{GOOD:#}: the pinned trace {name} no longer fails"))?;
                    continue;
                }
                PinState::Fails if run.status() == Status::Failed => "fails",
                PinState::Pending => "waits to be accepted",
                PinState::Stale { .. } if self.verbosity == Verbosity::Verbose => "no longer applies",
                // A note or a warning says more.
                PinState::Dormant { .. } | PinState::Stale { .. } | PinState::Undecided { .. } => continue,
                _ if self.verbosity != Verbosity::Verbose => {
                    *(if *state == PinState::Fails { &mut failing } else { &mut passing }) += 1;
                    continue;
                }
                PinState::Passes | PinState::Fixed => "passes",
                PinState::Fails => "still fails",
            };
            let path = self.shown(path).to_owned();
            self.details(&format!("pinned trace {name} {words}: {path}"))?;
        }
        let counts = [(passing, "pin passes", "pins pass"), (failing, "pin still fails", "pins still fail")];
        let counts =
            counts.iter().filter(|(count, ..)| *count > 0).map(|(count, one, many)| plural_of(*count, one, many));
        self.details(&counts.collect::<Vec<_>>().join(", "))
    }

    /// One finding. Its report begins with its title, and ends with the command that replays it.
    fn finding(&mut self, test: &str, finding: &Finding) -> io::Result<()> {
        writeln!(self.out, "\n{ERROR}--- FINDING:{ERROR:#} {test} {ERROR}---{ERROR:#}")?;
        self.report(&finding.report)?;
        writeln!(self.out)
    }

    /// A report, with colours for its delays, its faults and the event that fails.
    fn report(&mut self, report: &Report) -> io::Result<()> {
        let mut lines = Vec::new();
        for (row, text) in report.rows.iter().zip(report.texts()) {
            let style = match row.tone() {
                Some(Tone::Turn) => WARNING,
                Some(Tone::Fault) => FAULT,
                Some(Tone::Failure) => ERROR,
                None => Style::new(),
            };
            lines.extend(text.split('\n').map(|line| format!("{style}{line}{style:#}")));
        }
        self.block(&lines.join("\n"))
    }

    /// A finding without its report. The `reference` says where that is.
    fn brief_finding(&mut self, Finding { title, replay, .. }: &Finding, reference: &str) -> io::Result<()> {
        self.details(title)?;
        writeln!(self.out, "{INDENT}{reference}")?;
        writeln!(self.out, "{INDENT}replay it with: {replay}")
    }

    /// What the process printed, without what is shown already.
    fn output(&mut self, test: &Test, run: &TestRun) -> io::Result<()> {
        let text = libtest::without_its_lines(&run.output, &test.record.path);
        if text.trim().is_empty() {
            return Ok(());
        }
        // A finding ends with an empty line.
        let gap = if run.story.findings.is_empty() { "\n" } else { "" };
        writeln!(self.out, "{gap}{COUNT}--- OUTPUT:{COUNT:#} {} {COUNT}---{COUNT:#}", name(test))?;
        self.block(&text)?;
        writeln!(self.out)
    }

    /// How a replay went.
    pub(crate) fn replayed(&mut self, test: &Test, replayed: &Replayed, run: &TestRun) -> io::Result<()> {
        let Replayed { outcome, recorded, seen, report } = replayed;
        if !report.rows.is_empty() {
            self.report(report)?;
        }
        let (word, style) = match outcome {
            ReplayOutcome::AsRecorded => ("REPLAYED", GOOD),
            ReplayOutcome::VerdictDiffers => ("DIFFERS", ERROR),
            ReplayOutcome::Diverged => ("DIVERGED", ERROR),
        };
        writeln!(self.out, "{} {} {}", label(word, style), time(run.elapsed), name(test))?;
        match outcome {
            ReplayOutcome::AsRecorded => self.details(&format!("as recorded: {recorded}"))?,
            ReplayOutcome::VerdictDiffers | ReplayOutcome::Diverged => {
                self.details(&format!("recorded: {recorded}\nseen now: {seen}"))?;
            }
        }
        for warning in &run.story.warnings {
            self.details(&format!("{WARNING}warning{WARNING:#}: {warning}"))?;
        }
        if self.verbosity == Verbosity::Quiet { Ok(()) } else { self.output(test, run) }
    }

    /// The summary, and the failures once more.
    pub(crate) fn finish(&mut self, tests: &[Test], summary: &Summary, elapsed: Duration) -> io::Result<()> {
        for (key, (test, finding)) in std::mem::take(&mut self.minor_findings) {
            if !self.causes.contains_key(&key) {
                self.finding(&test, &finding)?;
            }
        }
        let style = if summary.fails() { ERROR } else { GOOD };
        writeln!(self.out, "{}", "-".repeat(12))?;
        self.details(&self.footnotes.lines().join("\n"))?;
        if self.has_searched {
            self.details(DELAYS)?;
        }
        if summary.expected > 0 && self.verbosity == Verbosity::Normal {
            self.details("XFAIL is a bug that the test expects: -v shows its schedule")?;
        }
        writeln!(self.out, "{} {} {}", label("Summary", style), time(elapsed), counts(summary))?;
        for (index, took, status) in summary.denied_open.iter().chain(&summary.risks).chain(&summary.failures) {
            self.status_line(&tests[*index], status, *took)?;
        }
        if summary.denied > 0 {
            let tests = plural(summary.denied, "test");
            self.details(&format!(
                "{ERROR}error{ERROR:#}: --strict fails the run because of {tests} with RISK or OPEN"
            ))?;
        }
        if let Some(pairs) = summary.pairs {
            let raced = plural(pairs.raced as usize, "pair");
            self.details(&format!(
                "requests: {raced} raced, {} accepted, {} left out",
                pairs.accepted, pairs.left_out
            ))?;
        }
        let doubts = [
            (
                summary.races_nothing(),
                summary.needs_pairs,
                "its tests sent writing requests, but no pair was raced; -v says why",
            ),
            (summary.sees_no_requests(), summary.needs_requests, "it was asked to race requests, but saw no request"),
        ];
        for (_, is_error, why) in doubts.into_iter().filter(|(applies, ..)| *applies) {
            let (style, level) = if is_error { (ERROR, "error") } else { (WARNING, "warning") };
            self.details(&format!("{style}{level}{style:#}: the run is inconclusive: {why}"))?;
        }
        if summary.pending > 0 {
            let traces = plural_of(summary.pending, "trace waits", "traces wait");
            let how = "`cargo insta review`, or rename .snap.new to .snap";
            self.details(&format!("{traces} to be accepted: {how}"))?;
        }
        if let left @ 1.. = summary.databases_left() {
            self.details(&format!(
                "note: the tests created {} and did not drop {}; a test runs its set-up once for each schedule",
                plural(left, "database"),
                if left == 1 { "it" } else { "them" },
            ))?;
        }
        let left = summary.meant - summary.run();
        let is_stopped = summary.failures.iter().any(|(_, _, status)| *status == Status::Stopped);
        if left > 0 && !is_stopped {
            let tests = plural_of(left, "test was", "tests were");
            self.details(&format!("{tests} not run because of the failure: --no-fail-fast runs them all"))?;
        }
        Ok(())
    }

    /// A path as it is from where the person is.
    fn shown<'p>(&self, path: &'p str) -> &'p str {
        let short = Path::new(path).strip_prefix(&self.here).ok().and_then(Path::to_str);
        short.unwrap_or(path)
    }

    /// `text`, each line indented under the test.
    fn details(&mut self, text: &str) -> io::Result<()> {
        self.details_within(text, self.columns)
    }

    fn details_within(&mut self, text: &str, columns: usize) -> io::Result<()> {
        let (text, room) = (without_control_characters(text), columns.saturating_sub(INDENT.len()));
        let mut lines = text.lines().flat_map(|line| wrap(line, room, measure_text_width));
        lines.try_for_each(|line| writeln!(self.out, "{INDENT}{}", without_workflow_commands(&line)))
    }

    /// `text` with a line end. It may hold what the test has printed.
    fn block(&mut self, text: &str) -> io::Result<()> {
        writeln!(self.out, "{}", without_workflow_commands(&without_control_characters(text.trim_end())))
    }
}

fn head(test: &Test, status: &Status, elapsed: Duration) -> String {
    let (word, style) = match status {
        Status::Passed => ("PASS", GOOD),
        Status::Unfinished => ("OPEN", WARNING),
        Status::Risk(_) => ("RISK", WARNING),
        Status::ExpectedFailure => ("XFAIL", GOOD),
        Status::Failed => ("FAIL", ERROR),
        Status::Error(_) => ("ERROR", ERROR),
        Status::Stopped => ("STOP", WARNING),
    };
    let kinds = if let Status::Risk(kinds) = status { format!(": {kinds}") } else { String::new() };
    format!("{} {} {}{kinds}", label(word, style), time(elapsed), name(test))
}

fn label(word: &str, style: Style) -> String {
    format!("{style}{word:>12}{style:#}")
}

fn time(elapsed: Duration) -> String {
    format!("[{:>8.3}s]", elapsed.as_secs_f64())
}

fn name(test: &Test) -> String {
    format!("{BINARY}{}{BINARY:#} {NAME}{}{NAME:#}", test.binary.id, test.record.path)
}

fn counts(summary: &Summary) -> String {
    let Summary { meant, skipped, passed, sequential, risks, unfinished, expected, failures, .. } = summary;
    let stopped = failures.iter().filter(|(_, _, status)| *status == Status::Stopped).count();
    let failed = failures.len() - stopped;
    let tests = plural_of(summary.run(), "test", "tests");
    let of = if summary.run() == *meant { String::new() } else { format!(" of {meant}") };
    let word_for_passed =
        if *sequential == 0 { "passed".to_owned() } else { format!("passed ({sequential} sequential)") };
    let parts = [
        (risks.len(), "with a risk", WARNING),
        (*unfinished, "inconclusive", WARNING),
        (*expected, "failed as expected", GOOD),
        (failed, "failed", ERROR),
        (stopped, "stopped", WARNING),
        (*skipped, "skipped", WARNING),
    ];
    let present = parts.into_iter().filter(|(count, _, _)| *count > 0);
    let present = [(*passed, word_for_passed.as_str(), GOOD)].into_iter().chain(present);
    let texts: Vec<String> =
        present.map(|(count, words, style)| format!("{COUNT}{count}{COUNT:#} {style}{words}{style:#}")).collect();
    format!("{tests}{of} run: {}", texts.join(", "))
}

fn plural(count: usize, word: &str) -> String {
    plural_of(count, word, &format!("{word}s"))
}

fn plural_of(count: usize, one: &str, many: &str) -> String {
    format!("{COUNT}{count}{COUNT:#} {}", if count == 1 { one } else { many })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        report::{Report, progress::Meter},
        run::{
            RunEvent,
            outcome::{
                End,
                tests::{exit_101, finding, finished, run},
            },
        },
        suite::discover::tests::test,
    };
    use delay_formats::{
        coverage::LimitKind,
        protocol::{ErrorKind, Event, Progress, Verdict},
    };

    fn text_of(show: impl FnOnce(&mut Terminal<&mut Vec<u8>>) -> io::Result<()>, verbosity: Verbosity) -> String {
        let mut written = Vec::new();
        show(&mut Terminal::new(&mut written, verbosity)).unwrap();
        anstream::adapter::strip_str(&String::from_utf8(written).unwrap()).to_string()
    }

    fn pin(state: PinState) -> Event {
        Event::Pin(Pin { name: "ring__elects@0f".into(), state, path: "ex/delay-snapshots/a.snap.new".into() })
    }

    const REPORT: &str = "two leaders\n  1  a  sends Vote to b\n  2  b  receives Vote\ndelays 1, explorer rtc\n\
                          replay with: cargo delay replay a.snap\n";

    /// One run of each kind, as an event stream would make it.
    fn runs() -> Vec<TestRun> {
        let error = Verdict::Error { kind: ErrorKind::NotFound, message: "12 executions passed".to_owned() };
        let progress = Event::Progress(Progress { executions: 5, steps: 1_000, ..Progress::default() });
        let warning = Event::Warning { text: "no choice was met".to_owned() };
        let note = Event::Note { text: "resumes the saved search c".to_owned() };
        let found = || finding("two leaders", REPORT);
        let printed = TestRun {
            output: "running 1 test\nthread panicked\n".to_owned(),
            ..run(vec![found(), pin(PinState::Pending), finished(Verdict::Failed)], exit_101())
        };
        vec![
            run(vec![note, warning, pin(PinState::Passes), finished(Verdict::Passed)], End::Success),
            run(vec![found(), pin(PinState::Fails), finished(Verdict::ExpectedFailure)], End::Success),
            printed,
            run(vec![finished(error)], exit_101()),
            run(vec![progress.clone()], End::Failure("signal: 6 (SIGABRT)".to_owned())),
            TestRun { leave: Leave::Stopped, ..run(vec![progress], End::Failure("signal: 9 (SIGKILL)".to_owned())) },
        ]
    }

    fn whole_run(verbosity: Verbosity) -> String {
        let names = ["correct", "forgets_vote", "two_leaders", "masked", "aborts", "slow"];
        let tests = names.map(|name| test("ex::ring", name, false));
        let mut written = Vec::new();
        let terminal = Terminal::new(&mut written, verbosity);
        let mut report = Report::new(&tests, 3, terminal, Meter::Silent);
        report.begin().unwrap();
        for (index, run) in runs().into_iter().enumerate() {
            report.tell(RunEvent::Ended(index, Box::new(run))).unwrap();
        }
        report.finish().unwrap();
        let text = anstream::adapter::strip_str(&String::from_utf8(written).unwrap()).to_string();
        // The only clock of a report.
        let summary = text.find("     Summary [").expect("there is a summary") + "     Summary ".len();
        let end = summary + text[summary..].find(']').expect("the time ends") + 1;
        format!("{}[TIME]{}", &text[..summary], &text[end..])
    }

    #[test]
    fn a_run_reads_like_this() {
        insta::assert_snapshot!("normal", whole_run(Verbosity::Normal));
        insta::assert_snapshot!("quiet", whole_run(Verbosity::Quiet));
        insta::assert_snapshot!("verbose", whole_run(Verbosity::Verbose));
    }

    #[test]
    fn a_pass_is_one_line_and_each_remark_is_shown_once() {
        let tests = vec![test("ex", "a", false); 11];
        let show = |terminal: &mut Terminal<&mut Vec<u8>>| {
            terminal.starting(&tests, 0)?;
            let [merged, cut] = ["ops are merged", "3 cut"].map(|text| LimitKind::Remark.of(text));
            for limits in [vec![], vec![merged.clone()], vec![LimitKind::Warning.of("no choice"), cut, merged]] {
                let mut run = run(vec![finished(Verdict::Passed)], End::Success);
                let finished = run.story.finished.as_mut().unwrap();
                finished.summary = Some(coverage::Summary { limits, .."40 states".to_owned().into() });
                finished.executions = 1;
                terminal.ended(&tests[0], &run)?;
            }
            terminal.running(&format!("bound 2, 9s left, {}", "長い".repeat(40)))?;
            terminal.ended(&tests[0], &runs()[1])?;
            terminal.finish(&tests, &Summary { meant: 4, passed: 3, expected: 1, ..Summary::default() }, Duration::ZERO)
        };
        let text = text_of(show, Verbosity::Normal);
        assert!(text.lines().all(|line| measure_text_width(line) <= COLUMNS), "{text}");
        insta::assert_snapshot!("large", text);
    }

    #[test]
    fn a_long_pass_keeps_its_first_clause_and_its_remarks() {
        let clauses = ["9 schedules", "a clause", "another clause"].map(str::to_owned).into();
        let summary = coverage::Summary { clauses, limits: vec![LimitKind::Remark.of("a gap")], ..Default::default() };
        let line = |columns| text_of(|terminal| terminal.pass("PASS", &summary, columns), Verbosity::Normal);
        assert_eq!(line(40), "PASS: 9 schedules; a clause [1]\n");
        assert_eq!(line(1), "PASS: 9 schedules [1]\n");
    }

    #[test]
    fn a_green_run_says_so_in_one_line() {
        let summary = Summary { meant: 3, passed: 2, expected: 1, ..Summary::default() };
        let text = text_of(|terminal| terminal.finish(&[], &summary, Duration::from_secs(2)), Verbosity::Normal);
        insta::assert_snapshot!("green", text);
    }

    #[test]
    fn replays_read_like_this() {
        let outcomes = [ReplayOutcome::AsRecorded, ReplayOutcome::VerdictDiffers, ReplayOutcome::Diverged];
        let texts = outcomes.map(|outcome| {
            let seen = match outcome {
                ReplayOutcome::AsRecorded => "fails: two leaders",
                ReplayOutcome::VerdictDiffers => "passes",
                ReplayOutcome::Diverged => "diverged at step 2: b receives instead of a",
            };
            let report = "  1  a  sends Vote to b\n".into();
            let replayed = Replayed { outcome, recorded: "fails: two leaders".into(), seen: seen.into(), report };
            let run = run(vec![finished(Verdict::Failed)], exit_101());
            let test = test("ex::ring", "two_leaders", false);
            text_of(|terminal| terminal.replayed(&test, &replayed, &run), Verbosity::Normal)
        });
        insta::assert_snapshot!("replays", texts.join("\n"));
    }

    #[test]
    fn colours_are_written_for_a_writer_that_shows_them() {
        let mut written = Vec::new();
        let test = test("ex", "a", false);
        let status = Status::Passed;
        Terminal::new(&mut written, Verbosity::Normal).status_line(&test, &status, Duration::ZERO).unwrap();
        assert!(
            String::from_utf8(written).unwrap().starts_with("\u{1b}[1m\u{1b}[32m        PASS\u{1b}[0m [   0.000s] ")
        );
    }
}
