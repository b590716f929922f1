//! `cargo delay pin`: keeps a trace as a pin, and updates and deletes pins.
//!
//! Invariants: the test decides what becomes of a trace; `--prune` deletes only what a test has found stale.

use super::{
    find_tests,
    replay::{build_for, for_trace, found, shown, the_test},
    unused_pins,
};
use crate::{
    build::workspace::Workspace,
    cli::{OutputArgs, PinArgs},
    exit::{code::Code, error::Error},
    report::style::{GOOD, WARNING},
    run::{
        interrupt::Interrupt,
        outcome::{Leave, Status},
        pool,
    },
    suite::{discover::Test, filter::near_test, trace_header::TraceHeader},
};
use anstyle::Style;
use delay_formats::{
    coverage::count,
    protocol::{self, Command, PinState},
    trace::{TestName, Trace, Verdict, pin},
};
use std::{
    env, fs,
    io::Write as _,
    path::{self, Path, PathBuf},
};

/// What the current program makes of a trace.
enum Followed {
    To(Box<Trace>),
    /// Why its incident cannot be staged. A fix may be the cause, so the pin stays as it is.
    Dormant(String),
    /// Why it no longer applies.
    Stale(String),
}

/// What the check of one pin has shown.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Review {
    Current,
    OutOfDate,
    /// The pin's bug is there, and the test does not expect that. The steps of the pin may have changed too.
    Failing {
        has_changed: bool,
    },
}

/// The tests that were built.
struct Pinner<'a> {
    arguments: &'a PinArgs,
    workspace: &'a Workspace,
    tests: Vec<Test>,
    interrupt: Interrupt,
}

pub(crate) fn pin(arguments: &PinArgs, output: &OutputArgs) -> Result<Code, Error> {
    let workspace = &Workspace::load(&arguments.cargo)?;
    let pinner_of = |mut tests: Vec<Test>| -> Result<_, Error> {
        arguments.servers.load_and_apply(workspace, &mut tests)?;
        Ok(Pinner { arguments, workspace, tests, interrupt: Interrupt::listen()? })
    };
    let Some(trace) = &arguments.trace else {
        let is_unchanged = |path: &PathBuf| TraceHeader::load(path).is_ok_and(|header| header.is_unchanged);
        let mut cargo = arguments.cargo.clone();
        cargo.checks_memory = TraceHeader::any_pin_checks_memory(workspace);
        let pins = workspace.accepted_pins();
        if !cargo.unchanged && pins.iter().any(is_unchanged) {
            cargo.unchanged = pins.iter().all(is_unchanged);
            cargo.all_tests = !cargo.unchanged;
        }
        return pinner_of(find_tests(workspace, &cargo, output)?.tests)?.review_all();
    };
    let trace = found(trace, Some(workspace))?;
    let header = TraceHeader::load_in(workspace, &trace)?;
    if !workspace.has_package(&header.package) {
        return Err(Error::TraceTest(format!("the trace's package `{}` is not in this workspace", header.package)));
    }
    if let Some(name) = &arguments.to {
        // The new test may be in any target of the package.
        let tests = find_tests(workspace, &for_trace(&arguments.cargo, &header), output)?.tests;
        pinner_of(tests)?.hand_over(&trace, name)?;
    } else {
        let pinner = pinner_of(build_for(&header, workspace, &arguments.cargo, output)?.tests)?;
        pinner.keep(&trace, the_test(&pinner.tests, &header)?)?;
    }
    Ok(Code::Ok)
}

