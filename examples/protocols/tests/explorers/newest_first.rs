//! An explorer that follows the latest message.

use delay::explorer::{Event, Explorer, Process};
use std::collections::VecDeque;

/// Runs the process that was enabled last, as long as it can; then the one before it. Unlike in "rtc", a delay lets one
/// other process go first and not all of them.
#[derive(Clone, Hash, Debug, Default)]
pub(crate) struct NewestFirst {
    /// Enabled processes, the newest first, rotated by the delays since the last event.
    enabled: VecDeque<Process>,
    delayed: usize,
}

impl Explorer for NewestFirst {
    fn step(&mut self, event: Event) {
        self.enabled.rotate_right(std::mem::take(&mut self.delayed));
        match event {
            Event::Enabled { process, .. } => self.enabled.push_front(process),
            Event::Blocked(process) => self.enabled.retain(|other| *other != process),
            _ => {}
        }
    }

    fn next(&self) -> Process {
        self.enabled[0]
    }

    fn delay(&mut self) {
        self.enabled.rotate_left(1);
        self.delayed = (self.delayed + 1) % self.enabled.len();
    }
}
