//! Runs the search, and completes its report: a failure is minimised and narrated.

use crate::{
    harness::{
        report::Report,
        session::{Risks, Session, Work},
    },
    replay::minimise::ExactSearch,
};
use delay_core::live::{inputs, native::platform};
use delay_explorers::any::AnyExplorer;
use delay_formats::{
    coverage::{Corner, OutOfMemory},
    limits,
    settings::fault::Kind,
    verdict::Stop,
};

impl Session<'_, '_> {
    pub(in crate::harness) fn explore(&mut self, explorer: &AnyExplorer) -> Report {
        let silence = self.prints.silence();
        let mut report = super::run(self, explorer);
        let (Stop::Found(finding), Some(first)) = (report.stop.clone(), report.failure.clone()) else {
            report.coverage.out_of_memory = (report.stop == Stop::Memory).then(|| self.out_of_memory()).flatten();
            let requested = Kind::ALL.into_iter().filter(|kind| self.requested_faults.left(*kind) > 0);
            report.coverage.totals.requested_faults = requested.map(Kind::bit).sum();
            if report.stop == Stop::Exhausted {
                // The flag's faults count as applied only if there was something for them to happen to.
                let totals = &mut report.coverage.totals;
                totals.possible_faults &= totals.met_faults | !totals.requested_faults;
            }
            if !self.unconfirmed.is_empty() {
                report.coverage.totals.corners |= Corner::Unconfirmed.bit();
            }
            let impossible = self.impossible(&report);
            if self.settings.shard.is_whole() {
                report.stop = impossible.map_or(report.stop, Stop::Impossible);
            } else {
                // What this shard did not meet the others may have met.
                report.coverage.unmet = impossible;
            }
            return report;
        };
        self.risks = Risks::default();
        if matches!(self.work, Work::Find) {
            return report;
        }
        let (_, mut failure) = self.minimise(explorer, &finding, first, ExactSearch::Run);
        let path = self.narrate(explorer, &failure.trace, &mut failure.story);
        drop(silence);
        self.prints.show(&mut self.narrator(&failure.trace), &path, "the failing execution once more");
        Report { failure: Some(failure), ..report }
    }

    /// Names the failures beyond the bound that the risk does not show.
    pub(in crate::harness) fn notes_on_other_failures(&self) -> Vec<String> {
        let risk = self.risks.smallest.as_ref();
        let others = self.risks.distinct.iter().filter(|other| !risk.is_some_and(|it| it.violation.is_like(other)));
        others.map(|other| format!("another failure is beyond `max_delays`: {}", other.title())).collect()
    }

    /// Where the memory has gone; none if it was `max_cache` that stopped the search. The search is freed by now, so what stays is the program's.
    fn out_of_memory(&self) -> Option<OutOfMemory> {
        platform::trim_heap();
        let (room, executions) = (self.budget.room(), (self.executions)().max(1));
        let (limit, left) = (room.bytes()?, room.taken().saturating_sub(inputs::term_bytes() as u64));
        let leaked = (left > limit / 3).then_some(left / executions);
        let has_room_for = |cache: u64| cache.saturating_mul(2 * limits::KEPT_PER_CACHE) <= limit;
        (leaked.is_some() || !self.settings.limits.cache.is_some_and(has_room_for))
            .then_some(OutOfMemory { limit, leaked })
    }

    /// What was asked for though there is nothing it could happen to: the test does not test what it seems to.
    fn impossible(&self, outcome: &Report) -> Option<String> {
        if matches!(
            outcome.stop,
            Stop::Nondeterministic(_)
                | Stop::Unsound(_)
                | Stop::Impossible(_)
                | Stop::Interrupted
                | Stop::Unsupported(_)
        ) || outcome.coverage.out_of_memory.is_some()
        {
            return None;
        }
        if let Some(places) = outcome.coverage.vain_assumptions().filter(|_| outcome.stop == Stop::Exhausted) {
            return Some(format!("`assume` ends every execution, so nothing is tested: {places}"));
        }
        // How far an unfinished search has come depends on the machine. It has seen the whole set-up once its baseline is complete.
        if !outcome.stop.is_end() && !outcome.coverage.passes_by_baseline(&outcome.stop) {
            return None;
        }
        let (faults, totals) = (self.own_faults, &outcome.coverage.totals);
        // Where not everything was seen, a message may still come that something can happen to.
        let had = if outcome.stop == Stop::Exhausted { totals.met_faults } else { totals.possible_faults };
        let is_idle = |kind: &Kind| faults.left(*kind) > 0 && had & kind.bit() == 0;
        if let Some(kind) = Kind::ALL.into_iter().find(is_idle) {
            return Some(format!("faults({} = ..) can never happen: {}", kind.name(), missing(kind)));
        }
        let (link, _) = totals.links.iter().find(|(_, matched)| !matched && outcome.stop.is_end())?;
        Some(format!("the faults of a {link} can never happen: no message matched it; are its names right?"))
    }
}

/// What a kind of fault needs and the test does not have.
fn missing(kind: Kind) -> &'static str {
    match kind {
        Kind::Drop | Kind::Delay => {
            "no message is sent over a `delay::net::Network`, or every message uses a link with faults of its own"
        }
        Kind::Duplicate => "no message that can be copied is sent; give the network a payload with `.cloned()`",
        Kind::Reorder => "no two messages are kept in order (Delivery::Fifo or PerSender) at an endpoint",
        Kind::Partition | Kind::PartialPartition => "the test starts fewer than two nodes (`delay::node::Node`)",
        Kind::Crash | Kind::Restart => {
            "the test starts no node (`delay::node::Node`), or every node has a fault budget of its own"
        }
    }
}
