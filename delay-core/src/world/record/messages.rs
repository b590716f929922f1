//! The messages of a mailbox, in order of arrival; and, while the read set is open, what a step saw of them and did to them.
//!
//! A step seldom sees all that is queued: one that sends sees nothing of it, one that receives the first message. So what was seen is noted
//! message by message, counted from the front as the step found it.

use super::read_set::{Moved, Queued, ReadSet, Seen};
use crate::ids::{Object, Process};
use delay_formats::hash::Sequence;
use std::{
    cell::Cell,
    hash::{Hash, Hasher},
    ops::{Index, RangeFrom},
    slice,
};

/// See the module.
#[derive(Debug)]
pub(in crate::world) struct Messages {
    /// Those that were taken from the front stand here too, for a while.
    items: Vec<Queued>,
    /// The place of the first that was not.
    head: usize,
    object: Object,
    read_set: ReadSet,
    /// What the step that is watched has done to it.
    done: Cell<Done>,
    /// The print of the first so many messages, so that a long queue is not hashed anew in each step.
    hashed: (Sequence, usize),
}

/// So many messages are taken at least, and as many as are left, before those are moved to the front: a move costs no more than what was taken since.
const TAKEN_MIN: usize = 1_024;

#[derive(Clone, Copy, Debug, Default)]
struct Done {
    /// In which watch.
    watch: u64,
    /// So many messages were taken from the front, and so many added at the end.
    taken: u32,
    added: u32,
    /// So many of those that it found were taken.
    gone: u32,
    order: Order,
    /// More than the first message of a sender was taken.
    beyond_heads: bool,
}

/// How the messages stand, compared with how the step found them.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
enum Order {
    /// The first were taken, others added.
    #[default]
    AsFound,
    /// One was taken from their midst.
    Shifted,
    Other,
}

impl Messages {
    pub(in crate::world) fn new(object: Object, read_set: ReadSet) -> Self {
        Self { items: Vec::new(), head: 0, object, read_set, done: Cell::default(), hashed: Default::default() }
    }

    #[inline]
    fn items(&self) -> &[Queued] {
        &self.items[self.head..]
    }

    /// The print of the messages in their order.
    pub(in crate::world) fn sequence(&mut self) -> Sequence {
        let (sequence, count) = &mut self.hashed;
        for queued in &self.items[self.head + *count..] {
            sequence.push(queued.id, *count);
            *count += 1;
        }
        *sequence
    }

    /// For a change that is neither at the front nor at the end.
    fn rearrange(&mut self) -> &mut Vec<Queued> {
        self.hashed = Default::default();
        &mut self.items
    }

    /// The same for one that the read set cannot follow.
    #[inline]
    fn muddled(&mut self) -> &mut Vec<Queued> {
        if self.read_set.is_open() {
            self.muddle();
        }
        self.rearrange()
    }

    fn done(&self) -> Done {
        let (done, watch) = (self.done.get(), self.read_set.watch());
        if done.watch == watch { done } else { Done { watch, ..Done::default() } }
    }

    /// How many are left of those that the step found.
    fn found(&self, done: Done) -> u32 {
        self.items().len() as u32 - done.added
    }

    /// Whether there is a message at this place was seen. What is noted must not depend on what there is.
    #[cold]
    fn saw_whether(&self, place: u32) {
        let done = self.done();
        // Among those that it added, too: where they begin, is how many it found.
        let is_simple = done.order == Order::AsFound && done.added == 0;
        self.read_set.note(if is_simple {
            Seen::Has(self.object, place + done.taken)
        } else {
            Seen::Count(self.object)
        });
    }

    #[cold]
    fn saw_whether_empty(&self) {
        if self.done().added == 0 {
            self.saw_whether(0);
        }
    }

    /// The message at this place was seen, or that there is none.
    #[cold]
    fn saw(&self, place: u32) {
        let done = self.done();
        if done.order != Order::AsFound {
            return self.read_set.note(Seen::All(self.object));
        }
        if done.added > 0 {
            self.read_set.note(Seen::Count(self.object));
        }
        if done.added == 0 || place < self.found(done) {
            self.read_set.note(Seen::At(self.object, place + done.taken));
        }
    }

    /// How many senders have messages was seen.
    #[cold]
    fn saw_senders(&self) {
        // Which of those that sent or were heard had one before was seen then.
        self.read_set.note(if self.done().beyond_heads { Seen::All(self.object) } else { Seen::Senders(self.object) });
    }

    /// The first message of a sender is about to be taken, from this place.
    #[cold]
    fn note_head_taken(&self, head: u32, place: usize) {
        let done = self.done();
        let is_first = done.order == Order::AsFound && done.added == 0 && done.taken == 0;
        if is_first {
            self.read_set.note(Seen::Head(self.object, head));
            self.read_set.note(Seen::Behind(self.object, head));
            self.read_set.moved(self.object, Moved::TakenHead(head));
        } else {
            self.read_set.note(Seen::All(self.object));
            self.read_set.moved(self.object, Moved::Taken(place as u32));
        }
        self.done.set(Done { order: Order::Shifted, beyond_heads: !is_first, ..done });
    }

