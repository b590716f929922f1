//! Cluster sharding, in which a shard never runs again.
//!
//! Source: <https://github.com/akka/akka-core/pull/32976>. Mechanism: a shard that was handed off is given to the same
//! region again. The order to host it overtakes the news that the old shard has ended, so the region confirms and
//! starts nothing. Liveness.

use super::Variant;
use crate::bugs::Version;
use delay::{
    monitor,
    net::{Address, Delivery, Endpoint, Network},
    prelude::*,
    select,
    sync::{mpsc, oneshot},
    time::Duration,
};
use std::collections::{BTreeMap, BTreeSet};

const REGIONS: [&str; 2] = ["r0", "r1"];
const SHARDS: usize = 4;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Message {
    Register(usize),
    Registered,
    Host { shard: usize, round: u64 },
    Started { shard: usize, round: u64 },
    Rebalance(usize),
    BeginHandOff(usize),
    Buffering { shard: usize, region: usize },
    HandOff(usize),
    Stopped(usize),
}

#[derive(Debug)]
struct Serves(usize, bool);

#[derive(Hash, Default)]
struct EveryShardRuns([bool; SHARDS]);
impl Monitor for EveryShardRuns {
    type Event = Serves;
    fn on(&mut self, Serves(shard, serves): &Serves) -> Result<(), String> {
        if std::mem::replace(&mut self.0[*shard], *serves) && *serves {
            return Err(format!("shard {shard} runs twice"));
        }
        Ok(())
    }
    fn is_hot(&self) -> bool {
        self.0.contains(&false)
    }
}

async fn coordinator(net: Network<Message>, variant: Variant) {
    let mut me = net.endpoint("coordinator");
    let regions = REGIONS.map(|name| net.address(name));
    let (mut members, mut homes, mut round) = (BTreeSet::new(), BTreeMap::<usize, usize>::new(), 0);
    let (mut unconfirmed, mut moving) = (BTreeMap::<usize, u64>::new(), BTreeMap::<usize, BTreeSet<usize>>::new());
    let mut resend = time::interval(variant.period(Duration::from_secs(1)));
    loop {
        select! {
            mail = me.recv() => match mail.message {
                Message::Register(region) => {
                    members.insert(region);
                    let _ = me.send(mail.from, Message::Registered).await;
                }
                Message::Started { shard, round } if unconfirmed.get(&shard) == Some(&round) => {
                    unconfirmed.remove(&shard);
                }
                Message::Rebalance(shard) if homes.contains_key(&shard) && !unconfirmed.contains_key(&shard) => {
                    moving.insert(shard, members.clone());
                    for region in regions {
                        let _ = me.send(region, Message::BeginHandOff(shard)).await;
                    }
                }
                Message::Buffering { shard, region } => {
                    let is_last = moving.get_mut(&shard).is_some_and(|waiting| waiting.remove(&region) && waiting.is_empty());
                    if is_last {
                        let _ = me.send(regions[homes[&shard]], Message::HandOff(shard)).await;
                    }
                }
                Message::Stopped(shard) => {
                    moving.remove(&shard);
                    homes.remove(&shard);
                }
                _ => {}
            },
            _ = resend.tick() => for (&shard, &round) in &unconfirmed {
                let _ = me.send(regions[homes[&shard]], Message::Host { shard, round }).await;
            }
        }
        // A shard without a home goes to the region that has the fewest.
        for shard in 0..SHARDS {
            if members.len() == REGIONS.len() && !homes.contains_key(&shard) {
                let load = |region: &&usize| homes.values().filter(|home| home == region).count();
                let region = *members.iter().min_by_key(load).expect("all regions are members");
                round += 1;
                homes.insert(shard, region);
                unconfirmed.insert(shard, round);
                let _ = me.send(regions[region], Message::Host { shard, round }).await;
            }
        }
    }
}

async fn shard(
    me: Endpoint<Message>,
    id: usize,
    mut stop: oneshot::Receiver<Address>,
    ended: mpsc::UnboundedSender<usize>,
    variant: Variant,
) {
    announce(Serves(id, true));
    let mut passivation = time::interval(variant.period(Duration::from_secs(5)));
    let asker = loop {
        select! {
            asker = &mut stop => break asker.expect("the region stays"),
            _ = passivation.tick() => {}
        }
    };
    // The shard's entities take a moment to finish.
    time::sleep(Duration::from_millis(100)).await;
    announce(Serves(id, false));
    let _ = ended.send(id);
    let _ = me.send(asker, Message::Stopped(id)).await;
}

async fn region(net: Network<Message>, id: usize, is_fixed: bool, variant: Variant) {
    let (mut me, coordinator) = (net.endpoint(REGIONS[id]), net.address("coordinator"));
    // None: the shard is handing off.
    let mut shards = BTreeMap::<usize, Option<oneshot::Sender<Address>>>::new();
    let (mut is_registered, mut lives, mut deferred) = (false, 0, BTreeMap::new());
    let (ended, mut endings) = mpsc::unbounded_channel_with(Payload::visible());
    let mut retry = time::interval(variant.period(Duration::from_secs(2)));
    loop {
        let (number, round) = select! {
            mail = me.recv() => match mail.message {
                Message::Host { shard, round } if is_fixed && matches!(shards.get(&shard), Some(None)) => {
                    deferred.insert(shard, round);
                    continue;
                }
                Message::Host { shard, round } => (shard, round),
                Message::BeginHandOff(shard) => {
                    let _ = me.send(coordinator, Message::Buffering { shard, region: id }).await;
                    continue;
                }
                Message::HandOff(shard) => {
                    if let Some(stop) = shards.get_mut(&shard).and_then(Option::take) {
                        let _ = stop.send(coordinator);
                    }
                    continue;
                }
                message => {
                    is_registered |= message == Message::Registered;
                    continue;
                }
            },
            Some(shard) = endings.recv() => {
                shards.remove(&shard);
                let Some(round) = deferred.remove(&shard) else { continue };
                (shard, round)
            }
            _ = retry.tick() => {
                if !is_registered {
                    let _ = me.send(coordinator, Message::Register(id)).await;
                }
                continue;
            }
        };
        shards.entry(number).or_insert_with(|| {
            lives += 1;
            let name = format!("{}/shard{number}.{lives}", REGIONS[id]);
            let (stop, stopped) = oneshot::channel();
            task::spawn_named(name.clone(), shard(net.endpoint(name), number, stopped, ended.clone(), variant));
            Some(stop)
        });
        let _ = me.send(coordinator, Message::Started { shard: number, round }).await;
    }
}

pub(super) async fn scenario(version: Version, variant: Variant) {
    let is_fixed = version == Version::Correct;
    monitor::register(EveryShardRuns::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    variant.both(
        || task::spawn_named("coordinator", coordinator(net.clone(), variant)),
        || {
            for (id, name) in variant.order(REGIONS.into_iter().enumerate()) {
                let net = net.clone();
                Node::start(name, move || region(net.clone(), id, is_fixed, variant));
            }
        },
    );
    let operator = net.endpoint("operator");
    time::sleep(Duration::from_millis(2500)).await;
    let _ = operator.send(net.address("coordinator"), Message::Rebalance(0)).await;
}
