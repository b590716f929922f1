//! A use of a watched word as an op on its gate (`world/rules/shared/gate.rs`).
//!
//! The gate's version says what the word, and all that was published through it, is a function of; a task that reads sees that. Its bits
//! say how it is held as a lock, so that a task waits in the World and the lock's own slow path is never taken.

use super::{
    Access, Kind, Word,
    caller::{Caller, Role},
    trial, unwind_if_doomed, within,
};
use crate::{
    ids::Object,
    live::task::{context::Context, point},
    world::{
        cell::Look,
        op::{GateOp, Hint, Op, OwnOp, Turn, Until, Usage},
        rules::shared::GateState,
    },
};
use delay_formats::{
    coverage::Corner,
    event::Verb,
    hash::Fingerprint,
    limits::SPINS_MAX,
    settings::splits::{Class, Origin},
    site::Site,
};
use std::thread;

const BUSY: u32 = 1;
const EXCLUSIVE: u32 = 2;
/// The bits above count the writers that wait for readers. They keep further readers out.
const WRITER: u32 = 4;

/// Reads without news after which a loop counts as waiting.
pub(super) const ROUNDS_MAX: u32 = 4 * SPINS_MAX;

/// What reports call a word that is first used so.
pub(super) fn kind(role: Role) -> &'static str {
    match role {
        Role::Lock | Role::Share | Role::Try | Role::Unlock | Role::Unshare => "std lock",
        Role::Once => "once",
        Role::Clone | Role::Drop | Role::Count => "arc",
        Role::Hidden | Role::Poison | Role::Plain => "atomic",
    }
}

pub(super) fn usage(role: Role, access: &Access<'_>) -> Usage {
    match (role, access.kind) {
        (Role::Lock | Role::Share, _) => Usage::Take,
        (Role::Unlock | Role::Unshare | Role::Clone | Role::Drop, _) => Usage::Give,
        (Role::Once, _) if Some((access.value)()) != trial::passed() => Usage::Write,
        (_, Kind::Load) => Usage::Read,
        (_, Kind::Store | Kind::Exchange | Kind::Update) => Usage::Write,
    }
}

fn state(context: &Context, gate: Object) -> &GateState {
    context.world.state.shared[gate].gate().state(&mut Look::default())
}

fn see(context: &mut Context, seen: Fingerprint) {
    context.apply(Op::Own(OwnOp::See(seen)));
}

fn set(context: &mut Context, gate: Object, bits: impl FnOnce(u32) -> u32, is_written: bool) {
    let GateState { version, word, .. } = *state(context, gate);
    let version = if is_written { version.and(context.world.ledger.actors_mark()) } else { version };
    context.apply(GateOp::Set(bits(word), version).on(gate));
}

pub(super) fn visit(access: &Access<'_>, caller: Caller, word: Word, perform: &mut dyn FnMut() -> bool) {
    let (Caller { role, is_inside, site, .. }, Some(gate)) = (caller, word.gate) else {
        perform();
        return;
    };
    let is_retry = within(|_, context| std::mem::take(&mut context.polling.retries));
    let may_block = !is_inside && !thread::panicking() && within(|_, context| context.polling.has_points);
    if may_block && !is_retry && repeats(access, gate, site) {
        perform();
        return;
    }
    // A reader looks before it takes its share.
    let goes_on = is_retry || role == Role::Share && access.kind != Kind::Load;
    let class = match usage(role, access) {
        Usage::Give if role == Role::Clone => Class::Clone,
        Usage::Give => Class::Release,
        Usage::Write => Class::Send,
        Usage::Read | Usage::Try | Usage::Take => Class::Look,
    };
    let _op = (!is_inside && !goes_on).then(|| {
        within(|_, context| {
            if word.outlives_crash(context, caller, access) {
                point::outlives_crash(context, class);
            }
        });
        point::foreign(class)
    });
    if matches!(role, Role::Lock | Role::Share) && !goes_on {
        within(|memory, context| {
            context.apply(GateOp::Visit(Usage::Take).on(gate));
            // A lock whose guard was forgotten is free again once a new one is written in its place.
            let is_held = state(context, gate).word & BUSY != 0 && !memory.leaving.contains(&access.address);
            if is_held && (access.value)() == 0 {
                context.apply(GateOp::Hold(false).on(gate));
                set(context, gate, |bits| bits & !(BUSY | EXCLUSIVE), true);
                memory.held.retain(|(_, address, _)| *address != access.address);
            }
        });
        if may_block {
            wait_for_lock(gate, role, site);
        }
    }
    if !goes_on {
        unwind_if_doomed(caller);
    }
    let (before, usage) = ((access.value)(), usage(role, access));
    if !perform() && caller.is_retried {
        // The retry loop read the word before other tasks ran.
        return within(|_, context| context.polling.retries = true);
    }
    report(access, caller, gate, (before, usage), may_block);
}

