//! What a search asks of a state that is known by numbers.

use super::{queues::Queue, state::State, steps::TransitionCache};
use crate::{
    ids::{Object, Process},
    world::{World, record::read_set::Part, state::parts::Rest},
};
use delay_formats::{hash::Fingerprint, settings::Delivery};

impl TransitionCache {
    /// The prints of the parts of a state.
    pub fn prints<'s>(&'s self, state: &'s State) -> impl Iterator<Item = Fingerprint> {
        state.parts().map(|part| self.parts[state.number(part) as usize - 1].print)
    }

    /// The queues of a state: the fingerprint of each queue, and the sender and fingerprint of each message.
    pub fn queues<'s>(
        &'s self,
        state: &'s State,
    ) -> impl Iterator<Item = (Object, Fingerprint, Delivery, impl Iterator<Item = (Process, Fingerprint)>)> {
        state.queues().map(|queue| queue.content(&self.messages))
    }

    /// What belongs to no part, if there is anything.
    #[inline]
    pub fn rest(&self, state: &State) -> Option<&Rest> {
        self.rests.get((state.sums.rest as usize).wrapping_sub(1))
    }

    /// The order of arrivals, where the fingerprint leaves it out.
    pub fn arrivals(&self, state: &State, world: &World) -> Fingerprint {
        let of = |queue: &Queue| queue.arrivals(&self.messages, world);
        state.queues().fold(Fingerprint::default(), |bag, queue| bag.plus(of(queue)))
    }

    /// Whether a process has ended.
    #[inline]
    pub fn has_ended(&self, state: &State, process: Process) -> bool {
        let number = state.number(Part::process(process.index()));
        number == 0 || !self.parts[number as usize - 1].is_live
    }

    /// See [`Reduction::next_mover`](crate::world::state::Reduction::next_mover).
    #[inline]
    pub fn next_mover(&self, state: &State, world: &World) -> Option<Process> {
        let is_mover =
            |process: &Process| self.parts[state.number(Part::process(process.index())) as usize - 1].is_mover;
        let first =
            state.enabled_processes().filter(is_mover).min_by_key(|process| world.ledger.names.process_short(*process));
        first.filter(|_| self.rest(state).and_then(Rest::choosing).is_none())
    }
}
