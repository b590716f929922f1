//! Tries whether a failure needs its order of tasks at all. One that was sampled, or found again with shorter steps, can have hundreds
//! of delays around the one lost message that matters.

use delay_core::{
    ids::Process,
    live::Live,
    world::{Choice, World},
};
use delay_explorers::{
    any::AnyExplorer,
    search::execution::driven::{Driven, Position},
};
use delay_formats::verdict::Finding;
use std::collections::{BTreeMap, VecDeque};

/// For each process, the alternatives that it took where it had several, and whether each was a fault.
type Decisions = BTreeMap<Process, VecDeque<(u32, bool)>>;

/// The same failure in the explorer's order, with only its faults or with all that each process decided by itself.
pub(super) fn untangle(live: &mut Live<'_>, explorer: &AnyExplorer, finding: &Finding) -> Option<Finding> {
    let decisions = decisions(live, explorer, finding)?;
    [true, false].into_iter().find_map(|only_faults| {
        let (mut driven, mut left) = (Driven::begin(live, explorer), decisions.clone());
        while let Some(first @ Choice { process, .. }) = driven.first() {
            let count = alternatives(driven.live.world(), process);
            let next = left.get_mut(&process).filter(|_| count > 1).and_then(VecDeque::pop_front);
            let next = next.filter(|(alternative, is_fault)| *alternative < count && (*is_fault || !only_faults));
            driven.step(next.map_or(first, |(alternative, _)| Choice { process, alternative }))?;
        }
        driven
            .finding()
            .filter(|found| found.violation.is_like(&finding.violation) && found.delays() < finding.delays())
    })
}

fn decisions(live: &mut Live<'_>, explorer: &AnyExplorer, finding: &Finding) -> Option<Decisions> {
    Driven::begin(live, explorer).go_to(&Position::of(finding))?;
    let (path, mut decisions) = (live.path().to_vec(), Decisions::new());
    let mut driven = Driven::begin(live, explorer);
    for choice in path {
        let world = driven.live.world();
        let (count, faults) = (alternatives(world, choice.process), world.state.environment.faults());
        driven.step(choice)?;
        if count > 1 {
            let is_fault = driven.live.world().state.environment.faults() > faults;
            decisions.entry(choice.process).or_default().push_back((choice.alternative, is_fault));
        }
    }
    Some(decisions)
}

fn alternatives(world: &World, process: Process) -> u32 {
    world.state.choosing().map_or_else(|| world.state.alternatives_of(process), |(_, outcomes)| outcomes)
}
