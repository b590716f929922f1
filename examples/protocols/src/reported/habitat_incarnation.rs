//! A member of a SWIM group restarts and cannot convince the others that it lives.
//!
//! In SWIM a rumour of a member's death yields only to a higher incarnation number from that member. In Habitat and in
//! NodeDB a member counted from zero after each start, so what it said of itself lost against what the others had.
//!
//! Source: habitat-sh/habitat #5581; NodeDB-Lab/nodedb #243.

use super::Version;
use delay::{
    Payload, announce, checkpoint,
    monitor::{Monitor, register},
    net::{Address, Delivery, Endpoint, Network},
    node::Node,
    storage::Cell,
    task,
    time::{self, Duration},
};
use std::collections::BTreeSet;

const PING_TIMEOUT: Duration = Duration::from_secs(1);

type Incarnation = u32;

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
enum Message {
    Ping,
    Ack,
    Gossip(Rumour),
}

/// What is said of the subject. The greater of two wins: the later incarnation, and within one, death.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
struct Rumour {
    incarnation: Incarnation,
    health: Health,
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
enum Health {
    Alive,
    Dead,
}

/// An observer has changed its mind about the subject.
#[derive(Debug)]
struct Verdict {
    observer: Address,
    health: Health,
}

/// The member that may crash, and that all rumours are about.
async fn subject(net: Network<Message>, observers: [Address; 2], version: Version) {
    let mut endpoint = net.endpoint("subject");
    let stored = Cell::<Incarnation>::with_payload("incarnation", Payload::visible());
    let last = stored.read().await;
    let mut incarnation = match version {
        Version::Reported => 0,
        // Observers assume incarnation 0 before they have heard anything, so even a first life has to be past it.
        Version::Fixed => last.unwrap_or(0) + 1,
    };
    loop {
        stored.write(incarnation).await;
        stored.sync().await;
        let alive = Rumour { incarnation, health: Health::Alive };
        spread(&endpoint, alive, &observers).await;
        incarnation = serve_until_contradicted(&mut endpoint, alive).await.incarnation + 1;
    }
}

async fn serve_until_contradicted(endpoint: &mut Endpoint<Message>, own: Rumour) -> Rumour {
    loop {
        let received = endpoint.recv().await;
        match received.message {
            Message::Gossip(rumour) if rumour > own => return rumour,
            Message::Ping => {
                let _ = endpoint.send(received.from, Message::Ack).await;
            }
            _ => {}
        }
    }
}

async fn spread(endpoint: &Endpoint<Message>, rumour: Rumour, members: &[Address]) {
    for &member in members {
        let _ = endpoint.send(member, Message::Gossip(rumour)).await;
    }
}

struct Observer {
    endpoint: Endpoint<Message>,
    belief: Rumour,
}

impl Observer {
    fn new(endpoint: Endpoint<Message>) -> Self {
        Self { endpoint, belief: Rumour { incarnation: 0, health: Health::Alive } }
    }

    /// Pings the subject once, and tells everybody if it does not answer.
    async fn probe(&mut self, subject: Address, peer: Address) {
        let _ = self.endpoint.send(subject, Message::Ping).await;
        let acknowledged = async { while self.hear().await != Message::Ack {} };
        if time::timeout(PING_TIMEOUT, acknowledged).await.is_err() {
            self.weigh(Rumour { health: Health::Dead, ..self.belief });
            spread(&self.endpoint, self.belief, &[peer, subject]).await;
        }
    }

    async fn listen(mut self) {
        loop {
            checkpoint(&self.belief);
            self.hear().await;
        }
    }

    async fn hear(&mut self) -> Message {
        let message = self.endpoint.recv().await.message;
        if let Message::Gossip(rumour) = message {
            self.weigh(rumour);
        }
        message
    }

    fn weigh(&mut self, rumour: Rumour) {
        let belief = self.belief.max(rumour);
        if belief.health != self.belief.health {
            announce(Verdict { observer: self.endpoint.address(), health: belief.health });
        }
        self.belief = belief;
    }
}

/// Liveness: the subject always comes back, so in the end no observer holds it dead.
#[derive(Hash, Default)]
struct Rejoins {
    mourners: BTreeSet<String>,
}

impl Monitor for Rejoins {
    type Event = Verdict;

    fn on(&mut self, Verdict { observer, health }: &Verdict) -> Result<(), String> {
        match health {
            Health::Dead => self.mourners.insert(observer.name().to_owned()),
            Health::Alive => self.mourners.remove(observer.name()),
        };
        Ok(())
    }

    fn is_hot(&self) -> bool {
        !self.mourners.is_empty()
    }
}

/// One of three members is probed once, and both others must end up holding it alive. Needs a crash and a restart.
#[expect(clippy::unused_async, reason = "all scenarios have one signature")]
pub async fn scenario(version: Version) {
    register(Rejoins::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let observers = ["prober", "bystander"].map(|name| net.address(name));
    let node_net = net.clone();
    Node::start("subject", move || subject(node_net.clone(), observers, version));

    let [mut prober, bystander] = ["prober", "bystander"].map(|name| Observer::new(net.endpoint(name)));
    let (target, peer) = (net.address("subject"), net.address("bystander"));
    task::spawn_named("prober", async move {
        prober.probe(target, peer).await;
        prober.listen().await;
    });
    task::spawn_named("bystander", bystander.listen());
}
