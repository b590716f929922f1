//! Lets the search see the memory that tasks share through std's locks and atomics, in a test binary that `cargo delay` has built. Read
//! this file first, which handles the hooks, then `word.rs`.
//!
//! A search first assumes that no word of memory is shared, and notes which task uses which word (`world/assume/races.rs`). Once two tasks
//! race for a word, all memory that is allocated at the same place in the code is *watched*. The World then keeps an object for each
//! watched word, a *gate* (`world/rules/shared/gate.rs`), and each use of the word is an op (`word.rs`).
//!
//! Watching is one kind of split (`world/assume/splits.rs`). A trace lists which first uses of words were watched, so it holds no address.
//! If watching makes executions differ, the search restarts without watching and says so.
//!
//! An `Arc` is watched only if the program reads its count or its destructor performs an op. `delay`'s own atomics,
//! those inside tokio's locks, and the bookkeeping of a few crates are left out.
//!
//! Memory that outlives a node is watched once a task that may crash changes it. A crash unwinds that task, or a
//! destructor of the user's, before its next lock or atomic, and poisons nothing. A destructor that runs while its task
//! is already unwinding cannot be stopped, and the result says so.
//!
//! Invariant: this code runs in a hook, and unwinds only where the code that called the hook can be unwound.

mod caller;
mod frames;
mod heap;
pub mod statics;
mod trial;
mod waits;
mod word;

use crate::{
    ids::{Object, Process},
    live::{
        native::{
            hooks::{Access, HANDLER, Handler, Kind},
            platform,
        },
        task::{
            context::{self, Context},
            point,
        },
    },
    world::op::{Blueprint, Hint, Op, Usage},
};
use caller::{Caller, Callers, Role};
use delay_formats::{
    coverage::Corner,
    hash::{Fingerprint, IdSet},
    limits,
    settings::splits::{Class, Key, Origin, Splits},
    site::Site,
};
pub use frames::symbol_bytes;
use heap::{Block, Heap};
use std::{
    cell::RefCell,
    collections::BTreeMap,
    mem::{self, ManuallyDrop},
    thread,
};
pub(super) use waits::ends_outside;
use word::{come_back, leave, unlocked};

thread_local! {
    /// That of the execution whose user code runs. It needs no destructor, so that hooks can ask while the thread ends.
    static CURRENT: RefCell<ManuallyDrop<Option<Box<Memory>>>> = const { RefCell::new(ManuallyDrop::new(None)) };
}

/// Puts it in place before user code runs, or takes it out afterwards.
#[inline]
pub(super) fn exchange(memory: &mut Option<Box<Memory>>) {
    // Unlike `LocalKey::with`, this is inlined. It cannot fail.
    _ = CURRENT.try_with(|current| mem::swap(&mut **current.borrow_mut(), memory));
}

/// Runs `f` on the one in place, unless that is under way.
#[inline]
fn with<R>(f: impl FnOnce(&mut Memory) -> R) -> Option<R> {
    CURRENT.try_with(|current| current.try_borrow_mut().ok()?.as_deref_mut().map(f)).ok()?
}

fn is_free() -> bool {
    context::is_free() && with(|_| ()).is_some()
}

fn is_own(address: usize) -> bool {
    with(|memory| memory.heap.is_own(address)) == Some(true)
}

/// A lock of `delay` has just put the user's value at this address. The rest of that allocation is the lock's.
pub fn guards(address: usize, bytes: usize) {
    with(|Memory { heap, .. }| {
        // A value without a size may stand at the very end.
        if let Some(block) = heap.block_of(address - 1) {
            heap.add(Block { guards: Some((address, address + bytes)), ..block });
        }
    });
}

fn hooks() -> Result<(), Corner> {
    platform::watch_memory().and_then(|()| frames::map().map(drop).ok_or(Corner::Unfamiliar))
}

/// Whether this test binary was built so that memory can be watched.
pub fn is_watched() -> bool {
    hooks().is_ok()
}

/// An atomic that this execution has used.
#[derive(Clone, Copy, Debug)]
struct Word {
    /// The same in every execution, and perhaps for several words.
    name: u64,
    /// The split that watches it.
    key: Key,
    gate: Option<Object>,
    begins_block: bool,
    /// The node that has allocated it.
    host: Option<Process>,
    /// The word's value while one task holds it as a lock; 0 if no task has held it.
    locked: u64,
}

impl Word {
    /// Whether this is a change that stays when the actor's node crashes, and so can come too late for that.
    fn outlives_crash(&self, context: &Context, caller: Caller, access: &Access<'_>) -> bool {
        let state = &context.world.state;
        let may_crash = |root| self.host != Some(root) && state.environment.may_crash(root);
        is_change(caller, access) && state.tasks.node_of(context.world.actor()).is_some_and(may_crash)
    }
}