/// An operation was performed on a word that had this value.
fn report(access: &Access<'_>, caller: Caller, gate: Object, (before, usage): (u64, Usage), may_block: bool) {
    let (Caller { role, site, .. }, after) = (caller, (access.value)());
    let held = |value| value & !caller.parked.unwrap_or(0);
    let is_changed = after != before || access.kind == Kind::Store || role == Role::Once && usage == Usage::Write;
    within(|memory, context| {
        let actor = context.world.actor();
        memory.last = Some((actor, access.address, site));
        let Some(word) = memory.words.get_mut(&access.address) else { return };
        if role == Role::Lock && held(before) == 0 && is_changed {
            word.locked = held(after);
        }
        // What the name of a function promises, its word has to show.
        let is_odd = match role {
            Role::Lock | Role::Share | Role::Try => is_changed && held(after) == 0,
            Role::Unlock | Role::Unshare => held(after) > held(before) && !caller.is_inside,
            _ => false,
        };
        if is_odd {
            context.meets(Corner::Unfamiliar);
        }
        let is_exclusive = held(after) != 0 && held(after) == word.locked;
        if role == Role::Try && state(context, gate).word >= WRITER {
            // A writer that waits would keep it out.
            memory.corners |= Corner::Coarse.bit();
        }
        let bits = |bits| {
            bits & !(BUSY | EXCLUSIVE) | (u32::from(held(after) != 0) * BUSY) | (u32::from(is_exclusive) * EXCLUSIVE)
        };
        let seen = Seen { gate, role, kind: access.kind, usage, before, is_changed };
        let is_written = seen.report(context);
        let is_lock = caller.parked.is_some() || word.locked != 0;
        set(context, gate, |old| if is_lock { bits(old) } else { old }, is_written);
        if let Some(verb) = seen.verb() {
            // Larger values may be addresses, which differ from run to run.
            if context.labels.is_narrated() && role == Role::Plain && caller.is_users && after < 1 << 32 {
                let verb = if is_changed { Verb::WritesValue } else { Verb::ReadsValue };
                context.record_on(site, gate, verb.with(after.to_string()));
            } else {
                context.record_on(site, gate, verb);
            }
        }
        match role {
            Role::Lock | Role::Share | Role::Try if is_changed => {
                context.apply(GateOp::Hold(true).on(gate));
                memory.held.extend(is_exclusive.then_some((actor, access.address, site)));
            }
            Role::Unlock | Role::Unshare if is_changed => {
                context.apply(GateOp::Hold(false).on(gate));
                memory.held.retain(|(_, address, _)| *address != access.address);
            }
            _ => {}
        }
        if may_block {
            note_round(context, access, gate, site, is_changed || matches!(role, Role::Lock | Role::Share));
        }
    });
}

/// An operation that was performed.
struct Seen {
    gate: Object,
    role: Role,
    kind: Kind,
    usage: Usage,
    before: u64,
    is_changed: bool,
}

