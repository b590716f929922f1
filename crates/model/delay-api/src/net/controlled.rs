//! A network under test: its endpoints are mailboxes of the World.

use super::{
    Address, Delivery, Envelope, Link, SendError, Unsent,
    script::{Matched, Running},
    unknown,
};
use crate::{
    backend,
    owned::Owned,
    payload::{Payload, View},
    sync::{
        mailbox::{Core, Kind},
        parcel::Parcel,
    },
};
use delay_core::{
    ids::{Object, Process},
    live::{
        context::{self, Context},
        leaf::Leaf,
        point,
    },
    world::op::{MailboxOp, Op, Reception, Turn},
};
use delay_formats::{
    event::Verb,
    hash::{Fingerprint, IdMap},
    settings::{fault::BudgetId, splits::Class},
    site::Site,
};
use std::{
    sync::Arc,
    task::{self, Poll},
};

/// How the engine sees an envelope: its message by the user's payload, and always its sender.
pub(super) struct Letter<M>(Payload<M>);

impl<M> Clone for Letter<M> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<M> Copy for Letter<M> {}

impl<M> View<Envelope<M>> for Letter<M> {
    #[inline]
    fn content(&self, envelope: &Envelope<M>) -> Option<Fingerprint> {
        Some(envelope.from.print().and(self.0.content(&envelope.message)?))
    }

    fn copy(&self, envelope: &Envelope<M>) -> Option<Envelope<M>> {
        Some(Envelope { from: envelope.from, message: self.0.copy(&envelope.message)? })
    }

    fn copies(&self) -> bool {
        self.0.copies()
    }

    fn text(&self, envelope: &Envelope<M>) -> String {
        self.0.text(&envelope.message)
    }

    fn source(&self, envelope: &Envelope<M>) -> Option<&'static str> {
        Some(envelope.from.name())
    }
}

pub(super) type Mailbox<M> = Core<Envelope<M>, Letter<M>>;

/// A link, with the budget it pays from and its number among the links of the execution.
struct Known<M> {
    link: Arc<Link<M>>,
    budget: BudgetId,
    number: usize,
}

/// A link with its script.
type Scripted<M> = (Arc<Link<M>>, Arc<Running<M>>);

pub(super) struct Controlled<M> {
    execution: u64,
    delivery: Delivery,
    letter: Letter<M>,
    /// What may happen to which messages.
    links: Vec<Known<M>>,
    /// The links with scripts, in their order.
    scripts: Vec<Scripted<M>>,
    /// The mailbox of each endpoint, by the key of its address.
    mailboxes: Owned<IdMap<usize, Arc<Mailbox<M>>>>,
}

impl<M> Controlled<M> {
    pub(super) fn new(delivery: Delivery, payload: Payload<M>, links: Vec<Link<M>>) -> Self {
        let known = |link: Arc<Link<M>>| {
            let text = link.to_string();
            let known = context::with(|context| {
                // A link without faults spares messages: it need not match any.
                context.cluster.links.push((text, !link.faults.is_any()));
                (BudgetId(context.apply(Op::NewBudget(link.faults)).number() as u16), context.cluster.links.len() - 1)
            });
            let (budget, number) = known.unwrap_or_else(|| backend::misplaced());
            Known { link, budget, number }
        };
        let (letter, mut budgeted, mut scripts) = (Letter(payload), Vec::new(), Vec::new());
        for mut link in links {
            let (script, link) = (link.script.take(), Arc::new(link));
            // A link that only has a script leaves the budget of its other messages as it is.
            if script.is_none() || link.faults.is_any() {
                budgeted.push(known(Arc::clone(&link)));
            }
            if let Some(script) = script {
                let running = script.start(format!("scripted {link}"), letter);
                scripts.push((link, Arc::new(running)));
            }
        }
        let made = context::with(|context| (context.execution, Owned::new(context, IdMap::default())));
        let (execution, mailboxes) = made.unwrap_or_else(|| backend::misplaced());
        Self { execution, delivery, letter, links: budgeted, scripts, mailboxes }
    }