/// What a search knows of memory.
#[derive(Debug, Default)]
pub(super) struct Memory {
    /// Hooks call.
    is_on: bool,
    /// A bit each of [`Corner`].
    corners: u32,
    callers: Callers,
    /// The uses that the table of races has.
    noted: IdSet<u64>,
    /// What follows is of the present execution.
    heap: Heap,
    words: BTreeMap<usize, Word>,
    /// The gates of the words that tasks block on.
    futexes: BTreeMap<usize, Object>,
    is_any_watched: bool,
    /// The locks that tasks hold alone.
    held: Vec<(Process, usize, Site)>,
    /// Those of them that a condition variable has unlocked, while other tasks move before its wait begins.
    leaving: Vec<usize>,
    /// The last word that was watched, who used it, and where.
    last: Option<(Process, usize, Site)>,
    /// The last lock that was taken unwatched: by whom, where, and the count of ops then.
    taken: Option<(Process, usize, u32)>,
    /// The `Arc`s whose values are being dropped, each with the count of ops before.
    dropping: Vec<(usize, u32)>,
    /// Uses in a row that have changed nothing, and the poll that they are in.
    idle: (u32, u64),
    /// The access under way begins a wait of `parking_lot`.
    begins_wait: bool,
}

impl Memory {
    /// Without `watches` it only follows waits.
    pub(super) fn new(watches: bool) -> Self {
        use waits::{shown, sleeps, wait, wake, yields};
        HANDLER.get_or_init(|| Handler {
            is_free,
            is_own,
            access,
            elsewhere: trial::note,
            allocated,
            wait,
            wake,
            yields,
            sleeps,
            shown,
        });
        match hooks() {
            Ok(()) if watches => Self { is_on: true, ..Self::default() },
            hooks => Self { corners: hooks.err().unwrap_or(Corner::Unsteady).bit(), ..Self::default() },
        }
    }

    /// What could not be watched, a bit each.
    pub(super) fn corners(&self, splits: &Splits) -> u32 {
        self.corners | if splits.has_class(Class::Fresh) && statics::are_counters() { 0 } else { statics::corners() }
    }

    /// Where a task has used a watched word, if nobody has since.
    pub(super) fn last_access(&self, task: Process) -> Option<Site> {
        self.last.filter(|(by, ..)| *by == task).map(|(.., site)| site)
    }

    /// An execution begins.
    pub(super) fn reset(&mut self) {
        self.heap.clear();
        self.words.clear();
        self.futexes.clear();
        self.held.clear();
        self.leaving.clear();
        self.dropping.clear();
        self.taken = None;
        (self.is_any_watched, self.last, self.idle) = (false, None, (0, 0));
    }

    /// Returns the caller and the word, if that is watched.
    fn meet(&mut self, context: &mut Context, access: &Access<'_>) -> Option<(Caller, Word)> {
        if !self.is_on || context.polling.is_showing || context.execution == 0 || context.world.actor().is_environment()
        {
            return None;
        }
        let known = self.words.get(&access.address).copied();
        let is_over = context.world.ledger.assumptions.is_suspended;
        if access.is_on_stack && known.is_none() || is_over && known.is_none_or(|word| word.gate.is_none()) {
            return None;
        }
        let Some(caller) = self.callers.of(access) else {
            self.corners |= Corner::Unfamiliar.bit();
            return None;
        };
        let changes = caller.sets_once || matches!(caller.role, Role::Plain | Role::Lock) && access.kind != Kind::Load;
        if let Some(offset) = access.offset.filter(|_| caller.is_users) {
            if changes {
                statics::note(offset, access, caller, context.world.ledger.is_alone());
            } else if caller.role == Role::Once && !context.world.ledger.is_alone() {
                statics::note_once(offset, access, caller);
            }
            if known.is_none() && caller.role == Role::Plain && context.hint(Hint::Splits(Class::Fresh.key())) {
                statics::counter(offset).map(access.set);
            }
        }
        let is_unsettled =
            caller.role == Role::Poison || caller.role == Role::Once && known.is_some_and(|word| word.gate.is_some());
        if caller.reads_unhooked_state && is_unsettled && !context.world.ledger.is_alone() {
            self.corners |= Corner::Coarse.bit();
        }
        context.tasks.writes = context.tasks.writes.wrapping_add(changes.into());
        self.begins_wait = caller.begins_wait;
        // A static is initialised once for all executions.
        if matches!(caller.role, Role::Hidden | Role::Poison) || caller.role == Role::Once && access.offset.is_some() {
            return None;
        }
        let mut word = known.or_else(|| self.add(context, access, caller))?;
        if caller.role == Role::Drop {
            self.follow_drop(context, access, word);
        }
        // A task that waits for a lock of its own races with nobody.
        let is_taken = || caller.role == Role::Lock && (access.value)() != 0;
        if word.gate.is_none() && (word.outlives_crash(context, caller, access) || is_taken()) {
            context.hint(Hint::Need(word.key));
        }
        if word.gate.is_none() && self.spins(context, access) {
            context.hint(Hint::Demand(word.key));
            word.gate = Some(self.watch(context, caller));
            self.words.insert(access.address, word);
        }
        if word.gate.is_none() {
            self.note(context, word, word::usage(caller.role, access));
            match caller.role {
                Role::Lock => self.taken = Some((context.world.actor(), access.address, context.tasks.ops)),
                Role::Unlock => self.taken = self.taken.filter(|(_, address, _)| *address != access.address),
                _ => {}
            }
        }
        word.gate.map(|_| (caller, word))
    }