impl Seen {
    /// Tells the gate how it was used, and the task what it has learnt. Returns whether the version changes.
    fn report(&self, context: &mut Context) -> bool {
        let Self { gate, role, kind, before, is_changed, .. } = *self;
        let usage = match self.usage {
            Usage::Give if role == Role::Drop && before == 1 => Usage::Write,
            Usage::Write if !is_changed => Usage::Try,
            usage => usage,
        };
        if usage != Usage::Take {
            context.apply(GateOp::Visit(usage).on(gate));
        }
        let found = state(context, gate);
        match role {
            Role::Unlock | Role::Unshare | Role::Clone | Role::Drop => {}
            Role::Lock | Role::Share => see(context, found.version),
            Role::Count => see(context, Fingerprint::default().with(before)),
            _ if kind == Kind::Store => {}
            _ => see(context, found.contents()),
        }
        is_changed && matches!(role, Role::Unlock | Role::Plain | Role::Once)
    }

    fn verb(&self) -> Option<Verb> {
        Some(match (self.role, self.kind, self.is_changed) {
            (Role::Lock | Role::Try, _, true) => Verb::Locks,
            (Role::Share, _, true) => Verb::LocksForReading,
            (Role::Try, Kind::Exchange | Kind::Update, false) => Verb::CannotLock,
            (Role::Unlock | Role::Unshare, _, true) => Verb::Unlocks,
            (Role::Drop, ..) if self.before == 1 => Verb::DropsLastShare,
            (Role::Drop, ..) => Verb::DropsShare,
            (Role::Clone, ..) => Verb::Clones,
            (Role::Plain | Role::Once | Role::Count, _, true) => Verb::Writes,
            (Role::Plain | Role::Once | Role::Count, _, false) => Verb::Reads,
            _ => return None,
        })
    }
}

fn wait_for_lock(gate: Object, role: Role, site: Site) {
    let until = Until::Clear(if role == Role::Lock { BUSY } else { !BUSY });
    let Some(waits_for_readers) = within(|_, context| {
        let found = state(context, gate);
        let waits_for_readers = role == Role::Lock && found.word & EXCLUSIVE == 0;
        (!found.lets_through(until) && !context.threads.is_doomed).then(|| {
            context.record_on(site, gate, Verb::Waits);
            set(context, gate, |bits| bits + u32::from(waits_for_readers) * WRITER, false);
            waits_for_readers
        })
    }) else {
        return;
    };
    point::block(&[GateOp::Until(until).on(gate)], site);
    within(|_, context| set(context, gate, |bits| bits - u32::from(waits_for_readers) * WRITER, false));
}

/// What tells one read of a loop from the others.
fn read_of(context: &Context, access: &Access<'_>, gate: Object, site: Site) -> (Object, Site, Fingerprint) {
    (gate, site, state(context, gate).contents().with(access.path))
}

fn note_round(context: &mut Context, access: &Access<'_>, gate: Object, site: Site, is_changed: bool) {
    if is_changed || context.spin().reads.len() >= 64 {
        return context.forget_reads();
    }
    let (at, read) = ((context.polling.began, context.polling.ops), read_of(context, access, gate, site));
    let spin = context.spin();
    spin.at = at;
    if !spin.reads.contains(&read) {
        spin.reads.push(read);
    }
}

