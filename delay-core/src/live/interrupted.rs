//! Polls that can be interrupted: each runs on a stack of its own, which is kept until its process goes on.
//!
//! Invariant: an interrupted poll is run to its end while the World still stands where it does. Unwinding it is the last resort:
//! that poisons locks, and a destructor that panics then aborts the test.

use super::{
    Live,
    context::{self, Context, Further, TaskFuture},
    native::stack::{Pause, Resume, Stacked},
    poll::{Polled, guarded, poll_on},
};
use crate::{ids::Process, learned::Call};
use delay_formats::verdict::Violation;
use std::{any::Any, mem};

type Outcome = Result<Polled, Box<dyn Any + Send>>;

/// How often stalled tasks try again without any getting on before they count as deadlocked. `parking_lot` must not run out of its
/// seven yields: it would queue this thread twice.
const RETRIES_MAX: u32 = 2;

/// The payload with which a poll is unwound.
pub(crate) struct Unwound;

/// The polls that are paused, oldest first.
#[derive(Default)]
pub(super) struct Paused<'b> {
    pub(super) polls: Vec<(Process, Stacked<'b, (TaskFuture<'b>, Outcome)>)>,
}

impl Paused<'_> {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.polls.is_empty()
    }

    pub(super) fn position(&self, process: Process) -> Option<usize> {
        self.polls.iter().position(|(other, _)| *other == process)
    }
}

impl Live<'_> {
    /// Polls a process on a stack of its own, or goes on with its poll. Says too whether it woke itself.
    #[inline(never)]
    pub(super) fn poll_stacked(&mut self, process: Process, further: Further) -> (Outcome, bool) {
        let polled = self.resume(process, further, None);
        if matches!(polled.0, Ok(Polled::Paused(Pause::Stalled))) && !self.world().ledger.is_draining {
            self.note_contention();
            self.drain();
            self.outside_mut().world.drain(process);
            return (Ok(Polled::Gone), false);
        }
        polled
    }

    pub(super) fn resume(&mut self, process: Process, further: Further, how: Option<Resume>) -> (Outcome, bool) {
        let poll = if let Some(at) = self.paused.position(process) {
            self.paused.polls.remove(at).1
        } else if let Some(mut task) = self.tasks.get_mut(process.index()).and_then(Option::take) {
            let waker = self.handles[process.index()].waker.clone();
            let is_surveyed = self.outside().survey.is_some();
            Stacked::new(move || {
                if is_surveyed {
                    context::with(Context::survey_start);
                }
                let polled = guarded(|| poll_on(&mut task, &waker, further));
                if is_surveyed && polled.is_ok() {
                    context::with(Context::survey_end);
                }
                (task, polled)
            })
        } else {
            return (Ok(Polled::Gone), false);
        };
        let how = how.unwrap_or(if self.paused.is_empty() { Resume::Alone } else { Resume::Beside });
        let (resumed, self_woken) = self.polling(process, |_| poll.resume(how));
        self.outside_mut().stop_spinning();
        match resumed {
            Ok((task, polled)) => {
                self.tasks[process.index()] = Some(task);
                (polled, self_woken)
            }
            Err((poll, why)) => {
                self.paused.polls.push((process, poll));
                (Ok(Polled::Paused(why)), false)
            }
        }
    }

    /// Runs all paused polls to their ends, so that they hold no lock any more. That is one of the schedules: the search has the others.
    fn drain(&mut self) {
        self.outside_mut().world.ledger.is_draining = true;
        let mut retries = 0;
        while self.unblocked().next().is_some() && retries < RETRIES_MAX {
            let round: Vec<Process> = self.unblocked().collect();
            for process in &round {
                self.outside_mut().world.drain(*process);
                self.poll(*process, Further::Nothing);
                self.outside_mut().world.settle(*process);
            }
            retries = if self.unblocked().count() < round.len() { 0 } else { retries + 1 };
        }
        if self.unblocked().next().is_some() {
            let names: Vec<String> = self.paused_processes().map(|process| self.label(process)).collect();
            let message =
                format!("deadlock: {} block their threads on locks that they hold among them", names.join(" and "));
            self.outside_mut().violate(Violation::Refused { message });
            // They stand in foreign calls, which cannot be unwound.
            mem::forget(mem::take(&mut self.paused.polls));
        }
        self.outside_mut().world.ledger.is_draining = false;
    }

    /// The execution is given up: what its interrupted polls still do counts for nothing.
    pub(super) fn run_out(&mut self) {
        if self.paused.is_empty() {
            return;
        }
        let (panics, recording) = (self.totals.panics, mem::take(&mut self.recording));
        self.suspended(|live| {
            live.drain();
            live.run_out_blocked();
        });
        self.inbox.take();
        (self.totals.panics, self.recording) = (panics, recording);
    }

    /// What `f` does are no steps, and shows nothing about the program.
    pub(super) fn suspended(&mut self, f: impl FnOnce(&mut Self)) {
        self.outside_mut().world.ledger.assumptions.is_suspended = true;
        let live_only = self.world().ledger.recorder.live_only;
        f(self);
        let ledger = &mut self.outside_mut().world.ledger;
        (ledger.assumptions.is_suspended, ledger.recorder.live_only) = (false, live_only);
    }

    /// Ends the interrupted polls of a node that crashes. What they send or announce is lost, and a panic counts for nothing.
    pub(super) fn cut_short(&mut self, root: Process) {
        // The poll of a thread may never end.
        if self.paused.is_empty() || self.world().ledger.has_threads() {
            return;
        }
        let recorder = self.outside_mut().recorder.take();
        self.outside_mut().world.ledger.is_draining = true;
        for _ in 0..=RETRIES_MAX {
            for process in self.world().state.tasks.members(root) {
                if self.paused.position(process).is_some() {
                    self.outside_mut().world.drain(process);
                    let (polled, _) =
                        self.learn_from(process, Call::CutShort, |live| live.resume(process, Further::Nothing, None));
                    if matches!(polled, Ok(Polled::Paused(_))) {
                        self.note_contention();
                    }
                }
            }
        }
        self.outside_mut().world.ledger.is_draining = false;
        self.outside_mut().recorder = recorder;
    }

    /// Unwinds the poll of a crashed process that could not be cut short.
    pub(super) fn unwind(&mut self, process: Process) {
        if self.paused.position(process).is_some() {
            drop(self.resume(process, Further::Nothing, Some(Resume::Unwind)));
        }
    }

    /// Runs user code outside a poll. It may want a lock that an interrupted process holds, and must not panic.
    pub(super) fn call<R>(&mut self, process: Process, f: impl FnOnce() -> R) -> R {
        if self.paused.is_empty() || self.world().ledger.is_draining {
            return self.installed(process, |_| f()).0;
        }
        let (mut call, mut how) = (Stacked::new(f), Resume::Beside);
        loop {
            match self.installed(process, |_| call.resume(how)).0 {
                Ok(result) => return result,
                Err((stalled, _)) => (call, how) = (stalled, Resume::Alone),
            }
            self.note_contention();
            self.drain();
            self.outside_mut().world.drain(process);
        }
    }
}
