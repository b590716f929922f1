//! Narrated executions: recorded for a report instead of a trace, with derived names and with the reads that traces omit.

use super::{
    Live,
    context::{self, Context},
};
use crate::{
    ids::{Object, Process},
    live::event::{Event, Subject},
    world::op::{MailboxOp, Op},
};
use delay_formats::{
    site::{Site, is_users},
    trace::{
        action::{self, Action},
        notes::MonitorState,
    },
};
use std::panic::Location;

/// How many events back a message is looked for that a timer has overtaken.
const LOOK_BACK_MAX: usize = 200;

/// Lives while a future is polled, so that a report can point to the user's `await`. The search keeps going by where a handle was created.
pub struct Await(Option<Process>);

impl Await {
    /// For a future that polls another.
    #[inline]
    #[track_caller]
    pub fn around() -> Self {
        Self::begin(None, Location::caller())
    }

    /// For a handle that was created at `made`.
    #[inline]
    #[track_caller]
    pub fn of(made: Site) -> Self {
        Self::begin(Some(made), Location::caller())
    }

    #[inline]
    fn begin(made: Option<Site>, site: Site) -> Self {
        Self(context::with(|context| context.labels.is_narrated().then(|| context.begin_await(made, site))?).flatten())
    }
}

impl Drop for Await {
    #[inline]
    fn drop(&mut self) {
        let Some(task) = self.0 else { return };
        context::with(|context| {
            let awaits = &mut context.labels.aliases.as_mut()?.awaits;
            Some(awaits.remove(awaits.iter().rposition(|(other, _)| *other == task)?))
        });
    }
}

impl Context {
    #[cold]
    fn begin_await(&mut self, made: Option<Site>, site: Site) -> Option<Process> {
        let (task, aliases) = (self.world.actor(), self.labels.aliases.as_mut()?);
        let site = if is_users(site) { site } else { aliases.awaits.iter().rfind(|(other, _)| *other == task)?.1 };
        aliases.awaits.push((task, site));
        aliases.awaited.extend(made.map(|made| ((task, made), site)));
        Some(task)
    }

    /// The place and text of an event, as a report gives them if this execution is narrated.
    pub(super) fn narrated(&self, task: Process, site: Site, text: String) -> (Site, String) {
        if !self.labels.is_narrated() {
            return (site, text);
        }
        match Action::of(&text) {
            Action::Spawns(_) => (site, text),
            Action::SeesTimer => (site, text + &self.overtaken(task).unwrap_or_default()),
            _ => (self.labels.awaited_at(task, site), text),
        }
    }

    /// A further line for a timer that fires although the schedule shows that the task's wait is over.
    fn overtaken(&self, task: Process) -> Option<String> {
        self.world.task(task).waiting().find_map(|pending| match pending.op {
            Op::Mailbox(mailbox, MailboxOp::Receive) => {
                Some(format!("\n(the message of step {} is still in flight)", self.in_flight(mailbox)?))
            }
            Op::Task(child, _) if !self.world.state.tasks.is_live(child) => {
                Some(format!("\n(it has not yet seen {} end)", self.labels.process(&self.world, child)))
            }
            _ => None,
        })
    }

    /// The step of the oldest recent send to `mailbox` after which nothing has happened to the message.
    fn in_flight(&self, mailbox: Object) -> Option<u64> {
        let events = self.recorder.as_ref()?;
        (events.len().saturating_sub(LOOK_BACK_MAX)..events.len()).find_map(|at| {
            let Event { step, subject, text, .. } = &events[at];
            let is_sent = subject.object == Some(mailbox) && action::outcome(text) == Ok(action::SENT);
            (is_sent && events[at + 1..].iter().all(|later| later.subject.message != subject.message)).then_some(*step)
        })
    }

    /// Records the state of a monitor, for diagrams.
    pub(crate) fn note_monitor(&mut self, monitor: usize, state: &str) {
        if let Some(aliases) = &mut self.labels.aliases {
            let text = format!("{}{state}", (self.monitors[monitor].name)());
            aliases.monitors.push(MonitorState { step: self.world.choices(), monitor, text });
        }
    }

    /// Records an event that only reports show, unless the library itself caused it.
    #[inline]
    pub fn note(&mut self, site: Site, text: impl FnOnce(&Self) -> String) {
        if self.labels.is_narrated() && is_users(site) {
            self.record(site, text);
        }
    }
}

impl Live<'_> {
    /// Narrates all executions from the next on. Their events must not be saved in a trace.
    pub fn narrate(&mut self) {
        self.recording = true;
        self.outside_mut().labels.narrate();
    }

    /// Whether executions are narrated.
    pub fn is_narrated(&self) -> bool {
        self.outside().labels.is_narrated()
    }

    pub fn awaited_at(&self, task: Process, site: Site) -> Site {
        self.outside().labels.awaited_at(task, site)
    }

    pub fn monitor_states(&self) -> Vec<MonitorState> {
        self.outside().labels.aliases.as_ref().map(|aliases| aliases.monitors.clone()).unwrap_or_default()
    }

    /// Sets `max_steps`.
    pub fn cut_after(&mut self, steps: u32) {
        self.options.max_steps = steps;
    }

    /// What a trace calls a process.
    pub fn saved_label(&self, process: Process) -> String {
        let context = self.outside();
        context.labels.saved_process(&context.world, process)
    }

    /// The events of this execution, with one added for each step that has none.
    pub fn events_of_all_steps(&self) -> Vec<Event> {
        let mut recorded = self.events().iter().peekable();
        let mut events = Vec::new();
        for (step, choice) in (1..).zip(&self.path) {
            events.extend(std::iter::from_fn(|| recorded.next_if(|event| event.step < step)).cloned());
            if recorded.peek().is_some_and(|event| event.step == step) {
                continue;
            }
            let before = events.last().map_or(0, |event| event.now);
            let (text, now) = match choice.process {
                Process::CLOCK => {
                    ("fires a timer", recorded.peek().map_or(self.world().state.clock.now(), |event| event.now))
                }
                Process::FAULTS => ("injects no fault", before),
                _ => ("runs", before),
            };
            let (process, subject) = (self.label(choice.process), Subject::default());
            events.push(Event { step, now, process, text: text.to_owned(), site: None, subject });
        }
        events.extend(recorded.cloned());
        events
    }
}

/// Whether the last poll was the body's, and has seen a `timeout` run out.
pub fn has_body_timed_out(live: &Live<'_>) -> bool {
    live.outside().polling.has_timed_out && live.world().actor() == Process::BODY
}
