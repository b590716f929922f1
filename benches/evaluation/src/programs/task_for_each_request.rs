//! A cluster that sends each heartbeat from a task of its own, and a client that counts on a quick answer.
//!
//! Source: none; the program is ours. Mechanism: the first answer can be late. The number of tasks grows without end.

use super::Variant;
use crate::bugs::Version;
use delay::{
    select,
    sync::{mpsc, oneshot},
    task,
    time::{self, Duration},
};

const HEARTBEAT: Duration = Duration::from_millis(50);
const PATIENCE: Duration = Duration::from_millis(20);

type Reply = oneshot::Sender<()>;

pub(super) async fn scenario(version: Version, variant: Variant) {
    let (peers, inboxes): (Vec<_>, Vec<_>) = (0..3).map(|_| mpsc::unbounded_channel::<Reply>()).unzip();
    for (id, inbox) in variant.order(inboxes.into_iter().enumerate()) {
        let mut peers = peers.clone();
        peers.remove(id);
        task::spawn(member(inbox, peers, variant.period(HEARTBEAT)));
    }
    let (reply, answer) = oneshot::channel();
    peers[0].send(reply).expect("the member stays");
    let answer = match version {
        Version::Buggy | Version::Annotated => time::timeout(PATIENCE, answer).await.expect("the answer is in time"),
        Version::Correct => answer.await,
    };
    answer.expect("the member answers");
}

async fn member(mut inbox: mpsc::UnboundedReceiver<Reply>, peers: Vec<mpsc::UnboundedSender<Reply>>, period: Duration) {
    let mut ticks = time::interval(period);
    loop {
        select! {
            _ = ticks.tick() => for peer in peers.clone() {
                let (reply, answer) = oneshot::channel();
                task::spawn(async move {
                    let _ = peer.send(reply);
                    let _ = time::timeout(PATIENCE, answer).await;
                });
            },
            Some(reply) = inbox.recv() => {
                let _ = reply.send(());
            }
        }
    }
}
