//! Scripted faults: a link drops its first matching message, or holds it back until a condition completes.
//!
//! A script is made of ordinary ops, so fingerprints, learned steps and reductions need to know nothing of it. The script has a
//! semaphore with one permit, and the sender that takes the permit has the first matching message. A held message goes through a
//! mailbox to a task, the *courier*, which awaits the condition and then sends the message.
//!
//! Invariant: no state outside the World decides what happens to a message.

use super::{
    Address, Delivery, Envelope,
    controlled::{Letter, Mailbox},
};
use crate::{
    backend,
    payload::View,
    sync::{
        mailbox::{Core, Kind},
        parcel::Parcel,
    },
};
use delay_core::{
    ids::{Object, Process},
    live::{
        context::{self, Context, TaskFuture},
        leaf::Leaf,
        point,
    },
    world::op::{Answer, Blueprint, Op, OwnOp, SemaphoreOp},
};
use delay_formats::{
    event::{Action, Verb},
    hash::Fingerprint,
    settings::splits::Class,
    site::Site,
};
use std::{future::poll_fn, sync::Arc};
use sync_wrapper::SyncWrapper;

/// What reports call a courier and its mailbox.
const NAME: &str = "script";

/// Makes the task of a courier. `Link::hold_until` creates it, because only there `M` is known to be `'static`.
type MakeTask<M> = Box<dyn FnOnce(Courier<M>) -> TaskFuture<'static> + Send>;

type Inbox<M> = Core<Held<M>, Letter<M>>;

/// A script as the test has written it.
pub(super) struct Script<M> {
    /// None if the message is dropped.
    hold: Option<SyncWrapper<MakeTask<M>>>,
    site: Site,
}

/// A script in an execution.
pub(super) struct Running<M> {
    execution: u64,
    /// The semaphore.
    claim: Object,
    /// The index of its entry in `Cluster::links`.
    number: usize,
    /// None if the message is dropped.
    courier: Option<Arc<Inbox<M>>>,
    site: Site,
}

/// The scripts that match one message, in the order of their links.
pub(super) struct Matched<M> {
    pub(super) to: Address,
    pub(super) letter: Letter<M>,
    pub(super) scripts: Vec<Arc<Running<M>>>,
}

/// A send that a courier completes later.
struct Held<M> {
    to: Address,
    mailbox: Arc<Mailbox<M>>,
    parcel: Parcel<Envelope<M>>,
}

struct Courier<M> {
    inbox: Arc<Inbox<M>>,
    letter: Letter<M>,
    /// The index of its entry in `Cluster::releases`.
    number: usize,
    site: Site,
}

impl<M> Script<M> {
    pub(super) fn drop_once(site: Site) -> Self {
        Self { hold: None, site }
    }

