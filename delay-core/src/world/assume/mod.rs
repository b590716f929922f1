//! The assumptions that make a search cheap. A search begins with the cheapest assumptions about the program. A rule that sees one broken
//! *refutes* it, and the work that relied on that assumption is done again. Read `Assumption` in this file first, then `splits.rs`.
//!
//! A program thus pays only for what it uses. The `Scope` of the refuted assumption says what starts again:
//!
//! - The path starts again if a first poll, or an op that was taken inside a step, has an effect that others can see.
//! - The search starts again if the order of arrival in a mailbox matters, a monitor can be hot, tasks are copies of
//!   one another, or a step that was taken for a mover (`world/state/reduction.rs`) races.
//! - The run starts again if a *premise* is wrong. There are two: that the program reads no clock, and that faults need
//!   not be chosen at the send. Traces record the premises.
//! - The run also starts again if two ops race, so that a step must be split, but only once the search has had its
//!   time. Traces record the splits.
//!
//! If the choices of a path depended on other paths, traces would not replay and samples would not be independent. For
//! example, a task can be aborted exactly while an abort handle exists, and the engine reads that from the state
//! instead of learning it from earlier executions.
//!
//! Invariant: the choices of a path never depend on what other executions of the same search have shown.

mod races;
mod splits;

use crate::{
    ids::Object,
    name::{Class, Names, Order},
};
use delay_formats::{
    hash::{Fingerprint, IdSet},
    settings::{Fates, Premises, splits::Key},
};
pub(in crate::world) use races::{Entered, Entry, Use};
pub use races::{Races, aspect};
pub use splits::Splitting;

/// Something that a search takes for granted.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Assumption {
    /// Nothing that other tasks can see follows this start or op in the step that took it in.
    Inline(Point),
    /// The steps at this place commute with all that other tasks can do before them.
    Mover(Key),
    /// The order of arrival in this mailbox decides nothing.
    ArrivalUnseen(Object),
    /// No node binds a name for the first time after a restart, with mail waiting.
    NoOldMail,
    /// No monitor is ever hot, and nothing goes round while the body could be stuck.
    NeverHot,
    /// No tasks are spawned as copies of one another, as these are.
    NoCopies(Class),
    /// Copies can change places. They cannot, for this reason.
    Symmetric(&'static str),
    /// What becomes of a message can wait for its receive.
    FaultsAtReceive,
    /// The program does not look at the clock.
    ClockUnread,
    /// The ops of this class and place need no step of their own.
    Joined(Key),
}

/// What has to be done again without an assumption.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Scope {
    /// The present path.
    Path,
    /// The search. Names and learnt reactions stay.
    Search,
    /// The run, with other options, which its traces carry.
    Run,
    /// The same, once the search has had its time: most bugs are found sooner with the assumption.
    RunWhenDue,
}

impl Assumption {
    #[inline]
    pub const fn scope(self) -> Scope {
        match self {
            Self::Inline(_) => Scope::Path,
            Self::Mover(_)
            | Self::ArrivalUnseen(_)
            | Self::NoOldMail
            | Self::NeverHot
            | Self::NoCopies(_)
            | Self::Symmetric(_) => Scope::Search,
            Self::FaultsAtReceive | Self::ClockUnread => Scope::Run,
            Self::Joined(_) => Scope::RunWhenDue,
        }
    }
}

/// The work so far rested on an assumption that is now given up.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Refuted;

/// The one loop that begins anew: for a path, for a search and for a run. An attempt gives up an assumption for good before it says
/// [`Refuted`], and a program has finitely many, so it ends.
pub fn refine<T>(mut attempt: impl FnMut() -> Result<T, Refuted>) -> T {
    loop {
        if let Ok(outcome) = attempt() {
            return outcome;
        }
    }
}

/// Where an execution can have a step of its own or go on within one. It is the same in another execution whose task has seen the same.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Point {
    /// A start, by the initial history.
    Start(Fingerprint),
    /// A receive by the history after it, which has the message; another op by the history before it.
    Op(Fingerprint),
}

