//! The transaction manager: transfers between two participants, which are single nodes, chains or majorities.

use super::{Account, Bug, finish, transfer};
use crate::services::{
    MessageOf, chain,
    client::{Client, Patience},
    clock::Ticks,
    dispatcher::Dispatcher,
    machine::{
        Machine, Participant,
        participant::{Op, Ret, Transaction},
    },
    multi_paxos,
    replica::{self, Group, Settings},
    single_node,
};
use delay::{
    Faults, Payload, flip,
    net::{Delivery, Network},
    node::Node,
    task,
};

type Net = Network<MessageOf<Participant>>;

/// A client of each participant.
type Clients = [Client<Participant>; 2];

const PARTICIPANTS: [&str; 2] = ["left", "right"];

/// What stands behind the address of a participant.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Replication {
    /// The abstraction of the other two.
    SingleNode,
    /// A dispatcher and a chain of two replicas.
    Chain,
    /// A dispatcher and three replicas, of which the first leads.
    MultiPaxos,
}

/// Ada makes transfers, to an account that may not exist. Bob takes each for abandoned and ends it. No money is lost or made.
pub async fn contested_transfers(replication: Replication, transfers: u32, bug: Bug) {
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    for name in PARTICIPANTS {
        start(&net, name, replication);
    }
    let of = |name: &str| PARTICIPANTS.map(|node| client(&net, &format!("{name} at {node}"), node));
    let mut ada = of("ada");
    insist(&mut ada[0], Op::Open("a".into(), 100)).await;
    if flip().await {
        insist(&mut ada[1], Op::Open("b".into(), 0)).await;
    }

    let mut bob = of("bob");
    for _ in 0..transfers {
        let last = ada[0].ticket().clone();
        let transaction = Transaction { number: last.number + 1, ..last };
        let ends = task::spawn_named("bob", async move { (end(&mut bob, &transaction, bug).await, bob) });
        let [left, right] = &mut ada;
        let (from, to) = (Account { at: left, name: "a" }, Account { at: right, name: "b" });
        let is_committed = match transfer(from, to, 70 / transfers, bug).await {
            Ok(is_committed) => is_committed,
            Err(unfinished) => end(&mut ada, &unfinished.transaction, bug).await,
        };
        let for_bob;
        (for_bob, bob) = ends.await.expect("nobody aborts it");
        assert_eq!(for_bob, is_committed, "ada and bob hear of different decisions");
    }

    let mut totals = 0;
    for client in &mut ada {
        assert_eq!(insist(client, Op::Undecided(9)).await, Ret::Undecided(vec![]));
        let Ret::Total(total) = insist(client, Op::Total).await else { panic!("that is no total") };
        totals += total;
    }
    assert_eq!(totals, 100, "money is lost or made");
}

/// A client that asks `node` once for each call.
pub fn client<M: Machine>(net: &Network<MessageOf<M>>, name: &str, node: &str) -> Client<M> {
    Client::new(net.endpoint(name), 0, net.address(node), 1, Patience { attempts: 1, ..Patience::default() })
}

async fn insist(client: &mut Client<Participant>, op: Op) -> Ret {
    loop {
        if let Ok(answer) = client.call(op.clone()).await {
            return answer;
        }
    }
}

async fn end([first, other]: &mut Clients, transaction: &Transaction, bug: Bug) -> bool {
    loop {
        if let Ok(is_committed) = finish(first, other, transaction.clone(), bug).await {
            return is_committed;
        }
    }
}

fn start(net: &Net, name: &'static str, replication: Replication) {
    let size = match replication {
        Replication::SingleNode => {
            return drop(task::spawn_named(name, single_node::serve::<Participant>(net.endpoint(name))));
        }
        Replication::Chain => 2,
        Replication::MultiPaxos => 3,
    };
    let replicas: Vec<_> = (0..size).map(|id| net.address(format!("{name} {id}"))).collect();
    let group = Group { replicas: replicas.clone(), dispatchers: vec![net.address(name)] };
    task::spawn_named(
        name,
        Dispatcher::<Participant>::new(net.endpoint(name), replicas.clone()).serve(Ticks::times(0)),
    );
    for (id, address) in (0..).zip(replicas) {
        let (net, group) = (net.clone(), group.clone());
        Node::builder(address.name().to_owned()).faults(Faults::NONE).start(move || {
            let (endpoint, group, master) = (net.endpoint(address.name()), group.clone(), net.address("master"));
            async move {
                if replication == Replication::Chain {
                    let replica = chain::Replica::<Participant>::new(id, group, master, chain::Bug::None);
                    replica::run(endpoint, replica.founded(), Settings::small(0)).await;
                } else {
                    let replica = multi_paxos::Replica::<Participant>::new(id, group, 2, 0, multi_paxos::Bug::None);
                    replica::run(endpoint, replica, Settings::small(u32::from(id == 0))).await;
                }
            }
        });
    }
}
