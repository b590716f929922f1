//! Finds the lines of the workspace's code that *overlap*: they can run in either order, and use the same memory or table.
//!
//! The baseline of a search consists of these lines, and of those at which a fault or one of the workspace's own timers applies.
//! A race with a task that runs only code of dependencies, such as a pool's housekeeping, is no overlap. Nor is one in the
//! memory of tokio's runtime, which any two lines that spawn a task or set a timer share.
//!
//! There are two ways to change an order. A delay at a step lets other threads pass, and a second race detector that sees only the
//! workspace's accesses finds where that matters. A request that is held back lets everything pass that does not wait for its
//! answer, also on one thread. Servers get one request at a time, and the tasks run after each answer. So the requests form a
//! tree, in which the parent of a request is the one whose answer has woken its sender, directly or through others. A request can be passed by all later ones
//! but its descendants, until the clock next jumps.

use super::{
    log::{Entry, Log},
    races::{Moment, Past, Races, Touch, Use},
    table::Table,
};
use crate::{
    protocols::statements::Data,
    wire::{Kind, LATENESS, MILLISECOND, Relevance, SOCKETS, Settings},
};
use std::collections::BTreeSet;

/// A hold ends after this many other requests, because the others may be polling for its effect.
pub(crate) const HOLD_REQUESTS_MAX: u32 = 1_000;

/// A request that a server has got.
pub(crate) struct Served {
    pub(crate) parent: Option<usize>,
    /// What its statements use, if the workspace's code has sent them.
    pub(crate) data: Data,
    /// A hash of the calls that have sent it.
    pub(crate) stack: u64,
    /// The steps of the choices to hold back the request and its answer.
    pub(crate) choices: Vec<u32>,
}

struct Node {
    request: Served,
    /// How often the clock had jumped.
    period: u32,
    /// By line and address, whether the workspace's code has changed that word after the answer, or only read it.
    words: Table<(u32, usize), bool>,
}

#[derive(Default)]
pub(crate) struct Overlaps {
    races: Races,
    nodes: Vec<Node>,
    period: u32,
    /// The request whose answer has woken the running process.
    pub(crate) cause: Option<usize>,
    /// The lines that send requests. They share the memory of their client library, so only their tables count.
    pub(crate) sending_lines: BTreeSet<u32>,
    /// The lines that only run the task of a client library's connection (`devices/servers/senders.rs`). They count as code of that library.
    pub(crate) driver_lines: BTreeSet<u32>,
    /// The entries of the log that race, each with the line of its rival.
    rivals: Vec<(u32, u32)>,
    /// The deadlines of the workspace's own timers.
    deadlines: BTreeSet<u64>,
    /// The step and the new time of each jump of the clock.
    jumps: Vec<(u32, u64)>,
}

impl Overlaps {
    /// Adds a request to the tree, and returns its index.
    pub(crate) fn add(&mut self, request: Served) -> usize {
        self.nodes.push(Node { request, period: self.period, words: Table::default() });
        self.nodes.len() - 1
    }

    /// The indices of the requests that a later one can pass, if both lead to uses of the same table or memory.
    fn overlapping_requests(&self) -> BTreeSet<usize> {
        let is_library = |line: &u32| self.sending_lines.contains(line) || self.driver_lines.contains(line);
        let words = |node: &Node| {
            let mut words = Table::<usize, bool>::default();
            for ((_, word), writes) in node.words.iter().filter(|((line, _), _)| !is_library(line)) {
                *words.entry(*word).or_default() |= writes;
            }
            words
        };
        let (words, mut found): (Vec<_>, _) = (self.nodes.iter().map(words).collect(), BTreeSet::new());
        for (index, later) in self.nodes.iter().enumerate() {
            let mut ancestor = later.request.parent;
            let recent = self.nodes[..index].iter().enumerate().rev().take(HOLD_REQUESTS_MAX as usize);
            for (at, earlier) in recent.take_while(|(_, earlier)| earlier.period == later.period) {
                let conflicts = |(word, writes): (&usize, &bool)| words[at].get(word).is_some_and(|it| it | writes);
                if ancestor == Some(at) {
                    ancestor = earlier.request.parent;
                } else if earlier.request.data.is_shared_with(&later.request.data) || words[index].iter().any(conflicts)
                {
                    found.insert(at);
                }
            }
        }
        found
    }

