//! Yields that tokio forces when a task has used up its cooperative budget.
//!
//! Tests seldom do enough work for that, but a busy task in production can yield at any of tokio's locks, channels, sockets and
//! timers. Futures that share a task or a thread then interleave at an `await` that otherwise never waits.
//!
//! A failure says nothing about the program if the test has not waited for the work that was made to yield. An `await` always waits.
//! But a test may poll a future by hand and expect it to be ready, run another executor within its task, or count on `yield_now`.

use super::guards::FailurePlace;
use crate::{
    history::{Who, table::Table},
    scheduler::Scheduler,
    wire::{Effect, Fact, Site, Switch},
};

/// A task that has not returned to tokio this many steps after its budget ended is taken to spin in another executor.
const STEPS_UNTIL_YIELD_MAX: u32 = 50_000;

/// The present poll of a task, or its last one.
#[derive(Default)]
struct Poll {
    /// The line of the user's code that has last polled a resource.
    line: u32,
    /// The step at which its budget was made to end.
    exhausted_at: Option<u32>,
    /// The address of the waker that tokio has passed to the task, or 0 once its `block_on` has returned.
    waker: usize,
    /// The resource at which its budget ended was polled with another waker.
    is_by_hand: bool,
    calls_yield_now: bool,
    follows_yield_now: bool,
}

#[derive(Default)]
pub(crate) struct Yields {
    polls: Table<Who, Poll>,
}

impl Yields {
    fn present_poll(&mut self, scheduler: &Scheduler) -> Option<&mut Poll> {
        scheduler.has(Switch::Yields).then(|| self.polls.entry(scheduler.who()).or_default())
    }

    pub(super) fn refills_budget(&mut self, scheduler: &Scheduler) {
        if let Some(poll) = self.present_poll(scheduler) {
            *poll = Poll { follows_yield_now: poll.calls_yield_now, ..Poll::default() };
        }
    }

    pub(crate) fn calls_yield_now(&mut self, scheduler: &Scheduler) {
        if let Some(poll) = self.present_poll(scheduler) {
            poll.calls_yield_now = true;
        }
    }

    pub(crate) fn gets_waker(&mut self, scheduler: &Scheduler, waker: usize) {
        if let Some(poll) = self.present_poll(scheduler) {
            poll.waker = waker;
        }
    }

    /// The running task is about to poll a resource with this `waker`. Returns whether the schedule has its budget end here.
    pub(crate) fn chooses_yield(&mut self, scheduler: &mut Scheduler, site: Site, waker: usize) -> bool {
        if site.own == 0 {
            return false;
        }
        scheduler.facts.learn(Fact::UsesBudget);
        let Some(poll) = self.present_poll(scheduler) else { return false };
        // Within one call of a dependency, the first resource stands for all.
        let is_first = std::mem::replace(&mut poll.line, site.own) != site.own || site.caller == site.own;
        let yields = is_first && scheduler.choose(site, &["has used up its cooperative budget, and yields"]) > 0;
        if yields {
            scheduler.facts.learn(Fact::Yields);
            scheduler.history.set_effect(Effect::Yield);
            let poll = self.polls.entry(scheduler.who()).or_default();
            (poll.exhausted_at, poll.is_by_hand) = (Some(scheduler.steps), poll.waker != 0 && poll.waker != waker);
        }
        yields
    }

    fn exhausted_at(&self, scheduler: &Scheduler) -> Option<u32> {
        self.polls.get(&scheduler.who())?.exhausted_at
    }

    /// Whether the budget of the running task was made to end in its present poll, under the waker of another executor.
    pub(crate) fn yields_to_other_executor(&self, scheduler: &Scheduler) -> bool {
        self.polls.get(&scheduler.who()).is_some_and(|poll| poll.is_by_hand && poll.waker != 0)
    }

    pub(crate) fn spins_without_budget(&self, scheduler: &Scheduler) -> bool {
        self.exhausted_at(scheduler).is_some_and(|step| scheduler.steps - step > STEPS_UNTIL_YIELD_MAX)
    }

    /// Whether the running task, which fails at `place`, has not waited for work that was made to yield. A macro such as `poll!`
    /// passes the task's own waker, and then the test's own assertion fails in that poll.
    pub(super) fn ignores_yield(&self, scheduler: &Scheduler, place: FailurePlace) -> bool {
        let polls = &self.polls;
        polls.get(&scheduler.who()).is_some_and(|poll| {
            poll.exhausted_at.is_some() && (poll.is_by_hand || place.is_outermost)
                || poll.follows_yield_now && polls.values().any(|other| other.exhausted_at.is_some())
        })
    }
}
