//! A result as its author reads it: one plain line, and at most two of advice. [`Coverage::sentences`] has the details.

use super::{Corner, Coverage, Doubt, Limit, LimitKind, OutOfMemory, Part, Summary, bytes, count};
use crate::{
    numbers::about_bytes,
    settings::{Algorithm, Cache, Family, Reduction},
    verdict::Stop,
};

impl Coverage {
    /// What was covered, what that rests on, and what to do if it is too little.
    pub fn summary(&self, stop: &Stop) -> String {
        if let Stop::Found(_) = stop {
            return self.how_found() + &self.condition_of_finding();
        }
        let doubt = self.doubt(stop);
        let mut conditions: Vec<String> = self.conditions(doubt, stop).iter().map(Limit::to_string).collect();
        let mut headline = match doubt {
            Some(doubt) => format!("inconclusive: {}", self.cause(doubt, stop)),
            None => self.claim(stop, if conditions.is_empty() { "" } else { ", except as noted" }),
        };
        if let Some(remark) = self.shard_remark() {
            headline = format!("{headline} ({remark})");
        }
        if self.has_met(Corner::NoReturn) && doubt != Some(Doubt::NoReturn) {
            headline.extend(["; ", Corner::NoReturn.line()]);
        }
        if let Some(held) = self.totals.conditions.all_held() {
            headline.extend(["; ", &held]);
        }
        let advice = doubt.and_then(|doubt| self.advice(doubt, stop));
        let first = (advice.is_none() && !conditions.is_empty()).then(|| conditions.remove(0));
        let rest = (!conditions.is_empty()).then(|| conditions.join("; "));
        [Some(headline), advice, first, rest].into_iter().flatten().collect::<Vec<_>>().join("\n  ")
    }

    /// A pass as the command shows it: the main claim, and the limits of that claim, which become footnotes.
    #[doc(hidden)]
    pub fn pass_summary(&self, stop: &Stop) -> Summary {
        let mut limits = self.conditions(None, stop);
        let mut claim = if self.passes_by_baseline(stop) && !self.is_complete(stop) {
            limits.extend(
                self.baseline
                    .as_ref()
                    .and_then(|baseline| Some(LimitKind::Remark.of(baseline.long_wait.as_ref()?.words()))),
            );
            self.main_claim() + &self.shortfall(stop)
        } else {
            self.claim(stop, if limits.is_empty() { "" } else { ", except as noted" })
        };
        if let Some(held) = self.totals.conditions.all_held() {
            claim.extend([", and ", &held]);
        }
        let no_return = self.has_met(Corner::NoReturn).then(|| Corner::NoReturn.line().to_owned());
        limits.extend(no_return.into_iter().chain(self.shard_remark()).map(|text| LimitKind::Remark.of(text)));
        // Beside a `PASS`, the label "still open" would read like the result `OPEN`.
        limits.iter_mut().filter(|it| it.kind == LimitKind::StillOpen).for_each(|it| it.kind = LimitKind::Remark);
        Summary { limits, ..claim.into() }
    }

    /// The bound that the test has asked for, or else the one that reaches furthest, and the single faults. Without those, the work done.
    fn main_claim(&self) -> String {
        let asked = self.bounds().find(|bound| self.max_delays == Some(bound.delays));
        let delays = asked.or(self.bounds().find(|bound| bound.delays > 0)).map(|bound| bound.extent());
        let covered: Vec<String> = delays.into_iter().chain(self.swept_faults().map(|(faults, _)| faults)).collect();
        if !covered.is_empty() {
            return format!("no failure found with {}", covered.join(", or "));
        }
        let schedules = self.baseline.as_ref().map_or(0, |baseline| baseline.schedules) + self.probed;
        let visited = (self.executions > 0 || schedules == 0).then(|| self.size());
        let work: Vec<String> =
            visited.into_iter().chain((schedules > 0).then(|| count(schedules, "schedule"))).collect();
        format!("no failure found in {}", work.join(" and "))
    }

    fn shard_remark(&self) -> Option<String> {
        let Part::Of(shard) = self.part else { return None };
        (!shard.is_whole())
            .then(|| format!("shard {} of {}; `cargo delay merge` joins them", shard.number(), shard.of()))
    }

    /// The text names no number of delays: the schedule has its own number, once it is minimised.
    fn how_found(&self) -> String {
        match self.algorithm.family() {
            Family::Exhaustive | Family::Hybrid if self.probed == 0 && self.strata.is_empty() => match self.states {
                0 => "found in the first schedule".to_owned(),
                _ => format!("found after {}", self.size()),
            },
            _ => "found in a sample".to_owned(),
        }
    }

