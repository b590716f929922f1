//! Schedules of unchanged tests as traces: saving, replaying and pins. The line `explorer:` holds the settings.

use super::{
    finding::FOUND_BY_A_PIN,
    server::print_output,
    session::{Ended, Session},
    story::{NEEDS_VARIABLES, Story, why::Why},
};
use delay_driver::{
    execution::{Execution, Outcome},
    minimise::Finding,
};
use delay_formats::{
    protocol::{self, ErrorKind, Event, PinVerdict, ReplayOutcome, Replayed, Verdict},
    trace::{
        self, Line, Trace,
        notes::{Note, Notes},
        pin, text,
    },
};
use delay_sim::wire::{Deviation, Label, Rule, Schedule, Taken};
use std::{
    collections::HashMap,
    env, io,
    path::{Path, PathBuf},
    rc::Rc,
};

const REPLAY_ROWS: usize = 500;
const DIVERGED: &str = "the program no longer has the steps that were delayed";

/// Stands between a task and the text of a label, as in `task 1, at Mutex::lock in Cart::add`.
const BEFORE_LABEL: &str = ", ";

fn saved(Taken { step, deviation, text, .. }: &Taken) -> trace::Deviation {
    let process = format!("{}{BEFORE_LABEL}{text}", deviation.process);
    trace::Deviation { step: step - 1, delays: deviation.alternative, process, nth: deviation.nth }
}

fn schedule_of(trace: &Trace) -> io::Result<Schedule> {
    let settings = trace.explorer.parse().map_err(|why| io::Error::other(format!("cannot follow the trace: {why}")))?;
    let deviation = |it: &trace::Deviation| {
        let labelled = it.process.split_once(BEFORE_LABEL).map(|(process, text)| (process, Label::of(text)));
        let (process, label) = labelled.unwrap_or((&it.process, Label::ANY));
        Deviation { process: process.replace([',', '\t', '\n'], ""), label, nth: it.nth, alternative: it.delays }
    };
    Ok(Schedule::new(settings, trace.seed, trace.schedule.iter().map(deviation).collect()))
}

