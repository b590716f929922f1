//! Judges a sample that has failed beyond `max_delays`, while the search waits.
//!
//! Invariant: this works on a copy of the session, so the search within the bound keeps its assumptions.

use super::{Run, warm_up::WarmUp};
use crate::harness::{
    config::Expect,
    session::{Failure, Session},
};
use delay_core::live::Options;
use delay_explorers::{
    any::AnyExplorer,
    search::{
        Outcome,
        strategies::{Ended, Judgement},
    },
};
use std::cell::OnceCell;

/// Leaves the failure in `risk` if it is real, and still exceeds the bound after minimising.
pub(super) fn judge(
    mut session: Session<'_, '_>,
    explorer: &AnyExplorer,
    first: WarmUp,
    ended: Ended,
    risk: &OnceCell<Failure>,
) -> Judgement {
    if session.expect == Expect::Fail {
        return Judgement::EndSearch(Box::new(ended));
    }
    if risk.get().is_some() {
        return Judgement::EndSamples;
    }
    if ended.outcome.stop.finding().is_some_and(|finding| (session.is_accepted)(&finding.violation)) {
        return Judgement::Retry(Box::new(ended.options));
    }
    session.budget = session.budget.renewed();
    (session.program.options, session.on_failure) = (ended.options, session.on_risk);
    let mut run = Run { first, ..Run::new(&mut session, explorer) };
    let Some(Outcome { coverage, stop }) = run.settle(ended.outcome) else {
        let options = Options { patience: u64::MAX, ..run.base };
        // Under the same assumptions, every further failure would take the same time and be lost in the same way.
        return if options == ended.options { Judgement::EndSamples } else { Judgement::Retry(Box::new(options)) };
    };
    let (Some(finding), Some(failure)) = (stop.finding(), run.failure) else { return Judgement::EndSamples };
    let (smallest, minimised) = session.minimise(explorer, finding, failure.clone());
    if session.settings.max_delays.is_none_or(|bound| smallest.delays() <= bound) {
        let outcome = Outcome { coverage, stop: smallest.into() };
        return Judgement::EndSearch(Box::new(Ended { outcome, options: session.program.options }));
    }
    let mut failure = if (session.is_accepted)(&minimised.violation) { failure } else { minimised };
    session.narrate(explorer, &failure.trace, &mut failure.story);
    risk.get_or_init(|| failure);
    Judgement::EndSamples
}

impl Run<'_, '_, '_> {
    /// The outcome once it rests on no doubted assumption; none if only a new search could tell.
    pub(super) fn settle(&mut self, mut outcome: Outcome) -> Option<Outcome> {
        loop {
            match self.judge(outcome) {
                Ok(settled) => return Some(settled),
                Err(_) => outcome = self.retrace()?,
            }
        }
    }
}
