//! flume wakes a waiting receiver when there is a message for it.
use crate::{race, settle, soon};

#[tokio::test]
async fn messages_arrive_in_order_before_the_disconnect() {
    let (tx, rx) = flume::bounded(1);
    let send = async move {
        tx.send_async(1).await.unwrap();
        tx.send_async(2).await.unwrap();
    };
    let receive = async move {
        for expected in [Some(1), Some(2), None] {
            assert_eq!(rx.recv_async().await.ok(), expected);
        }
    };
    race(send, receive).await;
}

mod bugs {
    use super::*;

    /// A woken receiver that finds no message unlocks the channel before it rejoins the waiters.
    #[tokio::test]
    async fn an_overtaken_receiver_gets_the_next_message() {
        let (tx, rx) = flume::unbounded();
        let (producer, worker) = (tx.clone(), rx.clone());
        let worker = tokio::spawn(async move { worker.recv_async().await });
        settle().await;
        tx.send(1).unwrap();
        let _ = rx.try_recv();
        tokio::spawn(async move { producer.send(2) }).await.unwrap().unwrap();
        soon(worker).await.unwrap().unwrap();
    }
}
