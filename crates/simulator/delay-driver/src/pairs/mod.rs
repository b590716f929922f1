//! Runs a test beside the other tests of its binary that change something which it uses. Start with
//! `crates/simulator/delay-sim/src/wire/pairs.rs`, which defines footprints and pairs.
//!
//! Each test reports its [`footprint`]. Once all tests of a run have had their own searches, `choice.rs` gives each test its partners,
//! and the test starts again to [`explore`] them. Only its own failure counts, so two tests that change the same thing are two pairs.

pub mod choice;

use crate::{
    driver::{Driver, budget::Budget},
    execution::{Execution, Outcome},
    races::undisturbed_settings,
    risk::Risk,
    search::find_failure_within,
    survey::{Stop, Survey},
};
use delay_formats::protocol::{Footprint, Partners};
use delay_sim::wire::{Fact, Pair, Schedule, Settings, Start, Switch};
use serde::{Deserialize, Serialize};
use std::rc::Rc;

/// Two delays let each test stop once for the other.
const DELAYS_MAX: u32 = 2;

/// Another test, and how to run beside it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Partner {
    pub name: String,
    /// The test also runs after this partner has ended.
    pub runs_in_turn: bool,
    /// For each overlap: whether the test starts first, and the milliseconds until the other one starts.
    pub overlaps: Vec<(bool, u32)>,
    /// The work of the partner's default schedule.
    pub work: u64,
    /// The work that the search of each overlap may take.
    pub search_work: u64,
}

impl Partner {
    fn pairs(&self) -> impl Iterator<Item = Pair> {
        let start = |&(is_first, gap): &(bool, u32)| (if is_first { Start::First } else { Start::Second }, gap);
        let starts = self.runs_in_turn.then_some((Start::InTurn, 0)).into_iter().chain(self.overlaps.iter().map(start));
        starts.map(|(start, gap)| Pair { start, gap, partner: self.name.clone() })
    }
}

/// What the `first` execution of a test shares, unless that is nothing.
pub fn footprint(first: &Execution, has_disposable_paths: bool) -> Option<Footprint> {
    let outside = [Fact::UsesServer.name(), Fact::HasChildren.name(), Fact::LeavesFiles.name()];
    let uses: Vec<String> = first.values(Fact::Footprint).map(|it| it.to_string()).collect();
    (!uses.is_empty()).then(|| Footprint {
        uses,
        work: first.price(),
        reaches_outside: has_disposable_paths || first.has_any_nodes() || outside.iter().any(|it| first.has(*it)),
        scopes_subscriber: first.has(Fact::ScopesSubscriber),
    })
}

/// What has come of one way to start a pair.
enum Found {
    Nothing,
    NoVerdict,
    Failure(Box<Schedule>, Rc<Execution>),
}

fn search(driver: &mut Driver, settings: Settings, work: u64) -> Result<Found, Stop> {
    if settings.pair.as_ref().is_some_and(|pair| pair.start == Start::InTurn) {
        let schedule = Schedule::new(settings, driver.budget.seed, Vec::new());
        let execution = driver.run_to_end(&schedule)?;
        return Ok(match execution.outcome {
            Outcome::Failed(_) => Found::Failure(Box::new(schedule), execution),
            Outcome::Unknown(_) => Found::NoVerdict,
            _ => Found::Nothing,
        });
    }
    let max_delays = Some(driver.budget.max_delays.map_or(DELAYS_MAX, |most| most.min(DELAYS_MAX)));
    let bounded = Budget { max_delays, ..driver.budget };
    let searched = find_failure_within(driver, settings, &bounded, work)?;
    Ok(match searched.found {
        Some((schedule, execution)) => Found::Failure(Box::new(schedule), execution),
        None if searched.unknown.is_empty() => Found::Nothing,
        None => Found::NoVerdict,
    })
}

/// Runs the test beside each of its `partners`, until it has a finding that is not accepted. That finding is added to the `survey`.
pub fn explore(driver: &mut Driver, survey: &mut Survey, partners: &[Partner]) -> Result<Partners, Stop> {
    // The panics of tasks are left to the test's own searches, because a task may be the partner's.
    let settings = Risk::excluded(&[Risk::TaskPanics, Risk::Commands], &undisturbed_settings(survey));
    let (settings, mut counts) = (settings.without(Switch::AllTaskPanics), Partners::default());
    for partner in partners {
        driver.runner.renew_deadline();
        driver
            .budget
            .adapt_steps(survey.first.totals.steps.saturating_add(partner.work.try_into().unwrap_or(u32::MAX)));
        let mut has_verdict = true;
        for pair in partner.pairs() {
            let found = if driver.baseline_time_left().is_zero() || driver.runner.is_interrupted() {
                Found::NoVerdict
            } else {
                search(driver, Settings { pair: Some(pair), ..settings.clone() }, partner.search_work)?
            };
            match found {
                Found::Nothing => {}
                Found::NoVerdict => has_verdict = false,
                Found::Failure(schedule, execution) => {
                    match survey.classify(driver, &schedule, &execution, &format!("found with {}", partner.name)) {
                        Err(Stop::Unconfirmed(_)) => has_verdict = false,
                        result => result?,
                    }
                }
            }
            if survey.unaccepted_risks().any(|it| it.risks.contains(&Risk::OtherTests)) {
                return Ok(counts);
            }
        }
        *if has_verdict { &mut counts.tried } else { &mut counts.undecided } += 1;
    }
    Ok(counts)
}
