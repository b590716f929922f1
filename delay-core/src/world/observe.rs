//! What a process observes goes into its history.

use super::{
    World, note_stale,
    op::{Observation, Op},
    step::{RECEIVE, RESERVE, SEND, kind},
    store::Access,
};
use crate::ids::{Process, Slot};
use delay_formats::hash::{Domain, Fingerprint};

impl World {
    /// Which of several ops it was, decides what is left: two may look alike otherwise.
    #[cold]
    pub(super) fn observe_which(&mut self, process: Process, slot: Slot) {
        let mark = self.op_mark(process, slot);
        let what = Fingerprint::of(Domain::Observation).with(mark);
        if self.looks.follow() {
            let pending = self.processes[process.index()].pending[slot.index()];
            self.follow_mark(what, mark, &pending);
        }
        self.observe_print(process, what);
    }

    /// local := H(local, op, object, what was seen). The tag keeps "Empty", "Closed" and a message apart.
    pub(super) fn observe(&mut self, process: Process, op: Op, observation: Observation, seen: Option<Fingerprint>) {
        if !self.names.keeps_histories() {
            return;
        }
        #[cfg(feature = "test-hooks")]
        if matches!(op, Op::Yield) && self.masks(super::masked::Part::Empty) {
            return;
        }
        let tag = match op {
            Op::Start => 1,
            Op::Yield | Op::Ready | Op::Turn(_) => 2,
            Op::Send { .. } => SEND,
            Op::Reserve(_) => RESERVE,
            Op::Receive(_) => RECEIVE,
            Op::Closed(_) => 6,
            Op::Join(_) => 7,
            Op::Sleep(_) => 8,
            Op::Choose(_) => 9,
            Op::Woken => 10,
            Op::Cancel => 11,
            Op::Crash(_) => 12,
            Op::Restart(_) => 13,
            Op::Down(_) => 14,
            Op::Store(_, Access::Write(_)) => 15,
            Op::Store(_, Access::Sync) => 16,
            Op::Store(_, Access::Read) => 17,
            Op::Shared { .. } => 18,
        };
        let about = match op {
            Op::Send { to: object, .. } | Op::Reserve(object) | Op::Receive(object) | Op::Closed(object) => {
                self.names.object_short(object)
            }
            Op::Store(store, _) => self.store_print(store).short(),
            Op::Shared { object, ask } => self.names.object_print(object).with(self.ask_mark(object, ask)).short(),
            Op::Join(child) | Op::Crash(child) | Op::Restart(child) | Op::Down(child) => {
                self.names.process_print(child).short()
            }
            Op::Start | Op::Ready | Op::Turn(_) | Op::Yield | Op::Sleep(_) | Op::Choose(_) | Op::Woken | Op::Cancel => {
                0
            }
        };
        self.observe_of_kind(process, about, tag << 8 | kind(observation), seen);
    }

    /// The same, of something by the short print of its name.
    #[inline]
    pub(super) fn observe_of_kind(&mut self, process: Process, about: u64, kind: u64, seen: Option<Fingerprint>) {
        if self.names.keeps_histories() {
            self.keep_observed(process, about, kind, seen);
        }
    }

    #[inline]
    fn keep_observed(&mut self, process: Process, about: u64, kind: u64, seen: Option<Fingerprint>) {
        let history = &mut self.histories[process.index()];
        let before = history.local;
        history.observe(about, kind, seen);
        let after = history.local;
        note_stale(&mut history.stale, &mut self.stale_processes, process);
        if self.looks.follow() {
            self.follow_seen(before, (about, kind), seen, after);
        }
    }

    #[inline]
    pub(super) fn observe_print(&mut self, process: Process, what: Fingerprint) {
        let history = &mut self.histories[process.index()];
        let before = history.local;
        history.local = before.and(what);
        self.touch_print(process);
        if self.looks.follow() {
            self.follow_and(before, what, before.and(what));
        }
    }

    /// What one who joins it observes: how it ended, and what its result is a function of.
    pub(super) fn result_of(&mut self, process: Process) -> Fingerprint {
        let seen = self.histories[process.index()].of(Fingerprint::default());
        let result = seen.with(self.processes[process.index()].status as u64);
        if self.looks.follow() {
            self.follow_result(process, result);
        }
        result
    }

    /// The actor sees something of a process or an object, by the print of its name.
    pub(super) fn observe_of(&mut self, about: Fingerprint, seen: Fingerprint) {
        let actor = self.actor;
        let what = Fingerprint::of(Domain::Observation).and(about).and(seen);
        if self.looks.follow() {
            self.follow_observed(what, about, seen);
        }
        self.observe_print(actor, what);
    }
}
