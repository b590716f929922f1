//! Random programs of threads and a task have exactly the outcomes that a plain enumeration of their orders has.

use super::{CHECKER, passes};
use delay::stdlib::{
    sync::{
        Arc, Condvar, Mutex, RwLock,
        atomic::{AtomicU8, Ordering::SeqCst},
        mpsc,
    },
    thread,
};
use delay_core::random::SplitMix64;
use delay_formats::settings::splits::Splits;
use fxhash::FxHashSet;
use std::{collections::BTreeSet, time::Duration};

#[derive(Clone, Copy, Debug)]
enum Line {
    Load(usize),
    Store(usize),
    Add(usize),
    Lock,
    TryLock,
    Unlock,
    Read,
    Write,
    TryRead,
    TryWrite,
    Leave,
    Wait,
    NotifyOne,
    NotifyAll,
    TrySend,
    TryReceive,
    Receive,
}

type Program = [Vec<Line>; 3];
type Logs = [Vec<u8>; 3];
const NO: u8 = 99;

fn program(seed: u64) -> Program {
    use Line::{
        Add, Leave, Load, Lock, NotifyAll, NotifyOne, Read, Receive, Store, TryLock, TryRead, TryReceive, TrySend,
        TryWrite, Unlock, Wait, Write,
    };
    let mut random = SplitMix64::new(seed);
    let mut piece = |who| {
        let at = random.below(2);
        let plain = [Load(at), Store(at), Add(at)][random.below(3)];
        match (seed % 5, random.below(4)) {
            (0, _) | (_, 0) => vec![plain],
            (1, kind) => vec![if kind == 1 { TryLock } else { Lock }, plain, Unlock],
            (2, _) => vec![[Read, Write, TryRead, TryWrite][random.below(4)], plain, Leave],
            (3, _) if who > 0 => vec![Lock, Wait, Unlock],
            (3, _) => vec![[NotifyOne, NotifyAll][at]],
            _ if who == 1 => vec![[TryReceive, Receive][at]],
            _ => vec![TrySend],
        }
    };
    [(0, 2), (1, 2), (2, 1)].map(|(who, pieces)| (0..pieces).flat_map(|_| piece(who)).collect())
}

#[derive(Clone, PartialEq, Eq, Hash, Default)]
struct State {
    at: [usize; 3],
    /// How far a line of several steps has come.
    stage: [u8; 3],
    logs: Logs,
    cells: [u8; 2],
    owner: Option<usize>,
    guarded: u8,
    /// 1 for a reader, 2 for a writer.
    shares: [u8; 3],
    message: Option<u8>,
}

const SEATED: u8 = 1;
const NOTIFIED: u8 = 2;
const LATE: u8 = 3;
const QUEUED: u8 = 4;

impl State {
    fn step(mut self, who: usize, line: Line, choice: usize) -> Option<Self> {
        let me = who as u8 + 1;
        let is_readable = !self.shares.contains(&2) && !self.stage.contains(&QUEUED);
        let (stage, mut seen) = (std::mem::take(&mut self.stage[who]), None);
        match line {
            Line::Load(at) => seen = Some(self.cells[at]),
            Line::Store(at) => self.cells[at] = me,
            Line::Add(at) => (seen, self.cells[at]) = (Some(self.cells[at]), self.cells[at] + 1),
            Line::Lock | Line::TryLock if self.owner.is_none() => {
                (self.owner, seen, self.guarded) = (Some(who), Some(self.guarded), me);
            }
            Line::Unlock => self.owner = self.owner.filter(|owner| *owner != who),
            Line::Read | Line::TryRead if is_readable => self.shares[who] = 1,
            Line::Write | Line::TryWrite if self.shares == [0; 3] => self.shares[who] = 2,
            Line::Write => self.stage[who] = QUEUED,
            Line::Leave => self.shares[who] = 0,
            Line::Wait if stage == 0 => (self.owner, self.stage[who]) = (None, SEATED),
            Line::Wait if stage == SEATED => self.stage[who] = LATE,
            Line::Wait if self.owner.is_none() => (self.owner, seen) = (Some(who), Some(stage)),
            Line::NotifyOne if self.stage[choice] == SEATED => self.stage[choice] = NOTIFIED,
            Line::NotifyOne if !self.stage.contains(&SEATED) => {}
            Line::NotifyAll => self.stage = self.stage.map(|stage| if stage == SEATED { NOTIFIED } else { stage }),
            Line::TrySend if self.message.is_none() => self.message = Some(me),
            Line::TryReceive | Line::Receive => seen = self.message.take().or(Some(NO)),
            Line::TryLock | Line::TryRead | Line::TryWrite | Line::TrySend => seen = Some(NO),
            Line::Lock | Line::Read | Line::Wait | Line::NotifyOne => return None,
        }
        self.logs[who].extend(seen);
        self.at[who] += usize::from(self.stage[who] == 0);
        Some(self)
    }
}

