//! A replica throws away an acknowledged record when it restarts.
//!
//! A Kafka follower learns the high watermark, up to which all replicas have the log, one fetch later than the leader.
//! On a restart it cut its log back to the watermark it knew and fetched the rest again. If the leader had failed by
//! then, the rest was gone. KIP-101 finds the place to cut by leader epochs; here logs never diverge, so the fixed
//! replica cuts nothing.
//!
//! Source: apache/kafka #2743 and #2808 (KIP-101).

use super::Version;
use delay::{
    Faults, Payload,
    net::{Address, Delivery, Endpoint, Network},
    node::{Mail, Node},
    storage::Cell,
    time::{self, Duration},
};
use serde::{Deserialize, Serialize};

type Record = u32;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
enum Message {
    Produce(Record),
    Acknowledged,
    /// Also tells the leader that the follower has everything before `offset`.
    Fetch {
        offset: usize,
    },
    Fetched {
        offset: usize,
        records: Vec<Record>,
        watermark: usize,
    },
    Promote,
    Consume,
    Consumed(Vec<Record>),
}

#[derive(Clone, PartialEq, Eq, Hash, Debug, Default, Serialize, Deserialize)]
struct Log {
    records: Vec<Record>,
    watermark: usize,
}

#[derive(Clone, Copy)]
enum Role {
    Leader,
    FollowerOf(Address),
}

struct Replica {
    endpoint: Endpoint<Message>,
    disk: Cell<Log>,
    log: Log,
    role: Role,
    /// Who waits for the watermark to pass which offset.
    producers: Vec<(Address, usize)>,
    /// Who waits for records from which offset.
    fetch: Option<(Address, usize)>,
}

impl Replica {
    async fn recover(endpoint: Endpoint<Message>, role: Role, version: Version) -> Self {
        let disk = Cell::with_payload("log", Payload::visible());
        let mut log: Log = disk.read().await.unwrap_or_default();
        if version == Version::Reported {
            log.records.truncate(log.watermark);
        }
        Self { endpoint, disk, log, role, producers: Vec::new(), fetch: None }
    }

    async fn run(mut self) {
        loop {
            match self.role {
                Role::Leader => self.answer_waiting().await,
                Role::FollowerOf(leader) => self.send(leader, Message::Fetch { offset: self.log.records.len() }).await,
            }
            let received = self.endpoint.recv().await;
            self.handle(received.from, received.message).await;
            self.disk.write(self.log.clone()).await;
            self.disk.sync().await;
        }
    }

    async fn handle(&mut self, from: Address, message: Message) {
        match message {
            Message::Produce(record) => {
                self.producers.push((from, self.log.records.len()));
                self.log.records.push(record);
            }
            Message::Fetch { offset } => {
                self.log.watermark = self.log.watermark.max(offset);
                self.fetch = Some((from, offset));
            }
            // Any other offset answers a fetch from before a restart.
            Message::Fetched { offset, records, watermark } if offset == self.log.records.len() => {
                self.log.records.extend(records);
                self.log.watermark = watermark;
            }
            Message::Promote => self.role = Role::Leader,
            Message::Consume => self.send(from, Message::Consumed(self.log.records.clone())).await,
            _ => {}
        }
    }

    async fn answer_waiting(&mut self) {
        let watermark = self.log.watermark;
        let safe: Vec<_> = self.producers.extract_if(.., |(_, offset)| *offset < watermark).collect();
        for (producer, _) in safe {
            self.send(producer, Message::Acknowledged).await;
        }
        if let Some((follower, offset)) = self.fetch.take_if(|(_, offset)| *offset < self.log.records.len()) {
            let records = self.log.records[offset..].to_vec();
            self.send(follower, Message::Fetched { offset, records, watermark }).await;
        }
    }

    async fn send(&self, to: Address, message: Message) {
        // The other side may be down.
        let _ = self.endpoint.send(to, message).await;
    }
}

/// A record is acknowledged, the leader fails for good, and the promoted follower must have the record. Needs a crash
/// and a restart, which only the follower is open to.
pub async fn scenario(version: Version) {
    const RECORD: Record = 42;
    let net = Network::with_payload(Delivery::PerSender, Payload::visible());
    let (first, second) = (net.address("first"), net.address("second"));
    let replica = |name: &'static str, role| {
        let net = net.clone();
        move || {
            let net = net.clone();
            async move { Replica::recover(net.endpoint(name), role, version).await.run().await }
        }
    };
    let leader = Node::builder("first").mail(Mail::Kept).faults(Faults::NONE).start(replica("first", Role::Leader));
    Node::builder("second").mail(Mail::Kept).start(replica("second", Role::FollowerOf(first)));

    let mut client = net.endpoint("client");
    client.send(first, Message::Produce(RECORD)).await.expect("mail is kept");
    assert_eq!(client.recv().await.message, Message::Acknowledged);

    leader.crash().await;
    for request in [Message::Promote, Message::Consume] {
        client.send(second, request).await.expect("mail is kept");
    }
    // A request is lost if the replica crashes while it holds it.
    if let Ok(answer) = time::timeout(Duration::from_secs(1), client.recv()).await {
        assert_eq!(
            answer.message,
            Message::Consumed(vec![RECORD]),
            "the surviving replica lacks an acknowledged record"
        );
    }
}
