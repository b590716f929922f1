//! Runs a schedule more than once, to tell a bug that the schedule causes from a test that is not deterministic.

use super::sampler::Sampler;
use crate::harness::session::Session;
use delay_core::live::{Status, event::Event};
use delay_explorers::{
    any::AnyExplorer,
    search::{Program, Ran, finding, run},
};
use delay_formats::{
    limits,
    verdict::{Conclusion, place},
};

pub(in crate::harness) const REPEATED_STEPS_MAX: u64 = 1 << 12;

impl Session<'_, '_> {
    /// Runs the schedule without delays. Returns `None` if that gives no verdict.
    pub(super) fn passes_by_default(&self, program: &Program<'_>, explorer: &AnyExplorer) -> Option<bool> {
        let _silence = self.prints.silence();
        let mut program = *program;
        program.options.max_steps = program.options.max_steps.min(limits::LONG_STEPS);
        let mut live = program.live();
        match run(&mut live, explorer, &[], None, &mut self.budget.extended().meter()) {
            Ran::Through(Status::Violated) => Conclusion::from(finding(&live, Vec::new())).finding().map(|_| false),
            Ran::Through(_) => Some(true),
            _ => None,
        }
    }
}

/// Runs some schedules twice, and describes the first event that differs.
pub(super) fn difference(mut sampler: Sampler<'_, '_>) -> Option<String> {
    while sampler.steps < REPEATED_STEPS_MAX {
        let schedule = sampler.sample()?;
        let first = sampler.live.events().to_vec();
        sampler.follow(&schedule)?;
        if let Some(difference) = first_difference(&first, sampler.live.events()) {
            return Some(difference);
        }
    }
    None
}

pub(in crate::harness) fn first_difference(one: &[Event], other: &[Event]) -> Option<String> {
    let words = |event: Option<&Event>| {
        let Some(event) = event else { return "nothing more".to_owned() };
        let at = event.user_site().map_or_default(|site| format!(" at {}", place(site)));
        format!("{} {}{at}", event.process, event.action.to_string().replace('\n', " "))
    };
    let mut pairs = (0..one.len().max(other.len())).map(|at| (words(one.get(at)), words(other.get(at))));
    let (one, other) = pairs.find(|(one, other)| one != other)?;
    Some(format!("two runs of one schedule differ\n    first: {one}\n    then:  {other}"))
}
