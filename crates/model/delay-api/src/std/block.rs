//! Waiting in the middle of a poll: the caller's side of `World::block`.

use super::gate::within;
use delay_core::{
    live::{
        context,
        native::stack::{self, Pause},
        point,
    },
    world::op::{ClockOp, Hint, Op},
};
use delay_formats::{site::Site, verdict::Violation};
use std::{thread, time::Duration};

/// Whether this is a poll with no op under way: only there can a process block.
pub(super) fn is_possible() -> bool {
    within(|context| context.polling.has_points)
}

/// The program uses threads, or what they share.
pub(super) fn meet_threads() {
    within(|context| context.hint(Hint::Threads));
}

/// Blocks until one of the ops is granted, and returns it. None if the caller has to look for itself.
pub(super) fn on(ops: &[Op], site: Site) -> Option<Op> {
    meet_threads();
    if thread::panicking() {
        retry();
        return ops.iter().copied().find(|op| !matches!(op, Op::Shared(..)));
    }
    point::block(ops, site)
}

/// See `live/run/blocked.rs`.
fn retry() {
    if !stack::is_running() {
        return;
    }
    let actor = within(|context| {
        let (actor, threads) = (context.world.actor(), &mut context.threads);
        if threads.unwinding.is_empty() {
            threads.unwinding.push(actor);
        }
        threads.retried.push(actor);
        actor
    });
    context::pause(Pause::Interrupted);
    within(|context| context.threads.retried.retain(|other| *other != actor));
}

/// A timer that runs from now.
pub(super) fn timer(span: Duration) -> Op {
    let span = u64::try_from(span.as_nanos()).unwrap_or(u64::MAX);
    within(|context| Op::Clock(ClockOp::Sleep(context.world.actors_now().saturating_add(span))))
}

/// The program does what cannot be explored: that is no bug of its own.
pub(super) fn refuse(message: &str) {
    within(|context| context.violate(Violation::Refused { message: message.to_owned() }));
}
