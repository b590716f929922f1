//! Follows a saved schedule through a program that may have been edited.
//!
//! Most edits leave its deviations as they are. One more task, or one more call of the same operation in the same
//! function, shifts their numbers. So if the failure is gone, the nearest steps of the same functions are tried.

use super::session::Session;
use delay_driver::execution::Execution;
use delay_formats::trace::Trace;
use delay_sim::wire::{Deviation, Event, Kind, Pace, Schedule, Switch};
use std::{io, rc::Rc};

/// The pin of a bug that is fixed costs this much in every run.
const TRIES_MAX: usize = 48;
const STEPS_MAX: u64 = 1_000_000;

/// The steps that `wanted` may have meant, after the deviations of `execution`; the most alike first.
fn neighbours(wanted: &Deviation, execution: &Execution) -> Vec<Deviation> {
    let from = execution.taken.last().map_or(0, |taken| taken.step);
    let is_near = |it: &&Event| {
        // The alternatives of a short read or a fault mean something else than those of a delay.
        let is_alike = it.label == wanted.label || it.kind != Kind::Choice && it.process == wanted.process;
        it.visit > 0 && it.step > from && it.label.function == wanted.label.function && is_alike
    };
    let mut steps: Vec<&Event> = execution.events.iter().filter(is_near).collect();
    steps.sort_by_key(|it| (it.label != wanted.label, it.visit.abs_diff(wanted.nth), it.process != wanted.process));
    let deviation = |it: &Event| Deviation { process: it.process.clone(), label: it.label, nth: it.visit, ..*wanted };
    steps.into_iter().take(TRIES_MAX).map(deviation).collect()
}

/// The numbers in a title, such as that of a task, may shift too.
fn words(title: &str) -> String {
    title.replace(|letter: char| letter.is_ascii_digit(), "")
}

impl Session<'_> {
    /// Narrates the schedule of `trace`, or a near one that ends as the trace says.
    pub(super) fn run_saved(&mut self, saved: Schedule, trace: &Trace) -> io::Result<(Schedule, Rc<Execution>)> {
        if !saved.settings.has(Switch::RealSleeps) {
            return self.narrate_or_repair(saved, trace);
        }
        let before = self.driver.budget;
        self.driver.budget.pace = Pace::Sleeps;
        self.driver.budget.adapt_patience(self.driver.budget.longest_real_sleep());
        let result = self.narrate_or_repair(saved, trace);
        self.driver.budget = before;
        result
    }

    fn narrate_or_repair(&mut self, saved: Schedule, trace: &Trace) -> io::Result<(Schedule, Rc<Execution>)> {
        let (execution, wanted) = (self.driver.narrate(&saved)?, saved.deviations.clone());
        let Some(title) = trace.violation.first().filter(|_| execution.passes() && !wanted.is_empty()) else {
            return Ok((saved, execution));
        };
        // Beginnings of schedules, by how far they are from the saved one; the nearest last.
        let mut open = vec![(0, Vec::new())];
        let (mut best, steps_max) = ((saved, execution), self.driver.runner.progress.steps + STEPS_MAX);
        for _ in 0..TRIES_MAX {
            let Some((distance, deviations)) = open.pop().filter(|_| self.driver.runner.progress.steps < steps_max)
            else {
                break;
            };
            let schedule = Schedule { deviations, ..best.0.clone() };
            let execution = self.driver.narrate(&schedule)?;
            if execution.failure().is_some()
                && self.titled_story(&execution, Some(title))?.has_title(Some(title), words)
            {
                return Ok((schedule, execution));
            }
            if let Some(next) = wanted.get(schedule.deviations.len()) {
                let longer =
                    neighbours(next, &execution).into_iter().map(|it| [&schedule.deviations[..], &[it]].concat());
                open.extend((distance..).zip(longer));
                open.sort_by_key(|(distance, _)| std::cmp::Reverse(*distance));
            } else if execution.passes() && execution.taken.len() > best.1.taken.len() {
                best = (schedule, execution);
            }
        }
        Ok(best)
    }
}
