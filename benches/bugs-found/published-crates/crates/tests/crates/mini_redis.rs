//! mini-redis serves concurrent clients over TCP.
use crate::{listen, race, soon};
use mini_redis::{
    client::{self, Client},
    server,
};

async fn two_clients() -> (Client, Client) {
    let (listener, address) = listen().await;
    tokio::spawn(server::run(listener, std::future::pending::<()>()));
    (client::connect(address).await.unwrap(), client::connect(address).await.unwrap())
}

#[tokio::test]
async fn one_of_two_writers_sees_the_other() {
    async fn set_then_get(mut client: Client, own: &str, other: &str) -> bool {
        client.set(own, "1".into()).await.unwrap();
        client.get(other).await.unwrap().is_some()
    }
    let (a, b) = two_clients().await;
    assert_ne!(race(set_then_get(a, "a", "b"), set_then_get(b, "b", "a")).await, (false, false));
}

#[tokio::test]
async fn a_counted_subscriber_gets_the_message() {
    let (subscriber, mut publisher) = two_clients().await;
    let publish = async move { publisher.publish("news", "hi".into()).await.unwrap() };
    let (subscriber, count) = race(subscriber.subscribe(vec!["news".into()]), publish).await;
    let mut subscriber = subscriber.unwrap();
    if count == 1 {
        assert_eq!(soon(subscriber.next_message()).await.unwrap().unwrap().content, "hi");
    }
}
