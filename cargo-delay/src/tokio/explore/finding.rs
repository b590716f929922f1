//! A failing schedule is confirmed, minimised, saved and reported.

use super::{
    Ended, Session,
    execution::{Execution, Failure},
    search::as_written,
    story::{Names, Story},
};
use delay_formats::{
    coverage::count,
    protocol::{ErrorKind, Event, Finding, Verdict, suggested},
};
use delay_sim::wire::{Explorer, Fact, Schedule, Settings};
use std::io;

const REPORT_LINES: usize = 40;
const SIMPLER_SAMPLES: u64 = 500;
const AS_WRITTEN_SAMPLES: u64 = 200;

impl Session<'_> {
    pub(super) fn report(&mut self, schedule: &Schedule, found: &Execution, how: &str) -> io::Result<Ended> {
        let schedule = self.simplify(schedule.clone(), found)?;

        let execution = self.narrate(&schedule)?;
        if execution.outcome != found.outcome {
            let difference = self.difference(&schedule)?;
            let message = format!("uncontrolled nondeterminism: one schedule both passes and fails\n{difference}");
            return Ok((Verdict::Error { kind: ErrorKind::Nondeterministic, message }, String::new()));
        }
        let story = Story::of(self.job, &execution)?;
        let path = self.save(&schedule, &story)?;
        let shown = self.job.shown(&path);
        let [replay, pin] = ["replay", "pin"].map(|verb| suggested(&format!("{verb} {shown}")));
        let mut parts = vec![story.report(&schedule, REPORT_LINES)];
        parts.extend(self.hints(&schedule, &execution)?.iter().map(|hint| format!("note: {hint}")));
        parts.push(format!("replay it with: {replay}\nkeep it with:   {pin}\n"));
        let (title, trace_path) = (story.title(), Some(path.display().to_string()));
        self.emitter.send(Event::Finding(Finding { title, report: parts.join("\n\n"), trace_path, replay }));
        execution.print(self.job)?;
        Ok((Verdict::Failed, how.to_owned()))
    }

    /// Removes deviations, and prefers the explorer whose order is tokio's usual one.
    fn minimise(&mut self, schedule: Schedule, found: &Execution) -> io::Result<Schedule> {
        let without = |index| {
            let mut smaller = schedule.clone();
            smaller.deviations.remove(index);
            smaller
        };
        let plain =
            Schedule { settings: Settings { explorer: Explorer::Rr, ..schedule.settings.clone() }, ..schedule.clone() };
        for smaller in [plain].into_iter().chain((0..schedule.deviations.len()).map(without)) {
            if smaller != schedule && !self.is_interrupted() && self.execute(&smaller)?.ends_like(found) {
                return self.minimise(smaller, found);
            }
        }
        Ok(schedule)
    }

    /// Looks for the failure again with fewer delays of the usual order. A random order counts as two: nothing shows which turn mattered.
    fn simplify(&mut self, schedule: Schedule, found: &Execution) -> io::Result<Schedule> {
        let schedule = self.minimise(schedule, found)?;
        let cost = schedule.deviations.len() as u32 + if schedule.settings.explorer == Explorer::Rr { 0 } else { 2 };
        if cost < 2 {
            return Ok(schedule);
        }
        let asked = self.budget;
        (self.budget.explorer, self.budget.max_delays) = (Some(Explorer::Rr), cost - 1);
        let searched = self.search(&schedule.settings, Some(SIMPLER_SAMPLES), 4, |other| other.ends_like(found));
        self.budget = asked;
        let Some((simpler, _)) = searched?.found else { return Ok(schedule) };
        self.simplify(simpler, found)
    }

    fn hints(&mut self, schedule: &Schedule, execution: &Execution) -> io::Result<Vec<String>> {
        let mut hints = Vec::new();
        if execution.has(Fact::IsConverted) {
            let fails = |other: &Execution| other.outcome == execution.outcome;
            let written = self.search(&as_written(&schedule.settings), Some(AS_WRITTEN_SAMPLES), 5, fails)?;
            if written.found.is_none() {
                hints.push(format!(
                    "this is a schedule of the multi-threaded runtime. The test's own flavor,\n      current_thread, did not fail \
                     in {} (--flavor as-written keeps it)",
                    count(written.sampler.samples, "schedule")
                ));
            }
        }
        if execution.has(Fact::HasShortIo) {
            hints.push("a socket may move fewer bytes than asked (--without short-io assumes not)".to_owned());
        }
        if execution.failure() == Some(Failure::UnjoinedPanic) {
            hints.push("nobody awaits the task that panics (--without task-panics accepts that)".to_owned());
        }
        if let Some(version) = &self.job.replaced_tokio {
            hints.push(format!("this ran on a newer tokio than the locked {version}"));
        }
        Ok(hints)
    }

    /// One line on how `schedule` ends.
    pub(super) fn title(&mut self, schedule: &Schedule) -> io::Result<String> {
        Ok(Story::of(self.job, &self.narrate(schedule)?)?.title())
    }

    /// Says that executions of `schedule` differ, and where if a few more of them show it.
    pub(super) fn difference(&mut self, schedule: &Schedule) -> io::Result<String> {
        let (first, mut lines) =
            (self.narrate(schedule)?.events, vec!["one schedule ran in two ways, so traces may not replay".to_owned()]);
        for _ in 0..8 {
            let other = self.narrate(schedule)?.events;
            if let Some((a, b)) = first.iter().zip(&other).find(|(a, b)| (a.step, a.site) != (b.step, b.site)) {
                let names = Names::of(self.job)?;
                lines.extend(
                    [a, b].map(|event| {
                        format!("  step {}: {} at {}", event.step, event.process, names.place(event.site))
                    }),
                );
                break;
            }
        }
        lines.push("  does the test read files that it changes, its process id, or `rdtsc`?".to_owned());
        Ok(lines.join("\n"))
    }
}
