//! Sets of splits (explained in `delay-core/src/world/assume/splits.rs`). A split is a class of ops at a place in the code, so a
//! program has few, however many tasks it spawns.

use crate::site::Site;
use std::ops::RangeInclusive;

/// The splits of one execution, free of line numbers: of each class, at which of its occasions (from 1) it applied. Ascending.
pub type Applied = Vec<(Class, RangeInclusive<u32>)>;

/// The maximum number of splits that are told apart by their place. With more, a class is split everywhere.
const KEYS_MAX: usize = 62;

/// What is split. Its place is where the task was spawned, unless said otherwise.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub enum Class {
    /// A step ends before a send to a mailbox.
    Send,
    /// Before a notification, a broadcast, or a change of a watched value.
    Signal,
    /// Before `try_recv`, `try_lock`, `borrow`, `len` and the like.
    Look,
    /// Before a handle is cloned.
    Clone,
    /// Before a sender is dropped.
    Drop,
    /// Before a receiver is closed or dropped.
    Close,
    /// Before a lock, a permit or a place in a queue is given back.
    Release,
    /// Before an abort.
    Abort,
    /// Before an announcement.
    Announce,
    /// Before a run of `observe`s.
    Observe,
    /// Before the clock is read.
    Clock,
    /// Before the task ends.
    End,
    /// Before each poll of an eager future.
    Attempt,
    /// Before the first op of a step too: plain code may have touched shared memory, and an abort comes too late from there on.
    Before,
    /// After each op: plain code may touch shared memory.
    After,
    /// The future made at this place is eager: it takes what is ready when it is polled.
    Poll,
    /// The `select!` at this place begins with any of its branches.
    Select,
    /// The start of each task that this one spawns is a step.
    Start,
    /// The task's own start is a step, so an abort may come before it.
    Begin,
    /// Once aborted, the task may go on with what is ready.
    Linger,
    /// The task's `JoinSet`s keep the order in which tasks end.
    Join,
    /// The timer set at this place is ready at once if its deadline has passed.
    Due,
    /// Rules splits out: the task is never interrupted, since it depends on its thread.
    Pinned,
    /// Rules splits out: the future made at this place is polled in random order, and cannot be eager.
    Shuffled,
    /// The timer set at this place may have run out when it is first polled. Not among [`Splits::ALL`]: it only makes up for orders
    /// that eager futures beside it take away.
    Expire,
    /// Rules splits out: the body registers specifications after a spawn, and is not interrupted before its first wait.
    SetUp,
    /// The loop that spins at this place can end by itself, so each of its rounds counts. Not among [`Splits::ALL`].
    Spin,
    /// Of two timers that are polled in order, the second cannot win with a later deadline. Has no place. Not among [`Splits::ALL`].
    Timers,
    /// The clock may pass an `Instant` that was computed. Has no place. Not among [`Splits::ALL`].
    Deadline,
    /// Of two timers, the one set at this place is ready when the later has fired. Not among [`Splits::ALL`].
    Overdue,
    /// The clock may stand just before a computed `Instant`. Has no place. Not among [`Splits::ALL`].
    Brink,
    /// No two readings of the clock are equal. Has no place. Not among [`Splits::ALL`].
    Stamp,
    /// A send to the channel made at this place takes its room in one op, and leaves its message in another. Not among [`Splits::ALL`].
    Halves,
    /// The atomics and std locks in the memory allocated at this place are watched. Not among [`Splits::ALL`].
    Memory,
    /// So are the counts of the `Arc` allocated there.
    Share,
    /// Once aborted, the task can be interrupted in its destructors, and ends after them. Not among [`Splits::ALL`].
    Cancel,
    /// Where time is ordered, timers with one deadline fire while tasks can move. Has no place. Not among [`Splits::ALL`].
    Ties,
    /// When the task wakes itself, it is polled again in a step of its own. Not among [`Splits::ALL`].
    Rewake,
    /// The first tick of the interval at this place is pending at first. Not among [`Splits::ALL`].
    Tick,
    /// No split: it names the steps that begin at a place, for `mover.rs`.
    Mover,
    /// Static counters start anew in each execution. Has no place. Not among [`Splits::ALL`].
    Fresh,
    /// The token made at this place cancels its children one by one. Not among [`Splits::ALL`].
    Spread,
    /// An op that is ready when the task reaches it, such as a receive from a backlog, is always a step. Not among [`Splits::ALL`].
    Ready,
}

