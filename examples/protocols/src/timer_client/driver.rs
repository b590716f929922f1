//! A client of a server that may keep silent.

use super::{Bug, Client, Message, Patience, abstraction, timer};
use delay::{
    Payload,
    monitor::register,
    net::{Delivery, Endpoint, Network},
    task,
    time::Duration,
};

/// A client asks so many times. `start` is a timer.
pub async fn ask<F>(times: u32, start: impl Fn(Endpoint<Message>) -> F, bug: Bug)
where
    F: Future<Output = ()> + Send + 'static,
{
    register(Patience::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let mut client = Client::new(net.endpoint("client"), net.address("timer"), net.address("server"), bug);
    task::spawn_named("timer", start(net.endpoint("timer")));
    task::spawn_named("server", abstraction::server(net.endpoint("server")));
    for request in 1..=times {
        client.ask(request).await;
    }
}

/// A timer of one second.
pub async fn on_clock(endpoint: Endpoint<Message>) {
    timer::serve(endpoint, Duration::from_secs(1)).await;
}
