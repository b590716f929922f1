//! Tries to show the findings on plain tokio, without delay: `cargo run --example confirm`. The races need two free cores.
use deadpool::{managed, unmanaged};
use futures_util::FutureExt;
use ractor::{Actor, ActorProcessingErr, ActorRef, ActorRuntime, RpcReplyPort};
use std::{
    convert::Infallible,
    hint::black_box,
    pin::pin,
    sync::{Arc, atomic::*},
    time::{Duration, Instant},
};
use tokio::{task::JoinError, time::timeout};
use tower::{BoxError, Service, ServiceExt, buffer::Buffer, service_fn};

const STALL: Duration = Duration::from_secs(1);

#[tokio::main(worker_threads = 2)]
async fn main() {
    repeat("async-lock: a waiter sleeps beside a free permit", async_lock).await;
    repeat("deadpool: `get` panics beside `close`", deadpool_get).await;
    repeat("deadpool: a closed pool keeps an object", deadpool_close).await;
    repeat("deadpool: a shrunk pool lends too much", deadpool_shrink).await;
    repeat("deadpool: a closed pool has a size", deadpool_resize).await;
    repeat("flume: a receiver sleeps beside a message", flume).await;
    repeat("ractor: a drain drops a message", ractor).await;
    repeat("tower: a call never returns", tower).await;
}

async fn repeat(name: &str, shows: impl AsyncFn() -> bool) {
    let (started, mut rounds) = (Instant::now(), 1);
    while !shows().await {
        if started.elapsed() > Duration::from_secs(30) {
            return println!("{name}: NOT seen in {rounds} rounds");
        }
        rounds += 1;
    }
    println!("{name}: seen in round {rounds}");
}

fn jitter() {
    static ROUND: AtomicU64 = AtomicU64::new(0);
    for turn in 0..ROUND.fetch_add(1, Ordering::Relaxed).wrapping_pow(3) % 499 {
        black_box(turn);
    }
}

/// Runs a task and a closure at nearly the same instant.
async fn race(task: impl Future<Output = ()> + Send + 'static, here: impl FnOnce()) -> Result<(), JoinError> {
    let arrived = Arc::new(AtomicU8::new(0));
    let meet = move || {
        arrived.fetch_add(1, Ordering::SeqCst);
        while arrived.load(Ordering::SeqCst) < 2 {}
        jitter();
    };
    let task = tokio::spawn(
        futures_util::future::lazy({
            let meet = meet.clone();
            move |_| meet()
        })
        .then(|()| task),
    );
    meet();
    here();
    task.await
}

async fn async_lock() -> bool {
    let semaphore = Arc::new(async_lock::Semaphore::new(2));
    let held = (semaphore.acquire_arc().await, semaphore.acquire_arc().await);
    let (first, second) = (tokio::spawn(semaphore.acquire_arc()), tokio::spawn(semaphore.acquire_arc()));
    tokio::time::sleep(Duration::from_millis(10)).await;
    drop(held);
    timeout(STALL, async { tokio::join!(first, second) }).await.is_err()
}

async fn deadpool_get() -> bool {
    let pool = unmanaged::Pool::from([1]);
    let getter = pool.clone();
    race(async move { drop(getter.get().await) }, || pool.close()).await.is_err()
}

struct Manager;

impl managed::Manager for Manager {
    type Error = Infallible;
    type Type = ();

    async fn create(&self) -> Result<(), Infallible> {
        Ok(())
    }

    async fn recycle(&self, (): &mut (), _: &managed::Metrics) -> managed::RecycleResult<Infallible> {
        Ok(())
    }
}

fn pool_of_two() -> managed::Pool<Manager> {
    managed::Pool::builder(Manager).max_size(2).build().unwrap()
}

async fn deadpool_close() -> bool {
    let pool = pool_of_two();
    pool.resize(1);
    let object = pool.get().await.unwrap();
    race(async { drop(object) }, || pool.close()).await.unwrap();
    pool.status().size > 0
}

async fn deadpool_shrink() -> bool {
    let pool = pool_of_two();
    let (_held, object) = (pool.get().await.unwrap(), pool.get().await.unwrap());
    race(async { drop(object) }, || pool.resize(1)).await.unwrap();
    pool.get().now_or_never().is_some()
}

async fn deadpool_resize() -> bool {
    let pool = pool_of_two();
    let resizer = pool.clone();
    race(async move { resizer.resize(3) }, || pool.close()).await.unwrap();
    pool.status().max_size > 0
}

async fn flume() -> bool {
    let (tx, rx) = flume::unbounded();
    let mut receive = rx.clone().into_recv_async();
    assert!((&mut receive).now_or_never().is_none());
    tx.send(1).unwrap();
    rx.try_recv().unwrap();
    let receiving = pin!(race(receive.map(drop), || tx.send(2).unwrap()));
    timeout(STALL, receiving).await.is_err() && rx.len() == 1
}

struct Echo;

impl Actor for Echo {
    type Arguments = ();
    type Msg = RpcReplyPort<()>;
    type State = ();

    async fn pre_start(&self, _: ActorRef<Self::Msg>, (): ()) -> Result<(), ActorProcessingErr> {
        Ok(())
    }

    async fn handle(&self, _: ActorRef<Self::Msg>, reply: Self::Msg, (): &mut ()) -> Result<(), ActorProcessingErr> {
        Ok(reply.send(())?)
    }
}

async fn ractor() -> bool {
    let (actor, _started) = ActorRuntime::spawn_instant(None, Echo, ()).unwrap();
    let (reply, answer) = tokio::sync::oneshot::channel();
    actor.cast(reply.into()).unwrap();
    actor.drain().unwrap();
    answer.await.is_err()
}

async fn tower() -> bool {
    let (mut service, worker) = Buffer::pair(service_fn(async |()| Ok::<_, BoxError>(())), 1);
    let worker = tokio::spawn(worker);
    service.ready().await.unwrap();
    worker.abort();
    worker.await.unwrap_err();
    timeout(STALL, service.call(())).await.is_err()
}
