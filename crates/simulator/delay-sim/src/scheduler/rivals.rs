//! What the running process does to others: it orders their steps, races with them, or ends their delays.

use super::{Scheduler, pair, queue::Turn};
use crate::{
    history::races::{Moment, Touch},
    wire::Fact,
};

/// So many of the ready processes are looked at to find one of the workspace's.
const BYSTANDERS_MAX: usize = 32;

impl Scheduler {
    fn moment(&self, process: usize) -> Moment {
        Moment { step: self.steps, process: process as u32 }
    }

    /// All that `earlier` has done comes before all that `later` will do.
    pub(crate) fn order(&mut self, earlier: usize, later: usize) {
        let (moment, past) = (self.moment(earlier), self.processes[earlier].past);
        self.processes[later].past.follow(moment, past);
    }

    /// The running process spawns or wakes another.
    pub(crate) fn make_ready(&mut self, process: usize) {
        self.order(self.current, process);
        // The other process may make file calls on behalf of the running one.
        self.processes[process].client_site = self.user_site(self.processes[self.current].site);
        self.history.io_errors.delegates(self.current, process);
        let hosts = [self.current, process].map(|it| self.processes[it].host);
        self.workloads.wakes(hosts, &mut self.facts);
        super::library_threads::meet(self, [self.current, process]);
        self.beats_timeout_of(process);
        let woken = &mut self.processes[process];
        let is_hurried = std::mem::take(&mut woken.is_hurried) || woken.favours > 0;
        woken.favours = woken.favours.saturating_sub(1);
        self.delays.has_passed |= is_hurried;
        self.enqueue(process, if is_hurried { Turn::First } else { Turn::Ranked });
    }

    /// The running process uses a word. If that is no step, it counts for the step before it. `line` is the workspace's line that has
    /// led there, or 0 if the use cannot make that line overlap with another.
    pub(crate) fn touch_word(&mut self, touch @ Touch { address, usage, .. }: Touch, line: u32) {
        if self.is_light {
            return;
        }
        self.delays.sweep.touch(address, usage, self.steps);
        let moment = self.moment(self.current);
        if self.facts.has(Fact::HasPartner) {
            pair::find_races(self, touch);
        } else {
            let log = &mut self.history.log;
            self.history.races.access(touch, moment, &self.processes[self.current].past, log.last_step, |entry| {
                log.entries[entry as usize].meet_rival(moment.step);
            });
        }
        if line != 0 && self.finds_overlaps() {
            self.history.overlaps.touch(
                touch,
                moment,
                line,
                &self.processes[self.current].past,
                self.history.log.last_step,
            );
        }
        if let Some(at) =
            self.delays.watchers.iter().position(|(_, word, its)| *word == address && its.conflicts_with(usage))
        {
            let (watcher, ..) = self.delays.watchers.remove(at);
            self.queue.retain(|process| process != watcher);
            self.enqueue(watcher, Turn::First);
            (self.processes[watcher].is_hurried, self.delays.has_passed) = (true, true);
        }
    }

    /// Whether this execution tells its search what the baseline is.
    pub(crate) fn finds_overlaps(&self) -> bool {
        self.limits.is_proving && self.schedule.deviations.is_empty() || !self.schedule.sweep.is_empty()
    }

    /// The running process goes on with the work for which it was last made ready.
    pub(crate) fn resume_cause(&mut self) {
        self.history.overlaps.cause = self.processes[self.current].cause;
    }

    /// Whether a task or thread of the workspace is ready to run.
    pub(super) fn has_own_bystander(&self) -> bool {
        let is_own = |process: usize| {
            let process = &self.processes[process];
            (process.site.is_direct() || process.kind != 0)
                && !self.history.overlaps.driver_lines.contains(&process.site.own)
        };
        self.queue.processes().take(BYSTANDERS_MAX).any(is_own)
    }

    /// The workspace's code waits for a timer of its own.
    pub(crate) fn sets_own_timer(&mut self, deadline: u64) {
        if self.finds_overlaps() {
            self.facts.learn(Fact::HasOwnTimer);
            self.history.overlaps.add_deadline(deadline);
        }
    }
}
