//! Finds a passing schedule that is as close as possible to a failing one, so that a report can say where the two part.

use crate::{
    driver::{Driver, Runner},
    execution::{Execution, Outcome},
    minimise::Finding,
};
use delay_sim::wire::{Explorer, Fact, ForcedSelect, Kind, Limits, Schedule, Settings};
use std::{collections::HashMap, io, rc::Rc, time::Duration};

/// No further schedule of one kind is tried after this long. A report does not need a passing schedule.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(5);

const SELECTS_MAX: usize = 200;

/// A passing execution, which is narrated. If it has the failing schedule, one `select!` was forced to begin with another branch.
#[derive(Debug)]
pub struct Neighbour {
    pub schedule: Schedule,
    pub execution: Rc<Execution>,
}

impl<R: Runner> Driver<R> {
    /// Tries the failing schedule without its last deviation, then without any, and then with another first branch in one `select!`.
    /// After those come another seed, other explorers, and the first schedule that has passed.
    pub fn passing_neighbour(&mut self, finding: &Finding) -> io::Result<Option<Neighbour>> {
        let failing = &finding.schedule;
        let prefix = |length| Schedule { deviations: failing.deviations[..length].to_vec(), ..failing.clone() };
        let unforced = |schedule| (schedule, ForcedSelect::default());
        let mut groups = vec![[failing.deviations.len().saturating_sub(1), 0].map(prefix).map(unforced).to_vec()];
        if let Some(passed) = &self.passing_schedule {
            groups
                .push(other_selects(&finding.execution).into_iter().map(|select| (failing.clone(), select)).collect());
            let with_explorer = |explorer: &Explorer| Settings { explorer: *explorer, ..failing.settings.clone() };
            let explorers = Explorer::ALL.iter().filter(|it| **it != failing.settings.explorer).map(with_explorer);
            let mut others = vec![Schedule::new(failing.settings.clone(), passed.seed, Vec::new())];
            others.extend(explorers.map(|settings| Schedule::new(settings, failing.seed, Vec::new())));
            others.extend(failing.settings.scenario.is_none().then(|| passed.clone()));
            groups.push(others.into_iter().map(unforced).collect());
        }
        for mut candidates in groups {
            candidates.dedup();
            let deadline = self.runner.elapsed() + SEARCH_TIME_MAX;
            for (schedule, forced_select) in candidates.into_iter().filter(|it| *it != unforced(failing.clone())) {
                if self.runner.is_interrupted() || self.runner.elapsed() > deadline {
                    break;
                }
                let limits = Limits { is_narrated: true, forced_select, ..self.budget.limits(Duration::MAX) };
                let execution = self.run(&schedule, limits)?;
                // A failure that was set aside is no example of a good end, unless only a race is compared.
                if execution.outcome == Outcome::Passed || execution.passes() && execution.has(Fact::Raced) {
                    return Ok(Some(Neighbour { schedule, execution }));
                }
            }
        }
        Ok(None)
    }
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
    others.into_iter().map(|(_, select)| select).take(SELECTS_MAX).collect()
}