/// Whether a loop reads again what it has read, with nothing else between. Then it runs on alone, and blocks if it goes on and on. If it
/// ends before, orders were left out, and the search begins anew with each round an op.
fn repeats(access: &Access<'_>, gate: Object, site: Site) -> bool {
    let (is_alone, ops) = within(|_, context| {
        context.forget_older_reads();
        let read = read_of(context, access, gate, site);
        if !context.spin().reads.contains(&read) {
            context.stop_spinning();
            return (false, turn(context));
        }
        let key = Class::Spin.at(Origin::numbered(access.path));
        context.spin().rounds += 1;
        if context.spin().rounds >= ROUNDS_MAX {
            context.threads.spins.alone = None;
            context.threads.spinning += 1;
            context.record(site, |_| Verb::Spins);
            return (false, context.seat_spinner(true));
        }
        if context.spin().rounds == 1 && !context.hint(Hint::Splits(key)) {
            context.threads.spins.alone = Some(key);
        }
        (context.threads.spins.alone.is_some(), Vec::new())
    });
    if !ops.is_empty() {
        point::block(&ops, site);
    }
    if matches!(ops.first(), Some(Op::Shared(..))) {
        within(|_, context| {
            context.threads.spinning -= 1;
            context.seat_spinner(false);
            context.forget_reads();
        });
    }
    is_alone
}

/// Lets others move now and then, so that a loop of any kind has steps that can be counted.
fn turn(context: &mut Context) -> Vec<Op> {
    if context.is_due_to_yield() { vec![Op::Turn(Turn::Yield)] } else { Vec::new() }
}

/// The locks of the actor that are free although no hook has said so: a condition variable has unlocked them.
pub(super) fn unlocked(is_unlocked: fn(usize) -> bool) -> Vec<(usize, Site)> {
    within(|memory, context| {
        // An op under the lock may have told another task to notify, which has to be tried before the wait.
        let taken = memory.taken.take_if(|(task, ..)| *task == context.world.actor());
        let told = taken
            .filter(|(_, _, ops)| *ops != context.tasks.ops)
            .and_then(|(_, address, _)| memory.words.get(&address));
        if let Some(word) = told {
            context.hint(Hint::Need(word.key));
        }
        let own =
            memory.held.iter().filter(|(task, address, _)| *task == context.world.actor() && is_unlocked(*address));
        let own: Vec<_> = own.map(|(_, address, site)| (*address, *site)).collect();
        memory.leaving.extend(own.iter().map(|(address, _)| address));
        own
    })
}

/// The actor blocks in std, and has unlocked these. Returns the word that it used last, which std may take for it when it goes on.
pub(super) fn leave(unlocked: &[(usize, Site)]) -> Option<usize> {
    within(|memory, context| {
        for (address, site) in unlocked {
            memory.leaving.retain(|other| other != address);
            let Some(gate) = memory.words.get(address).and_then(|word| word.gate) else { continue };
            context.apply(GateOp::Visit(Usage::Give).on(gate));
            context.apply(GateOp::Hold(false).on(gate));
            set(context, gate, |bits| bits & !(BUSY | EXCLUSIVE), true);
            context.record_on(*site, gate, Verb::Unlocks);
            memory.held.retain(|(_, other, _)| other != address);
        }
        memory
            .last
            .take()
            .filter(|(task, ..)| *task == context.world.actor() && unlocked.is_empty())
            .map(|(_, address, _)| address)
    })
}

/// The actor goes on after it has blocked in std, and std takes the locks in `unlocked` again.
pub(super) fn come_back(unlocked: &[(usize, Site)], last: Option<usize>) {
    let gate_of = |address| within(|memory, _| memory.words.get(&address).and_then(|word| word.gate));
    for (address, site) in unlocked.iter().copied() {
        let Some(gate) = gate_of(address) else { continue };
        within(|_, context| context.apply(GateOp::Visit(Usage::Take).on(gate)));
        wait_for_lock(gate, Role::Lock, site);
        within(|memory, context| {
            see(context, state(context, gate).version);
            context.apply(GateOp::Hold(true).on(gate));
            set(context, gate, |bits| bits | BUSY | EXCLUSIVE, false);
            context.record_on(site, gate, Verb::Locks);
            memory.held.push((context.world.actor(), address, site));
        });
    }
    if let Some(gate) = last.and_then(gate_of) {
        within(|_, context| {
            context.apply(GateOp::Visit(Usage::Write).on(gate));
            see(context, state(context, gate).contents());
            set(context, gate, |bits| bits, true);
        });
    }
}