impl Class {
    /// All classes in order, with their names in traces.
    pub const ALL: [(Self, &'static str); 43] = [
        (Self::Send, "send"),
        (Self::Signal, "signal"),
        (Self::Look, "look"),
        (Self::Clone, "clone"),
        (Self::Drop, "drop"),
        (Self::Close, "close"),
        (Self::Release, "release"),
        (Self::Abort, "abort"),
        (Self::Announce, "announce"),
        (Self::Observe, "observe"),
        (Self::Clock, "clock"),
        (Self::End, "end"),
        (Self::Attempt, "attempt"),
        (Self::Before, "before"),
        (Self::After, "after"),
        (Self::Poll, "poll"),
        (Self::Select, "select"),
        (Self::Start, "start"),
        (Self::Begin, "begin"),
        (Self::Linger, "linger"),
        (Self::Join, "join"),
        (Self::Due, "due"),
        (Self::Pinned, "pinned"),
        (Self::Shuffled, "shuffled"),
        (Self::Expire, "expire"),
        (Self::SetUp, "setup"),
        (Self::Spin, "spin"),
        (Self::Timers, "timers"),
        (Self::Deadline, "deadline"),
        (Self::Overdue, "overdue"),
        (Self::Brink, "brink"),
        (Self::Stamp, "stamp"),
        (Self::Halves, "halves"),
        (Self::Memory, "memory"),
        (Self::Share, "share"),
        (Self::Cancel, "cancel"),
        (Self::Ties, "ties"),
        (Self::Rewake, "rewake"),
        (Self::Tick, "tick"),
        (Self::Mover, "mover"),
        (Self::Fresh, "fresh"),
        (Self::Spread, "spread"),
        (Self::Ready, "ready"),
    ];

    /// The name of the class in traces.
    #[inline]
    pub const fn name(self) -> &'static str {
        Self::ALL[self as usize].1
    }

    /// Whether it lets other tasks run in the middle of a poll.
    #[inline]
    pub fn interrupts(self) -> bool {
        self <= Self::After || self == Self::Cancel
    }

    /// Whether it needs a test binary that `cargo delay` has built.
    #[inline]
    pub const fn watches_memory(self) -> bool {
        matches!(self, Self::Memory | Self::Share)
    }

    #[inline]
    const fn bit(self) -> u64 {
        1 << self as u32
    }

    /// The one split of a class that has no place.
    #[inline]
    pub const fn key(self) -> Key {
        self.at(Origin(0))
    }

    /// This class at a place.
    #[inline]
    pub const fn at(self, origin: Origin) -> Key {
        Key(origin.0 | self as u32)
    }
}

const CLASS_BITS: u32 = 63;

/// A place in the code, hashed. Places that collide are split alike, which costs states and loses none.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug, Default)]
pub struct Origin(u32);

impl Origin {
    /// The place of a site.
    #[inline]
    pub fn of(site: Site) -> Self {
        Self::numbered(u64::from(site.line()) << 32 | u64::from(site.column()) << 16 | site.file().len() as u64)
    }

    /// The place that a number stands for.
    #[inline]
    pub const fn numbered(word: u64) -> Self {
        Self((word.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 32) as u32 & !CLASS_BITS)
    }

    /// This place, in the tasks that are spawned at another.
    #[inline]
    #[must_use]
    pub fn within(self, task: Self) -> Self {
        Self(self.0.wrapping_add(task.0.wrapping_mul(3)))
    }
}

/// One split.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub struct Key(u32);

impl Key {
    /// All of it as one number.
    #[inline]
    pub fn number(self) -> u32 {
        self.0
    }

    #[inline]
    pub fn class(self) -> Class {
        Class::ALL[(self.0 & CLASS_BITS) as usize].0
    }

    #[inline]
    pub fn origin(self) -> Origin {
        Origin(self.0 & !CLASS_BITS)
    }
}

/// A set of splits.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Splits {
    /// Classes that are split at every place, a bit each.
    everywhere: u64,
    /// Those that are split at some places.
    somewhere: u64,
    count: usize,
    /// Ascending.
    keys: [u32; KEYS_MAX],
}

impl Default for Splits {
    #[inline]
    fn default() -> Self {
        Self::NONE
    }
}

