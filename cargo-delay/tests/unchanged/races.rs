//! Sequential tests whose races only `race` and `operations!` show. Each `racy_*` test has a finding, and no `sound_*` test has one.

use delay_testkit::{blocking, cancellable, in_turn, may_fail, operations, race};
use std::{
    collections::{HashMap, VecDeque},
    hash::{BuildHasher, RandomState},
    sync::{
        Arc, Condvar, Mutex,
        atomic::{AtomicU32, Ordering::SeqCst},
        mpsc,
    },
    time::{Duration, Instant, SystemTime},
};

fn take_seat(seats: &AtomicU32) -> bool {
    seats.load(SeqCst) > 0 && seats.fetch_sub(1, SeqCst) < u32::MAX
}

#[test]
fn racy_last_seat() {
    let seats = AtomicU32::new(1);
    race((|| take_seat(&seats), || take_seat(&seats))).then(|| seats.load(SeqCst)).check();
}

async fn deposit(balance: &tokio::sync::Mutex<u32>, is_atomic: bool) {
    let mut guard = balance.lock().await;
    let before = *guard;
    tokio::time::sleep(Duration::from_millis(1)).await;
    if !is_atomic {
        drop(guard);
        guard = balance.lock().await;
    }
    *guard = before + 1;
}

#[tokio::test]
async fn racy_deposits() {
    let balance = tokio::sync::Mutex::new(0);
    race((deposit(&balance, false), || deposit(&balance, false))).then(async { *balance.lock().await }).await;
}

/// The assertion holds only in the order of the source, and does not count in any other.
#[tokio::test]
async fn sound_deposits() {
    let (balance, last) = (tokio::sync::Mutex::new(0), AtomicU32::new(0));
    let first = in_turn((deposit(&balance, true), || last.store(1, SeqCst)));
    race((first, in_turn((deposit(&balance, true), || last.store(2, SeqCst))))).then(async { *balance.lock().await }).await;
    assert_eq!(last.load(SeqCst), 2);
}

#[test]
fn racy_lock_order() {
    let (a, b) = (Mutex::new(1), Mutex::new(2));
    let sum = |first: &Mutex<u32>, second: &Mutex<u32>| *first.lock().unwrap() + *second.lock().unwrap();
    race((|| sum(&a, &b), || sum(&b, &a))).check();
}

#[test]
fn racy_panic() {
    let slot = Mutex::new(Some(1));
    let take = || {
        let is_full = slot.lock().unwrap().is_some();
        is_full.then(|| slot.lock().unwrap().take().expect("it was full"))
    };
    race((take, take)).check();
}

/// A serial order breaks the invariant too.
#[test]
fn racy_invariant() {
    let last = AtomicU32::new(0);
    race((|| last.store(1, SeqCst), || last.store(2, SeqCst)))
        .then(|| assert!(last.load(SeqCst) == 2, "the last writer is wrong"))
        .check();
}

#[test]
fn sound_panic_in_another_order() {
    let left = AtomicU32::new(1);
    race((|| assert_eq!(left.swap(0, SeqCst), 1), || left.store(0, SeqCst))).check();
}

#[derive(Debug)]
#[expect(dead_code, reason = "only `Debug` reads the fields")]
struct Receipt {
    token: String,
    issued: SystemTime,
    took: Duration,
    number: u32,
}

fn receipt(next_number: impl Fn() -> u32) -> Receipt {
    let (began, token) = (Instant::now(), format!("token-{:016x}", RandomState::new().hash_one(0)));
    Receipt { token, issued: SystemTime::now(), number: next_number(), took: began.elapsed() }
}

#[test]
fn sound_receipts() {
    let (count, keys) = (AtomicU32::new(0), HashMap::<_, _>::from_iter((0..8).zip(0..)));
    let issue = || receipt(|| count.fetch_add(1, SeqCst));
    race((issue, issue, issue)).then(|| Vec::from_iter(keys.values().copied().map(|it: u32| it))).check();
}

#[test]
fn racy_receipts() {
    let count = AtomicU32::new(0);
    let issue = || receipt(|| count.swap(count.load(SeqCst) + 1, SeqCst).min(count.load(SeqCst) - 1));
    race((issue, issue)).then(|| count.load(SeqCst)).check();
}

