//! Whenever a result claims "any one fault" up to virtual time T, brute force finds no failure after a fault before T.
//!
//! In each program three nodes send heartbeats, and one holds a lease on another. Some programs fail if the lease runs out after one
//! particular heartbeat, so the fault has to come in one short window. The brute force skips nothing, and runs every fault at every step.

use delay::{
    BeyondBound, Checker, Faults, Mode, Report, Stop,
    net::{Delivery, Network},
    node::Node,
    select,
    time::{Duration, Instant, interval, sleep_until},
};
use delay_core::live::{Live, Options};
use delay_explorers::{
    registry,
    search::{
        execution::driven::Driven,
        strategies::{Part, Parts},
    },
};
use delay_formats::{
    coverage::Coverage,
    settings::{Clocks, fault::Kind},
    verdict::Violation,
};
use delay_harness::harness::Erased;
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
};

const NAMES: [&str; 3] = ["a", "b", "c"];

/// The heartbeats that each execution has delivered: the receiver, the sender and the round.
type Logs = Arc<Mutex<Vec<Vec<(usize, usize, u32)>>>>;

#[derive(Clone, Copy, Debug)]
struct Cluster {
    periods: [Duration; 3],
    /// To how many of the following nodes each node sends.
    peers: usize,
    lease: Duration,
    /// Node `b` fails if this heartbeat of `a` is the last one for a whole lease.
    fatal_round: Option<u32>,
    faults: Faults,
    explorer: &'static str,
}

impl Cluster {
    fn generate(seed: u64) -> Self {
        let mut random = fastrand::Rng::with_seed(seed);
        let none = Faults::NONE;
        let faults = [none.partition(1), none.crash(1), none.partial_partition(1).drop(1), none.crash(1).partition(1)];
        let periods = [(); 3].map(|()| Duration::from_millis(random.u64(2..=5) * 100));
        Self {
            periods,
            peers: random.usize(1..=2),
            lease: periods[0] * random.u32(3..8),
            fatal_round: (random.u32(0..4) > 0).then(|| random.u32(2..50)),
            faults: faults[seed as usize % faults.len()],
            explorer: ["rtc", "rr", "prr"][random.usize(0..3)],
        }
    }

    async fn node(self, id: usize, net: Network<(usize, u32)>, logs: Logs) {
        let (mut me, mut ticks, mut round, mut expiry) = (net.endpoint(NAMES[id]), interval(self.periods[id]), 0, None);
        loop {
            select! {
                mail = me.recv() => {
                    let (from, round) = mail.message;
                    logs.lock().expect("nobody panics with it").last_mut().expect("it has begun").push((id, from, round));
                    if (id, from) == (1, 0) {
                        expiry = (Some(round) == self.fatal_round).then(|| Instant::now() + self.lease);
                    }
                }
                _ = ticks.tick() => {
                    round += 1;
                    for peer in 1..=self.peers {
                        _ = me.send(net.address(NAMES[(id + peer) % 3]), (id, round)).await;
                    }
                }
                () = sleep_until(expiry.unwrap_or_else(Instant::now)), if expiry.is_some() => panic!("the lease has run out"),
            }
        }
    }

    async fn run(self, logs: Logs) {
        logs.lock().expect("nobody panics with it").push(Vec::new());
        let net = Network::new(Delivery::PerSender);
        for (id, name) in NAMES.into_iter().enumerate() {
            let (net, logs) = (net.clone(), logs.clone());
            Node::start(name, move || self.node(id, net.clone(), logs.clone()));
        }
        delay::task::yield_now().await;
    }

    fn checker(self) -> Checker {
        Checker::new().budget(Duration::from_hours(1)).explorer(self.explorer).faults(self.faults).mode(Mode::Ses)
    }

    /// The sweep, beside a small exhaustive search whose limit ends the test.
    fn sweeper(self) -> Checker {
        let others = [Part::Baseline, Part::Incidents, Part::Bounded];
        self.checker().max_states(100).parts(others.into_iter().fold(Parts::ALL, Parts::without))
    }

