//! Copies of a task: states that differ only in which copy is which are one state.
//!
//! A class of copies ([`Class`]) was spawned by one task from one closure, which is told no number. A copy, with all that is named
//! below it, is a *block*. Exchanging two blocks in all that a state says makes a state with the same futures, up to that exchange, so one of
//! them is enough. The key of a state (`state/key.rs`) is the same for both, and for no other state.
//!
//! The key is made by *looking* at prints. A print (`state/fingerprint.rs`) hashes something that mentions names; the look of
//! copy i at a print is the same hash with the names of its own block written as "mine" and those of every other block as
//! "another's"; the outside look has "another's" for all. Looks are functions of prints, so they are kept beside them, once for
//! each print that is made ([`Views`]). Then with
//! - N(i): the sum of i's looks at the parts of the state that belong to no block, and at what belongs to no part;
//! - B(i): the sum of i's looks at the parts of block i,
//!
//! the key is a hash of the *multiset* of the pairs (N(i), B(i)).
//!
//! Why it is exact. Let two states have the same pairs, put in some order. A block mentions no other block (below), so B(i)
//! says all of it but which one it is. A place in a part that belongs to none mentions one block at most, and it is block i's if i's look has
//! "mine" there; so the looks side by side say whose it is. The order in which the pairs match is therefore an exchange of
//! blocks that makes one state the other. Two things would break that, and copies are told apart where they are met:
//! - A block that mentions another, if there are more than two: "another's" would not say whose. (To tell such states apart up to exchange
//!   is as hard as to tell graphs apart.)
//! - Something without a place of its own that mentions two blocks: a message in a mailbox whose order does not count, since the looks
//!   at such a message cannot be put side by side.
//!
//! Invariants:
//! - Whatever goes into a state as a print was followed, or noted as a value that mentions no name; what was not has no look, and copies are told apart.
//! - A copy knows nothing that another could not know in its place. What would tell it (its id, numbers drawn by its name) tells
//!   copies apart, and so does one that waits for something else than another did who had seen the same.
//!
//! # Design
//!
//! Copies come from one call that passes them no index, because users who listed symmetric tasks could easily list some
//! that are not. A closure without arguments has few ways to tell its copies apart, and the engine notices each.
//!
//! The looks live in a side table, so programs without copies pay almost nothing. They are found by fingerprint, so the
//! transition cache keeps working.
//!
//! Symmetry applies to all states or to none. With a fallback for single states, the visited set would depend on which
//! of two symmetric states came first, so the first asymmetry restarts the search without symmetry. Symmetry is off
//! from the start where the path to a state matters or where parts of a search cannot inform each other, as with loops,
//! shards and saved searches.

use super::history::History;
use crate::{
    ids::{Object, Process},
    name::{Class, Names},
    world::op::{Content, Op},
};
use delay_formats::hash::{Domain, Fingerprint, IdMap};

/// The maximum number of prints that are followed.
const FOLLOWED_MAX: usize = 1 << 20;

pub(in crate::world) const UNFOLLOWED: &str =
    "the program uses locks, notifications, timers, nodes or storage, which the search tracks by task name";
pub(in crate::world) const SHAPE: &str = "two of these tasks received the same inputs but behaved differently";
pub(in crate::world) const ID: &str = "the program asks for the id of one of them";
const MANY: &str = "these tasks have too many different histories";

/// The outside look at a print, and each copy's; none if it mentions no copy.
pub(in crate::world) type Followed = IdMap<Fingerprint, Option<Box<[Fingerprint]>>>;

/// What is known of prints; empty where no copies are exchanged.
#[derive(Debug, Default)]
pub(in crate::world) struct Views {
    /// The copies of this execution. None while prints are not followed.
    class: Option<Class>,
    /// How many spawns of the actor are still to be copies.
    pub(in crate::world) spawns: u32,
    pub(in crate::world) followed: Followed,
    /// Whose short print it is.
    named: IdMap<u64, Named>,
    /// Looks at parts of states, and at what is queued.
    pub(in crate::world) parts: IdMap<Fingerprint, Summand>,
    pub(in crate::world) queues: IdMap<Fingerprint, Summand>,
    /// What a copy waits for or sends, by its own look at what it has seen.
    pub(in crate::world) shapes: IdMap<Fingerprint, Fingerprint>,
}

/// What a part adds to a key.
#[derive(Debug)]
pub(in crate::world) enum Summand {
    /// The same to each copy.
    Same,
    /// Something else to each: it belongs to no block.
    Each(Box<[Fingerprint]>),
    /// The part belongs to the block of the copy with this number.
    Own(u32, Fingerprint),
}

/// Whom a word of a history is about.
#[derive(Clone, Copy, Debug)]
enum Named {
    Nothing,
    Process(Process),
    Object(Object),
    Unknown,
}

