//! Ranks the rows of a timeline, so that a short report can show the most informative ones. `story/page.rs` defines ranks.
//!
//! The faults, the failure and the other turning points (`rows.rs`) come first. Each other row joins one or more [`Queue`]s.
//! The queues take turns to give their best row the next rank, so that no kind of row can crowd out the others.

use super::{
    contrast::{self, SURPRISE_MAX},
    payload::Payload,
    rows::{Row, fold, is_turning_point, join},
};
use delay_driver::execution::Execution;
use delay_sim::wire::{Act, Activity, Fate};
use std::{
    cmp::Reverse,
    collections::{HashMap, HashSet},
};

/// The minimum surprise (`contrast.rs`) for [`Queue::Surprising`]. A row with less than the highest weight needs more.
/// A row below this minimum differs from the passing executions only in its numbers, or occurs in most of those executions.
const SURPRISE_MIN: u32 = 15;
/// A word of the failure's message counts as rare if at most this many rows contain the word.
const MENTIONS_MAX: usize = 24;
/// Added to the rank of a row of the set-up, which ends at `explore_from_here`, unless a queue has taken that row.
pub(super) const SET_UP_RANK: usize = 1 << 32;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Queue {
    /// The last message that has arrived at the failing host.
    LastInput,
    /// The rows that the passing executions lack, or have on another host or in another order.
    Surprising,
    /// The rows that contain a rare word of the failure's message, such as the value that was lost. A comparison with passing
    /// executions cannot tell which value matters.
    Mentioned,
    /// The messages and writes that faults have lost or held back, failed connections, and timeouts.
    Damaged,
    /// The values that the test observes, and the calls of clients.
    OfClients,
    /// Any row, with those closest to the failure or to a fault first.
    Nearby,
}

impl Queue {
    /// Each queue with its stride: a queue with the stride `n` gets the turns `n`, `2n`, `3n` and so on.
    const STRIDES: [(Self, usize); 6] = [
        (Self::LastInput, 1),
        (Self::Surprising, 2),
        (Self::Mentioned, 3),
        (Self::Damaged, 5),
        (Self::OfClients, 5),
        (Self::Nearby, 6),
    ];
}

/// True if the row shows the effect of a fault: a message that is held back or lost, a lost write, a failed connection or a timeout.
pub(super) fn is_damaged(row: &Row<'_>) -> bool {
    row.parts.iter().any(|it| match it.act {
        Act::Send => it.is_held || matches!(it.fate, Fate::Lost | Fate::Unsent),
        Act::Write | Act::Change => it.fate == Fate::Lost,
        _ => matches!(it.act, Act::Failure | Act::Loss | Act::Timer),
    })
}

