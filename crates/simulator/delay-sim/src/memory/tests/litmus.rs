//! The classic litmus tests. Each has an outcome that some orderings allow and others forbid.

use super::{
    Access::{Free, Read, Write},
    Op::{self, Exchange, Fence, Increment, Load, OnlyIf, Plain, Store, Swap},
    axioms, outcomes,
};
use std::sync::atomic::Ordering::{AcqRel, Acquire, Relaxed, Release, SeqCst};

const X: usize = 0;
const Y: usize = 1;

/// The same instruction with the strongest ordering.
pub(super) fn with_seq_cst(op: Op) -> Op {
    match op {
        Load(word, _) => Load(word, SeqCst),
        Store(word, value, _) => Store(word, value, SeqCst),
        Swap(word, value, _) => Swap(word, value, SeqCst),
        Increment(word, _) => Increment(word, SeqCst),
        Exchange(word, values, _) => Exchange(word, values, [SeqCst; 2]),
        Fence(_) | Plain(_) | OnlyIf(_) => op,
    }
}

/// Whether the threads of a `program` can read these values.
fn can_read(program: &[&[Op]], reads: &[&[u8]]) -> bool {
    outcomes(program).iter().any(|outcome| outcome.reads == reads)
}

fn can_race(program: &[&[Op]]) -> bool {
    outcomes(program).iter().any(|outcome| outcome.has_race)
}

#[test]
fn a_message_needs_both_a_release_and_an_acquire() {
    let writers: [(&[Op], bool); 4] = [
        (&[Store(Y, 1, Relaxed)], false),
        (&[Store(Y, 1, Relaxed), Fence(Release)], false),
        (&[Store(Y, 1, Release)], true),
        (&[Fence(Release), Store(Y, 1, Relaxed)], true),
    ];
    let readers: [(&[Op], bool); 4] = [
        (&[Load(Y, Relaxed)], false),
        (&[Fence(Acquire), Load(Y, Relaxed)], false),
        (&[Load(Y, Acquire)], true),
        (&[Load(Y, Relaxed), Fence(Acquire)], true),
    ];
    for (writer, releases) in writers {
        for (reader, acquires) in readers {
            let atomic = [[&[Store(X, 1, Relaxed)], writer].concat(), [reader, &[Load(X, Relaxed)]].concat()];
            assert_eq!(can_read(&[&atomic[0], &atomic[1]], &[&[], &[1, 0]]), !(releases && acquires), "{atomic:?}");
            let plain = [[&[Plain(Write)], writer].concat(), [reader, &[OnlyIf(1), Plain(Read)]].concat()];
            assert_eq!(can_race(&[&plain[0], &plain[1]]), !(releases && acquires), "{plain:?}");
        }
    }
}

#[test]
fn store_buffering_is_forbidden_only_by_seq_cst_on_all_accesses_or_by_fences() {
    for (store, fence, load, is_allowed) in [
        (Release, None, Acquire, true),
        (Release, None, SeqCst, true),
        (SeqCst, None, Acquire, true),
        (Release, Some(AcqRel), Acquire, true),
        (SeqCst, None, SeqCst, false),
        (Relaxed, Some(SeqCst), Relaxed, false),
    ] {
        // A compare-and-swap that fails is a load with its ordering on failure.
        for read in [|word, load| Load(word, load), |word, load| Exchange(word, [7, 8], [SeqCst, load])] {
            let thread = |own, other| {
                [Some(Store(own, 1, store)), fence.map(Fence), Some(read(other, load))]
                    .into_iter()
                    .flatten()
                    .collect::<Vec<_>>()
            };
            assert_eq!(can_read(&[&thread(X, Y), &thread(Y, X)], &[&[0], &[0]]), is_allowed, "{:?}", thread(X, Y));
        }
    }
}

#[test]
fn a_seq_cst_fence_pairs_with_seq_cst_accesses() {
    let fenced = [Store(X, 1, Relaxed), Fence(SeqCst), Load(Y, Relaxed)];
    assert!(!can_read(&[&fenced, &[Store(Y, 1, SeqCst), Load(X, SeqCst)]], &[&[0], &[0]]));
    assert!(can_read(&[&fenced, &[Store(Y, 1, Release), Load(X, SeqCst)]], &[&[0], &[0]]));
}

