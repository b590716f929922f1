//! Finds the earlier announcements with which the failure of a monitor or an invariant conflicts.
//!
//! The failing execution runs again while more and more announcements are withheld from the monitor, the latest first. An announcement
//! is a conflict if withholding it as well ends the objection. Withholding only one at a time would miss a fact that is announced
//! twice. Delta debugging could blame an outdated fact, such as a lock that was released since.
//!
//! Invariant: a run has shown each conflict. All bounds are counts, but for the allowance of time.

use super::causes;
use delay_core::live::{Live, event::Event, monitors::Listener, objector, withhold};
use delay_explorers::{
    any::AnyExplorer,
    search::{
        budget::{Meter, Progress},
        execution::driven::{Driven, Position},
    },
};
use delay_formats::verdict::Violation;

/// The maximum number of conflicts that are looked for. A monitor that counts depends on all of its announcements.
const CONFLICTS_MAX: usize = 3;
/// The maximum number of runs in one scan.
const RUNS_MAX: usize = 64;
/// The maximum number of steps in all runs of one scan.
const STEPS_MAX: usize = 100_000;

/// What becomes of the objection when announcements are withheld.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Objection {
    Stays,
    Ends,
    /// The run fails earlier or goes another way, and so proves nothing.
    Unknown,
}

/// Whether two violations count as the same objection.
type Likeness = fn(&Violation, &Violation) -> bool;

/// Runs one failing execution again. Indices are those of [`Live::events`].
struct Trials<'t, 'b, 'm> {
    live: &'t mut Live<'b>,
    explorer: &'t AnyExplorer,
    meter: &'t mut Meter<'m>,
    end: &'t Position,
    violation: Violation,
    listener: Listener,
    rejected: (usize, Event),
}

/// The conflicts of the execution that `live` has just narrated, as indices of its story's `events`, the latest first.
pub(super) fn find(
    live: &mut Live<'_>,
    explorer: &AnyExplorer,
    end: &Position,
    events: &[Event],
    meter: &mut Meter<'_>,
) -> Option<Vec<usize>> {
    let (listener, violation) = (objector(live)?, live.violation()?.clone());
    let at = causes::rejected(live.events(), &violation)?;
    let (earlier, rejected) = (announcements(&live.events()[..at]), (at, live.events()[at].clone()));
    let is_foreign = |other: &usize| live.events()[*other].process != rejected.1.process;
    let foreign: Vec<usize> = earlier.iter().copied().filter(is_foreign).collect();
    let runs = RUNS_MAX.min(STEPS_MAX / end.steps.max(1) as usize);
    let mut trials = Trials { live, explorer, meter, end, violation, listener, rejected };
    // Some monitors also object to an incomplete history, such as an answer without its request. The other tasks can be left out
    // without that. If the conflict lies within the failing task, only the message may tell the two objections apart.
    let scans: [(&[usize], Likeness); 3] =
        [(&foreign, Violation::is_like), (&earlier, Violation::is_like), (&earlier, Violation::eq)];
    let conflicts = scans
        .into_iter()
        .map(|(candidates, likeness)| {
            let found = scan(candidates, runs, |withheld| trials.run(withheld, likeness));
            found.into_iter().map(|nth| candidates[nth]).collect::<Vec<_>>()
        })
        .find(|conflicts| !conflicts.is_empty())
        .unwrap_or_default();
    withhold(live, listener, &[]);
    let in_story = announcements(events);
    Some(conflicts.into_iter().map(|at| in_story[earlier.partition_point(|other| *other < at)]).collect())
}

fn announcements(events: &[Event]) -> Vec<usize> {
    (0..events.len()).filter(|at| events[*at].action.verb.is_announcement()).collect()
}

/// The positions of the conflicts in `earlier`. If the `runs` are too few to try each announcement, groups are tried and then halved.
fn scan(earlier: &[usize], runs: usize, mut run: impl FnMut(&[usize]) -> Option<Objection>) -> Vec<usize> {
    let usual_group = (2 * earlier.len()).div_ceil(runs.max(1));
    let (mut conflicts, mut withheld) = (Vec::new(), Vec::new());
    let (mut end, mut group) = (earlier.len(), usual_group);
    for _ in 0..runs {
        if end == 0 || conflicts.len() == CONFLICTS_MAX {
            break;
        }
        let start = end.saturating_sub(group);
        let more = [&earlier[start..end], &withheld].concat();
        match run(&more) {
            None => break,
            Some(Objection::Stays) => (end, withheld) = (start, more),
            Some(_) if end - start > 1 => group = (end - start).div_ceil(2).min(usual_group),
            Some(Objection::Unknown) => (end, group) = (start, usual_group),
            Some(Objection::Ends) => {
                conflicts.push(start);
                // The conflicts so far often suffice, which one run without all other announcements shows.
                (end, group) = (start, start);
            }
        }
    }
    conflicts
}

impl Trials<'_, '_, '_> {
    /// Returns `None` if the time is up.
    fn run(&mut self, withheld: &[usize], is_same: Likeness) -> Option<Objection> {
        withhold(self.live, self.listener, withheld);
        let mut driven = Driven::begin(self.live, self.explorer);
        while driven.at.steps < self.end.steps && driven.follow(self.end).is_some() {
            if self.meter.tick(Progress::default).is_some() {
                return None;
            }
        }
        let (events, (at, rejected)) = (self.live.events(), &self.rejected);
        if events.get(*at).is_none_or(|event| (event.step, event.place) != (rejected.step, rejected.place)) {
            return Some(Objection::Unknown);
        }
        let objection = self.live.violation().and_then(|it| Some((it, causes::rejected(events, it)?)));
        Some(match objection.filter(|(_, index)| index <= at) {
            Some((violation, index)) if index < *at || !violation.is_like(&self.violation) => Objection::Unknown,
            Some((violation, _)) if is_same(violation, &self.violation) => Objection::Stays,
            _ => Objection::Ends,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn conflicts_among_many_announcements_are_found_within_the_runs() {
        let earlier: Vec<usize> = (0..2_000).collect();
        for needed in [&[][..], &[0], &[1_999], &[1_640, 17]] {
            let mut runs = 0;
            let found = scan(&earlier, RUNS_MAX, |withheld| {
                runs += 1;
                Some(if needed.iter().any(|it| withheld.contains(it)) { Objection::Ends } else { Objection::Stays })
            });
            assert!(found == needed && runs <= RUNS_MAX, "{needed:?}: {found:?} in {runs} runs");
        }
    }
}
