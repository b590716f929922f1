//! Finds a passing schedule that is as close as possible to a failing one, so that a report can say where the two part.

use crate::{
    driver::Driver,
    execution::{Execution, Outcome},
    need::Halt,
    search::minimise::Finding,
};
use delay_sim::{
    scenario::Tempo,
    wire::{Candidate, Explorer, Fact, ForcedSelect, Kind, Limits, Schedule, Settings, WITHIN_CALL},
};
use std::{cmp::Reverse, collections::HashMap, rc::Rc, time::Duration};

/// No further schedule of one kind is tried after this long. A report does not need a passing schedule.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(5);

/// Nor after this many.
const CANDIDATES_MAX: usize = 200;

/// How many other seeds are tried.
const SEEDS_MAX: u64 = 4;

/// A passing execution, which is narrated. If it has the failing schedule, one `select!` was forced to begin with another branch.
#[derive(Debug)]
pub struct Neighbour {
    pub schedule: Schedule,
    pub execution: Rc<Execution>,
}

impl Driver {
    /// Tries the failing schedule without its last deviation, then without any, and then with the usual number of processors. If none passes, tries in turn: the serial order of a race, another first
    /// branch in one `select!`, other seeds, one more delay, and other explorers.
    ///
    /// The result depends only on the `finding`, so a replay gets the same neighbour as the search did.
    pub fn passing_neighbour(&mut self, finding: &Finding) -> Result<Option<Neighbour>, Halt> {
        let failing = &finding.schedule;
        let prefix = |length| Schedule { deviations: failing.deviations[..length].to_vec(), ..failing.clone() };
        let mut shorter = [failing.deviations.len().saturating_sub(1), 0].map(prefix).to_vec();
        if let [earlier @ .., _] = failing.injections() {
            shorter = [earlier, &[]].map(|faults| failing.with_injections(faults)).to_vec();
        }
        let usual = Schedule { settings: failing.settings.with_usual_processors(), ..prefix(0) };
        shorter.extend((usual.settings != failing.settings).then_some(usual));
        shorter.dedup();
        let mut found = self.first_passing(unforced(shorter, failing))?;
        if found.is_none() {
            found = self.first_passing(unforced(in_serial_order(finding), failing))?;
        }
        if found.is_none() {
            found =
                self.first_passing(other_selects(&finding.execution).into_iter().map(|it| (failing.clone(), it)))?;
        }
        let other_seeds =
            |is_wanted| (0..SEEDS_MAX).filter(move |_| is_wanted).map(|seed| Schedule { seed, ..prefix(0) });
        let is_random = failing.settings.explorer.is_random();
        if found.is_none() && !self.runner.is_interrupted() {
            let longer = with_one_more_delay(failing, &*self.run_to_end(failing)?);
            found = self.first_passing(unforced(other_seeds(!is_random).chain(longer), failing))?;
        }
        if found.is_none() {
            let with_explorer = |explorer: &Explorer| Settings { explorer: *explorer, ..failing.settings.clone() };
            let explorers = Explorer::ALL.iter().filter(|it| **it != failing.settings.explorer).map(with_explorer);
            let others = explorers.map(|settings| Schedule::new(settings, failing.seed, Vec::new()));
            found = self.first_passing(unforced(others.chain(other_seeds(is_random)), failing))?;
        }
        Ok(found)
    }

    fn first_passing(
        &mut self,
        candidates: impl Iterator<Item = (Schedule, ForcedSelect)>,
    ) -> Result<Option<Neighbour>, Halt> {
        // A failure that was set aside is no example of a good end, unless only a race is compared.
        let passes = |it: &Execution| it.outcome == Outcome::Passed || it.passes() && it.has(Fact::Raced);
        let deadline = self.runner.elapsed() + SEARCH_TIME_MAX;
        for (tried, (schedule, forced_select)) in candidates.take(CANDIDATES_MAX).enumerate() {
            if self.runner.is_interrupted() || self.runner.elapsed() > deadline {
                break;
            }
            // The candidates after the first usually fail, and an execution is much faster without its events.
            if tried > 0 && forced_select.nth == 0 && !passes(&*self.run_to_end(&schedule)?) {
                continue;
            }
            let limits = Limits { is_narrated: true, forced_select, ..self.budget.limits(Duration::MAX) };
            let execution = self.run(&schedule, limits)?;
            if passes(&execution) {
                return Ok(Some(Neighbour { schedule, execution }));
            }
        }
        Ok(None)
    }
}

/// If no serial order has the outcome of a `finding`, its calls one after another, in the order in which they have ended.
fn in_serial_order(Finding { schedule, execution, .. }: &Finding) -> Option<Schedule> {
    let mut settings = schedule.settings.clone();
    let scenario = settings.scenario.as_mut().filter(|_| execution.mismatch.is_some())?;
    let mut order: Vec<usize> = scenario.racing_slots().collect();
    order.sort_by_key(|slot| execution.calls.get(*slot).map(|call| (call.ended == 0, call.ended)));
    scenario.serial = Some((order, Tempo::Settled));
    Some(Schedule::new(settings, schedule.seed, Vec::new()))
}

fn unforced(
    schedules: impl IntoIterator<Item = Schedule>,
    failing: &Schedule,
) -> impl Iterator<Item = (Schedule, ForcedSelect)> {
    schedules
        .into_iter()
        .filter(move |schedule| schedule != failing)
        .map(|schedule| (schedule, ForcedSelect::default()))
}

/// The `failing` schedule with each delay that its `execution` offers. The latest comes first, because it changes the least.
fn with_one_more_delay(failing: &Schedule, execution: &Execution) -> Vec<Schedule> {
    let mut delays: Vec<_> =
        execution.candidates.iter().filter(|it| !it.is_choice && it.after == failing.deviations.len()).collect();
    delays.sort_by_key(|it| (it.weight == WITHIN_CALL, Reverse(it.step)));
    let longer = |it: &Candidate| failing.deviations.iter().chain([&it.deviation]).cloned().collect();
    delays.into_iter().map(|it| Schedule { deviations: longer(it), ..failing.clone() }).collect()
}

/// The other branches with which the polls of `select!` could have begun. The last poll of each `select!` comes first, so that
/// one in a busy loop does not use up all tries.
fn other_selects(execution: &Execution) -> Vec<ForcedSelect> {
    let polls: Vec<_> = execution.events.iter().filter(|event| event.kind == Kind::Selects).zip(1..).collect();
    let (mut others, mut counts) = (Vec::new(), HashMap::new());
    for (event, nth) in polls.into_iter().rev() {
        let later = *counts.entry(event.site.caller).and_modify(|count| *count += 1).or_insert(0);
        let branches = (0..event.text.parse().unwrap_or(0)).filter(|branch| *branch as usize != event.address);
        others.extend(branches.map(|branch| (later, ForcedSelect { nth, branch })));
    }
    others.sort_by_key(|(later, _)| *later);
    others.into_iter().map(|(_, select)| select).collect()
}
