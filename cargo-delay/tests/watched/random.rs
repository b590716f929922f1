//! Random programs on std's locks and atomics. The outcomes that a search comes to are those of all interleavings of an interpreter.
//!
//! `WATCHED_PROGRAMS=FROM..TO` names the seeds.

use delay::{Checker, Execution, prelude::*};
use std::{
    collections::BTreeSet,
    sync::{
        Arc, Mutex,
        atomic::{AtomicU8, Ordering::SeqCst},
        mpsc,
    },
};

/// On one of two atomics, or of two locked numbers.
#[derive(Clone, Copy, Debug)]
enum Op {
    Load(usize),
    Store(usize, u8),
    Add(usize),
    Exchange(usize, u8, u8),
    Locked(usize, u8),
}

/// What each task has seen.
type Outcome = Vec<Vec<u8>>;

fn program(seed: u64) -> Vec<Vec<Op>> {
    let mut state = seed.wrapping_mul(0x9E37_79B9_7F4A_7C15) | 1;
    let mut below = move |count: u8| {
        state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (state >> 40) as u8 % count
    };
    let lengths = [&[2, 2][..], &[3, 2], &[2, 1, 1]][usize::from(below(3))];
    let mut op = || match (below(6), usize::from(below(2))) {
        (0 | 1, at) => Op::Load(at),
        (2, at) => Op::Store(at, 1 + below(2)),
        (3, at) => Op::Add(at),
        (4, at) => Op::Exchange(at, below(2), 2),
        (_, at) => Op::Locked(at, 1 + below(3)),
    };
    lengths.iter().map(|length| (0..*length).map(|_| op()).collect()).collect()
}

fn interpret(program: &[Vec<Op>], memory: [u8; 4], seen: &Outcome, outcomes: &mut BTreeSet<Outcome>) {
    let mut is_over = true;
    for (task, op) in program.iter().enumerate().filter_map(|(task, ops)| Some((task, *ops.get(seen[task].len())?))) {
        let (mut memory, mut seen) = (memory, seen.clone());
        let (at, new) = match op {
            Op::Load(at) => (at, memory[at]),
            Op::Store(at, value) => (at, value),
            Op::Add(at) => (at, memory[at] + 1),
            Op::Exchange(at, old, new) => (at, if memory[at] == old { new } else { memory[at] }),
            Op::Locked(at, value) => (2 + at, value),
        };
        let old = std::mem::replace(&mut memory[at], new);
        seen[task].push(if matches!(op, Op::Store(..)) { 0 } else { old });
        interpret(program, memory, &seen, outcomes);
        is_over = false;
    }
    outcomes.extend(is_over.then(|| seen.clone()));
}

async fn run(program: Vec<Vec<Op>>) -> Outcome {
    let memory = Arc::new(([0; 2].map(AtomicU8::new), [0; 2].map(Mutex::new)));
    let spawn = |ops: Vec<Op>| {
        let memory = Arc::clone(&memory);
        let perform = move |op| match op {
            Op::Load(at) => memory.0[at].load(SeqCst),
            Op::Store(at, value) => (memory.0[at].store(value, SeqCst), 0).1,
            Op::Add(at) => memory.0[at].fetch_add(1, SeqCst),
            Op::Exchange(at, old, new) => {
                memory.0[at].compare_exchange(old, new, SeqCst, SeqCst).unwrap_or_else(|found| found)
            }
            Op::Locked(at, value) => std::mem::replace(&mut *memory.1[at].lock().unwrap(), value),
        };
        task::spawn(async move { ops.into_iter().map(perform).collect::<Vec<u8>>() })
    };
    let mut seen = Vec::new();
    for task in program.into_iter().map(spawn).collect::<Vec<_>>() {
        seen.push(task.await.unwrap());
    }
    seen
}

/// Run by `cargo delay`'s own build of this file, in which any test is watched.
#[test]
fn outcomes_are_those_of_all_interleavings() {
    let seeds = std::env::var("WATCHED_PROGRAMS").unwrap_or_else(|_| "0..40".to_owned());
    let (from, to) = seeds.split_once("..").expect("FROM..TO");
    for seed in from.parse().unwrap()..to.parse().unwrap() {
        let (program, mut expected) = (program(seed), BTreeSet::new());
        interpret(&program, [0; 4], &vec![Vec::new(); program.len()], &mut expected);
        let (tell, told) = mpsc::channel();
        let report = Checker::new()
            .budget(std::time::Duration::from_hours(1))
            .execution(Execution::Live)
            .check(|| async { tell.send(run(program.clone()).await).unwrap() });
        assert!(report.is_complete(), "seed {seed}: {}", report.sentences());
        assert_eq!(told.try_iter().collect::<BTreeSet<_>>(), expected, "seed {seed}: {program:?}");
    }
}
