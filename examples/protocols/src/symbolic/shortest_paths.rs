//! Shortest paths from one node, for any weights.
//!
//! A node that learns of a shorter way offers it to its successors. Every offer is acknowledged: the best one when all that the node
//! has offered is, any other at once. So the first node knows when the distances are final.
//!
//! Source: K. M. Chandy, J. Misra, "Distributed computation on graphs: shortest path algorithms", CACM 25(11), 1982. Differs: no weight
//! is negative, so there is no second phase.

use delay::{
    Payload, Sym, assume, input,
    net::{Address, Delivery, Endpoint, Envelope, Network},
    task,
};

/// A sum of weights.
pub type Length = Sym<u16>;

/// What nodes tell each other.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub enum Message {
    /// There is a way to you of this length, through me.
    Offer(Length),
    /// Nothing more will come of your offer.
    Ack,
    /// The distances are final.
    Stop,
}

/// A node of the graph.
#[derive(Debug)]
pub struct Node {
    endpoint: Endpoint<Message>,
    edges: Vec<(Address, Length)>,
    distance: Option<Length>,
    /// Who made the best offer, while that is not acknowledged.
    predecessor: Option<Address>,
    unacknowledged: usize,
}

impl Node {
    /// One with edges of these weights to these successors.
    pub const fn new(endpoint: Endpoint<Message>, edges: Vec<(Address, Length)>) -> Self {
        Self { endpoint, edges, distance: None, predecessor: None, unacknowledged: 0 }
    }

    /// Begins the computation, and ends it.
    pub async fn lead(mut self, others: &[Address]) {
        self.improve(Length::default()).await;
        while self.unacknowledged > 0 {
            let envelope = self.endpoint.recv().await;
            self.handle(envelope).await;
        }
        for other in others {
            self.send(*other, Message::Stop).await;
        }
    }

    /// Returns its distance, if it can be reached.
    pub async fn follow(mut self) -> Option<Length> {
        loop {
            match self.endpoint.recv().await {
                Envelope { message: Message::Stop, .. } => return self.distance,
                envelope => self.handle(envelope).await,
            }
        }
    }

    async fn handle(&mut self, Envelope { from, message, .. }: Envelope<Message>) {
        match message {
            Message::Offer(length) if self.distance.is_none_or(|distance| length < distance) => {
                if let Some(former) = self.predecessor.replace(from) {
                    self.send(former, Message::Ack).await;
                }
                self.improve(length).await;
            }
            Message::Offer(_) => self.send(from, Message::Ack).await,
            Message::Ack => self.unacknowledged -= 1,
            Message::Stop => {}
        }
        if let Some(predecessor) = self.predecessor.take_if(|_| self.unacknowledged == 0) {
            self.send(predecessor, Message::Ack).await;
        }
    }

    async fn improve(&mut self, distance: Length) {
        self.distance = Some(distance);
        self.unacknowledged += self.edges.len();
        for (successor, weight) in &self.edges {
            self.send(*successor, Message::Offer(distance + *weight)).await;
        }
    }

    async fn send(&self, to: Address, message: Message) {
        self.endpoint.send(to, message).await.expect("nobody stops while messages are under way");
    }
}

/// Each node has an edge to the next two, of any weight up to 15. In the end no edge leads to a shorter way.
pub async fn graph(nodes: usize) {
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let name = |node: usize| format!("node {node}");
    let pairs = (0..nodes).flat_map(|from| (from + 1..nodes).take(2).map(move |to| (from, to)));
    let weight = |from, to| input::<Length>(&format!("weight[{from}][{to}]"));
    let edges: Vec<(usize, usize, Length)> = pairs.map(|(from, to)| (from, to, weight(from, to))).collect();
    assume(|| edges.iter().all(|(.., weight)| *weight <= 15));
    let node = |node: usize| {
        let own = edges.iter().filter(|(from, ..)| *from == node);
        Node::new(net.endpoint(name(node)), own.map(|(_, to, weight)| (net.address(name(*to)), *weight)).collect())
    };
    let followers: Vec<_> = (1..nodes).map(|number| task::spawn_named(name(number), node(number).follow())).collect();
    node(0).lead(&(1..nodes).map(|number| net.address(name(number))).collect::<Vec<_>>()).await;
    let mut distances = vec![Length::default()];
    for follower in followers {
        distances.push(follower.await.expect("no node panics").expect("every node can be reached"));
    }
    for (from, to, weight) in edges {
        assert!(distances[to] <= distances[from] + weight, "the way through {from} to {to} is shorter");
    }
}
