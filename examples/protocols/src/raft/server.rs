//! A server at work: it receives, follows the rules, stores, and only then sends.

use super::{
    Bug, Members, Message,
    protocol::{Memory, Raft},
};
use delay::{
    Payload, announce, checkpoint,
    net::{Address, Endpoint},
    storage::Cell,
    time::{Duration, Instant, timeout_at},
};

/// How many heartbeats a leader sends within the shortest election timeout.
const HEARTBEATS: u32 = 2;

/// Where a server's timeouts come from. A leader answers one with a heartbeat, any other server with an election.
#[derive(Clone, Copy, Hash, Debug)]
pub enum Timer {
    /// From its own clock.
    Clock {
        /// An election timeout is drawn from between this and twice this.
        shortest: Duration,
        /// Of those draws. Servers with the same seed may split their votes for ever.
        seed: u64,
    },
    /// From whoever sends it [`Message::Timeout`].
    External,
}

impl Timer {
    /// When it runs out, if it starts now.
    fn start(&mut self, raft: &Raft) -> Option<Instant> {
        let Self::Clock { shortest, seed } = self else { return None };
        if raft.leads() {
            return Some(Instant::now() + *shortest / HEARTBEATS);
        }
        let mut draws = fastrand::Rng::with_seed(*seed);
        let wait = shortest.mul_f64(1.0 + draws.f64());
        *seed = draws.get_seed();
        Some(Instant::now() + wait)
    }
}

/// Serves clients and the other servers, from what the node it runs on has stored.
pub async fn serve(mut endpoint: Endpoint<Message>, founders: Members, mut timer: Timer, bug: Bug) {
    let disk = Cell::<Memory>::with_payload("raft", Payload::visible());
    let mut raft = Raft::new(endpoint.address(), founders, disk.read().await.unwrap_or_default(), bug);
    let mut deadline = timer.start(&raft);
    loop {
        checkpoint(&(&raft, timer, deadline));
        let (from, message) = next(&mut endpoint, deadline).await;
        let stored = raft.memory();
        let effects = raft.handle(from, message);
        if raft.memory() != stored {
            disk.write(raft.memory()).await;
            disk.sync().await;
        }
        if effects.resets_timer {
            deadline = timer.start(&raft);
        }
        for progress in effects.progress {
            announce(progress);
        }
        for (to, message) in effects.messages {
            // What cannot be sent is lost, and the next timeout makes up for it.
            let _ = endpoint.send(to, message).await;
        }
    }
}

/// The next message and its sender; at the deadline, a timeout.
async fn next(endpoint: &mut Endpoint<Message>, deadline: Option<Instant>) -> (Address, Message) {
    let received = match deadline {
        Some(deadline) => timeout_at(deadline, endpoint.recv()).await.ok(),
        None => Some(endpoint.recv().await),
    };
    received.map_or((endpoint.address(), Message::Timeout), |envelope| (envelope.from, envelope.message))
}
