//! What happened in an execution.

use super::{Model, origins::Origin};
use crate::wire::{Addresses, Event, Fact, Kind, Label, Relevance, Reply, Site, Totals, mix};
use std::collections::{BTreeMap, BTreeSet};

/// Later operations are not kept, but for a few after each deviation.
const ENTRIES_MAX: usize = 1 << 20;
const ENTRIES_AFTER_DEVIATION: usize = 1 << 12;

/// After this many operations, a search is told only of the first calls at each site, and then of one in `THINNING`.
const ENTRIES_WHOLE: usize = 1 << 17;
const THINNING: u64 = 64;

const REPEATED_MAX: usize = 20;
const PANICS_MAX: usize = 16;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Offer {
    Made,
    Withdrawn,
}

#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(super) struct Entry {
    pub(super) kind: Kind,
    pub(super) step: u32,
    pub(super) process: u32,
    pub(super) nth: u32,
    pub(super) label: Label,
    pub(super) visit: u32,
    pub(super) site: Site,
    pub(super) address: usize,
    /// How many deviations make a difference here.
    pub(super) alternatives: u8,
    /// Whether `own`, and `caller`, differ from those of the process's operation before.
    pub(super) is_new_line: bool,
    pub(super) is_new_call: bool,
    /// The process went on to touch shared memory in code that has no steps.
    pub(super) hides_more: bool,
    /// It is the last of its turn, or makes another process ready.
    pub(super) hands_over: bool,
    /// It is a choice at a request to a server, and its address is its place.
    pub(super) is_request: bool,
    /// For an operation, [`Relevance::Baseline`] means that it overlaps with a line of another process.
    pub(super) relevance: Relevance,
    /// A task or thread of the workspace was ready to run. Only an execution that finds overlaps knows this.
    pub(super) has_own_bystander: bool,
    /// The first step of another process that races with it, or 0.
    pub(super) rival: u32,
    /// The milliseconds of lateness at which it loses a race with a timer; or 0.
    pub(super) too_late: u32,
    pub(super) origin: Origin,
}

impl Entry {
    pub(super) fn of(kind: Kind, step: u32, process: u32, nth: u32, site: Site, address: usize) -> Self {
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
            is_request: false,
            relevance: if kind == Kind::Choice { Relevance::Baseline } else { Relevance::Dependency },
            has_own_bystander: false,
            rival,
            too_late: 0,
            origin: Origin::default(),
        }
    }

    pub(super) fn meet_rival(&mut self, step: u32) {
        if self.rival == 0 {
            self.rival = step;
        }
    }
}

#[derive(Default)]
pub(crate) struct Log {
    pub(super) entries: Vec<Entry>,
    /// The operations of delayed processes, which have not happened yet.
    postponed: Vec<Entry>,
    /// By `caller`, `own`, kind and whether a deviation was possible: how many there were since the log is thinned.
    calls: BTreeMap<(u32, u32, Kind, bool), u64>,
    /// By the index of their entry.
    texts: BTreeMap<usize, String>,
    /// The entry of the running process's last step in this turn, if it could have been delayed there.
    pub(super) last_step: Option<u32>,
    /// How many entries are of the set-up, which gets no deviations.
    pub(super) set_up: usize,
    /// How many there were at the last deviation.
    deviated: usize,
    /// Operations count from the start of a runtime or a second thread to the end of the body.
    pub(crate) is_open: bool,
    /// The callers of the first panics, each once.
    panics: Addresses,
}

impl Log {
    /// Whether a call that begins with `entry` has been logged often enough.
    fn is_repetition(&mut self, entry: &Entry) -> bool {
        let calls =
            self.calls.entry((entry.site.caller, entry.site.own, entry.kind, entry.alternatives > 0)).or_default();
        *calls += 1;
        *calls > THINNING && !mix(0, entry.step.into()).is_multiple_of(THINNING)
    }

    pub(super) fn is_whole(&self) -> bool {
        self.entries.len() < ENTRIES_WHOLE
    }

