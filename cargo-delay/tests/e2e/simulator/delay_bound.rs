//! "Complete up to n delays" against brute force, on random programs of threads, locks, atomics and `Arc`s.
//!
//! Each program is compiled and explored, and writes down what its threads saw. An interpreter that knows nothing of
//! races delays it before every operation. The two must come to the same outcomes.

use crate::support::project::Project;
use delay_sim::wire::mix;
use std::{
    collections::{BTreeSet, VecDeque},
    fmt::Write as _,
    fs,
};

const PROGRAMS: u64 = 16;

const PRELUDE: &str = r#"#![allow(unused)]
use std::{io::Write, sync::{*, atomic::{*, Ordering::SeqCst}}, thread};
static WORDS: [AtomicUsize; 3] = [const { AtomicUsize::new(0) }; 3];
static LOCKS: [Mutex<usize>; 2] = [const { Mutex::new(0) }; 2];
thread_local!(static DROPS: std::cell::Cell<usize> = const { std::cell::Cell::new(0) });
struct Held;
impl Drop for Held { fn drop(&mut self) { DROPS.set(1) } }
fn run<const N: usize>(name: &str, bodies: [fn(Arc<Held>, &Weak<Held>) -> Vec<usize>; N]) {
    let held = Arc::new(Held);
    let (weak, jobs) = (&*Box::leak(Box::new(Arc::downgrade(&held))), bodies.map(|body| (body, held.clone())));
    drop(held);
    let seen = jobs.map(|(body, held)| thread::spawn(move || body(held, weak))).map(|it| it.join().unwrap());
    let mut file = std::fs::File::options().create(true).append(true).open(name).unwrap();
    file.write_all(format!("{seen:?}\n").as_bytes()).unwrap();
}
"#;

#[derive(Clone, Copy)]
enum Op {
    Load(usize),
    Add(usize),
    /// From 0 to 7.
    Exchange(usize),
    /// Only if the thread's last result was not 0, so some executions do not show it.
    StoreIf(usize),
    /// Takes the lock, and also counts how many holders the lock has had.
    Lock(usize),
    Unlock(usize),
    Drop,
    Upgrade,
    Holders,
    Spawn(usize),
}

impl Op {
    fn code(self) -> String {
        match self {
            Self::Load(word) => format!("seen.push(WORDS[{word}].load(SeqCst));"),
            Self::Add(word) => format!("seen.push(WORDS[{word}].fetch_add(1, SeqCst));"),
            Self::Exchange(word) => {
                format!("seen.push(WORDS[{word}].compare_exchange(0, 7, SeqCst, SeqCst).unwrap_or_else(|it| it));")
            }
            Self::StoreIf(word) => format!("if seen.last() > Some(&0) {{ WORDS[{word}].store(20, SeqCst) }}"),
            Self::Lock(lock) => {
                format!("let mut guard = LOCKS[{lock}].lock().unwrap(); seen.push(*guard); *guard += 1;")
            }
            Self::Unlock(_) => "drop(guard);".to_owned(),
            Self::Drop => "drop(held); seen.push(DROPS.get());".to_owned(),
            Self::Upgrade => "seen.push(weak.upgrade().map(std::mem::forget).is_some().into());".to_owned(),
            Self::Holders => "seen.push(weak.strong_count());".to_owned(),
            Self::Spawn(_) => unreachable!("the prelude spawns"),
        }
    }
}

fn program(mut seed: u64) -> Vec<Vec<Op>> {
    let mut below = |limit: u64| {
        seed = mix(seed, 1);
        (seed % limit) as usize
    };
    let threads = 2 + below(2);
    let thread = |_| {
        let mut ops = Vec::new();
        for _ in 0..6 - threads {
            let (word, lock) = (below(3), below(2));
            let plain = [Op::Load, Op::Add, Op::Exchange, Op::StoreIf][below(4)](word);
            match below(10) {
                0 | 1 => ops.extend([Op::Lock(lock), plain, Op::Unlock(lock)]),
                2 => ops.push([Op::Upgrade, Op::Holders][lock]),
                _ => ops.push(plain),
            }
        }
        ops.insert(below(ops.len() as u64 + 1), Op::Drop);
        ops
    };
    (0..threads).map(thread).collect()
}

#[derive(Clone, Default)]
struct Lock {
    is_held: bool,
    /// As std's: only then does its release wake a waiter.
    is_contended: bool,
    holders: usize,
    waiters: VecDeque<usize>,
}

/// The first of `ready` runs, and the delayed ones when none is ready. The last thread spawns the others.
#[derive(Clone, Default)]
struct Machine {
    left: Vec<VecDeque<Op>>,
    seen: Vec<Vec<usize>>,
    ready: VecDeque<usize>,
    delayed: VecDeque<usize>,
    woken: BTreeSet<usize>,
    words: [usize; 3],
    locks: [Lock; 2],
    holders: usize,
}

