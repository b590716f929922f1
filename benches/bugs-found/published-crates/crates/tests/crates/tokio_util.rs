//! tokio-util's tools for shutting down miss no task.
use crate::{race, soon};
use tokio_util::{sync::CancellationToken, task::TaskTracker};

#[tokio::test]
async fn cancellation_reaches_a_grandchild_whose_parent_is_dropped() {
    let root = CancellationToken::new();
    let child = root.child_token();
    let wait = async {
        let grandchild = child.child_token();
        drop(child);
        grandchild.cancelled().await;
    };
    race(wait, async move { root.cancel() }).await;
}

#[tokio::test]
async fn a_tracker_waits_until_it_is_closed_and_empty() {
    let tracker = TaskTracker::new();
    let closer = tracker.clone();
    tracker.spawn(async {});
    tokio::spawn(async move { closer.close() });
    soon(tracker.wait()).await;
    assert!(tracker.is_closed() && tracker.is_empty());
}
