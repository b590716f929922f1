//! Finds the steps that race: a later access of another process conflicts with theirs, and nothing orders the two.
//!
//! Vector clocks follow spawns, joins and wake-ups. A lock that was free orders nothing, since the other could have
//! come first (as in Sen's RaceFuzzer). Invariant: where room is saved, an order is forgotten and never a race.
//!
//! A moment at which all processes wait orders everything, unless a late task can outlast it. Two changes of an `Arc`'s
//! count do not conflict unless one is the last drop. Accesses by the runtime and by std's compiled code count as part
//! of the preceding step.

use super::table::{self, Table};

/// Processes share the slots of a vector clock, so that thousands of tasks take no more room each than a few.
const SLOTS: usize = 32;

/// Beyond this many processes at one word, their order is not looked at.
const USERS_MAX: usize = 32;
const CLEARED_WORDS_MAX: usize = 1 << 10;

/// What an operation does to its word.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Use {
    Read,
    Write,
    /// The operation clones an `Arc`, or drops one that is not the last. The order of two such changes decides nothing.
    Count,
}

impl Use {
    pub(crate) const ALL: [Self; 3] = [Self::Read, Self::Write, Self::Count];

    pub(crate) fn conflicts_with(self, other: Self) -> bool {
        self != other || self == Self::Write
    }
}

/// A process at a step of the execution.
#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Moment {
    pub(crate) step: u32,
    pub(crate) process: u32,
}

/// The latest moments of others that come before all that a process does from now on.
#[derive(Clone, Copy, Default)]
pub(crate) struct Past([Moment; SLOTS]);

impl Past {
    /// Takes in a moment of another process, whose own past is `theirs`.
    pub(crate) fn follow(&mut self, moment: Moment, mut theirs: Self) {
        theirs.0[moment.process as usize % SLOTS] = moment;
        self.0.iter_mut().zip(theirs.0).for_each(|(mine, theirs)| *mine = theirs.max(*mine));
    }

    fn holds(&self, moment: Moment) -> bool {
        let known = self.0[moment.process as usize % SLOTS];
        known.process == moment.process && known.step >= moment.step
    }
}

/// One that has met no rival yet.
#[derive(Clone, Copy)]
struct Access {
    moment: Moment,
    /// In the log.
    entry: u32,
    /// The index of the one before it, of the same process, word and use.
    before: Option<u32>,
}

/// What is known about one address.
#[derive(Default)]
struct Word {
    /// By use, the last access of each process.
    users: [Vec<Access>; 3],
    /// The word's value, if the last access was a read.
    read: Option<u64>,
}

#[derive(Default)]
pub(crate) struct Races {
    /// The addresses at which an access has been kept.
    words: Table<usize, Word>,
    earlier: Vec<Access>,
}

/// An operation on a word.
#[derive(Clone, Copy)]
pub(crate) struct Touch {
    pub(crate) address: usize,
    pub(crate) usage: Use,
    /// The value that an atomic read finds.
    pub(crate) read: Option<u64>,
}

impl Races {
    pub(super) fn new() -> Self {
        Self { words: table::with_room(), earlier: Vec::new() }
    }

    /// All processes wait. No delay lasts longer than that, so what has happened races with nothing to come.
    pub(super) fn settle(&mut self) {
        // Clearing takes time in proportion to a table's capacity.
        if self.words.capacity() > CLEARED_WORDS_MAX {
            *self = Self::new();
        }
        self.words.clear();
        self.earlier.clear();
    }

    /// Tells `found` the entries that race with this access, each once. Keeps the access if a delay at `entry` would put it off.
    pub(crate) fn access(
        &mut self,
        Touch { address, usage, read }: Touch,
        moment: Moment,
        past: &Past,
        entry: Option<u32>,
        found: impl FnMut(u32),
    ) {
        let word =
            if entry.is_some() { Some(self.words.entry(address).or_default()) } else { self.words.get_mut(&address) };
        let Some(word) = word else { return };
        word.see(usage, read);
        word.check(usage, moment.process, past, &self.earlier, found);
        if let Some(entry) = entry {
            word.keep(usage, moment, entry, &mut self.earlier);
        }
    }
}

impl Word {
    /// std sets a `Once` in code without hooks, right after it has read it. So if the value has changed unseen, the reads
    /// before count as writes.
    fn see(&mut self, usage: Use, read: Option<u64>) {
        if self.read.zip(read).is_some_and(|(before, now)| before != now) {
            let [reads, writes, _] = &mut self.users;
            writes.append(reads);
        }
        self.read = read.or(self.read.filter(|_| usage == Use::Read));
    }

    fn check(&mut self, usage: Use, process: u32, past: &Past, earlier: &[Access], mut found: impl FnMut(u32)) {
        for (users, theirs) in self.users.iter_mut().zip(Use::ALL).filter(|(_, theirs)| theirs.conflicts_with(usage)) {
            let is_crowded = users.len() > USERS_MAX;
            users.retain_mut(|last| {
                while last.moment.process != process && (is_crowded || !past.holds(last.moment)) {
                    found(last.entry);
                    // Of a process's changes to a count the last will do. Delaying it shows the one before.
                    let Some(before) = last.before.filter(|_| theirs != Use::Count) else { return false };
                    *last = earlier[before as usize];
                }
                true
            });
        }
    }