/// What is known of copies: of the first that were met, since one class is exchanged at most.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
pub enum Copies {
    #[default]
    None,
    /// States in which they have changed places are one state.
    Exchanged(Class),
    /// The copies are told apart, for this reason.
    Apart(Class, &'static str),
}

const HEAT: &str =
    "the search checks liveness, and a loop may lead to a state in which these tasks have changed places";

/// What the present execution has broken. It is taken back with a step.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::world) struct Broken {
    pub(in crate::world) inline: Option<Point>,
    /// The premises that it needs.
    premises: Premises,
}

/// What a search assumes, and what it has given up.
#[derive(Debug, Default)]
pub struct Assumptions {
    pub splits: Splitting,
    pub(in crate::world) premises: Premises,
    pub(in crate::world) broken: Broken,
    pub(in crate::world) boundaries: Boundaries,
    /// The places that have no movers; none if no place has.
    racy: Option<Vec<Key>>,
    /// A step, and the explicit choice that it ends in. Nothing comes between them, so the first is racy if the second is.
    links: Vec<(Key, Key)>,
    races: Races,
    pub(in crate::world) entered: Entered,
    /// By mailbox.
    arrivals_seen: Vec<bool>,
    sees_old_mail: bool,
    sees_heat: bool,
    copies: Copies,
    /// Why copies are told apart whatever they do; none for a search that has not said.
    exchange: Option<Result<(), &'static str>>,
    refutations: u32,
    /// What is done now are no steps, and shows nothing: the execution is torn down.
    pub(crate) is_suspended: bool,
}

/// The starts and ops that are steps of their own.
#[derive(Debug, Default)]
pub(in crate::world) struct Boundaries {
    points: IdSet<Fingerprint>,
    /// A bit for each, several sharing one: most points have none.
    bits: u64,
    has_ops: bool,
    /// No search compares states, so histories are needed only to tell points apart.
    pub(in crate::world) is_sampled: bool,
    /// That has not been needed yet either.
    pub(in crate::world) skips_histories: bool,
}

impl Assumptions {
    /// The program has broken an assumption.
    pub fn refute(&mut self, assumption: Assumption) {
        let is_news = match assumption {
            Assumption::Inline(point) => *self.broken.inline.get_or_insert(point) == point,
            Assumption::Mover(key) => self.mark_racy(key),
            Assumption::ArrivalUnseen(object) => {
                self.arrivals_seen.resize(self.arrivals_seen.len().max(object.index() + 1), false);
                !std::mem::replace(&mut self.arrivals_seen[object.index()], true)
            }
            Assumption::NoOldMail => !std::mem::replace(&mut self.sees_old_mail, true),
            Assumption::NeverHot => {
                self.refute(Assumption::Symmetric(HEAT));
                !std::mem::replace(&mut self.sees_heat, true)
            }
            Assumption::NoCopies(class) => self.declare_copies(class),
            Assumption::Symmetric(why) => {
                self.exchanged().inspect(|class| self.copies = Copies::Apart(*class, why)).is_some()
            }
            Assumption::FaultsAtReceive => {
                std::mem::replace(&mut self.broken.premises.fates, Fates::AtSend) != Fates::AtSend
            }
            Assumption::ClockUnread => !std::mem::replace(&mut self.broken.premises.reads_clock, true),
            Assumption::Joined(key) => !self.is_suspended && self.splits.need(key),
        };
        self.refutations += u32::from(is_news && assumption.scope() == Scope::Search);
    }

    /// How many assumptions of [`Scope::Search`] were refuted. What a search visited before the last counts for nothing.
    #[inline]
    pub fn refutations(&self) -> u32 {
        self.refutations
    }

    /// The premises that this execution needs, if the search has others.
    #[inline]
    pub fn lacking_premises(&self) -> Option<Premises> {
        Some(self.premises.join(self.broken.premises)).filter(|all| *all != self.premises)
    }

    /// The start or op of this execution that has to be a step of its own.
    #[inline]
    pub fn lacking_boundary(&self) -> Option<Point> {
        self.broken.inline
    }

    /// Whether this start or op is a step of its own.
    #[inline]
    pub fn is_boundary(&self, point: Point) -> bool {
        let Boundaries { points, bits, has_ops, .. } = &self.boundaries;
        let (Point::Start(print) | Point::Op(print)) = point;
        (*has_ops || matches!(point, Point::Start(_))) && bits & print.bit() != 0 && points.contains(&print)
    }

    /// How many are.
    pub fn boundaries(&self) -> usize {
        self.boundaries.points.len()
    }

