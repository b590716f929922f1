//! The deviations that an execution offers to the search, one for each place.

use super::{Model, log::Entry};
use crate::wire::{Candidate, Deviation, Kind, Reply, SOCKETS, Site, Swept, WITHIN_CALL, delay, mix};
use std::collections::BTreeMap;

/// Weights of places. Most bugs are in the user's own code, and few need a delay inside one call of a lock or channel.
const OWN: u32 = 16;
const RESUME: u32 = 8;
const CRATE: u32 = 4;

/// Later operations of one call share a place.
const WITHIN_CALL_MAX: u64 = 8;

/// From this many processes on, one delay at a place does little: the next process does the same.
const CROWD: usize = 3;

/// The steps of an execution at one place.
struct Visits<'a> {
    first: &'a Entry,
    /// The one with the highest lot.
    drawn: (u64, &'a Entry),
    steps: u32,
    /// The first few.
    processes: Vec<u32>,
}

impl Entry {
    /// Its place and the weight of that, if a deviation here is worth a try. `nth` counts the operations of its call from the first shared one.
    fn place(&self, is_shared: bool, nth: u64) -> Option<(u64, u32)> {
        let Site { callee: _, caller, own } = self.site;
        let (place, weight) = match self.kind {
            Kind::Choice => (mix(caller.into(), self.address as u64), OWN),
            Kind::Resume => (caller.into(), RESUME),
            Kind::End => (mix(caller.into(), u64::MAX), RESUME),
            // Shared or not: the task that it races with may not have got that far in this execution.
            _ if own != 0 && self.is_new_line => (own.into(), OWN),
            _ if is_shared && nth == 0 => (caller.into(), CRATE),
            _ if is_shared || self.kind == Kind::Write && (nth > 0 || own == caller) => {
                (mix(caller.into(), nth), WITHIN_CALL)
            }
            _ => return None,
        };
        Some((mix(place, weight.into()), weight))
    }

    /// The place of a delay after it.
    fn place_after(&self) -> u64 {
        mix(self.site.caller.into(), u64::MAX - 1)
    }
}

/// For each entry, whether another process touches its address later.
fn is_overtakable(entries: &[Entry]) -> Vec<bool> {
    let mut later = BTreeMap::new();
    let look = |entry: &Entry| {
        let (last, has_others) = later.entry(entry.address).or_insert((entry.process, false));
        *has_others |= *last != entry.process;
        *has_others
    };
    let mut answers: Vec<bool> = entries.iter().rev().map(look).collect();
    answers.reverse();
    answers
}

impl Model {
    pub(super) fn deviation(&self, entry: &Entry, alternative: u32) -> Deviation {
        let process = self.processes[entry.process as usize].name.clone();
        Deviation { process, label: entry.label, nth: entry.visit, alternative }
    }

    /// The alternative that the schedule's sweep has for this step, or 0. What is shared is not known yet, so any step of a call will do.
    pub(super) fn sweep(&mut self, entry: &Entry) -> u32 {
        let before = entry.place(true, 0).map(|(place, _)| (place, delay::LONG));
        let is_atomic = matches!(entry.kind, Kind::Read | Kind::Write) && entry.address > SOCKETS;
        let after = is_atomic.then(|| (entry.place_after(), delay::AFTER));
        for (place, alternative) in before.into_iter().chain(after) {
            match self.unswept.get_mut(&place) {
                Some(visits @ 2..) => *visits -= 1,
                Some(_) => {
                    self.unswept.remove(&place);
                    let deviation = self.deviation(entry, alternative);
                    self.swept.push(Swept { place, deviation });
                    return alternative;
                }
                None => {}
            }
        }
        0
    }

    /// By place, weight, and whether the delay comes after the operation.
    fn visits(&self, salt: u64) -> BTreeMap<(u64, u32, bool), Visits<'_>> {
        let (shared, entries) = (self.log.shared(), &self.log.entries[self.log.first_candidate..]);
        let (mut within_call, mut places) = (vec![0; self.processes.len()], BTreeMap::new());
        for (entry, is_overtakable) in entries.iter().zip(is_overtakable(entries)) {
            let is_shared = shared.binary_search(&entry.address).is_ok();
            let nth = &mut within_call[entry.process as usize];
            if entry.is_new_call || entry.kind == Kind::Resume {
                *nth = 0;
            }
            let before = entry.place(is_shared, *nth).map(|(place, weight)| (place, weight, false));
            let after = entry.hides_more.then(|| (entry.place_after(), CRATE, true));
            for place in before.into_iter().chain(after).filter(|_| entry.alternatives > 0) {
                // Every other execution prefers a step that another process can overtake.
                let lot = mix(salt, entry.step.into()) >> if is_overtakable || salt & 1 == 0 { 0 } else { 2 };
                let new = || Visits { first: entry, drawn: (lot, entry), steps: 0, processes: Vec::new() };
                let Visits { drawn, steps, processes, .. } = places.entry(place).or_insert_with(new);
                *drawn = std::cmp::max_by_key(*drawn, (lot, entry), |(lot, _)| *lot);
                *steps += 1;
                if processes.len() < CROWD && !processes.contains(&entry.process) {
                    processes.push(entry.process);
                }
            }
            *nth = WITHIN_CALL_MAX.min(*nth + u64::from(is_shared || *nth > 0));
        }
        places
    }

    /// One random step for each place.
    pub(super) fn candidates(&self, digest: u64) -> Vec<Reply> {
        let mut replies = Vec::new();
        let mut offer = |place, weight, steps, entry: &Entry, alternative| {
            let deviation = self.deviation(entry, alternative);
            replies.push(Reply::Candidate(Candidate {
                place,
                weight,
                steps,
                is_choice: entry.kind == Kind::Choice,
                deviation,
            }));
        };
        for ((place, weight, is_after), visits) in self.visits(mix(digest, self.schedule.seed)) {
            let Visits { first, drawn: (lot, entry), steps, processes } = visits;
            let alternative = match entry.kind {
                _ if is_after => delay::AFTER,
                // A long delay shows the most.
                kind if kind != Kind::Choice && lot & 1 == 0 => delay::LONG,
                _ => 1 + (lot >> 1) as u32 % u32::from(entry.alternatives),
            };
            offer(place, weight, steps, entry, alternative);
            if processes.len() == CROWD && weight == OWN && entry.kind != Kind::Choice {
                offer(mix(place, delay::ALL.into()), CRATE, 1, first, delay::ALL);
            }
        }
        replies
    }
}
