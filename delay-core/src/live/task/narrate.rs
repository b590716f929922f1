//! Narrated executions: recorded for a report instead of a trace, with derived names and with the reads that traces omit.

use super::context::{self, Context};
use crate::{
    ids::{Object, Process},
    live::task::event::{Event, Subject},
    world::op::{MailboxOp, Op},
};
use delay_formats::{
    event::{Action, Verb},
    site::{Site, is_users},
    trace::notes::MonitorState,
};

/// How many events back a message is looked for that a timer has overtaken.
const LOOK_BACK_MAX: usize = 200;

/// Lives while a future is polled, so that a report can point to the user's `await`. The search keeps going by where a handle was created.
pub struct Await(Option<Process>);

impl Await {
    /// For a future that polls another.
    #[inline]
    #[track_caller]
    pub fn around() -> Self {
        Self::begin(None, Site::caller())
    }

    /// For a future that a macro polls, which the user has called at `site`.
    #[inline]
    pub fn at(site: Site) -> Self {
        Self::begin(None, site)
    }

    /// For a handle that was created at `made`.
    #[inline]
    #[track_caller]
    pub fn of(made: Site) -> Self {
        Self::begin(Some(made), Site::caller())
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

    /// The place and action of an event, as a report gives them if this execution is narrated.
    pub(crate) fn narrated(&self, task: Process, site: Site, action: Action) -> (Site, Action) {
        if !self.labels.is_narrated() {
            return (site, action);
        }
        match action.verb {
            Verb::Spawns | Verb::StartsNode => (site, action),
            Verb::SeesTimer => {
                let is_timeout =
                    self.world.task(task).waiting().any(|it| matches!(it.op, Op::Mailbox(_, MailboxOp::Receive)));
                self.labels.mention(|subject| Subject { is_timeout, ..subject });
                (site, action.with_remark(self.overtaken(task).unwrap_or_default()))
            }
            _ => (self.labels.awaited_at(task, site), action),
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
            let Event { step, subject, action, .. } = &events[at];
            let is_sent = subject.object == Some(mailbox) && action.verb == Verb::Sends;
            (is_sent && events[at + 1..].iter().all(|later| later.subject.message != subject.message)).then_some(*step)
        })
    }

    /// Records the state of a monitor, for diagrams.
    pub(crate) fn note_monitor(&mut self, monitor: usize, state: &str) {
        if let Some(aliases) = &mut self.labels.aliases {
            let text = format!("{}{state}", (self.specifications.monitors[monitor].name)());
            aliases.monitors.push(MonitorState { step: self.world.choices(), monitor, text });
        }
    }

    /// Records an event that only reports show, unless the library itself caused it.
    #[inline]
    pub fn note(&mut self, site: Site, action: impl FnOnce(&Self) -> Action) {
        if self.labels.is_narrated() && is_users(site) {
            self.record(site, action);
        }
    }
}
