//! An explorer that lets nodes crash as soon as the system has started.

use delay::explorer::{Event, Explorer, Process};

/// Takes turns among the processes; once the program says that it is stable, crashes come before everything else.
#[derive(Clone, Hash, Debug, Default)]
pub(crate) struct OnceStable {
    enabled: Vec<Process>,
    is_stable: bool,
}

impl Explorer for OnceStable {
    fn step(&mut self, event: Event) {
        match event {
            Event::Enabled { process, .. } => self.enabled.push(process),
            Event::Blocked(process) => self.enabled.retain(|other| *other != process),
            Event::Call { .. } => self.is_stable = true,
            _ => {}
        }
    }

    fn next(&self) -> Process {
        self.enabled[0]
    }

    fn delay(&mut self) {
        self.enabled.rotate_left(1);
    }

    fn environment(&self) -> Option<Process> {
        self.is_stable.then_some(Process::FAULTS)
    }
}
