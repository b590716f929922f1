//! A store under test: the World knows what was written and what a crash may lose of it; the values are here.

use super::{Stored, handle::Contents, lock, opened_as_another, text};
use crate::{
    backend,
    payload::{Payload, View},
};
use delay_core::{
    ids::Message,
    live::{
        context::{self, Context, OpenStore},
        leaf::Leaf,
        point, prints,
        showing::{Purpose, text_for},
    },
    world::op::{Answer, Op, Store, StoreOp},
};
use delay_formats::{
    event::{Action, Verb},
    hash::Domain,
    settings::Keeps,
    site::Site,
};
use std::{
    sync::{Arc, Mutex},
    task::{self, Poll},
};

/// All that was written in this execution, by number.
type Values<T> = Mutex<Vec<(Message, T)>>;

pub(super) struct Controlled<T> {
    store: Store,
    execution: u64,
    values: Arc<Values<T>>,
    payload: Payload<T>,
}

impl<T> Clone for Controlled<T> {
    fn clone(&self) -> Self {
        Self { values: Arc::clone(&self.values), ..*self }
    }
}

impl<T: Stored> Controlled<T> {
    #[track_caller]
    pub(super) fn open(name: &str, keeps: Keeps, payload: Payload<T>) -> Self {
        match context::with(|context| Self::open_in(context, name, keeps, payload)) {
            Some(Some(controlled)) => controlled,
            Some(None) => opened_as_another(name),
            None => backend::misplaced(),
        }
    }

    /// None if it is open as something else.
    fn open_in(context: &mut Context, name: &str, keeps: Keeps, payload: Payload<T>) -> Option<Self> {
        let (node, execution) = (context.world.state.tasks.node_of(context.world.actor()), context.execution);
        let Answer::Store(store) = context.apply(Op::OpenStore(prints::of_text(Domain::Store, name), keeps)) else {
            crate::bug!("no store was opened")
        };
        if let Some(open) = context.cluster.stores.iter().find(|open| open.node == node && open.name == name) {
            let values = Arc::clone(&open.values).downcast().ok().filter(|_| open.keeps == keeps)?;
            return Some(Self { store, execution, values, payload });
        }
        let owner = node.map(|root| context.labels.process(&context.world, root));
        let label = owner.map_or_else(|| format!("{name:?}"), |owner| format!("{name:?} on {owner}"));
        context.labels.name_store(store, label);
        let values: Arc<Values<T>> = Arc::default();
        context.cluster.stores.push(OpenStore { node, name: name.to_owned(), keeps, values: Arc::clone(&values) as _ });
        Some(Self { store, execution, values, payload })
    }

    pub(super) fn write(&self, value: T, site: Site) -> Asking<T> {
        let access = StoreOp::Write(self.payload.content(&value));
        Asking { value: Some(value), ..self.access(access, site) }
    }

    pub(super) fn sync(&self, site: Site) -> Asking<T> {
        self.access(StoreOp::Sync, site)
    }

    pub(super) fn read(&self, site: Site) -> Asking<T> {
        self.access(StoreOp::Read, site)
    }

    fn access(&self, access: StoreOp, site: Site) -> Asking<T> {
        Asking { handle: self.clone(), leaf: Leaf::new(self.execution, site), access, value: None }
    }
}

pub(super) struct Asking<T> {
    handle: Controlled<T>,
    leaf: Leaf,
    access: StoreOp,
    /// Invariant: there is one until it was written, if it is a write.
    value: Option<T>,
}

impl<T: Stored> Asking<T> {
    pub(super) fn poll(&mut self, cx: &task::Context<'_>) -> Poll<Contents<T>> {
        let Self { handle, leaf, access, value } = self;
        if leaf.is_new() {
            handle.check_home();
        }
        let (store, access, site) = (handle.store, *access, leaf.site());
        let reads = access == StoreOp::Read;
        let (seen, held, is_torn, recording) = task::ready!(leaf.poll_with(
            cx,
            || Op::Store(store, access),
            |context, seen| {
                let (written, is_torn) = context.world.state.stores[store].stored();
                let held: Vec<Message> = if reads { written.collect() } else { Vec::new() };
                (seen, held, is_torn, context.recorder.is_some())
            }
        ));
        // The user's `Clone` stands for reading the disk, which is one op.
        let values = point::joined(|| handle.values_of(&held));
        if recording {
            let action = handle.action(access, value.as_ref(), &values);
            backend::within_if(handle.execution, |context| {
                context.record(site, |it| action.on(it.labels.store(store)));
            });
        }
        if let (Answer::Sent(message), Some(value)) = (seen, value.take()) {
            lock(&handle.values).push((message, value));
        }
        Poll::Ready(Contents { values, is_torn })
    }
}

impl<T: Stored> Controlled<T> {
    /// A store is its node's disk: one that is opened elsewhere would not lose what it should.
    #[track_caller]
    fn check_home(&self) {
        let abroad = backend::within(self.execution, |context| {
            let state = &context.world.state;
            (state.stores[self.store].node != state.tasks.node_of(context.world.actor()))
                .then(|| context.labels.store(self.store).to_owned())
        });
        if let Some(name) = abroad {
            panic!("the store {name} is used on another node than it was opened on: open it where it is used");
        }
    }

    fn values_of(&self, held: &[Message]) -> Vec<T> {
        let values = lock(&self.values);
        let value_of = |message: &Message| {
            let known = values.iter().find(|(other, _)| other == message);
            known.map_or_else(|| crate::bug!("{message:?} was stored without its value"), |(_, value)| value.clone())
        };
        held.iter().map(value_of).collect()
    }

    /// Without a payload that shows it, only a report shows the value: saved traces have the name of its type.
    fn text(&self, value: &T) -> String {
        if self.payload.shows() || context::with(|context| context.labels.is_narrated()) != Some(true) {
            return self.payload.text(value);
        }
        text_for(Purpose::Trace, || text::like_debug(value).unwrap_or_else(|| self.payload.text(value)))
    }

    fn action(&self, access: StoreOp, value: Option<&T>, held: &[T]) -> Action {
        match (access, value) {
            (StoreOp::Write(_), Some(value)) => Verb::WritesValue.with(self.text(value)),
            (StoreOp::Write(_), None) => Verb::WritesUnseen.into(),
            (StoreOp::Sync, _) => Verb::Syncs.into(),
            (StoreOp::Read, _) => {
                let held: Vec<String> = held.iter().map(|value| self.text(value)).collect();
                Verb::ReadsStore.with(format!("[{}]", held.join(", ")))
            }
        }
    }
}