    /// Makes a name known.
    #[track_caller]
    pub(super) fn name(&self, address: Address) {
        if self.find(address).is_some() {
            return;
        }
        backend::within(self.execution, |context| {
            let delivery = self.delivery;
            let kind = Kind { delivery, capacity: u32::MAX, word: "endpoint", one_message: false, is_networked: true };
            let mailbox = Core::create(context, &kind, self.letter, Some(address.name()));
            self.mailboxes.of(context).insert(address.key(), mailbox);
        });
    }

    /// None if the name is unknown, or if this is another search or no execution at all.
    #[inline]
    fn find(&self, address: Address) -> Option<Arc<Mailbox<M>>> {
        context::with(|context| {
            self.mailboxes.is_owned_by(context).then(|| self.mailboxes.of(context).get(&address.key()).cloned())?
        })?
    }

    #[track_caller]
    #[inline]
    fn mailbox(&self, address: Address) -> Arc<Mailbox<M>> {
        let Some(mailbox) = self.find(address) else {
            // A network that is used outside its execution is reported as such.
            backend::within(self.execution, |_| ());
            unknown(address)
        };
        mailbox
    }

    /// Takes the receiving end of a name, if nobody has.
    #[track_caller]
    pub(super) fn bind(&self, address: Address) -> Option<Bound<M>> {
        let mailbox = self.mailbox(address);
        let is_free = backend::within(self.execution, |context| {
            context.apply(Op::Mailbox(mailbox.object, MailboxOp::Bind)).is_true()
        });
        is_free.then_some(Bound(mailbox))
    }

    #[track_caller]
    #[inline]
    pub(super) fn send(&self, to: Address, envelope: Envelope<M>, site: Site) -> Sending<M> {
        let budget = self.budget_for(to, &envelope);
        let by =
            (self.delivery == Delivery::PerSender).then(|| Process::of_endpoint(self.mailbox(envelope.from).object));
        let mailbox = self.mailbox(to);
        let scripts = if self.scripts.is_empty() { None } else { self.scripts_for(to, &envelope) };
        Sending { mailbox, leaf: Leaf::new(self.execution, site), parcel: Parcel::under(budget, by, envelope), scripts }
    }

    #[cold]
    fn scripts_for(&self, to: Address, Envelope { from, message }: &Envelope<M>) -> Option<Box<Matched<M>>> {
        let matching = self.scripts.iter().filter(|(link, _)| link.matches(*from, to, message));
        let scripts: Vec<_> = matching.map(|(_, script)| Arc::clone(script)).collect();
        (!scripts.is_empty()).then(|| Box::new(Matched { to, letter: self.letter, scripts }))
    }

    #[track_caller]
    pub(super) fn watch(&self, peer: Address, site: Site) -> Watching {
        let to = self.mailbox(peer).object;
        let _op = point::op(Class::Look);
        let signal = backend::within(self.execution, |context| {
            let signal = context.apply(Op::NewMailbox(Delivery::Fifo, u32::MAX, true)).object();
            context.labels.name_object(signal, "connection", Some(format!("the connection to {peer}").into()));
            context.apply(Op::Mailbox(signal, MailboxOp::WatchConnection(to)));
            signal
        });
        Watching { signal, peer, execution: self.execution, leaf: Leaf::new(self.execution, site), news: None }
    }

    /// Which budget pays for what happens to a message.
    fn budget_for(&self, to: Address, Envelope { from, message }: &Envelope<M>) -> BudgetId {
        let Some(known) = self.links.iter().find(|known| known.link.matches(*from, to, message)) else {
            return BudgetId::TEST;
        };
        context::with(|context| {
            if let Some((_, matched)) = context.cluster.links.get_mut(known.number) {
                *matched = true;
            }
        });
        known.budget
    }
}