/// Who looks.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(in crate::world) enum Whose {
    /// Names are seen as they are.
    Plain,
    Outside,
    Copy(u32),
}

/// A look at names and prints.
pub(in crate::world) struct Eye<'a> {
    pub(in crate::world) names: &'a Names,
    pub(in crate::world) followed: &'a Followed,
    pub(in crate::world) class: Class,
    pub(in crate::world) whose: Whose,
}

impl Eye<'_> {
    pub(in crate::world) fn process(&self, process: Process) -> Fingerprint {
        let plain = self.names.process_print(process);
        let is_inside = || self.names.copy_of(self.class, process).is_some();
        if self.whose == Whose::Plain || !is_inside() { plain } else { self.inside(process) }
    }

    /// A task of a block.
    fn inside(&self, process: Process) -> Fingerprint {
        if let Some(place) = self.names.place_of_copy(self.class, process) {
            return Fingerprint::of(Domain::Copy).with(u64::from(self.whose == Whose::Copy(place)));
        }
        let (parent, k) = self.names.of_process(process);
        self.inside(parent).with(u64::from(k))
    }

    /// Whose messages keep their order.
    pub(in crate::world) fn sender(&self, sender: Process) -> Fingerprint {
        sender.endpoint().map_or_else(|| self.process(sender), |endpoint| self.object(endpoint))
    }

    pub(in crate::world) fn object(&self, object: Object) -> Fingerprint {
        let (creator, k) = self.names.of_object(object);
        Fingerprint::of(Domain::ObjectName).and(self.process(creator)).with(u64::from(k))
    }

    fn named(&self, named: Named) -> Option<Fingerprint> {
        match named {
            Named::Process(process) => Some(self.process(process)),
            Named::Object(object) => Some(self.object(object)),
            Named::Nothing | Named::Unknown => None,
        }
    }

    /// A word of a history that says whom it is about.
    fn short(&self, named: Named) -> Option<u64> {
        if let Named::Nothing = named { Some(0) } else { self.named(named).map(Fingerprint::short) }
    }

    /// None for one that was not followed.
    pub(in crate::world) fn print(&self, print: Fingerprint) -> Option<Fingerprint> {
        if self.whose == Whose::Plain {
            return Some(print);
        }
        let looks = self.followed.get(&print)?;
        let index = if let Whose::Copy(place) = self.whose { place as usize + 1 } else { 0 };
        Some(looks.as_ref().map_or(print, |looks| looks[index]))
    }

    pub(in crate::world) fn history(&self, history: &History) -> Option<History> {
        Some(History { local: self.print(history.local)?, ..*history })
    }
}