    pub(super) fn has_room(&self) -> bool {
        self.entries.len() < ENTRIES_MAX.max(self.deviated + ENTRIES_AFTER_DEVIATION)
    }

    pub(super) fn hand_over(&mut self) {
        if let Some(entry) = self.last_step {
            self.entries[entry as usize].hands_over = true;
        }
    }

    pub(super) fn choice_at(&mut self, step: u32) -> Option<&mut Entry> {
        let from = self.entries.partition_point(|entry| entry.step < step);
        self.entries.get_mut(from).filter(|it| it.step == step && it.kind == Kind::Choice)
    }

    /// Decides in hindsight whether the search is offered the choice at `step`, which has one alternative.
    pub(super) fn set_offer(&mut self, step: u32, offer: Offer) -> Option<&mut Entry> {
        let entry = self.choice_at(step)?;
        entry.alternatives = (offer == Offer::Made).into();
        Some(entry)
    }

    pub(super) fn postpone(&mut self, step: u32) {
        self.last_step = None;
        self.postponed.extend(self.entries.pop_if(|entry| entry.step == step));
    }

    pub(super) fn catch_up(&mut self, process: u32, step: u32) {
        let own = self.postponed.extract_if(.., |entry| entry.process == process);
        self.entries.extend(own.map(|entry| Entry { step, alternatives: 0, ..entry }));
    }

    pub(crate) fn explore_from_here(&mut self) {
        (self.set_up, self.deviated) = (self.entries.len(), self.entries.len());
    }

    /// Whether the search may deviate at a logged `step`.
    pub(super) fn is_explored(&self, step: u32) -> bool {
        self.entries[..self.set_up].last().is_none_or(|last| last.step < step)
    }

    /// The caller of the last panic of `process`, which is from now on told as that of `who`.
    pub(super) fn attribute_panic(&mut self, process: usize, who: &str) -> u32 {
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
    fn drop_repetitions(&mut self) {
        let mut seen = BTreeSet::new();
        let is_new = |entry: &Entry| {
            seen.insert((entry.kind, entry.site.caller, entry.site.own)) || entry.kind == Kind::Deviation
        };
        let last = self.entries.iter().map(is_new).enumerate().filter(|(_, is_new)| *is_new).fold(0, |_, (at, _)| at);
        self.entries.truncate(last + REPEATED_MAX);
        self.texts.split_off(&self.entries.len());
    }
}

impl Model {
    /// Logs a step of the running process.
    pub(super) fn record(&mut self, entry: Entry) {
        let (log, me) = (&mut self.log, &mut self.processes[self.current]);
        if !log.is_open {
            log.hand_over();
        }
        // A choice is part of the operation before it.
        let is_choice = entry.kind == Kind::Choice;
        log.last_step.take_if(|_| !is_choice);
        if !log.is_open || !log.has_room() {
            return;
        }
        let begins = entry.is_new_call || entry.is_new_line || !entry.kind.is_operation();
        if log.entries.len() >= ENTRIES_WHOLE && !self.limits.is_narrated && (begins || !me.is_thinned) {
            // A loop of calls at one site looks like one long call, so that is asked again now and then.
            me.is_thinned = (begins || entry.step.is_multiple_of(THINNING as u32)) && log.is_repetition(&entry);
        }
        if !me.is_thinned {
            if entry.alternatives > 0 && !is_choice {
                log.last_step = Some(log.entries.len() as u32);
            }
            log.entries.push(entry);
        }
    }

    /// Logs an event of the running process that is not a step.
    pub(crate) fn note(&mut self, kind: Kind, site: Site, address: usize, text: String) {
        let (step, process, nth) = (self.steps, self.current as u32, self.me().steps);
        let origin = self.me().origin;
        let Log { entries, texts, panics: Addresses(panics), .. } = &mut self.log;
        texts.insert(entries.len(), text);
        entries.push(Entry { origin, ..Entry::of(kind, step, process, nth, site, address) });
        if kind == Kind::Panic && panics.len() < PANICS_MAX && !panics.contains(&site.caller) {
            panics.push(site.caller);
        }
        if kind == Kind::Deviation {
            self.log.deviated = self.log.entries.len();
        }
    }

