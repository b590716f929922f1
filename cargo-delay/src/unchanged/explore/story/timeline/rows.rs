//! Joins the activities of a timeline into rows, folds the rows that repeat, and ranks the rest.
//!
//! Two rows are *linked* if they follow each other on one host, or if one sends what the host of the other has just read. A row
//! ranks high if few links lead from it to a fault or to the failure, and if few nearer rows look like it. So does a row
//! with a rare word of the failure's message, such as the value that an assertion did not expect.

use delay_sim::wire::{Act, Activity, Fate};
use std::{
    cmp::Reverse,
    collections::{HashMap, VecDeque},
};

/// A row that is at most this many links from a fault or the failure is never folded.
const UNFOLDED_DISTANCE: usize = 2;

/// No row counts as further away.
const DISTANCE_MAX: usize = 60;

/// A word of the failure's message is rare if at most this many rows have it.
const MENTIONS_MAX: usize = 16;

pub(super) struct Row<'a> {
    /// One activity, or a change and its sync, or the same message to several hosts, or consecutive writes to one connection.
    pub(super) parts: Vec<&'a Activity>,
    /// The first parts of the later rows that are folded into this one.
    pub(super) repeats: Vec<&'a Activity>,
    /// How many rows say more about the failure.
    pub(super) rank: usize,
}

/// Whether `next` goes on with the message that `first` has begun, as a body does after its length.
pub(super) fn continues(first: &Activity, next: &Activity) -> bool {
    let key = |it: &Activity| (it.act, it.connection, it.fate, it.is_held);
    first.connection > 0 && key(first) == key(next)
}

