//! Programs for which watching must not change the verdict: thread-locals, hashers, allocators, and values with code of their own.

use delay::{
    prelude::*,
    sync::{broadcast, mpsc, oneshot, watch},
};
use std::{
    alloc::{GlobalAlloc, Layout, System},
    cell::Cell,
    collections::{BTreeSet, HashMap, HashSet},
    hash::{BuildHasher, Hash, Hasher, RandomState},
    sync::{
        Arc, Mutex, OnceLock,
        atomic::{AtomicUsize, Ordering::SeqCst},
    },
};

struct Metered(AtomicUsize);

// SAFETY: it passes each call on.
unsafe impl GlobalAlloc for Metered {
    unsafe fn alloc(&self, layout: Layout) -> *mut u8 {
        self.0.fetch_add(layout.size(), SeqCst);
        unsafe { System.alloc(layout) }
    }

    unsafe fn dealloc(&self, block: *mut u8, layout: Layout) {
        self.0.fetch_sub(layout.size(), SeqCst);
        unsafe { System.dealloc(block, layout) }
    }
}

#[global_allocator]
static METER: Metered = Metered(AtomicUsize::new(0));

thread_local!(static MOCK: Cell<u8> = const { Cell::new(0) });

/// Has a lock watched. Returns the mock that a task sees.
async fn contend() -> u8 {
    let seen = Arc::new(Mutex::new(0));
    let theirs = Arc::clone(&seen);
    let other = task::spawn(async move { *theirs.lock().unwrap() = MOCK.get() });
    drop(seen.lock());
    other.await.unwrap();
    *seen.lock().unwrap()
}

#[delay_test(inconclusive = "deny", budget = "1h")]
async fn right_with_a_backtrace() {
    drop(std::backtrace::Backtrace::force_capture());
    assert!(contend().await == 0 && METER.0.load(SeqCst) > 0);
}

#[delay_test(inconclusive = "deny", budget = "1h")]
async fn right_on_the_thread_of_the_body() {
    let thread = std::thread::current().id();
    MOCK.set(3);
    contend().await;
    assert!(MOCK.take() == 3 && std::thread::current().id() == thread);
}

#[delay_test(flavor = "current_thread", budget = "1h")]
async fn right_with_one_thread_for_all() {
    MOCK.set(3);
    task::spawn(contend());
    assert_eq!((contend().await, MOCK.take()), (3, 3));
}

#[delay_test(inconclusive = "deny", budget = "1h")]
async fn right_with_keys_for_each_map() {
    let draw = || async {
        let first = RandomState::new().hash_one(0);
        task::yield_now().await;
        [first, RandomState::new().hash_one(0)]
    };
    let mut tasks = task::JoinSet::new();
    for _ in 0..3 {
        tasks.spawn(draw());
    }
    assert_eq!(BTreeSet::from_iter(tasks.join_all().await.concat()).len(), 6);
}

#[delay_test(expect = "fail", budget = "1h")]
async fn right_where_orders_of_sets_differ() {
    let order = || ('a'..='z').collect::<HashSet<_>>().into_iter().collect::<String>();
    assert_eq!(task::spawn(async move { order() }).await.unwrap(), order());
}

/// All that a primitive may call on it uses an atomic.
#[derive(Default)]
struct Busy(Arc<AtomicUsize>);

impl Clone for Busy {
    fn clone(&self) -> Self {
        self.0.fetch_add(1, SeqCst);
        Self(Arc::clone(&self.0))
    }
}

impl Drop for Busy {
    fn drop(&mut self) {
        self.0.store(0, SeqCst);
    }
}

impl Hash for Busy {
    fn hash<H: Hasher>(&self, _: &mut H) {
        self.0.load(SeqCst);
    }
}

impl std::fmt::Debug for Busy {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        self.0.load(SeqCst);
        f.write_str("busy")
    }
}