    /// Something happens to it that is more than messages taken and added.
    #[cold]
    fn muddle(&self) {
        self.read_set.note(Seen::All(self.object));
        // Those that were added may be gone: from here on only a look at all tells anything.
        self.done.set(Done { order: Order::Other, added: 0, beyond_heads: true, ..self.done() });
        self.read_set.moved(self.object, Moved::Muddled);
    }

    /// How many there are.
    #[inline]
    pub(in crate::world) fn len(&self) -> usize {
        self.read_set.note_if_open(|| Seen::Count(self.object));
        self.items.len() - self.head
    }

    /// How many there are. The read set has only whether there are any, and whether the step found any.
    pub(in crate::world) fn len_looking_whether_any(&self) -> u32 {
        let done = self.done();
        self.read_set.note(Seen::Has(self.object, 0));
        if done.added == 0 {
            self.read_set.note(Seen::Has(self.object, done.gone));
        }
        self.len_unnoted() as u32
    }

    /// Whether there is none.
    #[inline]
    pub(in crate::world) fn is_empty(&self) -> bool {
        if self.read_set.is_open() {
            self.saw_whether_empty();
        }
        self.items.len() == self.head
    }

    /// Whether it was empty before the last message was added; always while the read set is open, since this is no look at it.
    #[inline]
    pub(in crate::world) fn may_have_been_empty(&self) -> bool {
        self.len_unnoted() <= 1 || self.read_set.is_open()
    }

    #[inline]
    pub(in crate::world) fn get(&self, place: usize) -> Option<&Queued> {
        if self.read_set.is_open() {
            self.saw(place as u32);
        }
        self.items().get(place)
    }

    /// The places of the first messages of their senders.
    fn heads(&self) -> impl Iterator<Item = usize> {
        (0..self.len_unnoted()).filter(|place| self.is_first_of_sender(*place))
    }

    fn is_first_of_sender(&self, place: usize) -> bool {
        let items = self.items();
        // Backwards, so that asking this of a whole backlog takes linear time for each sender.
        items[..place].iter().rev().all(|earlier| earlier.sender != items[place].sender)
    }

    /// Whether the message at a place is the first of its sender.
    pub(in crate::world) fn is_head(&self, place: usize) -> bool {
        self.read_set.note_if_open(|| Seen::All(self.object));
        self.is_first_of_sender(place)
    }

    /// How many senders have messages here.
    pub(in crate::world) fn senders(&self) -> u32 {
        if self.read_set.is_open() {
            self.saw_senders();
        }
        self.heads().count() as u32
    }

    /// Takes the first message of a sender: of the one whose first message came as this one.
    pub(in crate::world) fn take_head(&mut self, head: u32) -> Option<Queued> {
        let place = self.heads().nth(head as usize);
        if self.read_set.is_open() {
            match place {
                Some(place) => self.note_head_taken(head, place),
                None => self.saw_senders(),
            }
        }
        let at = self.head + place?;
        Some(self.rearrange().remove(at))
    }

    /// A message of this sender is about to be added, and it matters whether it has others here.
    #[inline]
    pub(in crate::world) fn comes_from(&self, sender: Process) {
        self.read_set.note_if_open(|| Seen::From(self.object, sender));
    }