impl Row<'_> {
    fn takes(&self, next: &Activity) -> bool {
        let first = self.parts[0];
        match (first.act, next.act) {
            _ if first.time != next.time => false,
            (Act::Write, Act::Sync) => self.parts.len() == 1 && first.text == next.text,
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

/// The rows, and for each the rows that it is linked with.
fn join<'a>(
    activities: &'a [Activity],
    mut is_shown: impl FnMut(&Activity) -> bool,
) -> (Vec<Row<'a>>, Vec<Vec<usize>>) {
    let (mut rows, mut links, mut row_of) = (Vec::<Row<'a>>::new(), Vec::<Vec<usize>>::new(), HashMap::new());
    // For each host, its last row and the rows that it has read since.
    let (mut causes, mut last_turn) = (HashMap::<usize, Vec<usize>>::new(), 0);
    for (index, activity) in activities.iter().enumerate().filter(|(_, it)| is_shown(it)) {
        let own = causes.entry(activity.host).or_default();
        if activity.act == Act::Receive {
            let (sent, row) = (&activities[activity.source], row_of.get(&activity.source).copied());
            own.extend(row);
            // The row of the send says enough, unless a fault has come between or the receiver has been slow.
            if !sent.is_held && row >= Some(last_turn) && activity.time == sent.arrival {
                continue;
            }
        }
        if let [last] = own[..]
            && last >= last_turn
            && rows[last].parts[0].host == activity.host
            && rows[last].takes(activity)
        {
            rows[last].parts.push(activity);
            row_of.insert(index, last);
            continue;
        }
        let mut earlier = std::mem::replace(own, vec![rows.len()]);
        if is_turning_point(activity) {
            last_turn = rows.len();
            earlier.extend(
                causes.insert(activity.peer, vec![rows.len()]).into_iter().flatten().filter(|it| *it < rows.len()),
            );
        }
        for cause in &earlier {
            links[*cause].push(rows.len());
        }
        links.push(earlier);
        row_of.insert(index, rows.len());
        rows.push(Row { parts: vec![activity], repeats: Vec::new(), rank: 0 });
    }
    (rows, links)
}

fn distances(rows: &[Row<'_>], links: &[Vec<usize>]) -> Vec<usize> {
    let is_origin = |at: &usize| {
        let first = rows[*at].parts[0];
        // Latency and the rest of an incident's environment concern no host in particular.
        let is_environment = (first.act, first.host, first.peer) == (Act::Outage, 0, 0);
        is_turning_point(first) && !is_environment
            || at + 1 == rows.len()
            || matches!(first.act, Act::Write | Act::Change) && first.fate == Fate::Lost
    };
    let mut open: VecDeque<_> = (0..rows.len()).filter(is_origin).map(|at| (at, 0)).collect();
    let mut distances = vec![DISTANCE_MAX; rows.len()];
    while let Some((at, distance)) = open.pop_front() {
        if distance < distances[at] {
            distances[at] = distance;
            open.extend(links[at].iter().map(|next| (*next, distance + 1)));
        }
    }
    distances
}

/// Folds each row into an equal one since the last turning point. The rows come with their distances.
fn fold<'a>(activities: &'a [Activity], rows: impl Iterator<Item = (Row<'a>, usize)>) -> Vec<(Row<'a>, usize)> {
    let (mut kept, mut known) = (Vec::<(Row<'a>, usize)>::new(), HashMap::<_, usize>::new());
    for (row, distance) in rows {
        if is_turning_point(row.parts[0]) {
            known.clear();
        }
        let content = |part: &&'a Activity| {
            let it = if part.act == Act::Receive { &activities[part.source] } else { *part };
            // On loopback, only the port tells the receivers apart.
            let receiver = (it.peer, (it.host == it.peer).then_some(it.port));
            (
                part.act,
                it.host,
                receiver,
                it.fate,
                it.is_held,
                it.site.own,
                it.length,
                &it.bytes.0,
                &it.text.0,
                (it.act == Act::Write).then_some(it.source),
            )
        };
        let mut key: Vec<_> = row.parts.iter().map(content).collect();
        key.sort_unstable();
        if let Some(first) = known.get(&key).filter(|_| distance > UNFOLDED_DISTANCE) {
            let (first, nearest) = &mut kept[*first];
            first.repeats.push(row.parts[0]);
            *nearest = distance.min(*nearest);
        } else {
            known.insert(key, kept.len());
            kept.push((row, distance));
        }
    }
    kept
}

/// The indices of the `rows` whose bytes have a rare word of the `message`.
fn mentions(rows: &[Row<'_>], message: &str) -> Vec<usize> {
    let is_separator = |it: char| !it.is_ascii_alphanumeric();
    let words = message.split(is_separator).filter(|word| word.len() > 1);
    let mut found: HashMap<_, Vec<usize>> = words.map(|word| (word, Vec::new())).collect();
    for (at, row) in rows.iter().enumerate() {
        for word in row.parts.iter().flat_map(|part| part.bytes.0.split(is_separator)) {
            if let Some(rows) = found.get_mut(word).filter(|rows| rows.last() != Some(&at)) {
                rows.push(at);
            }
        }
    }
    found.into_values().filter(|rows| rows.len() <= MENTIONS_MAX).flatten().collect()
}

/// The rows of the `activities` that are shown, oldest first, for a failure with this `message`.
pub(super) fn rows<'a>(
    activities: &'a [Activity],
    message: &str,
    is_shown: impl FnMut(&Activity) -> bool,
) -> Vec<Row<'a>> {
    let (rows, links) = join(activities, is_shown);
    let distances = distances(&rows, &links);
    let (mut rows, mut costs): (Vec<_>, Vec<_>) = fold(activities, rows.into_iter().zip(distances)).into_iter().unzip();
    let (mut order, mut looks): (Vec<_>, _) = ((0..rows.len()).collect(), HashMap::new());
    for at in mentions(&rows, message) {
        costs[at] = 0;
    }
    order.sort_by_key(|at| (costs[*at], Reverse(*at)));
    for at in &order {
        let it = rows[*at].parts[0];
        let nearer =
            looks.entry((it.act, it.site.own, it.length, it.fate)).and_modify(|count| *count += 1).or_insert(0);
        // What the test's clients send and hear says the most, and the housekeeping of connections and files the least.
        let weight = match it.act {
            Act::Loss => 1,
            Act::Send if it.host == 0 || it.peer == 0 => 2,
            _ if it.length > 0 => 3,
            _ => 9,
        };
        costs[*at] = if is_turning_point(it) { *nearer } else { weight * (costs[*at] + 2) * (*nearer + 3) };
    }
    order.sort_by_key(|at| (costs[*at], Reverse(*at)));
    for (rank, at) in order.into_iter().enumerate() {
        rows[at].rank = rank;
    }
    rows
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::scenario::Text;

    fn act(act: Act, time: u64, host: usize) -> Activity {
        Activity { act, time, host, peer: host, ..Activity::default() }
    }

    /// Adds a message that is read at once.
    fn send(all: &mut Vec<Activity>, time: u64, [host, peer]: [usize; 2], text: &str) {
        let (source, bytes) = (all.len(), Text(text.to_owned()));
        all.push(Activity { peer, bytes, length: text.len(), arrival: time, ..act(Act::Send, time, host) });
        all.push(Activity { source, ..act(Act::Receive, time, peer) });
    }

    #[test]
    fn heartbeats_to_thirty_nodes_are_one_row_except_near_the_failure() {
        let mut all = Vec::new();
        for time in 0..100 {
            (1..=30).for_each(|peer| send(&mut all, time, [0, peer], "beat"));
        }
        all.push(act(Act::Panic, 100, 0));
        let sizes: Vec<_> = rows(&all, "", |_| true).iter().map(|row| (row.parts.len(), row.repeats.len())).collect();
        assert_eq!(sizes, [(30, 97), (30, 0), (30, 0), (1, 0)]);
    }

    #[test]
    fn retries_on_loopback_are_folded_by_their_port() {
        let retry = |time| Activity { port: [80, 81][time as usize % 2], ..act(Act::Send, time, 0) };
        let all: Vec<_> = (0..13).map(retry).collect();
        let folded: Vec<_> =
            rows(&all, "", |_| true).iter().map(|row| (row.parts[0].port, row.repeats.len())).collect();
        assert_eq!(folded, [(80, 4), (81, 4), (80, 0), (81, 0), (80, 0)]);
    }

    #[test]
    fn a_fault_and_the_messages_that_lead_to_the_failure_outrank_the_chatter_of_others() {
        let mut all = vec![act(Act::Crash, 0, 1)];
        send(&mut all, 1, [1, 2], "stale");
        send(&mut all, 2, [2, 0], "wrong");
        (3..500).for_each(|time| send(&mut all, time, [3 + time as usize % 27, 30], &format!("{time:5}")));
        all.push(act(Act::Panic, 500, 0));
        let times: Vec<_> =
            rows(&all, "", |_| true).iter().filter(|row| row.rank < 4).map(|row| row.parts[0].time).collect();
        assert_eq!(times, [0, 1, 2, 500]);
        assert!(rows(&all, "left: 250", |_| true).iter().any(|row| row.rank < 5 && row.parts[0].time == 250));
    }
}
