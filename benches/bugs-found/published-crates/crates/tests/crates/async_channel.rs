//! async-channel delivers each accepted message once.
use crate::{race, settle, soon};

#[tokio::test]
async fn close_loses_no_accepted_message() {
    let (tx, rx) = async_channel::bounded(1);
    let drain = async move {
        rx.close();
        rx.recv().await.is_ok()
    };
    let (sent, received) = race(async move { tx.send(1).await.is_ok() }, drain).await;
    assert_eq!(sent, received);
}

#[tokio::test]
async fn an_overtaken_receiver_gets_the_next_message() {
    let (tx, rx) = async_channel::unbounded();
    let (producer, worker) = (tx.clone(), rx.clone());
    let worker = tokio::spawn(async move { worker.recv().await });
    settle().await;
    tx.try_send(1).unwrap();
    let _ = rx.try_recv();
    tokio::spawn(async move { producer.try_send(2) }).await.unwrap().unwrap();
    soon(worker).await.unwrap().unwrap();
}