    /// A word is used for the first time in this execution.
    fn add(&mut self, context: &mut Context, access: &Access<'_>, caller: Caller) -> Option<Word> {
        let block = self.heap.block_of(access.address);
        let is_count = matches!(caller.role, Role::Clone | Role::Drop | Role::Count);
        let (place, name) = match (access.offset, block) {
            (Some(offset), _) => (offset as u64, Fingerprint::default().with(offset as u64)),
            (None, Some(Block { start, by, place, .. })) => {
                let by = if by.is_environment() { 0 } else { context.world.ledger.names.process_short(by) };
                (place, Fingerprint::default().with(place).with(by).with((access.address - start) as u64))
            }
            (None, None) => {
                if access.kind != Kind::Load && !is_count && !context.world.ledger.is_alone() {
                    self.corners |= Corner::Lasting.bit();
                }
                return None;
            }
        };
        let key = if is_count { Class::Share } else { Class::Memory }.at(Origin::numbered(place));
        let gate = context.hint(Hint::Splits(key)).then(|| self.watch(context, caller));
        let begins_block = block.is_some_and(|block| block.start == access.address);
        let host = block.and_then(|block| context.world.state.tasks.node_of(block.by));
        let word = Word { name: name.short(), key, gate, begins_block, host, locked: 0 };
        self.words.insert(access.address, word);
        Some(word)
    }

    fn watch(&mut self, context: &mut Context, caller: Caller) -> Object {
        self.is_any_watched = true;
        context.labels.creation = Some(caller.site);
        new_gate(context, word::kind(caller.role))
    }

    fn note(&mut self, context: &mut Context, word: Word, usage: Usage) {
        let ledger = &context.world.ledger;
        // Before the first spawn nothing races.
        if context.world.choices() == 0 && ledger.is_alone() {
            return;
        }
        let task = ledger.names.process_short(ledger.actor());
        if self.noted.insert(Fingerprint::default().with(word.name).with(task).with(usage as u64).short()) {
            context.world.ledger.assumptions.note_memory(word.name, task, usage, word.key);
        }
    }

    /// Who drops the last share of an `Arc` matters only if the destructor of its value performs an op or a write. That runs between the last drop of
    /// the first count and a drop of the second.
    fn follow_drop(&mut self, context: &mut Context, access: &Access<'_>, word: Word) {
        if word.begins_block && (access.value)() == 1 {
            self.dropping.push((access.address, context.tasks.ops.wrapping_add(context.tasks.writes)));
        } else if let Some(at) =
            self.dropping.iter().rposition(|(address, _)| address + size_of::<usize>() == access.address)
        {
            let (address, ops) = self.dropping.remove(at);
            if let Some(count) = self
                .words
                .get(&address)
                .copied()
                .filter(|count| count.gate.is_none() && ops != context.tasks.ops.wrapping_add(context.tasks.writes))
            {
                self.note(context, count, Usage::Write);
            }
        }
    }

    /// Whether a loop seems to wait for a word that is not watched. The task that would change it has had no turn to show the race.
    fn spins(&mut self, context: &Context, access: &Access<'_>) -> bool {
        let goes_on = self.idle.1 == context.polling.began && context.polling.has_points;
        self.idle = (if goes_on { self.idle.0.saturating_add(1) } else { 0 }, context.polling.began);
        self.idle.0 >= limits::UNWATCHED_READS_MAX
            && access.kind != Kind::Store
            && !context.world.ledger.is_alone()
            && {
                self.idle.0 = 0;
                true
            }
    }
}

fn new_gate(context: &mut Context, kind: &'static str) -> Object {
    context.hint(Hint::Threads);
    let gate = context.apply(Op::NewShared(Blueprint::Gate)).object();
    context.labels.name_object(gate, kind, None);
    gate
}

