//! What a step looks at, for the transition cache. The tables, the queues and the lists of waiters note it by themselves.
//!
//! These containers share the read set, since an access through `Index` has nothing but the table at hand.

use crate::ids::{Message, Object, Process};
use delay_formats::{
    hash::{Domain, Fingerprint},
    settings::fault::BudgetId,
};
use std::{
    cell::{Cell, RefCell},
    rc::Rc,
};

/// A queued message.
#[derive(Clone, Copy, Debug)]
pub struct Queued {
    /// Ties it to the user's value.
    pub message: Message,
    /// When it arrived, relative to the others.
    pub(in crate::world) arrival: u32,
    /// The task, or the endpoint in its place.
    pub sender: Process,
    /// Pays for its faults.
    pub(in crate::world) budget: BudgetId,
    /// What it is: content where the user gave a fingerprint, else its origin.
    pub id: Fingerprint,
}

impl Queued {
    /// All that steps can tell of it.
    pub fn identity(&self) -> Fingerprint {
        let Self { message: _, arrival: _, sender, budget, id } = self;
        Fingerprint::of_value(Domain::Part, &(sender.number(), budget)).and(*id)
    }
}

/// A task without its history, its history, a mailbox without what is queued in it and who waits for it, another object that is shared, a
/// monitor, or what is shown under a name.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Part(u32);

impl Part {
    /// What belongs to no task and no mailbox, and is looked at by every step where there is any.
    pub const REST: Self = Self(u32::MAX);

    /// A task's part, by its index.
    #[inline]
    pub const fn process(index: usize) -> Self {
        Self((index as u32) << 2)
    }

    /// The part that the history of a task is, by its index.
    #[inline]
    pub const fn history(index: usize) -> Self {
        Self((index as u32) << 2 | 1)
    }

    /// The part that a mailbox or another object is, by its index.
    #[inline]
    pub const fn object(index: usize) -> Self {
        Self((index as u32) << 2 | 2)
    }

    /// A monitor's part, by its number.
    #[inline]
    pub const fn monitor(number: usize) -> Self {
        Self((number as u32) << 3 | 3)
    }

    /// What is shown under a name, by its number.
    #[inline]
    pub const fn shown(number: usize) -> Self {
        Self((number as u32) << 3 | 7)
    }

    /// The part with this index.
    #[inline]
    pub const fn of_index(index: usize) -> Self {
        Self(index as u32)
    }

    /// The index of the task whose part it is.
    #[inline]
    pub const fn process_index(self) -> Option<usize> {
        match self.0 % 4 {
            0 => Some(self.whose()),
            _ => None,
        }
    }

    /// The index of the task or mailbox that it belongs to.
    #[inline]
    pub const fn whose(self) -> usize {
        (self.0 >> 2) as usize
    }

    pub(in crate::world) fn of(self) -> Whose {
        match (self.0 % 4, self.whose() as u32) {
            (3, value) if value % 2 == 1 => Whose::Shown(value as usize / 2),
            (0, process) => Whose::Process(Process::new(process)),
            (1, process) => Whose::History(Process::new(process)),
            (3, monitor) => Whose::Monitor(monitor as usize / 2),
            (_, object) => Whose::Object(Object::new(object)),
        }
    }

    /// Index into tables kept per part.
    #[inline]
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

/// Whose part it is.
#[derive(Clone, Copy)]
pub(in crate::world) enum Whose {
    Process(Process),
    History(Process),
    Object(Object),
    Monitor(usize),
    Shown(usize),
}

/// One of the lists of those who wait for a mailbox.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Line(u32);

impl Line {
    /// Of those who wait to receive.
    #[inline]
    pub const fn readers(of: Object) -> Self {
        Self((of.index() as u32) << 1)
    }

    /// Of those who wait for room, or for the end.
    #[inline]
    pub const fn writers(of: Object) -> Self {
        Self((of.index() as u32) << 1 | 1)
    }

    /// Index into tables kept per line.
    #[inline]
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}

/// What a step did to a line.
#[derive(Clone, Copy, Debug)]
pub enum Waits {
    /// A task waits, by one op more.
    Begins(Process),
    /// A task waits with one op fewer.
    Ends(Process),
}

/// What a step has seen of a part, as it found it.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Seen {
    /// All of it; of a mailbox, all but what is queued and who waits.
    Part(Part),
    /// Whether a message is queued at this place.
    Has(Object, u32),
    /// The message at this place, or that there is none.
    At(Object, u32),
    /// How many messages are queued.
    Count(Object),
    /// All that are queued.
    All(Object),
    /// How many senders have a message queued.
    Senders(Object),
    /// Whether this one has.
    From(Object, Process),
    /// The first message of the sender whose first message came as this one among those of all senders, or that there is none.
    Head(Object, u32),
    /// Whether that sender has more.
    Behind(Object, u32),
    /// All who wait.
    Waiting(Line),
}

/// What a step did to the messages of a mailbox.
#[derive(Clone, Copy, Debug)]
pub enum Moved {
    /// One was added at the end.
    Added(Queued),
    /// The one at this place was taken.
    Taken(u32),
    /// The first message of a sender was taken, as in [`Seen::Head`].
    TakenHead(u32),
    /// Something else: what they are then has to be looked at.
    Muddled,
}

/// See the module. Clones note in the same place.
#[derive(Clone, Debug, Default)]
pub(in crate::world) struct ReadSet(Rc<Notes>);

/// What was noted, in order: what was seen, each once, what became of messages, and who began and ended to wait.
#[derive(Debug, Default)]
pub(in crate::world) struct Noted {
    pub(in crate::world) seen: Vec<Seen>,
    pub(in crate::world) moved: Vec<(Object, Moved)>,
    pub(in crate::world) waited: Vec<(Line, Waits)>,
}

#[derive(Debug, Default)]
struct Notes {
    is_open: Cell<bool>,
    /// How often it was opened.
    watch: Cell<u64>,
    noted: RefCell<Noted>,
}

impl ReadSet {
    #[inline]
    pub(in crate::world) fn is_open(&self) -> bool {
        self.0.is_open.get()
    }

    /// How often it was opened: a number for the present watch.
    pub(in crate::world) fn watch(&self) -> u64 {
        self.0.watch.get()
    }

    pub(in crate::world) fn begin(&self) {
        self.0.noted.take();
        self.0.watch.set(self.0.watch.get() + 1);
        self.0.is_open.set(true);
    }

    /// What was noted. Nothing more is.
    pub(in crate::world) fn end(&self) -> Noted {
        self.0.is_open.set(false);
        self.0.noted.take()
    }

    pub(in crate::world) fn note(&self, what: Seen) {
        let seen = &mut self.0.noted.borrow_mut().seen;
        if !seen.contains(&what) {
            seen.push(what);
        }
    }

    /// The same, if it is open.
    #[inline]
    pub(in crate::world) fn note_if_open(&self, what: impl FnOnce() -> Seen) {
        if self.is_open() {
            self.note(what());
        }
    }

    pub(in crate::world) fn moved(&self, object: Object, how: Moved) {
        self.0.noted.borrow_mut().moved.push((object, how));
    }

    /// What happened to the messages of a mailbox has come to nothing.
    pub(in crate::world) fn not_moved(&self, of: Object) {
        self.0.noted.borrow_mut().moved.retain(|(object, _)| *object != of);
    }

    pub(in crate::world) fn waited(&self, line: Line, how: Waits) {
        self.0.noted.borrow_mut().waited.push((line, how));
    }
}
