//! A failing schedule is made as small as it gets, and run again to see what it needs.

use super::{Ended, Session, execution::Execution, finding::Confirmed, sampler::Sampler};
use delay_sim::wire::{Deviation, Explorer, Fact, LATENESS, Schedule, Settings, Switch, delay};
use std::{io, time::Duration};

const SIMPLER_SAMPLES: u64 = 500;

/// The time that minimising may take even if the budget is spent.
const GRACE: Duration = Duration::from_secs(2);

/// The most that minimising one finding takes beyond the budget. Past it the schedule is reported as it is.
const ALLOWANCE: Duration = Duration::from_secs(10);

/// How many seeds have to show a task's panic before it is taken to be meant.
const MEANT_SEEDS: u64 = 8;

/// When minimising ends, from the start of the session.
#[derive(Clone, Copy)]
struct Until {
    usual: Duration,
    /// For removing deviations, which decide what risks the finding needs.
    /// An execution that is still running then is ended.
    latest: Duration,
}

impl Until {
    fn new(now: Duration, budget_left: Duration) -> Self {
        Self {
            usual: now.saturating_add((budget_left / 4).max(GRACE)),
            latest: now.saturating_add(budget_left).saturating_add(ALLOWANCE),
        }
    }

    /// The milliseconds that a try to remove deviations may take, if it may begin.
    fn time_for(self, now: Duration) -> Option<u32> {
        (now < self.latest).then(|| self.latest.saturating_sub(now).as_millis().try_into().unwrap_or(u32::MAX))
    }
}

/// Removes halves of the `items` while the rest still `fails`, then quarters, and so on until no single one can go.
fn by_halves<T: Clone>(mut items: Vec<T>, mut fails: impl FnMut(&[T]) -> io::Result<bool>) -> io::Result<Vec<T>> {
    let mut size = items.len();
    loop {
        let (before, mut start) = (items.len(), 0);
        size = size.min(before).div_ceil(2);
        while start < items.len() {
            let rest = [&items[..start], &items[items.len().min(start + size)..]].concat();
            if (size == 1 || !rest.is_empty()) && fails(&rest)? {
                items = rest;
            } else {
                start += size;
            }
        }
        if size <= 1 && items.len() == before {
            return Ok(items);
        }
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
        let schedule = self.simplify(schedule, failure, until)?;
        let schedule = self.hasten(schedule, failure, until)?;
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
    fn minimise(&mut self, schedule: &Schedule, failure: &Execution, until: Until) -> io::Result<Schedule> {
        let mut fails = |smaller: &Schedule| -> io::Result<bool> {
            let Some(time) = until.time_for(self.started.elapsed()).filter(|_| !self.is_interrupted()) else {
                return Ok(false);
            };
            let mut limits = self.budget.limits(Duration::MAX);
            limits.milliseconds = limits.milliseconds.min(time);
            Ok(self.execute_within(smaller, limits)?.ends_like(failure, &self.usual_panics()))
        };
        let with =
            |deviations: &[Deviation]| Schedule::new(schedule.settings.clone(), schedule.seed, deviations.to_vec());
        let smallest = with(&by_halves(schedule.deviations.clone(), |rest| fails(&with(rest)))?);
        let mut plain = smallest.clone();
        plain.settings.explorer = Explorer::Rr;
        if plain != smallest && fails(&plain)? { self.minimise(&plain, failure, until) } else { Ok(smallest) }
    }

    /// Looks for the failure again with fewer delays of the usual order. A random order counts as two: nothing shows which turn mattered.
    fn simplify(&mut self, schedule: &Schedule, failure: &Execution, until: Until) -> io::Result<Schedule> {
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
        self.simplify(&simpler, failure, until)
    }

    /// Looks for the least lateness with the same failure: at the same step, and then at others.
    fn hasten(&mut self, mut schedule: Schedule, failure: &Execution, until: Until) -> io::Result<Schedule> {
        let Some(at) = schedule.deviations.iter().position(|it| it.alternative > delay::LATE) else {
            return Ok(schedule);
        };
        let (mut passes, mut fails, usual) =
            (0, schedule.deviations[at].alternative - delay::LATE, self.usual_panics());
        while passes + 1 < fails && until.time_for(self.started.elapsed()).is_some() && !self.is_interrupted() {
            // From below, since a schedule that hangs takes far longer than one that passes.
            let lateness = u32::midpoint(passes, fails).min(2 * passes + 1);
            schedule.deviations[at].alternative = delay::LATE + lateness;
            *if self.repeat(&schedule)?.ends_like(failure, &usual) { &mut fails } else { &mut passes } = lateness;
        }
        schedule.deviations[at].alternative = delay::LATE + fails;
        let Some(time) = until.usual.checked_sub(self.started.elapsed()).filter(|_| fails > 3) else {
            return Ok(schedule);
        };
        let sampler =
            self.sampler(&schedule.settings.without(Switch::Cancellation)).late_by_at_most(LATENESS.min(fails / 2));
        let searched = self.search(sampler, SIMPLER_SAMPLES, time, |other| other.ends_like(failure, &usual))?;
        let Some((sooner, _)) = searched.found else { return Ok(schedule) };
        let sooner = self.minimise(&sooner, failure, until)?;
        self.hasten(sooner, failure, until)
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
        assert_eq!([61, 69, 70].map(|now| until.time_for(seconds(now))), [Some(9_000), Some(1_000), None]);
        assert_eq!(Until::new(seconds(1), Duration::MAX).time_for(seconds(9_999)), Some(u32::MAX));
    }

    #[test]
    fn a_few_among_a_thousand_take_two_tries_for_each_halving() {
        for needed in [&[][..], &[0], &[999], &[17, 640], &[3, 500, 998]] {
            let mut tries = 0;
            let fails = |rest: &[u32]| {
                tries += 1;
                Ok(needed.iter().all(|item| rest.contains(item)))
            };
            assert_eq!(by_halves((0..1000).collect(), fails).unwrap(), needed);
            assert!(tries <= 21 * needed.len().max(1), "{needed:?}: {tries}");
        }
    }
}
