//! The outcomes that C++20 allows for a program without branches, straight from the axioms. It shares no code with the model.
//!
//! A candidate execution picks the store that each read reads from, and an order of the stores to each word. The axioms are those of
//! Lahav et al., "Repairing sequential consistency in C/C++11" (PLDI 2017), with the release sequences of C++20.

use super::{Access, Op, Outcome, WORDS};
use std::{
    collections::BTreeSet,
    ops::{BitAnd, BitOr, Mul},
    sync::atomic::Ordering::{self, AcqRel, Acquire, Relaxed, Release, SeqCst},
};

const EVENTS_MAX: usize = 12;

/// A relation between events, with one bit for each pair. `a * b` is the composition.
#[derive(Clone, Copy, PartialEq)]
struct Relation([u16; EVENTS_MAX]);

impl Relation {
    fn has(self, from: usize, to: usize) -> bool {
        self.0[from] >> to & 1 == 1
    }

    fn transitive(self) -> Self {
        let longer = self | (self * self);
        if longer == self { self } else { longer.transitive() }
    }

    fn is_irreflexive(self) -> bool {
        (0..EVENTS_MAX).all(|event| !self.has(event, event))
    }
}

impl BitOr for Relation {
    type Output = Self;

    fn bitor(self, other: Self) -> Self {
        Self(std::array::from_fn(|from| self.0[from] | other.0[from]))
    }
}

impl BitAnd for Relation {
    type Output = Self;

    fn bitand(self, other: Self) -> Self {
        Self(std::array::from_fn(|from| self.0[from] & other.0[from]))
    }
}

impl Mul for Relation {
    type Output = Self;

    fn mul(self, other: Self) -> Self {
        Self(self.0.map(|mut middle| {
            let mut row = 0;
            while middle != 0 {
                row |= other.0[middle.trailing_zeros() as usize];
                middle &= middle - 1;
            }
            row
        }))
    }
}

#[derive(Clone, Copy)]
struct Event {
    /// The initial store of a word has none.
    thread: Option<usize>,
    word: Option<usize>,
    ordering: Ordering,
    reads: bool,
    writes: Option<u8>,
    /// For a compare-and-swap, the value that it has read exactly if it writes.
    expects: Option<u8>,
    plain: Option<Access>,
}

const NOTHING: Event =
    Event { thread: None, word: None, ordering: Relaxed, reads: false, writes: None, expects: None, plain: None };

/// The events that an instruction can be. A compare-and-swap either succeeds or fails.
fn variants(thread: usize, op: Op) -> Vec<Event> {
    let own = Event { thread: Some(thread), ..NOTHING };
    let atomic = |word, ordering, reads, writes| Event { word: Some(word), ordering, reads, writes, ..own };
    match op {
        Op::Load(word, ordering) => vec![atomic(word, ordering, true, None)],
        Op::Store(word, value, ordering) => vec![atomic(word, ordering, false, Some(value))],
        Op::Swap(word, value, ordering) => vec![atomic(word, ordering, true, Some(value))],
        Op::Exchange(word, [old, new], [success, failure]) => {
            [atomic(word, success, true, Some(new)), atomic(word, failure, true, None)]
                .map(|it| Event { expects: Some(old), ..it })
                .into()
        }
        Op::Fence(ordering) => vec![Event { ordering, ..own }],
        Op::Plain(access) => vec![Event { plain: Some(access), ..own }],
        Op::Increment(..) | Op::OnlyIf(_) => unreachable!("only the litmus tests have these"),
    }
}

/// Each way to pick one item from each of the `lists`.
fn product<T: Clone>(lists: impl Iterator<Item = Vec<T>>) -> Vec<Vec<T>> {
    lists.fold(vec![Vec::new()], |picks, list| {
        picks
            .iter()
            .flat_map(|pick| list.iter().map(move |item| [pick.as_slice(), std::slice::from_ref(item)].concat()))
            .collect()
    })
}

fn permutations(items: &[usize]) -> Vec<Vec<usize>> {
    let starting_with = |at: usize| {
        permutations(&[&items[..at], &items[at + 1..]].concat())
            .into_iter()
            .map(move |rest| [vec![items[at]], rest].concat())
    };
    if items.is_empty() { vec![Vec::new()] } else { (0..items.len()).flat_map(starting_with).collect() }
}