/// For each row, the distance in rows to the failure at the end, or four times the distance to the nearest fault if that is less.
fn distances(rows: &[Row<'_>]) -> Vec<usize> {
    let faults: Vec<usize> = (0..rows.len()).filter(|at| rows[*at].parts[0].is_disruption()).collect();
    (0..rows.len())
        .map(|at| faults.iter().map(|fault| 4 * fault.abs_diff(at)).fold(rows.len() - at, usize::min))
        .collect()
}

/// The indices of the `rows` that contain a rare word of the `message`. Only a word with a digit is likely to be a value.
fn mentions(rows: &[Row<'_>], message: &str) -> HashSet<usize> {
    let is_separator = |it: char| !it.is_ascii_alphanumeric();
    let words =
        message.split(is_separator).filter(|word| word.len() > 1 && word.contains(|it: char| it.is_ascii_digit()));
    let mut found: HashMap<_, HashSet<usize>> = words.map(|word| (word, HashSet::new())).collect();
    for (at, row) in rows.iter().enumerate().filter(|(_, row)| !row.is_sum) {
        for word in row.parts.iter().flat_map(|part| part.bytes.0.split(is_separator)) {
            found.get_mut(word).into_iter().for_each(|rows| _ = rows.insert(at));
        }
    }
    found.into_values().filter(|rows| rows.len() <= MENTIONS_MAX).flatten().collect()
}

/// The inputs from which the rows of a timeline and their ranks are computed.
pub(super) struct Ranking<'a, 'p> {
    pub(super) execution: &'a Execution,
    /// The timeline of that execution, up to its failure.
    pub(super) activities: &'a [Activity],
    pub(super) passing: &'p [Execution],
    /// The message of the failure.
    pub(super) message: &'p str,
    /// True if binary messages and writes are folded into summary rows (`Row::is_sum`). The messages of clients are never summed.
    pub(super) sums: bool,
}

impl<'a> Ranking<'a, '_> {
    fn is_opaque(&self, row: &Row<'a>) -> bool {
        Payload::of(&row.message(self.activities)).is_opaque()
    }

    /// The rows of the activities for which `is_shown` returns true, oldest first and with their ranks.
    pub(super) fn rows(&self, is_shown: impl FnMut(&Activity) -> bool) -> Vec<Row<'a>> {
        let mut rows = join(self.activities, is_shown);
        let surprises = contrast::surprises(&rows, self.execution, self.passing);
        rows.iter_mut().zip(surprises).for_each(|(row, surprise)| row.surprise = surprise);
        // The calls of a history or of gRPC say more than their messages. So a client's messages count only without such calls.
        let has_calls = rows.iter().any(|row| row.parts[0].act == Act::Call);
        let is_of_client = |row: &Row<'_>| match row.parts[0] {
            Activity { act: Act::Send, host, peer, .. } => (*host == 0 || *peer == 0) && !has_calls,
            Activity { act, .. } => matches!(act, Act::Call | Act::Observe),
        };
        let mut rows = fold(self.activities, rows, |row| self.sums && self.is_opaque(row) && !is_of_client(row));
        let set_up = rows.iter().rposition(|row| row.parts[0].act == Act::Explore).map_or(0, |at| at + 1);
        let turns = self.turns(&rows, set_up, is_of_client);
        let mut order: Vec<usize> =
            (0..rows.len()).filter(|at| !is_turning_point(rows[*at].parts[0]) || *at < set_up).collect();
        order.sort_by_key(|at| (turns[*at].is_none(), turns[*at], Reverse(*at)));
        for (at, rank) in order.into_iter().zip(1..) {
            rows[at].rank = rank + if turns[at].is_none() { SET_UP_RANK } else { 0 };
        }
        rows
    }

    /// For each of the `rows`, the earliest turn that any queue gives that row. The first `set_up` rows are the test's set-up,
    /// and get a turn only if they contain a rare word of the failure's message or a change that the disk has lost.
    fn turns(&self, rows: &[Row<'a>], set_up: usize, is_of_client: impl Fn(&Row<'_>) -> bool) -> Vec<Option<usize>> {
        let (distances, mentions) = (distances(rows), mentions(rows, self.message));
        let kinds: Vec<u64> = rows.iter().map(|row| contrast::kind(row, self.execution)).collect();
        // Text that the program has written for people, and the rows of clients, weigh the most. Binary data and the housekeeping
        // of files and connections weigh the least.
        let weight = |row: &Row<'a>| match row.parts[0] {
            first if first.is_statement() || is_of_client(row) => 4,
            first if first.length > 0 && !self.is_opaque(row) => 2,
            _ => 1,
        };
        let weights: Vec<usize> = rows.iter().map(weight).collect();
        let failing = self.activities.last().map(|it| it.host);
        let last_input = rows.iter().rposition(|row| {
            row.parts.iter().any(|it| (it.act, it.fate, Some(it.peer)) == (Act::Send, Fate::Arrived, failing))
        });
        let mut turns = vec![None; rows.len()];
        for (queue, stride) in Queue::STRIDES {
            // The cost of a row in this queue, or `None` if the row is not in the queue. The cheapest row gets the first turn.
            let cost = |at: usize| {
                let (row, nearness) = (&rows[at], 4 * (distances[at] + 4) / weights[at]);
                let interest = row.surprise as usize * weights[at];
                match queue {
                    _ if is_turning_point(row.parts[0]) => None,
                    Queue::Damaged => (is_damaged(row)
                        && (at >= set_up || row.parts[0].fate == Fate::Lost && row.parts[0].act != Act::Send))
                        .then_some(1),
                    Queue::Mentioned => mentions.contains(&at).then_some(nearness),
                    _ if at < set_up => None,
                    Queue::LastInput => (Some(at) == last_input).then_some(1),
                    // A sync has a row of its own only on a slow disk, so such a row is no real surprise.
                    Queue::Surprising if row.parts[0].act == Act::Sync => None,
                    Queue::Surprising => {
                        (interest >= 4 * SURPRISE_MIN as usize).then(|| 100 * SURPRISE_MAX as usize / interest)
                    }
                    Queue::OfClients => is_of_client(row).then_some(nearness),
                    Queue::Nearby => Some(nearness),
                }
            };
            let mut members: Vec<(usize, usize)> = (0..rows.len()).filter_map(|at| Some((cost(at)?, at))).collect();
            members.sort_unstable();
            // Repetitions say little. So each earlier row of the same kind raises a row's cost, most of all on the same host.
            let mut counts = HashMap::new();
            let mut earlier = |key| *counts.entry(key).and_modify(|count| *count += 1).or_insert(0);
            for (cost, at) in members.iter_mut().filter(|_| queue != Queue::OfClients) {
                *cost *= 1 + earlier((kinds[*at], None)) + 2 * earlier((kinds[*at], Some(rows[*at].parts[0].host)));
            }
            members.sort_by_key(|(cost, _)| *cost);
            for ((_, at), turn) in members.into_iter().zip((stride..).step_by(stride)) {
                turns[at] = Some(turns[at].map_or(turn, |other: usize| other.min(turn)));
            }
        }
        turns
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::scenario::Text;

    fn log(host: usize, line: u32) -> Activity {
        Activity { act: Act::Log, host, text: Text(format!("3 raft a.rs:{line}")), ..Activity::default() }
    }

    fn datagram(peer: usize, byte: u8, fate: Fate) -> Activity {
        let bytes = Text::of_bytes(&[byte, 0, 200, 1, 255]);
        Activity { act: Act::Send, host: 1, peer, fate, length: 5, bytes, time: byte.into(), ..Activity::default() }
    }

    fn execution(timeline: Vec<Activity>) -> Execution {
        Execution { timeline, ..Execution::default() }
    }

    fn rows_of<'a>(execution: &'a Execution, passing: &[Execution], sums: bool) -> Vec<Row<'a>> {
        Ranking { execution, activities: &execution.timeline, passing, message: "left: 250", sums }.rows(|_| true)
    }

    #[test]
    fn a_rare_word_of_the_failure_is_followed() {
        let write = |value: u32| Activity {
            act: Act::Observe,
            bytes: Text(format!("x = {value}")),
            length: 7,
            ..Activity::default()
        };
        assert!(best(&execution((100..600).map(write).collect()), &[])[..3].contains(&&write(250)));
    }

    fn best<'a>(failing: &'a Execution, passing: &[Execution]) -> Vec<&'a Activity> {
        let mut rows = rows_of(failing, passing, true);
        rows.sort_by_key(|row| row.rank);
        rows.iter().map(|row| row.parts[0]).collect()
    }

    #[test]
    fn what_only_the_failure_has_comes_first_and_otherwise_its_end() {
        let routine = || (10..40).map(|line| log(1, line));
        let passing = [execution(routine().collect())];
        let failing = execution([log(2, 10), log(1, 99)].into_iter().chain(routine()).collect());
        assert_eq!(best(&failing, &passing)[..2], [&log(1, 99), &log(2, 10)]);
        assert_eq!(best(&failing, &[])[0], &log(1, 39));
    }

    #[test]
    fn heartbeats_to_thirty_nodes_are_one_row_except_near_the_failure() {
        let beat =
            |time, peer| Activity { peer, time, bytes: Text("beat".to_owned()), length: 4, ..Activity::default() };
        let failing = execution((0..100).flat_map(|time| (1..=30).map(move |peer| beat(time, peer))).collect());
        let rows = rows_of(&failing, &[], true);
        let sizes: Vec<_> = rows.iter().map(|row| (row.parts.len(), row.repeats.len())).collect();
        assert_eq!(sizes[..2], [(30, 96), (30, 0)]);
    }

    #[test]
    fn binary_traffic_is_summed_by_fate_and_the_set_up_comes_last() {
        let mut timeline = vec![log(1, 1), Activity { act: Act::Explore, ..Activity::default() }];
        timeline.extend((0..20).map(|byte| datagram(2 + usize::from(byte % 2), byte, Fate::Lost)));
        timeline.extend((20..30).map(|line| log(4, line)));
        let failing = execution(timeline);
        let rows = rows_of(&failing, &[], true);
        assert_eq!((rows.len(), rows[2].repeats.len()), (13, 19));
        assert!(rows[0].rank > SET_UP_RANK && rows[2].rank <= 2);
        assert_eq!(rows_of(&failing, &[], false).len(), 32);
    }
}
