//! Random schedulers that do not count delays. All but `sparse.rs` are published algorithms, against which our explorers are compared.
//! Read `scheduler.rs` first, which runs one execution, then `pct.rs` as a typical algorithm.
//!
//! The published algorithms decide by themselves which process moves. They use the explorer only to write a failing execution down as
//! deviations.
//!
//! Their papers know only threads or actors. Here the clock and the faults are one more process each. The samplers choose uniformly among
//! the alternatives of one process: the branches of a `select!`, the messages of an unordered mailbox, the values of a `choose`.

mod irs;
mod pct;
mod pctcp;
mod pos;
mod profile;
pub(crate) mod scheduler;
mod sparse;
mod surw;
mod urw;

use super::{
    parallel::{Sample, Worker},
    random::{self, Walk},
    swarm::Swarm,
};
use crate::{any::AnyExplorer, search::context::generator};
use delay_formats::settings::Algorithm;
use pct::Pct;
use pctcp::Pctcp;
use pos::Pos;
use profile::Profile;
use scheduler::execute;
use surw::Surw;
use urw::Urw;

/// A sampling algorithm, ready to run. A sample depends only on the seed and its number.
pub(crate) struct Sampler {
    algorithm: Algorithm,
    explorer: AnyExplorer,
    seed: u64,
    profile: Profile,
    /// Each sample turns off some kinds of faults, or early timers.
    is_swarm: bool,
}

impl Sampler {
    /// Profiles the program if the algorithm needs that. The error is the trial run that ends the search.
    pub(crate) fn new(
        algorithm: Algorithm,
        explorer: &AnyExplorer,
        seed: u64,
        worker: &mut Worker<'_, '_>,
    ) -> Result<Self, Sample> {
        let profile = match algorithm {
            Algorithm::Pct | Algorithm::Pctcp | Algorithm::Urw | Algorithm::Surw | Algorithm::Sparse => {
                Profile::of(worker, explorer, seed)?
            }
            _ => Profile::default(),
        };
        Ok(Self { algorithm, explorer: explorer.clone(), seed, profile, is_swarm: false })
    }

    /// The same algorithm with swarm testing. The walks that go by the explorer's order have none.
    pub(crate) fn with_swarm(self) -> Self {
        Self { is_swarm: true, ..self }
    }

    pub(crate) fn sample(&self, worker: &mut Worker<'_, '_>, number: u64) -> Sample {
        let Self { algorithm, ref explorer, seed, ref profile, is_swarm } = *self;
        let random = &mut generator(seed, u32::MAX, number);
        let steps = profile.longest.min(worker.length as usize);
        let swarm = is_swarm.then(|| Swarm::draw(steps, random));
        let mut walk = |shape| random::walk(shape, worker, explorer, seed, number);
        let executed = match algorithm {
            Algorithm::Random => return walk(Walk::UNIFORM),
            Algorithm::Irs => return walk(Walk { depth: irs::depth(number), ..Walk::UNIFORM }),
            Algorithm::Sparse => return walk(sparse::walk(profile, number)),
            Algorithm::Pct => execute(worker, explorer, swarm, &mut Pct::new(steps, random), random),
            Algorithm::Pct5000 => execute(worker, explorer, swarm, &mut Pct::new(5_000, random), random),
            Algorithm::Pos => execute(worker, explorer, swarm, &mut Pos::default(), random),
            Algorithm::Pctcp => execute(worker, explorer, swarm, &mut Pctcp::new(steps, random), random),
            Algorithm::Urw => execute(worker, explorer, swarm, &mut Urw::new(profile, None), random),
            Algorithm::Surw => execute(worker, explorer, swarm, &mut Surw::new(profile, random), random),
            _ => crate::bug!("{algorithm:?} has a search of its own"),
        };
        executed.err().unwrap_or_else(|| worker.taken(number))
    }
}
