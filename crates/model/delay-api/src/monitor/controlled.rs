//! Monitors under test: the user's types, in the form in which an execution holds them.

use super::{
    Monitor,
    listener::{Ears, short_type_name},
};
use delay_core::live::{monitors, prints};
use delay_formats::{
    hash::{Domain, Fingerprint},
    site::Site,
};
use std::{
    any::{Any, TypeId},
    fmt,
    panic::Location,
};

struct Controlled<M> {
    monitor: M,
    /// The type of its own events, which most are.
    own: TypeId,
    ears: Ears,
}

impl<M: Monitor> monitors::Monitor for Controlled<M> {
    fn hears(&self, event: TypeId) -> bool {
        event == self.own || self.ears.get(event).is_some()
    }

    fn on(&mut self, event: &dyn Any) -> Result<(), String> {
        match event.downcast_ref() {
            Some(event) => self.monitor.on(event),
            None => self.ears.get(event.type_id()).map_or(Ok(()), |tell| tell(&mut self.monitor, event)),
        }
    }

    fn state(&self) -> (Fingerprint, bool) {
        (prints::of(Domain::Monitor, &self.monitor), self.monitor.is_hot())
    }

    fn shown(&self) -> String {
        let hot = if self.monitor.is_hot() { " (hot)" } else { "" };
        self.monitor.state_text().map_or_else(|| hot.to_owned(), |state| format!("{hot}: {state}"))
    }

    fn is_inconclusive(&self) -> bool {
        self.monitor.is_inconclusive()
    }

    fn explanation(&self) -> Option<String> {
        self.monitor.explanation()
    }
}

/// The execution and the number in it; none if there is no room.
pub(super) fn register<M: Monitor>(monitor: M) -> Option<(u64, usize)> {
    let controlled = Controlled { monitor, own: TypeId::of::<M::Event>(), ears: Ears::of::<M>() };
    monitors::register(short_type_name::<M>, Box::new(controlled))
}

/// Lets a monitor listen to another type of events.
pub(super) fn also<M: Monitor, E: Clone + 'static>(execution: u64, index: usize)
where
    M::Event: From<E>,
{
    monitors::change(execution, index, |controlled: &mut Controlled<M>| controlled.ears.add::<M, E>());
}

/// Tells the monitors of the execution.
pub(super) fn announce<E: fmt::Debug + 'static>(event: &E, site: &'static Location<'static>) {
    monitors::announce(event, event, short_type_name::<E>, Site::Caller(site));
}
