//! Schedules of unchanged tests as traces: saving, replaying and pins. The line `explorer:` holds the settings.

use super::{
    migration::Saved,
    saved_incident::{BEFORE_LABEL, incident_of, letters},
    secrets::SECRETS,
    server::print_output,
    session::{Ended, Session},
    story::{NEEDS_VARIABLES, Story, report::Size, why::Why},
};
use delay_driver::{
    execution::{Execution, Outcome},
    need::Halt,
    pins::Staged,
    search::minimise::Finding,
};
use delay_formats::{
    event,
    protocol::{self, Event, PinState, ReplayOutcome, Replayed, Verdict},
    settings::fault::Time,
    trace::{self, Line, Trace, pin, text},
};
use delay_sim::wire::{Schedule, Taken};
use std::{
    env, io,
    path::{Path, PathBuf},
    rc::Rc,
};

const DIVERGED: &str = "the program no longer has the steps that were delayed";
const MOVED: &str = "the steps of the trace have moved, so this is a nearby schedule with the same failure";
const IS_OLD: &str =
    "an earlier release has saved this trace, so the simulator may have changed instead of the program";

fn saved(Taken { step, deviation, text, .. }: &Taken) -> trace::Deviation {
    let process = format!("{}{BEFORE_LABEL}{text}", deviation.process);
    trace::Deviation { step: step - 1, delays: deviation.alternative, process, nth: deviation.nth }
}