    /// Whether a task that is late at `entry` can miss one of the workspace's own timers.
    pub(crate) fn may_miss_own_timer(&self, entry: &Entry) -> bool {
        let Self { deadlines, jumps, sending_lines, .. } = self;
        // Such a line is late with its request.
        if entry.kind != Kind::Choice && !entry.site.is_direct() && sending_lines.contains(&entry.site.own) {
            return false;
        }
        let time = jumps[..jumps.partition_point(|(step, _)| *step < entry.step)].last().map_or(0, |(_, time)| *time);
        deadlines.range(time..=time + u64::from(LATENESS.max(entry.too_late)) * MILLISECOND).next().is_some()
    }

    /// Gives the overlapping steps and requests their relevance. For each line, the baseline holds back its first such request.
    /// Returns whether that shows [`Fact::Overlaps`].
    pub(crate) fn mark_overlaps(&self, log: &mut Log, settings: &Settings) -> bool {
        let (Self { rivals, driver_lines, .. }, mut has_race) = (self, false);
        for (entry, _) in rivals.iter().filter(|(_, line)| !driver_lines.contains(line)) {
            if let Some(entry) = log.entries.get_mut(*entry as usize).filter(|it| !driver_lines.contains(&it.site.own))
            {
                (entry.relevance, has_race) = (Relevance::Baseline, true);
            }
        }
        let mut stacks = BTreeSet::new();
        for index in self.overlapping_requests() {
            let Served { stack, choices, .. } = &self.nodes[index].request;
            for step in choices {
                let is_explored = log.is_explored(*step);
                if let Some(entry) = log.choice_at(*step).filter(|entry| is_explored && entry.alternatives > 0) {
                    entry.relevance = if stacks.insert(*stack) { Relevance::Baseline } else { Relevance::Workspace };
                }
            }
        }
        // A late task can turn the order of two lines that only a sleep keeps apart. Other races show in the offers.
        !stacks.is_empty() || has_race && settings.has_lateness()
    }

    /// A process whose past is `past` uses a word within a call from this `line` of the workspace. A delay at the log's `entry`
    /// would put that use off.
    pub(crate) fn touch(&mut self, touch: Touch, moment: Moment, line: u32, past: &Past, entry: Option<u32>) {
        let Self { races, nodes, cause, driver_lines, rivals, .. } = self;
        if driver_lines.contains(&line) {
            return;
        }
        races.access(touch, moment, past, entry, |entry| rivals.push((entry, line)));
        if let Some(cause) = cause.filter(|_| touch.usage != Use::Count && touch.address != SOCKETS) {
            *nodes[cause].words.entry((line, touch.address)).or_default() |= touch.usage == Use::Write;
        }
    }

    pub(super) fn settle_races(&mut self) {
        self.races.settle();
    }

    /// The clock has jumped to `now`. That ends every hold, unless a late request could have outlasted the jump.
    pub(crate) fn note_jump(&mut self, step: u32, now: u64, may_be_outlasted: bool) {
        self.jumps.push((step, now));
        self.period += u32::from(!may_be_outlasted);
        self.cause = None;
    }

    /// The workspace's code has set a timer.
    pub(crate) fn add_deadline(&mut self, deadline: u64) {
        self.deadlines.insert(deadline);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Each request has its parent and its table, where 0 stands for a statement that cannot be read.
    fn tree(requests: &[(Option<usize>, u64)]) -> Overlaps {
        let mut overlaps = Overlaps::default();
        for &(parent, table) in requests {
            let data = if table == 0 { Data::Any } else { Data::Named([table].into()) };
            overlaps.add(Served { parent, data, stack: 0, choices: Vec::new() });
        }
        overlaps
    }

    #[test]
    fn a_request_overlaps_only_with_those_on_its_table_that_do_not_follow_from_it() {
        let chain = tree(&[(None, 1), (Some(0), 1), (Some(1), 0)]);
        assert_eq!(chain.overlapping_requests(), BTreeSet::new());
        let branches = |last| tree(&[(None, 1), (Some(0), 1), (Some(0), 2), (Some(2), last)]);
        assert_eq!([1, 2, 0].map(|last| branches(last).overlapping_requests()), [[1].into(), [].into(), [1].into()]);
        let mut after_a_sleep = branches(1);
        after_a_sleep.nodes[3].period = 1;
        assert_eq!(after_a_sleep.overlapping_requests(), BTreeSet::new());
    }

    #[test]
    fn memory_counts_unless_it_is_only_read_or_belongs_to_the_client_library() {
        for (writes, sends, is_overlap) in [(true, false, true), (false, false, false), (true, true, false)] {
            let mut overlaps = tree(&[(None, 1), (None, 2)]);
            overlaps.nodes[0].words.insert((10, 0x100), writes);
            overlaps.nodes[1].words.insert((20, 0x100), false);
            overlaps.sending_lines.extend(sends.then_some(10));
            assert_eq!(overlaps.overlapping_requests().contains(&0), is_overlap);
        }
    }
}
