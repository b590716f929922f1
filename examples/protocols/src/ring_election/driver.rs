//! An election in which every node runs.

use super::{Bug, Number, OneLeader, elect};
use delay::{
    Payload,
    monitor::register,
    net::{Delivery, Network},
};

/// Every node's application learns of the same leader, and it is the best node.
pub async fn election(delivery: Delivery, numbers: &[Number], bug: Bug) {
    register(OneLeader::default());
    let net = Network::with_payload(delivery, Payload::visible());
    for elected in elect(&net, numbers, bug) {
        assert_eq!(elected.await.ok(), numbers.iter().max().copied());
    }
}