    /// Runs each fault at each step before a time, and then the default order for a lease or up to a horizon. Returns whether one fails.
    /// A partition runs a second time, in which it heals as soon as all tasks wait.
    fn brute_force(self, before: u64, horizon: Option<u64>, logs: &Logs) -> bool {
        let (make, explorer) =
            (|| self.run(logs.clone()), registry::by_name(self.explorer, 0).expect("it is built in"));
        let body = Erased(&make);
        let mut options =
            Options { faults: self.faults, clocks: Clocks { horizon, ..Clocks::default() }, ..Options::default() };
        options.premises.reads_clock = true;
        let mut live = Live::new(&body, options);
        let now = |driven: &Driven<'_, '_>| driven.live.world().state.clock.now();
        let (mut driven, mut faults) = (Driven::begin(&mut live, &explorer), Vec::new());
        while let Some(first) = driven.first().filter(|_| now(&driven) < before) {
            for choice in driven.choices() {
                let Some(fault) = driven.live.world().fairness().fault_of(choice) else { continue };
                let can_heal = matches!(fault.kind, Kind::Partition | Kind::PartialPartition);
                faults.push((driven.at.clone(), choice, false));
                faults.extend(can_heal.then(|| (driven.at.clone(), choice, true)));
            }
            driven.step(first);
        }
        faults.into_iter().any(|(position, fault, is_short)| {
            driven.restart(&explorer);
            driven.go_to(&position).and_then(|()| driven.step(fault)).expect("the program is deterministic");
            if is_short {
                while let Some(first) = driven.first().filter(|_| driven.live.world().state.enabled() > 0) {
                    driven.step(first);
                }
                driven.recover();
            }
            let end = horizon.map_or(now(&driven) + self.lease.as_nanos() as u64, |_| u64::MAX);
            while let Some(first) = driven.first().filter(|_| now(&driven) <= end) {
                driven.step(first);
            }
            assert!(!matches!(driven.live.violation(), Some(Violation::Premises(_))), "{:?}", driven.live.violation());
            driven.live.violation().is_some()
        })
    }
}

fn reach(report: &Report) -> Option<u64> {
    report.coverage.totals.one_fault.unwrap_or_else(|| panic!("no claim in: {}", report.sentences())).before
}

/// Returns how many claims were checked of programs that have a bug, and how many bugs the sweep has found.
fn claims_hold(seeds: std::ops::Range<u64>) -> (usize, usize) {
    let (mut claims_beside_bugs, mut found) = (0, 0);
    for cluster in seeds.map(Cluster::generate) {
        let report = cluster.sweeper().check(|| cluster.run(Logs::default()));
        if report.is_failure() {
            assert!(cluster.fatal_round.is_some(), "{cluster:?}: {}", report.sentences());
            found += 1;
            continue;
        }
        let before = reach(&report).expect("the program never ends");
        assert!(before > cluster.lease.as_nanos() as u64 / 2, "{cluster:?}: {}", report.sentences());
        assert!(!cluster.brute_force(before, None, &Logs::default()), "{cluster:?}: {}", report.sentences());
        claims_beside_bugs += usize::from(cluster.fatal_round.is_some());
    }
    (claims_beside_bugs, found)
}

#[test]
fn no_fault_within_a_claim_leads_to_a_failure() {
    claims_hold(0..4);
}

#[test]
#[ignore = "weekly tier"]
fn no_fault_within_the_claims_of_many_programs_leads_to_a_failure() {
    let (claims_beside_bugs, found) = claims_hold(4..44);
    assert!(claims_beside_bugs > 0 && found > 0, "{claims_beside_bugs} claims beside a bug, {found} bugs found");
}

#[test]
fn skipping_equal_states_loses_no_outcome() {
    let (horizon, mut schedules) = (Duration::from_secs(2), (0, 0));
    for seed in 0..16 {
        let cluster = Cluster { fatal_round: None, ..Cluster::generate(seed) };
        let (swept, all) = (Logs::default(), Logs::default());
        let checker = cluster.checker().horizon(horizon).parts(Parts::only(Part::Faults));
        let report = checker.check(|| cluster.run(swept.clone()));
        assert_eq!(reach(&report), None, "{cluster:?}: {}", report.sentences());
        assert!(!cluster.brute_force(u64::MAX, Some(horizon.as_nanos() as u64), &all));
        schedules.0 += report.coverage.totals.one_fault.map_or(0, |reach| reach.schedules);
        schedules.1 += all.lock().unwrap().len() as u64;
        // Which messages arrive depends on the fault alone, but their order also depends on the explorer's state.
        let outcomes = |logs: Logs| logs.lock().unwrap().drain(..).map(BTreeSet::from_iter).collect::<BTreeSet<_>>();
        let [swept, all] = [swept, all].map(outcomes);
        assert_eq!(all.difference(&swept).next(), None, "{cluster:?}");
    }
    assert!(schedules.0 < schedules.1, "the sweep and the brute force ran {schedules:?} schedules");
}

