//! Happens-before between threads, by vector clocks that follow the orderings and fences of C++20.
//!
//! Clocks belong to threads and not to tasks, because a task uses the stack and the thread-locals of the worker that polls it.
//! `history/races.rs` has clocks too, but those may forget an order. Here a forgotten order would be a false alarm.

use crate::history::table::Table;
use std::sync::atomic::Ordering::{self, AcqRel, Acquire, Release, SeqCst};

pub(super) fn acquires(ordering: Ordering) -> bool {
    matches!(ordering, Acquire | AcqRel | SeqCst)
}

pub(super) fn releases(ordering: Ordering) -> bool {
    matches!(ordering, Release | AcqRel | SeqCst)
}

/// A stretch of one thread's work. A thread begins a new epoch after each release.
#[derive(Clone, Copy, Default, PartialEq, Eq, Debug)]
pub(super) struct Moment {
    pub(super) thread: u32,
    /// From 1.
    pub(super) epoch: u32,
}

/// Everything that happens before some point of the execution.
#[derive(Clone, Default)]
pub(super) struct Clock {
    /// The latest epoch of each thread, by the thread's index.
    epochs: Vec<u32>,
    /// The position of the latest `SeqCst` fence in the total order of `SeqCst` operations, or 0.
    pub(super) last_fence: u32,
}

impl Clock {
    #[inline]
    pub(super) fn covers(&self, moment: Moment) -> bool {
        self.epochs.get(moment.thread as usize).is_some_and(|epoch| *epoch >= moment.epoch)
    }

    pub(super) fn join(&mut self, other: &Self) {
        self.epochs.resize(self.epochs.len().max(other.epochs.len()), 0);
        self.epochs.iter_mut().zip(&other.epochs).for_each(|(mine, theirs)| *mine = (*mine).max(*theirs));
        self.last_fence = self.last_fence.max(other.last_fence);
    }
}

#[derive(Clone, Default)]
struct Thread {
    clock: Clock,
    /// The clocks of the stores that relaxed loads have read. The thread's next acquire fence joins them.
    unacquired: Clock,
    /// The thread's clock at its last release fence. Later relaxed stores carry this clock.
    fenced: Clock,
}

#[derive(Clone, Default)]
pub(super) struct Threads {
    all: Vec<Thread>,
    /// The index of each thread, by a key that the caller has chosen.
    indices: Table<usize, usize>,
    running: usize,
    /// The clocks that calls of libc and hooks have released, by the address of their lock, thread or task.
    released: Table<usize, Clock>,
    /// Everything that happens before any `SeqCst` fence so far.
    before_fences: Clock,
    /// How many `SeqCst` operations and fences there have been. Their total order is the order of execution.
    seq_cst_count: u32,
    /// `membarrier` has been called. A thread that has not run yet then begins with a fence, as the kernel's switch to it is one.
    has_fenced_everywhere: bool,
}

impl Threads {
    /// Makes the thread with this `key` the running one. A new thread is ordered after nothing but a `membarrier`.
    pub(super) fn switch_to(&mut self, key: usize) {
        self.running = *self.indices.entry(key).or_insert(self.all.len());
        if self.running == self.all.len() {
            let mut thread = Thread::default();
            thread.clock.epochs.resize(self.running + 1, 0);
            self.all.push(thread);
            self.begin_epoch();
            if self.has_fenced_everywhere {
                self.fence(SeqCst);
            }
        }
    }

    #[inline]
    pub(super) fn clock(&self) -> &Clock {
        &self.all[self.running].clock
    }

    #[inline]
    pub(super) fn now(&self) -> Moment {
        Moment { thread: self.running as u32, epoch: self.clock().epochs[self.running] }
    }

    pub(super) fn before_fences(&self) -> &Clock {
        &self.before_fences
    }

    /// Returns the position of a new `SeqCst` operation in the total order, from 1.
    pub(super) fn next_seq_cst(&mut self) -> u32 {
        self.seq_cst_count += 1;
        self.seq_cst_count
    }

    fn begin_epoch(&mut self) {
        self.all[self.running].clock.epochs[self.running] += 1;
    }

    /// The running thread reads a store that carries this `clock`.
    pub(super) fn read(&mut self, clock: &Clock, ordering: Ordering) {
        let thread = &mut self.all[self.running];
        if acquires(ordering) { &mut thread.clock } else { &mut thread.unacquired }.join(clock);
    }

    /// Returns the clock that a store of the running thread carries.
    pub(super) fn publish(&mut self, ordering: Ordering) -> Clock {
        if !releases(ordering) {
            return self.all[self.running].fenced.clone();
        }
        let clock = self.clock().clone();
        self.begin_epoch();
        clock
    }

    /// A `SeqCst` fence acquires and releases one global clock, as in Miri. That orders slightly more than the standard does.
    pub(super) fn fence(&mut self, ordering: Ordering) {
        let position = (ordering == SeqCst).then(|| self.next_seq_cst());
        let thread = &mut self.all[self.running];
        if acquires(ordering) {
            thread.clock.join(&thread.unacquired);
        }
        if let Some(position) = position {
            thread.clock.last_fence = position;
            thread.clock.join(&self.before_fences);
            self.before_fences.join(&thread.clock);
        }
        if releases(ordering) {
            self.all[self.running].fenced = self.publish(Release);
        }
    }

    /// Every thread executes a `SeqCst` fence between two fences of the running thread, as `membarrier` promises.
    pub(super) fn fence_everywhere(&mut self) {
        let running = self.running;
        self.has_fenced_everywhere = true;
        for thread in [running].into_iter().chain(0..self.all.len()).chain([running]) {
            self.running = thread;
            self.fence(SeqCst);
        }
    }

    pub(super) fn release(&mut self, key: usize) {
        self.released.entry(key).or_default().join(&self.all[self.running].clock);
        self.begin_epoch();
    }

    pub(super) fn acquire(&mut self, key: usize) {
        if let Some(clock) = self.released.get(&key) {
            self.all[self.running].clock.join(clock);
        }
    }

    /// Returns a clock that covers all that any thread has done so far.
    pub(super) fn publish_all(&mut self) -> Clock {
        let mut everything = Clock::default();
        for (index, thread) in self.all.iter_mut().enumerate() {
            everything.join(&thread.clock);
            thread.clock.epochs[index] += 1;
        }
        everything
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thread_that_first_runs_after_a_membarrier_has_had_a_fence() {
        for has_barrier in [false, true] {
            let mut threads = Threads::default();
            threads.switch_to(0);
            let before = threads.now();
            if has_barrier {
                threads.fence_everywhere();
            }
            threads.switch_to(1);
            assert_eq!(threads.clock().covers(before), has_barrier);
        }
    }
}
