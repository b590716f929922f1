//! A notification that is lost, beside a ticker.
//!
//! Source: none; the program is ours. Mechanism: the flag is set and the waiters are notified between the look at the
//! flag and the start of the wait.

use super::{Variant, ticker};
use crate::bugs::Version;
use delay::{
    sync::{Mutex, Notify},
    task,
};
use std::sync::Arc;

pub(super) async fn scenario(version: Version, variant: Variant) {
    let shared = Arc::new((Mutex::new(false), Notify::new()));
    let theirs = shared.clone();
    let notifier = async move {
        *theirs.0.lock().await = true;
        theirs.1.notify_waiters();
    };
    variant.both(|| task::spawn(ticker(variant)), || task::spawn(notifier));
    let early = (version == Version::Correct).then(|| shared.1.notified());
    let is_set = *shared.0.lock().await;
    if !is_set {
        early.unwrap_or_else(|| shared.1.notified()).await;
    }
}
