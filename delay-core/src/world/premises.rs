//! What a search takes for granted of the program from its beginning.
//!
//! A search begins with the cheapest premises. An execution that shows them to be wrong ends there, and the search begins anew
//! with others, which a trace carries. They are never changed during a search: which steps and alternatives a path has must
//! not depend on what other executions have shown.

use super::World;
use crate::ids::Object;
use delay_formats::settings::{Delivery, Fates, Premises};

impl World {
    /// The premises this execution needs, if the search has others.
    #[inline]
    pub fn lacks(&self) -> Option<Premises> {
        let has = self.environment.premises;
        let all = has.join(self.notes.needs);
        (all != has).then_some(all)
    }

    /// Whether what becomes of messages to a mailbox is decided when they are sent.
    #[inline]
    pub(super) fn decides_at_send(&self, to: Object) -> bool {
        self.environment.premises.fates == Fates::AtSend && self.mailboxes[to.index()].is_networked
    }

    /// Whether what time it is, is part of the state.
    #[inline]
    pub fn reads_clock(&self) -> bool {
        self.environment.premises.reads_clock
    }

    /// The actor looks for messages without waiting.
    pub(super) fn note_look(&mut self, object: Object) {
        let mailbox = &self.mailboxes[object.index()];
        if mailbox.is_networked && (self.may_harm() || mailbox.delivery != Delivery::Fifo || self.is_macro()) {
            // What the network does cannot wait for a receive.
            (self.notes.needs.fates, self.notes.must_stop) = (Fates::AtSend, true);
        }
    }

    /// An endpoint is dropped. A message that is still in it could have been refused instead, so its send commutes with others no more.
    /// And what is held back, or comes again, may find the name bound anew on its node: what nobody received.
    pub(super) fn note_dropped_endpoint(&mut self, object: Object) {
        let mailbox = &self.mailboxes[object.index()];
        let may_race = !mailbox.queue.is_empty() || mailbox.host.is_some() || self.is_hostile();
        if self.is_macro() && may_race || mailbox.host.is_some() && self.may_hold_back() {
            (self.notes.needs.fates, self.notes.must_stop) = (Fates::AtSend, true);
        }
    }

    /// A send finds its endpoint dropped: the other order of the same race.
    pub(super) fn note_refused_send(&mut self, to: Object) {
        let mailbox = &self.mailboxes[to.index()];
        if self.is_macro() && mailbox.is_networked && mailbox.host.is_none() {
            (self.notes.needs.fates, self.notes.must_stop) = (Fates::AtSend, true);
        }
    }
}