impl Session<'_> {
    #[expect(clippy::default_trait_access, reason = "settings of the engine, whose types the command does not know")]
    fn trace(&self, schedule: &Schedule, story: &Story<'_>) -> Trace {
        let deviations: Vec<_> = story.execution.taken.iter().map(saved).collect();
        let line = |Note { step, process, text, .. }| Line { step, process, text };
        Trace {
            test: self.job.test_name(),
            explorer: schedule.settings.to_string(),
            seed: schedule.seed,
            granularity: Default::default(),
            end: Default::default(),
            waiting: Default::default(),
            max_steps: self.driver.budget.max_steps,
            faults: Default::default(),
            premises: Default::default(),
            splits: Default::default(),
            time: Default::default(),
            skew: 0,
            clocks: Default::default(),
            verdict: if story.execution.passes() { trace::Verdict::Pass } else { trace::Verdict::Fail },
            violation: story.saved_violation.clone(),
            delays: deviations.iter().map(|deviation| u64::from(deviation.delays)).sum(),
            steps: story.execution.totals.steps.into(),
            lasso: None,
            dead_end: None,
            schedule: deviations,
            events: story.saved_notes(&[]).into_iter().map(line).collect(),
        }
    }

    /// Saves a trace whose name ends in `suffix`. Its diagram also shows the `passing` story, if there is one.
    pub(super) fn save<'e>(
        &self,
        schedule: &Schedule,
        story: &Story<'e>,
        passing: Option<&(Story<'e>, Why)>,
        suffix: &str,
    ) -> io::Result<PathBuf> {
        let trace = self.trace(schedule, story);
        let path = self.job.traces.join(format!("{}{suffix}.trace", pin::file_stem(&trace.test)));
        pin::save(&path, &text::print(&trace)).map_err(io::Error::other)?;
        // `cargo delay show` works without notes, so an error does not matter.
        let _ = story.diagram_notes(&trace, passing).save(&self.job.traces, &trace);
        Ok(path)
    }

    /// Saves the notes of a replay. A replay runs no passing schedule, so the notes of the search stay unless lines have moved.
    fn renew_notes(&self, trace: &Trace, story: &Story<'_>) {
        let notes = story.diagram_notes(trace, None);
        let is_current = |old: Notes| {
            let sources: HashMap<_, _> = old.events.iter().map(|it| ((it.step, &it.text), &it.source)).collect();
            old.passing.is_some()
                && notes.events.iter().all(|it| sources.get(&(it.step, &it.text)).is_none_or(|old| **old == it.source))
        };
        if !Notes::load(&self.job.traces, trace).is_some_and(is_current) {
            let _ = notes.save(&self.job.traces, trace);
        }
    }

    pub(super) fn load_and_run(&mut self, path: &Path) -> io::Result<(Trace, Schedule, Rc<Execution>)> {
        let trace = pin::load(path).map_err(io::Error::other)?;
        let schedule = schedule_of(&trace)?;
        self.driver.budget.max_steps = trace.max_steps;
        // That it was saved shows that other schedules end far sooner.
        self.driver.passing = (trace.steps >= u64::from(trace.max_steps)).then(Default::default);
        if schedule.settings.has_lateness() && self.driver.passing.is_none() {
            // Only the usual length tells a guard that is too short from one that shows a hang.
            self.driver.run_to_end(&Schedule::new(schedule.settings.clone(), schedule.seed, Vec::new()))?;
        }
        let (schedule, execution) = self.run_saved(schedule, &trace)?;
        if let Outcome::Unknown(why) = &execution.outcome {
            return Err(io::Error::other(format!("the schedule has no verdict: {why}")));
        }
        Ok((trace, schedule, execution))
    }

    pub(super) fn replay(&mut self, path: &Path) -> io::Result<Ended> {
        let (then, schedule, execution) = self.load_and_run(path)?;
        let story = self.titled_story(&execution, then.violation.first())?;
        self.emitter.send(Event::Replayed(self.compare(&then, &schedule, &story)));
        print_output(&execution, self.job, ..)?;
        Ok(Ended::new(if execution.passes() { Verdict::Passed } else { Verdict::Failed }, ""))
    }

    pub(super) fn compare(&self, then: &Trace, schedule: &Schedule, story: &Story<'_>) -> Replayed {
        let now = self.trace(schedule, story);
        let (outcome, mut seen) = if story.has_title(then.violation.first(), str::to_owned) {
            self.renew_notes(
                if (now.steps, &now.schedule) == (then.steps, &then.schedule) { then } else { &now },
                story,
            );
            (ReplayOutcome::AsRecorded, story.title())
        } else if now.schedule.len() < schedule.deviations.len() {
            (ReplayOutcome::Diverged, format!("{DIVERGED}; without them: {}", story.title()))
        } else {
            (ReplayOutcome::VerdictDiffers, story.title())
        };
        let note = then.violation.iter().find(|line| line.starts_with(NEEDS_VARIABLES));
        if let Some(note) = note.filter(|_| outcome != ReplayOutcome::AsRecorded) {
            seen = format!("{seen}\n{note}");
        }
        let recorded = then.violation.first().map_or("it passes", String::as_str).to_owned();
        Replayed { outcome, recorded, seen, report: story.report(schedule, None).fit(REPLAY_ROWS).join("\n") }
    }

    pub(super) fn follow(&mut self, path: &Path, to: &Path) -> io::Result<Ended> {
        let (then, schedule, execution) = self.load_and_run(path)?;
        let story = self.titled_story(&execution, then.violation.first())?;
        let mut now = self.trace(&schedule, &story);
        // An earlier release has told the same execution in other words, which is no change of the program.
        let is_same = (now.steps, &now.schedule) == (then.steps, &then.schedule)
            && story.has_title(then.violation.first(), str::to_owned);
        if is_same && !schedule.settings.follows(Rule::PresentWording) {
            (now.violation, now.events) = (then.violation, then.events);
        }
        if execution.taken.len() < schedule.deviations.len() {
            return Ok(Ended::new(Verdict::Error { kind: ErrorKind::Diverged, message: DIVERGED.to_owned() }, ""));
        }
        pin::save(to, &text::print(&now)).map_err(io::Error::other)?;
        Ok(Ended::new(Verdict::Passed, ""))
    }

    /// Reports the pins that fail. Returns whether the test goes on.
    pub(super) fn replay_pins(&mut self) -> io::Result<bool> {
        let pins = pin::pins(&env::current_dir()?, &self.job.test_name());
        if let Some(error) = pins.errors.into_iter().next() {
            return Err(io::Error::other(error));
        }
        for pin::Pin { name, path, trace } in pins.pins {
            self.emitter.send(Event::Terms(self.terms.clone()));
            let (schedule, execution) = self.run_saved(schedule_of(&trace)?, &trace)?;
            let verdict = match execution.outcome {
                Outcome::Failed(_) => PinVerdict::Fails,
                Outcome::Passed | Outcome::SetAside if execution.taken.len() < schedule.deviations.len() => {
                    self.emitter.send(Event::Warning { text: protocol::stale_pin(&self.job.shown(&path), DIVERGED) });
                    PinVerdict::Diverged
                }
                Outcome::Passed | Outcome::SetAside if trace.verdict == trace::Verdict::Fail => PinVerdict::Fixed,
                Outcome::Passed | Outcome::SetAside => PinVerdict::Passes,
                Outcome::Unknown(ref why) => {
                    let text = format!("the pin {} has no verdict: {why}", self.job.shown(&path));
                    self.emitter.send(Event::Warning { text });
                    PinVerdict::Diverged
                }
            };
            self.emitter.send(Event::Pin(protocol::Pin { name, verdict, path: path.display().to_string() }));
            if verdict == PinVerdict::Fails && !self.add_failure(&Finding::new(schedule, execution, FOUND_BY_A_PIN))? {
                return Ok(false);
            }
        }
        Ok(true)
    }
}
