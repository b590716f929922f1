//! Mirrors [`std::thread`]. In a test, a thread is a task whose whole closure runs within one poll, and each task counts as a thread of
//! its own.

mod loan;
pub(crate) mod scoped;
mod spawn;

use super::{
    Side, block,
    gate::{Gate, Until, Usage, is_controlled, within},
    spin,
};
pub use crate::std::thread::loan::Scope;
use delay_core::{ids::Process, live::context::Context};
use delay_formats::{event::Verb, hash::Fingerprint, site::Site};
pub use scoped::{ScopedJoinHandle, scope};
pub use spawn::{Builder, JoinHandle, spawn};
pub use std::thread::{Result, available_parallelism, panicking};
use std::{sync::Arc, thread as theirs, time::Duration};

/// Mirrors [`std::thread::Thread`].
#[derive(Clone, Debug)]
pub struct Thread(Side<Arc<Controlled>, theirs::Thread>);

#[derive(Debug)]
struct Controlled {
    id: Fingerprint,
    name: Option<String>,
    token: Gate,
}

/// Mirrors [`std::thread::ThreadId`].
#[derive(Clone, Copy, PartialEq, Eq, Debug, Hash)]
pub struct ThreadId(Side<Fingerprint, theirs::ThreadId>);

impl Thread {
    fn of(context: &mut Context, process: Process, name: Option<String>) -> Self {
        let id = context.world.ledger.names.process_print(process);
        let new = || Self(Side::Controlled(Arc::new(Controlled { id, name, token: Gate::new() })));
        let handle = context.threads.handles.entry(process).or_insert_with(|| Box::new(new()));
        handle.downcast_ref::<Self>().unwrap_or_else(|| crate::bug!("only threads are kept there")).clone()
    }

    /// What tells it from other threads.
    pub fn id(&self) -> ThreadId {
        ThreadId(match &self.0 {
            Side::Controlled(thread) => Side::Controlled(thread.id),
            Side::Std(thread) => Side::Std(thread.id()),
        })
    }

    /// The name that its builder gave it.
    pub fn name(&self) -> Option<&str> {
        match &self.0 {
            Side::Controlled(thread) => thread.name.as_deref(),
            Side::Std(thread) => thread.name(),
        }
    }

    /// Ends its present [`park`], or else its next.
    #[track_caller]
    pub fn unpark(&self) {
        match &self.0 {
            Side::Controlled(thread) => {
                if let Some(visit) = thread.token.visit("park token", Usage::Write) {
                    visit.set_word(|_| 1);
                    visit.record(Verb::Unparks);
                }
            }
            Side::Std(thread) => thread.unpark(),
        }
    }
}

/// The thread that calls this.
pub fn current() -> Thread {
    if is_controlled() {
        within(|context| Thread::of(context, context.world.actor(), None))
    } else {
        Thread(Side::Std(theirs::current()))
    }
}

/// Blocks until [`Thread::unpark`]. Under test it does not return without a reason.
#[track_caller]
pub fn park() {
    park_at_most(None);
}

/// The same, at most so long.
#[track_caller]
pub fn park_timeout(timeout: Duration) {
    park_at_most(Some(timeout));
}

#[track_caller]
fn park_at_most(timeout: Option<Duration>) {
    let Side::Controlled(thread) = current().0 else { return timeout.map_or_else(theirs::park, theirs::park_timeout) };
    if let Some(visit) = thread.token.visit("park token", Usage::Write) {
        visit.record(if visit.wait(Until::Set(1), timeout) { Verb::IsUnparked } else { Verb::TimesOutOn });
        visit.set_word(|_| 0);
    }
}

/// Blocks for some time. Under test that is virtual time.
#[track_caller]
#[expect(clippy::disallowed_methods, reason = "for use outside a controlled execution")]
pub fn sleep(duration: Duration) {
    let site = Site::caller();
    if !is_controlled() {
        theirs::sleep(duration);
    } else if block::is_possible() {
        while block::on(&[block::timer(duration)], site).is_none() {}
        within(|context| {
            // A loop that sleeps lets time pass, so it is no spin loop.
            context.polling.ops += 1;
            context.record(site, |_| Verb::HasSlept);
        });
    }
}

/// Under test the same as [`spin_loop`](super::hint::spin_loop): others can move between any two ops anyway.
#[track_caller]
pub fn yield_now() {
    if is_controlled() {
        spin::round(Site::caller());
    } else {
        theirs::yield_now();
    }
}
