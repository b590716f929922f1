//! tower's middleware limits concurrency and answers every caller.
use crate::race;
use std::sync::Arc;
use tokio::sync::{Mutex, TryLockError};
use tower::{BoxError, ServiceBuilder, ServiceExt, buffer::Buffer, service_fn};

#[tokio::test]
async fn a_buffered_limit_of_one_admits_one_request_at_a_time() {
    let service = ServiceBuilder::new().buffer(1).concurrency_limit(1).service_fn(async |busy: Arc<Mutex<()>>| {
        let _guard = busy.try_lock()?;
        tokio::task::yield_now().await;
        Ok::<_, TryLockError>(())
    });
    let busy = Arc::new(Mutex::new(()));
    let (first, second) = race(service.clone().oneshot(busy.clone()), service.oneshot(busy)).await;
    first.unwrap();
    second.unwrap();
}

mod bugs {
    use super::*;

    /// A request sent on a slot reserved earlier stays in the channel for as long as any handle exists.
    #[tokio::test]
    async fn a_call_returns_when_the_worker_is_aborted() {
        let (service, worker) = Buffer::pair(service_fn(async |()| Ok::<_, BoxError>(())), 1);
        let worker = tokio::spawn(worker);
        let _ = race(service.clone().oneshot(()), async move { worker.abort() }).await;
    }
}
