//! The task that polls an event loop waits for room that only polling can make.
//!
//! A client of rumqtt queues what it publishes in a bounded channel, which the event loop empties while it is polled.
//! Applications published from the polling task. That works until incoming messages win often enough to fill the queue.
//!
//! Source: bytebeamio/rumqtt #263 and #1025.

use super::Version;
use delay::{Payload, select, sync::mpsc, task};

type Packet = u32;

struct EventLoop {
    incoming: mpsc::Receiver<Packet>,
    queued: mpsc::Receiver<Packet>,
    outgoing: mpsc::UnboundedSender<Packet>,
}

impl EventLoop {
    /// Writes out what is queued until a packet comes in; `None` once the broker has hung up.
    async fn poll(&mut self) -> Option<Packet> {
        loop {
            select! {
                received = self.incoming.recv() => return received,
                Some(packet) = self.queued.recv() => self.outgoing.send(packet).expect("the wire is read to its end"),
            }
        }
    }
}

/// An application that publishes again whatever it receives.
async fn echo(mut event_loop: EventLoop, queue: mpsc::Sender<Packet>, version: Version) {
    while let Some(packet) = event_loop.poll().await {
        let queue = queue.clone();
        let publish = async move {
            // The connection may be over before there is room.
            let _ = queue.send(packet).await;
        };
        match version {
            Version::Reported => publish.await,
            Version::Fixed => drop(task::spawn(publish)),
        }
    }
}

/// A broker sends three packets to an application whose queue holds one, and the application must get through them.
pub async fn scenario(version: Version) {
    let (queue, queued) = mpsc::channel_with(1, Payload::debug());
    let (broker, incoming) = mpsc::channel_with(8, Payload::debug());
    let (outgoing, mut wire) = mpsc::unbounded_channel_with(Payload::debug());
    task::spawn_named("broker", async move {
        for packet in 1..=3 {
            broker.send(packet).await.expect("the application runs until the broker hangs up");
        }
    });
    let application = task::spawn_named("application", echo(EventLoop { incoming, queued, outgoing }, queue, version));
    application.await.expect("the application is not aborted");
    while wire.recv().await.is_some() {}
}
