//! Measures an execution without faults, so that random incidents fit the program's traffic and its waits.

use super::calls::{Focus, Occasion};
use crate::{
    scheduler::lateness::LONGEST,
    wire::{Fault, MILLISECOND, Scale},
};
use std::collections::BTreeMap;

#[derive(Default)]
pub(crate) struct Measurement {
    scale: Scale,
    first_call_at: Option<u64>,
    /// The longest wait of each timer, by a hash of the calls that set the timer.
    waits: BTreeMap<u64, u64>,
}

impl Measurement {
    /// Counts a call that is an occasion for these `faults`.
    pub(super) fn add_call(&mut self, occasion: Occasion, faults: &[Fault]) {
        self.first_call_at.get_or_insert(occasion.at);
        self.scale.calls += 1;
        self.scale.notable_calls += u32::from(occasion.focus >= Focus::Notable);
        self.scale.announcements += u32::from(occasion.focus == Focus::Announcements);
        self.scale.faults |= faults.iter().map(|fault| 1 << *fault as u32).sum::<u32>();
    }

    /// The timer at `stack` has so many nanoseconds `left`.
    pub(crate) fn add_wait(&mut self, stack: u64, left: u64) {
        if (1..=LONGEST).contains(&left) {
            let longest = self.waits.entry(stack).or_default();
            *longest = left.div_ceil(MILLISECOND).max(*longest);
        }
    }

    /// The test calls `explore_from_here` after these `steps`, in a state that several incidents can begin from.
    pub(crate) fn can_share_start(&mut self, steps: u32) {
        if !self.scale.skips_set_up {
            self.scale.start_steps = steps;
        }
    }

    pub(super) fn skip_set_up(&mut self) {
        self.scale = Scale { skips_set_up: true, start_steps: self.scale.start_steps, ..Scale::default() };
        self.first_call_at = None;
    }

    /// The result for an execution that ends in the millisecond `now`.
    pub(super) fn scale(&self, now: u64) -> Scale {
        Scale {
            span: now - self.first_call_at.unwrap_or(now),
            shortest_wait: self.waits.values().copied().min().unwrap_or(0),
            longest_wait: self.waits.values().copied().max().unwrap_or(0),
            ..self.scale
        }
    }
}
