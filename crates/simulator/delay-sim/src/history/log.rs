//! What happened in an execution.

use super::origins::Origin;
use crate::wire::{Addresses, FileCall, Kind, Label, Relevance, ServerExchange, Site, mix};
use std::collections::{BTreeMap, BTreeSet};

/// Later operations are not kept, but for a few after each deviation.
pub(crate) const ENTRIES_MAX: usize = 1 << 20;
const ENTRIES_AFTER_DEVIATION: usize = 1 << 12;

/// After this many operations, a search is told only of the first calls at each site, and then of one in `THINNING`.
pub(crate) const ENTRIES_WHOLE: usize = 1 << 17;
pub(crate) const THINNING: u64 = 64;
const REPEATED_MAX: usize = 20;
pub(crate) const PANICS_MAX: usize = 16;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Offer {
    Made,
    Withdrawn,
}

#[derive(Clone, Copy)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Entry {
    pub(crate) kind: Kind,
    pub(crate) step: u32,
    pub(crate) process: u32,
    pub(crate) nth: u32,
    pub(crate) label: Label,
    pub(crate) visit: u32,
    pub(crate) site: Site,
    pub(crate) address: usize,
    /// How many deviations make a difference here.
    pub(crate) alternatives: u8,
    /// Whether `own`, and `caller`, differ from those of the process's operation before.
    pub(crate) is_new_line: bool,
    pub(crate) is_new_call: bool,
    /// The process went on to touch shared memory in code that has no steps.
    pub(crate) hides_more: bool,
    /// True if the step is an atomic operation in unsafe code, so plain accesses to shared memory may follow.
    pub(crate) may_guard_memory: bool,
    /// True if the step is the last of its turn, or makes another process ready.
    pub(crate) hands_over: bool,
    /// True if the step is a choice at a request to a server. `address` then holds the step's place.
    pub(crate) is_request: bool,
    /// For an operation, [`Relevance::Baseline`] means that it overlaps with a line of another process.
    pub(crate) relevance: Relevance,
    /// A task or thread of the workspace was ready to run. Only an execution that finds overlaps knows this.
    pub(crate) has_own_bystander: bool,
    /// The first step of another process that races with it, or 0.
    pub(crate) rival: u32,
    /// The milliseconds of lateness at which it loses a race with a timer; or 0.
    pub(crate) too_late: u32,
    pub(crate) origin: Origin,
}

impl Entry {
    pub(crate) fn of(kind: Kind, step: u32, process: u32, nth: u32, site: Site, address: usize) -> Self {
        let (label, visit, alternatives, is_new_line, is_new_call, hides_more, hands_over, rival) = Default::default();
        Self {
            kind,
            step,
            process,
            nth,
            label,
            visit,
            site,
            address,
            alternatives,
            is_new_line,
            is_new_call,
            hides_more,
            hands_over,
            may_guard_memory: false,
            is_request: false,
            relevance: if kind == Kind::Choice { Relevance::Baseline } else { Relevance::Dependency },
            has_own_bystander: false,
            rival,
            too_late: 0,
            origin: Origin::default(),
        }
    }

    pub(crate) fn meet_rival(&mut self, step: u32) {
        if self.rival == 0 {
            self.rival = step;
        }
    }
}

#[derive(Default)]
pub(crate) struct Log {
    pub(crate) entries: Vec<Entry>,
    /// The operations of delayed processes, which have not happened yet.
    postponed: Vec<Entry>,
    /// By `caller`, `own`, kind and whether a deviation was possible: how many there were since the log is thinned.
    calls: BTreeMap<(u32, u32, Kind, bool), u64>,
    /// By the index of their entry.
    pub(crate) texts: BTreeMap<usize, String>,
    pub(crate) exchanges: BTreeMap<usize, ServerExchange>,
    pub(crate) file_calls: BTreeMap<usize, FileCall>,
    /// The events that the checks of memory have added in hindsight, each with the index of the entry that it precedes, and its text.
    pub(crate) evidence: Vec<(usize, Entry, String)>,
    /// The entry of the running process's last step in this turn, if it could have been delayed there.
    pub(crate) last_step: Option<u32>,
    /// How many entries are of the set-up, which gets no deviations.
    pub(crate) set_up: usize,
    /// How many there were at the last deviation.
    pub(crate) deviated: usize,
    /// Operations count from the start of a runtime or a second thread to the end of the body.
    pub(crate) is_open: bool,
    /// The callers of the first panics, each once.
    pub(crate) panics: Addresses,
}

