//! Atomic broadcast, which loses a committed write after a crash.
//!
//! Source: <https://github.com/apache/zookeeper/pull/2028> (ZOOKEEPER-4643). Mechanism: a follower stores the new
//! leader's epoch before that leader's history. After a crash between the two it has the newest epoch and an old log,
//! wins, and a committed write is cut off.
//!
//! The annotated version has two `sometimes!` lines. Each names a situation that the fixed program has to handle too.
//!
//! The ping is not made longer: it would exceed the patience of the followers, and no leader would last.

use super::Variant;
use crate::bugs::Version;
use delay::{
    monitor,
    net::{Address, Delivery, Endpoint, Network},
    prelude::*,
    storage::Cell,
    time::Duration,
};

const NAMES: [&str; 3] = ["s0", "s1", "s2"];
const PING: Duration = Duration::from_millis(100);

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Body {
    NewEpoch,
    Promise { current: u64, len: usize },
    NewLeader { history: Vec<u64> },
    Synced,
    Propose { at: usize, value: u64 },
    Logged { len: usize },
    Ping,
}
type Message = (u64, Body);

#[derive(PartialEq, Clone, Copy)]
enum Phase {
    Following,
    Discovering,
    Syncing,
    Serving,
}

#[derive(Debug)]
enum Seen {
    Committed(Vec<u64>),
    Serves { epoch: u64, history: Vec<u64> },
}

/// The values are the epochs in which they were written.
#[derive(Hash, Default)]
struct NothingIsLost(Vec<u64>);
impl Monitor for NothingIsLost {
    type Event = Seen;
    fn on(&mut self, seen: &Seen) -> Result<(), String> {
        match seen {
            Seen::Committed(log) if log.len() > self.0.len() => self.0.clone_from(log),
            Seen::Serves { epoch, history }
                if self.0.last().is_some_and(|last| last < epoch) && !history.starts_with(&self.0) =>
            {
                return Err(format!("{:?} was committed, and epoch {epoch} begins with {history:?}", self.0));
            }
            _ => {}
        }
        Ok(())
    }
}

async fn keep<T: Clone + Send + Sync + serde::Serialize + serde::de::DeserializeOwned + 'static>(
    cell: &Cell<T>,
    value: &T,
) {
    cell.write(value.clone()).await;
    cell.sync().await;
}

async fn tell(me: &Endpoint<Message>, peers: &[Address], message: Message) {
    for peer in peers {
        let _ = me.send(*peer, message.clone()).await;
    }
}

async fn server(net: Network<Message>, id: usize, version: Version, ping: Duration) {
    let mut me = net.endpoint(NAMES[id]);
    let peers = [1, 2].map(|n| net.address(NAMES[(id + n) % 3]));
    let [accepted_file, current_file] = ["acceptedEpoch", "currentEpoch"].map(|name| Cell::<u64>::open(name));
    let log_file = Cell::<Vec<u64>>::open("log");
    let mut accepted = accepted_file.read().await.unwrap_or(0);
    let mut current = current_file.read().await.unwrap_or(0);
    let mut log = log_file.read().await.unwrap_or_default();
    let mut phase = Phase::Following;
    if version == Version::Annotated {
        sometimes!(current > 1, "a server restarts after a change of leader");
    }
    loop {
        let patience = if phase == Phase::Serving { ping } else { Duration::from_millis(400 + 100 * id as u64) };
        let Ok(mail) = time::timeout(patience, me.recv()).await else {
            if phase == Phase::Serving {
                tell(&me, &peers, (accepted, Body::Ping)).await;
            } else {
                (phase, accepted) = (Phase::Discovering, accepted + 1);
                keep(&accepted_file, &accepted).await;
                tell(&me, &peers, (accepted, Body::NewEpoch)).await;
            }
            continue;
        };
        let (epoch, body) = mail.message;
        match body {
            Body::NewEpoch if epoch > accepted => {
                (phase, accepted) = (Phase::Following, epoch);
                keep(&accepted_file, &accepted).await;
                let _ = me.send(mail.from, (epoch, Body::Promise { current, len: log.len() })).await;
            }
            _ if epoch != accepted => {}
            Body::Promise { current: theirs, len }
                if phase == Phase::Discovering && (theirs, len) <= (current, log.len()) =>
            {
                (phase, current) = (Phase::Syncing, epoch);
                keep(&current_file, &current).await;
                tell(&me, &peers, (epoch, Body::NewLeader { history: log.clone() })).await;
            }
            Body::NewLeader { history } => {
                if version == Version::Annotated {
                    sometimes!(history.len() > log.len(), "a follower is behind its new leader");
                }
                (phase, current, log) = (Phase::Following, epoch, history);
                if version == Version::Correct {
                    keep(&log_file, &log).await;
                }
                keep(&current_file, &current).await;
                if version != Version::Correct {
                    keep(&log_file, &log).await;
                }
                let _ = me.send(mail.from, (epoch, Body::Synced)).await;
            }
            Body::Synced if phase == Phase::Syncing => {
                phase = Phase::Serving;
                announce(Seen::Serves { epoch, history: log.clone() });
                // A client's write.
                log.push(epoch);
                keep(&log_file, &log).await;
                tell(&me, &peers, (epoch, Body::Propose { at: log.len() - 1, value: epoch })).await;
            }
            Body::Propose { at, value } if current == epoch && at == log.len() => {
                log.push(value);
                keep(&log_file, &log).await;
                let _ = me.send(mail.from, (epoch, Body::Logged { len: log.len() })).await;
            }
            Body::Logged { len } if phase == Phase::Serving => announce(Seen::Committed(log[..len].to_vec())),
            _ => {}
        }
    }
}

pub(super) fn scenario(version: Version, variant: Variant) {
    monitor::register(NothingIsLost::default());
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    for (id, name) in variant.order(NAMES.into_iter().enumerate()) {
        let net = net.clone();
        Node::start(name, move || server(net.clone(), id, version, variant.period(PING)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::atomic::{AtomicU64, Ordering::Relaxed};

    #[test]
    #[ignore = "weekly tier"]
    fn two_conditions_lead_to_the_lost_write() {
        // The clock counts executions, at about the rate of a release build. A seed usually needs under a tenth of the budget.
        static EXECUTIONS: AtomicU64 = AtomicU64::new(0);
        let clock = || Duration::from_micros(250 * EXECUTIONS.load(Relaxed));
        let row = crate::programs::all().into_iter().find(|row| row.mutation == "zookeeper").unwrap();
        let checker = row.environment.budget(Duration::from_secs(100)).clock(clock);
        let measured = checker.measure(|| {
            EXECUTIONS.fetch_add(1, Relaxed);
            (row.body)(Version::Annotated)
        });
        let violation = measured.report.failure.expect("the search finds the bug").violation.to_string();
        assert!(violation.contains("was committed, and epoch"), "{violation}");
    }
}