/// Returns happens-before, unless the execution is inconsistent. `sources` has the store that each event reads, and `orders` has the
/// stores of each word after its initial one.
fn happens_before(events: &[Event], sources: &[Option<usize>], orders: &[Vec<usize>]) -> Option<Relation> {
    let pairs = |holds: &dyn Fn(usize, usize) -> bool| {
        let row = |a| (0..events.len()).filter(|b| a < events.len() && holds(a, *b)).map(|b| 1 << b).sum();
        Relation(std::array::from_fn(row))
    };
    let only = |holds: &dyn Fn(Event) -> bool| pairs(&|a, b| a == b && holds(events[a]));
    let rank = |event: usize| orders.iter().find_map(|order| order.iter().position(|it| *it == event));
    let same_word = pairs(&|a, b| events[a].word.is_some() && events[a].word == events[b].word);
    let program = pairs(&|a, b| {
        a < b && events[b].thread.is_some() && events[a].thread.is_none_or(|it| Some(it) == events[b].thread)
    });
    let reads_from = pairs(&|a, b| sources[b] == Some(a));
    let stores = same_word & pairs(&|a, b| events[a].writes.and(events[b].writes).is_some() && rank(a) < rank(b));
    let reads_before = (pairs(&|a, b| sources[a] == Some(b)) * stores) & pairs(&|a, b| a != b);
    let coherence = (reads_from | stores | reads_before).transitive();

    let (all, fences) = (only(&|_| true), only(&|it| it.word.is_none() && it.plain.is_none()));
    let sequence =
        only(&|it| it.writes.is_some()) * (all | (reads_from * only(&|it| it.writes.is_some())).transitive());
    let release = only(&|it| matches!(it.ordering, Release | AcqRel | SeqCst)) * (all | (fences * program));
    let acquire = (all | (program * fences)) * only(&|it| matches!(it.ordering, Acquire | AcqRel | SeqCst));
    let before = (program | (release * sequence * reads_from * acquire)).transitive();

    let (seq_cst, elsewhere) = (only(&|it| it.ordering == SeqCst), program & pairs(&|a, b| !same_word.has(a, b)));
    let (strong_fences, base) =
        (seq_cst & fences, program | (elsewhere * before * elsewhere) | (before & same_word) | stores | reads_before);
    let total = ((seq_cst | (strong_fences * before)) * base * (seq_cst | (before * strong_fences)))
        | (strong_fences * (before | (before * coherence * before)) * strong_fences);
    let is_atomic = coherence.is_irreflexive();
    (is_atomic && (before * (all | coherence)).is_irreflexive() && total.transitive().is_irreflexive())
        .then_some(before)
}

pub(super) fn outcomes(program: &[&[Op]]) -> BTreeSet<Outcome> {
    let initial = (0..WORDS).map(|word| vec![Event { word: Some(word), writes: Some(0), ..NOTHING }]);
    let instructions =
        program.iter().enumerate().flat_map(|(thread, ops)| ops.iter().map(move |op| variants(thread, *op)));
    let mut outcomes = BTreeSet::new();
    for events in product(initial.chain(instructions)) {
        let stores_to = |word| {
            (0..events.len()).filter(|it| events[*it].word == word && events[*it].writes.is_some()).collect::<Vec<_>>()
        };
        let sources_of = |event: &Event| {
            let fits = |store: &usize| {
                event.expects.is_none_or(|old| (events[*store].writes == Some(old)) == event.writes.is_some())
            };
            if event.reads { stores_to(event.word).into_iter().filter(fits).map(Some).collect() } else { vec![None] }
        };
        let all_orders = product((0..WORDS).map(|word| permutations(&stores_to(Some(word))[1..])));
        for sources in product(events.iter().map(sources_of)) {
            for orders in &all_orders {
                let Some(before) = happens_before(&events, &sources, orders) else { continue };
                let value = |store: usize| events[store].writes.unwrap();
                let reads_of = |thread| {
                    events
                        .iter()
                        .zip(&sources)
                        .filter(move |(it, _)| it.thread == Some(thread))
                        .filter_map(|(_, it)| it.map(value))
                };
                let races = |a: usize, b: usize| {
                    events[a].plain == Some(Access::Write)
                        && events[b].plain.is_some()
                        && a != b
                        && !before.has(a, b)
                        && !before.has(b, a)
                };
                outcomes.insert(Outcome {
                    reads: (0..program.len()).map(|thread| reads_of(thread).collect()).collect(),
                    memory: std::array::from_fn(|word| orders[word].last().map_or(0, |store| value(*store))),
                    has_race: (0..events.len()).any(|a| (0..events.len()).any(|b| races(a, b))),
                });
            }
        }
    }
    outcomes
}
