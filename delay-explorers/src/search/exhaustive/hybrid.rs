//! SES until its budget, then SS from the frontier.
//!
//! Source: the paper's future work. It rests on the frontier's invariant: every reachable state not visited is reachable
//! through a frontier state's remaining choices. A sample picks a frontier state uniformly, takes its next choice, and
//! spends further delays from there; an execution that extends it by b delays is drawn with probability at least
//! 1/(|F| U^b).

use super::{frontier::Frontier, turns};
use crate::search::{
    context::{Context, Outcome},
    sampling::ss,
    saved::{Keep, Sampled, Start},
};
use delay_core::live::native::platform;
use delay_formats::{
    settings::Settings,
    verdict::{Conclusion::Finished, Stop},
};

/// Runs SES, then SS.
pub(crate) fn search(context: &Context<'_, '_>, keep: &Keep<'_>) -> Outcome {
    let settings = context.settings;
    let mut sampled = if let Some(sampled) = keep.sampled(settings) {
        sampled
    } else {
        // Half of the time each, unless a budget of states or memory ends the first part earlier.
        let half = Context { budget: context.budget.until(50), ..*context };
        let (Outcome { mut coverage, stop }, frontiers) = turns::search(&half, keep);
        let is_left = frontiers.iter().any(|frontier| !frontier.entries.is_empty());
        if !is_left || !matches!(stop, Finished(Stop::Time | Stop::States | Stop::Memory)) {
            return Outcome { coverage, stop };
        }
        let waiting = frontiers.iter().flat_map(Frontier::deviations);
        let starts: Vec<Start> = waiting.map(|(deviations, from)| Start { deviations, from }).collect();
        drop(frontiers);
        platform::trim_heap();
        coverage.sampled_frontier = starts.len() as u64;
        Sampled { before: Some(Box::new(coverage.clone())), ..Sampled::from_starts(coverage, starts) }
    };
    // What the statement says of states and transitions is the exhaustive part's.
    let Some(visited) = sampled.before.clone() else { crate::bug!("samples from a frontier that nobody left") };
    let beyond = Settings { max_delays: settings.max_delays.map(|max| max - visited.bound.min(max)), ..*settings };
    let stop = ss::strata(&Context { settings: &beyond, ..*context }, keep, &mut sampled);
    let mut coverage = sampled.coverage;
    (coverage.bound, coverage.completed_bound) = (visited.bound, visited.completed_bound);
    (coverage.transitions, coverage.executions) = (visited.transitions, visited.executions);
    Outcome { coverage, stop }
}
