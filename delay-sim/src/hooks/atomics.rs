//! Every atomic operation of the program is a step.
//!
//! Every lock and channel is made of atomics, so this covers std, tokio and any other crate alike.

use super::tsan::Verb;
use crate::{
    history::races::{Touch, Use},
    machine::frames,
    turns::{self, Sim},
    wire::{Code, Kind},
};

/// Performs an operation on the word at `address` as one step. `peek` reads the word.
#[inline]
pub(super) fn on_atomic<T: Into<u128>>(
    address: usize,
    verb: Verb,
    peek: impl Fn() -> T,
    mut perform: impl FnMut() -> bool,
) {
    if turns::takes_quiet_step() {
        perform();
    } else {
        take_step(address, verb, peek, perform);
    }
}

#[inline(never)]
fn take_step<T: Into<u128>>(address: usize, verb: Verb, peek: impl Fn() -> T, mut perform: impl FnMut() -> bool) {
    let peek = || peek().into();
    let Some(mut sim) = Sim::enter() else {
        perform();
        return;
    };
    // An operation that is about to change nothing counts as a read, so that a loop which tries a lock is seen to spin.
    let usage = |is_refcount| match verb {
        Verb::Load => Use::Read,
        Verb::Swap(value) if peek() == value => Use::Read,
        Verb::CompareExchange(expected) if peek() != expected => Use::Read,
        Verb::Update if is_refcount => Use::Count,
        Verb::Subtract if is_refcount && peek() > 1 => Use::Count,
        _ => Use::Write,
    };
    if sim.scheduler.is_light {
        sim.point(if usage(false) == Use::Read { Kind::Read } else { Kind::Write }, None, address);
        perform();
        return;
    }
    let call = frames::walk();
    let is_refcount = call.purpose == Some(Code::Refcount);
    let kind = match usage(is_refcount) {
        // A light execution has to notice the same spins.
        Use::Read if sim.scheduler.is_incident => Kind::Read,
        // With two left, another task may be about to drop the other one.
        _ if is_refcount && !(verb == Verb::Subtract && peek() <= 2) => Kind::Count,
        Use::Read => Kind::Read,
        Use::Write | Use::Count => Kind::Write,
    };
    sim.before(call, kind, address);
    if !call.is_logging {
        // Others may have changed the word meanwhile.
        let usage = usage(is_refcount);
        let read = (usage == Use::Read).then(|| peek() as u64);
        let line = sim.overlapping_line(call.site);
        sim.scheduler.touch_word(Touch { address, usage, read }, line);
        if !sim.outside.links.is_empty()
            && call.site.caller != 0
            && usage != Use::Count
            && let Some(stack) = frames::stack_hash()
        {
            sim.devices.servers.senders.trace_sender(sim.scheduler, call.site, stack, address, usage);
        }
    }
    perform();
    if sim.scheduler.me().pauses_after {
        sim.scheduler.pause();
        sim.switch();
    }
}
