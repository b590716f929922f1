//! Every atomic operation of the program is a step.
//!
//! Every lock and channel is made of atomics, so this covers std, tokio and any other crate alike.

use super::{
    frames::{self, Call},
    shared::tsan::Verb,
    turns::Sim,
};
use crate::{
    model::races::{Touch, Use},
    wire::{Code, Kind, SOCKETS, Site},
};

impl Sim {
    /// The step before an operation, unless its call has none.
    pub(super) fn before(&mut self, call: Call, kind: Kind, address: usize) {
        if call.purpose != Some(Code::Parking) {
            let is_seen = call.site.caller != 0 && !(call.is_logging && self.model.passes_over(kind));
            self.point(kind, is_seen.then_some(call.site), address);
        }
    }

    /// The running process uses the word at `address` in a call of libc.
    pub(super) fn touch(&mut self, address: usize, usage: Use) {
        let site = if self.model.finds_overlaps() { frames::site() } else { Site::default() };
        // One word stands for all sockets, so it says nothing about those that libraries keep to themselves.
        let line = if address == SOCKETS && !site.is_direct() { 0 } else { self.overlapping_line(site) };
        self.model.touch_word(Touch { address, usage, read: None }, line);
    }

    /// The workspace's line at `site`, if the present operation can make that line overlap with another; or else 0.
    fn overlapping_line(&self, site: Site) -> u32 {
        if site.own != 0 && self.model.finds_overlaps() && !frames::is_housekeeping() { site.own } else { 0 }
    }

    /// The step of a call that changes the lock or condition at `address`.
    pub(super) fn access(&mut self, address: usize) {
        self.before(frames::walk(), Kind::Write, address);
        self.touch(address, Use::Write);
    }
}

/// Performs an operation on the word at `address` as one step. `peek` reads the word.
pub(super) fn on_atomic<T: Into<u128>>(
    address: usize,
    verb: Verb,
    peek: impl Fn() -> T,
    mut perform: impl FnMut() -> bool,
) {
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
    let call = frames::walk();
    let is_refcount = call.purpose == Some(Code::Refcount);
    let kind = match usage(is_refcount) {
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
        sim.model.touch_word(Touch { address, usage, read }, line);
        if !sim.outside.links.is_empty()
            && call.site.caller != 0
            && usage != Use::Count
            && let Some(stack) = frames::stack_hash()
        {
            sim.model.trace_sender(call.site, stack, address, usage);
        }
    }
    perform();
    if sim.model.me().pauses_after {
        sim.model.pause();
        sim.switch();
    }
}
