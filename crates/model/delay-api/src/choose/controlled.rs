//! A choice under test: each outcome is an alternative of its process.

use crate::backend;
use delay_core::{
    live::{context, leaf::Leaf},
    world::op::{Op, Outcomes, Turn},
};
use delay_formats::{event::Action, site::Site};
use std::task::{self, Poll};

#[derive(Debug)]
pub(super) struct Asking {
    outcomes: Outcomes,
    leaf: Leaf,
}

impl Asking {
    pub(super) fn new(count: u32, is_fair: bool, site: Site) -> Self {
        let execution = context::with(|context| context.execution).unwrap_or_else(|| backend::misplaced());
        Self { outcomes: Outcomes::new(count, is_fair), leaf: Leaf::new(execution, site) }
    }

    pub(super) fn poll(&mut self, cx: &task::Context<'_>, action: impl Fn(u32) -> Action) -> Poll<u32> {
        let (outcomes, site) = (self.outcomes, self.leaf.site());
        self.leaf.poll_with(
            cx,
            || Op::Turn(Turn::Choose(outcomes)),
            |context, seen| {
                let outcome = seen.number() as u32;
                context.record(site, |_| action(outcome));
                outcome
            },
        )
    }
}