/// The outside look, and each copy's.
pub(in crate::world) fn all_looks(
    names: &Names,
    followed: &Followed,
    class: Class,
    look: impl Fn(&Eye<'_>) -> Option<Fingerprint>,
) -> Option<Box<[Fingerprint]>> {
    let all = std::iter::once(Whose::Outside).chain((0..class.count).map(Whose::Copy));
    all.map(|whose| look(&Eye { names, followed, class, whose })).collect()
}

/// The copies that a print mentions, by looks at it.
pub(in crate::world) fn mentioned(looks: &[Fingerprint]) -> impl Iterator<Item = u32> {
    (0..).zip(&looks[1..]).filter(|(_, look)| **look != looks[0]).map(|(place, _)| place)
}

impl Views {
    /// An execution begins.
    pub(in crate::world) fn reset(&mut self, class: Option<Class>) {
        self.spawns = 0;
        if self.class == class {
            return;
        }
        *self = Self { class, ..Self::default() };
        // What begins with nothing seen, and what is not there.
        for value in [Fingerprint::default(), Fingerprint::of(Domain::Process)] {
            self.followed.insert(value, None);
        }
    }

    /// Whether prints are followed.
    #[inline]
    pub(in crate::world) fn is_on(&self) -> bool {
        self.class.is_some()
    }

    /// Whose short print it is.
    fn named(&mut self, short: u64, names: &Names) -> Named {
        if short == 0 {
            return Named::Nothing;
        }
        *self.named.entry(short).or_insert_with(|| {
            let (mut processes, mut objects) = names.all();
            let process = processes.find(|process| names.process_short(*process) == short).map(Named::Process);
            let object = || objects.find(|object| names.object_short(*object) == short).map(Named::Object);
            process.or_else(object).unwrap_or(Named::Unknown)
        })
    }

    /// A print was made of names and prints: looks at it are made in the same way.
    fn follow(
        &mut self,
        names: &Names,
        made: Fingerprint,
        look: impl Fn(&Eye<'_>) -> Option<Fingerprint>,
    ) -> Followable {
        let (Some(class), followed) = (self.class, &mut self.followed) else { return Ok(()) };
        if followed.contains_key(&made) {
            return Ok(());
        }
        let eye = Eye { names, followed, class, whose: Whose::Plain };
        debug_assert!(look(&eye).is_none_or(|print| print == made), "a look is made as the print was");
        let looks = all_looks(names, followed, class, look).ok_or(UNFOLLOWED)?;
        if followed.len() >= FOLLOWED_MAX {
            return Err(MANY);
        }
        let is_same = looks.iter().all(|look| *look == made);
        followed.insert(made, (!is_same).then_some(looks));
        Ok(())
    }

    /// A print that mentions no name.
    #[inline]
    pub(in crate::world) fn value(&mut self, value: Fingerprint) {
        if self.is_on() {
            self.followed.entry(value).or_insert(None);
        }
    }

    /// A history after [`History::observe`].
    pub(in crate::world) fn observed(
        &mut self,
        names: &Names,
        before: Fingerprint,
        about: u64,
        kind: u64,
        seen: Option<Fingerprint>,
    ) -> Followable {
        let named = self.named(about, names);
        self.follow(names, History::after(before, about, kind, seen), |eye| {
            let seen = seen.map_or(Some(None), |seen| eye.print(seen).map(Some))?;
            Some(History::after(eye.print(before)?, eye.short(named)?, kind, seen))
        })
    }

    /// One print after another.
    pub(in crate::world) fn and(&mut self, names: &Names, before: Fingerprint, what: Fingerprint) -> Followable {
        self.follow(names, before.and(what), |eye| Some(eye.print(before)?.and(eye.print(what)?)))
    }

    /// That something was seen of a task or an object.
    pub(in crate::world) fn seen(
        &mut self,
        names: &Names,
        what: Fingerprint,
        about: Fingerprint,
        seen: Fingerprint,
    ) -> Followable {
        let about = self.named(about.short(), names);
        self.follow(names, what, |eye| {
            Some(Fingerprint::of(Domain::Observation).and(eye.named(about)?).and(eye.print(seen)?))
        })
    }

    /// Which of several ops was granted, by its mark. Joins of copies stand in the order of their spawning, and name the task they join,
    /// so their number is left out.
    pub(in crate::world) fn mark(&mut self, names: &Names, mark: u64, number: u32, op: Op) -> Followable {
        let is_copy = |child| self.class.is_some_and(|class| names.place_of_copy(class, child).is_some());
        let joins_copy = matches!(op, Op::Task(child, _) if is_copy(child));
        self.follow(names, Fingerprint::of(Domain::Observation).with(mark), |eye| {
            let left_out = if joins_copy && eye.whose != Whose::Plain { number } else { 0 };
            Some(Fingerprint::of(Domain::Observation).with(mark ^ u64::from(left_out)))
        })
    }

    /// What the k-th spawn of a task begins with: a copy with what the first of them did.
    pub(in crate::world) fn start(&mut self, names: &Names, child: Process, parent: &History, k: u32) -> Followable {
        let is_copy = self.spawns > 0;
        self.spawns = self.spawns.saturating_sub(1);
        let Some(class) = self.class else { return Ok(()) };
        let is_of_class = names.place_of_copy(class, child).is_some();
        if is_of_class && !is_copy {
            return Err("in another execution other tasks stand in their place");
        }
        self.follow(names, parent.of_child(k), |eye| {
            let (mut history, mut number) = (eye.history(parent)?, k);
            if is_of_class && eye.whose != Whose::Plain {
                (history.spawned, number) = (class.first, class.first);
            }
            Some(history.of_child(number))
        })
    }

    /// What a task ended with.
    pub(in crate::world) fn result(&mut self, names: &Names, history: &History, status: u64) -> Followable {
        self.follow(names, history.result(status), |eye| Some(eye.history(history)?.result(status)))
    }

    /// What a message is. Copies that have seen the same send the same.
    pub(in crate::world) fn message(
        &mut self,
        names: &Names,
        from: Process,
        seen: &History,
        to: Object,
        content: Content,
    ) -> Followable {
        let Some(content) = content else {
            let id = seen.origin(names.process_short(from), names.object_short(to));
            return self.follow(names, id, |eye| {
                Some(eye.history(seen)?.origin(eye.process(from).short(), eye.object(to).short()))
            });
        };
        self.value(content);
        let Some((class, place)) = self.class.and_then(|class| Some((class, names.copy_of(class, from)?))) else {
            return Ok(());
        };
        let eye = Eye { names, followed: &self.followed, class, whose: Whose::Copy(place) };
        let Some(seen) = eye.history(seen) else { return Ok(()) };
        let place = Fingerprint::of(Domain::Copy).and(seen.of(eye.process(from))).and(eye.object(to));
        if *self.shapes.entry(place).or_insert(content) == content { Ok(()) } else { Err(SHAPE) }
    }
}

/// An error says why copies have to be told apart.
pub(in crate::world) type Followable<T = ()> = Result<T, &'static str>;
