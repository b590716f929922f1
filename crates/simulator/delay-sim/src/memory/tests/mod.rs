//! Runs small programs on the memory model under every order and every stale read, and compares their outcomes with the standard.

mod axioms;
mod litmus;

use super::{
    model::{Atomic, Model, Operation},
    quarantine::Quarantine,
    shadow::Access,
};
use crate::wire::mix;
use std::{
    collections::BTreeSet,
    sync::atomic::Ordering::{self, AcqRel, Acquire, Relaxed, Release, SeqCst},
};

/// How many atomic words a program has.
const WORDS: usize = 2;

/// The one plain variable of a program.
const PLAIN: std::ops::Range<usize> = 64..72;

/// An instruction of a thread. The first field of an atomic operation is the index of its word. All words start at 0.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Op {
    Load(usize, Ordering),
    Store(usize, u8, Ordering),
    Swap(usize, u8, Ordering),
    Increment(usize, Ordering),
    /// The expected and the new value, and the orderings on success and on failure.
    Exchange(usize, [u8; 2], [Ordering; 2]),
    Fence(Ordering),
    Plain(Access),
    /// The thread ends here unless its last read has returned this value.
    OnlyIf(u8),
}

/// What a run of a program comes to.
#[derive(Clone, Default, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Outcome {
    /// The values that each thread has read.
    reads: Vec<Vec<u8>>,
    memory: [u8; WORDS],
    has_race: bool,
}

#[derive(Clone)]
struct Run {
    model: Model,
    /// The index of the next instruction of each thread.
    positions: Vec<usize>,
    outcome: Outcome,
}

impl Run {
    fn atomic(&self, word: usize) -> Atomic {
        Atomic { address: 8 + 8 * word, bytes: 1, newest: self.outcome.memory[word].into() }
    }

    /// The run after an atomic `operation` of `thread`.
    fn after(&self, thread: usize, word: usize, operation: Operation, ordering: Ordering) -> Self {
        let (mut next, atomic) = (self.clone(), self.atomic(word));
        let read = match operation {
            Operation::Load { age } => Some(next.model.word(atomic).0.stores[age].value),
            Operation::Update(_) => Some(atomic.newest),
            Operation::Store(_) => None,
        };
        next.outcome.reads[thread].extend(read.map(|value| value as u8));
        assert_eq!(next.model.operate(atomic, operation, ordering), None, "atomics never race with each other");
        if let Operation::Store(value) | Operation::Update(value) = operation {
            next.outcome.memory[word] = value as u8;
        }
        next
    }

    /// The runs after a load, one for each store that it may read. A failing compare-and-swap cannot read the value that it `expects`.
    fn after_load(&mut self, thread: usize, word: usize, ordering: Ordering, expects: Option<u8>) -> Vec<Self> {
        let (stores, threads) = self.model.word(self.atomic(word));
        let mut ages = [vec![0], stores.stale_ages(threads, ordering)].concat();
        ages.retain(|age| Some(stores.stores[*age].value) != expects.map(u128::from));
        ages.into_iter().map(|age| self.after(thread, word, Operation::Load { age }, ordering)).collect()
    }

    /// All runs in which `thread` has executed `op` next.
    fn successors(mut self, thread: usize, op: Op) -> Vec<Self> {
        self.model.threads.switch_to(thread);
        self.positions[thread] += 1;
        let update =
            |run: &Self, word, value: u8, ordering| run.after(thread, word, Operation::Update(value.into()), ordering);
        match op {
            Op::Load(word, ordering) => return self.after_load(thread, word, ordering, None),
            Op::Store(word, value, ordering) => {
                self = self.after(thread, word, Operation::Store(value.into()), ordering);
            }
            Op::Swap(word, value, ordering) => self = update(&self, word, value, ordering),
            Op::Increment(word, ordering) => self = update(&self, word, self.outcome.memory[word] + 1, ordering),
            Op::Exchange(word, [old, new], [success, failure]) => {
                let mut runs = self.after_load(thread, word, failure, Some(old));
                runs.extend((self.outcome.memory[word] == old).then(|| update(&self, word, new, success)));
                return runs;
            }
            Op::Fence(ordering) => self.model.threads.fence(ordering),
            Op::Plain(access) => self.outcome.has_race |= self.model.access(PLAIN, access).is_some(),
            Op::OnlyIf(value) if self.outcome.reads[thread].last() != Some(&value) => {
                self.positions[thread] = usize::MAX;
            }
            Op::OnlyIf(_) => {}
        }
        vec![self]
    }
}

/// The outcomes of all runs of a `program`, which has a list of instructions for each thread.
fn outcomes(program: &[&[Op]]) -> BTreeSet<Outcome> {
    let outcome = Outcome { reads: vec![Vec::new(); program.len()], ..Outcome::default() };
    let mut open = vec![Run { model: Model::default(), positions: vec![0; program.len()], outcome }];
    let mut outcomes = BTreeSet::new();
    while let Some(run) = open.pop() {
        let before = open.len();
        for (thread, ops) in program.iter().enumerate() {
            open.extend(ops.get(run.positions[thread]).into_iter().flat_map(|op| run.clone().successors(thread, *op)));
        }
        outcomes.extend((open.len() == before).then_some(run.outcome));
    }
    outcomes
}

