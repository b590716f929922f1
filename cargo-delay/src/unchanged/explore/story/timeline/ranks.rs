//! Ranks the rows of a timeline by their part in the failure, and folds the rows that repeat.
//!
//! The *origins* are the failure, the faults, the first things that each fault has changed, and the rows that mention a rare word of
//! the failure's message. A row ranks high if few links lead from it to an origin, and if few rows look like it. So heartbeats and
//! other routine give way first.

use super::{
    payload::Payload,
    rows::{Link, Links, Row, is_turning_point, join},
};
use delay_sim::wire::{Act, Activity, Fate};
use std::{
    cmp::Reverse,
    collections::{BinaryHeap, HashMap, HashSet},
};

/// The length of a link between two rows that only follow each other. The link to an answer has the length 1.
const SEQUENCE_LENGTH: usize = 2;

/// A row that is at most this far from an origin is never folded.
const UNFOLDED_DISTANCE: usize = 2 * SEQUENCE_LENGTH;

/// No row counts as further away.
const DISTANCE_MAX: usize = 60 * SEQUENCE_LENGTH;

/// A word of the failure's message is rare if at most this many rows have it.
const MENTIONS_MAX: usize = 24;

/// A row from before `explore_from_here` costs this many times as much as a later one.
const SET_UP_FACTOR: usize = 4;

/// What the rows of one kind have in common, whichever hosts and numbers they have.
type Look = (Act, Fate, bool, u32, String);

fn look(row: &Row<'_>, activities: &[Activity]) -> Look {
    let (message, first) = (row.message(activities), row.parts[0]);
    let payload = Payload::of(&message);
    let (sender, mut words) =
        if payload.is_binary { (message[0].stack, message[0].length.to_string()) } else { (0, payload.text) };
    words.retain(|it| payload.is_binary || !it.is_ascii_digit());
    (first.act, first.fate, first.is_held, sender, words + &first.text.0)
}

/// Whether a fault has changed what the row tells of.
fn is_damaged(row: &Row<'_>) -> bool {
    row.parts.iter().any(|it| match it.act {
        Act::Send => it.is_held || matches!(it.fate, Fate::Lost | Fate::Unsent),
        Act::Write | Act::Change => it.fate == Fate::Lost,
        _ => matches!(it.act, Act::Failure | Act::Loss | Act::Timer),
    })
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

/// The origins, each with the distance at which it begins.
fn origins(rows: &[Row<'_>], looks: &[Look], message: &str) -> Vec<(usize, usize)> {
    let mut origins: Vec<_> =
        mentions(rows, message).into_iter().chain(rows.len().checked_sub(1)).map(|at| (0, at)).collect();
    let mut damage = HashSet::new();
    for (at, row) in rows.iter().enumerate() {
        let first = row.parts[0];
        // Latency and the rest of an incident's environment concern no host in particular.
        let is_environment = (first.act, first.host, first.peer) == (Act::Outage, 0, 0);
        if is_turning_point(first) {
            damage.clear();
            origins.extend((!is_environment && first.act != Act::Explore).then_some((0, at)));
        } else if matches!(first.act, Act::Write | Act::Change) && first.fate == Fate::Lost {
            origins.push((0, at));
        } else if is_damaged(row) && damage.insert((first.host, &looks[at])) {
            origins.push((SEQUENCE_LENGTH, at));
        }
    }
    origins
}

fn distances(links: &Links, origins: Vec<(usize, usize)>) -> Vec<usize> {
    let mut open: BinaryHeap<_> = origins.into_iter().map(Reverse).collect();
    let mut distances = vec![DISTANCE_MAX; links.len()];
    while let Some(Reverse((distance, at))) = open.pop() {
        if distance < distances[at] {
            distances[at] = distance;
            let length = |link| if link == Link::Answer { 1 } else { SEQUENCE_LENGTH };
            open.extend(links[at].iter().map(|(next, link)| Reverse((distance + length(*link), *next))));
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

/// The rows of the `activities` that are shown, oldest first, for a failure with this `message`.
pub(super) fn ranked<'a>(
    activities: &'a [Activity],
    message: &str,
    is_shown: impl FnMut(&Activity) -> bool,
) -> Vec<Row<'a>> {
    let (rows, links) = join(activities, is_shown);
    let looks: Vec<_> = rows.iter().map(|row| look(row, activities)).collect();
    let distances = distances(&links, origins(&rows, &looks, message));
    let mut totals = HashMap::<_, usize>::new();
    for look in &looks {
        *totals.entry(look).or_default() += 1;
    }
    let (mut rows, mut costs): (Vec<_>, Vec<_>) = fold(activities, rows.into_iter().zip(distances)).into_iter().unzip();
    let set_up = rows.iter().rposition(|row| row.parts[0].act == Act::Explore).unwrap_or(0);
    let mut order: Vec<_> = (0..rows.len()).collect();
    order.sort_by_key(|at| (costs[*at], Reverse(*at)));
    let mut nearer = HashMap::new();
    for at in &order {
        let (it, look) = (rows[*at].parts[0], look(&rows[*at], activities));
        // How many nearer rows look like this one: on its host, and on all hosts.
        let [here, anywhere] = [Some(it.host), None]
            .map(|host| *nearer.entry((host, look.clone())).and_modify(|count| *count += 1).or_insert(0));
        // Prints and the messages of the test's clients say the most, and the housekeeping of connections and files the least.
        let weight = match it.act {
            Act::Loss => 1,
            Act::Print => 2,
            Act::Send if it.host == 0 || it.peer == 0 => 2,
            _ if it.length > 0 => 3,
            _ => 7,
        };
        let routine = totals[&look].ilog2() as usize;
        let cost = weight * (costs[*at] + 3) * (3 * here + anywhere + routine + 6);
        costs[*at] = if is_turning_point(it) { anywhere } else { cost * if *at < set_up { SET_UP_FACTOR } else { 1 } };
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
        let sizes: Vec<_> = ranked(&all, "", |_| true).iter().map(|row| (row.parts.len(), row.repeats.len())).collect();
        assert_eq!(sizes, [(30, 97), (30, 0), (30, 0), (1, 0)]);
    }

    #[test]
    fn retries_on_loopback_are_folded_by_their_port() {
        let retry = |time| Activity { port: [80, 81][time as usize % 2], ..act(Act::Send, time, 0) };
        let all: Vec<_> = (0..13).map(retry).collect();
        let folded: Vec<_> =
            ranked(&all, "", |_| true).iter().map(|row| (row.parts[0].port, row.repeats.len())).collect();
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
            ranked(&all, "", |_| true).iter().filter(|row| row.rank < 4).map(|row| row.parts[0].time).collect();
        assert_eq!(times, [0, 1, 2, 500]);
        assert!(ranked(&all, "left: 250", |_| true).iter().any(|row| row.rank < 5 && row.parts[0].time == 250));
    }
}
