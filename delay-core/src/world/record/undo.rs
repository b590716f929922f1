//! State that comes back: before a step first changes something, a copy is kept, which taking the step back puts in its place.
//!
//! Changes pass through `IndexMut` and `DerefMut`, so none can be forgotten. A table also notes which items a step looks at.
//! [`Table::unnoted`] and [`Table::plain_mut`] bypass that, and each says when it may be used.

use super::read_set::{Part, ReadSet, Seen};
use crate::ids::{Object, Process};
use delay_formats::hash::Fingerprint;
use std::{
    cell::Cell,
    mem,
    ops::{Deref, DerefMut, Index, IndexMut},
};

/// What to do about undo.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Undo {
    /// The next step may be taken back.
    Begin,
    /// Takes the last such step back.
    StepBack,
    /// What is done from here on is not kept. What was kept still is, for the state that it belongs to.
    Pause,
    /// No step can be taken back any more.
    Forget,
}

/// What a table is indexed by.
pub trait Id: Copy {
    fn at(self) -> usize;
}

impl Id for Process {
    #[inline(always)]
    fn at(self) -> usize {
        self.index()
    }
}

impl Id for Object {
    #[inline(always)]
    fn at(self) -> usize {
        self.index()
    }
}

/// Items by id, and what they were. Ids outlive an execution; the items that are not present in this one have no meaning.
#[derive(Debug)]
pub struct Table<I, T> {
    items: Vec<Item<T>>,
    /// In order of creation.
    present: Vec<I>,
    /// Those whose part of the fingerprint has to be computed anew.
    dirty: Vec<I>,
    keeper: Keeper<T>,
    is_watched: bool,
}

#[derive(Debug)]
struct Item<T> {
    /// The step in which it was last kept.
    kept_in: u64,
    is_dirty: bool,
    value: T,
}

#[derive(Debug)]
struct Keeper<T> {
    /// The present step; 0 while nothing is kept.
    step: u64,
    /// Items that were kept in this step can be changed at once: the present one, or none while the table is watched.
    plain: u64,
    /// Steps so far: numbers are not used twice.
    steps: u64,
    /// What items were, in order of change. What lies beyond `kept` is there to be used again.
    old: Vec<(u32, T)>,
    kept: usize,
    /// For each step, how many were kept and present before it.
    marks: Vec<(u32, u32)>,
    /// What an item is called in the read set.
    part: fn(usize) -> Part,
    read_set: ReadSet,
}

/// The steps of items that were never kept, and of a table of which none is plain: no steps at all.
const NEVER: u64 = u64::MAX;
const NONE: u64 = u64::MAX - 1;

impl<I: Id, T> Index<I> for Table<I, T> {
    type Output = T;

    #[inline(always)]
    fn index(&self, id: I) -> &T {
        if self.is_watched {
            self.keeper.look_at(id.at());
        }
        &self.items[id.at()].value
    }
}

impl<I: Id, T: Clone> IndexMut<I> for Table<I, T> {
    #[inline(always)]
    fn index_mut(&mut self, id: I) -> &mut T {
        let item = &mut self.items[id.at()];
        // One question for both, which are nearly always off.
        if item.kept_in != self.keeper.plain {
            self.keeper.prepare(id.at(), item, self.is_watched);
        }
        &mut item.value
    }
}

impl<I: Id, T: Clone> Table<I, T> {
    pub(in crate::world) fn new(part: fn(usize) -> Part, read_set: ReadSet) -> Self {
        let keeper =
            Keeper { step: 0, plain: 0, steps: 0, old: Vec::new(), kept: 0, marks: Vec::new(), part, read_set };
        Self { items: Vec::new(), present: Vec::new(), dirty: Vec::new(), keeper, is_watched: false }
    }

    /// The items of this execution, in order of creation.
    #[inline]
    pub fn present(&self) -> &[I] {
        &self.present
    }

    #[inline]
    pub(in crate::world) fn get(&self, id: I) -> Option<&T> {
        if self.is_watched {
            self.keeper.look_at(id.at());
        }
        self.unnoted_get(id)
    }

    /// An item, where what the step does cannot depend on it, or the step has looked at it anyway.
    #[inline]
    pub(in crate::world) fn unnoted(&self, id: I) -> &T {
        &self.items[id.at()].value
    }

