//! The published algorithms against exact probabilities and brute force.

use super::{
    assert_fits,
    bodies::{Order, body},
    checker, graph,
    programs::program,
    reference::{Graph, Key},
    wire::{Ledger, Wiring},
};
use delay::{Algorithm, Cache, Checker, Report, Stop, task};
use delay_formats::settings::splits::Splits;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex,
        atomic::{AtomicU32, Ordering},
    },
};

fn alone(algorithm: Algorithm) -> Checker {
    checker().algorithm(algorithm).samples(1_200).search_from(&Splits::NONE)
}

/// The outcomes include the warm-up, the trial runs and repeated samples: too few to spoil a fit.
fn run(name: &str, checker: Checker) -> (BTreeMap<String, u64>, Report) {
    let ledger = Ledger::new(program(name).outcome, || true);
    let report = checker.check(|| body(name, Wiring::Channels, Order::Declared, &ledger));
    (ledger.close().outcomes, report)
}

/// Probabilities in proportion to `weights`, for the outcomes in alphabetical order.
fn shares(name: &str, weights: &[u32]) -> BTreeMap<String, f64> {
    let sum = f64::from(weights.iter().sum::<u32>());
    let graph = graph(name);
    let possible = graph.outcomes().into_iter().zip(weights).filter(|(_, weight)| **weight > 0);
    possible.map(|(outcome, weight)| (outcome.to_owned(), f64::from(*weight) / sum)).collect()
}

#[test]
fn samplers_draw_outcomes_with_the_known_probabilities() {
    let cases: [(_, _, &[u32]); 9] = [
        (Algorithm::Irs, "RELAY", &[1, 7, 8]),
        (Algorithm::Pos, "ORDER(3)", &[4, 2, 1, 1]),
        (Algorithm::Pos, "TRIANGLE", &[2, 1]),
        (Algorithm::Pos, "RELAY", &[1, 3, 4]),
        (Algorithm::Urw, "ORDER(3)", &[1; 4]),
        (Algorithm::Urw, "RELAY", &[1, 5, 3]),
        (Algorithm::Surw, "ORDER(3)", &[1; 4]),
        // Uniform over the two sends to one mailbox, where URW has 2 : 1.
        (Algorithm::Surw, "TRIANGLE", &[1, 1]),
        // Hardly any change point falls within so few steps, which leaves PCT with d = 1.
        (Algorithm::Pct5000, "RELAY", &[2, 1, 3]),
    ];
    for (algorithm, name, weights) in cases {
        assert_fits(&run(name, alone(algorithm)).0, &shares(name, weights), &format!("{algorithm:?}, {name}"));
    }
}

/// All sequences of `length` distinct numbers below `bound`.
fn arrangements(bound: usize, length: usize) -> Vec<Vec<usize>> {
    let longer = |start: &Vec<usize>| -> Vec<_> {
        (0..bound).filter(|next| !start.contains(next)).map(|next| [start, &[next][..]].concat()).collect()
    };
    (0..length).fold(vec![Vec::new()], |starts, _| starts.iter().flat_map(longer).collect())
}

/// Runs PCT with every order of priorities and every choice of change points.
fn exact_pct(graph: &Graph, depth: usize) -> BTreeMap<String, f64> {
    let processes = graph.nodes[0].steps.len();
    let (orders, changes) = (arrangements(processes, processes), arrangements(graph.lengths().1, depth - 1));
    let mut counts = BTreeMap::<String, f64>::new();
    for (order, changes) in orders.iter().flat_map(|order| changes.iter().map(move |changes| (order, changes))) {
        let mut priorities: Vec<usize> = order.iter().map(|rank| depth + rank).collect();
        let (mut node, mut step) = (&graph.nodes[0], 0);
        while let Some(next) = (0..processes).filter(|p| !node.steps[*p].is_empty()).max_by_key(|p| priorities[*p]) {
            priorities[next] = changes.iter().position(|at| *at == step).unwrap_or(priorities[next]);
            (node, step) = (&graph.nodes[node.steps[next][0].to], step + 1);
        }
        *counts.entry(node.outcome.clone()).or_default() += 1.0;
    }
    counts.into_iter().map(|(outcome, count)| (outcome, count / (orders.len() * changes.len()) as f64)).collect()
}

