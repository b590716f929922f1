//! What the running process does to others: it orders their steps, races with them, or ends their delays.

use super::{
    Model,
    queue::Turn,
    races::{Moment, Touch},
};
use crate::wire::FILES;

impl Model {
    fn moment(&self, process: usize) -> Moment {
        Moment { step: self.steps, process: process as u32 }
    }

    /// All that `earlier` has done comes before all that `later` will do.
    pub(super) fn order(&mut self, earlier: usize, later: usize) {
        let (moment, past) = (self.moment(earlier), self.processes[earlier].past);
        self.processes[later].past.follow(moment, past);
    }

    pub(crate) fn has_joined(&mut self, thread: usize) {
        self.joins();
        self.order(thread, self.current);
    }

    /// The running process spawns or wakes another.
    pub(super) fn make_ready(&mut self, process: usize) {
        self.order(self.current, process);
        self.delegates_to(process);
        self.wakes_across_hosts(process);
        self.beats_timeout_of(process);
        let woken = &mut self.processes[process];
        let is_hurried = std::mem::take(&mut woken.is_hurried) || woken.favours > 0;
        woken.favours = woken.favours.saturating_sub(1);
        self.has_passed |= is_hurried;
        self.enqueue(process, if is_hurried { Turn::First } else { Turn::Ranked });
    }

    /// The running process uses a word. If that is no step, it counts for the step before it. `line` is the workspace's line that has
    /// led there, or 0 if the use cannot make that line overlap with another.
    pub(crate) fn touch_word(&mut self, touch @ Touch { address, usage, .. }: Touch, line: u32) {
        if address == FILES {
            self.may_race_with_child();
        }
        self.sweep.touch(address, usage, self.steps);
        let (moment, log) = (self.moment(self.current), &mut self.log);
        self.races.access(touch, moment, &self.processes[self.current].past, log.last_step, |entry| {
            log.entries[entry as usize].meet_rival(moment.step);
        });
        if line != 0 && self.finds_overlaps() {
            self.touch_from_line(touch, moment, line);
        }
        if let Some(at) = self.watchers.iter().position(|(_, word, its)| *word == address && its.conflicts_with(usage))
        {
            let (watcher, ..) = self.watchers.remove(at);
            self.queue.retain(|process| process != watcher);
            self.enqueue(watcher, Turn::First);
            (self.processes[watcher].is_hurried, self.has_passed) = (true, true);
        }
    }
}
