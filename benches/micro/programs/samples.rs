//! The program of the bench `samples`: a token goes round a ring of tasks.

use delay::{sync::mpsc, task};

const TASKS: usize = 8;
const ROUNDS: u32 = 100;

pub(crate) async fn ring() {
    let (senders, receivers): (Vec<_>, Vec<_>) = (0..TASKS).map(|_| mpsc::unbounded_channel::<u32>()).unzip();
    senders[0].send(0).expect("the first is there");
    let next = senders.into_iter().cycle().skip(1).take(TASKS).collect::<Vec<_>>();
    for (mut receiver, next) in receivers.into_iter().zip(next) {
        task::spawn(async move {
            for _ in 0..ROUNDS {
                let Some(token) = receiver.recv().await else { return };
                // The last one may find nobody left.
                let _ = next.send(token + 1);
            }
        });
    }
}
