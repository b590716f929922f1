//! What is recorded of a search: nothing that depends on the machine, or on where code stands.

use delay::{Report, Stop};

pub(super) const COLUMNS: &str = "stop | states | transitions | executions that ended | \
                                  first failure: delays/steps/hash of its schedule | the same minimised | violation";

pub(super) fn of(report: &Report) -> String {
    let coverage = &report.coverage;
    // Not `totals.executions`: how often a program is executed live can differ between two runs of one search.
    let counts = format!("{} | {} | {}", coverage.states, coverage.transitions, coverage.executions);
    let (Stop::Found(first), Some(failure)) = (&report.stop, &report.failure) else {
        return format!("{:?} | {counts}", report.stop);
    };
    let trace = &failure.trace;
    let first = execution(first.steps, first.deviations.iter().map(|it| (it.step, it.delays)));
    let minimised = execution(trace.steps, trace.schedule.iter().map(|it| (it.step, it.delays)));
    let violation = failure.violation.to_string();
    format!("Found | {counts} | {first} | {minimised} | {}", violation.split_whitespace().collect::<Vec<_>>().join(" "))
}

/// An execution, from the steps at which it spends delays and how many.
fn execution(steps: u64, schedule: impl Iterator<Item = (u32, u32)>) -> String {
    // FNV-1a, since std's hasher may change with the compiler.
    let (mut delays, mut hash) = (0, 0x811c_9dc5_u32);
    for (step, spent) in schedule {
        delays += spent;
        for byte in [step, spent].into_iter().flat_map(u32::to_le_bytes) {
            hash = (hash ^ u32::from(byte)).wrapping_mul(0x0100_0193);
        }
    }
    format!("{delays}/{steps}/{hash:08x}")
}
