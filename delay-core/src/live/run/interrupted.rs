//! Each poll runs on a stack of its own, which is kept until its process goes on.
//!
//! If a task would block on a lock of std or `parking_lot`, the engine pauses it and runs all interrupted polls to
//! their ends. If that does not free the lock, the task waits in the World (`memory/waits.rs`).
//!
//! Invariant: an interrupted poll is run to its end while the World still stands where it does. Unwinding it is the last resort:
//! that poisons locks, and a destructor that panics then aborts the test.

use super::{
    Live,
    poll::{Polled, guarded, poll_on},
};
use crate::{
    ids::Process,
    learned::Call,
    live::{
        native::stack::{Cut, Locals, Pause, Resume, Stacked},
        task::{
            context::{self, Context, Further, TaskFuture},
            known::Waker,
        },
    },
};
use delay_formats::verdict::Violation;
use std::{any::Any, mem};
use tracing_core::dispatcher;

type Outcome = Result<Polled, Box<dyn Any + Send>>;

type Poll<'b> = Stacked<'b, (TaskFuture<'b>, Outcome)>;

/// How often stalled tasks try again without any getting on before they count as deadlocked. `parking_lot` must not run out of its
/// seven yields: it would queue this thread twice.
const RETRIES_MAX: u32 = 2;

/// The same where each has thread-locals of its own: enough for `parking_lot` to go on to a wait that is seen.
const RETRIES_APART: u32 = 16;

/// The polls that are paused, oldest first.
#[derive(Default)]
pub(super) struct Paused<'b> {
    pub(super) polls: Vec<(Process, Poll<'b>)>,
    /// The stack of the last poll that returned, for the next poll with the thread's own thread-locals.
    spare: Option<Poll<'b>>,
}

impl Paused<'_> {
    #[inline]
    pub(super) fn is_empty(&self) -> bool {
        self.polls.is_empty()
    }

    /// Whether a process has paused in a hook.
    pub(super) fn is_foreign(&self, process: Process) -> bool {
        self.position(process).is_some_and(|at| self.polls[at].1.is_foreign())
    }

    #[inline]
    pub(super) fn position(&self, process: Process) -> Option<usize> {
        self.polls.iter().position(|(other, _)| *other == process)
    }
}

