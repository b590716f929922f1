//! The programs of the bench `reduction`: two-phase commit and a fan-in.

use delay::{flip, sync::mpsc, task};

/// A coordinator asks `n` participants, and tells them what came of it.
pub(crate) async fn two_phase(n: usize, votes: bool) {
    let (answers, mut inbox) = mpsc::unbounded_channel();
    let participants: Vec<_> = (0..n)
        .map(|me| {
            let (sender, mut receiver) = mpsc::unbounded_channel();
            let answers = answers.clone();
            task::spawn(async move {
                receiver.recv().await;
                let vote = if votes { flip().await } else { true };
                let _ = answers.send((me, vote));
                receiver.recv().await;
            });
            sender
        })
        .collect();
    for participant in &participants {
        task::yield_now().await;
        let _ = participant.send(true);
    }
    let mut commits = true;
    for _ in 0..n {
        commits &= inbox.recv().await.is_some_and(|(_, vote)| vote);
    }
    for participant in &participants {
        task::yield_now().await;
        let _ = participant.send(commits);
    }
}

/// `n` senders of `k` messages each.
pub(crate) async fn fan_in(n: usize, k: usize) {
    let (sender, mut receiver) = mpsc::channel(1_000);
    for producer in 0..n {
        let sender = sender.clone();
        task::spawn(async move {
            for message in 0..k {
                let _ = sender.send((producer, message)).await;
            }
        });
    }
    for _ in 0..n * k {
        receiver.recv().await;
    }
}
