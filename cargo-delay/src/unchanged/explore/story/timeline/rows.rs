//! Joins the activities of a timeline into rows, and links each row with its causes and effects.

use delay_sim::wire::{Act, Activity};
use std::collections::HashMap;

pub(super) struct Row<'a> {
    /// One activity, or a change and its sync, or the same message to several hosts, or consecutive writes to one connection, or
    /// the pieces of a printed line.
    pub(super) parts: Vec<&'a Activity>,
    /// The first parts of the later rows that are folded into this one.
    pub(super) repeats: Vec<&'a Activity>,
    /// How many rows say more about the failure.
    pub(super) rank: usize,
}

/// How two rows are linked.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Link {
    /// A message and its answer, or a write and its sync. A reader needs both rows to understand either.
    Answer,
    /// A message and the next thing that its receiver does, or two rows that follow each other on one host.
    Sequence,
}

/// For each row, the indices of its direct causes and effects, each with the kind of that link.
pub(super) type Links = Vec<Vec<(usize, Link)>>;

/// Whether `next` goes on with the message that `first` has begun, as a body does after its length.
pub(super) fn continues(first: &Activity, next: &Activity) -> bool {
    let key = |it: &Activity| (it.act, it.connection, it.fate, it.is_held);
    first.connection > 0 && key(first) == key(next)
}

/// Whether the activity `sync` is one that makes this `write` durable, if it comes later.
pub(super) fn is_sync_of(sync: &Activity, write: &Activity) -> bool {
    sync.act == Act::Sync && sync.host == write.host && (sync.text == write.text || sync.text.0.is_empty())
}

impl<'a> Row<'a> {
    /// The activities that hold the bytes of the row. A receipt has those of its send, which is among `all`.
    pub(super) fn message(&self, all: &'a [Activity]) -> Vec<&'a Activity> {
        let (first, last) = (self.parts[0], self.parts[self.parts.len() - 1]);
        match first.act {
            Act::Receive => vec![&all[first.source]],
            Act::Send if !continues(first, last) => vec![first],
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

/// Whether the conditions change here.
pub(super) fn is_turning_point(activity: &Activity) -> bool {
    activity.is_disruption()
        || matches!(activity.act, Act::Recovery | Act::Start | Act::Panic | Act::Explore | Act::EndFaults)
}

/// The rows of the `activities` that are shown, oldest first, and their links.
pub(super) fn join<'a>(
    activities: &'a [Activity],
    mut is_shown: impl FnMut(&Activity) -> bool,
) -> (Vec<Row<'a>>, Links) {
    let (mut rows, mut links, mut row_of) = (Vec::<Row<'a>>::new(), Links::new(), HashMap::new());
    // For each host, its last row and the rows that it has read since.
    let (mut causes, mut last_turn) = (HashMap::<usize, Vec<usize>>::new(), 0);
    // By host, peer and connection: the row of the last message that the host has read and not answered.
    let (mut unanswered, mut unsynced) = (HashMap::new(), Vec::<usize>::new());
    for (index, activity) in activities.iter().enumerate().filter(|(_, it)| is_shown(it)) {
        let own = causes.entry(activity.host).or_default();
        if activity.act == Act::Receive {
            let (sent, row) = (&activities[activity.source], row_of.get(&activity.source).copied());
            own.extend(row);
            unanswered.extend(row.map(|row| ((activity.host, activity.peer, sent.connection), row)));
            // The row of the send says enough, unless a fault has come between or the receiver has been slow.
            if !sent.is_held && row >= Some(last_turn) && activity.time == sent.arrival {
                continue;
            }
        }
        let mut earlier = Vec::new();
        let at = match own[..] {
            [last] if last >= last_turn && rows[last].parts[0].host == activity.host && rows[last].takes(activity) => {
                last
            }
            _ => {
                earlier.extend(std::mem::replace(own, vec![rows.len()]));
                rows.push(Row { parts: Vec::new(), repeats: Vec::new(), rank: 0 });
                links.push(Vec::new());
                rows.len() - 1
            }
        };
        if is_turning_point(activity) {
            last_turn = at;
            earlier.extend(causes.insert(activity.peer, vec![at]).into_iter().flatten());
        }
        rows[at].parts.push(activity);
        row_of.insert(index, at);
        let answered = match activity.act {
            Act::Send => Vec::from_iter(unanswered.remove(&(activity.host, activity.peer, activity.connection))),
            Act::Sync => unsynced.extract_if(.., |write| is_sync_of(activity, rows[*write].parts[0])).collect(),
            _ => Vec::new(),
        };
        unsynced.extend((activity.act == Act::Write).then_some(at));
        let all =
            earlier.into_iter().map(|it| (it, Link::Sequence)).chain(answered.into_iter().map(|it| (it, Link::Answer)));
        for (other, link) in all.filter(|(other, _)| *other != at) {
            links[other].push((at, link));
            links[at].push((other, link));
        }
    }
    (rows, links)
}
