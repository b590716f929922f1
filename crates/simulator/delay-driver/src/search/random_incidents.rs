//! Makes the schedules that inject random faults into a test: each schedule is a random incident with a new seed.
//!
//! One execution measures the test. The simulator then draws each incident while it runs (`crates/simulator/delay-sim/src/devices/incident/`).
//! A sample depends only on that measurement and on its own number.

use crate::{
    driver::{Driver, budget::Budget},
    execution::Execution,
    need::Halt,
};
use delay_sim::wire::{Draw, Explorer, Fact, Incident, Sample, Scale, Schedule, Settings, mix};
use std::collections::BTreeMap;

/// A default search takes this many samples for each call at which a fault can come, and at least [`SAMPLES_MIN`].
const SAMPLES_PER_CALL: u64 = 64;
const SAMPLES_MIN: u64 = 512;

/// The maximum number of samples that the default search of a cluster requires, however many calls the cluster makes.
/// The search goes on beyond this number while it has time.
const CLUSTER_SAMPLES: u64 = 1_000;

/// The outages of a sample end once it has taken this share of the work of an execution without faults.
const LENGTH_PERCENT: u64 = 150;

/// One sample in this many may be [`LONG_FACTOR`] times as long, and likewise among those. Together they take at most as much work as the others.
const LONG_PERIOD: u64 = 16;
const LONG_FACTOR: u64 = 8;

/// Samples share their start if that takes at least this many steps. For a shorter one, a fork costs more than it saves.
const SHARED_START_STEPS_MIN: u32 = 10_000;

/// At most this many consecutive samples share one start, and with it their seed and their explorer. It is a power of two.
const SAMPLES_PER_START: u64 = 8;

/// Consecutive samples form groups that share a start. Returns the number of the first sample in the group of the `nth`, and the
/// size of that group. Early groups are smaller, so that a short search still sees many different starts.
fn group_of(nth: u64) -> (u64, u64) {
    let size = 1 << (nth / SAMPLES_PER_START).clamp(1, SAMPLES_PER_START).ilog2();
    (nth - nth % size, size)
}

/// Some incidents that have no verdict.
#[derive(Debug, Default)]
pub(crate) struct Undecided {
    pub(crate) incidents: u64,
    /// A failure of one of those would have failed the run.
    pub(crate) can_fail_the_run: bool,
}

/// The random incidents of a test, as far as they have got.
#[derive(Debug)]
pub(crate) struct Incidents {
    pub(crate) settings: Settings,
    scale: Scale,
    /// The work of an execution without faults.
    usual_work: u64,
    /// Several samples begin from one started cluster.
    shares_starts: bool,
    pub(crate) samples: u64,
    /// The cost of all incidents so far, in steps (`allowance::work`).
    pub(crate) work: u64,
    /// The incidents without a verdict, by the reason for that.
    pub(crate) unknown: BTreeMap<String, Undecided>,
    /// The first incident that the limit on steps has ended.
    pub(crate) first_cut: Option<Schedule>,
}

impl Incidents {
    /// Measures the test under `settings`. Returns `None` if an incident could change nothing in the test.
    pub(crate) fn measure(driver: &mut Driver, settings: &Settings) -> Result<Option<Self>, Halt> {
        let settings = Settings { incident: Some(Incident::default()), ..settings.clone() };
        let schedule = Schedule::new(settings.clone(), driver.budget.seed, Vec::new());
        let execution = driver.run_to_end(&Schedule { draw: Some(Draw::Measure), ..schedule })?;
        let scale = execution.value(Fact::Scale);
        let (usual_work, unknown) = (execution.work(), BTreeMap::new());
        Ok(scale.filter(|it| it.calls > 0 || execution.has(Fact::StatesEnvironment)).map(|scale| Self {
            settings,
            scale,
            usual_work,
            shares_starts: scale.start_steps >= SHARED_START_STEPS_MIN && !execution.has(Fact::SharesFiles),
            samples: 0,
            work: 0,
            unknown,
            first_cut: None,
        }))
    }

    /// The sample with the number `nth`, from 1.
    pub(crate) fn sample(&self, budget: &Budget, nth: u64) -> Schedule {
        let (first, group_size) = if self.shares_starts { group_of(nth) } else { (nth, 1) };
        let (lot, rank) = (mix(budget.seed, first), nth.trailing_zeros() / LONG_PERIOD.ilog2());
        let work = (self.usual_work * LENGTH_PERCENT / 100).saturating_mul(LONG_FACTOR.saturating_pow(rank));
        // The rest of the steps is for telling a recovery from a hang.
        let steps = work.min((budget.max_steps / 2).into()) as u32;
        let most_faults = budget.max_delays.unwrap_or(u32::MAX);
        let draw = Some(Draw::Sample(Sample {
            scale: self.scale,
            steps,
            most_faults,
            has_environment: true,
            is_long: rank > 0,
            branch: if group_size > 1 { mix(budget.seed, nth) | 1 } else { 0 },
        }));
        let explorer = budget.explorer.or(Explorer::ALL.get(lot as usize % 8).copied()).unwrap_or(Explorer::Rr);
        Schedule { draw, ..Schedule::new(Settings { explorer, ..self.settings.clone() }, lot >> u32::BITS, Vec::new()) }
    }

    fn usual(&self) -> u64 {
        SAMPLES_MIN.max(SAMPLES_PER_CALL * u64::from(self.scale.calls))
    }

    /// How many samples all shards together should take. A search that ends with fewer has run out of time.
    pub(crate) fn required(&self, budget: &Budget) -> u64 {
        budget.samples.unwrap_or(if budget.is_cluster { self.usual().min(CLUSTER_SAMPLES) } else { self.usual() })
    }

    pub(crate) fn has_required(&self, budget: &Budget) -> bool {
        budget.incident_number(self.samples) > self.required(budget)
    }

    /// Whether to stop although time is left. A default search stops after its usual samples, which only a small test reaches in time.
    pub(crate) fn is_done(&self, driver: &Driver) -> bool {
        let budget = &driver.budget;
        let has_enough = budget.incident_number(self.samples) > budget.samples.unwrap_or(self.usual());
        has_enough && (budget.samples.is_some() || budget.is_default() && driver.conditions.have_all_held())
    }
}

/// Whether a test whose default execution is `first` has nodes and incidents. Such a test spends most of its time on incidents.
pub fn is_cluster(first: &Execution) -> bool {
    first.has_any_nodes() && applies(first)
}

/// Whether a test whose default execution is `first` allows faults on its network, or states its environment.
pub(crate) fn are_wanted(first: &Execution) -> bool {
    first.has(Fact::AllowedFaults) && first.has(Fact::UsesNetwork) || first.has(Fact::StatesEnvironment)
}

/// Whether such a test gets incidents. The clock of a real server or of a running child would not follow their outages.
pub fn applies(first: &Execution) -> bool {
    let has_only_early_children =
        first.has_any_nodes() && !first.has(Fact::UsesServer) && !first.has(Fact::HasLastingChild);
    are_wanted(first) && (!first.has(Fact::OutsideWork) || has_only_early_children)
}
