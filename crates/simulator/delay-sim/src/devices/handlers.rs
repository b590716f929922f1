//! Finds the tasks that work for each caller of a race of requests, so that a report can name them after that caller.
//!
//! The task that reads a caller's request is shown as the caller itself. A task that it spawns, and a blocking closure that it
//! awaits, get a name such as `task 7 of caller 1`.

use crate::{
    history::{Who, log::Entry},
    http,
    kernel::Kernel,
    scenario::{CALLER, REQUESTS},
    scheduler::Scheduler,
    wire::{Event, Kind, MAIN, Switch},
};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(crate) struct Handlers {
    /// The tasks that have read an HTTP/1 request from a socket.
    servers: BTreeSet<Who>,
    /// The caller that each task serves, or 0 if it serves several.
    callers: BTreeMap<Who, usize>,
    /// The callers by their sockets, and by the tokens with which they hand requests over.
    sockets: BTreeMap<usize, usize>,
    tokens: BTreeMap<String, usize>,
    /// By tokio's id of a task, who has awaited that task.
    joiners: BTreeMap<u64, Who>,
    /// By a process and a step, tokio's id of the task that the process has polled after that step.
    polls: BTreeMap<(usize, u32), u64>,
}

pub(crate) fn needs_names(scheduler: &Scheduler) -> bool {
    scheduler.limits.is_narrated && scheduler.schedule.settings.scenario.as_ref().is_some_and(|it| it.race == REQUESTS)
}

impl Handlers {
    /// The running task is a `caller`, or serves the request of that caller.
    pub(crate) fn is_caller(&mut self, scheduler: &Scheduler, caller: usize) {
        if needs_names(scheduler) && caller > 0 {
            let known = self.callers.entry(scheduler.who()).or_insert(caller);
            *known = if *known == caller { caller } else { 0 };
        }
    }

    fn caller_of(&self, who: Who) -> Option<usize> {
        self.callers.get(&who).copied().filter(|caller| *caller > 0)
    }

    /// The running caller sends its request through this `socket`.
    pub(crate) fn connects(&mut self, scheduler: &Scheduler, socket: usize) {
        self.sockets.extend(self.caller_of(scheduler.who()).map(|caller| (socket, caller)));
    }

    pub(crate) fn receives(&mut self, scheduler: &Scheduler, kernel: &Kernel, socket: usize, bytes: &[u8]) {
        if scheduler.has(Switch::RaceRequests) && http::begins_request(bytes) {
            self.servers.insert(scheduler.who());
            if let Some(caller) = kernel.other_end(socket).and_then(|client| self.sockets.get(&client)) {
                self.is_caller(scheduler, *caller);
            }
        }
    }

    /// Whether the requests that the running task passes to a framework have been seen on a socket already.
    pub(crate) fn serves_socket(&self, scheduler: &Scheduler) -> bool {
        self.servers.contains(&scheduler.who())
    }

    pub(crate) fn hands_over(&mut self, scheduler: &Scheduler, token: &str) {
        match self.tokens.remove(token) {
            Some(caller) => self.is_caller(scheduler, caller),
            None => self.tokens.extend(self.caller_of(scheduler.who()).map(|caller| (token.to_owned(), caller))),
        }
    }

    pub(super) fn polls(&mut self, scheduler: &Scheduler) {
        if needs_names(scheduler) {
            self.polls.insert((scheduler.current, scheduler.steps), scheduler.who().1);
        }
    }

    pub(crate) fn joins(&mut self, scheduler: &Scheduler, task: u64) {
        self.joiners.extend(needs_names(scheduler).then(|| (task, scheduler.who())));
    }

    /// Renames the tasks of the `events` that were made from these `entries`.
    pub(crate) fn rename(&self, entries: &[Entry], events: &mut [Event]) {
        if self.callers.is_empty() {
            return;
        }
        let who = |entry: &Entry| {
            let process = entry.process as usize;
            (process, self.polls.range((process, 0)..(process, entry.step)).next_back().map_or(0, |(_, task)| *task))
        };
        // By the name of a task, its caller and its new name. A thread may run many tasks, so its name says nothing.
        let mut names = BTreeMap::new();
        let name = |who: Who, old: &str| {
            let helper = || self.caller_of(*self.joiners.get(&who.1)?).map(|it| (it, format!("{old} of {CALLER}{it}")));
            self.caller_of(who).map(|it| (it, format!("{CALLER}{it}"))).or_else(helper)
        };
        let is_task = |name: &str| name.starts_with("task ");
        for (entry, event) in entries.iter().zip(&*events).filter(|(it, _)| it.kind.is_operation()) {
            if is_task(&event.task) && !names.contains_key(&event.task) {
                names.extend(name(who(entry), &event.task).map(|new| (event.task.clone(), new)));
            }
        }
        for (entry, event) in entries.iter().zip(events) {
            let is_thread = event.task == event.process && event.task != MAIN && !is_task(&event.task);
            let new = if is_thread { name(who(entry), &event.task) } else { names.get(&event.task).cloned() };
            if event.kind == Kind::Spawns && is_task(&event.text) {
                let child = event.text.as_str();
                if let Some((caller, _)) = new {
                    names.entry(child.to_owned()).or_insert_with(|| (caller, format!("{child} of {CALLER}{caller}")));
                }
                event.text = names.get(child).map_or(child, |(_, name)| name).to_owned();
            }
            if let Some((_, name)) = new {
                event.task = name;
            }
        }
    }
}
