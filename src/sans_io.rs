//! Drives libraries that do no I/O of their own, such as raft-rs, omnipaxos and foca.
//!
//! Implement [`Machine`] for one member of the cluster. [`boot`] brings the members to the state where the test gets
//! interesting, and [`start`] runs them on nodes from there. The guide's "Testing a consensus library" has an example.

use crate::{
    Payload,
    net::{Address, Endpoint, Network, SendError, Unsent},
    node::Node,
    storage::{Cell, Stored},
    time,
};
use std::{
    collections::VecDeque,
    fmt::Debug,
    pin::pin,
    sync::{Arc, Mutex, PoisonError},
    time::Duration,
};

/// Deliveries and rounds of ticks after which [`boot`] panics. No budget of the search can interrupt its loop.
const BOOT_EVENTS_MAX: u32 = 100_000;

/// One member of a cluster. Members address each other by their index in the cluster, from 0.
///
/// After each message or tick, a running node calls [`outgoing`](Self::outgoing), stores the result of
/// [`save`](Self::save) if it changed, calls [`publish`](Self::publish), and then sends the messages.
pub trait Machine: Send + 'static {
    /// What members send each other.
    type Message: Send + 'static;
    /// What survives a crash. Use `()` if nothing does.
    type Saved: Stored + PartialEq + Debug;

    /// Handles a message.
    fn receive(&mut self, message: Self::Message);

    /// Advances the member's logical clock by one tick.
    fn tick(&mut self);

    /// Takes the messages to send, each with the index of its receiver.
    fn outgoing(&mut self) -> Vec<(usize, Self::Message)>;

    /// Returns the state that must be durable before those messages are sent.
    fn save(&self) -> Self::Saved;

    /// Rebuilds the member with this index after a crash.
    fn recover(index: usize, saved: Self::Saved) -> Self;

    /// Shows the member's state to the test once it is durable, with [`observe`](crate::observe) or
    /// [`announce`](crate::announce). Does nothing by default.
    fn publish(&mut self) {}
}

/// Runs the machines in one fixed order until no message is in flight and `is_ready` returns true.
///
/// Messages are delivered in the order they were sent. When none is left, every machine ticks once. This is ordinary
/// set-up code: it takes no steps, delays, faults or virtual time, and **is not explored**.
///
/// # Panics
/// If the machines are not ready after 100,000 deliveries and rounds of ticks, or one sends to an index outside the cluster.
#[track_caller]
pub fn boot<M: Machine>(machines: &mut [M], mut is_ready: impl FnMut(&[M]) -> bool) {
    let mut in_flight: VecDeque<_> = machines.iter_mut().flat_map(M::outgoing).collect();
    for _ in 0..BOOT_EVENTS_MAX {
        if let Some((to, message)) = in_flight.pop_front() {
            check_receiver(to, machines.len());
            machines[to].receive(message);
            in_flight.extend(machines[to].outgoing());
        } else if is_ready(machines) {
            return;
        } else {
            machines.iter_mut().for_each(M::tick);
            in_flight.extend(machines.iter_mut().flat_map(M::outgoing));
        }
    }
    panic!(
        "the cluster did not boot in {BOOT_EVENTS_MAX} deliveries and rounds of ticks: the condition never holds, or the \
         machines never stop sending"
    );
}

/// Runs each machine on a node of its own, where the test's faults reach it, and returns the nodes.
///
/// The nodes and their endpoints are named `node-0`, `node-1` and so on. Each ticks every `period` for ever, so give
/// the test a `horizon`.
///
/// # Panics
/// If `period` is zero or the names are taken. A node panics if its machine sends to an index outside the cluster.
#[track_caller]
pub fn start<M: Machine>(
    net: &Network<M::Message>,
    machines: impl IntoIterator<Item = M>,
    period: Duration,
) -> Vec<Node> {
    assert!(!period.is_zero(), "the period between ticks must not be zero");
    let machines: Vec<M> = machines.into_iter().collect();
    let peers: Arc<[Address]> = (0..machines.len()).map(|index| net.address(format!("node-{index}"))).collect();
    let mut nodes = Vec::new();
    for (index, machine) in machines.into_iter().enumerate() {
        let member = Arc::new(Member {
            index,
            peers: Arc::clone(&peers),
            period,
            saved_first: machine.save(),
            machine_first: Mutex::new(Some(machine)),
        });
        let (net, name) = (net.clone(), peers[index].name());
        nodes.push(Node::start(name, move || Arc::clone(&member).run(net.endpoint(name))));
    }
    nodes
}

/// What a node starts from, each time it starts.
struct Member<M: Machine> {
    index: usize,
    peers: Arc<[Address]>,
    period: Duration,
    saved_first: M::Saved,
    machine_first: Mutex<Option<M>>,
}

impl<M: Machine> Member<M> {
    async fn run(self: Arc<Self>, mut endpoint: Endpoint<M::Message>) {
        let disk = Cell::with_payload("saved", Payload::debug());
        let (mut machine, mut durable) = self.load(&disk).await;
        let mut tick = pin!(time::sleep(self.period));
        loop {
            let outgoing = machine.outgoing();
            let saved = machine.save();
            if saved != durable {
                disk.write(saved.clone()).await;
                disk.sync().await;
                durable = saved;
            }
            machine.publish();
            for (to, message) in outgoing {
                check_receiver(to, self.peers.len());
                match endpoint.send(self.peers[to], message).await {
                    Ok(()) | Err(SendError(_, Unsent::Dropped)) => {}
                    Err(error) => panic!("cannot send to {}: {error}", self.peers[to]),
                }
            }
            crate::select! {
                envelope = endpoint.recv() => machine.receive(envelope.message),
                () = &mut tick => {
                    machine.tick();
                    tick.set(time::sleep(self.period));
                }
            }
        }
    }

    /// The search cannot see the mutex, so the disk decides between a first start and a restart.
    async fn load(&self, disk: &Cell<M::Saved>) -> (M, M::Saved) {
        if let Some(saved) = disk.read().await {
            return (M::recover(self.index, saved.clone()), saved);
        }
        disk.write(self.saved_first.clone()).await;
        disk.sync().await;
        let machine = self.machine_first.lock().unwrap_or_else(PoisonError::into_inner).take();
        (machine.expect("after the sync, every restart recovers"), self.saved_first.clone())
    }
}

#[track_caller]
fn check_receiver(to: usize, members: usize) {
    assert!(to < members, "a machine sent to index {to} in a cluster of {members}: indices start at 0");
}
