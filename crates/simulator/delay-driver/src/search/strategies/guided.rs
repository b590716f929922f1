//! Continues the executions in which a `sometimes!` condition has held, with further deviations after that step.
//!
//! The other strategies spread a few delays over a whole execution. This one keeps the deviations that have led to a condition,
//! and counts further ones from there. A bug behind several conditions is then found in several small searches.

use super::shared::{Shared, Strategy};
use crate::execution::Execution;
use delay_sim::wire::{Candidate, Schedule, Stream};
use std::collections::BTreeMap;

/// While this strategy has work, it chooses one schedule in so many.
const TURN_PERIOD: u64 = 2;

/// The maximum number of deviations after those that have led to a condition.
const FURTHER_DELAYS_MAX: usize = 2;

/// A default search does not end before each milestone has had this many schedules, or all that it has.
const SCHEDULES_PER_MILESTONE: u64 = 256;

/// How many untried schedules a milestone keeps for each number of further deviations. This bounds the memory of a long search.
const OFFERS_MAX: usize = 256;

/// The executions in which the same number of conditions has held, with the same condition as the latest.
#[derive(Debug)]
struct Milestone {
    /// The fewest deviations that have led here.
    delays: usize,
    /// The schedules that have not run yet, with one further deviation and with two.
    offers: [Vec<Schedule>; FURTHER_DELAYS_MAX],
    schedules: u64,
}

impl Milestone {
    fn has_offers(&self) -> bool {
        self.offers.iter().any(|offers| !offers.is_empty())
    }
}

#[derive(Debug)]
pub(super) struct Guided {
    /// The user's limit on the deviations of a schedule, if there is one.
    max_delays: Option<u32>,
    /// By the number of conditions and the name of the latest.
    milestones: BTreeMap<(usize, String), Milestone>,
    random: Stream,
}

impl Guided {
    pub(super) fn new(seed: u64, max_delays: Option<u32>) -> Self {
        Self { max_delays, milestones: BTreeMap::new(), random: Stream::new(seed, "guided") }
    }

    /// Whether some milestone has not had its schedules yet.
    pub(super) fn has_work(&self, shared: &Shared) -> bool {
        let wanted = SCHEDULES_PER_MILESTONE / shared.divisor();
        !shared.is_work_spent() && self.milestones.values().any(|it| it.schedules < wanted && it.has_offers())
    }
}

impl Strategy for Guided {
    fn next(&mut self, shared: &mut Shared) -> Option<Schedule> {
        // The single delays come first, and samples complete them.
        if !shared.coverage.has_all_calls() || shared.guided_schedules * TURN_PERIOD >= shared.coverage.schedules {
            return None;
        }
        loop {
            let milestone = self.milestones.values_mut().filter(|it| it.has_offers()).min_by_key(|it| it.schedules)?;
            let offers = milestone.offers.iter_mut().find(|offers| !offers.is_empty())?;
            let schedule = offers.swap_remove(self.random.draw() as usize % offers.len());
            if shared.seen.insert(&schedule) {
                milestone.schedules += 1;
                shared.guided_schedules += 1;
                return Some(schedule);
            }
        }
    }

    fn learn(&mut self, shared: &mut Shared, schedule: &Schedule, execution: &Execution) {
        // A sweep has too many deviations to be extended.
        if !schedule.sweep.is_empty() {
            return;
        }
        let mut held: Vec<_> = execution.evaluations().filter_map(|it| Some((it.held_after?, it.name))).collect();
        held.sort();
        for (index, (step, name)) in held.into_iter().enumerate() {
            let delays = execution.taken.partition_point(|taken| taken.step <= step);
            let new = || Milestone { delays, offers: Default::default(), schedules: 0 };
            let milestone = self.milestones.entry((index + 1, name)).or_insert_with(new);
            if delays < milestone.delays {
                *milestone = new();
            }
            let is_allowed = |it: &&Candidate| self.max_delays.is_none_or(|most| it.after < most as usize);
            for candidate in execution.candidates.iter().filter(|it| it.step > step).filter(is_allowed) {
                let further = candidate.after.checked_sub(milestone.delays);
                let offers = further.and_then(|further| milestone.offers.get_mut(further));
                if let Some(offers) = offers.filter(|offers| offers.len() < OFFERS_MAX) {
                    let kept = execution.taken.iter().take(candidate.after).map(|taken| taken.deviation.clone());
                    let deviations = kept.chain([shared.capped(candidate.deviation.clone())]).collect();
                    let offer = Schedule::new(schedule.settings.clone(), schedule.seed, deviations);
                    offers.extend((!shared.seen.contains(&offer)).then_some(offer));
                }
            }
        }
    }
}
