//! Chooses the implementation behind each handle: the model's inside a controlled execution, and tokio's outside.
//!
//! The choice is made when a handle is created, and never changes. A controlled handle remembers its execution. Using the handle
//! in another execution is a mistake of the program, and panics with an explanation.
//!
//! Without the feature `controlled`, `plain/backend.rs` replaces this file and everything runs on tokio.

pub(crate) use delay_core::live::{
    context::is_controlled,
    handle::{misplaced, within, within_if},
    monitors::LISTENERS,
    point::allow_long_poll,
};
use delay_core::{
    ids::Object,
    live::{
        context::{self, Context},
        point, prints,
    },
    world::op::{Op, OwnOp},
};
use delay_formats::{event::Action, site::Site, verdict::Violation};
use std::hash::Hasher;

/// Which side a fresh handle belongs to.
#[derive(Debug, Clone)]
pub(crate) enum Side<C, T> {
    /// Made inside a controlled execution.
    Controlled(C),
    /// Made outside.
    Tokio(T),
}

impl<C, T> Side<C, T> {
    /// Compares two handles with the function for their side. Handles of different sides are never the same.
    pub(crate) fn is_same(&self, other: &Self, controlled: fn(&C, &C) -> bool, tokio: fn(&T, &T) -> bool) -> bool {
        match (self, other) {
            (Self::Controlled(one), Self::Controlled(two)) => controlled(one, two),
            (Self::Tokio(one), Self::Tokio(two)) => tokio(one, two),
            (Self::Controlled(_), Self::Tokio(_)) | (Self::Tokio(_), Self::Controlled(_)) => false,
        }
    }
}

/// Makes a handle for where we are.
#[inline]
#[track_caller]
pub(crate) fn choose<C, T>(controlled: impl FnOnce(&mut Context) -> C, tokio: impl FnOnce() -> T) -> Side<C, T> {
    let site = Site::caller();
    let made = context::with(|context| {
        context.labels.creation = Some(site);
        controlled(context)
    });
    match made {
        Some(handle) => Side::Controlled(handle),
        None => Side::Tokio(tokio()),
    }
}

/// Waits for a future of a controlled handle in the middle of a poll, as tokio's `blocking_*` calls do.
///
/// # Panics
/// In an async task, as they do.
#[track_caller]
pub(crate) fn block_on<F: Future>(future: F) -> F::Output {
    let may_block =
        context::with(|context| context.polling.is_in_place || context.world.task(context.world.actor()).is_thread());
    assert!(
        may_block != Some(false),
        "Cannot block the current thread from within a runtime: await it, or call it in `spawn_blocking` or `block_in_place`"
    );
    point::block_on(future, Site::caller())
}

/// Whether the caller is a destructor on a node that crashes. A killed process tells nobody anything.
#[inline]
pub(crate) fn is_killed() -> bool {
    context::with(|context| context.is_killed()) == Some(true)
}

/// Shows in reports what the caller found in an object or did to it. The name of the object is added to the action.
#[inline]
#[track_caller]
pub(crate) fn note(object: Object, action: impl FnOnce() -> Action) {
    let site = Site::caller();
    if context::with(|context| context.labels.is_narrated()) == Some(true) {
        // Outside the borrow: showing a value is the user's code.
        let action = action();
        context::with(|context| {
            context.note(site, |context| action.on(context.labels.object(&context.world, object)));
        });
    }
}

/// A random number of the running task; none outside a controlled execution.
pub(crate) fn draw() -> Option<u64> {
    context::with(|context| context.apply(Op::Own(OwnOp::Draw(context.seed))).number())
}

/// A task's future depends only on what `state` writes. Whether nothing else of it is pending.
#[inline]
#[track_caller]
pub(crate) fn checkpoint(state: impl FnOnce(&mut dyn Hasher)) -> bool {
    if !is_controlled() {
        return true;
    }
    let mut state = Some(state);
    let print = prints::of_checkpoint(Site::caller(), &mut |hasher| {
        if let Some(state) = state.take() {
            state(hasher);
        }
    });
    let is_taken = context::with(|context| {
        context.restart_hashers();
        context.apply(Op::Own(OwnOp::Checkpoint(print))).is_true()
    });
    is_taken != Some(false)
}

/// A task met a message that its state has no handler for: a violation, if under test. What to say of it.
pub(crate) fn unhandled(state: &str, message: &str) -> String {
    let process = context::with(|context| context.labels.process(&context.world, context.world.actor()));
    let process = process.unwrap_or_else(|| "a task".to_owned());
    let violation = Violation::Unhandled { process, state: state.to_owned(), message: message.to_owned() };
    let text = violation.to_string();
    context::with(|context| context.violate(violation));
    text
}
