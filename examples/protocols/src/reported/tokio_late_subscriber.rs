//! A worker subscribes to a shutdown flag that is already raised, and waits for it to change.
//!
//! A new receiver of tokio's `watch` channel takes the current value as seen, so `changed` waits for the next one.
//! For a flag that is raised once there is no next one. `wait_for` looks at the current value first.
//!
//! Source: tokio-rs/tokio #5606.

use super::Version;
use delay::{Payload, sync::watch, task};

#[derive(PartialEq, Eq, Debug)]
enum Service {
    Running,
    Stopping,
}

async fn worker(service: watch::Sender<Service>, version: Version) {
    let mut state = service.subscribe();
    let woken = match version {
        Version::Reported => state.changed().await,
        Version::Fixed => state.wait_for(|state| *state == Service::Stopping).await.map(drop),
    };
    woken.expect("the worker itself holds a sender");
}

/// A service is stopped right after it has spawned a worker, and the worker must end.
pub async fn scenario(version: Version) {
    let (service, _state) = watch::channel_with(Service::Running, Payload::debug());
    let worker = task::spawn_named("worker", worker(service.clone(), version));
    service.send_replace(Service::Stopping);
    worker.await.expect("the worker is not aborted");
}
