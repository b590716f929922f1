//! Throughput of partial-order reduction: complete executions per second, each of another class, until all are executed.
//!
//! The programs are those of the performance notes: two-phase commit, with and without votes that are chosen, and a fan-in.

use criterion::{BenchmarkId, Criterion, Throughput, criterion_group, criterion_main};
use delay::{Checker, Reduction, Report};
use programs::{fan_in, two_phase};
use std::time::Duration;

#[path = "programs/reduction.rs"]
mod programs;

fn exhaust<F: Future<Output = ()>>(body: impl Fn() -> F + Send + Sync) -> Report {
    let report = Checker::new().reduction(Reduction::Dpor).budget(Duration::from_mins(10)).check(body);
    assert!(report.is_complete(), "{}", report.sentences());
    report
}

type Exhaust = fn() -> Report;

fn reduction(criterion: &mut Criterion) {
    let mut group = criterion.benchmark_group("reduction");
    let programs: [(&str, u64, Exhaust); 5] = [
        ("two-phase commit, 3", 6, || exhaust(|| two_phase(3, false))),
        ("two-phase commit, 6", 720, || exhaust(|| two_phase(6, false))),
        ("two-phase commit with votes, 6", 46_080, || exhaust(|| two_phase(6, true))),
        ("fan-in 3x3", 1_680, || exhaust(|| fan_in(3, 3))),
        ("fan-in 4x3", 369_600, || exhaust(|| fan_in(4, 3))),
    ];
    for (name, executions, run) in programs {
        assert_eq!(run().coverage.executions, executions, "{name}");
        group.throughput(Throughput::Elements(executions));
        group.bench_function(BenchmarkId::new("all", name), |bencher| bencher.iter(run));
    }
    group.finish();
}

criterion_group!(benches, reduction);
criterion_main!(benches);