    fn claim(&self, stop: &Stop, except: &str) -> String {
        let (size, by) = (self.size(), self.by_whom());
        let is_ses = self.algorithm.family() != Family::Random && self.strata.is_empty();
        if is_ses && self.is_complete(stop) {
            let what = match (self.counts_states(), self.reduction == Reduction::Dpor || self.has_movers) {
                (true, _) => "reachable state visited",
                (false, true) => "execution visited up to the order of independent steps",
                (false, false) => "execution visited",
            };
            let inputs = if self.totals.inputs.is_some() { ", for all values of the inputs" } else { "" };
            return format!("every {what}{by}{except}: {size}{inputs}");
        }
        if self.passes_by_baseline(stop) {
            return self.claim_with_baseline(stop);
        }
        let length = match self.truncated {
            0 if self.longest == 0 => "in executions that never end".to_owned(),
            0 => format!("in executions of up to {}", count(self.longest, "step")),
            cut => format!("with {} cut short by `max_steps` or the `horizon`", count(cut, "execution")),
        };
        match self.algorithm {
            Algorithm::Pb => format!("no failure found within {}: {size}, {length}", self.preemptions()),
            Algorithm::Concolic => format!("no failure found in {size}, {length}"),
            _ if is_ses && let Some(bound) = self.exact_bound() => {
                format!("no failure found in {}{by}: {size}", bound.words())
            }
            _ if is_ses => format!("no failure found in {size} visited{by} with up to {}, {length}", self.delays()),
            _ if self.truncated == 0 => format!("no failure found in {size}"),
            _ => format!("no failure found in {size}, {length}"),
        }
    }

    /// What is exhaustive, then what is not.
    fn claim_with_baseline(&self, stop: &Stop) -> String {
        let baseline = self.baseline.clone().unwrap_or_default();
        let visited = match stop {
            Stop::Delays if self.max_delays.is_some() && self.completed_bound == self.max_delays => {
                Some(format!("{} with up to {}", self.size(), self.delays()))
            }
            _ => (self.executions > 0 || baseline.schedules == 0).then(|| self.size()),
        };
        let counted = [(baseline.schedules, "baseline schedule"), (self.probed, "sample")];
        let counted = counted.into_iter().filter(|(number, _)| *number > 0).map(|(number, what)| count(number, what));
        let others = visited.into_iter().chain(counted).collect::<Vec<_>>().join(", ");
        let shortfall = self.shortfall(stop);
        let found = match (self.main_bounds(), self.swept_faults().map(|(faults, _)| faults)) {
            (Some(bounds), Some(fault)) => {
                format!("no failure found in {bounds}, nor with {fault}{shortfall}; also tried: {others}")
            }
            (Some(bounds), None) => format!("no failure found in {bounds}{shortfall}; also tried: {others}"),
            (None, Some(fault)) => format!("no failure found with {fault}{shortfall}; also tried: {others}"),
            (None, None) => format!("no failure found in {others}{shortfall}"),
        };
        found + &baseline.long_wait.map_or_default(|wait| format!("; {}", wait.words()))
    }

    fn counts_states(&self) -> bool {
        self.cache != Cache::Off && self.reduction == Reduction::None
    }

    /// How much was looked at.
    fn size(&self) -> String {
        let visited = if self.counts_states() {
            format!("{}{}", self.at_most(), count(self.states, "state"))
        } else {
            count(self.executions, "execution")
        };
        let samples = count(self.strata.iter().map(|stratum| stratum.samples).sum(), "sampled execution");
        match self.algorithm.family() {
            Family::Random => count(self.executions + self.truncated, "sampled execution"),
            Family::Stratified => samples,
            Family::Hybrid if !self.strata.is_empty() => format!("{visited} and {samples}"),
            Family::Exhaustive | Family::Hybrid => visited,
        }
    }

    /// Why it is no pass, and how far it got.
    fn cause(&self, doubt: Doubt, stop: &Stop) -> String {
        let why = match (doubt, stop) {
            (Doubt::Unfinished, Stop::Time) => "stopped by its time budget".to_owned(),
            (Doubt::Unfinished, Stop::States) => "stopped by its state budget".to_owned(),
            (Doubt::Unfinished, Stop::Memory) => format!("stopped by {}", self.memory_limit()),
            (Doubt::Unfinished, Stop::Interrupted) => "interrupted".to_owned(),
            (Doubt::UnmetCondition, _) => self.unmet_conditions().unwrap_or_default(),
            (Doubt::IdleFaults, _) => self.idle_faults().unwrap_or_default(),
            _ => doubt.reason().to_owned(),
        };
        let sampled = if self.probed == 0 { String::new() } else { format!(" and {}", count(self.probed, "sample")) };
        let baseline = self.baseline.as_ref().filter(|baseline| !baseline.is_complete());
        let baseline = baseline.map_or_default(|baseline| format!("; {}", baseline.progress()));
        let other = if doubt == Doubt::Unconfirmed { "other " } else { "" };
        format!("{why}; no {other}failure found in {}{sampled}{baseline}", self.size())
    }

