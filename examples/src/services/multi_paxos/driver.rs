//! Clients of a hash table on three replicas that compete for the lead.

use super::{Bug, Replica};
use crate::services::{
    MessageOf,
    agreement::Agreement,
    client::{Client, Patience},
    machine::{HashTable, Single, table::Op},
    replica::{self, Group, Settings},
};
use delay::{
    Payload,
    linearizability::{Linearizable, invoke, ret},
    monitor::register,
    net::{Delivery, Network},
    node::Node,
    task,
};

type Net = Network<MessageOf<HashTable>>;

/// The names of the replicas.
pub const REPLICAS: [&str; 3] = ["r0", "r1", "r2"];

/// Whether the first two replicas hear of each other.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Links {
    /// They do.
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