#[tokio::test]
async fn racy_cancelled_transfer() {
    let (from, to) = (AtomicU32::new(1), AtomicU32::new(0));
    let transfer = async {
        from.fetch_sub(1, SeqCst);
        tokio::time::sleep(Duration::from_millis(1)).await;
        to.fetch_add(1, SeqCst);
    };
    race((cancellable(transfer),)).then(|| (from.load(SeqCst), to.load(SeqCst))).await;
}

#[test]
fn sound_rendezvous() {
    let (sender, receiver) = mpsc::sync_channel(0);
    race((blocking(|| sender.send(1)), blocking(|| sender.send(2)), blocking(move || receiver.recv().map(|it| (it, std::mem::forget(receiver)))))).check();
}

#[test]
fn sound_map() {
    operations! {
        set_up {
            let map = Mutex::new(HashMap::new());
        }
        insert(key in 0..2, value in ['a']) => map.lock().unwrap().insert(key, value),
        remove(key in 0..2) => map.lock().unwrap().remove(&key),
        all() => map.lock().unwrap().clone(),
    }
    .check();
}

/// A stack whose race shows only if the stack holds two items.
#[derive(Default)]
pub struct Stack(Mutex<Vec<u32>>);

impl Stack {
    pub fn push(&self, item: u32) {
        self.0.lock().unwrap().push(item);
    }

    pub fn pop(&self) -> Option<u32> {
        self.0.lock().unwrap().pop()
    }

    pub fn second(&self) -> Option<u32> {
        let has_two = self.0.lock().unwrap().len() > 1;
        has_two.then(|| self.0.lock().unwrap()[1])
    }
}

#[test]
fn racy_stack() {
    operations! {
        set_up {
            let stack = Stack::default();
            stack.pop();
        }
        /// The argument is no literal.
        push(item in [Some(7)]) => stack.push(item.unwrap()),
        pop() => stack.pop(),
        second() => stack.second(),
    }
    .check();
}

#[derive(Default)]
pub struct Queue(Mutex<VecDeque<u32>>, Condvar);

impl Queue {
    fn push(&self, item: u32) {
        self.0.lock().unwrap().push_back(item);
        self.1.notify_one();
    }

    fn pop(&self, checks_under_lock: bool) -> u32 {
        if !checks_under_lock && self.0.lock().unwrap().is_empty() {
            drop(self.1.wait(self.0.lock().unwrap()));
        }
        self.1.wait_while(self.0.lock().unwrap(), |items| items.is_empty()).unwrap().pop_front().unwrap()
    }
}

#[test]
fn racy_wake_up() {
    operations! {
        set_up {
            let queue = Queue::default();
        }
        push(item in [1]) => queue.push(item),
        #[blocking]
        pop() => queue.pop(false),
    }
    .check();
}

#[test]
fn sound_wake_up() {
    operations! {
        set_up {
            let queue = Queue::default();
        }
        push(item in 1..3) => queue.push(item),
        #[blocking]
        pop() => queue.pop(true),
    }
    .check();
}

#[tokio::test]
async fn sound_channel() {
    operations! {
        set_up {
            let (sender, receiver) = tokio::sync::mpsc::unbounded_channel();
            let receiver = tokio::sync::Mutex::new(receiver);
        }
        send(item in 1..3) => sender.send(item),
        #[blocking]
        #[cancellable]
        recv() => receiver.lock().await.recv().await,
    }
    .await;
}

#[tokio::test]
async fn racy_cancelled_receive() {
    operations! {
        set_up {
            let (inbox, received) = (Mutex::new(vec![1]), Mutex::new(Vec::new()));
        }
        #[cancellable]
        receive() => {
            let item = inbox.lock().unwrap().pop();
            tokio::time::sleep(Duration::from_millis(1)).await;
            received.lock().unwrap().extend(item);
        },
        #[observation]
        all() => (inbox.lock().unwrap().clone(), received.lock().unwrap().clone()),
    }
    .await;
}

/// A map that doubles its room. It copies a large table without its lock, which loses what others change meanwhile.
pub struct Table<V> {
    slots: Mutex<Arc<Mutex<Vec<Option<V>>>>>,
    locked_copy_max: usize,
}

impl<V: Copy> Table<V> {
    pub fn new(locked_copy_max: usize) -> Self {
        Self { slots: Mutex::new(Arc::new(Mutex::new(vec![None; 83]))), locked_copy_max }
    }