impl Splits {
    /// Steps run from one await to the next.
    pub const NONE: Self = Self { everywhere: 0, somewhere: 0, count: 0, keys: [0; KEYS_MAX] };
    /// Every op is a step, and so is the plain code between two.
    pub const ALL: Self = Self { everywhere: Class::Pinned.bit() - 1, ..Self::NONE };
    /// Tasks switch only where a poll returns.
    pub const CURRENT_THREAD: Self = Self::ALL.everywhere(Class::Pinned);

    /// These, and a class at every place.
    #[inline]
    #[must_use]
    pub const fn everywhere(self, class: Class) -> Self {
        Self { everywhere: self.everywhere | class.bit(), ..self }
    }

    /// Whether there is none.
    #[inline]
    pub fn is_empty(&self) -> bool {
        self.everywhere == 0 && self.count == 0
    }

    /// Whether a class is split anywhere.
    #[inline]
    pub fn has_class(&self, class: Class) -> bool {
        (self.everywhere | self.somewhere) & class.bit() != 0
    }

    /// Whether any memory is watched.
    #[inline]
    pub fn watches_memory(&self) -> bool {
        self.has_class(Class::Memory) || self.has_class(Class::Share)
    }

    /// Those that make a start or a ready op a step of its own. They interrupt no poll.
    #[must_use]
    pub fn boundaries(&self) -> Self {
        let (mut some, is_boundary) = (Self::NONE, |key: &Key| matches!(key.class(), Class::Begin | Class::Ready));
        self.keys().iter().map(|key| Key(*key)).filter(is_boundary).for_each(|key| some.insert(key));
        some
    }

    /// These, but for those that watch memory.
    #[must_use]
    pub fn unwatched(&self) -> Self {
        let mut rest = Self { everywhere: self.everywhere & !(Class::Memory.bit() | Class::Share.bit()), ..Self::NONE };
        self.keys()
            .iter()
            .map(|key| Key(*key))
            .filter(|key| !key.class().watches_memory())
            .for_each(|key| rest.insert(key));
        rest
    }

    #[inline]
    pub fn is_current_thread(&self) -> bool {
        self.everywhere & Self::CURRENT_THREAD.everywhere == Self::CURRENT_THREAD.everywhere
    }

    #[inline]
    fn keys(&self) -> &[u32] {
        &self.keys[..self.count]
    }

    #[inline]
    pub fn contains(&self, key: Key) -> bool {
        let bit = 1u64 << (key.0 & CLASS_BITS);
        self.everywhere & bit != 0 || self.somewhere & bit != 0 && self.keys().contains(&key.0)
    }

    /// Adds one.
    #[inline]
    pub fn insert(&mut self, key: Key) {
        let Err(at) = self.keys().binary_search(&key.0) else { return };
        if self.count == KEYS_MAX {
            self.everywhere |= key.class().bit();
        } else {
            self.keys.copy_within(at..self.count, at + 1);
            self.keys[at] = key.0;
            self.count += 1;
            self.somewhere |= key.class().bit();
        }
        if key.class() == Class::Poll {
            self.everywhere |= Class::Attempt.bit();
        }
    }

    /// Adds others.
    #[inline]
    pub fn extend(&mut self, others: &Self) {
        self.everywhere |= others.everywhere;
        for key in others.keys() {
            self.insert(Key(*key));
        }
    }

    /// As a checkpoint holds them.
    #[inline]
    pub fn to_words(self) -> Vec<u32> {
        [&[self.everywhere as u32, (self.everywhere >> 32) as u32], self.keys()].concat()
    }

    /// The reverse of [`Splits::to_words`].
    #[inline]
    pub fn from_words(words: &[u32]) -> Option<Self> {
        let ([low, high], keys) = words.split_first_chunk()?;
        let everywhere = u64::from(*high) << 32 | u64::from(*low);
        keys.iter().try_fold(Self { everywhere, ..Self::NONE }, |mut splits, key| {
            Class::ALL.get((key & CLASS_BITS) as usize)?;
            splits.insert(Key(*key));
            Some(splits)
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn no_split_is_lost_past_the_limit_or_in_a_checkpoint() {
        let keys = || (1..200).map(|place| Class::ALL[place as usize % Class::ALL.len()].0.at(Origin(place << 6)));
        let mut splits = Splits::NONE;
        keys().rev().for_each(|key| splits.insert(key));
        assert!(keys().all(|key| splits.contains(key)));
        assert_eq!(Splits::from_words(&splits.to_words()), Some(splits));
        assert_eq!(Splits::from_words(&[0, 0, 63]), None);
    }
}