    pub(super) fn hold_until(condition: impl Future<Output = ()> + Send + 'static, site: Site) -> Self
    where
        M: 'static,
    {
        let make_task: MakeTask<M> = Box::new(|courier| Box::pin(courier.run(condition)));
        Self { hold: Some(SyncWrapper::new(make_task)), site }
    }

    /// Creates the script's objects in the present execution. `link` describes its link in results.
    pub(super) fn start(self, link: String, letter: Letter<M>) -> Running<M> {
        let Self { hold, site } = self;
        let created = context::with(|context| {
            let claim = context.apply(Op::NewShared(Blueprint::Semaphore(1))).object();
            context.labels.name_object(claim, "semaphore", None);
            context.cluster.links.push((link.clone(), false));
            (context.execution, claim, context.cluster.links.len() - 1)
        });
        let (execution, claim, number) = created.unwrap_or_else(|| backend::misplaced());
        let courier = hold.map(|make_task| {
            let courier = backend::within(execution, |context| Courier::new(context, link, letter, site));
            let inbox = Arc::clone(&courier.inbox);
            spawn(make_task.into_inner()(courier), claim, site);
            inbox
        });
        Running { execution, claim, number, courier, site }
    }
}

/// Spawns a courier, and tells the engine by which semaphore it can see that the courier holds a message.
fn spawn(task: TaskFuture<'static>, claim: Object, site: Site) {
    let _op = point::spawning();
    context::with(|context| {
        let courier = context.world.apply(Op::Own(OwnOp::Spawn), site).process();
        context.labels.name_process(courier, Some(NAME.into()), site);
        context.tasks.spawned.push((courier, task));
        context.record(site, |context| context.labels.spawn(&context.world, courier));
        context.cluster.couriers.retain(|(known, _)| *known != courier);
        context.cluster.couriers.push((courier, claim));
    });
}

impl<M> Running<M> {
    /// Whether the actor is the first to bring the script a message.
    fn claim(&self) -> bool {
        backend::within(self.execution, |context| {
            let is_first =
                !context.is_killed() && context.apply(SemaphoreOp::TryAcquire(1).on(self.claim)) != Answer::Empty;
            if let Some((_, matched)) = context.cluster.links.get_mut(self.number) {
                *matched |= is_first;
            }
            is_first
        })
    }
}

impl<M> Matched<M> {
    /// Gives the message to the first script that has had none yet. Returns false if the message is to be sent as usual.
    #[cold]
    pub(super) fn intercept(&self, mailbox: &Arc<Mailbox<M>>, parcel: &mut Parcel<Envelope<M>>, site: Site) -> bool {
        // One op, so that no crash comes between the claim and the handover.
        let _op = point::op(Class::Send);
        let Some(script) = self.scripts.iter().find(|script| script.claim()) else { return false };
        let (to, held) = (self.to, Held { to: self.to, mailbox: Arc::clone(mailbox), parcel: parcel.take() });
        let text = recorded_text(self.letter, &held);
        if let Some(courier) = &script.courier {
            // The courier's mailbox is unbounded and never closed.
            let _ = courier.send_now(held, site);
            record_fault(Verb::HoldsBack, text, to, script.site);
        } else {
            if let Some(text) = &text {
                context::with(|context| context.record(site, |_| Verb::SendsInVain.with(text).on(to.to_string())));
            }
            record_fault(Verb::Loses, text, to, script.site);
        }
        true
    }
}

impl<M> Courier<M> {
    fn new(context: &mut Context, link: String, letter: Letter<M>, site: Site) -> Self {
        let kind =
            Kind { delivery: Delivery::Fifo, capacity: u32::MAX, word: NAME, one_message: true, is_networked: false };
        context.cluster.releases.push((link, false));
        let number = context.cluster.releases.len() - 1;
        Self { inbox: Core::create(context, &kind, letter, Some(NAME)), letter, number, site }
    }

    async fn run(self, condition: impl Future<Output = ()>) {
        let Self { inbox, letter, number, site } = self;
        let mut leaf = Leaf::new(inbox.execution, site);
        let Some(mut held) = poll_fn(|cx| inbox.poll_receive(&mut leaf, cx)).await else { return };
        condition.await;
        record_fault(Verb::ReleasesMessage, recorded_text(letter, &held), held.to, site);
        let mut leaf = Leaf::new(inbox.execution, site);
        // If the endpoint is gone, the sender can no longer be told.
        let _ = poll_fn(|cx| held.mailbox.poll_send(&mut leaf, &mut held.parcel, cx)).await;
        context::with(|context| context.cluster.releases.get_mut(number).map(|(_, released)| *released = true));
    }
}

impl<M> View<Held<M>> for Letter<M> {
    fn content(&self, held: &Held<M>) -> Option<Fingerprint> {
        Some(held.to.print().and(self.content(held.parcel.value.as_ref()?)?))
    }

    fn text(&self, held: &Held<M>) -> String {
        held.parcel.value.as_ref().map_or_default(|envelope| self.text(envelope))
    }

    fn source(&self, held: &Held<M>) -> Option<&'static str> {
        self.source(held.parcel.value.as_ref()?)
    }
}

/// The message in words, if this execution is recorded.
fn recorded_text<M>(letter: Letter<M>, held: &Held<M>) -> Option<String> {
    context::with(|context| context.recorder.is_some())?.then(|| letter.text(held))
}

/// Records what a script does as a fault, so that no report folds it away.
fn record_fault(verb: Verb, message: Option<String>, to: Address, site: Site) {
    if let Some(message) = message {
        let action = Action { is_scripted: true, ..verb.with(message).on(to.to_string()) };
        context::with(|context| context.record_as(Process::FAULTS, site, action));
    }
}