#[test]
fn reads_of_one_word_are_coherent() {
    let program: [&[Op]; 2] =
        [&[Store(X, 1, Relaxed), Store(X, 2, Relaxed), Load(X, Relaxed)], &[Load(X, Relaxed), Load(X, Relaxed)]];
    let seen: Vec<_> = outcomes(&program).into_iter().map(|outcome| outcome.reads.concat()).collect();
    assert_eq!(seen, [[2, 0, 0], [2, 0, 1], [2, 0, 2], [2, 1, 1], [2, 1, 2], [2, 2, 2]]);
}

#[test]
fn two_increments_never_return_the_same_value() {
    let seen: Vec<_> = outcomes(&[&[Increment(X, Relaxed)], &[Increment(X, Relaxed)]])
        .into_iter()
        .map(|it| it.reads.concat())
        .collect();
    assert_eq!(seen, [[0, 1], [1, 0]]);
}

#[test]
fn causality_passes_through_a_release_and_an_acquire() {
    for (store, load, is_allowed) in [(Relaxed, Relaxed, true), (Release, Acquire, false)] {
        let program: [&[Op]; 3] =
            [&[Store(X, 1, Relaxed)], &[Load(X, Relaxed), Store(Y, 1, store)], &[Load(Y, load), Load(X, Relaxed)]];
        assert_eq!(can_read(&program, &[&[], &[1], &[1, 0]]), is_allowed);
    }
}

#[test]
fn two_readers_agree_on_the_order_of_independent_writes_only_with_seq_cst() {
    for (store, fence, load, is_allowed) in
        [(Release, None, Acquire, true), (SeqCst, None, SeqCst, false), (Relaxed, Some(SeqCst), Relaxed, false)]
    {
        let reader = |first, second| {
            [Some(Load(first, load)), fence.map(Fence), Some(Load(second, load))]
                .into_iter()
                .flatten()
                .collect::<Vec<_>>()
        };
        let program: [&[Op]; 4] = [&[Store(X, 1, store)], &[Store(Y, 1, store)], &reader(X, Y), &reader(Y, X)];
        assert_eq!(can_read(&program, &[&[], &[], &[1, 0], &[1, 0]]), is_allowed);
    }
}

#[test]
fn only_an_update_continues_a_release_sequence() {
    let (writer, reader) = ([Store(X, 1, Relaxed), Store(Y, 1, Release)], [Load(Y, Acquire), Load(X, Relaxed)]);
    assert!(!can_read(&[&writer, &[Increment(Y, Relaxed)], &reader], &[&[], &[1], &[2, 0]]));
    assert!(can_read(&[&[&writer[..], &[Store(Y, 2, Relaxed)]].concat(), &reader], &[&[], &[2, 0]]));
}

#[test]
fn the_last_owner_of_a_reference_count_has_to_acquire_before_it_frees() {
    for (fence, has_race) in [(Release, true), (Acquire, false)] {
        let owner = [Plain(Read), Increment(X, Release), OnlyIf(1), Fence(fence), Plain(Free)];
        assert_eq!(can_race(&[&owner, &owner]), has_race);
    }
}

/// Stores are ordered as they execute, so the model misses these two outcomes, which the standard allows.
#[test]
fn no_load_reads_a_later_store_and_no_store_overtakes_another() {
    let buffering: [&[Op]; 2] = [&[Load(X, Relaxed), Store(Y, 1, Relaxed)], &[Load(Y, Relaxed), Store(X, 1, Relaxed)]];
    assert!(axioms::outcomes(&buffering).iter().any(|it| it.reads == [[1], [1]]));
    assert!(!can_read(&buffering, &[&[1], &[1]]));
    for (ordering, is_allowed) in [(Release, true), (SeqCst, false)] {
        let crossed: [&[Op]; 2] =
            [&[Store(X, 1, ordering), Store(Y, 2, ordering)], &[Store(Y, 1, ordering), Store(X, 2, ordering)]];
        assert_eq!(axioms::outcomes(&crossed).iter().any(|it| it.memory == [1, 1]), is_allowed);
        assert!(outcomes(&crossed).iter().all(|it| it.memory != [1, 1]));
    }
}
