//! A broker that refuses a producer whose sequence numbers wrap around.
//!
//! Source: <https://github.com/redpanda-data/redpanda/issues/4854> (and pull 27832). Mechanism: a producer's sequence
//! numbers go from `i32::MAX` on to 0. The broker expects the smallest i32 there, and refuses the producer for good.

use super::Variant;
use crate::bugs::Version;
use delay::{
    Sym, assume,
    collections::HashMap,
    input,
    net::{Delivery, Network},
    prelude::*,
    time::Duration,
};
use std::collections::VecDeque;

type Seq = Sym<i32>;
const FOLLOWERS: [&str; 2] = ["f1", "f2"];

#[derive(Clone, Debug)]
enum Message {
    Produce { producer: u32, first: Seq, count: Seq, batch: usize },
    Produced { batch: usize, offset: usize },
    OutOfOrder { batch: usize },
    Replicate { offset: usize },
    Replicated { offset: usize },
}

fn advance(sequence: Seq, by: Seq) -> Seq {
    if sequence > Sym::new(i32::MAX) - by { by - (Sym::new(i32::MAX) - sequence) - 1 } else { sequence + by }
}

struct Recent {
    first: Seq,
    next: Seq,
    offset: usize,
}

async fn leader(net: Network<Message>, is_fixed: bool) {
    let mut me = net.endpoint("leader");
    let mut producers: HashMap<u32, VecDeque<Recent>> = HashMap::default();
    let (mut len, mut committed) = (0, 0);
    let mut waiting = Vec::new();
    loop {
        let mail = me.recv().await;
        match mail.message {
            Message::Produce { producer, first, count, batch } => {
                let recent = producers.entry(producer).or_default();
                let offset = if let Some(known) = recent.iter().find(|known| known.first == first) {
                    known.offset
                } else if recent.back().is_none_or(|last| last.next == first) {
                    let next = if is_fixed { advance(first, count) } else { first.wrapping_add(count) };
                    len += 1;
                    recent.push_back(Recent { first, next, offset: len });
                    if recent.len() > 5 {
                        recent.pop_front();
                    }
                    len
                } else {
                    let _ = me.send(mail.from, Message::OutOfOrder { batch }).await;
                    continue;
                };
                waiting.push((mail.from, batch, offset));
                if offset > committed {
                    for name in FOLLOWERS {
                        let _ = me.send(net.address(name), Message::Replicate { offset }).await;
                    }
                }
            }
            Message::Replicated { offset } => committed = committed.max(offset),
            _ => {}
        }
        let done: Vec<_> = waiting.extract_if(.., |(_, _, offset)| *offset <= committed).collect();
        for (to, batch, offset) in done {
            let _ = me.send(to, Message::Produced { batch, offset }).await;
        }
    }
}

async fn follower(net: Network<Message>, name: &'static str) {
    let mut me = net.endpoint(name);
    loop {
        let mail = me.recv().await;
        if let Message::Replicate { offset } = mail.message {
            let _ = me.send(mail.from, Message::Replicated { offset }).await;
        }
    }
}

pub(super) async fn scenario(version: Version, variant: Variant) {
    let is_fixed = version == Version::Correct;
    let patience = variant.period(Duration::from_secs(1));
    let mut first: Seq = input("first");
    let counts: [Seq; 2] = input("counts");
    assume(|| first >= 0 && counts.iter().all(|count| *count >= 1 && *count <= 1000));
    let net = Network::with_payload(Delivery::PerSender, Payload::debug());
    variant.both(
        || task::spawn_named("leader", leader(net.clone(), is_fixed)),
        || {
            for name in variant.order(FOLLOWERS) {
                task::spawn_named(name, follower(net.clone(), name));
            }
        },
    );
    let mut me = net.endpoint("producer");
    'batches: for (batch, count) in counts.into_iter().enumerate() {
        loop {
            let _ = me.send(net.address("leader"), Message::Produce { producer: 7, first, count, batch }).await;
            while let Ok(mail) = time::timeout(patience, me.recv()).await {
                match mail.message {
                    Message::Produced { batch: theirs, offset } if theirs == batch => {
                        assert_eq!(offset, batch + 1, "a batch was stored twice or not at all");
                        first = advance(first, count);
                        continue 'batches;
                    }
                    Message::OutOfOrder { batch } => panic!("batch {batch} is refused"),
                    _ => {}
                }
            }
        }
    }
}
