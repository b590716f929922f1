//! Every atomic operation of the program is a step.
//!
//! Every lock and channel is made of atomics, so this covers std, tokio and any other crate alike.

use super::tsan::Verb;
use crate::{
    history::races::{Touch, Use},
    machine::frames::{self, Call},
    memory::{Atomic, Operation},
    turns::{
        self, Sim,
        memory::{enter_model, settle},
        shared,
    },
    wire::{Code, Fact, Kind},
};
use std::{hint, sync::atomic::Ordering};

/// Reads LLVM's number for an ordering.
fn ordering(number: i32) -> Ordering {
    match number {
        0 => Ordering::Relaxed,
        1 | 2 => Ordering::Acquire,
        3 => Ordering::Release,
        4 => Ordering::AcqRel,
        _ => Ordering::SeqCst,
    }
}

pub(super) fn on_fence(number: i32) {
    if let Some(sim) = enter_model() {
        sim.memory.fence(ordering(number));
    }
}

pub(super) fn on_compiler_fence(number: i32) {
    if let Some(sim) = enter_model() {
        sim.memory.compiler_fence(ordering(number));
    }
}

/// An atomic operation that the program is about to do.
struct Request<'a> {
    address: usize,
    bytes: usize,
    verb: Verb,
    /// LLVM's numbers for the orderings on success and on failure.
    orderings: [i32; 2],
    /// Reads the word.
    peek: &'a dyn Fn() -> u128,
    /// Does the operation. Returns false for a compare-and-swap that fails.
    perform: &'a mut dyn FnMut() -> bool,
}

/// Performs an operation on the word at `address` as one step. Returns an older value instead, if the schedule makes it a stale read.
#[inline]
pub(super) fn on_atomic<T: Into<u128> + TryFrom<u128>>(
    address: usize,
    verb: Verb,
    orderings: [i32; 2],
    peek: impl Fn() -> T,
    mut perform: impl FnMut() -> bool,
) -> Option<T> {
    if turns::takes_quiet_step() {
        perform();
        return None;
    }
    let request =
        Request { address, bytes: size_of::<T>(), verb, orderings, peek: &|| peek().into(), perform: &mut perform };
    take_step(request)?.try_into().ok()
}

/// Performs an operation of std's compiled code. It is no step, so that each schedule means the same with and without these hooks.
pub(super) fn on_atomic_in_std<T: Into<u128>>(
    address: usize,
    verb: Verb,
    orderings: [i32; 2],
    peek: impl Fn() -> T,
    mut perform: impl FnMut() -> bool,
) -> Option<T> {
    let Some(mut sim) = enter_model() else {
        perform();
        return None;
    };
    sim.memory.note_hook_in_std();
    Request { address, bytes: size_of::<T>(), verb, orderings, peek: &|| peek().into(), perform: &mut perform }
        .complete(&mut sim, None);
    None
}

impl Request<'_> {
    /// Performs the operation, and tells the checks of memory. Returns the older value if the schedule makes it a stale read. That needs
    /// a `call`, which is given only if the program uses the atomic itself, and not through a lock or a channel.
    #[inline]
    fn complete(self, sim: &mut Sim, call: Option<Call>) -> Option<u128> {
        let Self { address, bytes, verb, orderings, peek, perform } = self;
        let atomic = Atomic { address, bytes, newest: peek() };
        let checked = sim.memory.check_atomic(sim.scheduler, atomic);
        settle(sim, checked);
        if !sim.memory.has_model() {
            perform();
            return None;
        }
        let [success, failure] = orderings.map(ordering);
        let load = match verb {
            Verb::Load => Some((success, None)),
            Verb::CompareExchange(expected) => Some((failure, Some(expected))),
            _ => None,
        };
        let stale =
            call.zip(load).and_then(|(call, load)| sim.memory.choose_stale(sim.scheduler, call.site, atomic, load));
        let done = match stale {
            Some((age, _)) => (Operation::Load { age }, failure),
            None if !perform() || verb == Verb::Load => (Operation::Load { age: 0 }, failure),
            None if verb == Verb::Store => (Operation::Store(peek()), success),
            None => (Operation::Update(peek()), success),
        };
        let checked = sim.memory.operate(sim.scheduler, atomic, done, call.is_some());
        settle(sim, checked);
        stale.map(|(_, value)| value)
    }
}

#[inline(never)]
fn take_step(request: Request<'_>) -> Option<u128> {
    let Request { address, verb, peek, .. } = request;
    // An invalid pointer has to fault in the program, because a signal within the simulator cannot be reported.
    hint::black_box(peek());
    let Some(mut sim) = Sim::enter() else {
        (request.perform)();
        return None;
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
        (request.perform)();
        return None;
    }
    if matches!(verb, Verb::CompareExchange(_)) {
        sim.memory.before_compare_exchange(sim.scheduler, address..address + request.bytes);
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
    let may_race = !call.is_logging || shared::logging_races(&sim, address);
    sim.before(Call { is_logging: !may_race, ..call }, kind, address);
    if sim.devices.footprint.is_recorded {
        shared::note_atomic(&mut sim, call, (address, peek() as u8), usage(is_refcount));
    }
    if may_race {
        // Others may have changed the word meanwhile.
        let usage = usage(is_refcount);
        let read = (usage == Use::Read).then(|| peek() as u64);
        let line = if call.is_logging { 0 } else { sim.overlapping_line(call.site) };
        sim.scheduler.touch_word(Touch { address, usage, read }, line);
        if !sim.outside.servers.links.is_empty()
            && call.site.caller != 0
            && !call.is_logging
            && usage != Use::Count
            && let Some(stack) = frames::stack_hash()
        {
            sim.devices.servers.senders.trace_sender(sim.scheduler, call.site, stack, address, usage);
        }
    }
    let bare_call = Some(call).filter(|call| call.is_on_bare_atomic());
    let log = &mut sim.scheduler.history.log;
    // The workspace's own unsafe code may also go on using memory after it has released a lock.
    if (bare_call.is_some() || call.site.is_direct() && kind == Kind::Write) && call.may_be_unsafe() {
        log.mark_guard();
    }
    let is_weak = bare_call.is_some() && ordering(request.orderings[0]) != Ordering::SeqCst;
    if is_weak && call.site.is_direct() && log.last_step.is_some() {
        sim.scheduler.facts.learn(Fact::HasWeakAtomics);
    }
    let stale = request.complete(&mut sim, bare_call);
    if sim.scheduler.me().pauses_after {
        sim.scheduler.pause();
        sim.switch();
    }
    stale
}