    /// All of them.
    pub(in crate::world) fn iter(&self) -> slice::Iter<'_, Queued> {
        self.read_set.note_if_open(|| Seen::All(self.object));
        self.items().iter()
    }

    #[inline]
    pub(in crate::world) fn push_back(&mut self, message: Queued) {
        if self.read_set.is_open() {
            self.note_added(message);
        }
        self.items.push(message);
    }

    #[cold]
    fn note_added(&self, message: Queued) {
        let done = self.done();
        self.done.set(Done { added: done.added + 1, ..done });
        self.read_set.moved(self.object, Moved::Added(message));
    }

    #[inline]
    pub(in crate::world) fn pop_front(&mut self) -> Option<Queued> {
        if self.read_set.is_open() {
            self.note_taken();
        }
        let first = *self.first_unnoted()?;
        self.drop_first_unnoted();
        Some(first)
    }

    /// The first is about to be taken, if there is one.
    #[cold]
    fn note_taken(&self) {
        self.saw(0);
        let done = self.done();
        if !self.items().is_empty() {
            let is_found = self.found(done) > 0;
            let (taken, gone) = (done.taken + u32::from(is_found), done.gone + u32::from(is_found));
            let added = done.added - u32::from(!is_found);
            self.done.set(Done { taken, added, gone, beyond_heads: true, ..done });
            self.read_set.moved(self.object, Moved::Taken(0));
        }
    }

    /// These four are for the fast path, where nothing is recorded.
    #[inline]
    pub(in crate::world) fn first_unnoted(&self) -> Option<&Queued> {
        self.items.get(self.head)
    }

    #[inline]
    pub(in crate::world) fn len_unnoted(&self) -> usize {
        self.items.len() - self.head
    }

    #[inline]
    pub(in crate::world) fn push_unnoted(&mut self, message: Queued) {
        self.items.push(message);
    }

    /// Takes the first, which there is, and which was looked at.
    #[inline]
    pub(in crate::world) fn drop_first_unnoted(&mut self) {
        if self.hashed.1 > 0 {
            self.hashed.0.take_first(self.items[self.head].id);
            self.hashed.1 -= 1;
        }
        self.head += 1;
        if self.head == self.items.len() {
            self.items.clear();
            self.head = 0;
        } else if self.head >= TAKEN_MIN && self.head >= self.len_unnoted() {
            self.forget_taken();
        }
    }

    #[cold]
    fn forget_taken(&mut self) {
        self.items.drain(..self.head);
        self.head = 0;
    }

    pub(in crate::world) fn remove(&mut self, place: usize) -> Option<Queued> {
        if place == 0 {
            return self.pop_front();
        }
        if self.read_set.is_open() {
            self.saw(place as u32);
            let done = self.done();
            let is_found = (place as u32) < self.found(done);
            let (gone, added) = (done.gone + u32::from(is_found), done.added - u32::from(!is_found));
            self.done.set(Done { gone, added, order: Order::Shifted, beyond_heads: true, ..done });
            self.read_set.moved(self.object, Moved::Taken(place as u32));
        }
        let at = self.head + place;
        (at < self.items.len()).then(|| self.rearrange().remove(at))
    }

    /// The message that the step has taken from this place is there again, and was all that it took or added.
    pub(in crate::world) fn take_back(&mut self, place: u32, message: Queued) {
        if self.read_set.is_open() {
            self.done.set(Done { watch: self.read_set.watch(), ..Done::default() });
            self.read_set.not_moved(self.object);
        }
        let at = self.head + place as usize;
        self.rearrange().insert(at, message);
    }

    pub(in crate::world) fn insert(&mut self, place: usize, message: Queued) {
        let at = self.head + place;
        self.muddled().insert(at, message);
    }

    pub(in crate::world) fn retain(&mut self, keep: impl FnMut(&Queued) -> bool) {
        self.forget_taken();
        self.muddled().retain(keep);
    }

    pub(in crate::world) fn clear(&mut self) {
        self.muddled().clear();
        self.head = 0;
    }

    pub(in crate::world) fn range_mut(&mut self, places: RangeFrom<usize>) -> slice::IterMut<'_, Queued> {
        let from = self.head + places.start;
        self.muddled()[from..].iter_mut()
    }
}

impl Clone for Messages {
    fn clone(&self) -> Self {
        Self { items: self.items().to_vec(), hashed: self.hashed, ..Self::new(self.object, self.read_set.clone()) }
    }

    fn clone_from(&mut self, other: &Self) {
        self.items.clear();
        self.items.extend_from_slice(other.items());
        (self.object, self.head, self.hashed) = (other.object, 0, other.hashed);
        self.done.take();
    }
}

impl Hash for Messages {
    fn hash<H: Hasher>(&self, hasher: &mut H) {
        self.items().iter().for_each(|queued| queued.identity().hash(hasher));
    }
}

impl Index<usize> for Messages {
    type Output = Queued;

    #[inline]
    fn index(&self, place: usize) -> &Queued {
        self.get(place).unwrap_or_else(|| crate::bug!("no message at place {place}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::ids::Message;
    use delay_formats::{hash::Fingerprint, settings::fault::BudgetId};

    #[test]
    fn what_was_taken_makes_room_and_the_order_stays() {
        let mut queue = Messages::new(Object::new(0), ReadSet::default());
        let (mut added, mut taken) = (0, 0);
        // The queue grows and shrinks, far past the space that it keeps for messages that were taken.
        for (adds, takes) in [(10_000, 4_000), (3_000, 8_000), (5_000, 6_000)] {
            for _ in 0..adds {
                let (message, sender) = (Message(added), Process::BODY);
                queue.push_back(Queued {
                    message,
                    arrival: added,
                    sender,
                    budget: BudgetId::TEST,
                    id: Fingerprint::default().with(added.into()),
                });
                added += 1;
            }
            for _ in 0..takes {
                assert_eq!(queue.pop_front().map(|queued| queued.message), Some(Message(taken)));
                taken += 1;
            }
            assert_eq!(queue.sequence(), Sequence::of(queue.iter().map(|queued| queued.id)));
            assert_eq!(queue.len(), (added - taken) as usize);
            assert!(queue.head < TAKEN_MIN.max(queue.len()), "{} taken are kept", queue.head);
        }
        assert_eq!(queue.pop_front().map(|queued| queued.message), None);
    }
}