    /// Makes it one; false if it was. Without histories the point is not known: they are kept from now on, and the path shows it again.
    pub fn mark_step_boundary(&mut self, point: Point) -> bool {
        let boundaries = &mut self.boundaries;
        if std::mem::take(&mut boundaries.skips_histories) {
            return true;
        }
        let (Point::Start(print) | Point::Op(print)) = point;
        boundaries.has_ops |= matches!(point, Point::Op(_));
        boundaries.bits |= print.bit();
        boundaries.points.insert(print)
    }

    /// Assumes movers at all places but these, or nowhere.
    pub fn assume_movers(&mut self, racy: Option<&[Key]>) {
        self.racy = racy.map(|_| self.racy.take().unwrap_or_default());
        for key in racy.unwrap_or_default() {
            self.refute(Assumption::Mover(*key));
        }
    }

    /// The places that have no movers; none if no place has.
    pub fn racy_places(&self) -> Option<&[Key]> {
        self.racy.as_deref()
    }

    #[inline]
    pub fn has_movers(&self) -> bool {
        self.racy.is_some()
    }

    #[inline]
    pub(in crate::world) fn is_mover(&self, key: Key) -> bool {
        self.racy.as_ref().is_some_and(|racy| !racy.contains(&key))
    }

    /// A mover ends in the explicit choice at another place.
    pub(in crate::world) fn link(&mut self, mover: Key, choice: Key) {
        if !self.is_mover(choice) {
            self.refute(Assumption::Mover(mover));
        } else if !self.links.contains(&(mover, choice)) {
            self.links.push((mover, choice));
        }
    }

    fn mark_racy(&mut self, key: Key) -> bool {
        let Some(racy) = self.racy.as_mut().filter(|racy| !racy.contains(&key)) else { return false };
        racy.push(key);
        for (mover, _) in self.links.extract_if(.., |(_, choice)| *choice == key).collect::<Vec<_>>() {
            self.refute(Assumption::Mover(mover));
        }
        true
    }

    /// Whether the order of arrival in this mailbox is part of the state.
    #[inline]
    pub fn shows_arrival(&self, object: Object) -> bool {
        self.arrivals_seen.get(object.index()) == Some(&true)
    }

    /// Whether the age of mail is.
    pub fn sees_old_mail(&self) -> bool {
        self.sees_old_mail
    }

    /// Whether loops in which a monitor stays hot have to be looked for.
    #[inline]
    pub fn sees_heat(&self) -> bool {
        self.sees_heat
    }

    /// From here on, copies of a task may change places; or, for this reason, they may not.
    pub fn exchange_copies(&mut self, no: Option<&'static str>) {
        self.exchange = Some(no.map_or(Ok(()), Err));
    }

    pub fn copies(&self) -> Copies {
        self.copies
    }

    /// The copies whose places do not matter.
    #[inline]
    pub fn exchanged(&self) -> Option<Class> {
        if let Copies::Exchanged(class) = self.copies { Some(class) } else { None }
    }

    /// Returns whether they are exchanged from now on.
    fn declare_copies(&mut self, class: Class) -> bool {
        match self.copies {
            Copies::None => {
                let exchange = self.exchange.unwrap_or(Err("this search looks at executions, not at states"));
                let no = exchange.err().or(self.sees_heat.then_some(HEAT));
                self.copies = no.map_or(Copies::Exchanged(class), |no| Copies::Apart(class, no));
                return no.is_none();
            }
            Copies::Exchanged(known) if known != class && known.overlaps(class) => {
                self.refute(Assumption::Symmetric("the number of these tasks is not the same in all executions"));
            }
            Copies::Exchanged(_) | Copies::Apart(..) => {}
        }
        false
    }

    /// The names in the order of their ids, with what was given up about them: what a saved search needs to go on.
    pub fn order(&self, names: &Names) -> Order {
        Order { sees_old_mail: self.sees_old_mail, ..names.order(|object| self.shows_arrival(object)) }
    }

    /// Takes that up, before any execution.
    pub fn follow(&mut self, order: &Order, names: &mut Names) {
        names.follow(order);
        self.sees_old_mail = order.sees_old_mail;
        self.arrivals_seen = order.objects.iter().map(|(.., is_seen)| *is_seen).collect();
    }
}
