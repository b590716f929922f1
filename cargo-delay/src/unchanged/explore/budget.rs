//! Settles the limits of a single unchanged test: by flag, then `DELAY_*` variable, then settings file, then default.

use crate::suite::job::Job;
use delay_driver::driver::budget::Budget;
use delay_formats::{
    overrides::variable,
    protocol::{ErrorKind, Overrides, Terms},
    settings::{ConfigError, Limits, either},
};
use delay_sim::wire::{Explorer, mix, mix_bytes};
use std::{fs, time::Duration};

/// The executions that confirm a finding do not heed the budget. The runner's deadline allows for this many of them.
const EXECUTIONS_AFTER_BUDGET: u32 = 10;

/// Seeds have this many bits, which keeps them short in reports.
const SEED_BITS: u32 = 36;

/// The variables that apply to an unchanged test. It ignores the others, whatever their values are.
const VARIABLES: [&str; 9] = [
    "DELAY_BUDGET",
    "DELAY_EXPLORER",
    "DELAY_INCONCLUSIVE",
    "DELAY_MAX_DELAYS",
    "DELAY_MAX_MEMORY",
    "DELAY_MAX_STEPS",
    "DELAY_SAMPLES",
    "DELAY_SEED",
    "DELAY_SHARD",
];

/// The budget of the search, and the terms on which the runner ends a process that exceeds its budget.
pub(super) fn resolve(flags: &Overrides, job: &Job) -> Result<(Budget, Terms), ConfigError> {
    let settings = flags.clone().or_variables(|name| variable(name).filter(|_| VARIABLES.contains(&name)))?;
    let limits = Limits {
        memory: job.policy.max_memory,
        run_memory: settings.max_memory,
        processes: settings.processes,
        ..Limits::default()
    };
    let process_memory = limits.process_memory();
    // Each test has a seed of its own, or two tests would draw the same names for their files.
    let test_name = mix_bytes(0, format!("{} {}", job.binary_id, job.path));
    let earlier_schedules = job.turn.map_or(0, |turn| turn.earlier_schedules);
    // A further turn has another seed, so that it repeats no schedule of the first.
    let seed = mix(test_name, settings.seed.unwrap_or(0));
    let seed = if earlier_schedules > 0 { mix(seed, 1) } else { seed };
    let mut budget = Budget {
        earlier_schedules,
        is_deep: job.turn.is_some_and(|turn| turn.is_deep),
        time: settings.budget_ms.or(job.policy.budget_ms).map(Duration::from_millis),
        run_share: job.turn.map_or(Duration::MAX, |turn| turn.share()),
        spent: job.turn.map_or(Duration::ZERO, |turn| turn.spent),
        is_first_pass: job.turn.is_some_and(|turn| turn.is_first_pass),
        samples: settings.samples.or(job.policy.samples),
        max_delays: settings.max_delays,
        memory: process_memory.min(limits.test_memory()),
        seed: seed >> (u64::BITS - SEED_BITS),
        shard: settings.shard.unwrap_or_default(),
        explorer: settings.explorer.as_deref().map(explorer).transpose()?,
        ..Budget::default()
    };
    if let Some(turn) = job.turn.filter(|_| budget.is_default()) {
        // A search that is cut short could not tell whether a known finding is gone.
        budget.share = turn.work.filter(|_| !job.policy.expects_failure && flags.accepted_findings.is_empty());
        budget.time = turn.fills_its_time().then(|| turn.spent + turn.share());
    }
    if let Some(steps) = settings.max_steps {
        budget.limit_steps(steps);
    }
    let after_budget = budget.execution_time(Duration::MAX).saturating_mul(EXECUTIONS_AFTER_BUDGET);
    // To report a finding, this process reads the binary and indexes its debug information.
    let debug_information = fs::metadata(&job.binary).map_or(0, |file| 2 * file.len());
    let terms = Terms {
        budget_ms: budget.time.map(|time| time.as_millis() as u64),
        expects_failure: job.policy.expects_failure,
        error_if_open: (settings.inconclusive.as_deref() == Some("deny")).then_some(ErrorKind::Inconclusive),
        ..Terms::new(
            budget.baseline_time().saturating_add(after_budget),
            process_memory.saturating_add(debug_information),
        )
    };
    Ok((budget, terms))
}

fn explorer(name: &str) -> Result<Explorer, ConfigError> {
    name.parse().map_err(|_| {
        let known: Vec<String> = Explorer::ALL.iter().map(ToString::to_string).collect();
        ConfigError::new("DELAY_EXPLORER", name, &either(&known.iter().map(String::as_str).collect::<Vec<_>>()))
    })
}
