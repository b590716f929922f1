//! Recognises the events and the tasks of a pin in an edited program.
//!
//! Edits change values, add fields, and renumber unnamed tasks. So an event is known by its *shape*: its verb, the kind of its
//! message and its peer. An unnamed or renamed task is known by the shapes of its events.

use delay_formats::{
    event::{Action, Verb},
    hash::IdSet,
    trace::incident::Shape,
};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// The maximum number of unnamed tasks, of the pin and of the program each, that are compared with each other.
const COMPARED_MAX: usize = 32;

/// The role of a task that stands for none of the pin's tasks.
const NO_ROLE: Id = Id::MAX;

/// The number of a name, a shape or a text.
pub(super) type Id = usize;

/// An event, in a form that is cheap to compare.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(super) struct Sign {
    /// The task, as the pin calls it.
    pub(super) role: Id,
    pub(super) shape: Id,
    pub(super) text: Id,
}

impl Sign {
    /// What two events share if they differ only in their values.
    pub(super) fn kind(self) -> (Id, Id) {
        (self.role, self.shape)
    }

    pub(super) fn is_like(self, other: Self) -> bool {
        self.shape == other.shape && self.role == other.role
    }
}

/// The shapes and texts of each task's events.
type Repertoires = BTreeMap<Id, BTreeSet<Id>>;

/// Numbers the events of a pin and of all executions around it.
#[derive(Default)]
pub(super) struct Signs {
    ids: BTreeMap<String, Id>,
    /// By the saved form of an event, its verb and the numbers of its shape and its text. An ignored event has no numbers.
    texts: BTreeMap<String, (Verb, Option<(Id, Id)>)>,
    nodes: BTreeSet<String>,
    unnamed: IdSet<Id>,
    pinned: Repertoires,
    seen: Repertoires,
    /// The tasks that do not play the role of their own name.
    cast: BTreeMap<Id, Id>,
    /// Whether `cast` applies. A cast is a guess, so some executions go by the names alone.
    pub(super) is_cast: bool,
}

impl Signs {
    /// The sign of the pin's next event.
    pub(super) fn of_pinned(&mut self, process: &str, action: &Action) -> Option<Sign> {
        self.nodes.extend((action.verb == Verb::StartsNode).then(|| action.object.clone()));
        let ((shape, text), role) = (self.read(action)?, self.id(process));
        self.pinned.entry(role).or_default().extend([shape, text]);
        Some(Sign { role, shape, text })
    }

    /// The sign of an event that has just happened.
    pub(super) fn of_event(&mut self, process: &str, action: &Action) -> Option<Sign> {
        let ((shape, text), task) = (self.read(action)?, self.id(process));
        let seen = self.seen.entry(task).or_default();
        if seen.insert(text) {
            seen.insert(shape);
        }
        Some(Sign { role: self.played_by(task), shape, text })
    }

    pub(super) fn role(&mut self, process: &str) -> Id {
        let task = self.id(process);
        self.played_by(task)
    }

    /// Whether any execution has had an event with this shape or text.
    pub(super) fn has_seen(&self, id: Id) -> bool {
        self.seen.values().any(|seen| seen.contains(&id))
    }

    /// The verbs of all events that any execution has had.
    pub(super) fn seen_verbs(&self) -> BTreeSet<Verb> {
        let seen = self.texts.values().filter(|(_, read)| read.is_some_and(|(_, text)| self.has_seen(text)));
        seen.map(|(verb, _)| *verb).collect()
    }

    /// Whether the pin has an event of this kind.
    pub(super) fn is_pinned(&self, sign: Sign) -> bool {
        self.pinned.get(&sign.role).is_some_and(|pinned| pinned.contains(&sign.shape))
    }

    /// Gives each role that no name settles to the task whose events are most like the role's.
    pub(super) fn recast(&mut self) {
        let is_open =
            |id: &Id| self.unnamed.contains(id) || !self.pinned.contains_key(id) || !self.seen.contains_key(id);
        let mut pairs = Vec::new();
        for (role, pinned) in self.pinned.iter().filter(|(id, _)| is_open(id)).take(COMPARED_MAX) {
            for (task, seen) in self.seen.iter().filter(|(id, _)| is_open(id)).take(COMPARED_MAX) {
                let shared = pinned.intersection(seen).count();
                pairs.extend((shared > 0).then_some((Reverse(shared), role != task, *role, *task)));
            }
        }
        pairs.sort_unstable();
        let mut roles = BTreeSet::new();
        self.cast.clear();
        for (.., role, task) in pairs {
            if !self.cast.contains_key(&task) && roles.insert(role) {
                self.cast.insert(task, role);
            }
        }
        for role in roles {
            self.cast.entry(role).or_insert(NO_ROLE);
        }
        self.cast.retain(|task, role| task != role);
    }

    fn played_by(&self, task: Id) -> Id {
        if self.is_cast { self.cast.get(&task).copied().unwrap_or(task) } else { task }
    }

    fn read(&mut self, action: &Action) -> Option<(Id, Id)> {
        let saved = action.saved();
        if let Some((_, known)) = self.texts.get(&saved) {
            return *known;
        }
        let read = Shape::of(action, &self.nodes).map(|shape| (self.id(&format!("{shape:?}")), self.id(&saved)));
        self.texts.insert(saved, (action.verb, read));
        read
    }

    fn id(&mut self, name: &str) -> Id {
        self.ids.get(name).copied().unwrap_or_else(|| {
            let id = self.ids.len();
            self.ids.insert(name.to_owned(), id);
            if name.trim_end_matches(|c: char| c.is_ascii_digit()).ends_with('.') {
                self.unnamed.insert(id);
            }
            id
        })
    }
}
