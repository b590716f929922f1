//! The messages and announcements of a failing execution that a passing one does not have.

use delay_core::live::event::Event;
use delay_formats::event::{Action, Verb};
use std::collections::{BTreeMap, BTreeSet};

/// What the tasks of a passing execution have sent, received and announced. The set is empty if there is no such execution.
pub(super) struct Usual(BTreeSet<(String, Action)>);

fn is_statement(Event { action, .. }: &Event) -> bool {
    action.verb.is_send() || action.verb.is_receipt() || action.verb.is_announcement()
}

/// An event of a failing execution that a passing one has only later, or not at all.
#[derive(Clone, Copy, Debug)]
pub struct Consequence {
    /// The index of the event.
    pub at: usize,
    /// The virtual time at which the passing execution has it.
    pub usual_time: Option<u64>,
}

/// The first such event among the `candidates`, which are indices of the `failing` events.
pub(super) fn consequence(
    failing: &[Event],
    passing: &[Event],
    candidates: impl Iterator<Item = usize>,
) -> Option<Consequence> {
    let is_telling = |event: &Event| {
        let is_routine = matches!(event.action.verb, Verb::SeesTimer | Verb::HasSlept | Verb::ReadsClock | Verb::Joins);
        event.user_site().is_some() && !is_routine && !event.is_fault() && !event.action.verb.is_panic()
    };
    candidates.filter(|at| is_telling(&failing[*at])).find_map(|at| {
        let is_same = |other: &&Event| (&other.process, &other.action) == (&failing[at].process, &failing[at].action);
        let usual_time =
            passing.iter().filter(is_same).nth(failing[..at].iter().filter(is_same).count()).map(|it| it.now);
        usual_time.is_none_or(|time| time > failing[at].now).then_some(Consequence { at, usual_time })
    })
}

impl Usual {
    pub(super) fn of(passing: &[Event]) -> Self {
        Self(passing.iter().filter(|it| is_statement(it)).map(|it| (it.process.clone(), it.action.clone())).collect())
    }

    /// Whether an `event` is a message or an announcement that the passing execution does not have in that task.
    pub(super) fn lacks(&self, event: &Event) -> bool {
        is_statement(event) && !self.0.is_empty() && !self.0.contains(&(event.process.clone(), event.action.clone()))
    }

    /// The indices of the unusual `events` that have last changed something. For each task and kind of event, that is the first event
    /// with the last value. Those of the `failing` task come first, and then the later ones.
    pub(super) fn news(&self, events: &[Event], failing: Option<&str>) -> Vec<usize> {
        let mut news = BTreeMap::new();
        for (at, event) in events.iter().enumerate().filter(|(_, event)| self.lacks(event)) {
            let known = news.entry((&event.process, event.action.without_numbers())).or_insert(at);
            if events[*known].action != event.action {
                *known = at;
            }
        }
        let mut news: Vec<usize> = news.into_values().collect();
        news.sort_by_key(|at| (Some(events[*at].process.as_str()) != failing, events.len() - at));
        news
    }
}
