//! A *rolling outage*: one host after another stands still, and the messages that it has sent wait too.
//!
//! Each round of a protocol then has another quorum, and a host that returns has missed a round. The outage moves on while all other
//! tasks wait, which is between two rounds, or right after a fault of nodes. Independent pauses seldom follow each other so closely.
//!
//! The idea of a new partition for each round is from Bano et al., "Twins: BFT systems made robust", 2021.

use super::mix::any_of;
use delay_core::{ids::Process, random::SplitMix64, world::World};

/// See the module.
#[derive(Debug)]
pub(super) struct Rolling {
    /// The outage stays at one host for about so many steps, and then until all tasks wait.
    steps: u32,
    /// The earliest step of the next move; `None` if the move is due at once.
    moves_at: Option<u32>,
    pub(super) host: Option<Process>,
    /// The node that a fault has just hit. The outage would hide how that node recovers.
    spared: Option<Process>,
    /// Faults of nodes wait for the first move, so that they can hit a host that catches up.
    pub(super) has_moved: bool,
}

impl Rolling {
    pub(super) fn new(steps: u32) -> Self {
        Self { steps, moves_at: None, host: None, spared: None, has_moved: false }
    }

    pub(super) fn note_fault(&mut self, node: Option<Process>) {
        (self.moves_at, self.spared) = (None, node);
    }

    /// The next host, if the outage begins or moves at this step.
    pub(super) fn advance(
        &mut self,
        world: &World,
        step: u32,
        is_idle: bool,
        random: &mut SplitMix64,
    ) -> Option<Process> {
        if self.moves_at.is_some_and(|earliest| step < earliest || !is_idle) {
            return None;
        }
        self.moves_at = Some(step + self.steps / 2 + random.below(self.steps as usize) as u32);
        self.has_moved |= self.host.is_some();
        let (tasks, excluded) = (&world.state.tasks, [self.host, self.spared.take()]);
        let hosts = tasks.present().iter().filter(|task| tasks.is_live(**task)).map(|it| world.fairness().host_of(*it));
        self.host = Some(any_of(hosts.filter(|host| !excluded.contains(&Some(*host))), random)?);
        self.host
    }
}
