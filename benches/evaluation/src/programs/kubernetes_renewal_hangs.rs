//! Election by a lease, in which two leaders work at a time.
//!
//! Source: <https://github.com/kubernetes/kubernetes/issues/44887>. Mechanism: a leader looks at its deadline only
//! between two attempts to renew its lease. One attempt hangs for a minute, the lease runs out after 15 seconds, and a
//! second leader starts to work.
//!
//! The retry is not made longer: it would reach the deadline, and no renewal would be attempted. Time must be ordered,
//! or a leader of either version may stand still for longer than its lease.

use super::Variant;
use crate::bugs::Version;
use delay::{
    invariant,
    net::{Delivery, Endpoint, Network},
    prelude::*,
    time::{Duration, Instant},
};

const NAMES: [&str; 3] = ["a", "b", "c"];
const LEASE: Duration = Duration::from_secs(15);
const RENEW_DEADLINE: Duration = Duration::from_secs(10);
const REQUEST_TIMEOUT: Duration = Duration::from_mins(1);
const RETRY: Duration = Duration::from_secs(2);

#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
struct Record {
    holder: Option<usize>,
    version: u64,
}

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Body {
    Get,
    Update { holder: usize, version: u64 },
    Is(Record),
    Conflict,
}
/// With the number of the request.
type Message = (u64, Body);

async fn api_server(net: Network<Message>) {
    let (mut me, mut record) = (net.endpoint("api"), Record::default());
    loop {
        let mail = me.recv().await;
        let (request, body) = mail.message;
        let answer = match body {
            Body::Get => Body::Is(record),
            Body::Update { holder, version } if version == record.version => {
                record = Record { holder: Some(holder), version: version + 1 };
                Body::Is(record)
            }
            _ => Body::Conflict,
        };
        let _ = me.send(mail.from, (request, answer)).await;
    }
}

struct Elector {
    id: usize,
    retry: Duration,
    me: Endpoint<Message>,
    request: u64,
    observed: Record,
    /// By the own clock, from when the record was first seen.
    expiry: Instant,
}

impl Elector {
    async fn call(&mut self, body: Body) -> Option<Record> {
        self.request += 1;
        let api = self.me.network().address("api");
        self.me.send(api, (self.request, body)).await.ok()?;
        let answer = async {
            loop {
                let (request, answer) = self.me.recv().await.message;
                if request == self.request {
                    return answer;
                }
            }
        };
        let Ok(Body::Is(record)) = time::timeout(REQUEST_TIMEOUT, answer).await else { return None };
        if record != self.observed {
            (self.observed, self.expiry) = (record, Instant::now() + LEASE);
        }
        Some(record)
    }

    async fn acquire_or_renew(&mut self) -> bool {
        let Some(record) = self.call(Body::Get).await else { return false };
        if record.holder.is_some_and(|holder| holder != self.id) && Instant::now() < self.expiry {
            return false;
        }
        self.call(Body::Update { holder: self.id, version: record.version }).await.is_some()
    }

    /// Returns when the lease is lost.
    async fn keep(&mut self, mut deadline: Instant, is_fixed: bool) {
        loop {
            time::sleep(self.retry).await;
            let began = Instant::now();
            if began >= deadline {
                return;
            }
            let renewed = if is_fixed {
                let Ok(renewed) = time::timeout_at(deadline, self.acquire_or_renew()).await else { return };
                renewed
            } else {
                self.acquire_or_renew().await
            };
            if renewed {
                deadline = began + RENEW_DEADLINE;
            }
        }
    }
}

async fn candidate(net: Network<Message>, id: usize, retry: Duration, is_fixed: bool) {
    let mut elector = Elector {
        id,
        retry,
        me: net.endpoint(NAMES[id]),
        request: 0,
        observed: Record::default(),
        expiry: Instant::now(),
    };
    loop {
        let deadline = Instant::now() + RENEW_DEADLINE;
        if elector.acquire_or_renew().await && Instant::now() < deadline {
            observe(format!("leads/{}", NAMES[id]), true);
            elector.keep(deadline, is_fixed).await;
            observe(format!("leads/{}", NAMES[id]), false);
        }
        time::sleep(retry).await;
    }
}

pub(super) fn scenario(version: Version, variant: Variant) {
    let is_fixed = version == Version::Correct;
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    invariant("one leader", |seen| {
        let leaders: Vec<_> = seen.under::<bool>("leads/").filter(|(_, leads)| **leads).collect();
        if leaders.len() <= 1 { Ok(()) } else { Err(format!("{leaders:?}")) }
    });
    variant.both(
        || task::spawn_named("api", api_server(net.clone())),
        || {
            for (id, name) in variant.order(NAMES.into_iter().enumerate()) {
                let net = net.clone();
                Node::start(name, move || candidate(net.clone(), id, variant.period(RETRY), is_fixed));
            }
        },
    );
}
