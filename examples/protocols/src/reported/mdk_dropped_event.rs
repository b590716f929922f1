//! A `select!` cancels a branch that has already taken an event from its channel.
//!
//! In MDK one future both received an event and went on to process it, and it raced other branches. If one of those won
//! in the second half, the future was dropped with the event in it. Only the receive is safe to cancel.
//!
//! Source: marmot-protocol/mdk #712.

use super::Version;
use delay::{
    Payload, select,
    sync::mpsc,
    task,
    time::{self, Duration},
};

type Event = u32;

/// Anything else that the worker attends to.
struct Command;

struct Worker {
    relay: mpsc::Receiver<Event>,
    commands: mpsc::Receiver<Command>,
    application: mpsc::Sender<Event>,
}

impl Worker {
    async fn run(mut self, version: Version) {
        while let Some(event) = self.next_event(version).await {
            self.application.send(event).await.expect("the application reads to the end");
        }
    }

    async fn next_event(&mut self, version: Version) -> Option<Event> {
        loop {
            match version {
                Version::Reported => select! {
                    verified = async { Some(verify(self.relay.recv().await?).await) } => return verified,
                    Some(Command) = self.commands.recv() => {}
                },
                Version::Fixed => select! {
                    received = self.relay.recv() => return Some(verify(received?).await),
                    Some(Command) = self.commands.recv() => {}
                },
            }
        }
    }
}

async fn verify(event: Event) -> Event {
    time::sleep(Duration::from_millis(5)).await;
    event
}

/// Two events and a command reach the worker, and the application must get both events.
pub async fn scenario(version: Version) {
    const EVENTS: [Event; 2] = [1, 2];
    let (publish, relay) = mpsc::channel_with(8, Payload::debug());
    let (control, commands) = mpsc::channel(8);
    let (application, mut deliveries) = mpsc::channel_with(8, Payload::debug());
    task::spawn_named("worker", Worker { relay, commands, application }.run(version));
    let publisher = task::spawn_named("relay", async move {
        for event in EVENTS {
            publish.send(event).await.expect("the worker runs until the relay closes");
        }
    });
    // The worker can be through with both events by now, and gone.
    let _ = control.send(Command).await;
    publisher.await.expect("the relay is not aborted");

    let mut delivered = Vec::new();
    while let Some(event) = deliveries.recv().await {
        delivered.push(event);
    }
    assert_eq!(delivered, EVENTS, "an event was dropped");
}
