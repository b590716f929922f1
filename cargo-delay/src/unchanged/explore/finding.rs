//! A failing schedule is confirmed, minimised, saved and reported.

use super::{Ended, Session, execution::Execution, story::Story};
use crate::unchanged::{overrides, risk::Risk};
use delay_formats::protocol::{Event, Finding, Verdict, quoted, suggested};
use delay_sim::wire::{Explorer, Fact, Schedule, Settings, Switch};
use std::{collections::BTreeSet, io, rc::Rc, time::Duration};

const REPORT_LINES: usize = 40;
const SIMPLER_SAMPLES: u64 = 500;

/// The time that minimising may take even if the budget is spent.
const GRACE: Duration = Duration::from_secs(2);

/// How many seeds have to show a task's panic before it is taken to be meant.
const MEANT_SEEDS: u64 = 8;

/// A failing schedule that is minimal and repeats.
pub(super) struct Found {
    schedule: Schedule,
    /// It is narrated.
    pub(super) execution: Rc<Execution>,
    pub(super) how: String,
    /// What it needs that the test does not promise to bear.
    pub(super) risks: BTreeSet<Risk>,
    pub(super) is_pinned: bool,
}

impl Found {
    pub(super) fn new(schedule: Schedule, execution: Rc<Execution>, how: &str) -> Self {
        Self { schedule, execution, how: how.to_owned(), risks: BTreeSet::new(), is_pinned: false }
    }

    /// Its risks, as `--deny` takes them.
    pub(super) fn kinds(&self) -> String {
        self.risks.iter().map(ToString::to_string).collect::<Vec<_>>().join(",")
    }
}

