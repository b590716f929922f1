//! Writes the steps and events of the running process to the history.

use super::{Process, Scheduler};
use crate::{
    history::{
        Who,
        log::{ENTRIES_WHOLE, Entry, Log, PANICS_MAX, THINNING},
    },
    kernel::timeline::Timeline,
    wire::{Act, Addresses, Deviation, Fault, Kind, ServerExchange, Site},
};

/// Logs that the `wanted` processes are stopped for good, so that no report lists them as waiting.
pub(super) fn narrate_exits(scheduler: &mut Scheduler, wanted: impl Fn(&Process) -> bool) {
    let running = scheduler.current;
    for process in 0..scheduler.processes.len() {
        if wanted(&scheduler.processes[process]) && !scheduler.processes[process].has_ended {
            scheduler.current = process;
            scheduler.narrate(Kind::Exits, Site::default(), 0);
        }
    }
    scheduler.current = running;
}

impl Scheduler {
    /// The timeline of a narrated execution, brought up to the present call.
    pub(crate) fn timeline(&mut self) -> Option<&mut Timeline> {
        self.timeline.as_ref()?;
        let me = &self.processes[self.current];
        let (site, timeline) = (self.user_site(me.site), self.timeline.as_mut()?);
        timeline.move_to(self.steps, self.clock.now(), site, me.origin.stack);
        Some(timeline)
    }

    /// Adds an activity of one `host` to the timeline, if there is one.
    pub(crate) fn narrate_act(&mut self, act: Act, host: usize, site: Site, text: impl FnOnce() -> String) {
        if let Some(timeline) = self.timeline() {
            timeline.add(act, (host, host), &text()).site = site;
        }
    }

    /// The next events of the running process come from these calls.
    pub(crate) fn set_stack(&mut self, Addresses(stack): Addresses) {
        self.me().origin = self.history.origins.at(self.current, stack);
    }

    /// The running process begins to poll a task, or with 0 the future of its `block_on`.
    pub(crate) fn narrate_poll(&mut self, task: u64, stack: impl FnOnce() -> Addresses) {
        if self.limits.is_narrated
            && let Some(origin) = self.history.origins.begin_poll(self.current, task, stack)
        {
            self.me().origin = origin;
            self.narrate(Kind::Poll, Site::default(), 0);
        }
    }

    /// Logs an event that only a report needs.
    pub(crate) fn narrate(&mut self, kind: Kind, site: Site, address: usize) {
        if self.limits.is_narrated && self.history.log.is_open && self.history.log.has_room() {
            self.note(kind, site, address, String::new());
        }
    }

    /// Whether this execution may have an injected error to judge.
    pub(crate) fn follows_io_errors(&self) -> bool {
        self.budgets.allows(Fault::IoError) && !(self.schedule.deviations.is_empty() && self.schedule.sweep.is_empty())
    }

    /// `site`, or if that has no line of the user's code, the line for which the running process works.
    pub(crate) fn user_site(&self, site: Site) -> Site {
        let client = self.processes[self.current].client_site;
        match site {
            Site { own: 1.., .. } => site,
            Site { caller: 0, .. } => client,
            _ => Site { own: client.own, ..site },
        }
    }

    /// Logs an `exchange` with a server in the name of the task `who`, at a `line` of the user's code.
    pub(crate) fn note_for(&mut self, who: Who, line: u32, kind: Kind, exchange: ServerExchange, text: String) {
        self.history.log.exchanges.insert(self.history.log.entries.len(), exchange);
        let running = std::mem::replace(&mut self.current, who.0);
        let origin = self.history.origins.origin_of(who.1);
        let origin = std::mem::replace(&mut self.me().origin, origin);
        self.note(kind, Site { callee: 0, caller: line, own: line }, 0, text);
        self.me().origin = origin;
        self.current = running;
    }

    /// Logs a step of the running process.
    pub(super) fn record(&mut self, entry: Entry) {
        let (log, me) = (&mut self.history.log, &mut self.processes[self.current]);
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
        let act = match kind {
            Kind::Deviation => Some(Act::Deviation),
            Kind::Panic => Some(Act::Panic),
            Kind::Fires => Some(Act::Timer),
            _ => None,
        };
        let host = self.me().host;
        if let Some(act) = act
            && let Some(timeline) = self.timeline()
        {
            let activity = timeline.add(act, (host, host), &text);
            (activity.site, activity.source) = (site, address);
        }
        self.log(kind, site, address, text);
    }

    /// The same, without an entry in the timeline.
    pub(crate) fn log(&mut self, kind: Kind, site: Site, address: usize, text: String) {
        let (step, process, nth) = (self.steps, self.current as u32, self.me().steps);
        let origin = self.me().origin;
        let Log { entries, texts, panics: Addresses(panics), .. } = &mut self.history.log;
        texts.insert(entries.len(), text);
        entries.push(Entry { origin, ..Entry::of(kind, step, process, nth, site, address) });
        if kind == Kind::Panic && panics.len() < PANICS_MAX && !panics.contains(&site.caller) {
            panics.push(site.caller);
        }
        if kind == Kind::Deviation {
            self.history.log.deviated = self.history.log.entries.len();
        }
    }

    /// The running process has come to a futex. Unless its last step was on that `word`, it has used the word in code that has no
    /// steps. The search is then also offered a delay after that last step.
    pub(crate) fn reveal(&mut self, word: usize) {
        let is_logged = !self.me().is_thinned;
        let last = self.history.log.entries.iter_mut().rfind(|entry| !entry.kind.is_narration()).filter(|_| is_logged);
        if let Some(last) = last.filter(|last| last.process as usize == self.current && last.address != word) {
            last.hides_more = last.kind.is_operation() && last.address > crate::wire::SOCKETS;
        }
    }

    /// The deviation that picks `alternative` at the step of `entry`.
    pub(crate) fn deviation(&self, entry: &Entry, alternative: u32) -> Deviation {
        let process = self.processes[entry.process as usize].name.clone();
        Deviation { process, label: entry.label, nth: entry.visit, alternative }
    }
}
