//! Reports a failure that has more delays than the test's `max_delays`.
//!
//! Invariant: unless the risk is denied, it changes neither the test's exit code nor its pins.

use super::{Ended, Run, pins::Pins, terms};
use crate::harness::{
    config::{BeyondBound, Config, Resolved},
    session::Failure,
    warn,
};
use delay_formats::{
    protocol::{BEYOND_BOUND_RISK, Event, Finding, Terms, Verdict},
    trace::pin,
};
use std::{fs, path::Path, sync::atomic::Ordering};

const HOW_TO_DENY: &str = "`beyond_bound = \"deny\"`, `--deny beyond-bound` or DELAY_BEYOND_BOUND=deny";
const HOW_TO_ACCEPT: &str = "`beyond_bound = \"off\"`, `--without beyond-bound` or DELAY_BEYOND_BOUND=off";

impl Run<'_, '_> {
    /// Tells cargo-delay what to report if it has to kill the test. The new terms also allow time for minimising.
    pub(super) fn announce_risk(&self, risk: &Failure, resolved: &Resolved, pins: &Pins, path: Option<&Path>) {
        if !self.emitter.is_heard() {
            return;
        }
        let finding = self.risk_finding(risk, &resolved.config, pins, path);
        if resolved.config.beyond_bound == BeyondBound::Deny && pins.problem.is_none() {
            self.emitter.send(Event::Finding(finding.clone()));
        }
        self.emitter.send(Event::Terms(Terms { risk: Some(finding), ..terms(resolved, pins.error_if_open(resolved)) }));
    }

    /// Adds a risk, saved in the file `path`, to the result of the search within the bound.
    pub(super) fn judge_risk(
        &self,
        mut ended: Ended,
        risk: &Failure,
        resolved: &Resolved,
        pins: &Pins,
        path: Option<&Path>,
    ) -> Ended {
        let (name, config) = (&self.name.path, &resolved.config);
        let is_denied = config.beyond_bound == BeyondBound::Deny;
        if self.is_flaky(resolved, risk) {
            if is_denied {
                return self.flaky(risk, path);
            }
            // If the trace cannot be removed, nothing refers to it.
            let _ = path.map(fs::remove_file);
            self.warn(format!(
                "{name} is not deterministic: one schedule beyond `max_delays` both passes and fails: {}",
                risk.violation
            ));
            return ended;
        }
        self.save_notes(&risk.trace, &risk.story);
        let finding = self.risk_finding(risk, config, pins, path);
        let finished = &mut ended.finished;
        for statement in finished.summary.iter_mut().chain([&mut finished.coverage]) {
            statement.extend(["\n  ", &config.excess(risk.trace.delays)]);
        }
        if is_denied {
            self.say(&format!("{name}: {}", finding.report));
            if pins.lack(&risk.violation) {
                self.hand_to_insta(&pin::name(&risk.trace), &risk.trace);
            }
            (finished.verdict, ended.panics_with) = (Verdict::Failed, Some(format!("{name}: {}", risk.violation)));
        } else if !self.emitter.is_heard() {
            warn::once(&format!("warning: {name} has a RISK: {}", finding.report));
        } else if finished.verdict.is_success() && !self.interrupted.load(Ordering::Relaxed) {
            // An error or an interruption fails the run, which a risk must not hide.
            finished.verdict = Verdict::Risk(BEYOND_BOUND_RISK.to_owned());
        }
        self.emitter.send(Event::Finding(finding));
        ended
    }

    fn risk_finding(&self, risk: &Failure, config: &Config, pins: &Pins, path: Option<&Path>) -> Finding {
        let finding = self.finding(risk, "found by a sample beyond the bound", path, pins);
        let deny = if config.beyond_bound == BeyondBound::Deny { "it is denied by" } else { "deny it with:  " };
        let report = format!(
            "{}\nrisk `{BEYOND_BOUND_RISK}`: {}\n{deny} {HOW_TO_DENY}\naccept it with: {HOW_TO_ACCEPT}\n",
            finding.report,
            config.excess(risk.trace.delays)
        );
        Finding { report, ..finding }
    }
}
