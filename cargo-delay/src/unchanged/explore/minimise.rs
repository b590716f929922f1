//! A failing schedule is made as small as it gets, and run again to see what it needs.

use super::{Ended, Session, execution::Execution, finding::Confirmed, sampler::Sampler};
use delay_sim::wire::{Explorer, Fact, Schedule, Settings, Switch};
use std::{io, iter, time::Duration};

const SIMPLER_SAMPLES: u64 = 500;

/// The time that minimising may take even if the budget is spent.
const GRACE: Duration = Duration::from_secs(2);

/// The most that minimising one finding takes beyond the budget. Past it the schedule is reported as it is.
const ALLOWANCE: Duration = Duration::from_secs(10);

/// The smaller forms of each schedule that are tried for as long as the allowance lasts.
const TRIES_MIN: usize = 8;

/// How many seeds have to show a task's panic before it is taken to be meant.
const MEANT_SEEDS: u64 = 8;

/// When minimising ends, from the start of the session.
#[derive(Clone, Copy)]
struct Until {
    usual: Duration,
    /// For the tries that matter most. An execution that is still running then is ended.
    latest: Duration,
}

impl Until {
    fn new(now: Duration, budget_left: Duration) -> Self {
        Self {
            usual: now.saturating_add((budget_left / 4).max(GRACE)),
            latest: now.saturating_add(budget_left).saturating_add(ALLOWANCE),
        }
    }

    /// The milliseconds that a try may take, if it may begin. `removal` says which try to remove deviations it is.
    fn time_for(self, now: Duration, removal: Option<usize>) -> Option<u32> {
        // Deviations go even without time: they decide which risks the finding needs.
        let end = if removal.is_some_and(|nth| nth < TRIES_MIN) { self.latest } else { self.usual };
        (now < end).then(|| self.latest.saturating_sub(now).as_millis().try_into().unwrap_or(u32::MAX))
    }
}

impl Session<'_> {
    /// Minimises the schedule. If its failure does not repeat, that is the end of the test.
    pub(super) fn confirm(
        &mut self,
        schedule: &Schedule,
        failure: &Execution,
        how: &str,
    ) -> io::Result<Result<Confirmed, Ended>> {
        let until = Until::new(self.started.elapsed(), self.time_left());
        let schedule = self.simplify(schedule.clone(), failure, until)?;
        let execution = self.narrate(&schedule)?;
        if execution.outcome == failure.outcome && (self.repeats || self.repeat(&schedule)?.outcome == failure.outcome)
        {
            return Ok(Ok(Confirmed::new(schedule, execution, how)));
        }
        let difference = self.difference(&schedule)?;
        Ok(Err(
            self.inconclusive(&format!("not explored: a schedule has failed, and does not fail again\n{difference}"))
        ))
    }

    /// Whether the failure is a panic that comes in each plain schedule too, if the tasks are left to finish.
    pub(super) fn is_meant(&mut self, found: &Confirmed) -> io::Result<bool> {
        let Some(panic) = found.execution.unjoined_panic() else { return Ok(false) };
        let lingering = found.schedule.settings.with(Switch::Lingers);
        for (seed, explorer) in (0..MEANT_SEEDS).zip(Explorer::ALL.iter().cycle()) {
            let settings = Settings { explorer: *explorer, ..lingering.clone() };
            let schedule = Schedule::new(settings, found.schedule.seed + seed, Vec::new());
            let execution = self.repeat(&schedule)?;
            if !execution.has(Fact::TimedOut) && !execution.panics().contains(&panic) {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Removes deviations, and prefers the explorer whose order is tokio's usual one.
    fn minimise(&mut self, schedule: Schedule, failure: &Execution, until: Until) -> io::Result<Schedule> {
        // A sweep leaves many, so halves go first, then quarters, and so on.
        let all = schedule.deviations.len();
        let sizes = iter::successors(Some((all / 2).max(1)), |size| (*size > 1).then_some(size / 2));
        let parts = sizes.flat_map(|size| (0..all).step_by(size).map(move |start| start..all.min(start + size)));
        let without = |part| {
            let mut smaller = schedule.clone();
            smaller.deviations.drain(part);
            smaller
        };
        let plain =
            Schedule { settings: Settings { explorer: Explorer::Rr, ..schedule.settings.clone() }, ..schedule.clone() };
        for (nth, smaller) in parts.map(without).chain([plain]).enumerate() {
            let removal = (smaller.deviations.len() < all).then_some(nth);
            let Some(time) = until.time_for(self.started.elapsed(), removal) else { break };
            let mut limits = self.budget.limits(Duration::MAX);
            limits.milliseconds = limits.milliseconds.min(time);
            if smaller != schedule
                && !self.is_interrupted()
                && self.execute_within(&smaller, limits)?.ends_like(failure, &self.usual_panics())
            {
                return self.minimise(smaller, failure, until);
            }
        }
        Ok(schedule)
    }

    /// Looks for the failure again with fewer delays of the usual order. A random order counts as two: nothing shows which turn mattered.
    fn simplify(&mut self, schedule: Schedule, failure: &Execution, until: Until) -> io::Result<Schedule> {
        let schedule = self.minimise(schedule, failure, until)?;
        let cost = schedule.deviations.len() as u32 + if schedule.settings.explorer == Explorer::Rr { 0 } else { 2 };
        let Some(time) =
            until.usual.checked_sub(self.started.elapsed()).filter(|_| cost >= 2 && !failure.has(Fact::Cut))
        else {
            return Ok(schedule);
        };
        let (mut budget, usual) = (self.budget, self.usual_panics());
        (budget.explorer, budget.max_delays) = (Some(Explorer::Rr), Some(cost - 1));
        // A simpler schedule is not to turn a failure into a risk.
        let is_alike = |other: &Execution| {
            other.ends_like(failure, &usual) && (failure.has(Fact::HasShortIo) || !other.has(Fact::HasShortIo))
        };
        let searched =
            self.search(Sampler::new(schedule.settings.clone(), &budget), SIMPLER_SAMPLES, time, is_alike)?;
        let Some((simpler, _)) = searched.found else { return Ok(schedule) };
        self.simplify(simpler, failure, until)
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

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_try_outlasts_the_allowance() {
        let seconds = Duration::from_secs;
        let until = Until::new(seconds(60), Duration::ZERO);
        let at = |now| [Some(0), Some(TRIES_MIN), None].map(|removal| until.time_for(seconds(now), removal));
        assert_eq!(at(61), [Some(9_000); 3]);
        assert_eq!(at(69), [Some(1_000), None, None]);
        assert_eq!(at(70), [None; 3]);
        assert_eq!(Until::new(seconds(1), Duration::MAX).time_for(seconds(9_999), None), Some(u32::MAX));
    }
}