impl Pinner<'_> {
    /// Moves a pin to the test `name`.
    fn hand_over(&self, file: &Path, name: &str) -> Result<(), Error> {
        let is_meant =
            |test: &&Test| test.record.path == name || name_of(test).to_string() == name || test.label() == name;
        let test = match self.tests.iter().filter(is_meant).collect::<Vec<_>>()[..] {
            [test] => test,
            [] => {
                let near = near_test(name, &self.tests);
                return Err(Error::Usage(format!("there is no test `{name}`: see `cargo delay list`{near}")));
            }
            [one, ..] => {
                return Err(Error::Usage(format!("several tests are called `{name}`: write `{}`", one.label())));
            }
        };
        let kept = self.keep(file, test)?;
        if self.workspace.owner(file).is_none() || kept.canonicalize().ok() == file.canonicalize().ok() {
            return Ok(());
        }
        delete(file, "it has moved")
    }

    /// Returns the pin's file.
    fn keep(&self, file: &Path, test: &Test) -> Result<PathBuf, Error> {
        let (mut trace, remark) = match self.follow(test, file)? {
            Followed::Stale(why) => return Err(Error::TraceTest(format!("{} is stale: {why}", shown(file)))),
            Followed::To(now) if now.verdict == Verdict::Fail => (*now, "it still fails"),
            // After the fix, the old events are the only record of the bug.
            Followed::To(_) => (pin::load(file)?, "it passes now"),
            Followed::Dormant(_) => (pin::load(file)?, "it is dormant"),
        };
        trace.test = name_of(test);
        let (package, mut name) = (test.binary.directory.as_std_path(), pin::name(&trace));
        let pins = pin::pins(package, &trace.test).pins;
        if let Some(same) = pins.iter().find(|it| pin::name(&it.trace) == name) {
            return say("Unchanged", GOOD, &format!("{}: this schedule is pinned already", shown(&same.path)))
                .map(|()| same.path.clone());
        }
        // An updated pin keeps its name, so the name may be taken by another schedule.
        while pins.iter().any(|it| it.name == name) {
            name.push('_');
        }
        let path = pin::directory(package).join(format!("{name}.snap"));
        pin::save(&path, &pin::snapshot(&trace, &test.record.file))?;
        say("Pinned", GOOD, &format!("{}: {remark}", shown(&path))).map(|()| path)
    }

    fn review_all(&self) -> Result<Code, Error> {
        let (mut reviews, mut code) = (Vec::new(), Code::Ok);
        for path in &self.workspace.accepted_pins() {
            match self.review(path) {
                Ok(review) => reviews.extend(review),
                Err(error @ (Error::Interrupted | Error::Output(_))) => return Err(error),
                Err(error) => code = super::complain(&error),
            }
        }
        let outdated = reviews.iter().filter(|it| **it == Review::OutOfDate).count();
        let failing = match reviews.iter().filter(|it| matches!(it, Review::Failing { .. })).count() {
            0 => String::new(),
            pins => format!("{pins} whose bug is back, "),
        };
        let rest = if failing.is_empty() || outdated > 0 {
            format!("{failing}{outdated} found out of date")
        } else {
            failing.trim_end_matches(", ").to_owned()
        };
        say("Summary", GOOD, &format!("{} checked, {rest}", count(reviews.len() as u64, "pin")))?;
        let has_changes = outdated > 0 || reviews.contains(&Review::Failing { has_changed: true });
        Ok(if code == Code::Ok && self.arguments.check && has_changes { Code::TestFailed } else { code })
    }

    /// Returns `None` if the test of the pin was not built.
    fn review(&self, path: &Path) -> Result<Option<Review>, Error> {
        let is_beside = |test: &&Test| path.starts_with(pin::directory(test.binary.directory.as_std_path()));
        if !self.tests.iter().any(|test| is_beside(&test)) {
            return Ok(None);
        }
        let header = TraceHeader::load_in(self.workspace, path)?;
        let is_named = |test: &Test| test.record.krate == header.krate && test.record.path == header.test;
        if !self.tests.iter().filter(is_beside).any(is_named) {
            let advice = unused_pins::advice(self.workspace, &self.arguments.cargo, &self.tests, path);
            return advice.map(|advice| say("Unused", WARNING, &advice).map(|()| Review::OutOfDate)).transpose();
        }
        let (test, then) = (the_test(&self.tests, &header)?, pin::load(path)?);
        let source = &test.record.file;
        // The pin of a fixed bug keeps its failing events: they lead back to the bug best.
        let expects_failure = test.record.config.contains("expect=fail");
        let is_fixed = |now: &Trace| then.verdict == Verdict::Fail && now.verdict == Verdict::Pass && !expects_failure;
        let is_failing = |now: &Trace| now.verdict == Verdict::Fail && !expects_failure;
        // An earlier release has told the same execution in other words. That is no change of the program, but `--update` writes it.
        let is_migration = |now: &Trace| header.is_old && has_same_steps(&then, now);
        let is_same = |now: &Trace| {
            pin::snapshot(now, source) == pin::snapshot(&then, source) || is_migration(now) && !self.arguments.update
        };
        let change = |now: &Trace| change(&then, now, expects_failure, is_migration(now));
        match self.follow(test, path)? {
            Followed::To(now) if is_fixed(&now) => return Ok(Some(Review::Current)),
            Followed::To(now) if is_failing(&now) && (is_same(&now) || !self.arguments.update) => {
                let steps = if is_same(&now) { "as recorded" } else { "with other steps" };
                say(
                    "Failing",
                    WARNING,
                    &format!("{}: its bug is back, or was never fixed: it fails again, {steps}", shown(path)),
                )?;
                return Ok(Some(Review::Failing { has_changed: !is_same(&now) }));
            }
            Followed::To(now) if is_same(&now) => return Ok(Some(Review::Current)),
            Followed::To(now) if self.arguments.update => {
                pin::save(path, &pin::snapshot(&now, source))?;
                say("Updated", GOOD, &format!("{}: {}", shown(path), change(&now)))?;
            }
            Followed::To(now) => {
                say("Changed", WARNING, &format!("{}: {} (--update rewrites it)", shown(path), change(&now)))?;
            }
            Followed::Dormant(why) => {
                say("Dormant", WARNING, &format!("{}: {why} (kept, in case a fix is the cause)", shown(path)))?;
                return Ok(Some(Review::Current));
            }
            Followed::Stale(why) => self.stale(path, &why)?,
        }
        Ok(Some(Review::OutOfDate))
    }

    fn stale(&self, path: &Path, why: &str) -> Result<(), Error> {
        if !self.arguments.prune {
            return say("Stale", WARNING, &format!("{}: {why} (--prune deletes it)", shown(path)));
        }
        delete(path, why)
    }

    fn follow(&self, test: &Test, file: &Path) -> Result<Followed, Error> {
        let trace = path::absolute(file).map_err(|error| Error::File { path: file.to_owned(), error })?;
        let scratch = tempfile::tempdir().map_err(|error| Error::File { path: env::temp_dir(), error })?;
        let to = scratch.path().join("followed.trace");
        let request = Command::Follow { trace: trace.display().to_string(), to: to.display().to_string() };
        let run = pool::one(test, request, &self.interrupt)?;
        if run.leave == Leave::Stopped {
            return Err(Error::Interrupted);
        }
        match (run.status(), run.story.finished.map(|finished| finished.verdict)) {
            // Under `#[should_panic]` the process fails although the test has done its work.
            (Status::Error(why), verdict) if verdict != Some(protocol::Verdict::Passed) => {
                Err(Error::TraceTest(format!("cannot pin {}: {why}", shown(file))))
            }
            _ => match run.story.pins.first().and_then(|pin| Some((&pin.state, pin.state.obstacle()?))) {
                Some((PinState::Stale { .. }, why)) => Ok(Followed::Stale(why)),
                Some((_, why)) => Ok(Followed::Dormant(why)),
                None => Ok(Followed::To(Box::new(pin::load(&to)?))),
            },
        }
    }
}

