//! Algorithms that do not count delays. All but `sparse.rs` are published ones, to compare delaying explorers with.
//!
//! Those decide which process moves. The explorer only serves to write a failing execution down as deviations.
//!
//! The papers know threads or actors only. Here the clock and the faults are one more process each. The samplers choose uniformly
//! among the alternatives of one process: the branches of a `select!`, the messages of an unordered mailbox, the values of a `choose`.

mod irs;
pub(crate) mod pb;
mod pct;
mod pctcp;
mod pos;
mod profile;
mod scheduler;
mod sparse;
mod surw;
mod urw;

use super::{
    parallel::{Sample, Worker},
    random::{self, Walk},
    ss::generator,
};
use crate::any::AnyExplorer;
use delay_formats::settings::{Algorithm, Settings};
use pct::Pct;
use pctcp::Pctcp;
use pos::Pos;
use profile::Profile;
use scheduler::execute;
use surw::Surw;
use urw::Urw;

/// A sampling algorithm, ready to run. A sample depends only on the seed and its number.
pub(crate) struct Sampler<'a> {
    algorithm: Algorithm,
    explorer: &'a AnyExplorer,
    settings: &'a Settings,
    profile: Profile,
}

impl<'a> Sampler<'a> {
    /// Profiles the program if the algorithm needs that. The error is the trial run that ends the search.
    pub(crate) fn new(
        algorithm: Algorithm,
        explorer: &'a AnyExplorer,
        settings: &'a Settings,
        worker: &mut Worker<'_, '_>,
    ) -> Result<Self, Sample> {
        let profile = match algorithm {
            Algorithm::Pct | Algorithm::Pctcp | Algorithm::Urw | Algorithm::Surw | Algorithm::Sparse => {
                Profile::of(worker, explorer, settings.seed)?
            }
            _ => Profile::default(),
        };
        Ok(Self { algorithm, explorer, settings, profile })
    }

    pub(crate) fn sample(&self, worker: &mut Worker<'_, '_>, number: u64) -> Sample {
        let Self { algorithm, explorer, settings, ref profile } = *self;
        let random = &mut generator(settings.seed, u32::MAX, number);
        let executed = match algorithm {
            Algorithm::Random => return random::walk(Walk::UNIFORM, worker, explorer, settings, number),
            Algorithm::Irs => {
                return random::walk(
                    Walk { depth: irs::depth(number), ..Walk::UNIFORM },
                    worker,
                    explorer,
                    settings,
                    number,
                );
            }
            Algorithm::Sparse => {
                return random::walk(sparse::walk(profile, number), worker, explorer, settings, number);
            }
            Algorithm::Pct => execute(worker, explorer, &mut Pct::estimated(profile, random), random),
            Algorithm::Pct5000 => execute(worker, explorer, &mut Pct::new(5_000, random), random),
            Algorithm::Pos => execute(worker, explorer, &mut Pos::default(), random),
            Algorithm::Pctcp => execute(worker, explorer, &mut Pctcp::new(profile, random), random),
            Algorithm::Urw => execute(worker, explorer, &mut Urw::new(profile, None), random),
            Algorithm::Surw => execute(worker, explorer, &mut Surw::new(profile, random), random),
            _ => crate::bug!("{algorithm:?} has a search of its own"),
        };
        executed.err().unwrap_or_else(|| worker.taken(number))
    }
}
