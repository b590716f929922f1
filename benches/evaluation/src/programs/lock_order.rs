//! A deadlock of two locks, beside a ticker whose states repeat.
//!
//! Source: none; the program is ours. Mechanism: two tasks take the locks in opposite orders.

use super::{TICK, Variant};
use crate::bugs::Version;
use delay::{checkpoint, sync::Mutex, task, time};
use std::sync::Arc;

pub(super) async fn scenario(version: Version, variant: Variant) {
    let ticker = async move {
        loop {
            checkpoint(&());
            time::sleep(variant.period(TICK)).await;
        }
    };
    let locks = Arc::new([Mutex::new(()), Mutex::new(())]);
    let theirs = locks.clone();
    let other = async move {
        let first = usize::from(version != Version::Correct);
        let _both = (theirs[first].lock().await, theirs[1 - first].lock().await);
    };
    let (ticker, other) = variant.both(|| task::spawn(ticker), || task::spawn(other));
    drop((locks[0].lock().await, locks[1].lock().await));
    other.await.expect("it does not panic");
    ticker.abort();
}
