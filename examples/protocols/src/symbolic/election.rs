//! Leader election on a ring, for any distinct identifiers. It needs links that keep order.
//!
//! In each round an active node learns the numbers of the two active nodes before it. It stays active, for the nearer one, if that is the
//! greatest of the three. The number that comes back in one piece has won.
//!
//! Source: D. Dolev, M. Klawe, M. Rodeh, "An O(n log n) unidirectional distributed algorithm for extrema finding in a circle", 1982.

use delay::{
    Payload, Sym, assume, input,
    net::{Address, Delivery, Endpoint, Network},
    task,
};

/// What tells nodes apart.
pub type Id = Sym<u32>;

/// What goes round.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Message {
    /// The number of the active node before.
    First(Id),
    /// That of the one before it.
    Second(Id),
    /// The result.
    Winner(Id),
}

/// Takes part, and returns the winner.
pub async fn elect(id: Id, mut endpoint: Endpoint<Message>, successor: Address) -> Id {
    let (mut mine, mut neighbour, mut is_active, mut has_announced) = (id, id, true, false);
    let mut next = Some(Message::First(id));
    loop {
        if let Some(message) = next {
            endpoint.send(successor, message).await.expect("the successor waits for the result");
        }
        next = match endpoint.recv().await.message {
            Message::Winner(winner) if has_announced => return winner,
            Message::Winner(winner) => {
                endpoint.send(successor, Message::Winner(winner)).await.expect("the successor waits for the result");
                return winner;
            }
            message if !is_active => Some(message),
            Message::First(number) if number == mine => {
                has_announced = true;
                Some(Message::Winner(number))
            }
            Message::First(number) => {
                neighbour = number;
                Some(Message::Second(number))
            }
            Message::Second(number) => {
                is_active = neighbour > number && neighbour > mine;
                mine = neighbour;
                is_active.then_some(Message::First(mine))
            }
        };
    }
}

/// Every node learns the greatest identifier. Test it with `waiting = "deny"`, so that one that learns nothing is a failure too.
pub fn ring(nodes: usize, delivery: Delivery) {
    let ids: Vec<Id> = (0..nodes).map(|node| input(&format!("id[{node}]"))).collect();
    assume(|| (1..nodes).all(|node| !ids[..node].contains(&ids[node])));
    let greatest = ids.iter().copied().fold(Id::default(), Id::max);
    let net = Network::with_payload(delivery, Payload::visible());
    let name = |node: usize| format!("node {}", node % nodes);
    let endpoints: Vec<_> = (0..nodes).map(|node| net.endpoint(name(node))).collect();
    for (node, endpoint) in endpoints.into_iter().enumerate() {
        let election = elect(ids[node], endpoint, net.address(name(node + 1)));
        task::spawn_named(name(node), async move { assert_eq!(election.await, greatest, "another has won") });
    }
}
