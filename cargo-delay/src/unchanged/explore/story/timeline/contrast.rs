//! Measures how unusual each row of a failing execution is, by comparison with passing executions.

use super::{
    payload::Payload,
    rows::{Row, join},
};
use delay_driver::execution::Execution;
use delay_sim::wire::Act;
use std::{
    collections::{HashMap, HashSet},
    hash::{BuildHasher as _, BuildHasherDefault, DefaultHasher, Hash},
};

/// A row's *surprise* is a score for how much it differs from the passing executions. This is the score of a row that none of them has.
pub(super) const SURPRISE_MAX: u32 = 100;
/// The surprise of a row whose trait with this index is the first one that a passing execution lacks.
const SURPRISES: [u32; 4] = [SURPRISE_MAX, 50, 20, 10];
/// This many characters of a text decide about its kind.
const KIND_CHARACTERS: usize = 48;

/// Four hashes that describe a row, from the least to the most specific:
/// the kind; the host and the kind; the host, its previous kind and the kind; the host and the exact text.
type Traits = [u64; 4];

fn hash(value: impl Hash) -> u64 {
    BuildHasherDefault::<DefaultHasher>::default().hash_one(value)
}

/// A hash that is equal for rows that differ only in their hosts and numbers. The code that has produced a row stands for the
/// words of a log event, and for bytes that are no text.
pub(super) fn kind(row: &Row<'_>, execution: &Execution) -> u64 {
    let (message, act) = (row.message(&execution.timeline), row.parts[0].act);
    let payload = Payload::of(&message);
    let letters = |text: &str| text.chars().filter(|it| !it.is_ascii_digit()).take(KIND_CHARACTERS).collect::<String>();
    match act {
        Act::Log => hash(&message[0].text.0),
        _ if payload.is_binary && payload.length > 0 => hash((act, execution.numbered_stack(message[0].stack))),
        _ => hash((act, letters(&payload.text), letters(&message[0].text.0))),
    }
}

fn traits(rows: &[Row<'_>], execution: &Execution) -> Vec<Traits> {
    // Statements are ordered among themselves, because messages interleave in any way.
    let mut previous = HashMap::new();
    let of_row = |row: &Row<'_>| {
        let (kind, first) = (kind(row, execution), row.parts[0]);
        let before = first.is_statement().then(|| previous.insert(first.host, kind));
        let payload = Payload::of(&row.message(&execution.timeline));
        let text = (!payload.is_opaque()).then_some(payload.text);
        [kind, hash((kind, first.host)), hash((kind, first.host, before)), hash((kind, first.host, text))]
    };
    rows.iter().map(of_row).collect()
}

/// For each of the `rows` of a `failing` execution, its mean surprise over the `passing` executions. Without those, each has 0.
pub(super) fn surprises(rows: &[Row<'_>], failing: &Execution, passing: &[Execution]) -> Vec<u32> {
    let known = |it: &Execution| traits(&join(&it.timeline, |_| true), it).into_iter().flatten().collect();
    let known: Vec<HashSet<u64>> = passing.iter().map(known).collect();
    let mean = |traits: Traits| {
        let surprise =
            |known: &HashSet<u64>| traits.iter().position(|it| !known.contains(it)).map_or(0, |at| SURPRISES[at]);
        known.iter().map(surprise).sum::<u32>() / known.len().max(1) as u32
    };
    traits(rows, failing).into_iter().map(mean).collect()
}
