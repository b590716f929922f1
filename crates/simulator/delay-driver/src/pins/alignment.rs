//! Moves the faults of a saved incident to where they belong in an edited program.
//!
//! These faults are tied to times and hosts. An edit shifts the times, and another node may lead. So the messages that came
//! just before a fault are looked for in a new execution, by their lengths and intervals. Each match gives a shift and new roles.

use crate::execution::Execution;
use delay_sim::wire::{Act, Injection, Stream, TEST_HOST};
use std::{cmp::Reverse, collections::HashSet};

/// This many messages before a fault are looked for.
const LANDMARKS: usize = 12;

/// A message is compared with at most this many of the same length, which are the nearest in time.
const CANDIDATES_MAX: usize = 64;

/// A match counts for more if its time is off by at most this many milliseconds.
const TOLERANCE: u64 = 10;

/// What a trace says of a message.
#[derive(Clone, PartialEq, Eq, Debug)]
pub struct Message {
    /// The virtual millisecond in which it was sent.
    pub time: u64,
    /// The sender and the receiver.
    pub hosts: [String; 2],
    pub length: usize,
}

/// The messages of a narrated execution after its set-up, oldest first.
pub(super) fn messages(execution: &Execution) -> Vec<Message> {
    let (names, timeline) = (execution.hosts(), &execution.timeline);
    let explored = &timeline[timeline.iter().rposition(|it| it.act == Act::Explore).unwrap_or(0)..];
    let sends = explored.iter().filter(|it| it.act == Act::Send);
    sends
        .map(|it| Message {
            time: it.time,
            hosts: [it.host, it.peer].map(|host| names[host].clone()),
            length: it.length,
        })
        .collect()
}

/// A change of the times and the hosts of an incident.
#[derive(Clone, Default)]
pub(super) struct Alignment {
    shift: i64,
    /// The pairs of nodes that exchange their roles, one pair after the other.
    swaps: Vec<[String; 2]>,
}

impl Alignment {
    /// The alignment that turns the `saved` message into the `present` one, if the two are alike.
    fn between(saved: &Message, present: &Message) -> Option<Self> {
        let kind = |it: &Message| (it.length, it.hosts.each_ref().map(|host| host == TEST_HOST));
        let shift = present.time.wrapping_sub(saved.time).cast_signed();
        let mut alignment = (kind(saved) == kind(present)).then(|| Self { shift, swaps: Vec::new() })?;
        for (old, new) in saved.hosts.iter().zip(&present.hosts) {
            alignment.swaps.push([alignment.host(old).to_owned(), new.clone()]);
        }
        Some(alignment)
    }

    /// Moves `fault` to the time of any of the `present` messages, and to the nodes of that message.
    pub(super) fn random(fault: &Injection, present: &[Message], random: &mut Stream) -> Self {
        let Some(message) = present.get(random.below(present.len() as u64) as usize) else { return Self::default() };
        let old = [&fault.host].into_iter().chain(fault.groups.iter().flatten()).filter(|it| *it != TEST_HOST);
        let swap = random.pick(old).zip(message.hosts.iter().find(|it| *it != TEST_HOST));
        Self {
            shift: message.time.wrapping_sub(fault.at).cast_signed(),
            swaps: Vec::from_iter(swap.map(|(old, new)| [old.clone(), new.clone()])),
        }
    }

    fn host<'a>(&'a self, host: &'a str) -> &'a str {
        self.swaps
            .iter()
            .fold(host, |host, pair| pair.iter().position(|it| it == host).map_or(host, |at| &pair[1 - at]))
    }

    fn message(&self, saved: &Message) -> Message {
        Message {
            time: saved.time.saturating_add_signed(self.shift),
            hosts: saved.hosts.each_ref().map(|it| self.host(it).to_owned()),
            ..*saved
        }
    }

    pub(super) fn fault(&self, saved: &Injection) -> Injection {
        let rename = |host: &String| self.host(host).to_owned();
        let groups = saved.groups.each_ref().map(|group| group.iter().map(rename).collect());
        Injection { host: rename(&saved.host), at: saved.at.saturating_add_signed(self.shift), groups, ..*saved }
    }

