//! Judges a sample that has failed beyond `max_delays`, while the search waits.
//!
//! Invariant: this works on a copy of the session, so the search within the bound keeps its assumptions.

use super::{Run, warm_up::WarmUp};
use crate::{
    harness::{
        bound::Distance,
        config::Expect,
        quiet,
        session::{Failure, Risks, Session, Standing, Unconfirmed},
    },
    replay::minimise::{ExactSearch, deviation_count},
};
use delay_core::live::Options;
use delay_explorers::{
    any::AnyExplorer,
    search::{
        Outcome, Program,
        strategies::{Ended, Judgement},
    },
};

/// How many failing samples are minimised before the samples beyond the bound stop. Samples of one bug minimise to different sizes.
pub(super) const MINIMISED_MAX: u32 = 32;

/// What the judge has found during one search. The search's session gets these afterwards.
pub(super) struct Judged {
    pub(super) risks: Risks,
    pub(super) unconfirmed: Vec<Unconfirmed>,
}

/// Ends the search if the failure is real, and is pinned or within the bound after minimising. Other failures go into `judged`.
pub(super) fn judge(
    mut session: Session<'_, '_>,
    explorer: &AnyExplorer,
    first: WarmUp,
    ended: Ended,
    Judged { risks, unconfirmed }: &mut Judged,
) -> Judgement {
    let retry = Judgement::Retry(Box::new(ended.options));
    let violation = ended.outcome.stop.finding().map(|finding| finding.violation.clone());
    match violation.as_ref().map(session.standing) {
        _ if session.expect == Expect::Fail => return Judgement::EndSearch(Box::new(ended)),
        Some(Standing::Pinned) => return Judgement::EndSearch(Box::new(ended)),
        Some(Standing::Accepted) => return retry,
        // The limit saves minimising failures that exceed `max_delays`. One that needs only a single fault always counts, so it goes on.
        _ if risks.minimised >= MINIMISED_MAX && !is_within_bound(&session, explorer, &ended) => {
            return Judgement::EndSamples;
        }
        Some(Standing::New) | None => {}
    }
    (session.budget, session.unconfirmed) = (session.budget.renewed(), Vec::new());
    // The trace of a later failure must not replace the trace of the smallest failure.
    let on_failure = if risks.smallest.is_none() { session.on_risk } else { &|_: &Failure| {} };
    (session.program.options, session.on_failure) = (ended.options, on_failure);
    let mut run = Run { first, ..Run::new(&mut session, explorer) };
    let settled = run.settle(ended.outcome);
    let options = Options { patience: u64::MAX, ..run.base };
    let (Some(Outcome { coverage, stop }), Some(failure)) = (settled, run.failure) else {
        unconfirmed.append(&mut session.unconfirmed);
        // If the assumptions are the same, the next failure is probably lost in the same way, so this attempt counts too.
        risks.minimised += u32::from(options == ended.options);
        return Judgement::Retry(Box::new(options));
    };
    let Some(finding) = stop.finding() else { crate::bug!("a confirmed failure has no finding") };
    let is_known = risks.distinct.iter().any(|known| known.is_like(&finding.violation));
    let exact_search = if is_known { ExactSearch::Skip } else { ExactSearch::Run };
    let (smallest, minimised) = session.minimise(explorer, finding, failure, exact_search);
    let (bound, standing) = (session.bound(), (session.standing)(&minimised.violation));
    if standing == Standing::Accepted && bound.has_extra_delays(minimised.distance()) {
        return retry;
    }
    if standing == Standing::Pinned || bound.includes(minimised.distance()) {
        let outcome = Outcome { coverage, stop: smallest.into() };
        return Judgement::EndSearch(Box::new(Ended { outcome, options: session.program.options }));
    }
    risks.minimised += 1;
    if !is_known {
        risks.distinct.push(minimised.violation.clone());
    }
    if risks.smallest.as_ref().is_none_or(|known| minimised.distance().deviations < known.distance().deviations) {
        let risk = risks.smallest.insert(minimised);
        session.narrate(explorer, &risk.trace, &mut risk.story);
        (session.on_risk)(risk);
    }
    retry
}

/// Whether the failure that has `ended` a turn is within the test's bound as it stands.
fn is_within_bound(session: &Session<'_, '_>, explorer: &AnyExplorer, ended: &Ended) -> bool {
    ended.outcome.stop.finding().is_some_and(|finding| {
        let program = Program { options: ended.options, ..session.program };
        let deviations = quiet::muted(|| deviation_count(&program, explorer, finding));
        session.bound().includes(Distance { delays: finding.delays().into(), deviations })
    })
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