/// Where an endpoint was bound and where it is used, if that is not one.
#[inline]
fn elsewhere(context: &Context, object: Object) -> Option<String> {
    let world = &context.world;
    let (home, here) = (world.state.mailboxes[object].node(), world.state.tasks.node_of(world.actor()));
    if home == here {
        return None;
    }
    let place = |node: Option<Process>| match node {
        Some(root) => format!("on {}", context.labels.process(world, root)),
        None => "outside any node".to_owned(),
    };
    let (home, here) = (place(home), place(here));
    Some(format!("was bound {home} and is used {here}"))
}

/// The receiving end of an endpoint.
pub(super) struct Bound<M>(Arc<Mailbox<M>>);

impl<M> Bound<M> {
    pub(super) fn unbind(&self) {
        self.0.drop_receiver(Reception::Open);
    }

    #[track_caller]
    #[inline]
    pub(super) fn recv(&self, address: Address, site: Site) -> Receiving<'_, M> {
        self.refuse_elsewhere(address);
        Receiving { mailbox: &self.0, leaf: Leaf::new(self.0.execution, site) }
    }

    #[track_caller]
    pub(super) fn try_recv(&self, address: Address, site: Site) -> Option<Envelope<M>> {
        self.refuse_elsewhere(address);
        self.0.receive_now(site).ok()
    }

    /// A node's endpoint is of no use elsewhere: it ends with its node.
    #[track_caller]
    #[inline]
    fn refuse_elsewhere(&self, address: Address) {
        if let Some(told) = backend::within(self.0.execution, |context| elsewhere(context, self.0.object)) {
            panic!("the endpoint {address} {told}: bind a name where its messages are received");
        }
    }
}

pub(super) struct Sending<M> {
    mailbox: Arc<Mailbox<M>>,
    leaf: Leaf,
    parcel: Parcel<Envelope<M>>,
    /// The scripts that match the message, until the first poll offers it to them.
    scripts: Option<Box<Matched<M>>>,
}

impl<M> Sending<M> {
    #[inline]
    pub(super) fn poll(&mut self, cx: &task::Context<'_>) -> Poll<Result<(), SendError<M>>> {
        if let Some(scripts) = self.scripts.take()
            && scripts.intercept(&self.mailbox, &mut self.parcel, self.leaf.site())
        {
            return Poll::Ready(Ok(()));
        }
        let sent = self.mailbox.poll_send(&mut self.leaf, &mut self.parcel, cx);
        sent.map_err(|envelope| SendError(envelope.message, Unsent::Dropped))
    }
}

pub(super) struct Receiving<'a, M> {
    mailbox: &'a Mailbox<M>,
    leaf: Leaf,
}

impl<M> Receiving<'_, M> {
    #[inline]
    pub(super) fn poll(&mut self, cx: &task::Context<'_>) -> Poll<Option<Envelope<M>>> {
        self.mailbox.poll_receive(&mut self.leaf, cx)
    }
}

/// Waits for a connection to break.
pub(super) struct Watching {
    signal: Object,
    peer: Address,
    execution: u64,
    leaf: Leaf,
    /// Set once the connection has broken. Noticing that takes a step, so the first poll is never ready.
    news: Option<Leaf>,
}

impl Watching {
    pub(super) fn poll(&mut self, cx: &task::Context<'_>) -> Poll<()> {
        let (signal, peer, site) = (self.signal, self.peer, self.leaf.site());
        if self.news.is_none() {
            task::ready!(self.leaf.poll_with(cx, || Op::Mailbox(signal, MailboxOp::Closed), |_, _| ()));
        }
        let seen = |context: &mut Context, _| context.record(site, |_| Verb::SeesConnectionBreak.on(peer.to_string()));
        self.news.get_or_insert_with(|| Leaf::new(self.execution, site)).poll_with(cx, || Op::Turn(Turn::Yield), seen)
    }
}

impl Drop for Watching {
    fn drop(&mut self) {
        backend::within_if(self.execution, |context| {
            context.apply(Op::Mailbox(self.signal, MailboxOp::ForgetConnection))
        });
    }
}