/// Two or three threads with up to six instructions in all. Each write has a value of its own.
///
/// Uniformly random programs seldom have a forbidden outcome. So most orderings are strong, and a thread mostly changes words at each step.
fn random_program(seed: u64) -> Vec<Vec<Op>> {
    let lengths: &[usize] = [&[2, 2][..], &[2, 3], &[3, 3], &[2, 1, 2]][seed as usize % 4];
    let op = |thread: usize, index: usize| {
        let draw = |salt, limit: usize| mix(mix(seed, (3 * thread + index) as u64), salt) as usize % limit;
        let pick = |salt, weaker: &[Ordering]| *weaker.get(draw(salt, 3 * weaker.len())).unwrap_or(&SeqCst);
        let word = (index + usize::from(thread > 0) + usize::from(draw(0, 6) == 0)) % WORDS;
        let (value, load, update) =
            ((3 * thread + index + 1) as u8, pick(1, &[Relaxed, Acquire]), pick(2, &[Relaxed, Acquire, Release]));
        match draw(3, 12) {
            0..=2 => Op::Load(word, load),
            3..=5 => Op::Store(word, value, pick(4, &[Relaxed, Release])),
            6 => Op::Swap(word, value, update),
            7 => Op::Exchange(word, [draw(5, 2) as u8, value], [update, load]),
            _ if index == 1 && lengths[thread] == 3 => Op::Fence(pick(6, &[Acquire, Release, AcqRel])),
            8 => Op::Plain(Access::Read),
            9 => Op::Plain(Access::Write),
            _ if index == 0 => Op::Store(word, value, SeqCst),
            _ => Op::Load(word, SeqCst),
        }
    };
    lengths.iter().enumerate().map(|(thread, length)| (0..*length).map(|index| op(thread, index)).collect()).collect()
}

#[test]
fn random_programs_have_no_outcome_or_race_that_the_standard_forbids() {
    let (mut weak_outcomes, mut races, mut ordered) = (0, 0, 0);
    for seed in 0..1_200 {
        let program = random_program(seed);
        let threads: Vec<&[Op]> = program.iter().map(Vec::as_slice).collect();
        let (allowed, seen) = (axioms::outcomes(&threads), outcomes(&threads));
        let can_race = seen.iter().any(|outcome| outcome.has_race);
        for outcome in &seen {
            // A missed race is no false alarm. Only `SeqCst` fences, which order too much here, may cause one.
            let may_miss = program.iter().flatten().any(|op| *op == Op::Fence(SeqCst));
            let missed = Outcome { has_race: true, ..outcome.clone() };
            assert!(allowed.contains(outcome) || may_miss && allowed.contains(&missed), "{outcome:?} of {program:?}");
            races += u32::from(outcome.has_race);
            ordered += u32::from(can_race && !outcome.has_race);
        }
        let strongest: Vec<Vec<Op>> =
            program.iter().map(|ops| ops.iter().map(|op| litmus::with_seq_cst(*op)).collect()).collect();
        let sequential = outcomes(&strongest.iter().map(Vec::as_slice).collect::<Vec<_>>());
        weak_outcomes += seen.iter().filter(|it| sequential.iter().all(|other| other.reads != it.reads)).count();
    }
    assert!(weak_outcomes > 0 && races > 0 && ordered > 0, "too tame: {weak_outcomes}, {races}, {ordered}");
}

#[test]
fn accesses_race_only_if_their_bytes_overlap_and_the_memory_has_not_changed_hands() {
    for (second, is_reused, has_race) in
        [(1020..1021, false, true), (1030..1040, false, false), (1029..1031, false, true), (1020..1030, true, false)]
    {
        let mut model = Model::default();
        model.threads.switch_to(0);
        assert_eq!(model.access(1020..1030, Access::Write), None);
        if is_reused {
            model.forget(1000..1100);
        }
        model.threads.switch_to(1);
        assert_eq!(model.access(second.clone(), Access::Read).is_some(), has_race, "{second:?}");
    }
}

#[test]
fn a_store_that_no_hook_has_seen_releases_everything() {
    for (newest, has_race) in [(0, true), (1, false)] {
        let (mut model, flag) = (Model::default(), Atomic { address: 8, bytes: 1, newest: 0 });
        model.threads.switch_to(0);
        model.operate(flag, Operation::Load { age: 0 }, Relaxed);
        model.access(PLAIN, Access::Write);
        model.threads.switch_to(1);
        model.operate(Atomic { newest, ..flag }, Operation::Load { age: 0 }, Acquire);
        assert_eq!(model.access(PLAIN, Access::Read).is_some(), has_race);
    }
}

#[test]
fn no_load_is_stale_once_all_threads_have_waited_for_a_timer() {
    for (clock_jumps, ages) in [(0, vec![1]), (1, vec![])] {
        let (mut model, flag) = (Model::default(), Atomic { address: 8, bytes: 1, newest: 0 });
        model.threads.switch_to(0);
        model.operate(flag, Operation::Store(1), Release);
        model.threads.switch_to(1);
        model.clock_jumps = clock_jumps;
        let (word, threads) = model.word(Atomic { newest: 1, ..flag });
        assert_eq!(word.stale_ages(threads, Acquire), ages);
    }
}

#[test]
fn the_oldest_blocks_leave_the_quarantine_first() {
    let (mut quarantine, block) = (Quarantine::default(), |index: usize| index << 16..(index + 1) << 16);
    let mut evicted = Vec::new();
    for index in 0..10 {
        quarantine.add(block(index));
        evicted.extend(quarantine.evict());
    }
    assert_eq!(evicted, [block(0), block(1)]);
    assert_eq!([1, 2].map(|index| quarantine.holds(block(index).end - 1)), [false, true]);
}