#[test]
fn pct_draws_as_its_enumeration_does() {
    assert_eq!(exact_pct(&graph("ORDER(3)"), 2), shares("ORDER(3)", &[8, 1, 1, 6]));
    assert_eq!(exact_pct(&graph("RELAY"), 2), shares("RELAY", &[1, 1, 2]));
    for name in ["ORDER(3)", "RELAY"] {
        assert_fits(&run(name, alone(Algorithm::Pct)).0, &exact_pct(&graph(name), 5), name);
    }
}

/// Makes `steps` steps in each of `tasks` tasks, one task after the other.
fn relay(tasks: u32, steps: u32, made: Arc<AtomicU32>) {
    task::spawn(async move {
        for _ in 0..steps {
            task::yield_now().await;
            made.fetch_add(1, Ordering::Relaxed);
        }
        if tasks > 1 {
            relay(tasks - 1, steps, made);
        }
    });
}

/// For each execution, how far the relay was when another task made its only step.
fn overtaken_at(checker: Checker, tasks: u32, steps: u32) -> Vec<u32> {
    let seen = Mutex::new(Vec::new());
    let report = checker.check(|| async {
        let made = Arc::default();
        relay(tasks, steps, Arc::clone(&made));
        task::yield_now().await;
        seen.lock().expect("nothing panics").push(made.load(Ordering::Relaxed));
    });
    report.assert_passed();
    seen.into_inner().expect("nothing panics")
}

#[test]
fn pctcp_treats_a_causal_chain_as_pct_treats_a_task() {
    let [pct, pctcp] = [Algorithm::Pct, Algorithm::Pctcp].map(|algorithm| alone(algorithm).samples(50));
    assert_eq!(overtaken_at(pctcp, 12, 1), overtaken_at(pct, 1, 12));
    assert_ne!(overtaken_at(pct, 12, 1), overtaken_at(pct, 1, 12));
}

#[test]
fn uniform_walks_count_the_steps_of_tasks_that_are_not_spawned_yet() {
    for algorithm in [Algorithm::Urw, Algorithm::Surw] {
        let mut counts = BTreeMap::new();
        for place in overtaken_at(alone(algorithm).samples(500), 4, 1) {
            *counts.entry(place).or_default() += 1;
        }
        assert_fits(&counts, &(0..5).map(|place| (place, 0.2)).collect(), algorithm.name());
    }
}

#[test]
fn irs_deepens_by_100_steps_after_103_samples() {
    let report = alone(Algorithm::Irs).samples(105).check(|| async { relay(1, 150, Arc::default()) });
    assert_eq!((report.coverage.truncated, report.coverage.executions), (103, 2));
    assert!(report.sentences().contains("103 executions cut at the depth bound"));
}

/// Adds the states that can be reached with `left` more preemptions.
fn reach(graph: &Graph, at: usize, last: Option<usize>, left: usize, states: &mut BTreeSet<usize>) {
    let node = &graph.nodes[at];
    states.insert(node.keys[Key::Content as usize]);
    for (process, steps) in node.steps.iter().enumerate() {
        let preempts = last.is_some_and(|last| last != process && !node.steps[last].is_empty());
        let Some(left) = left.checked_sub(preempts.into()) else { continue };
        for step in steps {
            reach(graph, step.to, Some(process), left, states);
        }
    }
}

#[test]
fn each_preemption_bound_has_the_states_of_a_search_without_a_cache() {
    for name in ["FANIN(2x2)", "TRIANGLE", "RELAY", "REGISTER", "2PCVOTE(2)"] {
        let (graph, report) = (graph(name), run(name, alone(Algorithm::Pb)).1);
        assert_eq!(
            (report.stop, report.coverage.states),
            (Stop::Exhausted, graph.states(Key::Content).0 as u64),
            "{name}"
        );
        for (bound, count) in report.coverage.states_per_bound.into_iter().enumerate() {
            let mut states = BTreeSet::new();
            reach(&graph, 0, None, bound, &mut states);
            assert_eq!(count, states.len() as u64, "{name}, bound {bound}");
        }
    }
    assert_eq!(run("FANIN(2x2)", alone(Algorithm::Pb).cache(Cache::Off)).1.coverage.executions, 84);
}
