//! Clients of a hash table on three replicas that compete for the lead, and one replica whose peers are the test.

use super::{Ballot, Bug, Message, Replica};
use crate::services::{
    Message as Any, MessageOf, Request, Ticket,
    agreement::{Agreement, Applied},
    client::{Client, Patience},
    machine::{HashTable, Single, table::Op},
    replica::{self, Group, Settings},
};
use delay::{
    Faults, Payload, announce,
    linearizability::{Linearizable, invoke, ret},
    monitor::register,
    net::{Delivery, Endpoint, Network},
    node::Node,
    task,
    time::{Duration, timeout},
};

type Net = Network<MessageOf<HashTable>>;

const PATIENCE: Duration = Duration::from_secs(1);

/// The names of the replicas.
pub const REPLICAS: [&str; 3] = ["r0", "r1", "r2"];

/// Whether the first two replicas hear of each other.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Links {
    /// All replicas reach each other.
    All,
    /// Each of them has the third only.
    Cut,
}

/// Three replicas that are woken so often, and lead when they are.
pub fn start(links: Links, ticks: [u32; 3], bug: Bug) -> Net {
    register(Agreement::default());
    register(Linearizable::new(Single(HashTable::default())));
    let net = Net::with_payload(Delivery::PerSender, Payload::visible());
    let addresses = |names: &[&str]| names.iter().map(|name| net.address(name)).collect();
    let group = Group { replicas: addresses(&REPLICAS), dispatchers: addresses(&["ada", "bob"]) };
    for ((id, name), ticks) in (0..).zip(REPLICAS).zip(ticks) {
        let (there, mut group): (Net, Group) = (net.clone(), group.clone());
        if links == Links::Cut && id < 2 {
            group.replicas[1 - usize::from(id)] = net.address("nowhere");
        }
        Node::start(name, move || {
            let replica = Replica::<HashTable>::new(id, group.clone(), 2, 0, bug);
            replica::run(there.endpoint(name), replica, Settings::small(ticks))
        });
    }
    net
}

/// A client of one of the replicas, which asks once, and stops when nobody answers.
fn ask(net: &Net, name: &'static str, at: &str, ops: Vec<Op>) {
    let via = u16::from(name == "bob");
    let patience = Patience { attempts: 1, ..Patience::default() };
    let mut client = Client::<HashTable>::new(net.endpoint(name), via, net.address(at), 1, patience);
    task::spawn_named(name, async move {
        for op in ops {
            invoke::<Single<HashTable>>(name, op.clone());
            let Ok(answer) = client.call(op).await else { return };
            ret::<Single<HashTable>>(name, answer);
        }
    });
}

/// Writes the one key.
pub fn put(value: &str) -> Op {
    Op::Put("k".into(), value.into())
}

/// Each client asks another replica.
pub fn two_lead(links: Links, ticks: [u32; 3], bug: Bug) {
    let net = start(links, ticks, bug);
    ask(&net, "ada", "r0", vec![put("a")]);
    ask(&net, "bob", "r1", vec![put("b")]);
}

/// Both clients ask the same replica, so that two slots are under way.
pub fn two_slots(links: Links, ticks: [u32; 3], bug: Bug) {
    let net = start(links, ticks, bug);
    ask(&net, "ada", "r0", vec![put("a")]);
    ask(&net, "bob", "r0", vec![put("b")]);
}

/// The third replica alone; the other two are the test. It has promised a ballot, and then hears of an older one.
pub async fn a_promise_is_kept(bug: Bug) {
    let (net, mut others) = alone(Faults::NONE.crash(1).restart(1), bug);
    let (older, newer) = (Ballot { round: 1, leader: 0 }, Ballot { round: 1, leader: 1 });
    say(&net, &others[1], Message::Prepare(newer)).await;
    // If it crashes with that, it says nothing.
    let promise = timeout(PATIENCE, others[1].recv()).await;
    if !promise.is_ok_and(|envelope| matches!(envelope.message, Any::Paxos(Message::Promise { .. }))) {
        return;
    }
    say(&net, &others[0], Message::Accept { ballot: older, slot: 0, batch: vec![request("ada", "a")] }).await;
    if let Ok(answer) = timeout(PATIENCE, others[0].recv()).await {
        assert_eq!(answer.message, Any::Paxos(Message::Refused(newer)));
    }
}

/// The replica has accepted a value that was never chosen, and then hears that the slot is chosen.
pub async fn what_was_missed_is_asked_for(bug: Bug) {
    let (net, mut others) = alone(Faults::NONE, bug);
    let (older, newer) = (Ballot { round: 1, leader: 0 }, Ballot { round: 1, leader: 1 });
    say(&net, &others[0], Message::Accept { ballot: older, slot: 0, batch: vec![request("ada", "a")] }).await;
    others[0].recv().await;
    let chosen = request("bob", "b");
    announce(Applied { replica: 1, place: 0, tickets: vec![chosen.ticket.clone()] });
    say(&net, &others[1], Message::Chosen(newer, 1)).await;
    assert_eq!(others[1].recv().await.message, Any::Paxos(Message::Ask(0)));
    say(&net, &others[1], Message::Learn(0, vec![chosen])).await;
    say(&net, &others[1], Message::Ask(0)).await;
    assert!(matches!(others[1].recv().await.message, Any::Paxos(Message::Learn(0, _))));
}

fn alone(faults: Faults, bug: Bug) -> (Net, [Endpoint<MessageOf<HashTable>>; 2]) {
    register(Agreement::default());
    let net = Net::with_payload(Delivery::PerSender, Payload::visible());
    let group = Group { replicas: REPLICAS.map(|name| net.address(name)).to_vec(), dispatchers: vec![] };
    let there = net.clone();
    Node::builder("r2").faults(faults).start(move || {
        let replica = Replica::<HashTable>::new(2, group.clone(), 2, 0, bug);
        replica::run(there.endpoint("r2"), replica, Settings::small(0))
    });
    let others = ["r0", "r1"].map(|name| net.endpoint(name));
    (net, others)
}

async fn say(net: &Net, from: &Endpoint<MessageOf<HashTable>>, message: Message<Op>) {
    let _ = from.send(net.address("r2"), Any::Paxos(message)).await;
}

fn request(client: &str, value: &str) -> Request<Op> {
    Request { ticket: Ticket { client: client.into(), session: 1, number: 1 }, via: 0, op: put(value) }
}