fn name_of(Test { record, .. }: &Test) -> TestName {
    TestName { package: record.package.clone(), krate: record.krate.clone(), path: record.path.clone() }
}

fn delete(path: &Path, why: &str) -> Result<(), Error> {
    fs::remove_file(path).map_err(|error| Error::File { path: path.to_owned(), error })?;
    say("Deleted", GOOD, &format!("{}: {why}", shown(path)))
}

fn has_same_steps(then: &Trace, now: &Trace) -> bool {
    (then.steps, &then.schedule, then.violation.first()) == (now.steps, &now.schedule, now.violation.first())
}

/// Describes how a pin has changed. A pin stays a failing trace after its bug is fixed, so a new failure may mean that the bug is back.
fn change(then: &Trace, now: &Trace, expects_failure: bool, is_migration: bool) -> &'static str {
    match (&then.verdict, &now.verdict) {
        (Verdict::Fail, Verdict::Pass) => "it passes now",
        (Verdict::Pass, Verdict::Fail) => "it fails again",
        (Verdict::Fail, _) if is_migration => "it still fails, and is now in the form of this release",
        _ if is_migration => "it is now in the form of this release",
        (Verdict::Fail, Verdict::Fail) if !expects_failure => "it fails again, with other steps",
        _ => "same outcome, other steps",
    }
}

fn say(label: &str, style: Style, text: &str) -> Result<(), Error> {
    writeln!(anstream::stderr(), "{style}{label:>12}{style:#} {text}").map_err(Error::Output)
}