    /// How well the `landmarks` match the `present` messages.
    fn score(&self, landmarks: &[Message], present: &[Message]) -> usize {
        let score = |wanted: Message| {
            let near = &present[present.partition_point(|it| it.time + TOLERANCE < wanted.time)..];
            let near = near
                .iter()
                .take_while(|it| it.time.abs_diff(wanted.time) <= TOLERANCE)
                .filter(|it| it.hosts == wanted.hosts);
            near.map(|it| if it.length == wanted.length { 3 + usize::from(it.time == wanted.time) } else { 1 }).max()
        };
        landmarks.iter().filter_map(|it| score(self.message(it))).sum()
    }
}

/// The alignments under which the `saved` messages before a `fault` are among the `present` ones, best first.
pub(super) fn alignments(fault: &Injection, saved: &[Message], present: &[Message]) -> Vec<Alignment> {
    let before = &saved[..saved.partition_point(|it| it.time <= fault.at)];
    let (mut found, landmarks) = (Vec::new(), &before[before.len().saturating_sub(LANDMARKS)..]);
    for landmark in landmarks.iter().rev() {
        let mut alike: Vec<_> = present.iter().filter_map(|it| Alignment::between(landmark, it)).collect();
        alike.sort_by_key(|it| it.shift.unsigned_abs());
        found.extend(alike.into_iter().take(CANDIDATES_MAX));
    }
    found.sort_by_cached_key(|it| Reverse(it.score(landmarks, present)));
    let mut seen = HashSet::new();
    found.retain(|it| seen.insert(it.fault(fault)));
    found
}

/// Moves one of the `faults` to a nearby call, or moves it and the later ones to a nearby time. No fault becomes harsher.
pub(super) fn nudge(faults: &mut [Injection], random: &mut Stream) {
    let Some(index) = random.pick((0..faults.len()).filter(|it| faults[*it].disruption.fault().is_some())) else {
        return;
    };
    let Injection { at, call, .. } = faults[index];
    if call > 0 && random.below(2) == 0 {
        faults[index].call = 1 + random.below(2 * u64::from(call) + 2) as u32;
        return;
    }
    let gap = at.saturating_sub(faults[..index].last().map_or(0, |earlier| earlier.at));
    let (distance, is_later) = (random.log_uniform(1, gap.max(TOLERANCE)), random.below(2) == 0);
    for fault in &mut faults[index..] {
        fault.at = if is_later { fault.at + distance } else { fault.at.saturating_sub(distance.min(gap)) };
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::wire::Disruption;

    /// A `leader` sends heartbeats, and a longer message at the time `at`.
    fn traffic([leader, follower]: [&str; 2], at: u64) -> Vec<Message> {
        let length = |time| if time == at { 40 } else { 8 };
        (0..40)
            .map(|round| 50 * round)
            .map(|time| Message { time, hosts: [leader, follower].map(str::to_owned), length: length(time) })
            .collect()
    }

    #[test]
    fn a_fault_follows_its_messages_to_another_time_and_another_leader() {
        let cut = |[leader, follower]: [&str; 2], at| Injection {
            groups: [leader, follower].map(|it| vec![it.to_owned()]),
            ..Injection::new(Disruption::Cut, leader, at, 1)
        };
        let (then, now) = (["a", "b"], ["b", "c"]);
        let found = alignments(&cut(then, 303), &traffic(then, 300), &traffic(now, 1_200));
        assert_eq!(found[0].fault(&cut(then, 303)), cut(now, 1_203));
    }

    #[test]
    fn no_nudge_turns_a_fault_into_an_outage() {
        let (mut faults, mut random) = ([Injection::new(Disruption::Crash, "a", 0, 1)], Stream::new(0, ""));
        for _ in 0..100 {
            nudge(&mut faults, &mut random);
            assert!(!faults[0].is_outage());
        }
    }
}
