//! Learned execution: speeds up a search by repeating what a process did before, without polling its future.
//!
//! Read this file first, then `steps.rs`, which caches whole steps, and `state.rs`, the compact states on which that cache works.
//!
//! What a process does depends only on what it has seen, its *place* (`world/state/places.rs`). A *reaction* is the sequence of ops
//! that a process performs when it is polled at a place. The sequence can branch after each answer that other tasks influence
//! (a digest, see [`crate::world::record::journal`]), so [`Automata`] keep a tree of reactions for each place. Repeating a reaction
//! needs neither the future nor the path that leads there.
//!
//! Invariants:
//! - A reaction that was learnt twice was the same both times, except for the order in which a combinator asked for its ops. If
//!   not, the processes share something that the World does not see, and [`Automata::learn`] returns false.
//! - A reaction is repeated to its end or not at all. An unknown reaction is noticed while it is repeated, and the step is then
//!   undone.

mod index_table;
mod queues;
mod reaction;
pub mod state;
pub mod steps;
mod view;

use crate::{
    ids::Process,
    world::{World, op::Answer, record::journal::Entry},
};
use delay_formats::hash::{Fingerprint, IdMap};
use reaction::are_alike;

/// Why a process is polled, or dropped.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Call {
    /// An op of the process was granted.
    Granted,
    /// For the first time.
    First,
    /// The process was aborted.
    Dropped,
    /// The process's node crashes in the middle of the poll.
    CutShort,
    /// The process is dropped with its node.
    Crashed,
}

/// How a poll ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ending {
    /// The process waits.
    Pending,
    /// The process returned.
    Finished,
}

/// What follows a place, or an answer.
#[derive(Clone, Copy, Debug)]
struct ReactionSegment {
    /// Where its acts begin and end.
    from: u32,
    to: u32,
    then: Then,
}

#[derive(Clone, Copy, PartialEq, Eq, Debug)]
enum Then {
    /// The last op has a digest.
    Asks,
    Ends(Ending),
}

/// The reactions of all processes.
#[derive(Debug)]
pub struct Automata {
    stretches: IdMap<u64, ReactionSegment>,
    acts: Vec<Entry>,
    /// How many acts may be kept before nothing more is learnt.
    acts_max: usize,
}

/// Where a reaction goes on after an answer.
#[inline]
fn after(key: u64, answer: u64) -> u64 {
    Fingerprint::default().with(key).with(answer).short()
}

impl Automata {
    /// Nothing is known yet; at most so many acts will be.
    pub fn new(acts_max: usize) -> Self {
        Self { stretches: IdMap::default(), acts: Vec::new(), acts_max }
    }

    /// About what it takes.
    pub fn bytes(&self) -> usize {
        size_of_val(&*self.acts) + self.stretches.capacity() * size_of::<(u64, ReactionSegment)>()
    }

    /// Where the reaction begins that a process is about to show.
    #[inline]
    pub fn key(world: &World, process: Process, call: Call) -> u64 {
        world.places().of(process).with(call as u64).short()
    }

    /// Does again what the actor does at this place. Processes that are spawned on the way are added to `born`.
    ///
    /// Returns none where that is not known: then the state is of no use, and the step has to be taken back.
    #[inline]
    pub fn follow(&self, world: &mut World, mut key: u64, born: &mut Vec<Process>) -> Option<Ending> {
        loop {
            let stretch = self.stretches.get(&key)?;
            let mut digest = None;
            for Entry { op, site, .. } in &self.acts[stretch.from as usize..stretch.to as usize] {
                // An op with a digest ends its stretch, unless the task has got at its object by memory that the World does not see.
                if digest.is_some() || !world.places().admits(op) {
                    return None;
                }
                let answer;
                (answer, digest) = world.apply_again(op, *site);
                if let Answer::Process(child) = answer {
                    born.push(child);
                }
            }
            match (stretch.then, digest) {
                (Then::Ends(ending), None) => return Some(ending),
                (Then::Asks, Some(digest)) => key = after(key, digest),
                _ => return None,
            }
        }
    }

    /// Learns what a process did from a place on. False if a process that had seen the same did something else.
    pub fn learn(&mut self, mut key: u64, (acts, digests): (&[Entry], &[Option<u64>]), ending: Ending) -> bool {
        let mut begins = 0;
        for (at, digest) in digests.iter().enumerate() {
            let Some(answer) = *digest else { continue };
            if !self.agrees(key, &acts[begins..=at], Then::Asks) {
                return false;
            }
            (key, begins) = (after(key, answer), at + 1);
        }
        self.agrees(key, &acts[begins..], Then::Ends(ending))
    }

    fn agrees(&mut self, key: u64, acts: &[Entry], then: Then) -> bool {
        if let Some(known) = self.stretches.get(&key) {
            return known.then == then && are_alike(&self.acts[known.from as usize..known.to as usize], acts);
        }
        if self.acts.len() + acts.len() <= self.acts_max {
            let from = self.acts.len() as u32;
            self.acts.extend_from_slice(acts);
            self.stretches.insert(key, ReactionSegment { from, to: self.acts.len() as u32, then });
        }
        true
    }
}