    #[inline]
    pub(in crate::world) fn unnoted_get(&self, id: I) -> Option<&T> {
        self.items.get(id.at()).map(|item| &item.value)
    }

    /// Whether no change is kept, and no look noted.
    #[inline]
    pub(in crate::world) fn is_plain(&self) -> bool {
        self.keeper.plain == 0
    }

    /// An item of such a table.
    #[inline]
    pub(in crate::world) fn plain_mut(&mut self, id: I) -> &mut T {
        debug_assert!(self.is_plain(), "a change would be kept");
        &mut self.items[id.at()].value
    }

    /// Makes an item present, for the caller to fill in. `blank` fills the table up to it, by index.
    #[inline]
    pub(in crate::world) fn add(&mut self, id: I, blank: impl Fn(u32) -> T) -> &mut T {
        while self.items.len() <= id.at() {
            // The blank item stays when the step is undone, and its first change is kept like any other.
            let kept_in = if self.keeper.step == 0 { 0 } else { NEVER };
            self.items.push(Item { kept_in, is_dirty: false, value: blank(self.items.len() as u32) });
        }
        self.present.push(id);
        &mut self[id]
    }

    /// An execution begins: no item is present.
    pub(in crate::world) fn clear(&mut self) {
        self.present.clear();
        while self.next_dirty().is_some() {}
    }

    /// Marks an item dirty, at most once.
    #[inline]
    pub(in crate::world) fn mark_dirty(&mut self, id: I) {
        if !mem::replace(&mut self.items[id.at()].is_dirty, true) {
            self.dirty.push(id);
        }
    }

    /// One that is dirty, and from now on is not.
    #[inline]
    pub(in crate::world) fn next_dirty(&mut self) -> Option<I> {
        self.dirty.pop().inspect(|id| self.items[id.at()].is_dirty = false)
    }

    /// Notes from here on which items are looked at, or no more.
    #[inline]
    pub(in crate::world) fn watch(&mut self, is_watched: bool) {
        self.is_watched = is_watched;
        self.keeper.plain = if is_watched { NONE } else { self.keeper.step };
    }

    #[inline(always)]
    pub(in crate::world) fn undo(&mut self, undo: Undo) {
        let keeper = &mut self.keeper;
        match undo {
            Undo::Begin => {
                debug_assert!(self.dirty.is_empty(), "the fingerprint is current");
                keeper.steps += 1;
                keeper.step = keeper.steps;
                keeper.marks.push((keeper.kept as u32, self.present.len() as u32));
                self.watch(self.is_watched);
            }
            Undo::StepBack => {
                let Some((kept, present)) = keeper.marks.pop() else { crate::bug!("no step to take back") };
                while keeper.kept > kept as usize {
                    keeper.kept -= 1;
                    let (index, old) = &mut keeper.old[keeper.kept];
                    mem::swap(&mut self.items[*index as usize].value, old);
                }
                self.present.truncate(present as usize);
                while self.next_dirty().is_some() {}
            }
            Undo::Pause | Undo::Forget => {
                if undo == Undo::Forget {
                    keeper.kept = 0;
                    keeper.marks.clear();
                }
                keeper.step = 0;
                self.watch(self.is_watched);
                self.items.iter_mut().for_each(|item| item.kept_in = 0);
            }
        }
    }
}

impl<T> Keeper<T> {
    #[cold]
    fn look_at(&self, index: usize) {
        self.read_set.note(Seen::Part((self.part)(index)));
    }
}

impl<T: Clone> Keeper<T> {
    /// An item is about to be changed.
    fn prepare(&mut self, index: usize, item: &mut Item<T>, is_watched: bool) {
        if is_watched {
            self.look_at(index);
        }
        if mem::replace(&mut item.kept_in, self.step) != self.step {
            keep(&mut self.old, &mut self.kept, index as u32, &item.value);
        }
    }
}

#[inline]
fn keep<K, T: Clone>(old: &mut Vec<(K, T)>, kept: &mut usize, key: K, value: &T) {
    match old.get_mut(*kept) {
        Some(old) => {
            old.0 = key;
            old.1.clone_from(value);
        }
        None => old.push((key, value.clone())),
    }
    *kept += 1;
}

