//! A collector that waits for ever, beside a ticker.
//!
//! Source: none; the program is ours. Mechanism: the collector keeps a sender, so its channel never closes, in any
//! schedule.

use super::{Variant, ticker};
use crate::bugs::Version;
use delay::{sync::mpsc, task};

pub(super) async fn scenario(version: Version, variant: Variant) {
    let (sender, mut receiver) = mpsc::channel(4);
    variant.both(
        || task::spawn(ticker(variant)),
        || {
            for number in variant.order(0..2) {
                let sender = sender.clone();
                task::spawn(async move { sender.send(number).await });
            }
        },
    );
    if version == Version::Correct {
        drop(sender);
    }
    while receiver.recv().await.is_some() {}
}
