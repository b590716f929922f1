//! Groups the activities of a timeline into the rows of a report, and folds repeated rows into one.

use delay_sim::wire::{Act, Activity};
use std::collections::HashMap;

pub(super) struct Row<'a> {
    /// The activities that the row shows. This is a single activity, a write and its sync, the same message to several hosts,
    /// consecutive writes to one connection, the pieces of a printed line, or the syncs or losses of one moment.
    pub(super) parts: Vec<&'a Activity>,
    /// The `parts` of each later row that is folded into this one.
    pub(super) repeats: Vec<Vec<&'a Activity>>,
    /// True if the row sums up similar messages or writes of one host between two turning points, whatever their bytes are.
    pub(super) is_sum: bool,
    /// How much the row differs from passing executions (`contrast.rs`).
    pub(super) surprise: u32,
    /// The row's position in the order of importance (`ranks.rs`). A turning point after the set-up has the rank 0.
    pub(super) rank: usize,
}

/// How many of the last messages from or to the failing host are never folded.
const LAST_MESSAGES: usize = 3;

/// True if `next` continues the message that `first` has begun, as when a body is written after its length.
pub(super) fn continues(first: &Activity, next: &Activity) -> bool {
    let key = |it: &Activity| (it.act, it.connection, it.fate, it.is_held);
    first.connection > 0 && key(first) == key(next)
}

/// True if `sync` makes `write` durable, provided that `sync` comes later.
pub(super) fn is_sync_of(sync: &Activity, write: &Activity) -> bool {
    sync.act == Act::Sync && sync.host == write.host && (sync.text == write.text || sync.text.0.is_empty())
}

impl<'a> Row<'a> {
    /// The activities that hold the bytes of the row. For a receive, that is the matching send, which is looked up in `all`.
    pub(super) fn message(&self, all: &'a [Activity]) -> Vec<&'a Activity> {
        let (first, last) = (self.parts[0], self.parts[self.parts.len() - 1]);
        match first.act {
            Act::Receive => vec![&all[first.source]],
            Act::Send if !continues(first, last) => vec![first],
            Act::Write => vec![first],
            _ => self.parts.clone(),
        }
    }

    fn takes(&self, next: &Activity) -> bool {
        let first = self.parts[0];
        match (first.act, next.act) {
            _ if first.time != next.time => false,
            (Act::Write, Act::Sync) => self.parts.len() == 1 && first.text == next.text,
            (Act::Print, Act::Print) => self.parts.last().is_some_and(|it| !it.bytes.0.ends_with('\n')),
            (Act::Loss, Act::Loss) | (Act::Sync, Act::Sync) => true,
            (Act::Send, Act::Send) if self.parts.iter().all(|it| continues(it, next)) => true,
            (Act::Send, Act::Send) | (Act::Failure, Act::Failure) => {
                let is_copy = |it: &&Activity| {
                    it.peer != next.peer && (it.length, &it.bytes, &it.text) == (next.length, &next.bytes, &next.text)
                };
                self.parts.iter().all(is_copy) && !self.parts.get(1).is_some_and(|it| continues(first, it))
            }
            _ => false,
        }
    }
}

/// True if the activity is a *turning point*, at which the conditions of the execution change: a fault or other deviation,
/// a recovery, the start of a node, a panic, or a call of `explore_from_here` or `end_faults`.
pub(super) fn is_turning_point(activity: &Activity) -> bool {
    activity.is_disruption()
        || matches!(activity.act, Act::Recovery | Act::Start | Act::Panic | Act::Explore | Act::EndFaults)
}

/// Groups the `activities` for which `is_shown` returns true into rows, oldest first.
pub(super) fn join<'a>(activities: &'a [Activity], mut is_shown: impl FnMut(&Activity) -> bool) -> Vec<Row<'a>> {
    // `open` holds the row that each host's next activity may join. A receive by the host, or any turning point, closes that row.
    let (mut rows, mut open, mut last_turn) = (Vec::<Row<'a>>::new(), HashMap::<usize, usize>::new(), 0);
    for (index, activity) in activities.iter().enumerate().filter(|(_, it)| is_shown(it)) {
        let last = open.remove(&activity.host);
        if is_turning_point(activity) {
            last_turn = index;
            open.clear();
        }
        // A receive gets a row only if the message was held back, a turning point has come since the send, or the receiver was slow.
        if activity.act == Act::Receive {
            let sent = &activities[activity.source];
            if !sent.is_held && activity.source >= last_turn && activity.time <= sent.arrival + 1 {
                continue;
            }
        }
        let at = last.filter(|last| rows[*last].takes(activity)).unwrap_or_else(|| {
            rows.push(Row { parts: Vec::new(), repeats: Vec::new(), is_sum: false, surprise: 0, rank: 0 });
            rows.len() - 1
        });
        rows[at].parts.push(activity);
        open.insert(activity.host, at);
    }
    rows
}

/// Merges each row into an earlier equal row, unless a turning point lies between the two.
/// If `is_summed` returns true for a row, the comparison ignores the row's payload and receiver.
pub(super) fn fold<'a>(
    activities: &'a [Activity],
    rows: Vec<Row<'a>>,
    is_summed: impl Fn(&Row<'a>) -> bool,
) -> Vec<Row<'a>> {
    // The copies of one message to several hosts can have different fates, so each copy is summed separately.
    let split = |row: Row<'a>| match is_summed(&row) {
        true if row.parts[0].act == Act::Send && !continues(row.parts[0], row.parts[row.parts.len() - 1]) => {
            row.parts.iter().map(|part| Row { parts: vec![part], repeats: Vec::new(), is_sum: true, ..row }).collect()
        }
        is_sum => vec![Row { is_sum, ..row }],
    };
    let (rows, failing): (Vec<Row<'a>>, _) =
        (rows.into_iter().flat_map(split).collect(), activities.last().map(|it| it.host));
    let is_message =
        |it: &Activity| matches!(it.act, Act::Send | Act::Receive) && [Some(it.host), Some(it.peer)].contains(&failing);
    let last: Vec<usize> =
        (0..rows.len()).rev().filter(|at| is_message(rows[*at].parts[0])).take(LAST_MESSAGES).collect();
    let (mut kept, mut known) = (Vec::<Row<'a>>::new(), HashMap::<_, usize>::new());
    for (index, row) in rows.into_iter().enumerate() {
        if is_turning_point(row.parts[0]) {
            known.clear();
        }
        let content = |part: &&'a Activity| {
            let it = if part.act == Act::Receive { &activities[part.source] } else { *part };
            // On loopback, only the port tells the receivers apart.
            let receiver = (it.peer, (it.host == it.peer).then_some(it.port));
            let details = (it.length, &it.bytes.0, (it.act == Act::Write).then_some(it.source));
            let (receiver, details) = if row.is_sum {
                ((part.act == Act::Receive).then_some(receiver), None)
            } else {
                (Some(receiver), Some(details))
            };
            (part.act, it.host, it.fate, it.is_held, it.site.own, &it.text.0, receiver, details)
        };
        let mut key: Vec<_> = row.parts.iter().map(content).collect();
        key.sort_unstable();
        key.dedup_by(|_, _| row.is_sum);
        if let Some(first) = known
            .get(&key)
            .filter(|_| !last.contains(&index) && row.parts[0].act != Act::Call)
            .map(|first| &mut kept[*first])
        {
            first.surprise = first.surprise.max(row.surprise);
            first.repeats.push(row.parts);
        } else {
            known.insert(key, kept.len());
            kept.push(row);
        }
    }
    kept
}
