//! How blocked polls come to an end when their execution does.
//!
//! Unwinding comes last, since a destructor that panics then aborts the test. First the execution goes on in some order, which ends
//! the majority of them. A poll that has to wait while the thread unwinds is not blocked in the World: it is *retried*.
//!
//! Invariant: no poll is unwinding between two steps. A thread has one count of panics, which all its tasks see.

use super::Live;
use crate::{
    ids::Process,
    live::{
        native::stack::Resume,
        task::{
            context::{self, Further},
            panics::abort,
            threads::Threads,
        },
    },
    world::{Choice, Resumption},
};
use delay_formats::verdict::Violation;
use std::mem;

/// Steps that an execution which is given up goes on for, before the next of its blocked polls is unwound.
const RUN_OUT_STEPS: usize = 1 << 10;

impl Live<'_> {
    pub(super) fn paused_processes(&self) -> impl Iterator<Item = Process> {
        self.paused.polls.iter().map(|(process, _)| *process)
    }

    /// The paused polls that can go on at once.
    pub(super) fn unblocked(&self) -> impl Iterator<Item = Process> {
        let retried = &self.outside().threads.retried;
        self.paused_processes()
            .filter(|process| !self.world().task(*process).is_blocked() && !retried.contains(process))
    }

    /// A step is over. If a destructor waits in the middle of a panic, that panic is the end of the execution.
    pub(super) fn end_unwinding(&mut self) {
        let Some(process) = self.outside().threads.retried.first().copied() else { return };
        let process = self.label(process);
        let violation = match context::take_panic() {
            Some((message, place)) => Violation::Panic { process, message, place: Some(place) },
            None => Violation::Refused { message: format!("a destructor of {process} blocks while it unwinds") },
        };
        self.outside_mut().violate(violation);
        let events = self.outside_mut().recorder.take();
        self.run_out();
        self.outside_mut().recorder = events;
    }

    /// The polls of a node were unwound. Its threads end before its tasks are dropped, whose destructors may join them.
    pub(super) fn end_crashed(&mut self, members: &[Process]) {
        for process in members.iter().rev() {
            if self.outside_mut().threads.handles.remove(process).is_some() {
                self.outside_mut().world.ledger.act_as(*process);
                self.drop_task(*process);
            }
        }
        for _ in 0..self.outside().threads.retried.len() {
            self.retry();
        }
        let Threads { unwinding, retried, .. } = &mut self.outside_mut().threads;
        unwinding.retain(|process| retried.contains(process));
    }

    fn retry(&mut self) {
        for process in self.outside().threads.retried.clone() {
            self.resume_out_of_turn(process, None);
        }
    }

    fn resume_out_of_turn(&mut self, process: Process, how: Option<Resume>) {
        let context = self.outside_mut();
        context.threads.retried.retain(|other| *other != process);
        context.world.drain(process);
        let (polled, _) = self.resume(process, Further::Nothing, how);
        if matches!(polled, Err(_) | Ok(super::poll::Polled::Over)) {
            self.drop_task(process);
            if self.world().state.tasks.is_live(process) {
                self.outside_mut().world.finish(process);
            }
        }
        self.outside_mut().world.settle(process);
    }

    /// Ends the polls that are left after a drain.
    pub(super) fn run_out_blocked(&mut self) {
        self.outside_mut().world.ledger.is_draining = true;
        let has_failed = self.violation().is_some();
        while !self.paused.is_empty() {
            self.go_on_anyhow();
            let Threads { unwinding, retried, .. } = &self.outside().threads;
            // Parents first: their destructors may tell their children to end.
            let next = self
                .paused_processes()
                .filter(|process| {
                    !unwinding.contains(process)
                        && !self.paused.is_foreign(*process)
                        && self.unblocked().all(|other| other != *process)
                })
                .min();
            let is_stuck =
                has_failed || self.world().state.is_quiescent() && self.world().state.tasks.is_live(Process::BODY);
            match next {
                Some(process) if !is_stuck || !retried.is_empty() => {
                    let world = &mut self.outside_mut().world;
                    world.drain(process);
                    world.unblock(Resumption::default());
                    self.resume_out_of_turn(process, Some(Resume::Unwind));
                }
                _ if self.paused.is_empty() => {}
                None if !is_stuck
                    && retried.is_empty()
                    && self.paused_processes().any(|process| self.paused.is_foreign(process)) =>
                {
                    self.end_foreign();
                }
                _ if retried.is_empty() => self.leak(),
                _ => {
                    let after = self.violation().map_or_default(|violation| format!(", after: {violation}"));
                    abort(&format!("a destructor waits for ever while its thread unwinds{after}"));
                }
            }
        }
        self.outside_mut().world.ledger.is_draining = false;
    }

    /// Polls that are blocked in std cannot be unwound. The destructors of the other tasks may wake them; else they are cut off.
    fn end_foreign(&mut self) {
        let others: Vec<_> = (0..)
            .map(Process::new)
            .zip(&self.tasks)
            .filter_map(|(process, task)| task.as_ref().map(|_| process))
            .collect();
        for process in &others {
            self.outside_mut().world.drain(*process);
            self.drop_task(*process);
            if self.world().state.tasks.is_live(*process) {
                self.outside_mut().world.finish(*process);
            }
        }
        for process in self.paused_processes().filter(|_| others.is_empty()).collect::<Vec<_>>() {
            self.unwind(process, true);
        }
    }

    /// The destructors of a deadlocked program may never return. Few executions fail, so their memory can be spared.
    fn leak(&mut self) {
        self.paused.polls.clear();
        mem::forget(mem::take(&mut self.outside_mut().tasks.spawned));
        self.tasks.iter_mut().for_each(|task| mem::forget(task.take()));
        self.outside_mut().wakers.of_leaves.clear();
    }

    /// Lets all move in turn, as long as some poll is paused.
    fn go_on_anyhow(&mut self) {
        for turn in 0..RUN_OUT_STEPS {
            self.retry();
            for process in self.unblocked().collect::<Vec<_>>() {
                self.resume_out_of_turn(process, None);
            }
            let actor = self.world().actor();
            self.poll_spawned(actor);
            let world = self.world();
            let all = world.state.tasks.present().iter().copied().chain([Process::CLOCK]);
            let count = world.state.tasks.present().len() + 1;
            let mut in_turn = all.cycle().skip(turn % count).take(count);
            let chooser = world.state.choosing().map(|(process, _)| process);
            match chooser.or_else(|| in_turn.find(|process| world.state.alternatives_of(*process) > 0)) {
                _ if self.paused.is_empty() => return,
                Some(process) => {
                    let Some(next) = self.outside_mut().world.grant(Choice { process, alternative: 0 }) else { return };
                    self.run(next);
                }
                None if self.outside().threads.retried.is_empty() => return,
                None => {}
            }
        }
    }
}