fn within<R>(f: impl FnOnce(&mut Memory, &mut Context) -> R) -> R {
    let result = with(|memory| context::with(|context| f(memory, context)));
    result.flatten().unwrap_or_else(|| crate::bug!("a hook runs in an execution"))
}

/// Performs an atomic operation of a task. `perform` returns false for a compare-and-swap that fails.
fn access(access: &Access<'_>, perform: &mut dyn FnMut() -> bool) {
    let is_killed = |context: &Context| context.is_killed() || context.threads.is_doomed;
    if let Some(caller) = within(|memory, context| is_killed(context).then(|| memory.callers.of(access))).flatten() {
        // The task unwinds without a panic of its own, so it must not poison a lock.
        if caller.role == Role::Poison && access.kind == Kind::Store {
            return;
        }
        if caller.role != Role::Share || access.kind == Kind::Load {
            unwind_if_doomed(caller);
        }
        stop_destructor(access, caller);
    }
    if let Some((caller, word)) = within(|memory, context| memory.meet(context, access)) {
        return word::visit(access, caller, word, perform);
    }
    // Until its task is in the queue, a notification is lost.
    let begins_wait = within(|memory, context| {
        let begins_wait = mem::take(&mut memory.begins_wait);
        if begins_wait {
            context.hint(Hint::Need(Class::Send.at(context.origin())));
        }
        begins_wait
    });
    let _op = begins_wait.then(|| point::foreign(Class::Send));
    perform();
}

/// A poll that is not to go on ends here, before it has any further effect.
fn unwind_if_doomed(caller: Caller) {
    if caller.may_unwind
        && !thread::panicking()
        && within(|_, context| context.threads.is_doomed && context.polling.is_poll)
    {
        context::unwind();
    }
}

/// A killed process runs no destructors. One that is about to change memory outside its node ends here, and the fields are still dropped.
fn stop_destructor(access: &Access<'_>, caller: Caller) {
    let stops = within(|memory, context| {
        let node_of = |task| context.world.state.tasks.node_of(task);
        let host = memory.heap.block_of(access.address).map(|block| node_of(block.by)).or(access.offset.map(|_| None));
        let escapes = context.is_killed()
            && caller.is_users
            && is_change(caller, access)
            && host.is_some_and(|host| host != node_of(context.world.actor()));
        // A poll that is cut short needs its memory watched first. A second unwinding would abort.
        if escapes && (thread::panicking() || !caller.may_unwind) {
            memory.corners |= Corner::Survives.bit();
        }
        escapes && caller.may_unwind && !thread::panicking() && !context.polling.is_poll
    });
    if stops {
        context::unwind();
    }
}

fn is_change(caller: Caller, access: &Access<'_>) -> bool {
    matches!(caller.role, Role::Plain | Role::Lock | Role::Try) && access.kind != Kind::Load
}

/// Memory was allocated on this thread, by these calls.
fn allocated(start: usize, bytes: usize, place: &dyn Fn() -> u64) {
    let Some((by, is_ours)) = context::allocator() else { return };
    with(|memory| {
        let end = start + bytes.max(1);
        memory.words.extract_if(start..end, |_, _| true).for_each(drop);
        memory.futexes.extract_if(start..end, |_, _| true).for_each(drop);
        memory.held.retain(|(_, address, _)| !(start..end).contains(address));
        memory.taken = memory.taken.filter(|(_, address, _)| !(start..end).contains(address));
        memory.heap.add(Block { start, end, by, place: place(), is_ours, guards: None });
    });
}

/// A round of a loop that sleeps counts for many: it would take minutes to be seen to wait.
fn hasten_spin() {
    const SLEEPS_MAX: u32 = 8;
    within(|memory, context| {
        memory.idle.0 = memory.idle.0.saturating_add(limits::UNWATCHED_READS_MAX / SLEEPS_MAX);
        let spin = context.spin();
        spin.rounds += if spin.rounds > 0 { word::ROUNDS_MAX / SLEEPS_MAX } else { 0 };
    });
}

/// Whether this execution watches a word.
fn is_any_watched() -> bool {
    within(|memory, _| memory.is_any_watched)
}

/// The gate at which tasks wait for a word.
fn futex(address: usize, is_made: bool) -> Option<Object> {
    within(|memory, context| {
        if is_made && !memory.futexes.contains_key(&address) {
            context.labels.creation = None;
            memory.futexes.insert(address, new_gate(context, "std wait"));
        }
        memory.futexes.get(&address).copied()
    })
}

/// Nobody waits for a word any more. Unless allocations are seen, its address may be another's next time.
fn forget_futex(address: usize) {
    within(|memory, _| memory.is_any_watched || memory.futexes.remove(&address).is_some());
}
