//! Our tasks and channels as a peer.

use crate::peer::{Message, Peer};
use delay::{sync::mpsc, task};

/// Unbounded channels: a send is part of the step, as tokio's is part of the poll.
pub enum Unbounded {}

impl Peer for Unbounded {
    type Sender<T: Message> = mpsc::UnboundedSender<T>;
    type Receiver<T: Message> = mpsc::UnboundedReceiver<T>;

    fn channel<T: Message>() -> (Self::Sender<T>, Self::Receiver<T>) {
        mpsc::unbounded_channel()
    }

    async fn send<T: Message>(to: &Self::Sender<T>, message: T) {
        to.send(message).expect("the receiver is there");
    }

    async fn recv<T: Message>(from: &mut Self::Receiver<T>) -> T {
        from.recv().await.expect("a sender is there")
    }

    fn spawn(task: impl Future<Output = ()> + Send + 'static) {
        task::spawn(task);
    }
}

/// Channels with room for all: a send is awaited, and each is a scheduling point.
pub enum Bounded {}

impl Peer for Bounded {
    type Sender<T: Message> = mpsc::Sender<T>;
    type Receiver<T: Message> = mpsc::Receiver<T>;

    fn channel<T: Message>() -> (Self::Sender<T>, Self::Receiver<T>) {
        mpsc::channel(1_000)
    }

    async fn send<T: Message>(to: &Self::Sender<T>, message: T) {
        to.send(message).await.expect("the receiver is there");
    }

    async fn recv<T: Message>(from: &mut Self::Receiver<T>) -> T {
        from.recv().await.expect("a sender is there")
    }

    fn spawn(task: impl Future<Output = ()> + Send + 'static) {
        task::spawn(task);
    }
}
