//! What happened in an execution, and what the search is told of it.

use super::Model;
use crate::wire::{Candidate, Deviation, Event, Fact, Kind, Reply, Site, Totals, WITHIN_CALL, mix};
use std::collections::BTreeMap;

/// Later operations are not kept.
const ENTRIES_MAX: usize = 1 << 20;

/// Weights of places. Most bugs are in the user's own code, and few need a delay inside one call of a lock or channel.
const OWN: u32 = 16;
const RESUME: u32 = 8;
const CRATE: u32 = 4;

/// Later operations of one call share a place.
const WITHIN_CALL_MAX: u64 = 8;

pub(super) struct Entry {
    pub(super) kind: Kind,
    pub(super) step: u32,
    pub(super) process: u32,
    pub(super) nth: u32,
    pub(super) site: Site,
    pub(super) address: usize,
    /// How many deviations make a difference here.
    pub(super) alternatives: u8,
    /// Whether `own`, and `caller`, differ from those of the process's operation before.
    pub(super) is_new_line: bool,
    pub(super) is_new_call: bool,
}

#[derive(Default)]
pub(crate) struct Log {
    entries: Vec<Entry>,
    /// The operations of delayed processes, which have not happened yet.
    postponed: Vec<Entry>,
    /// By the index of their entry.
    texts: BTreeMap<usize, String>,
    /// Candidates begin here: one before the last deviation would change what that means.
    first_candidate: usize,
    /// Operations count from the start of a runtime to the end of the body.
    pub(crate) is_open: bool,
}

impl Log {
    pub(super) fn push(&mut self, entry: Entry) {
        if self.is_open && self.entries.len() < ENTRIES_MAX {
            self.entries.push(entry);
        }
    }

    pub(super) fn postpone(&mut self, step: u32) {
        self.postponed.extend(self.entries.pop_if(|entry| entry.step == step));
    }

    pub(super) fn catch_up(&mut self, process: u32, step: u32) {
        let own = self.postponed.extract_if(.., |entry| entry.process == process);
        self.entries.extend(own.map(|entry| Entry { step, alternatives: 0, ..entry }));
    }

    pub(crate) fn explore_from_here(&mut self) {
        self.first_candidate = self.entries.len();
    }

    /// For each entry, whether another process touches its address later.
    fn is_overtakable(&self) -> Vec<bool> {
        let mut later = BTreeMap::new();
        let look = |entry: &Entry| {
            let (last, has_others) = later.entry(entry.address).or_insert((entry.process, false));
            *has_others |= *last != entry.process;
            *has_others
        };
        let mut answers: Vec<bool> = self.entries.iter().rev().map(look).collect();
        answers.reverse();
        answers
    }

    /// The addresses that two processes touch and one writes, sorted.
    fn shared(&self) -> Vec<usize> {
        let mut uses = BTreeMap::new();
        for entry in self.entries.iter().filter(|entry| matches!(entry.kind, Kind::Read | Kind::Write)) {
            let (first, has_others, is_written) = uses.entry(entry.address).or_insert((entry.process, false, false));
            *has_others |= *first != entry.process;
            *is_written |= entry.kind == Kind::Write;
        }
        uses.into_iter().filter(|(_, (_, has_others, is_written))| *has_others && *is_written).map(|it| it.0).collect()
    }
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
        (self.alternatives > 0).then_some((mix(place, weight.into()), weight))
    }
}

impl Model {
    /// Logs an event of the running process that is not a step.
    pub(crate) fn note(&mut self, kind: Kind, site: Site, address: usize, text: String) {
        let (step, process, nth) = (self.steps, self.current as u32, self.me().steps);
        let Log { entries, texts, .. } = &mut self.log;
        texts.insert(entries.len(), text);
        let (alternatives, is_new_line, is_new_call) = (0, false, false);
        entries.push(Entry { kind, step, process, nth, site, address, alternatives, is_new_line, is_new_call });
        if kind == Kind::Deviation {
            self.log.explore_from_here();
        }
    }

    /// The answer to the request, once the execution is over.
    pub(crate) fn replies(&mut self) -> Vec<Reply> {
        self.judge_panics();
        if self.next_deadline().is_some() {
            self.learn(Fact::HasTimer, "");
        }
        if self.log.entries.len() >= ENTRIES_MAX {
            self.learn(Fact::IsTooLong, "");
        }
        let of_entry =
            |entry: &Entry| mix(entry.step.into(), u64::from(entry.site.caller) << 32 | u64::from(entry.process));
        let digest = self.log.entries.iter().map(of_entry).fold(0, mix);
        let mut replies = if self.limits.is_narrated { self.events() } else { self.candidates(digest) };
        replies.extend(self.facts.iter().map(|(fact, text)| Reply::Fact(*fact, text.clone())));
        replies.push(Reply::Totals(Totals { steps: self.steps, nanoseconds: self.clock.now(), digest }));
        replies
    }

    /// One random step for each place.
    fn candidates(&self, digest: u64) -> Vec<Reply> {
        let (shared, salt) = (self.log.shared(), mix(digest, self.schedule.seed));
        let mut within_call = vec![0; self.processes.len()];
        let mut places = BTreeMap::new();
        for (entry, is_overtakable) in
            self.log.entries.iter().zip(self.log.is_overtakable()).skip(self.log.first_candidate)
        {
            let is_shared = shared.binary_search(&entry.address).is_ok();
            let nth = &mut within_call[entry.process as usize];
            if entry.is_new_call || entry.kind == Kind::Resume {
                *nth = 0;
            }
            if let Some(place) = entry.place(is_shared, *nth) {
                // Every other execution prefers a step that another process can overtake.
                let lot = mix(salt, entry.step.into()) >> if is_overtakable || salt & 1 == 0 { 0 } else { 2 };
                let (best, steps) = places.entry(place).or_insert(((lot, entry), 0));
                *best = std::cmp::max_by_key(*best, (lot, entry), |(lot, _)| *lot);
                *steps += 1;
            }
            *nth = WITHIN_CALL_MAX.min(*nth + u64::from(is_shared || *nth > 0));
        }
        let candidate = |((place, weight), ((lot, entry), steps)): (_, ((u64, &Entry), _))| {
            // A long delay shows the most.
            let is_long = entry.kind != Kind::Choice && lot & 1 == 0;
            let alternative = if is_long { 1 } else { 1 + (lot >> 1) as u32 % u32::from(entry.alternatives) };
            let process = self.processes[entry.process as usize].name.clone();
            Reply::Candidate(Candidate {
                place,
                weight,
                steps,
                deviation: Deviation { process, nth: entry.nth, alternative },
            })
        };
        places.into_iter().map(candidate).collect()
    }

    fn events(&mut self) -> Vec<Reply> {
        for process in 0..self.processes.len() {
            self.current = process;
            let site = self.me().site;
            if !self.me().has_ended && site.caller != 0 {
                self.note(Kind::Waits, site, 0, String::new());
            }
        }
        let shared = self.log.shared();
        let event = |(index, &Entry { kind, step, process, nth, site, address, .. }): (usize, &Entry)| {
            let address = if kind == Kind::Panic || shared.binary_search(&address).is_ok() { address } else { 0 };
            let text = self.log.texts.get(&index).cloned().unwrap_or_default();
            let process = self.processes[process as usize].name.clone();
            Reply::Event(Event { kind, step, process, nth, site, address, text })
        };
        self.log.entries.iter().enumerate().map(event).collect()
    }
}
