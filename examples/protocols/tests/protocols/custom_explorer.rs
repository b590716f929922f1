//! A delaying explorer of one's own, its soundness, and a bug it finds.

#[path = "../explorers/newest_first.rs"]
mod newest_first;

use crate::limits::{SEEK, WHOLE};
use delay::{
    Payload, delay_test,
    explorer::check_soundness,
    monitor::register,
    net::{Delivery, Network},
};
use delay_examples::ring_election::{Bug, OneLeader, elect};
use newest_first::NewestFirst;

#[test]
fn it_is_sound() {
    check_soundness(NewestFirst::default).expect("iterated delay brings up every enabled process");
}

#[delay_test(config = SEEK, explorer = NewestFirst::default(), mode = "ses", expect = "fail")]
async fn it_finds_two_leaders() {
    register(OneLeader::default());
    let net = Network::with_payload(Delivery::Unordered, Payload::visible());
    for elected in elect(&net, &[1, 2, 3], Bug::TrustsOrder) {
        let _ = elected.await;
    }
}

#[delay_test(config = WHOLE, explorer = NewestFirst::default(), mode = "ses")]
async fn it_visits_what_every_explorer_visits() {
    register(OneLeader::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    for elected in elect(&net, &[1, 2, 3], Bug::None) {
        assert_eq!(elected.await, Ok(3));
    }
}
