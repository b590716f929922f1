//! Checks unsafe code for uses of freed memory, data races and stale reads. `docs/reference/simulator.md` describes these checks.
//! Start with `model.rs`, which says what each access does to the state of the checks.
//!
//! Freed memory is poisoned in every execution that is not an incident. The other two checks need a build with hooks on plain accesses and
//! in std, and a [`Switch`] each. Neither check adds a step, except for the choice at a load that may be stale.
//!
//! Where the hooks cannot see how two threads synchronise, as in the kernel, the checks assume that they do. That can hide a finding.
//! Atomics in C code are the exception: the checks do not notice them at all.

mod clocks;
mod evidence;
mod model;
pub(crate) mod quarantine;
mod shadow;
#[cfg(test)]
mod tests;
mod words;

use crate::{
    scheduler::Scheduler,
    wire::{Addresses, Culprit, Effect, Fact, Kind, Relevance, Site, Switch},
};
use clocks::{Moment, Threads};
use evidence::{Action, Evidence, Locate};
use model::Model;
pub(crate) use model::{Atomic, Operation};
use quarantine::{BLOCK_BYTES_MAX, POISON, Quarantine};
pub(crate) use shadow::Access;
use shadow::Conflict;
use std::{
    ops::Range,
    sync::atomic::Ordering::{self, Acquire, Relaxed, SeqCst},
};

/// The key of the one clock through which all calls on files, sockets and pipes synchronise.
pub(crate) const KERNEL: usize = 0;

/// libtest frees more blocks than this before it starts a test. If fewer reach `free`, the program has an allocator of its own.
const FREES_OF_LIBTEST_MIN: u32 = 10;

const STALE_READ: &str = "reads a stale value";

/// The program has used or freed memory that was already free. The execution has to end.
pub(crate) struct UseAfterFree(pub(crate) Culprit);

/// The previous operation, if it can be the first half of an idiom. See `before_compare_exchange` and `compiler_fence`.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Latest {
    /// A plain read of this address, and whether that read was reported as a data race.
    Read(usize, bool),
    SeqCstUpdate,
    Other,
}

pub(crate) struct Memory {
    /// Set if this execution checks for data races or tries stale reads.
    model: Option<Box<Model>>,
    /// Set if freed memory is poisoned.
    quarantine: Option<Quarantine>,
    evidence: Evidence,
    latest: Latest,
    frees: u32,
    /// How many plain reads and writes the model has seen.
    accesses: u64,
    has_hooks_in_std: bool,
    /// The first data race has happened, and [`Self::take_new_race`] has not returned it yet.
    has_new_race: bool,
    /// Set if the program has an allocator of its own, whose reuse of a block would look like a data race. Only these ranges are then
    /// checked: the statics and the stacks.
    trusted: Option<Vec<Range<usize>>>,
}

impl Memory {
    /// `thread` is the key of the running thread.
    pub(crate) fn new(scheduler: &Scheduler, thread: usize, locate: Locate) -> Self {
        // Random incidents skip the poison for speed. Their replays skip it too, or `malloc` would return other addresses.
        let poisons = !scheduler.is_incident;
        let mut memory = Self {
            model: scheduler.schedule.settings.checks_memory().then(Box::default),
            quarantine: poisons.then(Quarantine::default),
            evidence: Evidence::new(scheduler.limits.watched, locate),
            latest: Latest::Other,
            frees: 0,
            accesses: 0,
            has_hooks_in_std: false,
            has_new_race: false,
            trusted: None,
        };
        memory.switch_to(thread);
        memory
    }

    /// Turns off the checks that cannot be trusted, when libtest starts the test. Returns false if the build lacks their hooks.
    pub(crate) fn begin_test(&mut self, scheduler: &mut Scheduler) -> bool {
        if self.quarantine.is_some() && self.frees < FREES_OF_LIBTEST_MIN {
            scheduler.facts.learn(Fact::HasOtherAllocator);
            (self.trusted, self.quarantine) = (Some(Vec::new()), None);
        }
        if scheduler.facts.has(Fact::RunsAssembly) {
            self.stop_model();
        }
        self.model.is_none() || self.has_hooks_in_std
    }

    /// A program with an allocator of its own starts, so from now on the heap is not checked for data races.
    pub(crate) fn distrust_heap(&mut self, scheduler: &mut Scheduler) {
        scheduler.facts.learn(Fact::HasOtherAllocator);
        self.trusted.get_or_insert_default();
    }

    /// Stops checking for data races and trying stale reads.
    pub(crate) fn stop_model(&mut self) {
        self.model = None;
    }

