//! Throughput of live execution: complete executions and steps per second, sampled with recording of decisions on.
//!
//! A step is one granted op. The programs are those of the performance notes: a fan-in of 4 producers with 25 messages
//! each, a ring of 8 tasks with 100 laps, and two-phase commit of a client, a coordinator and 3 participants. Each is sampled at
//! random and as the mode `ss` does it; how it compares with other testers is for `benches/peers/model-checkers`.

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use delay::{Checker, Mode, Report};
use programs::{fan_in, ring, two_phase_commit};

#[path = "programs/live.rs"]
mod programs;

fn sample<F: Future<Output = ()>>(mode: Mode, samples: u64, body: impl Fn() -> F + Send + Sync) -> Report {
    let report = Checker::new().mode(mode).max_delays(2).samples(samples).check(body);
    report.assert_passed();
    report
}

type Sampler = fn(Mode, u64) -> Report;

fn live(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("live");
    let steps = |report: &Report| report.coverage.totals.steps;
    let programs: [(&str, Sampler); 3] = [
        ("fan-in 4x25", |mode, samples| sample(mode, samples, fan_in)),
        ("ring 8x100", |mode, samples| sample(mode, samples, ring)),
        ("two-phase commit", |mode, samples| sample(mode, samples, two_phase_commit)),
    ];
    for (name, run) in programs {
        for (word, mode, samples) in [("random", Mode::Random, 2_000), ("ss", Mode::Ss, 400)] {
            group.throughput(Throughput::Elements(steps(&run(mode, samples))));
            group.bench_function(BenchmarkId::new(word, name), |bencher| bencher.iter(|| run(mode, samples)));
        }
    }
    group.finish();
}

criterion_group!(benches, live);
criterion_main!(benches);