    fn keep(&mut self, usage: Use, moment: Moment, entry: u32, earlier: &mut Vec<Access>) {
        let users = &mut self.users[usage as usize];
        match users.iter_mut().rev().take(USERS_MAX).find(|last| last.moment.process == moment.process) {
            Some(last) if last.entry == entry => last.moment = moment,
            Some(last) => {
                let before = Some(earlier.len() as u32);
                earlier.push(std::mem::replace(last, Access { moment, entry, before }));
            }
            None => users.push(Access { moment, entry, before: None }),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::wire::mix;
    use std::collections::BTreeSet;

    #[derive(Clone, Copy, Debug)]
    enum Step {
        Access {
            address: usize,
            usage: Use,
        },
        /// The process wakes another, which orders the past of the waker before the future of the other.
        Wake(u32),
    }

    /// The indices of the steps that the detector reports. Each step comes with its process.
    fn detected(steps: &[(u32, Step)]) -> BTreeSet<usize> {
        let (mut races, mut pasts, mut found) = (Races::default(), [Past::default(); 2 * SLOTS], BTreeSet::new());
        for (index, &(process, step)) in steps.iter().enumerate() {
            let (moment, past) = (Moment { step: index as u32 + 1, process }, pasts[process as usize]);
            match step {
                Step::Wake(other) => pasts[other as usize].follow(moment, past),
                Step::Access { address, usage } => {
                    let (touch, entry) = (Touch { address, usage, read: None }, Some(index as u32));
                    races.access(touch, moment, &past, entry, |entry| assert!(found.insert(entry as usize)));
                }
            }
        }
        found
    }

    /// The same by the definition, with the whole set of steps that happen before each step.
    fn racing(steps: &[(u32, Step)]) -> BTreeSet<usize> {
        let (mut before, mut found) = (vec![BTreeSet::new(); 2 * SLOTS], BTreeSet::new());
        for (index, &(process, step)) in steps.iter().enumerate() {
            before[process as usize].insert(index);
            let past = before[process as usize].clone();
            match step {
                Step::Wake(other) => before[other as usize].extend(past),
                Step::Access { address, usage } => found.extend((0..index).filter(|earlier| {
                    let Step::Access { address: theirs, usage: their_usage } = steps[*earlier].1 else { return false };
                    theirs == address && [usage, their_usage].contains(&Use::Write) && !past.contains(earlier)
                })),
            }
        }
        found
    }

    fn random_steps(seed: u64, processes: &[u32]) -> Vec<(u32, Step)> {
        let step = |index| {
            let draw = |salt, limit: usize| mix(mix(seed, index), salt) as usize % limit;
            let step = match draw(0, 2) {
                0 => Step::Wake(processes[draw(1, processes.len())]),
                _ => Step::Access { address: draw(2, 3), usage: [Use::Read, Use::Write][draw(3, 2)] },
            };
            (processes[draw(4, processes.len())], step)
        };
        (0..30).map(step).collect()
    }

    #[test]
    fn the_races_are_those_of_happens_before() {
        for seed in 0..500 {
            let steps = random_steps(seed, &[0, 1, 2, 3]);
            assert_eq!(detected(&steps), racing(&steps), "{steps:?}");
        }
    }

    #[test]
    fn processes_that_share_a_slot_lose_orders_and_never_a_race() {
        let mut extra = 0;
        for seed in 0..500 {
            let steps = random_steps(seed, &[1, 2, SLOTS as u32 + 1, SLOTS as u32 + 2]);
            let (detected, racing) = (detected(&steps), racing(&steps));
            assert!(detected.is_superset(&racing), "{steps:?}");
            extra += detected.len() - racing.len();
        }
        assert!(extra > 0, "the slots were never shared");
    }

    #[test]
    fn changes_of_a_reference_count_race_only_with_other_uses() {
        let [count, write] = [Use::Count, Use::Write].map(|usage| Step::Access { address: 8, usage });
        assert_eq!(detected(&[(1, count), (2, count)]), BTreeSet::new());
        assert_eq!(detected(&[(1, count), (1, count), (2, write)]), BTreeSet::from([1]));
    }

    #[test]
    fn a_read_counts_as_a_write_if_the_value_changes_unseen() {
        for (second_value, has_all_waited, is_race) in [(0, false, false), (1, false, true), (1, true, false)] {
            let (mut races, mut found) = (Races::default(), false);
            let read = |value| Touch { address: 8, usage: Use::Read, read: Some(value) };
            races.access(read(0), Moment { step: 1, process: 1 }, &Past::default(), Some(0), |_| {});
            if has_all_waited {
                races.settle();
            }
            races.access(read(second_value), Moment { step: 2, process: 2 }, &Past::default(), None, |_| found = true);
            assert_eq!(found, is_race);
        }
    }
}
