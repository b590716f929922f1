//! Where ops of different tasks can meet.

use crate::{
    ids::{Object, Process},
    name::Names,
};

/// What an op is done to.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub struct Place(u32);

impl Place {
    /// The monitors, as a list.
    pub const MONITORS: Self = Self(3);
    /// The time of day.
    pub const CLOCK: Self = Self(7);
    /// The values that invariants look at.
    pub const OBSERVED: Self = Self(11);
    /// The values that symbolic inputs may have.
    pub const INPUTS: Self = Self(15);
    /// The nodes, and the connections between them.
    pub const NODES: Self = Self(19);

    #[inline]
    pub const fn object(object: Object) -> Self {
        Self((object.index() as u32) << 2)
    }

    /// A task, as others see it.
    #[inline]
    pub const fn process(process: Process) -> Self {
        Self((process.index() as u32) << 2 | 1)
    }

    pub(in crate::world) const fn monitor(number: usize) -> Self {
        Self((number as u32) << 2 | 2)
    }

    /// The sending side of an object: the order of an endpoint's messages, or how many senders a shared object has.
    pub(in crate::world) const fn outbox(endpoint: Object) -> Self {
        Self((endpoint.index() as u32 + 5) << 2 | 3)
    }

    #[inline]
    pub const fn is_process(self) -> bool {
        self.0 & 3 == 1
    }

    /// The task that it is, if it is one.
    #[inline]
    pub const fn as_process(self) -> Process {
        Process::new(self.0 >> 2)
    }

    #[inline]
    pub(in crate::world) const fn as_object(self) -> Option<Object> {
        if self.0.is_multiple_of(4) { Some(Object::new(self.0 >> 2)) } else { None }
    }

    /// What all workers call it.
    pub(in crate::world) fn name(self, names: &Names) -> u64 {
        match self.as_object() {
            Some(object) => names.object_short(object),
            None if self.is_process() => names.process_short(self.as_process()),
            None => u64::from(self.0),
        }
    }

    /// Index into tables kept per place.
    #[inline]
    pub const fn index(self) -> usize {
        self.0 as usize
    }
}