impl Session<'_> {
    /// Minimises the schedule. If its failure does not repeat, that is the end of the test.
    pub(super) fn confirm(
        &mut self,
        schedule: &Schedule,
        failure: &Execution,
        how: &str,
    ) -> io::Result<Result<Found, Ended>> {
        let until = self.started.elapsed().saturating_add((self.time_left() / 4).max(GRACE));
        let schedule = self.simplify(schedule.clone(), failure, until)?;
        let execution = self.narrate(&schedule)?;
        if execution.outcome == failure.outcome && (self.repeats || self.repeat(&schedule)?.outcome == failure.outcome)
        {
            return Ok(Ok(Found::new(schedule, execution, how)));
        }
        let difference = self.difference(&schedule)?;
        Ok(Err(
            self.inconclusive(&format!("not explored: a schedule has failed, and does not fail again\n{difference}"))
        ))
    }

    /// Ends the test with a schedule that needs no risk.
    pub(super) fn report(&mut self, schedule: &Schedule, failure: &Execution, how: &str) -> io::Result<Ended> {
        self.confirm(schedule, failure, how)?.map_or_else(Ok, |found| self.fail(&found))
    }

    pub(super) fn fail(&mut self, found: &Found) -> io::Result<Ended> {
        self.tell(found, 0)?;
        found.execution.print(self.job, ..)?;
        Ok((self.failure_verdict(), found.how.clone()))
    }

    pub(super) fn failure_verdict(&self) -> Verdict {
        if self.job.policy.expects_failure { Verdict::ExpectedFailure } else { Verdict::Failed }
    }

    /// Saves the `nth` finding of the test, and reports it.
    pub(super) fn tell(&mut self, found: &Found, nth: usize) -> io::Result<()> {
        let story = Story::of(self.names()?, &found.execution, &self.usual_panics());
        let path =
            self.save(&found.schedule, &story, &if nth == 0 { String::new() } else { format!(".{}", found.kinds()) })?;
        let shown = quoted(&self.job.shown(&path));
        let [replay, pin] = ["replay", "pin"].map(|verb| suggested(&format!("{verb} {shown}")));
        let mut parts = vec![story.report(&found.schedule, REPORT_LINES)];
        parts.extend(found.risks.iter().map(|risk| format!("risk `{risk}`: {}", risk.assumption())));
        parts.extend(
            self.job
                .replaced_tokio
                .iter()
                .map(|version| format!("note: this ran on a newer tokio than the locked {version}")),
        );
        parts.extend((!self.job.policy.expects_failure).then(|| self.advice(found)));
        let keep = if found.is_pinned { String::new() } else { format!("keep it with:   {pin}\n") };
        parts.push(format!("replay it with: {replay}\n{keep}"));
        let (title, trace_path) = (story.title(), Some(path.display().to_string()));
        self.emitter.send(Event::Finding(Finding { title, report: parts.join("\n\n"), trace_path, replay }));
        Ok(())
    }

    /// How to have the run judge the finding otherwise.
    fn advice(&self, found: &Found) -> String {
        let lines = |setting: &str| overrides::lines_to_paste(&self.job.binary_id, &self.job.path, setting);
        let (file, kinds) = (overrides::FILE, found.kinds());
        let Some(risk) = found.risks.first() else {
            return format!(
                "until it is fixed, these lines in {file} make it a known failure:\n{}",
                lines("expect = \"fail\"")
            );
        };
        let denial = if found.risks.is_subset(&self.job.policy.denied) {
            "It fails the run because it is denied.".to_owned()
        } else {
            format!("`--deny {kinds}` makes it fail the run.")
        };
        format!(
            "{denial} `--without {risk}` accepts it, and so do\nthese lines in {file}:\n{}",
            lines(&format!("accept = [\"{risk}\"]"))
        )
    }

    /// Whether the failure is a panic that comes in each plain schedule too, if the tasks are left to finish.
    pub(super) fn is_meant(&mut self, found: &Found) -> io::Result<bool> {
        let Some(panic) = found.execution.unjoined_panic() else { return Ok(false) };
        let lingering = found.schedule.settings.with(Switch::Lingers);
        for (seed, explorer) in (0..MEANT_SEEDS).zip(Explorer::ALL.iter().cycle()) {
            let settings = Settings { explorer: *explorer, ..lingering.clone() };
            let schedule = Schedule { settings, seed: found.schedule.seed + seed, deviations: Vec::new() };
            let execution = self.repeat(&schedule)?;
            if !execution.has(Fact::TimedOut) && !execution.panics().contains(&panic) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Removes deviations, and prefers the explorer whose order is tokio's usual one.
    fn minimise(&mut self, schedule: Schedule, failure: &Execution, until: Duration) -> io::Result<Schedule> {
        let without = |index| {
            let mut smaller = schedule.clone();
            smaller.deviations.remove(index);
            smaller
        };
        let plain =
            Schedule { settings: Settings { explorer: Explorer::Rr, ..schedule.settings.clone() }, ..schedule.clone() };
        for smaller in (0..schedule.deviations.len()).map(without).chain([plain]) {
            // Deviations go in any case: they decide which risks the finding needs.
            let has_time = self.started.elapsed() < until || smaller.deviations.len() < schedule.deviations.len();
            if smaller != schedule
                && has_time
                && !self.is_interrupted()
                && self.repeat(&smaller)?.ends_like(failure, &self.usual_panics())
            {
                return self.minimise(smaller, failure, until);
            }
        }
        Ok(schedule)
    }

    /// Looks for the failure again with fewer delays of the usual order. A random order counts as two: nothing shows which turn mattered.
    fn simplify(&mut self, schedule: Schedule, failure: &Execution, until: Duration) -> io::Result<Schedule> {
        let schedule = self.minimise(schedule, failure, until)?;
        let cost = schedule.deviations.len() as u32 + if schedule.settings.explorer == Explorer::Rr { 0 } else { 2 };
        let Some(time) = until.checked_sub(self.started.elapsed()).filter(|_| cost >= 2 && !failure.has(Fact::Cut))
        else {
            return Ok(schedule);
        };
        let (asked, usual) = (self.budget, self.usual_panics());
        (self.budget.explorer, self.budget.max_delays) = (Some(Explorer::Rr), cost - 1);
        // A simpler schedule is not to turn a failure into a risk.
        let is_alike = |other: &Execution| {
            other.ends_like(failure, &usual) && (failure.has(Fact::HasShortIo) || !other.has(Fact::HasShortIo))
        };
        let searched = self.search(&schedule.settings, SIMPLER_SAMPLES, time, is_alike);
        self.budget = asked;
        let Some((simpler, _)) = searched?.found else { return Ok(schedule) };
        self.simplify(simpler, failure, until)
    }

    /// One line on how `schedule` ends.
    pub(super) fn title(&mut self, schedule: &Schedule) -> io::Result<String> {
        let execution = self.narrate(schedule)?;
        Ok(Story::of(self.names()?, &execution, &self.usual_panics()).title())
    }

    /// Says that executions of `schedule` differ, and where if a few more of them show it.
    pub(super) fn difference(&mut self, schedule: &Schedule) -> io::Result<String> {
        let (first, mut lines) =
            (self.narrate(schedule)?, vec!["one schedule ran in two ways, so traces may not replay".to_owned()]);
        for _ in 0..8 {
            let other = self.narrate(schedule)?;
            if let Some((a, b)) =
                first.events.iter().zip(&other.events).find(|(a, b)| (a.step, a.site) != (b.step, b.site))
            {
                let names = self.names()?;
                lines.extend(
                    [a, b].map(|event| {
                        format!("  step {}: {} at {}", event.step, event.process, names.place(event.site))
                    }),
                );
                break;
            }
        }
        lines.push("  does the test read files that it changes, or its process id?".to_owned());
        Ok(lines.join("\n"))
    }
}
