//! What a report asks of a recorded execution.

use super::{Live, poll::guarded};
use crate::{
    ids::Process,
    live::task::{
        context::{Context, Further},
        event::Event,
        monitors::{self, Listener},
    },
};
use delay_formats::{event::Verb, site::Site, trace::notes::MonitorState, verdict::Violation};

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
        self.outside().labels.aliases.as_ref().map_or_default(|aliases| aliases.monitors.clone())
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
            let (verb, now) = match choice.process {
                Process::CLOCK => {
                    (Verb::FiresTimer, recorded.peek().map_or(self.world().state.clock.now(), |event| event.now))
                }
                Process::FAULTS => (Verb::InjectsNothing, before),
                _ => (Verb::Runs, before),
            };
            events.push(Event {
                step,
                now,
                process: self.label(choice.process),
                action: verb.into(),
                ..Event::default()
            });
        }
        events.extend(recorded.cloned());
        events
    }
}

/// Whether the last poll was the body's, and has seen a `timeout` run out.
pub fn has_body_timed_out(live: &Live<'_>) -> bool {
    live.outside().polling.has_timed_out && live.world().actor() == Process::BODY
}

/// The recorded execution has ended with tasks that wait. Returns one that gets on if a waker is called that tokio would have kept.
pub fn relies_on_waker(live: &mut Live<'_>) -> Option<String> {
    let mut tasks = live.outside().wakers.kept.clone();
    tasks.dedup();
    tasks.retain(|task| live.world().state.tasks.is_live(*task) && !live.world().task(*task).is_interrupted());
    let task = tasks.into_iter().find(|task| {
        let before = live.world().task(*task).marks();
        live.outside_mut().world.drain(*task);
        live.poll(*task, Further::Nothing);
        let Context { world, wakers, .. } = live.outside();
        wakers.kept.contains(task) || !world.task(*task).is_live() || world.task(*task).marks() != before
    })?;
    let context = live.outside();
    Some(context.labels.process_at(&context.world, task))
}

/// If a monitor's objection has ended the narrated execution: what the monitor adds for a report.
pub fn monitor_explanation(live: &mut Live<'_>) -> Option<String> {
    if !live.is_narrated() || !matches!(live.violation(), Some(Violation::Monitor { .. })) {
        return None;
    }
    // The report is of use without an explanation that panics.
    live.call(Process::BODY, || guarded(monitors::explanation))?.ok()?
}

/// Where a task has used watched memory, if nobody has since.
pub fn last_access(live: &Live<'_>, task: Process) -> Option<Site> {
    live.memory.as_ref()?.last_access(task)
}

/// The monitor or the invariants that have failed this execution.
pub fn objector(live: &Live<'_>) -> Option<Listener> {
    match live.violation()? {
        Violation::Monitor { .. } => Some(Listener::Monitor(live.outside().specifications.objector)),
        Violation::Invariant { .. } => Some(Listener::Invariants),
        _ => None,
    }
}

/// Until the next call, narrated executions do not tell the listener the announcements with these indices in [`Live::events`].
pub fn withhold(live: &mut Live<'_>, listener: Listener, events: &[usize]) {
    live.outside_mut().specifications.withheld = Some((listener, events.to_vec()));
}
