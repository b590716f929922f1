//! Membership by probes, in which two members stay apart after an outage.
//!
//! Source: <https://github.com/caio/foca/issues/25>. Mechanism: whatever comes from a member that counts as down is
//! ignored, and answered with "you are down". After an outage two members think so of each other, and pass that answer
//! to and fro for ever. Liveness.

use super::Variant;
use crate::bugs::Version;
use delay::{
    monitor,
    net::{Delivery, Network},
    prelude::*,
    select,
    time::Duration,
};

const NAMES: [&str; 2] = ["a", "b"];

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Body {
    Ping,
    Ack,
    Hello,
    YouAreDown { identity: u64 },
}
/// With the identity of the sender.
type Message = (u64, Body);

#[derive(Debug)]
struct Alone(usize, bool);

#[derive(Hash, Default)]
struct TheyMeetAgain([bool; 2]);
impl Monitor for TheyMeetAgain {
    type Event = Alone;
    fn on(&mut self, Alone(id, is_alone): &Alone) -> Result<(), String> {
        self.0[*id] = *is_alone;
        Ok(())
    }
    fn is_hot(&self) -> bool {
        self.0.contains(&true)
    }
}

async fn member(net: Network<Message>, id: usize, is_fixed: bool, variant: Variant) {
    let (mut me, peer) = (net.endpoint(NAMES[id]), net.address(NAMES[1 - id]));
    let (mut identity, mut known, mut unanswered, mut is_down) = (0, 0, 0, false);
    let mut probes = time::interval(variant.period(Duration::from_secs(1)));
    let mut greetings = time::interval(Duration::from_secs(5));
    loop {
        let body = select! {
            mail = me.recv() => {
                let (theirs, body) = mail.message;
                if theirs > known {
                    (known, unanswered, is_down) = (theirs, 0, false);
                    announce(Alone(id, false));
                }
                let renews = body == Body::YouAreDown { identity } && (is_fixed || !is_down);
                identity += u64::from(renews);
                match body {
                    _ if theirs < known => continue,
                    _ if is_down => Body::YouAreDown { identity: theirs },
                    _ if renews => Body::Hello,
                    Body::Ping | Body::Hello => Body::Ack,
                    Body::Ack | Body::YouAreDown { .. } => {
                        unanswered = 0;
                        continue;
                    }
                }
            }
            _ = probes.tick() => {
                if !is_down && unanswered == 4 {
                    is_down = true;
                    announce(Alone(id, true));
                }
                if is_down {
                    continue;
                }
                unanswered += 1;
                Body::Ping
            }
            _ = greetings.tick() => Body::Hello,
        };
        let _ = me.send(peer, (identity, body)).await;
    }
}

pub(super) fn scenario(version: Version, variant: Variant) {
    let is_fixed = version == Version::Correct;
    monitor::register(TheyMeetAgain::default());
    let net = Network::with_payload(Delivery::Unordered, Payload::visible());
    for (id, name) in variant.order(NAMES.into_iter().enumerate()) {
        let net = net.clone();
        Node::start(name, move || member(net.clone(), id, is_fixed, variant));
    }
}
