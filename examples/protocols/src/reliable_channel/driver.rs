//! Values that are sent over the channel, or over its abstraction.

use super::{
    Abstraction, Bug, Channel, ExactlyOnce, Sender, Value,
    client::{Books, book, pay},
    receive,
};
use delay::{
    Payload,
    monitor::register,
    net::{Delivery, Network},
    sync::mpsc,
    task,
};

/// A channel over a network whose delivery is as bad as it gets. What arrives comes out of the second.
pub fn implementation(bug: Bug) -> (Sender, mpsc::UnboundedReceiver<Value>) {
    let net = Network::with_payload(Delivery::Unordered, Payload::visible().cloned());
    let (host, arriving) = mpsc::unbounded_channel_with(Payload::visible());
    let receiver = net.endpoint("receiver");
    let sender = Sender::new(net.endpoint("sender"), receiver.address(), bug);
    task::spawn_named("receiver", receive(receiver, host, bug));
    (sender, arriving)
}

/// The same from the abstraction.
pub fn abstraction() -> (Abstraction, mpsc::UnboundedReceiver<Value>) {
    let (host, arriving) = mpsc::unbounded_channel_with(Payload::visible());
    (Abstraction::new(host), arriving)
}

/// Sends values, if the channel lasts so long, to a host that takes what it gets.
pub fn send(values: Value, (mut channel, mut arriving): (impl Channel + 'static, mpsc::UnboundedReceiver<Value>)) {
    task::spawn_named("host", async move { while arriving.recv().await.is_some() {} });
    task::spawn_named("client", async move {
        for value in tens(values) {
            if channel.send(value).await.is_err() {
                break;
            }
        }
    });
}

/// Payments, and a ledger that books them.
pub fn payments(count: Value, (channel, arriving): (impl Channel + 'static, mpsc::UnboundedReceiver<Value>)) {
    register(Books::default());
    task::spawn_named("ledger", book(arriving));
    task::spawn_named("payer", async move { pay(channel, &tens(count)).await });
}

/// Each value arrives once and in order.
pub fn exactly_once(values: Value, bug: Bug) {
    register(ExactlyOnce::default());
    send(values, implementation(bug));
}

fn tens(count: Value) -> Vec<Value> {
    (1..=count).map(|number| 10 * number).collect()
}
