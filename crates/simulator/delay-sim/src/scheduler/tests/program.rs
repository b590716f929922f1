//! Runs scripted threads on a scheduler, as `turns/` runs real ones. The tests of the higher layers use this too.

use crate::{
    history::{
        labels::Functions,
        races::{Touch, Use},
    },
    scheduler::{Scheduler, Wait},
    wire::{Deviation, Kind, Label, Limits, Schedule, Site},
};
use std::collections::BTreeMap;

fn limits() -> Limits {
    Limits { steps: 400_000, is_proving: true, ..Limits::default() }
}

/// The addresses of three words.
pub(crate) const X: usize = 0x100;
pub(crate) const Y: usize = 0x200;
pub(crate) const Z: usize = 0x300;

/// One line of a thread. It takes one step, or one in each round if it is a loop.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Op {
    Load(usize),
    Store(usize),
    /// For so many nanoseconds.
    Sleep(u64),
    /// At a futex, for at most so many nanoseconds.
    Park(usize, u64),
    Unpark(usize),
    /// Until all others wait.
    Settle,
    /// These loop until the word has been stored. They read it, yield, write elsewhere, or sleep for a microsecond.
    SpinUntil(usize),
    YieldUntil(usize),
    WorkUntil(usize),
    TickUntil(usize),
}

#[derive(Default)]
pub(crate) struct Outcome {
    /// The letter of the thread of each finished op, from `a`. It ends in `deadlock` or `cut` if a thread has not finished.
    pub(crate) order: String,
    /// By thread and line: the thread whose store a load has seen.
    pub(crate) loads: BTreeMap<(usize, usize), Option<usize>>,
    memory: BTreeMap<usize, usize>,
}

#[derive(Clone, Copy)]
enum Phase {
    BeforeStep,
    AfterStep,
    AfterOp,
}

/// A line of the user's code.
pub(crate) const fn line(number: u32) -> Site {
    Site { callee: 0, caller: number, own: number }
}

/// `settings` are worded as in a trace. A deviation is a process, the number of one of its steps, and an alternative.
pub(crate) fn schedule(settings: &str, deviations: &[(&str, u32, u32)]) -> Schedule {
    let deviations = deviations.iter().map(|&(process, nth, alternative)| Deviation {
        process: process.to_owned(),
        label: Label::ANY,
        nth,
        alternative,
    });
    Schedule::new(format!("tokio {settings}").parse().unwrap(), 0, deviations.collect())
}

/// A scheduler whose log is open, and on which `main` has its first turn.
pub(crate) fn start(schedule: Schedule) -> Scheduler {
    thread_local! {
        /// Only one thread at a time may use a cache of labels.
        static FUNCTIONS: &'static Functions = Box::leak(Box::new(Functions::new(Vec::new())));
    }
    let mut scheduler = Scheduler::new(schedule, limits(), FUNCTIONS.with(|functions| *functions));
    scheduler.add_thread(Site::default());
    scheduler.history.log.is_open = true;
    switch(&mut scheduler);
    scheduler
}

/// Begins the next turn, if there will ever be one.
pub(crate) fn switch(scheduler: &mut Scheduler) -> Option<usize> {
    loop {
        let next = scheduler.next(|scheduler| scheduler.queue.pop());
        if next.is_some() || !scheduler.idle() {
            return next;
        }
    }
}

/// `main` spawns the `threads`, from `thread 1` on, and leaves them to run.
pub(crate) fn run(scheduler: &mut Scheduler, threads: &[&[Op]]) -> Outcome {
    let (first, mut outcome) = (scheduler.processes.len(), Outcome::default());
    let mut positions = vec![(0, Phase::BeforeStep); threads.len()];
    for _ in threads {
        scheduler.add_thread(Site::default());
    }
    while let Some(process) = switch(scheduler) {
        scheduler.go_on();
        let (thread, mut switches) = (process - first, false);
        let (at, phase) = &mut positions[thread];
        while !switches && let Some(&op) = threads[thread].get(*at) {
            (switches, *phase) = match phase {
                Phase::BeforeStep if scheduler.is_out_of_steps() => {
                    outcome.order += " cut";
                    return outcome;
                }
                Phase::BeforeStep => {
                    let Touch { address, usage, .. } = op.touch();
                    let kind = if usage == Use::Read { Kind::Read } else { Kind::Write };
                    (scheduler.point(kind, Some(line(*at as u32 + 1)), address), Phase::AfterStep)
                }
                Phase::AfterStep => op.perform(scheduler, &mut outcome, (thread, *at)),
                Phase::AfterOp => {
                    outcome.order.push(char::from(b'a' + thread as u8));
                    *at += 1;
                    (scheduler.me().pauses_after.then(|| scheduler.pause()).is_some(), Phase::BeforeStep)
                }
            };
        }
        scheduler.me().has_ended = !switches;
    }
    if scheduler.processes[first..].iter().any(|process| !process.has_ended) {
        outcome.order += " deadlock";
    }
    outcome
}

impl Op {
    fn touch(self) -> Touch {
        let (address, usage) = match self {
            Self::Load(word) | Self::SpinUntil(word) | Self::YieldUntil(word) => (word, Use::Read),
            Self::Store(word) | Self::Park(word, _) | Self::Unpark(word) => (word, Use::Write),
            Self::Sleep(_) | Self::Settle | Self::WorkUntil(_) | Self::TickUntil(_) => (usize::MAX, Use::Write),
        };
        Touch { address, usage, read: None }
    }

    /// Returns whether the turn ends, and how the thread goes on.
    fn perform(self, scheduler: &mut Scheduler, outcome: &mut Outcome, (thread, at): (usize, usize)) -> (bool, Phase) {
        scheduler.touch_word(self.touch(), at as u32 + 1);
        let mut block = |wait, nanoseconds, phase| {
            scheduler.block(wait, Some(scheduler.clock.after(nanoseconds)));
            (true, phase)
        };
        match self {
            Self::Load(word) => _ = outcome.loads.insert((thread, at), outcome.memory.get(&word).copied()),
            Self::Store(word) => _ = outcome.memory.insert(word, thread),
            Self::Sleep(nanoseconds) => return block(Wait::Time, nanoseconds, Phase::AfterOp),
            Self::Park(word, nanoseconds) => return block(Wait::Futex(word), nanoseconds, Phase::AfterOp),
            Self::Settle => return block(Wait::Idle, u64::MAX, Phase::AfterOp),
            Self::Unpark(word) => {
                scheduler.causes_work();
                scheduler.wake(1, |wait| *wait == Wait::Futex(word));
            }
            Self::SpinUntil(word) | Self::YieldUntil(word) | Self::WorkUntil(word) | Self::TickUntil(word)
                if outcome.memory.contains_key(&word) => {}
            Self::SpinUntil(_) | Self::WorkUntil(_) => return (false, Phase::BeforeStep),
            Self::TickUntil(_) => return block(Wait::Time, 1_000, Phase::BeforeStep),
            Self::YieldUntil(_) => {
                scheduler.give_way();
                return (true, Phase::BeforeStep);
            }
        }
        (false, Phase::AfterOp)
    }
}