fn enumerated(program: &Program) -> BTreeSet<(Logs, [u8; 2])> {
    let (mut open, mut known, mut outcomes) = (vec![State::default()], FxHashSet::default(), BTreeSet::new());
    while let Some(state) = open.pop() {
        let next = (0..9).filter_map(|n| state.clone().step(n / 3, *program[n / 3].get(state.at[n / 3])?, n % 3));
        open.extend(next.filter(|next| known.insert(next.clone())));
        if state.at == program.each_ref().map(Vec::len) {
            outcomes.insert((state.logs, state.cells));
        }
    }
    outcomes
}

type Shared = ([AtomicU8; 2], Mutex<u8>, RwLock<()>, Condvar);

fn run(
    me: u8,
    lines: &[Line],
    shared: &Shared,
    sender: &mpsc::SyncSender<u8>,
    receiver: Option<&mpsc::Receiver<u8>>,
) -> Vec<u8> {
    let (cells, mutex, rwlock, condvar) = shared;
    let (mut log, mut guard, mut shares, second) = (Vec::new(), None, (None, None), Duration::from_secs(1));
    for line in lines {
        match *line {
            Line::Load(at) => log.push(cells[at].load(SeqCst)),
            Line::Store(at) => cells[at].store(me, SeqCst),
            Line::Add(at) => log.push(cells[at].fetch_add(1, SeqCst)),
            Line::Lock | Line::TryLock => {
                guard = if matches!(line, Line::Lock) { mutex.lock().ok() } else { mutex.try_lock().ok() };
                log.push(guard.as_deref_mut().map_or(NO, |value| std::mem::replace(value, me)));
            }
            Line::Unlock => guard = None,
            Line::Read => shares.0 = rwlock.read().ok(),
            Line::Write => shares.1 = rwlock.write().ok(),
            Line::TryRead => shares.0 = rwlock.try_read().inspect_err(|_| log.push(NO)).ok(),
            Line::TryWrite => shares.1 = rwlock.try_write().inspect_err(|_| log.push(NO)).ok(),
            Line::Leave => drop(std::mem::take(&mut shares)),
            Line::Wait => {
                let (again, how) = condvar.wait_timeout(guard.expect("it is locked"), second).expect("no poison");
                log.push(if how.timed_out() { LATE } else { NOTIFIED });
                guard = Some(again);
            }
            Line::NotifyOne => condvar.notify_one(),
            Line::NotifyAll => condvar.notify_all(),
            Line::TrySend => log.extend(sender.try_send(me).err().map(|_| NO)),
            Line::TryReceive => log.extend(receiver.map(|receiver| receiver.try_recv().unwrap_or(NO))),
            Line::Receive => log.extend(receiver.map(|receiver| receiver.recv_timeout(second).unwrap_or(NO))),
        }
    }
    log
}

#[test]
#[ignore = "long tier"]
fn outcomes_are_those_of_all_orders() {
    let count = std::env::var("EXACT_THREAD_PROGRAMS").map_or(40, |count| count.parse().expect("a number"));
    for seed in 0..count {
        let (program, found) = (program(seed), std::sync::Mutex::new(BTreeSet::new()));
        let report = passes(&CHECKER.search_from(&Splits::NONE), || async {
            let (sender, receiver) = mpsc::sync_channel(1);
            let all = Arc::new((program.clone(), Shared::default(), sender));
            let (one, two) = (Arc::clone(&all), Arc::clone(&all));
            let thread = thread::spawn(move || (run(2, &one.0[1], &one.1, &one.2, Some(&receiver)), receiver));
            let task = delay::spawn(async move { run(3, &two.0[2], &two.1, &two.2, None) });
            let first = run(1, &all.0[0], &all.1, &all.2, None);
            let (second, _receiver) = thread.join().expect("it ends");
            let outcome =
                ([first, second, task.await.expect("it ends")], all.1.0.each_ref().map(|cell| cell.load(SeqCst)));
            // A step of its own, so that an execution which is only run out adds nothing.
            delay::task::yield_now().await;
            found.lock().expect("no poison").insert(outcome);
        });
        assert!(
            !report.sentences().contains("still open") && !report.sentences().contains("does not see"),
            "{}",
            report.sentences()
        );
        assert_eq!(found.into_inner().expect("no poison"), enumerated(&program), "{seed}: {program:?}");
    }
}
