//! A payment that is retried after a timeout, and charged twice.

use delay::{
    monitor::{self, Monitor},
    prelude::*,
    sync::{mpsc, oneshot},
    time::{Duration, timeout},
};

#[derive(Hash)]
struct Charged(u32);

impl Monitor for Charged {
    type Event = u32;

    fn on(&mut self, amount: &u32) -> Result<(), String> {
        self.0 += amount;
        Ok(())
    }
}

pub async fn bank(mut requests: mpsc::Receiver<(u32, oneshot::Sender<()>)>) -> u32 {
    let mut charges = 0;
    while let Some((amount, reply)) = requests.recv().await {
        charges += 1;
        delay::announce(amount);
        let _ = reply.send(());
    }
    charges
}

#[delay_test(mode = "ses", time = "any")]
async fn pays() {
    monitor::register(Charged(0));
    let (tx, rx) = mpsc::channel(4);
    let server = delay::spawn(bank(rx));
    for _ in 0..2 {
        let (reply, ack) = oneshot::channel();
        tx.send((7, reply)).await.unwrap();
        if timeout(Duration::from_secs(1), ack).await.is_ok() {
            break;
        }
    }
    drop(tx);
    assert_eq!(server.await.unwrap(), 1, "charged twice");
}
