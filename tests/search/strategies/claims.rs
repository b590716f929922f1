//! Whenever a result claims d delays up to virtual time T, brute force finds no failure with d delays before T.
//!
//! The programs have repeating timers, a timeout and a lease. Some fail, but only one lease after an unusual round, so a search that stops
//! too early or merges too much makes a false claim. The brute force has no cache, and runs every schedule from its start.

use delay::{
    Checker, Report, Time,
    sync::mpsc,
    task,
    time::{Duration, Instant, interval, timeout},
};
use delay_core::live::{Live, Options, Status};
use delay_explorers::{
    registry,
    search::{
        execution::driven::{Driven, Position},
        strategies::{Part, Parts},
    },
};
use delay_formats::{
    settings::splits::Splits,
    verdict::{Deviation, Violation},
};
use delay_harness::harness::Erased;

/// A generated program: two tasks send heartbeats, and a third holds a lease.
#[derive(Clone, Copy, Debug)]
struct Cluster {
    periods: [Duration; 2],
    timeout: Duration,
    lease: Duration,
    /// The lease is not renewed after this has happened in round `round`.
    trigger: Trigger,
    round: u32,
    is_ordered: bool,
    explorer: &'static str,
}

#[derive(Clone, Copy, Debug)]
enum Trigger {
    Never,
    /// No heartbeat came in time.
    Timeout,
    /// Two heartbeats in a row came from this sender.
    Twice(usize),
}

impl Cluster {
    fn generate(seed: u64) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        let period = Duration::from_millis(random.u64(1..=5) * 100);
        Self {
            periods: [period, period + period * random.u32(0..2) / 16],
            timeout: period * random.u32(3..6) / 2,
            lease: period * random.u32(1..5),
            trigger: [Trigger::Never, Trigger::Timeout, Trigger::Twice(0), Trigger::Twice(1)][random.usize(0..4)],
            round: random.u32(2..160),
            is_ordered: random.bool(),
            explorer: ["rtc", "rr"][random.usize(0..2)],
        }
    }

    async fn run(self) {
        let (sender, mut beats) = mpsc::unbounded_channel();
        for (id, period) in self.periods.into_iter().enumerate() {
            let sender = sender.clone();
            task::spawn(async move {
                let mut ticks = interval(period);
                while sender.send(id).is_ok() {
                    ticks.tick().await;
                }
            });
        }
        task::spawn(async move {
            let (mut last, mut expiry) = (None, None);
            for round in 0.. {
                let beat = timeout(self.timeout, beats.recv()).await.ok().flatten();
                let is_triggered = match self.trigger {
                    Trigger::Never => false,
                    Trigger::Timeout => beat.is_none(),
                    Trigger::Twice(id) => (last, beat) == (Some(id), Some(id)),
                };
                if is_triggered && round == self.round {
                    expiry = Some(Instant::now() + self.lease);
                }
                assert!(expiry.is_none_or(|expiry| Instant::now() < expiry), "the lease has run out");
                last = beat;
            }
        });
        task::yield_now().await;
    }

    /// Brute force can follow these bounds.
    fn checker(self) -> Checker {
        let checker = Checker::new().budget(Duration::from_hours(1)).explorer(self.explorer).max_steps(2_048);
        if self.is_ordered {
            checker.time(Time::Ordered).max_delays(2).max_states(12_000)
        } else {
            checker.max_delays(1).max_states(16_000)
        }
    }

    /// Whether a schedule with up to so many delays fails before this time, without splits or with those that the program needs.
    fn fails(self, delays: u32, before: u64) -> bool {
        let (make, explorer) = (move || self.run(), registry::by_name(self.explorer, 0).expect("it is built in"));
        let body = Erased(&make);
        let mut options =
            Options { time: if self.is_ordered { Time::Ordered } else { Time::Real }, ..Options::default() };
        loop {
            let mut live = Live::new(&body, options);
            let mut waiting = vec![Position::default()];
            while let Some(start) =
                waiting.pop().filter(|_| live.status() != Status::Violated || live.world().state.clock.now() >= before)
            {
                let mut driven = Driven::begin(&mut live, &explorer);
                driven.go_to(&start).expect("the program is deterministic");
                while let Some(first) = driven.first().filter(|_| driven.live.world().state.clock.now() < before) {
                    let most =
                        (driven.live.world().state.choice_count() - 1).min(delays - Deviation::sum(&start.deviations));
                    waiting.extend((1..=most).map(|delays| {
                        let deviations =
                            [&start.deviations[..], &[Deviation { step: driven.at.steps, delays }]].concat();
                        Position { deviations, steps: driven.at.steps + 1 }
                    }));
                    driven.step(first);
                }
            }
            let (lacks, is_in_time) = (live.totals().lacks, live.world().state.clock.now() < before);
            match live.violation() {
                Some(Violation::Premises(premises)) => options.premises = *premises,
                Some(_) if is_in_time => return true,
                _ if lacks == Splits::NONE => return false,
                _ => options.splits.extend(&lacks),
            }
        }
    }

    /// Checks every claim of a report. Returns the furthest that has a delay.
    fn check(self, report: &Report) -> u64 {
        let reach = |bound: delay_formats::coverage::Bounded| {
            let reach = bound.reach.expect("the program never ends");
            assert!(!self.fails(bound.delays, reach), "{self:?} fails within {bound:?}:\n{}", report.sentences());
            if bound.delays > 0 { reach } else { 0 }
        };
        report.coverage.bounds().map(reach).max().unwrap_or(0)
    }
}

/// Returns how many claims were checked of programs that have a bug.
fn claims_hold(seeds: std::ops::Range<u64>) -> usize {
    let (mut far_claims, mut claims_beside_bugs) = (0, 0);
    for cluster in seeds.clone().map(Cluster::generate) {
        let report = cluster.checker().check(|| cluster.run());
        far_claims += usize::from(cluster.check(&report) > cluster.timeout.max(cluster.lease).as_nanos() as u64);
        if report.is_failure() {
            // The single deviations find most of these bugs, and a failure has no claim that could be wrong.
            let others = [Part::Baseline, Part::Incidents];
            let parts = others.into_iter().fold(Parts::ALL, Parts::without);
            let alone = cluster.checker().parts(parts).check(|| cluster.run());
            claims_beside_bugs += usize::from(cluster.check(&alone) > 0);
        }
    }
    let programs = seeds.count();
    println!(
        "{programs} programs: {far_claims} claims past the longest deadline, {claims_beside_bugs} bugs beyond a claim"
    );
    assert!(2 * far_claims > programs);
    claims_beside_bugs
}

#[test]
fn no_schedule_within_a_claim_fails() {
    claims_hold(0..2);
}

#[test]
#[ignore = "weekly tier"]
fn no_schedule_within_the_claims_of_many_programs_fails() {
    assert!(claims_hold(2..46) > 0, "no claim could have been false");
}