    pub fn insert(&self, key: usize, value: V) -> Option<V> {
        let mut current = self.slots.lock().unwrap();
        if key >= current.lock().unwrap().len() {
            let old = current.lock().unwrap().clone();
            let guard = (old.len() <= self.locked_copy_max).then_some(current);
            let larger = Arc::new(Mutex::new([old, vec![None; key]].concat()));
            current = guard.unwrap_or_else(|| self.slots.lock().unwrap());
            *current = larger;
        }
        let mut slots = current.lock().unwrap();
        slots[key].replace(value)
    }

    pub fn get(&self, key: usize) -> Option<V> {
        *self.slots.lock().unwrap().lock().unwrap().get(key)?
    }
}

#[test]
fn racy_resize() {
    let locked_copy_max = 200;
    operations! {
        set_up {
            let table = Table::new(locked_copy_max);
        }
        insert(key in 0..500) => table.insert(key, 'a'),
        get(key in 0..500) => table.get(key),
    }
    .check();
}

/// Only a large amount is checked in two steps, and the smaller amounts in turn would already have emptied the account.
#[test]
fn racy_amounts() {
    operations! {
        set_up {
            let balance = Mutex::new(100);
        }
        withdraw(amount in 0..100) => {
            let was_covered = *balance.lock().unwrap() >= amount;
            let mut balance = balance.lock().unwrap();
            let is_covered = if amount > 50 { was_covered } else { *balance >= amount };
            *balance -= if is_covered { amount } else { 0 };
            is_covered
        },
    }
    .check();
}

#[test]
fn sound_resize() {
    operations! {
        set_up {
            let table = Table::new(usize::MAX);
        }
        insert(key in 0..170) => table.insert(key, 'a'),
    }
    .check();
}

/// The list meets its harmless findings first. Its scenarios need the import, a type from `fill`, and futures that are not `Send`.
#[test]
fn racy_in_three_ways() {
    use std::{future::ready, sync::Mutex as Lock};
    operations! {
        set_up {
            let (a, b, count, items) = (Lock::new(1), Lock::new(2), Lock::new(0), Lock::new(Vec::new()));
        }
        try_add(term in [1, 2]) => Some(*b.try_lock().ok()? + term),
        fill() => {
            *count.lock().unwrap() += 1;
            items.lock().unwrap().push('a');
            *count.lock().unwrap() -= 1;
        },
        count() => *count.lock().unwrap(),
        forth() => *a.lock().unwrap() + ready(*b.lock().unwrap()).await,
        back() => *b.lock().unwrap() + *a.lock().unwrap(),
    }
    .check();
}

#[test]
fn sound_attempts() {
    operations! {
        set_up {
            let count = Mutex::new(0);
        }
        #[may_fail]
        try_add() => count.try_lock().map(|mut it| *it += 1).is_ok(),
        get() => *count.lock().unwrap(),
    }
    .check();
}

#[test]
fn racy_attempt_with_an_effect() {
    let (lock, count) = (Mutex::new(()), AtomicU32::new(0));
    let attempt = || count.fetch_add(1, SeqCst) < 9 && lock.try_lock().is_ok();
    race((may_fail(attempt), may_fail(attempt))).then(|| count.load(SeqCst)).check();
}

#[test]
fn racy_double_panic() {
    struct Audit<'a>(&'a AtomicU32);
    impl Drop for Audit<'_> {
        fn drop(&mut self) {
            assert!(self.0.load(SeqCst) == 0, "the audit fails");
        }
    }
    let seats = AtomicU32::new(1);
    let check = || {
        let audit = Audit(&seats);
        assert!(audit.0.load(SeqCst) == 0, "oversold");
    };
    race((|| take_seat(&seats), || take_seat(&seats))).then(check).check();
}

/// Outside the simulator this panics, which spares the command its wait for a hang.
#[test]
fn forgotten_attribute() {
    assert!(delay_testkit::is_explored());
    operations! {
        set_up {
            let queue = Queue::default();
        }
        pop() => queue.pop(true),
        push(item in [1]) => queue.push(item),
    }
    .check();
}

#[test]
fn forgotten_attribute_after_a_push() {
    operations! {
        set_up {
            let queue = Queue::default();
        }
        push(item in [1]) => queue.push(item),
        pop() => queue.pop(true),
    }
    .check();
}
