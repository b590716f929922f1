//! The user's monitors behind one object-safe trait, and which events each listens to.

use super::Monitor;
use delay_formats::panics::text_of;
use std::{
    any::{Any, TypeId},
    fmt,
    panic::{self, AssertUnwindSafe},
};

/// An event whose type is forgotten.
pub(crate) trait Told: Any + fmt::Debug {}

impl<E: Any + fmt::Debug> Told for E {}

/// A monitor whose type is forgotten.
pub(crate) trait Listener: Send {
    /// Hears an event of its own type.
    fn on(&mut self, event: &dyn Any) -> Result<(), String>;
    fn is_hot(&self) -> bool;
    fn is_inconclusive(&self) -> bool;
    fn explanation(&self) -> Option<String>;
}

impl<M: Monitor> Listener for M {
    fn on(&mut self, event: &dyn Any) -> Result<(), String> {
        event.downcast_ref::<M::Event>().map_or(Ok(()), |event| Monitor::on(self, event))
    }

    fn is_hot(&self) -> bool {
        Monitor::is_hot(self)
    }

    fn is_inconclusive(&self) -> bool {
        Monitor::is_inconclusive(self)
    }

    fn explanation(&self) -> Option<String> {
        Monitor::explanation(self)
    }
}

/// Tells a monitor an event of some type it listens to.
pub(crate) type Tell = fn(&mut dyn Listener, &dyn Any) -> Result<(), String>;

/// The types of events that a monitor listens to, each once.
pub(crate) struct Ears(Vec<(TypeId, Tell)>);

impl Ears {
    /// Listens only to the monitor's own event type.
    pub(crate) fn of<M: Monitor>() -> Self {
        Self(vec![(TypeId::of::<M::Event>(), |listener, event| listener.on(event))])
    }

    /// Listens to events of type `E` too, unless it does so already.
    pub(crate) fn add<M: Monitor, E: Clone + 'static>(&mut self)
    where
        M::Event: From<E>,
    {
        let event = TypeId::of::<E>();
        if self.get(event).is_none() {
            self.0.push((event, |listener, event| {
                event.downcast_ref::<E>().map_or(Ok(()), |event| listener.on(&M::Event::from(event.clone())))
            }));
        }
    }

    /// How it hears events of a type, if it does.
    pub(crate) fn get(&self, event: TypeId) -> Option<Tell> {
        self.0.iter().find(|(known, _)| *known == event).map(|(_, tell)| *tell)
    }
}

/// A monitor outside a controlled execution.
pub(crate) struct Registered {
    pub(crate) listener: Box<dyn Listener>,
    has_objected: bool,
    pub(crate) name: String,
    pub(crate) ears: Ears,
}

impl Registered {
    pub(crate) fn new<M: Monitor>(monitor: M) -> Self {
        Self { name: short_type_name::<M>(), listener: Box::new(monitor), has_objected: false, ears: Ears::of::<M>() }
    }

    /// Tells it an event, if it listens to its type; whether it is hot then. A panic is an objection with the panic's text, and who has
    /// objected listens no more.
    pub(crate) fn hear(&mut self, event: &dyn Told) -> Option<Result<bool, String>> {
        let event: &dyn Any = event;
        let ear = self.ears.get(event.type_id()).filter(|_| !self.has_objected)?;
        let listener = self.listener.as_mut();
        let said = panic::catch_unwind(AssertUnwindSafe(|| ear(listener, event).map(|()| listener.is_hot())));
        let said = said.unwrap_or_else(|payload| Err(text_of(payload.as_ref())));
        self.has_objected = said.is_err();
        Some(said)
    }

    /// Whether something is owed to it.
    pub(crate) fn is_hot(&self) -> bool {
        !self.has_objected && self.listener.is_hot()
    }
}

/// A type's name without the paths of its parts: what people call it.
pub(crate) fn short_type_name<T: ?Sized>() -> String {
    let full = std::any::type_name::<T>();
    let mut name = String::new();
    for part in full.split_inclusive(|c: char| !c.is_alphanumeric() && c != '_' && c != ':') {
        name.push_str(part.rsplit("::").next().unwrap_or(part));
    }
    name
}

/// The monitors of one watch or observer, in order of registration.
pub(crate) type Monitors = Vec<Registered>;
