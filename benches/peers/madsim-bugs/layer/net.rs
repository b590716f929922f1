//! Named endpoints, whose messages arrive by madsim's timers.
//!
//! madsim's own network does not keep what the programs rely on. Its datagrams have no order per sender, and a receive
//! that `select!` cancels can lose one. Its connections lose no single message. Neither keeps a message for an endpoint
//! that is not bound yet. A message here costs one timer, and a datagram of madsim costs three.

use crate::{faults::Fault, node::fault_point, run::Run};
use madsim::{
    plugin,
    task::NodeId,
    time::{Instant, sleep_until},
};
use std::{
    collections::VecDeque,
    convert::Infallible,
    future::poll_fn,
    pin::pin,
    sync::{Arc, Mutex, MutexGuard, PoisonError},
    task::{Context, Poll, Waker},
};

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Delivery {
    PerSender,
    Unordered,
}

/// How `delay` shows messages, which has no meaning here.
pub struct Payload;

impl Payload {
    pub fn visible() -> Self {
        Self
    }

    pub fn debug() -> Self {
        Self
    }
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Address(usize);

pub struct Mail<M> {
    pub from: Address,
    pub message: M,
}

struct InFlight<M> {
    arrival: Instant,
    /// Later messages of its sender may overtake it.
    is_held: bool,
    mail: Mail<M>,
}

struct Inbox<M> {
    name: String,
    /// The node that has bound the endpoint.
    host: Option<NodeId>,
    /// True if the endpoint was dropped, as in a crash. Messages are lost until the endpoint is bound again.
    is_closed: bool,
    /// In the order of arrival.
    queue: VecDeque<InFlight<M>>,
    /// A timer wakes it at each arrival in the queue.
    receiver: Option<Waker>,
}

#[derive(Clone)]
pub struct Network<M> {
    delivery: Delivery,
    inboxes: Arc<Mutex<Vec<Inbox<M>>>>,
}

impl<M> Network<M> {
    pub fn with_payload(delivery: Delivery, _: Payload) -> Self {
        Self { delivery, inboxes: Arc::default() }
    }

    pub fn address(&self, name: &str) -> Address {
        let mut inboxes = self.inboxes();
        Address(inboxes.iter().position(|inbox| inbox.name == name).unwrap_or_else(|| {
            inboxes.push(Inbox {
                name: name.to_owned(),
                host: None,
                is_closed: false,
                queue: VecDeque::new(),
                receiver: None,
            });
            inboxes.len() - 1
        }))
    }

    pub fn endpoint(&self, name: &str) -> Endpoint<M> {
        let address = self.address(name);
        let inbox = &mut self.inboxes()[address.0];
        (inbox.host, inbox.is_closed) = (Some(plugin::node()), false);
        Endpoint { address, network: Self { delivery: self.delivery, inboxes: self.inboxes.clone() } }
    }

    fn inboxes(&self) -> MutexGuard<'_, Vec<Inbox<M>>> {
        self.inboxes.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn post(&self, to: Address, mail: Mail<M>) {
        let inbox = &mut self.inboxes()[to.0];
        let is_cut_off = |run: &Run| inbox.host.is_some_and(|host| run.nodes.is_cut_off(host));
        if inbox.is_closed || Run::with(|run| is_cut_off(run) || run.plan.injects(Fault::Loss)) {
            return;
        }
        let (is_held, latency) =
            Run::with(
                |Run { plan, .. }| {
                    if plan.injects(Fault::Hold) { (true, plan.duration()) } else { (false, plan.latency()) }
                },
            );
        let mut arrival = Instant::now() + latency;
        if self.delivery == Delivery::PerSender
            && let Some(previous) = inbox.queue.iter().rfind(|other| other.mail.from == mail.from && !other.is_held)
        {
            arrival = arrival.max(previous.arrival);
        }
        let place = inbox.queue.partition_point(|other| other.arrival <= arrival);
        inbox.queue.insert(place, InFlight { arrival, is_held, mail });
        if let Some(receiver) = &inbox.receiver {
            wake_at(arrival, receiver);
        }
    }
}

pub struct Endpoint<M> {
    address: Address,
    network: Network<M>,
}

impl<M> Endpoint<M> {
    pub fn address(&self) -> Address {
        self.address
    }

    pub fn network(&self) -> &Network<M> {
        &self.network
    }

    pub async fn send(&self, to: Address, message: M) -> Result<(), Infallible> {
        fault_point().await;
        self.network.post(to, Mail { from: self.address, message });
        Ok(())
    }

    /// Takes the message only when it returns, so it can be cancelled.
    pub async fn recv(&mut self) -> Mail<M> {
        poll_fn(|context| self.poll_arrival(context)).await;
        fault_point().await;
        self.network.inboxes()[self.address.0].queue.pop_front().expect("a message has arrived").mail
    }

    fn poll_arrival(&self, context: &Context<'_>) -> Poll<()> {
        let inbox = &mut self.network.inboxes()[self.address.0];
        if inbox.queue.front().is_some_and(|first| first.arrival <= Instant::now()) {
            return Poll::Ready(());
        }
        if !inbox.receiver.as_ref().is_some_and(|receiver| receiver.will_wake(context.waker())) {
            let receiver = inbox.receiver.insert(context.waker().clone());
            inbox.queue.iter().for_each(|message| wake_at(message.arrival, receiver));
        }
        Poll::Pending
    }
}

impl<M> Drop for Endpoint<M> {
    fn drop(&mut self) {
        let inbox = &mut self.network.inboxes()[self.address.0];
        (inbox.is_closed, inbox.receiver) = (true, None);
        inbox.queue.clear();
    }
}

/// A timer of madsim stays set when its `Sleep` is dropped, so a message needs no task.
fn wake_at(deadline: Instant, waker: &Waker) {
    let mut sleep = pin!(sleep_until(deadline));
    // `sleep_until` alone waits for at least a millisecond.
    sleep.as_mut().reset(deadline);
    if sleep.poll(&mut Context::from_waker(waker)).is_ready() {
        waker.wake_by_ref();
    }
}
