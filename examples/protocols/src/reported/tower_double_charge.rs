//! A call times out after it has taken effect, and its retry takes effect again.
//!
//! A timeout drops a call wherever it is and does not say how far it came. A retry above it is safe only if the service
//! recognises what it has done before.
//!
//! Source: no report. The layers are a usual stack of tower-rs/tower: retry, timeout, buffer, concurrency limit.

use super::Version;
use delay::{
    sync::{Mutex, Semaphore, mpsc, oneshot},
    task::{self, JoinSet},
    time::{self, Duration},
};
use std::{pin::Pin, sync::Arc};

const ATTEMPTS_MAX: usize = 2;
const TIMEOUT: Duration = Duration::from_millis(100);
/// From the booking until the caller hears of it.
const LATENCY: Duration = Duration::from_millis(10);

type Purchase = usize;

/// As in tower, a service only makes the future of a call. The caller drives it, and cancels it by dropping it.
type Call = Pin<Box<dyn Future<Output = ()> + Send>>;

struct Request {
    purchase: Purchase,
    caller: oneshot::Sender<Call>,
}

struct Bank {
    concurrency: Semaphore,
    ledger: Mutex<Vec<Purchase>>,
    version: Version,
}

impl Bank {
    async fn charge(self: Arc<Self>, purchase: Purchase) {
        let _permit = self.concurrency.acquire().await.expect("the limit is never closed");
        self.book(purchase).await;
        time::sleep(LATENCY).await;
    }

    async fn book(&self, purchase: Purchase) {
        let mut ledger = self.ledger.lock().await;
        if self.version == Version::Reported || !ledger.contains(&purchase) {
            ledger.push(purchase);
        }
    }
}

/// Lets many callers share the bank.
async fn buffer(bank: Arc<Bank>, mut requests: mpsc::Receiver<Request>) {
    while let Some(Request { purchase, caller }) = requests.recv().await {
        if !caller.is_closed() {
            // The caller can still time out before the call reaches it.
            let _ = caller.send(Box::pin(Arc::clone(&bank).charge(purchase)));
        }
    }
}

async fn pay(buffer: mpsc::Sender<Request>, purchase: Purchase) {
    for _ in 0..ATTEMPTS_MAX {
        if time::timeout(TIMEOUT, attempt(&buffer, purchase)).await.is_ok() {
            break;
        }
    }
}

async fn attempt(buffer: &mpsc::Sender<Request>, purchase: Purchase) {
    let (caller, dispatched) = oneshot::channel();
    buffer.send(Request { purchase, caller }).await.expect("the buffer outlives its callers");
    let call = dispatched.await.expect("the buffer answers whoever waits");
    call.await;
}

/// Two customers pay for one purchase each, and the bank must not book more than two charges.
pub async fn scenario(version: Version) {
    const PURCHASES: usize = 2;
    let bank = Arc::new(Bank { concurrency: Semaphore::new(1), ledger: Mutex::new(Vec::new()), version });
    let (to_buffer, requests) = mpsc::channel(4);
    task::spawn_named("buffer", buffer(Arc::clone(&bank), requests));
    let mut customers = JoinSet::new();
    for purchase in 0..PURCHASES {
        customers.spawn(pay(to_buffer.clone(), purchase));
    }
    while customers.join_next().await.is_some() {}
    let ledger = bank.ledger.lock().await;
    assert!(ledger.len() <= PURCHASES, "{PURCHASES} purchases were booked as {:?}", *ledger);
}