    /// The running process has come to a futex. What it did to that `word` before was no step, unless it was its last one.
    pub(crate) fn reveal(&mut self, word: usize) {
        let is_logged = !self.me().is_thinned;
        let last = self
            .log
            .entries
            .iter_mut()
            .rfind(|entry| !matches!(entry.kind, Kind::Print | Kind::Disk))
            .filter(|_| is_logged);
        if let Some(last) = last.filter(|last| last.process as usize == self.current && last.address != word) {
            last.hides_more = last.kind.is_operation() && last.address > crate::wire::SOCKETS;
        }
    }

    /// The answer to the request, once the execution is over.
    pub(crate) fn replies(&mut self) -> Vec<Reply> {
        self.judge_panics();
        self.judge_io_error_at_end();
        self.log.hand_over();
        self.mark_overlaps();
        self.facts.extend(self.own_data().map(|text| (Fact::OwnData, text)));
        self.facts.extend(self.branches().map(|text| (Fact::Branches, text)));
        self.facts.extend(self.fault_points().map(|text| (Fact::FaultPoints, text)));
        self.facts.extend(self.crash_points().map(|text| (Fact::CrashPoints, text)));
        self.facts.extend(self.evaluations().map(|text| (Fact::Conditions, text)));
        if self.deadlines().next().is_some() {
            self.learn(Fact::HasTimer, "");
        }
        if self.log.entries.len() >= ENTRIES_MAX {
            self.learn(Fact::IsTooLong, "");
        }
        if self.log.entries[self.log.set_up..].iter().any(|entry| entry.alternatives > 0) {
            self.learn(Fact::HasOrders, "");
        }
        if !self.log.panics.0.is_empty() {
            self.learn(Fact::Panic, &self.log.panics.to_string());
        }
        let of_entry =
            |entry: &Entry| mix(entry.step.into(), u64::from(entry.site.caller) << 32 | u64::from(entry.process));
        let is_in_any_execution =
            |entry: &&Entry| !matches!(entry.kind, Kind::Print | Kind::Poll | Kind::Fires | Kind::Disk);
        let digest = self.log.entries.iter().filter(is_in_any_execution).map(of_entry).fold(0, mix);
        let mut replies = if self.limits.is_narrated { self.events() } else { self.offers() };
        replies.extend(self.race_replies());
        replies.extend(self.sweep.done.iter().copied().map(Reply::Swept));
        replies.extend(self.taken.iter().cloned().map(Reply::Taken));
        replies.extend(self.facts.iter().map(|(fact, text)| Reply::Fact(*fact, text.clone())));
        let (steps, nanoseconds) = self.cut_at.map_or((self.steps, self.clock.now()), |time| (self.limits.steps, time));
        replies.push(Reply::Totals(Totals { steps, nanoseconds, digest }));
        replies
    }

    fn events(&mut self) -> Vec<Reply> {
        if self.facts.contains_key(&Fact::Cut) {
            self.log.drop_repetitions();
        }
        let mut held = self.held_tasks();
        for process in 0..self.processes.len() {
            self.current = process;
            let site = self.me().site;
            if !self.me().has_ended && site.caller != 0 {
                self.note(Kind::Waits, site, 0, held.remove(&process).unwrap_or_default());
            }
        }
        let (stacks, local_tasks) = (self.stacks(), self.local_task_names());
        let event = |(index, entry): (usize, &Entry)| {
            let &Entry { kind, step, nth, label, visit, site, address, origin, .. } = entry;
            let process = self.processes[entry.process as usize].name.clone();
            let task = origin.local_task.checked_sub(1).map_or(&process, |task| &local_tasks[task as usize]).clone();
            let text = self.log.texts.get(&index).cloned().unwrap_or_default();
            Reply::Event(Event {
                kind,
                step,
                process,
                task,
                nth,
                label,
                visit,
                site,
                address,
                stack: origin.stack,
                text,
            })
        };
        stacks.chain(self.log.entries.iter().enumerate().map(event)).collect()
    }
}
