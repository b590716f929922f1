//! Ranks the lines of an execution by their causal link to the failure. `page.rs` defines ranks.
//!
//! Two lines are *linked* if they follow each other in one task or on one connection, or if one reads or overwrites what the other
//! has left in memory, a table or a key. Links go both ways, because a lost wake-up is caused by what came too late. The *distance*
//! of a line is the number of visible lines on the shortest way to the failure, or to a deviation that the failure needs.

use super::lines::{Line, Weight};
use delay_sim::wire::{Event, Kind};
use std::{
    cmp::Reverse,
    collections::{HashMap, VecDeque},
};

/// The distance of a line that nothing links to the failure. No other line counts as further away.
const UNLINKED: usize = 40;

/// A line ranks as if it were this much further away for each nearer line that reads the same.
const REPETITION_COST: usize = 4;

/// What an access uses.
#[derive(Clone, Copy, PartialEq, Eq, Hash)]
pub(super) enum Object {
    Memory(usize),
    /// A table, a key or a file.
    Topic(u32),
    Connection(u32),
}

/// The objects of an `access`, each with whether the access changes it.
pub(super) fn objects(access: &Event) -> impl Iterator<Item = (Object, bool)> {
    let Event { exchange, address, kind, .. } = access;
    let first = match exchange.connection {
        0 => (Object::Memory(*address), *kind == Kind::Write),
        connection => (Object::Connection(connection), true),
    };
    [first].into_iter().chain(exchange.topics.0.iter().map(|topic| (Object::Topic(*topic), !exchange.only_reads)))
}

/// For each line, the lines that it is linked with.
fn links(lines: &[Line<'_>]) -> Vec<Vec<usize>> {
    let (mut links, mut tasks) = (vec![Vec::new(); lines.len()], HashMap::new());
    // For each object, its last change and the reads since.
    let mut uses = HashMap::<Object, (Option<usize>, Vec<usize>)>::new();
    for (at, line) in lines.iter().enumerate() {
        let mut earlier = Vec::from_iter(tasks.insert(&line.event.task, at));
        for (object, changes) in line.accesses.iter().flat_map(|access| objects(access)) {
            let (change, reads) = uses.entry(object).or_default();
            earlier.extend(*change);
            if changes {
                earlier.append(reads);
                *change = Some(at);
            } else if reads.last() != Some(&at) {
                reads.push(at);
            }
        }
        earlier.sort_unstable();
        earlier.dedup();
        for other in earlier {
            links[other].push(at);
            links[at].push(other);
        }
    }
    links
}

fn distances(lines: &[Line<'_>], starts: impl Iterator<Item = usize>) -> Vec<usize> {
    let (links, mut distances) = (links(lines), vec![UNLINKED; lines.len()]);
    let mut open: VecDeque<_> = starts.map(|at| (at, 0)).collect();
    while let Some((at, distance)) = open.pop_front() {
        if distance < distances[at] {
            distances[at] = distance;
            for next in &links[at] {
                if lines[*next].weight == Weight::Hidden {
                    open.push_front((*next, distance));
                } else {
                    open.push_back((*next, distance + 1));
                }
            }
        }
    }
    distances
}

/// A line of this weight ranks as if it were so much further away.
fn cost(weight: Weight) -> usize {
    match weight {
        Weight::Decision => 0,
        Weight::Cause => 2,
        Weight::Direct | Weight::RacingDependency => 6,
        Weight::Dependency => 10,
        Weight::Context | Weight::Hidden => 18,
    }
}

/// For each line, how many lines say more about the failure. Hidden lines have no rank, and the lines of a group share one.
/// The `differences` from a passing execution count as much as a deviation.
pub(super) fn ranks(lines: &[Line<'_>], differences: &[usize], is_hang: bool) -> Vec<Option<usize>> {
    let weight = |at: usize| if differences.contains(&at) { Weight::Decision } else { lines[at].weight };
    let mut order: Vec<usize> = (0..lines.len()).filter(|at| weight(*at) > Weight::Hidden).collect();
    // In a hang, or without a panic at the end, the failure lies in the last line of each task.
    let ends_in_panic = !is_hang && lines.last().is_some_and(|line| line.event.kind == Kind::Panic);
    let ends: HashMap<_, _> = order.iter().filter(|_| !ends_in_panic).map(|at| (&lines[*at].event.task, *at)).collect();
    let decisions = order.iter().copied().filter(|at| weight(*at) == Weight::Decision);
    let mut costs = distances(lines, decisions.chain(ends.into_values()));
    order.sort_by_key(|at| (costs[*at], Reverse(*at)));
    let mut repetitions = HashMap::new();
    for (at, line) in order.iter().map(|at| (*at, &lines[*at])) {
        let earlier = repetitions.entry((&line.event.task, &line.text, line.event.site.own)).or_insert(0);
        costs[at] += cost(weight(at)) + *earlier * REPETITION_COST;
        *earlier += 1;
    }
    order.sort_by_key(|at| (costs[*at], Reverse(*at)));
    let (mut ranks, mut groups) = (vec![None; lines.len()], HashMap::new());
    for (rank, at) in order.into_iter().enumerate() {
        ranks[at] = Some(*groups.entry(lines[at].group.unwrap_or(at)).or_insert(rank));
    }
    ranks
}
