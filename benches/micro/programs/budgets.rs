//! The programs of the bench `budgets`: senders whose receiver begins late.

use delay::{sync::mpsc, task, time};
use std::time::Duration;

pub(crate) async fn senders(tasks: u32, messages: u32, room: usize) {
    let (sender, mut receiver) = mpsc::channel(room);
    for _ in 0..tasks {
        let sender = sender.clone();
        task::spawn(async move {
            for message in 0..messages {
                sender.send(message).await.expect("it is open");
            }
        });
    }
    drop(sender);
    time::sleep(Duration::from_secs(2)).await;
    while receiver.recv().await.is_some() {}
}