impl Log {
    /// Whether a call that begins with `entry` has been logged often enough.
    pub(crate) fn is_repetition(&mut self, entry: &Entry) -> bool {
        let calls =
            self.calls.entry((entry.site.caller, entry.site.own, entry.kind, entry.alternatives > 0)).or_default();
        *calls += 1;
        *calls > THINNING && !mix(0, entry.step.into()).is_multiple_of(THINNING)
    }

    pub(crate) fn is_whole(&self) -> bool {
        self.entries.len() < ENTRIES_WHOLE
    }

    pub(crate) fn has_room(&self) -> bool {
        self.entries.len() < ENTRIES_MAX.max(self.deviated + ENTRIES_AFTER_DEVIATION)
    }

    pub(crate) fn hand_over(&mut self) {
        if let Some(entry) = self.last_step {
            self.entries[entry as usize].hands_over = true;
        }
    }

    /// Plain accesses to shared memory may follow the last step, so the search is also offered a delay after that step.
    pub(crate) fn mark_guard(&mut self) {
        if let Some(entry) = self.last_step {
            self.entries[entry as usize].may_guard_memory = true;
        }
    }

    pub(super) fn choice_at(&mut self, step: u32) -> Option<&mut Entry> {
        let from = self.entries.partition_point(|entry| entry.step < step);
        self.entries.get_mut(from).filter(|it| it.step == step && it.kind == Kind::Choice)
    }

    /// Decides in hindsight whether the search is offered the choice at `step`, which has one alternative.
    pub(crate) fn set_offer(&mut self, step: u32, offer: Offer) -> Option<&mut Entry> {
        let entry = self.choice_at(step)?;
        entry.alternatives = (offer == Offer::Made).into();
        Some(entry)
    }

    pub(crate) fn postpone(&mut self, step: u32) {
        self.last_step = None;
        self.postponed.extend(self.entries.pop_if(|entry| entry.step == step));
    }

    pub(crate) fn catch_up(&mut self, process: u32, step: u32) {
        let own = self.postponed.extract_if(.., |entry| entry.process == process);
        self.entries.extend(own.map(|entry| Entry { step, alternatives: 0, ..entry }));
    }

    pub(crate) fn explore_from_here(&mut self) {
        (self.set_up, self.deviated) = (self.entries.len(), self.entries.len());
    }

    /// Whether the search may deviate at a logged `step`.
    pub(crate) fn is_explored(&self, step: u32) -> bool {
        self.entries[..self.set_up].last().is_none_or(|last| last.step < step)
    }

    /// The caller of the last panic of `process`, which is from now on told as that of `who`.
    pub(crate) fn attribute_panic(&mut self, process: usize, who: &str) -> u32 {
        let is_it = |entry: &Entry| entry.kind == Kind::Panic && entry.process as usize == process;
        let Some(at) = self.entries.iter().rposition(is_it) else {
            // A panic hook of the test's own has kept it quiet.
            self.panics.0.extend((!self.panics.0.contains(&0)).then_some(0));
            return 0;
        };
        who.clone_into(self.texts.entry(at).or_default());
        self.entries[at].site.caller
    }

    /// What never ends repeats itself. Only its first rounds are kept.
    pub(crate) fn drop_repetitions(&mut self) {
        let mut seen = BTreeSet::new();
        let is_new = |entry: &Entry| {
            seen.insert((entry.kind, entry.site.caller, entry.site.own)) || entry.kind == Kind::Deviation
        };
        let last = self.entries.iter().map(is_new).enumerate().filter(|(_, is_new)| *is_new).fold(0, |_, (at, _)| at);
        self.entries.truncate(last + REPEATED_MAX);
        self.texts.split_off(&self.entries.len());
        self.exchanges.split_off(&self.entries.len());
        self.file_calls.split_off(&self.entries.len());
    }
}