#[test]
fn a_bound_on_delays_does_not_count_the_timers_that_a_fault_passes_over() {
    let cluster = Cluster { fatal_round: Some(9), faults: Faults::NONE.partition(1), ..Cluster::generate(0) };
    let check = |cluster: Cluster| {
        let checker = cluster.checker().max_delays(1).beyond_bound(BeyondBound::Off);
        checker.parts(Parts::only(Part::Faults)).max_steps(1_024).check(|| cluster.run(Logs::default()))
    };
    // The first partition cuts off `a`.
    let report = check(cluster);
    assert!(report.is_failure(), "{}", report.sentences());
    let sentences = check(Cluster { fatal_round: None, ..cluster }).sentences();
    assert!(
        sentences.contains("no failure found with any one fault that costs up to 1 delay in the first"),
        "{sentences}"
    );
}

/// Merges shards from the numbers in their saved reports.
fn merge(shards: &[Report]) -> (Coverage, Stop) {
    let saved = |report: &Report| {
        let saved = serde_json::to_string(&report.coverage).expect("it is valid JSON");
        (serde_json::from_str(&saved).expect("it is a coverage"), report.stop.clone())
    };
    Coverage::together(&shards.iter().map(saved).collect::<Vec<_>>()).expect("there are shards")
}

#[test]
fn shards_divide_the_sweep_and_lose_no_outcome() {
    check_divided_sweeps(0..1);
}

#[test]
#[ignore = "weekly tier"]
fn shards_lose_no_outcome_of_the_other_kinds_of_fault() {
    check_divided_sweeps(1..4);
}

fn check_divided_sweeps(seeds: std::ops::Range<u64>) {
    for seed in seeds {
        let cluster = Cluster { fatal_round: None, ..Cluster::generate(seed) };
        let checker = cluster.sweeper();
        let (all_logs, shard_logs) = (Logs::default(), Logs::default());
        let whole = checker.check(|| cluster.run(Logs::default()));
        let shards = [1, 2].map(|number| checker.shard(number, 2).check(|| cluster.run(shard_logs.clone())));
        let per_second =
            |report: &Report| report.coverage.probed * 1_000_000_000 / reach(report).expect("the program never ends");
        assert!(shards.iter().all(|shard| per_second(shard) < per_second(&whole)), "{cluster:?}");
        // Trials end at different times, so only the heartbeats of the first two seconds are compared.
        let (end, nanos) = (Duration::from_secs(2), 2_000_000_000);
        assert!(shards.iter().all(|shard| reach(shard) >= Some(nanos)), "{cluster:?}");
        assert!(!cluster.brute_force(nanos, Some(nanos), &all_logs));
        let is_early = |(_, from, round): &(usize, usize, u32)| cluster.periods[*from] * (round - 1) < end;
        let early = |log: Vec<_>| log.into_iter().filter(is_early).collect::<BTreeSet<_>>();
        let [all, divided] = [all_logs, shard_logs]
            .map(|logs| logs.lock().expect("no holder has panicked").drain(..).map(early).collect::<BTreeSet<_>>());
        assert_eq!(all.difference(&divided).next(), None, "{cluster:?}");
    }
}

