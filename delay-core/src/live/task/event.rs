//! What happened in an execution, in people's names.

use crate::{
    ids::{Message, Object},
    world::op::Store,
};
use delay_formats::{
    event::{self, Action, FAULTS},
    site::{Site, is_users},
    trace::Line,
    verdict::place,
};
use std::panic::Location;

/// One thing that happened, with what the engine knows about it.
#[derive(Clone, Debug, Default)]
pub struct Event {
    /// Number of the step it happened in; 0 is the set-up.
    pub step: u64,
    /// Virtual nanoseconds since the start.
    pub now: u64,
    /// The process.
    pub process: String,
    /// What it did.
    pub action: Action,
    /// The sentence for that action, for programs that read the events of a `Failure`. It is empty in all other events.
    pub text: String,
    /// Where in the user's code.
    pub place: Option<Site>,
    /// The same as std's type, which the use of a watched lock or atomic does not have.
    pub site: Option<&'static Location<'static>>,
    /// What it touches. Only known in a narrated execution.
    pub subject: Subject,
}

impl Event {
    pub fn is_fault(&self) -> bool {
        self.process == FAULTS || self.action.node().is_some()
    }

    /// The event's site, if that is in the user's code.
    pub fn user_site(&self) -> Option<Site> {
        self.place.filter(|site| is_users(*site))
    }

    /// A copy that has its `text`.
    #[must_use]
    pub fn with_text(&self) -> Self {
        Self { text: self.action.to_string(), ..self.clone() }
    }
}

/// What an event touches, to find the event that caused it.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub struct Subject {
    pub object: Option<Object>,
    pub(crate) store: Option<Store>,
    pub message: Option<Message>,
    /// The event is a timer that fires while its task also waits for a message.
    pub is_timeout: bool,
    /// The event is the announcement at which a monitor fails the execution.
    pub is_rejected: bool,
}

impl From<&Event> for Line {
    fn from(event: &Event) -> Self {
        // The virtual time follows from the steps, and the place in the code changes with every edit.
        Self { step: event.step, process: event.process.clone(), text: event.action.saved() }
    }
}

impl From<&Event> for event::Event {
    fn from(event: &Event) -> Self {
        let Event { step, now, process, action, .. } = event.clone();
        Self { step, now, process, action, place: event.user_site().map(place), ..Self::default() }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_keeps_what_an_edit_of_the_code_leaves_alone() {
        let event = |now| Event {
            step: 3,
            now,
            process: "p1".to_owned(),
            action: event::Verb::Ends.into(),
            ..Event::default()
        };
        let line = Line { step: 3, process: "p1".to_owned(), text: "ends".to_owned() };
        assert_eq!(Line::from(&event(0)), line);
        assert_eq!(Line::from(&event(5)), line);
    }
}