    /// Says that no allocator hands out the memory in this `range`.
    pub(crate) fn trust(&mut self, range: impl Fn() -> Range<usize>) {
        self.trusted.iter_mut().for_each(|trusted| trusted.push(range()));
    }

    fn is_trusted(&self, address: usize) -> bool {
        self.trusted.as_ref().is_none_or(|trusted| trusted.iter().any(|range| range.contains(&address)))
    }

    /// Returns true once, as soon as the first data race is certain. [`Self::before_compare_exchange`] may still withdraw a racing read.
    #[inline]
    pub(crate) fn take_new_race(&mut self) -> bool {
        self.has_new_race && !matches!(self.latest, Latest::Read(_, true)) && std::mem::take(&mut self.has_new_race)
    }

    /// Whether this execution checks for data races or tries stale reads.
    #[inline]
    pub(crate) fn has_model(&self) -> bool {
        self.model.is_some()
    }

    pub(crate) fn poisons(&self) -> bool {
        self.quarantine.is_some()
    }

    /// Reports the number of plain accesses as `Fact::CheckedAccesses`. Without that fact, `--check-memory` makes the result `OPEN`.
    pub(crate) fn report_count(&self, scheduler: &mut Scheduler) {
        if self.accesses > 0 {
            scheduler.facts.set(Fact::CheckedAccesses, &self.accesses);
        }
    }

    pub(crate) fn note_hook_in_std(&mut self) {
        self.has_hooks_in_std = true;
    }

    #[inline]
    fn with_threads(&mut self, change: impl FnOnce(&mut Threads)) {
        if let Some(model) = &mut self.model {
            change(&mut model.threads);
            self.latest = Latest::Other;
        }
    }

    pub(crate) fn switch_to(&mut self, thread: usize) {
        self.with_threads(|threads| threads.switch_to(thread));
    }

    /// All that the running thread has done so far happens before a later [`Self::acquire`] of `key`.
    pub(crate) fn release(&mut self, key: usize) {
        self.with_threads(|threads| threads.release(key));
    }

    pub(crate) fn acquire(&mut self, key: usize) {
        self.with_threads(|threads| threads.acquire(key));
    }

    pub(crate) fn synchronise(&mut self, key: usize) {
        self.acquire(key);
        self.release(key);
    }

    /// Orders the running thread after all that any thread has done. This stands in for a lock or a join that the simulator has replaced.
    pub(crate) fn acquire_all(&mut self) {
        self.with_threads(|threads| {
            let everything = threads.publish_all();
            threads.read(&everything, Acquire);
        });
    }

    pub(crate) fn fence(&mut self, ordering: Ordering) {
        self.with_threads(|threads| threads.fence(ordering));
        if let Some(model) = &self.model {
            self.evidence.note_fence(model.threads.now().thread, ordering);
        }
    }

    pub(crate) fn fence_everywhere(&mut self) {
        self.with_threads(Threads::fence_everywhere);
    }

    /// The kernel compares a futex with its expected value. The thread never reads an older value of that word afterwards.
    pub(crate) fn kernel_reads(&mut self, futex: Atomic) {
        if let Some(model) = &mut self.model {
            let (word, threads) = model.word(futex);
            word.read(threads, 0, Relaxed);
        }
    }

    /// On x86, crossbeam-epoch and others write a `SeqCst` fence as a `SeqCst` update that is followed by a compiler fence.
    pub(crate) fn compiler_fence(&mut self, ordering: Ordering) {
        if ordering == SeqCst && self.latest == Latest::SeqCstUpdate {
            self.fence(SeqCst);
        }
    }

    /// The running thread reads, writes or frees `range` without atomics.
    #[inline]
    pub(crate) fn access(
        &mut self,
        scheduler: &mut Scheduler,
        range: Range<usize>,
        access: Access,
    ) -> Result<(), UseAfterFree> {
        let action = Action::Plain(access, range.len());
        self.accesses += u64::from(access != Access::Free);
        let now = self.model.as_ref().map_or_else(Moment::default, |model| model.threads.now());
        let conflict = self.model.as_mut().and_then(|model| model.access(range.clone(), access));
        let is_reported = conflict.map_or(Ok(false), |conflict| self.report(scheduler, conflict, action))?;
        self.latest = if access == Access::Read { Latest::Read(range.start, is_reported) } else { Latest::Other };
        if self.evidence.watches(&range, access, now) {
            self.evidence.note_culprit(scheduler, action);
        }
        Ok(())
    }