#[test]
#[ignore = "weekly tier"]
fn no_fault_within_the_merged_claim_of_shards_leads_to_a_failure() {
    let (mut found, mut claims) = (0, 0);
    for (seed, round) in [(0, 2), (1, 3), (2, 4), (3, 5), (0, 12), (1, 200)] {
        let cluster = Cluster { fatal_round: Some(round), ..Cluster::generate(seed) };
        let checker = cluster.sweeper();
        let check = |checker: Checker| checker.check(|| cluster.run(Logs::default()));
        let shards = [1, 2].map(|number| check(checker.shard(number, 2)));
        if shards.iter().any(Report::is_failure) {
            found += 1;
            continue;
        }
        assert!(!check(checker).is_failure(), "{cluster:?}");
        let before = merge(&shards).0.totals.one_fault.and_then(|reach| reach.before).expect("there is a claim");
        assert!(!cluster.brute_force(before, None, &Logs::default()), "{cluster:?}");
        claims += 1;
    }
    assert!(found > 0 && claims > 0, "{found} bugs found, {claims} claims");
}

#[test]
fn the_shards_of_an_endless_program_pass_together_and_reach_further() {
    let cluster = Cluster { fatal_round: None, ..Cluster::generate(0) };
    let checker = cluster.checker().max_states(100);
    let check = |checker: Checker, is_met: bool| {
        checker.check(|| async {
            delay::sometimes!(is_met, "only one shard gets here");
            cluster.run(Logs::default()).await;
        })
    };
    let shards = [1, 2].map(|number| check(checker.shard(number, 2), number == 1));
    for shard in &shards {
        let text = shard.summary() + &shard.sentences();
        assert_eq!(shard.coverage.doubt(&shard.stop), None, "{text}");
        assert!(text.contains("with this shard's share of the single faults in the first"), "{text}");
        assert!(text.contains("of 2 has its own samples") && !text.contains("any one fault"), "{text}");
    }
    let (all, stop) = merge(&shards);
    let text = all.sentences(&stop);
    assert_eq!(all.doubt(&stop), None, "{text}");
    assert!(text.contains("any one fault in the first") && text.contains("single faults of 2 shards"), "{text}");
    assert_eq!(all.probed, shards[0].coverage.probed + shards[1].coverage.probed);
    assert!(all.totals.one_fault.and_then(|reach| reach.before) > reach(&check(checker, true)), "{text}");
}

#[test]
fn each_shard_draws_its_own_samples() {
    let cluster = Cluster { fatal_round: None, ..Cluster::generate(0) };
    let samples = |number| {
        let (logs, parts) = (Logs::default(), Parts::ALL.without(Part::Faults).without(Part::Baseline));
        let checker = Checker::new().budget(Duration::from_hours(1)).faults(cluster.faults).max_states(100);
        assert!(!checker.parts(parts).shard(number, 2).check(|| cluster.run(logs.clone())).is_failure());
        std::mem::take(&mut *logs.lock().unwrap())
    };
    let second = samples(2);
    assert!(second != samples(1) && second == samples(2));
}

/// A node counts heartbeats, and checks at each tick of a much slower interval that some have arrived. Nobody reads the clock.
async fn audited_heartbeats() {
    let net = Network::new(Delivery::PerSender);
    let (sender, auditor) = (net.clone(), net);
    Node::start("a", move || {
        let net = sender.clone();
        async move {
            let (me, mut ticks) = (net.endpoint("a"), interval(Duration::from_millis(100)));
            loop {
                ticks.tick().await;
                _ = me.send(net.address("b"), ()).await;
            }
        }
    });
    Node::start("b", move || {
        let mut me = auditor.endpoint("b");
        async move {
            let (mut audits, mut counts) = (interval(Duration::from_millis(1_050)), vec![0]);
            loop {
                select! {
                    _ = me.recv() => *counts.last_mut().expect("there is a period") += 1,
                    _ = audits.tick() => {
                        assert!(!matches!(counts[..], [.., 10 | 11, 10 | 11, 0]), "a healthy peer has gone silent");
                        counts.push(0);
                    }
                }
            }
        }
    });
    delay::task::yield_now().await;
}

#[test]
fn a_slow_interval_ticks_beside_a_busy_branch_although_nobody_reads_the_clock() {
    let checker = Checker::new().budget(Duration::from_hours(1)).mode(Mode::Ses).horizon(Duration::from_secs(6));
    let report = checker.faults(Faults::NONE.partition(1)).parts(Parts::only(Part::Faults)).check(audited_heartbeats);
    assert!(report.is_failure(), "{}", report.sentences());
}