#[delay_test(inconclusive = "deny", budget = "1h")]
async fn right_in_a_broadcast() {
    let (sender, first) = broadcast::channel_with(2, Payload::visible());
    let readers = [sender.subscribe(), first].map(|mut reader| task::spawn(async move { reader.recv().await.is_ok() }));
    sender.send(Busy::default()).unwrap();
    for reader in readers {
        assert!(reader.await.unwrap());
    }
}

#[delay_test(inconclusive = "deny", budget = "1h")]
async fn right_in_a_watch() {
    let value = Busy::default();
    let (sender, receiver) = watch::channel_with(value.clone(), Payload::visible());
    let reader = task::spawn(async move { (receiver.borrow().clone(), receiver.clone()) });
    sender.send(value).unwrap();
    reader.await.unwrap();
}

#[delay_test(inconclusive = "deny", budget = "1h")]
async fn right_in_channels_that_close() {
    let (value, (sender, mut receiver)) = (Busy::default(), mpsc::channel_with(1, Payload::visible()));
    let (tell, told) = oneshot::channel();
    task::spawn(async move {
        sender.send(value.clone()).await.unwrap();
        _ = sender.send(value.clone()).await;
        _ = tell.send(value);
    });
    assert!(receiver.recv().await.is_some());
    drop((receiver, told));
}

#[delay_test(inconclusive = "deny", budget = "1h")]
async fn right_where_a_crash_writes_no_farewell() {
    struct Farewell(Arc<Mutex<bool>>);
    impl Drop for Farewell {
        fn drop(&mut self) {
            *self.0.lock().unwrap() = true;
        }
    }
    let disk = Arc::new(Mutex::new(false));
    let theirs = Arc::clone(&disk);
    let node = Node::start("server", move || {
        let farewell = Farewell(Arc::clone(&theirs));
        async move {
            task::yield_now().await;
            std::future::pending::<()>().await;
            drop(farewell);
        }
    });
    node.crash().await;
    assert!(!*disk.lock().unwrap());
}

async fn ping_by(id: fn() -> usize) {
    let mut peers = HashMap::new();
    let tasks = [(); 3].map(|()| {
        let (sender, receiver) = oneshot::channel();
        peers.insert(id(), sender);
        task::spawn(receiver)
    });
    for sender in peers.into_values() {
        task::yield_now().await;
        sender.send(()).unwrap();
    }
    for task in tasks {
        task.await.unwrap().unwrap();
    }
}

#[delay_test(inconclusive = "deny", budget = "1h")]
async fn right_with_a_static_counter() {
    static IDS: AtomicUsize = AtomicUsize::new(0);
    ping_by(|| IDS.fetch_add(1, SeqCst)).await;
}

#[delay_test(budget = "1h")]
async fn static_that_grows() {
    static REGISTRY: Mutex<Vec<()>> = Mutex::new(Vec::new());
    ping_by(|| {
        REGISTRY.lock().unwrap().push(());
        REGISTRY.lock().unwrap().len()
    })
    .await;
}

#[delay_test(budget = "1h")]
async fn static_that_is_set_once() {
    static LEADER: OnceLock<u8> = OnceLock::new();
    for id in 0..2 {
        task::spawn(async move { assert!(LEADER.get().is_some() || LEADER.set(id).is_ok()) });
    }
}

#[delay_test(budget = "1h")]
async fn own_mistake() {
    assert!(flip().await, "[delay internal bug] a rule is broken");
}

#[delay_test(budget = "1h")]
async fn own_lock() {
    let (first, flag) = (Arc::new(delay::sync::RwLock::new(AtomicUsize::new(0))), 7);
    let second = Arc::clone(&first);
    task::spawn(async move { second.read().await.store(flag, SeqCst) });
    let guard = first.read().await;
    assert_eq!(guard.load(SeqCst), guard.load(SeqCst));
}

#[delay_test(budget = "1h")]
async fn static_that_is_looked_at() {
    static SETTINGS: OnceLock<u8> = OnceLock::new();
    task::spawn(async { SETTINGS.get_or_init(|| 1) });
    task::spawn(async { SETTINGS.get() });
}