    /// LLVM turns `fetch_max` into a plain load and a loop of compare-and-swap. So a read just before a compare-and-swap of the same
    /// `range` is not the program's own, and is no data race.
    pub(crate) fn before_compare_exchange(&mut self, scheduler: &mut Scheduler, range: Range<usize>) {
        let (Some(model), Latest::Read(address, is_reported)) = (&mut self.model, self.latest) else { return };
        if address == range.start {
            model.shadow.forget_read(range, model.threads.now());
            if is_reported {
                self.has_new_race = false;
                scheduler.facts.replace(Fact::DataRace, None);
                scheduler.history.log.evidence.retain(|(_, entry, _)| entry.kind == Kind::MissedStore);
            }
        }
    }

    /// Lets the schedule choose an older store for a load at `site`, and returns that store's age and value. For a compare-and-swap,
    /// `expects` is the expected value. That value is not offered, because only a compare-and-swap that fails can be stale.
    pub(crate) fn choose_stale(
        &mut self,
        scheduler: &mut Scheduler,
        site: Site,
        atomic: Atomic,
        (ordering, expects): (Ordering, Option<u128>),
    ) -> Option<(usize, u128)> {
        let applies =
            scheduler.has(Switch::StaleReads) && scheduler.history.log.is_open && self.is_trusted(atomic.address);
        let model = self.model.as_mut().filter(|_| applies)?;
        model.clock_jumps = scheduler.clock.jumps;
        let (word, threads) = model.word(atomic);
        let mut ages = word.stale_ages(threads, ordering);
        ages.retain(|age| Some(word.stores[*age].value) != expects);
        let outcomes = Some(&[STALE_READ; words::STORES_MAX][..ages.len()]).filter(|it| !it.is_empty())?;
        let relevance = if site.is_direct() { Relevance::Baseline } else { Relevance::Dependency };
        let age = ages[scheduler.choose_with_relevance(site, outcomes, Some(relevance)).checked_sub(1)? as usize];
        scheduler.history.set_effect(Effect::StaleRead);
        let missed = &word.stores[age - 1];
        let Moment { thread, epoch } = missed.moment();
        let culprit = Culprit { address: atomic.address, thread, epoch, writes: true };
        if let Some(store) = missed.witness {
            self.evidence.show_missed(scheduler, store);
            if culprit == scheduler.limits.watched && !scheduler.facts.has(Fact::ReadsStale) {
                self.evidence.explain_stale_read(scheduler, threads, (store, thread), ordering);
            }
        }
        scheduler.facts.set_once(Fact::ReadsStale, &culprit);
        Some((age, word.stores[age].value))
    }

    /// The running thread has done an atomic `operation`. `is_bare` says that the program has chosen its `ordering`, and not std or tokio.
    pub(crate) fn operate(
        &mut self,
        scheduler: &mut Scheduler,
        atomic: Atomic,
        (operation, ordering): (Operation, Ordering),
        is_bare: bool,
    ) -> Result<(), UseAfterFree> {
        let Some(model) = &mut self.model else { return Ok(()) };
        model.clock_jumps = scheduler.clock.jumps;
        let (now, action) = (model.threads.now(), Action::Atomic(operation, ordering));
        if let Some(conflict) = model.operate(atomic, operation, ordering) {
            self.report(scheduler, conflict, action)?;
        }
        let is_seq_cst_update = matches!((operation, ordering), (Operation::Update(_), SeqCst));
        self.latest = if is_seq_cst_update { Latest::SeqCstUpdate } else { Latest::Other };
        if self.evidence.watches(&atomic.range(), operation.access(), now) {
            self.evidence.note_culprit(scheduler, action);
        }
        // Witnesses share the limit of the log, whose events they are shown among.
        let is_logged = scheduler.limits.is_narrated && scheduler.history.log.has_room();
        let is_needed = is_bare && (operation.access().writes() || self.evidence.follows_chains());
        if let Some(model) = self.model.as_mut().filter(|_| is_needed && is_logged) {
            let (witness, mut after) = (self.evidence.witness(scheduler, atomic.address, action), atomic);
            if let Operation::Store(value) | Operation::Update(value) = operation {
                after.newest = value;
                model.word(after).0.stores[0].witness = Some(witness);
                self.evidence.note_store(now.thread, witness);
            }
            if self.evidence.follows_chains() {
                self.evidence.follow(model, after, witness, now);
            }
        }
        Ok(())
    }

