//! A timeout starts over with every piece of news.
//!
//! Base waited for something in a `select!` loop that made its `sleep` anew in each turn. That limits the silence
//! between two messages and not the wait, which lasted for as long as unrelated messages kept coming.
//!
//! Source: base/base #782.

use super::Version;
use delay::{
    select,
    sync::broadcast,
    task,
    time::{self, Duration, Instant},
};

const TIMEOUT: Duration = Duration::from_millis(600);

type Block = u32;

/// Whether the block appears before the timeout.
async fn appears(wanted: Block, mut blocks: broadcast::Receiver<Block>, version: Version) -> bool {
    let start = Instant::now();
    loop {
        let timer = match version {
            Version::Reported => time::sleep(TIMEOUT),
            Version::Fixed => time::sleep_until(start + TIMEOUT),
        };
        select! {
            Ok(block) = blocks.recv() => {
                if block == wanted {
                    return true;
                }
            }
            () = timer => return false,
        }
    }
}

/// A caller waits for a block that never comes while five others do, and must give up on time. Needs ordered time: a
/// slow task is late in both versions.
pub async fn scenario(version: Version) {
    let (chain, blocks) = broadcast::channel(16);
    let caller = task::spawn_named("caller", async move {
        let start = Instant::now();
        assert!(!appears(Block::MAX, blocks, version).await);
        start.elapsed()
    });
    for block in 1..=5 {
        time::sleep(TIMEOUT / 3).await;
        // The caller may have given up.
        let _ = chain.send(block);
    }
    let waited = caller.await.expect("the caller is not aborted");
    assert!(waited <= TIMEOUT, "a timeout of {TIMEOUT:?} took {waited:?}");
}