    /// Which limit on memory was reached, and by what.
    pub(super) fn memory_limit(&self) -> String {
        let Some(OutOfMemory { limit, leaked }) = self.out_of_memory else {
            return format!("its memory budget, a `max_cache` of {}", bytes(self.cache_max));
        };
        match leaked.map(about_bytes) {
            Some(leaked) => {
                format!("its memory limit of {}, as the program leaks about {leaked} an execution", about_bytes(limit))
            }
            None => format!("its memory limit of {}, as the search has grown", about_bytes(limit)),
        }
    }

    /// The one thing that is most likely to help; none where a condition says it.
    fn advice(&self, doubt: Doubt, stop: &Stop) -> Option<String> {
        let advice = match (doubt, stop) {
            (Doubt::UnmetCondition, _) => self.advice_on_conditions(stop),
            (Doubt::IdleFaults, _) => {
                "faults need a `delay::net::Network` or a `Node`; filter this test out of runs with --faults"
            }
            (Doubt::NoChoice, _) => {
                "either the test is sequential, or its tasks, channels and timers are not those of `delay`"
            }
            (
                Doubt::CutOff
                | Doubt::SetOnce
                | Doubt::Uncontrolled
                | Doubt::Races
                | Doubt::Inputs
                | Doubt::UnmatchedLink
                | Doubt::UnreleasedLink
                | Doubt::Undecided
                | Doubt::Unconfirmed
                | Doubt::OnlyFailures,
                _,
            )
            | (_, Stop::Interrupted) => return None,
            (_, Stop::Memory) => match self.out_of_memory {
                Some(OutOfMemory { leaked: Some(_), .. }) => {
                    "look for a cycle of `Arc`s, a static that grows, or prints that `cargo test` captures"
                }
                Some(_) => "raise `max_memory` (--max-memory for the whole run)",
                None => "raise `max_cache`",
            },
            (Doubt::NoReturn, _) if self.baseline.as_ref().is_some_and(|it| it.long_wait.is_some()) => {
                "the body takes very many steps: shorten its waits, or let timers tick less often in the test"
            }
            (Doubt::Unfinished | Doubt::NoReturn, _) if self.baseline.as_ref().is_some_and(|it| it.cut > 0) => {
                "raise `max_steps`"
            }
            (Doubt::Unfinished | Doubt::NoReturn, _) if self.has_met(Corner::LongBody) => {
                "the body may hang in a loop that polls; if it is meant to run for ever, set `endless = true`"
            }
            (_, Stop::States) => "raise `max_states`",
            (Doubt::AllCut, _) if self.truncated == 0 => "an `assume` ends every execution",
            (Doubt::AllCut, _) if self.totals.is_body_running => "raise `max_steps`",
            (Doubt::AllCut, _) => {
                let task = self.totals.still_running.as_deref().unwrap_or("a task");
                return Some(format!(
                    "{task} was still running at the limit: set `end = \"body\"` if the test is over when its body returns"
                ));
            }
            _ if matches!(self.algorithm.family(), Family::Stratified | Family::Random) => {
                "set `samples` to the number of samples that is enough"
            }
            _ if self.baseline.is_none() && self.max_delays.is_none() => {
                "set `max_delays` to the number of delays that is enough"
            }
            _ => "raise `budget` (--budget for the whole run)",
        };
        Some(advice.to_owned())
    }

    /// The limits of the claim that the program has met.
    fn conditions(&self, doubt: Option<Doubt>, stop: &Stop) -> Vec<Limit> {
        // That a condition can never hold is a claim too, with the same gaps as a pass.
        let corners = self.corners(matches!(doubt, None | Some(Doubt::UnmetCondition)));
        let is_listed = |corner| match corner {
            // The headline says that the body never returned.
            Corner::NoReturn => false,
            // Delays count steps, and the futures of a task become ready in steps of their own. So a bound holds as it is stated.
            Corner::Together => *stop == Stop::Exhausted,
            _ => true,
        };
        let mut limits: Vec<_> = corners.filter(|(corner, _)| is_listed(*corner)).map(|(_, limit)| limit).collect();
        let unmet = self.unmet_conditions().filter(|_| doubt != Some(Doubt::UnmetCondition));
        limits.extend(unmet.map(|text| LimitKind::Remark.of(text)));
        let idle = self.idle_faults().filter(|_| doubt != Some(Doubt::IdleFaults));
        limits.extend(idle.map(|text| LimitKind::Remark.of(text)));
        self.remarks(|limit| limits.push(limit));
        self.gaps_of_inputs(&mut |text| limits.push(LimitKind::Remark.of(text)));
        if self.lassos.is_some_and(|looked| looked.unconfirmed > 0) {
            limits.push(
                LimitKind::StillOpen.of("a loop seemed to be endless, but running the loop did not confirm that"),
            );
        }
        // A search that has not finished claims nothing that could be left open.
        limits.retain(|limit| doubt != Some(Doubt::Unfinished) || limit.kind != LimitKind::StillOpen);
        limits
    }
}