/// One value that most steps leave alone: it is copied, and hashed, only when it changes.
#[derive(Debug, Default)]
pub struct Kept<T> {
    value: T,
    print: Cell<Option<Fingerprint>>,
    /// The present step may be taken back, and has not changed it yet.
    is_due: bool,
    /// How many steps can be taken back.
    depth: u32,
    /// What it was, and its print, before the step at each of some depths. What lies beyond `in_use` is there to be used again.
    old: Vec<((u32, Option<Fingerprint>), T)>,
    in_use: usize,
}

impl<T: Clone> Kept<T> {
    /// The value's fingerprint. `hash` must be a function of the value alone.
    #[inline]
    pub(in crate::world) fn print(&self, hash: impl FnOnce(&T) -> Fingerprint) -> Fingerprint {
        let print = self.print.get().unwrap_or_else(|| hash(&self.value));
        self.print.set(Some(print));
        print
    }

    /// What it was before the last step that can be taken back.
    pub(in crate::world) fn before(&self) -> &T {
        self.old[..self.in_use]
            .last()
            .filter(|((depth, _), _)| *depth == self.depth)
            .map_or(&self.value, |(_, old)| old)
    }

    #[inline(always)]
    pub(in crate::world) fn undo(&mut self, undo: Undo) {
        self.is_due = undo == Undo::Begin;
        match undo {
            Undo::Begin => self.depth += 1,
            Undo::StepBack => {
                if self.in_use > 0 {
                    self.put_back();
                }
                self.depth -= 1;
            }
            Undo::Pause => {}
            Undo::Forget => (self.depth, self.in_use) = (0, 0),
        }
    }

    #[inline(never)]
    fn put_back(&mut self) {
        let ((depth, print), old) = &mut self.old[self.in_use - 1];
        if *depth == self.depth {
            mem::swap(&mut self.value, old);
            self.print.set(*print);
            self.in_use -= 1;
        }
    }

    #[inline(never)]
    fn keep(&mut self) {
        self.is_due = false;
        keep(&mut self.old, &mut self.in_use, (self.depth, self.print.get()), &self.value);
    }
}

impl<T> Deref for Kept<T> {
    type Target = T;

    #[inline(always)]
    fn deref(&self) -> &T {
        &self.value
    }
}

impl<T: Clone> DerefMut for Kept<T> {
    #[inline]
    fn deref_mut(&mut self) -> &mut T {
        if self.is_due {
            self.keep();
        }
        self.print.set(None);
        &mut self.value
    }
}

/// Implements `Clone` so that `clone_from` keeps the allocation of each field, which the derived one does not.
macro_rules! clone_in_place {
    ($type:ty: $($field:tt),*) => {
        impl Clone for $type {
            fn clone(&self) -> Self {
                Self { $($field: Clone::clone(&self.$field)),* }
            }

            #[inline]
            fn clone_from(&mut self, other: &Self) {
                $(Clone::clone_from(&mut self.$field, &other.$field);)*
            }
        }
    };
}
pub(in crate::world) use clone_in_place;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn steps_are_taken_back_in_turn_and_outlive_a_pause() {
        let (mut table, mut kept) = (Table::new(Part::process, ReadSet::default()), Kept::<Vec<u32>>::default());
        let (first, second) = (Process::new(0), Process::new(1));
        *table.add(first, |_| Vec::new()) = vec![1];
        let mut step = |undo, push: Option<u32>| {
            table.undo(undo);
            kept.undo(undo);
            table[first].extend(push);
            kept.extend(push);
            if push == Some(3) {
                table.add(second, |_| Vec::new());
            }
            (table[first].clone(), kept.clone(), table.present().len())
        };
        assert_eq!(step(Undo::Begin, Some(2)), (vec![1, 2], vec![2], 1));
        assert_eq!(step(Undo::Begin, Some(3)), (vec![1, 2, 3], vec![2, 3], 2));
        assert_eq!(step(Undo::StepBack, None), (vec![1, 2], vec![2], 1));
        assert_eq!(step(Undo::Pause, Some(4)), (vec![1, 2, 4], vec![2, 4], 1));
        assert_eq!(step(Undo::StepBack, None), (vec![1], vec![], 1));
    }
}