impl Live<'_> {
    /// Polls a process on a stack of its own, or goes on with its poll. Says too whether it woke itself.
    #[inline]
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

    #[inline]
    pub(super) fn resume(&mut self, process: Process, further: Further, how: Option<Resume>) -> (Outcome, bool) {
        let mut result = None;
        let (mut poll, mut call) = if let Some(at) = self.paused.position(process) {
            (self.paused.polls.remove(at).1, None)
        } else if let Some(task) = self.tasks.get_mut(process.index()).and_then(Option::take) {
            let waker = self.handles[process.index()].waker.clone();
            let locals = self.outside().locals_of(process);
            let spare = self.paused.spare.take_if(|_| locals == Locals::Shared);
            (spare.unwrap_or_else(|| Stacked::new(locals)), Some(move || whole_poll(task, &waker, further)))
        } else {
            self.outside_mut().wakers.due = None;
            return (Ok(Polled::Gone), false);
        };
        let how = how.unwrap_or(if self.paused.is_empty() { Resume::Alone } else { Resume::Beside });
        // Before the first spawn there is no task that it could wait for in vain.
        poll.set_alarm(self.options.poll_seconds, self.world().ledger.is_alone());
        let (pause, self_woken) = if poll.has_seat() {
            on_seat(self, process, &mut poll, &mut |poll| poll.resume(&mut call, &mut result, how))
        } else {
            self.polling(process, |_| poll.resume(&mut call, &mut result, how))
        };
        self.outside_mut().stop_spinning();
        self.outside_mut().wakers.due = None;
        match (result, pause) {
            (Some((task, polled)), _) => {
                self.tasks[process.index()] = Some(task);
                if poll.is_shared() && self.paused.spare.is_none() {
                    self.paused.spare = Some(poll);
                }
                (polled, self_woken)
            }
            (None, Some(Pause::Cut(why))) => {
                self.outside_mut().cut_off(process, why);
                (Ok(Polled::Gone), false)
            }
            (None, None) => crate::bug!("a poll returns or pauses"),
            (None, Some(why)) => {
                self.paused.polls.push((process, poll));
                (Ok(Polled::Paused(why)), false)
            }
        }
    }

    /// The paused polls that can go on at once, and those in a hook whose wait is over: they may hold another lock.
    fn drainable(&self) -> impl Iterator<Item = Process> {
        let is_let_in = |process: &Process| {
            let world = self.world();
            self.paused.is_foreign(*process)
                && world.task(*process).waits_for_lock()
                && world.state.alternatives_of(*process) > 0
        };
        self.unblocked().chain(self.paused_processes().filter(is_let_in))
    }

    /// Runs all paused polls to their ends, so that they hold no lock any more. That is one of the schedules: the search has the others.
    #[cold]
    fn drain(&mut self) {
        self.outside_mut().world.ledger.is_draining = true;
        let (mut retries, is_apart) = (0, self.outside().is_apart());
        while self.drainable().next().is_some() && retries < if is_apart { RETRIES_APART } else { RETRIES_MAX } {
            let round: Vec<Process> = self.drainable().collect();
            for process in &round {
                self.outside_mut().world.drain(*process);
                self.poll(*process, Further::Nothing);
                self.outside_mut().world.settle(*process);
            }
            retries = if self.drainable().count() < round.len()
                || round.iter().any(|process| self.paused.position(*process).is_none())
            {
                0
            } else {
                retries + 1
            };
        }
        if self.unblocked().next().is_some() {
            let names: Vec<String> = self.paused_processes().map(|process| self.label(process)).collect();
            let message = format!("deadlock: {} block their threads on each other's locks", names.join(" and "));
            let context = self.outside_mut();
            context.violate(Violation::Refused { message });
            // A task that is not interrupted may hold the lock. Then these can wait for it, once each has thread-locals of its own.
            context.known.learn(Waker::Task);
            context.threads.must_repeat |= !is_apart && context.is_apart();
            // These polls are paused in foreign calls, which cannot be unwound.
            self.paused.polls.clear();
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
        // The poll of a thread may never end, and what a poll writes to watched memory would be seen.
        if self.paused.is_empty() || self.world().ledger.has_threads() || self.outside().threads.watches_memory {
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

    /// Ends the poll of a crashed process that could not be cut short. One that stands in a hook runs on to where it can be unwound; if
    /// it is blocked, that waits until the destructors of the others have woken it, which `is_last` says.
    pub(super) fn unwind(&mut self, process: Process, is_last: bool) {
        if self.paused.is_foreign(process) {
            let context = self.outside_mut();
            if !is_last && context.threads.blocked.contains(&process) {
                return;
            }
            context.world.ledger.act_as(process);
            let before = (mem::replace(&mut context.world.ledger.is_draining, true), context.recorder.take());
            (context.threads.is_doomed, context.threads.wakes_doomed) = (true, true);
            drop(self.resume(process, Further::Nothing, Some(Resume::Alone)));
            let context = self.outside_mut();
            context.threads.is_doomed = false;
            (context.world.ledger.is_draining, context.recorder) = before;
            if is_last {
                self.drop_task(process);
            }
        } else if !is_last && self.paused.position(process).is_some() {
            drop(self.resume(process, Further::Nothing, Some(Resume::Unwind)));
        }
    }

    /// Runs user code outside a poll. It may want a lock that an interrupted process holds, and must not panic. None if it was cut off.
    pub(super) fn call<R>(&mut self, process: Process, f: impl FnOnce() -> R) -> Option<R> {
        let is_beside = !self.paused.is_empty() && !self.world().ledger.is_draining;
        let (mut call, mut f, mut result) = (Stacked::new(Locals::Shared), Some(f), None);
        for round in 0..RETRIES_APART {
            let how = if is_beside && round == 0 { Resume::Beside } else { Resume::Alone };
            call.set_alarm(self.options.poll_seconds, false);
            match self.installed(process, |_| call.resume(&mut f, &mut result, how)).0 {
                None => return result,
                Some(Pause::Cut(Cut::Aborts)) => {
                    #[expect(unsafe_code, reason = "its argument is beside it")]
                    // SAFETY: the call was cut off by a panic in a destructor while it unwound. That none of its frames has lent
                    // out a local is an assumption about the program, which `docs/limits.md` states.
                    unsafe {
                        call.discard();
                    }
                    self.outside_mut().cut_off(process, Cut::Aborts);
                    return None;
                }
                Some(Pause::Interrupted | Pause::Stalled) if is_beside => {}
                Some(_) => break,
            }
            self.note_contention();
            self.drain();
            self.outside_mut().world.drain(process);
        }
        self.outside_mut().cut_off(process, Cut::Stuck);
        None
    }
}

/// What runs on the stack of a poll.
#[inline]
fn whole_poll<'b>(mut task: TaskFuture<'b>, waker: &std::task::Waker, further: Further) -> (TaskFuture<'b>, Outcome) {
    let begin = |context: &mut Context| (context.survey.is_some(), context.wakers.due.take());
    let (is_surveyed, due) = context::with(begin).unwrap_or_default();
    if is_surveyed {
        context::with(Context::survey_start);
    }
    let polled = guarded(|| poll_on(&mut task, waker, due, further));
    if is_surveyed && polled.is_ok() {
        context::with(Context::survey_end);
    }
    (task, polled)
}

/// Resumes a poll that has thread-locals of its own. What the engine keeps in such goes along.
#[inline(never)]
fn on_seat<'b>(
    live: &mut Live<'b>,
    process: Process,
    poll: &mut Poll<'b>,
    resume: &mut dyn FnMut(&mut Poll<'b>) -> Option<Pause>,
) -> (Option<Pause>, bool) {
    let listener = dispatcher::get_default(Clone::clone);
    let (result, panic) = poll.seated(|poll| {
        let resume = |_: &mut Live<'b>| {
            context::hush();
            resume(poll)
        };
        (dispatcher::with_default(&listener, || live.polling(process, resume)), context::take_panic())
    });
    context::put_panic(panic);
    result
}

