//! The first search of a test that allows faults on its network or its nodes: random incidents, each with a new seed.
//!
//! One execution measures the test. The simulator then draws each incident while it runs (`delay-sim/src/devices/incident/`).
//! A sample depends only on that measurement and on its own number.

use crate::{
    allowance,
    budget::Budget,
    driver::{Driver, Runner},
    execution::{Execution, Outcome},
    search::Pass,
    survey::{Stop, Survey},
};
use delay_formats::numbers::count;
use delay_sim::wire::{Draw, Explorer, Fact, Incident, Sample, Scale, Schedule, Settings, mix};
use std::{collections::BTreeSet, io, time::Duration};

/// With the default budget, incidents get up to this much time on top of it. So the other searches lose nothing.
const DEFAULT_TIME: Duration = Duration::from_secs(10);

/// A default search takes this many samples for each call at which a fault can come, and at least [`SAMPLES_MIN`].
const SAMPLES_PER_CALL: u64 = 64;
const SAMPLES_MIN: u64 = 512;

/// The outages of a sample end once it has taken this many times the work of an execution without faults.
const LENGTH_FACTOR: u64 = 2;

/// One sample in this many is [`LONG_FACTOR`] times as long, and likewise among those. Together they take as much work as the others.
const LONG_PERIOD: u64 = 8;
const LONG_FACTOR: u64 = 4;

/// The random incidents of a test, as far as they have got.
#[derive(Debug)]
pub(crate) struct Incidents {
    settings: Settings,
    scale: Scale,
    /// The work of an execution without faults.
    usual_work: u64,
    pub(crate) samples: u64,
    /// The reasons why some executions had no verdict.
    pub(crate) unknown: BTreeSet<String>,
}

impl Incidents {
    /// Measures the test under `settings`. Returns `None` if no fault of an incident applies to the test.
    pub(crate) fn measure<R: Runner>(driver: &mut Driver<R>, settings: &Settings) -> io::Result<Option<Self>> {
        let settings = Settings { incident: Some(Incident::default()), ..settings.clone() };
        let schedule = Schedule::new(settings.clone(), driver.budget.seed, Vec::new());
        let execution = driver.run_to_end(&Schedule { draw: Some(Draw::Measure), ..schedule })?;
        let scale = execution.facts.get(&Fact::Scale).and_then(|text| text.parse::<Scale>().ok());
        let (usual_work, unknown) = (allowance::work(&execution), BTreeSet::new());
        Ok(scale.filter(|it| it.calls > 0).map(|scale| Self { settings, scale, usual_work, samples: 0, unknown }))
    }

    /// The sample with the number `nth`, from 1.
    pub(crate) fn sample(&self, budget: &Budget, nth: u64) -> Schedule {
        let (lot, rank) = (mix(budget.seed, nth), nth.trailing_zeros() / LONG_PERIOD.ilog2());
        let work = (LENGTH_FACTOR * self.usual_work).saturating_mul(LONG_FACTOR.saturating_pow(rank));
        // The rest of the steps is for telling a recovery from a hang.
        let steps = work.min((budget.max_steps / 2).into()) as u32;
        let most_faults = budget.max_delays.unwrap_or(u32::MAX);
        let draw = Some(Draw::Sample(Sample {
            scale: self.scale,
            steps,
            most_faults,
            may_have_latency: true,
            is_long: rank > 0,
        }));
        let explorer = budget.explorer.or(Explorer::ALL.get(lot as usize % 8).copied()).unwrap_or(Explorer::Rr);
        Schedule { draw, ..Schedule::new(Settings { explorer, ..self.settings.clone() }, lot >> u32::BITS, Vec::new()) }
    }

    fn is_done<R: Runner>(&self, driver: &Driver<R>) -> bool {
        let usual = SAMPLES_MIN.max(SAMPLES_PER_CALL * u64::from(self.scale.calls));
        let has_enough = self.samples >= usual && driver.budget.is_default() && driver.conditions.have_all_held();
        driver.budget.samples.map_or(has_enough, |samples| self.samples >= samples)
    }

    /// Takes samples until the runner's clock reaches the `deadline`.
    fn search<R: Runner>(
        &mut self,
        driver: &mut Driver<R>,
        survey: &mut Survey,
        deadline: Duration,
    ) -> Result<(), Stop> {
        while !self.is_done(driver) && driver.runner.elapsed() < deadline && !driver.runner.is_interrupted() {
            self.samples += 1;
            self.settings = survey.without_known_risks(&self.settings);
            let requested = self.sample(&driver.budget, self.samples);
            let execution = driver.run(&requested, driver.budget.limits(driver.time_left()))?;
            driver.faults.add(&execution);
            if driver.is_new_failure(&requested, &execution)? {
                driver.check_default(&survey.default)?;
                let origin = format!("found after {}", count(self.samples, "random incident"));
                survey.classify(driver, &execution.resolved(&requested), &execution, &origin)?;
                // The other searches go on with the milder faults.
                if survey.has_outage_risk() {
                    break;
                }
            // The end of the budget may cut the last sample short.
            } else if let Outcome::Unknown(why) = &execution.outcome
                && !(execution.has(Fact::TimedOut) && driver.time_left().is_zero())
            {
                self.unknown.insert(why.clone());
            }
        }
        Ok(())
    }
}

/// Whether a test whose default execution is `first` may have incidents. The clock of a real server would not follow their outages.
fn applies(first: &Execution) -> bool {
    first.has(Fact::AllowedFaults) && first.has(Fact::UsesNetwork) && !first.has(Fact::OutsideWork)
}

/// Searches random incidents. Of a budget that the user has set, they get a quarter before the baseline and most of the rest after it.
pub(crate) fn explore<R: Runner>(driver: &mut Driver<R>, survey: &mut Survey, pass: Pass) -> Result<(), Stop> {
    let is_default = driver.budget.is_default();
    let is_over = is_default && pass == Pass::Second || survey.has_outage_risk();
    if is_over || !applies(&survey.first) || driver.budget.max_delays == Some(0) {
        return Ok(());
    }
    if survey.incidents.is_none() {
        survey.incidents = Incidents::measure(driver, &survey.default.settings)?;
    }
    let Some(mut incidents) = survey.incidents.take() else { return Ok(()) };
    let (before, began) = (driver.budget.extra, driver.runner.elapsed());
    driver.budget.extra += DEFAULT_TIME;
    let quarters = match pass {
        Pass::First if is_default => 2,
        Pass::First => 1,
        Pass::Second => 3,
    };
    let result = incidents.search(driver, survey, began.saturating_add(driver.time_left() / 4 * quarters));
    driver.budget.extra = before + driver.runner.elapsed().saturating_sub(began);
    driver.runner.renew_deadline();
    survey.incidents = Some(incidents);
    result
}
