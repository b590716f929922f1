//! Scripted faults and random incidents, on the programs of `clusters.rs`, `links.rs` and `nodes.rs` in `tests/unchanged`.

use crate::support::{
    simulator::{Simulator, facts},
    unchanged::{SERVICE, explore},
};
use delay_driver::driver::budget::Budget;
use delay_sim::wire::{Draw, Fact, Reply, Sample, Schedule};
use std::time::Duration;

#[test]
fn the_controls_of_a_node_do_what_they_say() {
    explore("30", "clusters::scripted").ends_with(0).says(&["5 tests run: 5 passed"]);
}

#[test]
fn broken_links_are_those_of_linux() {
    SERVICE.cargo_test(&[], &["--lib", "--", "links::", "also_runs_plainly"]).ends_with(0);
    explore("1", "links:: --max-delays 0 --without risks").ends_with(0).says(&["no delay in 1 schedule"]);
}

#[test]
fn an_old_pin_that_the_present_network_passes_is_not_called_fixed() {
    let trace = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/traces/instant-heal.trace");
    SERVICE.delay(&["replay", trace]).ends_with(100).says(&["DIFFERS", "an earlier release has saved this trace"]);
    SERVICE.delay(&["pin", trace]).ends_with(0);
    explore("30", "waits_for_its_backoff --without risks").ends_with(0).says(&["1 pin passes"]).does_not_say("fixed");
}

#[test]
fn nodes_get_the_environment_that_their_test_states() {
    explore("100", "nodes::right also_runs_plainly --without risks").ends_with(0).says(&["10 passed"]);
    explore("1", "that_no_node_gets").says(&["`drift` applied nowhere", "`--server database`", "2 inconclusive"]);
    let findings = explore("200", "nodes::wrong --without slow-tasks,cancellation").ends_with(100).stderr;
    for text in [
        "a lost write of the test",
        "a network that reports EHOSTUNREACH",
        "a disk latency of up to 1 ms",
        "the store does not open",
        "invariant one leader does not hold after leads/b = true",
        "the second round strikes",
        "2 with a risk, 4 failed",
    ] {
        assert!(findings.contains(text), "no `{text}` in:\n{findings}");
    }
}

#[test]
fn random_incidents_have_each_kind_of_outage() {
    explore("5000", "clusters::risky --deny outages").ends_with(100).says(&[
        "only the client reaches the node",
        "the node stays down",
        "an old datagram returns",
        "the partition goes on",
        "the node stands still",
        "silent_power_cut",
        "closes no connection",
        "6 failed",
    ]);
}

#[test]
fn an_outage_is_a_risk_until_the_test_states_its_limits() {
    explore("100", "clusters::risky::downtime").ends_with(0).says(&[
        "RISK",
        " among ",
        " schedules)",
        "FINDING",
        "risk `outages`",
        "fail the test, call `limit_outages(Duration::from_millis(",
    ]);
    explore("30", "clusters::risky::downtime --without outages").ends_with(0).says(&["1 passed"]);
    explore("500", "clusters::limited::overtaking").ends_with(100).says(&["overtakes another"]).does_not_say("risk `");
    explore("60", "outlasts_the_limit keepalive_notices").ends_with(0).says(&["2 passed"]);
}

#[test]
fn cores_do_not_change_a_finding() {
    let [one, three] = [1, 3].map(|jobs| {
        let outcome = explore("500", &format!("clusters::limited::overtaking --jobs {jobs}")).ends_with(100);
        outcome.stderr.lines().rfind(|line| line.contains("random incident")).unwrap().to_owned()
    });
    assert_eq!(one, three);
}

#[test]
fn shards_divide_the_random_incidents() {
    explore("10", "keepalive_notices --shard 2/2 -v").ends_with(0).says(&[" 5 random incidents"]);
}

#[test]
fn faults_that_apply_nowhere_are_named() {
    explore("10", "partition_on_loopback").says(&["OPEN", "`partition` applied nowhere", "on a `Node`"]);
    explore("30", "keepalive_notices --faults duplicate=1").says(&["PASS", "but `duplicate` applied nowhere"]);
}

#[test]
fn a_child_of_the_set_up_keeps_the_incidents_and_an_ignored_flag_is_named() {
    let outcome = explore("30", "has_ended_its_child --faults drop=2").ends_with(0);
    outcome.says(&["PASS", "30 incidents", "`drop=2` was ignored", "child processes ran for real"]);
}

#[test]
fn the_count_of_faults_is_what_the_program_has_seen() {
    // The program writes to this file, which is disposable so that every schedule's entry stays. So none of its executions may run ahead on the second core.
    SERVICE.write("../losses", "");
    let mut command = SERVICE.command(&["test", "counts_its_losses", "--samples", "20", "--jobs", "2", "-v"]);
    command.arg("--without=slow-tasks,cancellation,yields");
    command.env("LOSSES", SERVICE.path("../losses"));
    let outcome = SERVICE.outcome(command);
    let mut losses: Vec<u32> = SERVICE.read("../losses").chars().filter_map(|it| it.to_digit(10)).collect();
    assert_eq!(losses.iter().max(), Some(&2));
    // After the default schedule, the measurement and the incidents, the first deviation runs twice to check determinism.
    losses.remove(23);
    let lost: u32 = losses.iter().sum();
    outcome.says(&[&format!("{lost} faults ({lost} drop)"), "20 random incidents"]);
}

#[test]
fn the_incident_that_a_sample_reports_repeats_the_sample() {
    let mut simulator = Simulator::start_matching(&SERVICE, "clients_reach_both_groups");
    let mut run = |incident: &str, seed, draw| {
        let settings = format!("tokio prr as-written crash=2 drop=1 pause=1 partial-partition=1 incident={incident}");
        let schedule = Schedule { draw, ..Schedule::new(settings.parse().unwrap(), seed, Vec::new()) };
        let mut replies = simulator.run(&schedule, Budget::default().limits(Duration::MAX));
        let facts = facts(&replies);
        replies.retain(|it| matches!(it, Reply::Totals(_)));
        (facts.value(Fact::Scale), facts.value(Fact::Incident).unwrap(), replies)
    };
    let scale = run("", 0, Some(Draw::Measure)).0.unwrap();
    for seed in 0..60 {
        // The smaller limits on steps cut outages short.
        let sample = Sample {
            scale,
            steps: 2_000 + 100 * seed,
            most_faults: 9,
            has_environment: true,
            is_long: false,
            branch: 0,
        };
        let drawn = run("", seed.into(), Some(Draw::Sample(sample)));
        assert_eq!(run(&drawn.1.to_string(), seed.into(), None), drawn);
    }
}