impl Context {
    /// Whose thread-locals the next poll of a process has.
    #[inline]
    fn locals_of(&self, process: Process) -> Locals {
        let task = self.world.task(process);
        if !self.is_apart() {
            // The closure of `spawn_blocking` keeps its thread while it waits.
            let keeps_thread = task.is_thread() && !self.threads.of_std.contains(&process);
            return if keeps_thread { Locals::Worker } else { Locals::Shared };
        }
        let stays =
            self.world.ledger.assumptions.splits.is_current_thread() || self.threads.pinned.contains(&task.origin());
        if process == Process::BODY || stays && !task.is_thread() { Locals::Main } else { Locals::Worker }
    }

    /// The code of a process was left where it stood. That counts for nothing if the process is killed.
    #[cold]
    fn cut_off(&mut self, process: Process, why: Cut) {
        let panic = context::take_panic();
        self.threads.waiters.retain(|(waiter, _)| *waiter != process);
        if self.is_killed() {
            return;
        }
        self.violate(match (why, panic) {
            (Cut::Aborts, Some((message, place))) => Violation::Panic {
                process: self.labels.process(&self.world, process),
                message: format!("a destructor panics while its task unwinds, which aborts the program: {message}"),
                place: Some(place),
            },
            _ => Violation::Stuck { process: self.labels.process_at(&self.world, process) },
        });
    }
}