impl Machine {
    fn perform(&mut self, me: usize, op: Op) -> Option<usize> {
        let words = self.words;
        match op {
            Op::Add(word) => self.words[word] += 1,
            Op::Exchange(word) if words[word] == 0 => self.words[word] = 7,
            Op::StoreIf(word) if self.seen[me].last() > Some(&0) => self.words[word] = 20,
            Op::Lock(lock) => {
                let lock = &mut self.locks[lock];
                lock.is_contended = self.woken.remove(&me) || lock.is_held;
                if !std::mem::replace(&mut lock.is_held, true) {
                    lock.holders += 1;
                    return Some(lock.holders - 1);
                }
                lock.waiters.extend(self.ready.pop_front());
                self.left[me].push_front(op);
            }
            Op::Unlock(lock) => {
                let lock = &mut self.locks[lock];
                lock.is_held = false;
                let waiter = lock.is_contended.then(|| lock.waiters.pop_front()).flatten();
                self.ready.extend(waiter);
                self.woken.extend(waiter);
            }
            Op::Drop => self.holders -= 1,
            Op::Upgrade if self.holders > 0 => self.holders += 1,
            Op::Spawn(thread) => self.ready.push_back(thread),
            _ => {}
        }
        match op {
            Op::Load(word) | Op::Add(word) | Op::Exchange(word) => Some(words[word]),
            Op::Drop => Some((self.holders == 0).into()),
            Op::Upgrade => Some((self.holders > 0).into()),
            Op::Holders => Some(self.holders),
            _ => None,
        }
    }

    fn explore(mut self, delays: u32, outcomes: &mut BTreeSet<String>) {
        while let Some(me) = self.ready.pop_front().or_else(|| self.delayed.pop_front()) {
            let Some(&op) = self.left[me].front() else { continue };
            if delays > 0 {
                let mut other = self.clone();
                other.delayed.push_back(me);
                other.explore(delays - 1, outcomes);
            }
            self.ready.push_front(me);
            self.left[me].pop_front();
            if let Some(result) = self.perform(me, op) {
                self.seen[me].push(result);
            }
        }
        outcomes.insert(format!("{:?}", self.seen));
    }
}

fn brute_force(program: Vec<Vec<Op>>, delays: u32) -> BTreeSet<String> {
    let (threads, mut outcomes) = (program.len(), BTreeSet::new());
    let left = program.into_iter().map(Into::into).chain([(0..threads).map(Op::Spawn).collect()]).collect();
    let (seen, ready) = (vec![Vec::new(); threads], [threads].into());
    Machine { left, seen, ready, holders: threads, ..Machine::default() }.explore(delays, &mut outcomes);
    outcomes
}

#[test]
fn the_outcomes_within_a_bound_are_those_of_brute_force() {
    let mut library = PRELUDE.to_owned();
    for seed in 0..PROGRAMS {
        let body = |ops: Vec<Op>| {
            let code: String = ops.into_iter().map(Op::code).collect();
            format!("|held, weak| {{ let mut seen = vec![]; {code} seen }}")
        };
        let bodies = program(seed).into_iter().map(body).collect::<Vec<_>>().join(",\n");
        writeln!(library, "#[test] fn p{seed}() {{ run(\"../outcomes-{seed}\", [{bodies}]) }}").unwrap();
    }
    let project = Project::without_delay("bounded", &library, "");
    for (delays, samples, claim) in [(1, "60", "complete up to 1 delay ("), (2, "600", "complete up to 2 delays (")] {
        let words = ["test", "-v", "--max-delays", &delays.to_string(), "--budget", "1h"];
        let disposable: Vec<String> = (0..PROGRAMS).map(|seed| format!("../outcomes-{seed}")).collect();
        let mut settings = format!("[[overrides]]\nfilter = 'all()'\ndisposable-paths = {disposable:?}\n");
        project.write(".config/delay.toml", &settings);
        let told = project.delay(&[&words[..], &["--samples", samples]].concat()).ends_with(0).stderr;
        // Samples would add outcomes. So it runs again, with no more schedules than it says that the bound took.
        for seed in 0..PROGRAMS {
            let result =
                told.split("PASS").find(|it| it.split([' ', ':', '\n']).any(|word| word == format!("p{seed}")));
            let (_, rest) = result.and_then(|it| it.split_once(claim)).unwrap_or_else(|| panic!("p{seed}: {told}"));
            let (schedules, _) = rest.split_once(' ').unwrap();
            writeln!(settings, "[[overrides]]\nfilter = 'test(=p{seed})'\nsamples = {schedules}").unwrap();
            fs::remove_file(project.path(&format!("../outcomes-{seed}"))).unwrap();
        }
        project.write(".config/delay.toml", &settings);
        project.delay(&words).ends_with(0);
        for seed in 0..PROGRAMS {
            let outcomes: BTreeSet<String> =
                project.read(&format!("../outcomes-{seed}")).lines().map(str::to_owned).collect();
            assert_eq!(outcomes, brute_force(program(seed), delays), "p{seed} with {delays} delays");
        }
    }
    project.delay(&["test", "-v", "p0", "--samples", "3", "--max-delays", "2"]).says(&["complete up to 0 delays"]);
    project.delay(&["test", "p0", "--samples", "9", "--max-delays", "0"]).says(&["OPEN", "(see --max-delays)"]);
}
