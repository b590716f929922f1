//! The recent stores to each atomic word, and which of them a load may still read.
//!
//! Real memory holds the newest value, and stores are ordered as they execute. A load may not return an older value than that of a store
//! which was written or read:
//!
//! - by anything that happens before the load;
//! - if the load is `SeqCst`: by an earlier `SeqCst` access, or before an earlier `SeqCst` fence;
//! - by a `SeqCst` access that precedes a `SeqCst` fence which happens before the load.

use super::clocks::{Clock, Moment, Threads};
use std::{
    collections::{BTreeMap, VecDeque},
    ops::Range,
    sync::atomic::Ordering::{self, SeqCst},
};

/// How many stores a word remembers, including the newest.
pub(super) const STORES_MAX: usize = 8;

/// The size of the widest atomic.
const WORD_BYTES_MAX: usize = 16;

#[derive(Clone, Default)]
pub(super) struct Store {
    pub(super) value: u128,
    /// What an acquire load of this store synchronises with.
    pub(super) clock: Clock,
    /// The index of the store's witness in a narrated execution (`evidence.rs`).
    pub(super) witness: Option<usize>,
    /// For each thread, the time at which the thread first wrote or read this store.
    uses: Vec<Moment>,
    /// The position of the first `SeqCst` access that has written or read this store.
    first_seq_cst: Option<u32>,
}

impl Store {
    /// When the store was made. For the initial value of a word, this is when it was first read.
    pub(super) fn moment(&self) -> Moment {
        self.uses.first().copied().unwrap_or_default()
    }

    fn remember_use(&mut self, threads: &mut Threads, ordering: Ordering) {
        let now = threads.now();
        if self.uses.iter().all(|earlier| earlier.thread != now.thread) {
            self.uses.push(now);
        }
        if ordering == SeqCst {
            self.first_seq_cst.get_or_insert_with(|| threads.next_seq_cst());
        }
    }

    /// Whether a load of the running thread has to return this store or a newer one.
    fn hides_older(&self, threads: &Threads, ordering: Ordering) -> bool {
        let is_used_before = |clock: &Clock| self.uses.iter().any(|moment| clock.covers(*moment));
        is_used_before(threads.clock())
            || ordering == SeqCst && (self.first_seq_cst.is_some() || is_used_before(threads.before_fences()))
            || self.first_seq_cst.is_some_and(|position| position < threads.clock().last_fence)
    }
}

#[derive(Clone)]
pub(super) struct Word {
    bytes: usize,
    /// The newest store comes first, so the index of a store is its age. There is always at least one.
    pub(super) stores: VecDeque<Store>,
    /// How often the virtual clock had jumped at the last access.
    clock_jumps: u32,
}

impl Word {
    /// The ages of the older stores that a load may read, newest first. Each has another value than all newer stores.
    pub(super) fn stale_ages(&self, threads: &Threads, ordering: Ordering) -> Vec<usize> {
        let has_new_value = |age: &usize| self.stores.range(..*age).all(|it| it.value != self.stores[*age].value);
        let readable = (1..self.stores.len()).take_while(|age| !self.stores[age - 1].hides_older(threads, ordering));
        readable.filter(has_new_value).collect()
    }

    /// The running thread reads the store of this `age`.
    pub(super) fn read(&mut self, threads: &mut Threads, age: usize, ordering: Ordering) {
        self.stores[age].remember_use(threads, ordering);
        threads.read(&self.stores[age].clock, ordering);
    }

    /// The running thread stores `value`. Only an update, which has read the newest store, continues a release sequence.
    pub(super) fn write(&mut self, threads: &mut Threads, value: u128, ordering: Ordering, is_update: bool) {
        let mut store = Store { value, ..Store::default() };
        store.remember_use(threads, ordering);
        store.clock = threads.publish(ordering);
        if is_update {
            store.clock.join(&self.stores[0].clock);
        }
        self.stores.truncate(STORES_MAX - 1);
        self.stores.push_front(store);
    }
}

/// The words by their addresses. No two of them overlap.
#[derive(Clone, Default)]
pub(super) struct Words(BTreeMap<usize, Word>);

impl Words {
    /// The word in `range`, for which real memory holds `value`.
    ///
    /// If code without hooks has changed the value, or if an earlier access had another size, we cannot know what the newest store
    /// has released. It is then taken to release everything. Older stores are also forgotten once all threads have waited for a timer.
    pub(super) fn get(
        &mut self,
        range: Range<usize>,
        value: u128,
        clock_jumps: u32,
        threads: &mut Threads,
    ) -> &mut Word {
        let (address, bytes) = (range.start, range.len());
        if self.0.get(&address).is_none_or(|word| word.bytes != bytes || word.stores[0].value != value) {
            let clock = if self.forget(range) { threads.publish_all() } else { Clock::default() };
            self.0.insert(
                address,
                Word { bytes, stores: [Store { value, clock, ..Store::default() }].into(), clock_jumps },
            );
        }
        let word = self.0.get_mut(&address).expect("it was found or inserted above");
        if std::mem::replace(&mut word.clock_jumps, clock_jumps) != clock_jumps {
            word.stores.truncate(1);
        }
        word
    }

    /// Forgets the words that overlap `range`, and returns whether there were any.
    pub(super) fn forget(&mut self, range: Range<usize>) -> bool {
        let near = range.start.saturating_sub(WORD_BYTES_MAX - 1)..range.end;
        self.0.extract_if(near, |address, word| address + word.bytes > range.start).count() > 0
    }
}
