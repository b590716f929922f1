//! A replicated ledger, whose recovery cuts off a confirmed entry.
//!
//! Source: <https://github.com/apache/bookkeeper/issues/2614>. Mechanism: recovery fences two of three bookies, and
//! asks all for the next entry. The third, which missed the fence, says that it has none, and then takes it from the
//! old writer: confirmed, and past the end.

use super::Variant;
use crate::bugs::Version;
use delay::{
    monitor,
    net::{Delivery, Endpoint, Network},
    prelude::*,
    select,
    time::Duration,
};
use std::collections::BTreeSet;

const BOOKIES: [&str; 3] = ["b0", "b1", "b2"];
const QUORUM: usize = 2;
const RETRY: Duration = Duration::from_secs(1);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Body {
    /// Entries count from 1. Each says that those before it are confirmed.
    Add {
        entry: u64,
        is_recovery: bool,
    },
    Fence,
    Read {
        entry: u64,
        fences: bool,
    },
    Yes,
    No,
    LastConfirmed(u64),
    Alive,
    Close(u64),
}
/// With the number of the request.
type Message = (u64, Body);

#[derive(Debug)]
enum Seen {
    Confirmed(u64),
    ClosedAt(u64),
}

#[derive(Hash, Default)]
struct NothingIsCutOff(u64, Option<u64>);
impl Monitor for NothingIsCutOff {
    type Event = Seen;
    fn on(&mut self, seen: &Seen) -> Result<(), String> {
        match *seen {
            Seen::Confirmed(entry) => self.0 = entry,
            Seen::ClosedAt(entry) => self.1 = Some(entry),
        }
        match self.1 {
            Some(end) if end < self.0 => Err(format!("entry {} is confirmed, and the ledger ends at {end}", self.0)),
            _ => Ok(()),
        }
    }
}

async fn metadata(net: Network<Message>) {
    let mut me = net.endpoint("metadata");
    loop {
        let mail = me.recv().await;
        if let (request, Body::Close(end)) = mail.message {
            announce(Seen::ClosedAt(end));
            let _ = me.send(mail.from, (request, Body::Yes)).await;
        }
    }
}

async fn bookie(net: Network<Message>, id: usize, variant: Variant) {
    let mut me = net.endpoint(BOOKIES[id]);
    let (mut entries, mut is_fenced) = (BTreeSet::<u64>::new(), false);
    let mut session = time::interval(variant.period(Duration::from_secs(3)));
    loop {
        let mail = select! {
            mail = me.recv() => mail,
            _ = session.tick() => {
                let _ = me.send(net.address("metadata"), (0, Body::Alive)).await;
                continue;
            }
        };
        let (request, body) = mail.message;
        let answer = match body {
            Body::Add { is_recovery: false, .. } if is_fenced => Body::No,
            Body::Add { entry, .. } => {
                entries.insert(entry);
                Body::Yes
            }
            Body::Fence => {
                is_fenced = true;
                Body::LastConfirmed(entries.last().map_or(0, |last| last - 1))
            }
            Body::Read { entry, fences } => {
                is_fenced |= fences;
                if entries.contains(&entry) { Body::Yes } else { Body::No }
            }
            _ => continue,
        };
        let _ = me.send(mail.from, (request, answer)).await;
    }
}

struct Client {
    me: Endpoint<Message>,
    request: u64,
    retry: Duration,
}

impl Client {
    /// Asks all, and again those that are silent, until the answers are enough for `decide`.
    async fn ask<T>(&mut self, servers: &[&str], body: Body, decide: impl Fn(&[Body]) -> Option<T>) -> T {
        self.request += 1;
        let mut silent: Vec<_> = servers.iter().map(|name| self.me.network().address(name)).collect();
        let mut answers = vec![];
        loop {
            for &server in &silent {
                let _ = self.me.send(server, (self.request, body.clone())).await;
            }
            let deadline = time::Instant::now() + self.retry;
            while let Ok(mail) = time::timeout_at(deadline, self.me.recv()).await {
                if mail.message.0 == self.request && silent.contains(&mail.from) {
                    silent.retain(|server| *server != mail.from);
                    answers.push(mail.message.1);
                    if let Some(outcome) = decide(&answers) {
                        return outcome;
                    }
                }
            }
        }
    }
}

/// True at `yes` agreeing answers, false at a quorum of refusals.
fn vote(yes: usize) -> impl Fn(&[Body]) -> Option<bool> {
    move |answers| {
        let count = |body| answers.iter().filter(|answer| **answer == body).count();
        (count(Body::Yes) >= yes).then_some(true).or((count(Body::No) >= QUORUM).then_some(false))
    }
}

async fn writer(net: Network<Message>, variant: Variant) {
    let mut client = Client { me: net.endpoint("writer"), request: 0, retry: variant.period(RETRY) };
    for entry in 1.. {
        time::sleep(Duration::from_millis(100)).await;
        if !client.ask(&BOOKIES, Body::Add { entry, is_recovery: false }, vote(QUORUM)).await {
            break;
        }
        announce(Seen::Confirmed(entry));
    }
}

async fn successor(net: Network<Message>, is_fixed: bool, variant: Variant) {
    let mut client = Client { me: net.endpoint("successor"), request: 0, retry: variant.period(RETRY) };
    time::sleep(Duration::from_millis(250)).await;
    let highest = |answers: &[Body]| {
        let known = answers
            .iter()
            .filter_map(|answer| if let Body::LastConfirmed(entry) = answer { Some(*entry) } else { None });
        known.max().filter(|_| answers.len() >= QUORUM)
    };
    let mut end = client.ask(&BOOKIES, Body::Fence, highest).await;
    while client.ask(&BOOKIES, Body::Read { entry: end + 1, fences: is_fixed }, vote(1)).await {
        end += 1;
        client.ask(&BOOKIES, Body::Add { entry: end, is_recovery: true }, vote(QUORUM)).await;
    }
    client.ask(&["metadata"], Body::Close(end), vote(1)).await;
}

pub(super) fn scenario(version: Version, variant: Variant) {
    let is_fixed = version == Version::Correct;
    monitor::register(NothingIsCutOff::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let servers = || {
        variant.both(
            || task::spawn_named("metadata", metadata(net.clone())),
            || {
                for (id, name) in variant.order(BOOKIES.into_iter().enumerate()) {
                    let net = net.clone();
                    Node::start(name, move || bookie(net.clone(), id, variant));
                }
            },
        )
    };
    let clients = || {
        variant.both(
            || task::spawn_named("writer", writer(net.clone(), variant)),
            || task::spawn_named("successor", successor(net.clone(), is_fixed, variant)),
        )
    };
    variant.both(servers, clients);
}