    /// Fails if the word of an atomic operation lies in freed memory.
    #[inline]
    pub(crate) fn check_atomic(&mut self, scheduler: &mut Scheduler, atomic: Atomic) -> Result<(), UseAfterFree> {
        let is_poison = atomic.newest == u128::from_ne_bytes([POISON; 16]) >> (128 - 8 * atomic.bytes);
        if is_poison && self.is_free(atomic.address) {
            return Err(self.use_after_free(scheduler, atomic.address, "uses an atomic in freed memory"));
        }
        Ok(())
    }

    fn is_free(&self, address: usize) -> bool {
        self.quarantine.as_ref().is_some_and(|quarantine| quarantine.holds(address))
    }

    /// Fails if a block that the program is about to free or resize is already free. The block `begins_with_poison` if so.
    pub(crate) fn check_block(
        &mut self,
        scheduler: &mut Scheduler,
        address: usize,
        begins_with_poison: bool,
    ) -> Result<(), UseAfterFree> {
        if begins_with_poison && self.is_free(address) {
            return Err(self.use_after_free(scheduler, address, "frees memory a second time"));
        }
        Ok(())
    }

    /// Whether a block of so many `bytes` goes into quarantine when it is freed.
    pub(crate) fn holds_back(scheduler: &Scheduler, bytes: usize) -> bool {
        bytes <= BLOCK_BYTES_MAX && !scheduler.has(Switch::NoQuarantine)
    }

    /// The program frees a `block`. Returns true if the block is now in quarantine, and false if the caller has to really free it.
    pub(crate) fn free(&mut self, scheduler: &mut Scheduler, block: Range<usize>) -> Result<bool, UseAfterFree> {
        self.frees = self.frees.saturating_add(1);
        self.access(scheduler, block.clone(), Access::Free)?;
        let Some(quarantine) = self.quarantine.as_mut().filter(|_| Self::holds_back(scheduler, block.len())) else {
            self.forget(block);
            return Ok(false);
        };
        quarantine.add(block);
        Ok(true)
    }

    /// The address of a block that leaves the quarantine. The caller has to really free that block.
    pub(crate) fn evict(&mut self) -> Option<usize> {
        let block = self.quarantine.as_mut()?.evict()?;
        self.forget(block.clone());
        Some(block.start)
    }

    /// `range` goes back to the allocator or the kernel.
    pub(crate) fn forget(&mut self, range: Range<usize>) {
        if let Some(model) = &mut self.model {
            model.forget(range);
        }
    }

    /// Reports the first data race of an execution, which then goes on. Returns whether this `conflict` is that race.
    #[cold]
    fn report(&mut self, scheduler: &mut Scheduler, conflict: Conflict, action: Action) -> Result<bool, UseAfterFree> {
        let Conflict { address, moment: Moment { thread, epoch }, access } = conflict;
        if access == Access::Free {
            let text = if matches!(action, Action::Plain(Access::Read, _)) {
                "reads freed memory"
            } else {
                "changes freed memory"
            };
            return Err(self.use_after_free(scheduler, address, text));
        }
        if !scheduler.has(Switch::DataRaces) || scheduler.facts.has(Fact::DataRace) || !self.is_trusted(address) {
            return Ok(false);
        }
        // The simulator replaces parts of tokio's runtime, so the accesses of that runtime lack some of their real orderings.
        if !self.evidence.is_in_program() {
            return Ok(false);
        }
        self.has_new_race = true;
        scheduler.facts.set(Fact::DataRace, &Culprit { address, thread, epoch, writes: access.writes() });
        if scheduler.limits.watched.epoch != 0 {
            self.evidence.show_culprit(scheduler, self.model.as_ref().map(|model| model.threads.clock()));
            let witness = self.evidence.witness(scheduler, address, action);
            self.evidence.show(scheduler, witness, Kind::Conflict, "");
        }
        Ok(true)
    }

    #[cold]
    fn use_after_free(&mut self, scheduler: &mut Scheduler, address: usize, text: &str) -> UseAfterFree {
        self.evidence.show_culprit(scheduler, None);
        let (site, stack) = self.evidence.locate();
        note_fatal(scheduler, site, stack, text);
        UseAfterFree(Culprit { address, ..Culprit::default() })
    }
}

/// In a narrated execution, adds the operation at which the running process dies as the last event. `text` says what has happened.
pub(crate) fn note_fatal(scheduler: &mut Scheduler, site: Site, stack: Addresses, text: &str) {
    if scheduler.limits.is_narrated {
        let (entry, log) = (evidence::event_at(scheduler, site, stack, 0), &mut scheduler.history.log);
        log.evidence.push((log.entries.len(), entry, text.to_owned()));
    }
}