impl Session {
    #[expect(clippy::default_trait_access, reason = "settings of the engine, whose types the command does not know")]
    fn trace(&self, schedule: &Schedule, story: &Story<'_>) -> Trace {
        let deviations: Vec<_> = story.execution.taken.iter().map(saved).collect();
        let line = |event::Event { step, process, action, .. }| Line { step, process, text: action.saved() };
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
            time: Time::Any,
            skew: 0,
            clocks: Default::default(),
            verdict: if story.execution.passes() { trace::Verdict::Pass } else { trace::Verdict::Fail },
            violation: story.saved_violation(),
            delays: deviations.iter().map(|deviation| u64::from(deviation.delays)).sum(),
            steps: story.execution.totals.steps.into(),
            lasso: None,
            dead_end: None,
            schedule: deviations,
            events: story.trace_notes().into_iter().map(line).collect(),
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

    pub(super) fn load_and_run(&mut self, path: &Path) -> Result<(Saved, Staged), Halt> {
        let saved = self.migrated(pin::load(path).map_err(io::Error::other)?)?;
        let (trace, schedule) = (&saved.trace, &saved.incident.schedule);
        self.driver.budget.max_steps = trace.max_steps;
        // That it was saved shows that other schedules end far sooner.
        self.driver.passing = (trace.steps >= u64::from(trace.max_steps)).then(Default::default);
        if schedule.settings.has_lateness() && self.driver.passing.is_none() {
            // Only the usual length tells a guard that is too short from one that shows a hang.
            self.driver.run_to_end(&Schedule::new(schedule.settings.clone(), schedule.seed, Vec::new()))?;
        }
        let staged = self.stage(&saved)?;
        if let Outcome::Unknown(why) = &staged.run.1.outcome {
            return Err(io::Error::other(format!("the schedule has no verdict: {why}")).into());
        }
        Ok((saved, staged))
    }

    pub(super) fn replay(&mut self, path: &Path) -> Result<Ended, Halt> {
        let (then, Staged { run: (schedule, execution), .. }) = self.load_and_run(path)?;
        let replayed = self.compare(&then, &schedule, &execution)?;
        let has_moved = schedule != then.incident.schedule
            || execution.taken.len() < schedule.deviations.len()
            || u64::from(execution.totals.steps) != then.trace.steps;
        if replayed.outcome == ReplayOutcome::AsRecorded && has_moved && !execution.passes() {
            self.emitter.send(Event::Warning { text: MOVED.to_owned() });
        }
        self.emitter.send(Event::Replayed(replayed));
        print_output(&execution, self.job, ..)?;
        Ok(Ended::new(if execution.passes() { Verdict::Passed } else { Verdict::Failed }, ""))
    }

    /// Reports the `execution` of a `schedule`, and says how it compares with the trace `then`.
    pub(super) fn compare(
        &mut self,
        Saved { trace: then, is_old, .. }: &Saved,
        schedule: &Schedule,
        execution: &Rc<Execution>,
    ) -> Result<Replayed, Halt> {
        let found = Finding::new(schedule.clone(), Rc::clone(execution), "");
        let neighbour = match execution.failure() {
            Some(_) => self.without_accepted(|it| it.driver.passing_neighbour(&found))?,
            None => None,
        };
        let contrast = self.run_contrast(&found)?;
        let story = &self.titled_story(execution, then.violation.first())?;
        let (now, passing) = (self.trace(schedule, story), self.contrast(story, schedule, neighbour.as_ref())?);
        let (outcome, mut seen) = if story.has_title(then.violation.first(), str::to_owned) {
            // Notes take the place of a trace's events in its diagram, and the events of an old trace may have no counterpart.
            let is_same = !is_old && (now.steps, &now.schedule) == (then.steps, &then.schedule);
            let trace = if is_same { then } else { &now };
            // `cargo delay show` works without notes, so an error does not matter.
            let _ = story.diagram_notes(trace, passing.as_ref()).save(&self.job.traces, trace);
            (ReplayOutcome::AsRecorded, story.title())
        } else if now.schedule.len() < schedule.deviations.len() {
            (ReplayOutcome::Diverged, format!("{DIVERGED}; without them: {}", story.title()))
        } else if story.execution.injections().len() < schedule.injections().len() {
            (
                ReplayOutcome::Diverged,
                format!("some faults of the incident no longer happen; without them: {}", story.title()),
            )
        } else {
            (ReplayOutcome::VerdictDiffers, story.title())
        };
        let variables = then.violation.iter().find(|line| line.starts_with(NEEDS_VARIABLES)).map(String::as_str);
        if outcome != ReplayOutcome::AsRecorded {
            seen.extend(variables.into_iter().chain(is_old.then_some(IS_OLD)).flat_map(|note| ["\n", note]));
        }
        let recorded = SECRETS.hidden_like(execution, then.violation.first().map_or("it passes", String::as_str));
        let compared = story.compared(&contrast, &self.driver.expected_panics());
        let page = story.report(schedule, passing.as_ref().map(|(_, why)| why), &compared, Size::Replay);
        let report = page.fit(story.report_rows(Size::Replay));
        Ok(Replayed { outcome, recorded, seen, report })
    }

    pub(super) fn follow(&mut self, path: &Path, to: &Path) -> Result<Ended, Halt> {
        let (then, staged) = self.load_and_run(path)?;
        if let Some(state) = self.absence(&then, &staged)? {
            self.tell_pin(pin::name(&then.trace), state, path);
            return Ok(Ended::new(Verdict::Passed, ""));
        }
        let (schedule, execution) = &staged.run;
        let now = if staged.fails || staged.missing.is_none() && execution.passes() {
            self.trace(schedule, &self.titled_story(execution, then.trace.violation.first())?)
        } else {
            // Neither another failure nor a part of the incident may take the place of the pin.
            Trace { verdict: trace::Verdict::Pass, violation: Vec::new(), ..then.trace }
        };
        pin::save(to, &text::print(&now)).map_err(io::Error::other)?;
        Ok(Ended::new(Verdict::Passed, ""))
    }

    /// Reports the pins that fail. If the test goes on, returns the schedules near the pins that have failed in other ways.
    pub(super) fn replay_pins(&mut self) -> Result<Option<Vec<Schedule>>, Halt> {
        let pins = pin::pins(&env::current_dir()?, &self.job.test_name());
        if let Some(error) = pins.errors.into_iter().next() {
            return Err(io::Error::other(error).into());
        }
        let mut others = Vec::new();
        for pin in pins.pins {
            self.emitter.send(Event::Terms(self.terms.clone()));
            let saved = self.migrated(pin.trace)?;
            let staged = self.stage(&saved)?;
            let state = self.judge_pin(&saved, &staged)?;
            let pin = pin::Pin { trace: saved.trace, ..pin };
            let has_passed = matches!(state, PinState::Passes | PinState::Fixed | PinState::Dormant { .. });
            self.tell_pin(pin.name.clone(), state, &pin.path);
            self.reported.passed_pins.extend((has_passed && pin.trace.verdict == trace::Verdict::Fail).then_some(pin));
            let Staged { run: (schedule, execution), fails, other_failures, .. } = staged;
            if fails && !self.add_failure(&Finding::of_pin(schedule, execution))? {
                return Ok(None);
            }
            others.extend(other_failures.into_iter().map(|(schedule, _)| schedule));
        }
        Ok(Some(others))
    }

    /// Compares a failure that a search has `found` with each pin, and reports the matching pins as failing. Returns whether any match.
    ///
    /// A failure that needs a kind of risk which the pin did not need is another failure, even if it has the pin's message.
    pub(super) fn blame_pins(&self, found: &Finding) -> io::Result<bool> {
        let mut is_pinned = false;
        for pin::Pin { name, path, trace } in &self.reported.passed_pins {
            let (title, settings) = (trace.violation.first(), incident_of(trace)?.schedule.settings);
            if found.risks.iter().all(|risk| risk.is_allowed_by(&settings))
                && self.titled_story(&found.execution, title)?.has_title(title, letters)
            {
                self.tell_pin(name.clone(), PinState::Fails, path);
                is_pinned = true;
            }
        }
        Ok(is_pinned)
    }

    fn judge_pin(&self, saved: &Saved, staged: &Staged) -> io::Result<PinState> {
        if let Outcome::Unknown(why) = &staged.run.1.outcome {
            return Ok(PinState::Undecided { why: why.clone() });
        }
        // The failure of an old pin may be one that the simulator no longer allows, so its absence shows no fix.
        let shows_fix =
            saved.trace.verdict == trace::Verdict::Fail && !saved.is_old && staged.other_failures.is_empty();
        Ok(match self.absence(saved, staged)? {
            Some(state) => state,
            None if staged.fails => PinState::Fails,
            None if shows_fix => PinState::Fixed,
            None => PinState::Passes,
        })
    }

    /// Sends the `state` of the pin at `path` to the runner, with a note or a warning if the pin could not be checked.
    fn tell_pin(&self, name: String, state: PinState, path: &Path) {
        if let Some(text) = state.remark(&self.job.shown(path)) {
            self.emitter.send(if state.is_warned_of() { Event::Warning { text } } else { Event::Note { text } });
        }
        self.emitter.send(Event::Pin(protocol::Pin { name, state, path: path.display().to_string() }));
    }
}
