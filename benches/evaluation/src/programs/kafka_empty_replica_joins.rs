//! A replicated log, which loses an acknowledged record to an empty replica.
//!
//! Source: <https://github.com/apache/kafka/pull/13489> (KIP-903). Mechanism: a leader asks that a replica which has
//! caught up be counted as in sync. Before the request arrives, the replica is back with an empty disk. It is counted,
//! and elected when the leader dies.

use super::Variant;
use crate::bugs::Version;
use delay::{
    monitor,
    net::{Delivery, Network},
    prelude::*,
    select,
    storage::Cell,
    time::Duration,
};

const NAMES: [&str; 2] = ["b0", "b1"];
const TICK: Duration = Duration::from_millis(200);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
struct View {
    version: u64,
    epoch: u64,
    leader: usize,
    in_sync: [bool; 2],
    lives: [u64; 2],
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Message {
    Alive { id: usize, life: u64 },
    View(View),
    Admit { id: usize, life: u64, version: u64 },
    Fetch { epoch: u64, life: u64, at: usize },
    Records { epoch: u64, at: usize, records: Vec<u64> },
    Produce(u64),
}

#[derive(Debug)]
enum Seen {
    Acknowledged(Vec<u64>),
    Leads { epoch: u64, log: Vec<u64> },
}

#[derive(Hash, Default)]
struct NothingIsLost(u64, Vec<u64>);
impl Monitor for NothingIsLost {
    type Event = Seen;
    fn on(&mut self, seen: &Seen) -> Result<(), String> {
        match seen {
            Seen::Acknowledged(log) if log.len() > self.1.len() => self.1.clone_from(log),
            Seen::Leads { epoch, log } if *epoch > self.0 && !log.starts_with(&self.1) => {
                return Err(format!("{:?} was acknowledged, and epoch {epoch} begins with {log:?}", self.1));
            }
            Seen::Leads { epoch, .. } => self.0 = self.0.max(*epoch),
            Seen::Acknowledged(_) => {}
        }
        Ok(())
    }
}

async fn controller(net: Network<Message>, is_fixed: bool, tick: Duration) {
    let mut me = net.endpoint("controller");
    let (mut view, mut silent) = (View { epoch: 1, in_sync: [true, false], ..View::default() }, [0; 2]);
    let mut ticks = time::interval(tick);
    let expel = |view: &mut View, id: usize| {
        if view.in_sync[id] {
            (view.in_sync[id], view.version) = (false, view.version + 1);
            if view.leader == id && view.in_sync[1 - id] {
                (view.leader, view.epoch) = (1 - id, view.epoch + 1);
            }
        }
    };
    loop {
        select! {
            mail = me.recv() => {
                match mail.message {
                    Message::Alive { id, life } if life >= view.lives[id] => {
                        if life > view.lives[id] && view.lives[id] > 0 {
                            expel(&mut view, id);
                        }
                        (view.lives[id], silent[id]) = (life, 0);
                    }
                    Message::Admit { id, life, version } if version == view.version => {
                        view.in_sync[id] = silent[id] <= 4 && (!is_fixed || life == view.lives[id]);
                        view.version += 1;
                    }
                    _ => {}
                }
                let _ = me.send(mail.from, Message::View(view)).await;
            }
            _ = ticks.tick() => for (id, missed) in silent.iter_mut().enumerate() {
                *missed += 1;
                if *missed > 4 && view.in_sync[1 - id] {
                    expel(&mut view, id);
                }
            }
        }
    }
}

/// A broker's log does not outlast a crash.
async fn broker(net: Network<Message>, id: usize, tick: Duration) {
    let mut me = net.endpoint(NAMES[id]);
    let (controller, other) = (net.address("controller"), net.address(NAMES[1 - id]));
    let lives = Cell::<u64>::open("lives");
    let life = lives.read().await.unwrap_or(0) + 1;
    lives.write(life).await;
    lives.sync().await;
    let (mut view, mut log, mut watermark, mut copied, mut asking) = (View::default(), vec![], 0, 0, None::<Message>);
    let leads = |view: View| view.leader == id && view.in_sync[id];
    let mut ticks = time::interval(tick);
    loop {
        let message = select! {
            mail = me.recv() => mail.message,
            _ = ticks.tick() => {
                let _ = me.send(controller, Message::Alive { id, life }).await;
                if let Some(request) = asking.clone() {
                    let _ = me.send(controller, request).await;
                }
                if view.epoch > 0 && view.leader != id {
                    let _ = me.send(other, Message::Fetch { epoch: view.epoch, life, at: log.len() }).await;
                }
                continue;
            }
        };
        match message {
            Message::View(new) if new.lives[id] == life && (new.epoch, new.version) > (view.epoch, view.version) => {
                if new.epoch > view.epoch && leads(new) {
                    (watermark, copied) = (log.len(), 0);
                    announce(Seen::Leads { epoch: new.epoch, log: log.clone() });
                } else if new.epoch > view.epoch {
                    log.clear();
                }
                (view, asking) = (new, None);
            }
            Message::Produce(value) if leads(view) => log.push(value),
            Message::Fetch { epoch, life, at } if leads(view) && epoch == view.epoch => {
                copied = at;
                if !view.in_sync[1 - id] && asking.is_none() && at >= watermark {
                    let request = asking.insert(Message::Admit { id: 1 - id, life, version: view.version });
                    let _ = me.send(controller, request.clone()).await;
                }
                let _ = me.send(other, Message::Records { epoch, at, records: log[at..].to_vec() }).await;
            }
            Message::Records { epoch, at, records } if epoch == view.epoch && at == log.len() => log.extend(records),
            _ => {}
        }
        let safe = if view.in_sync[1 - id] || asking.is_some() { copied } else { log.len() };
        if leads(view) && safe > watermark {
            watermark = safe;
            announce(Seen::Acknowledged(log[..safe].to_vec()));
        }
    }
}

pub(super) async fn scenario(version: Version, variant: Variant) {
    let is_fixed = version == Version::Correct;
    let tick = variant.period(TICK);
    monitor::register(NothingIsLost::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    variant.both(
        || task::spawn_named("controller", controller(net.clone(), is_fixed, tick)),
        || {
            for (id, name) in variant.order(NAMES.into_iter().enumerate()) {
                let net = net.clone();
                Node::start(name, move || broker(net.clone(), id, tick));
            }
        },
    );
    let producer = net.endpoint("producer");
    for value in 1..=3 {
        time::sleep(Duration::from_millis(150)).await;
        let _ = producer.send(net.address(NAMES[0]), Message::Produce(value)).await;
    }
}
