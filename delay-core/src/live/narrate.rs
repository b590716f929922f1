//! Narrated executions: recorded for a report instead of a trace, with derived names and with the reads that traces omit.

use super::{Live, context::Context};
use crate::{
    ids::Process,
    trace::event::{Event, Subject, is_users},
    world::op::Site,
};

impl Context {
    /// Records an event that only reports show, unless the library itself caused it.
    #[inline]
    pub(crate) fn note(&mut self, site: Site, text: impl FnOnce(&Self) -> String) {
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

    /// Lowers `max_steps`.
    pub fn cut_after(&mut self, steps: u64) {
        self.options.max_steps = self.options.max_steps.min(steps.try_into().unwrap_or(u32::MAX));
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
                Process::CLOCK => ("fires a timer", recorded.peek().map_or(self.world().now(), |event| event.now)),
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
