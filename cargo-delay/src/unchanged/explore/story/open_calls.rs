//! Tells whether an operation begins a call or goes on with one, and which lock that call is on.
//!
//! No event marks the start of a call. But each call of a lock, channel or atomic begins with the same operation, and the
//! first operation on a lock has the same address in every call.

use super::calls::{Call, Callee};
use delay_sim::wire::{Event, Kind};
use std::{collections::HashMap, rc::Rc};

/// A call that may not have returned yet.
struct Open {
    call: Rc<Call>,
    /// The poll of its task in which its first operation has last occurred.
    poll: u32,
    lock: Option<usize>,
}

#[derive(Default)]
pub(super) struct OpenCalls<'a> {
    /// For each task, the number of its polls and its open calls.
    tasks: HashMap<&'a str, (u32, Vec<Open>)>,
    /// By the return address in the user's code.
    first_operations: HashMap<u32, u64>,
    /// For each word that is changed while a lock is taken, the address of that lock.
    locks: HashMap<usize, usize>,
}

pub(super) struct Position {
    pub(super) goes_on: bool,
    pub(super) lock: Option<usize>,
}

impl<'a> OpenCalls<'a> {
    pub(super) fn begin_poll(&mut self, task: &'a str) {
        self.tasks.entry(task).or_default().0 += 1;
    }

    pub(super) fn locate(&mut self, event: &'a Event, call: &Rc<Call>) -> Position {
        let Some(own) = call.own.first() else { return Position { goes_on: true, lock: None } };
        let (poll, calls) = self.tasks.entry(&event.task).or_default();
        calls.retain(|open| !call.follows(&open.call));
        let is_first = call.callee >= Callee::Resource
            && *self.first_operations.entry(own.address).or_insert(call.operation) == call.operation;
        let earlier = calls.iter().position(|open| open.call.is_same(call)).map(|at| calls.swap_remove(at));
        let earlier = earlier.filter(|open| !is_first || call.is_async && open.poll < *poll);
        let goes_on = earlier.is_some();
        let mut open = earlier.unwrap_or_else(|| Open { call: Rc::clone(call), poll: *poll, lock: None });
        if is_first {
            open.poll = *poll;
        }
        let is_write = event.kind == Kind::Write;
        if call.callee == Callee::Lock && call.is_drop {
            open.lock = open.lock.or(self.locks.get(&event.address).copied().filter(|_| is_write));
        } else if call.callee == Callee::Lock && (is_first || is_write) {
            open.lock = if is_first { Some(event.address) } else { open.lock };
            self.locks.extend(open.lock.map(|lock| (event.address, lock)));
        }
        let lock = open.lock;
        calls.push(open);
        Position { goes_on, lock }
    }
}
