//! Reports a failure that is beyond the test's `max_delays`.
//!
//! Invariant: unless the risk is denied, it changes neither the test's exit code nor its pins.

use super::{Ended, Run, pins::Pins, terms};
use crate::harness::{
    bound::BeyondBound,
    config::{Config, Resolved},
    session::Failure,
    warn,
};
use delay_formats::{
    coverage::LimitKind,
    numbers::count,
    protocol::{BEYOND_BOUND_RISK, Emitter, Event, Finding, Finished, Terms, Verdict},
    report::Row,
    symptom::{self, KIND_SEPARATOR, of_message, of_statement},
    trace::pin,
    verdict::Violation,
};
use std::{
    fs,
    path::Path,
    sync::atomic::{AtomicBool, Ordering},
};

const HOW_TO_DENY: &str = "`beyond_bound = \"deny\"`, `--deny beyond-bound` or DELAY_BEYOND_BOUND=deny";
const HOW_TO_TURN_OFF: &str = "`beyond_bound = \"off\"`, `--without beyond-bound` or DELAY_BEYOND_BOUND=off";

/// The findings that the settings file accepts for a test.
pub(super) struct Accepted<'a> {
    directory: &'a Path,
    test: &'a str,
    /// Each name, and whether a sample has had that finding.
    names: Vec<(&'a String, AtomicBool)>,
}

impl<'a> Accepted<'a> {
    pub(super) fn new(run: &'a Run<'_, '_>, resolved: &'a Resolved) -> Self {
        let names = resolved.accepted_findings.iter().filter(|_| resolved.config.beyond_bound != BeyondBound::Off);
        Self {
            directory: &run.manifest_dir,
            test: &run.name.path,
            names: names.map(|name| (name, false.into())).collect(),
        }
    }

    /// Whether a `violation` is accepted. If so, its finding counts as found.
    pub(super) fn contains(&self, violation: &Violation) -> bool {
        let name = name_of(violation, self.directory, self.test);
        let matching = || self.names.iter().filter(|(accepted, _)| **accepted == name);
        matching().for_each(|(_, is_found)| is_found.store(true, Ordering::Relaxed));
        matching().next().is_some()
    }

    /// Tells cargo-delay which findings were found, and counts those in the result.
    pub(super) fn tell(&self, emitter: &Emitter, finished: &mut Finished) {
        let mut found = 0;
        for (name, is_found) in &self.names {
            let is_found = is_found.load(Ordering::Relaxed);
            found += u64::from(is_found);
            emitter.send(Event::Accepted { name: (*name).clone(), is_found });
        }
        if found > 0 {
            let accepted = format!("{} beyond the bound", count(found, "accepted finding"));
            finished.summary.iter_mut().for_each(|summary| summary.extend_first_clause(&format!(", and {accepted}")));
            finished.coverage.extend(["\n  ", &accepted]);
        }
    }
}

/// The name under which the settings file accepts a `violation` of a `test`, whose package is in `directory`.
fn name_of(violation: &Violation, directory: &Path, test: &str) -> String {
    let kind = violation.kind();
    let symptom = match violation {
        Violation::Panic { message, place, .. } => {
            place.as_ref().and_then(|place| of_statement(directory, place, test)).unwrap_or_else(|| of_message(message))
        }
        Violation::Error { message } => format!("{kind} {}", of_message(message)),
        Violation::Monitor { monitor: name, message, .. } => format!("{kind} {name}: {}", of_message(message)),
        Violation::Invariant { name, .. } | Violation::Unhandled { state: name, .. } => format!("{kind} {name}"),
        Violation::Hot { monitor, .. }
        | Violation::Lasso { monitor, .. }
        | Violation::Temperature { monitor, .. }
        | Violation::DeadEnd { monitor: Some(monitor), .. } => format!("monitor {monitor} stays hot"),
        _ => kind.to_owned(),
    };
    [BEYOND_BOUND_RISK, &symptom].join(KIND_SEPARATOR)
}

impl Run<'_, '_> {
    /// Tells cargo-delay what to report if it has to kill the test. The new terms also allow time for minimising.
    pub(super) fn announce_risk(&self, risk: &Failure, resolved: &Resolved, pins: &Pins, path: Option<&Path>) {
        if !self.emitter.is_heard() {
            return;
        }
        let finding = self.risk_finding(risk, &resolved.config, pins, path);
        if resolved.config.bound().is_denied() && pins.problem.is_none() {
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
        let is_denied = config.bound().is_denied();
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
        let excess = config.bound().excess(risk.distance());
        finished.coverage.extend(["\n  ", &excess]);
        finished.summary.iter_mut().for_each(|summary| summary.limits.push(LimitKind::Remark.of(&excess)));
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
        self.emitter.send(Event::Risk { name: name_of(&risk.violation, &self.manifest_dir, name) });
        ended
    }

    fn risk_finding(&self, risk: &Failure, config: &Config, pins: &Pins, path: Option<&Path>) -> Finding {
        let mut finding = self.finding(risk, "found by a sample beyond the bound", path, pins);
        let deny = if config.bound().is_denied() { "it is denied by" } else { "deny it with:  " };
        let (package, test) = (&self.name.package, &self.name.path);
        let entry = format!(
            "To accept this finding under `cargo delay test`, use `--accept-risks`, or add to .config/delay.toml:\n\
             [[overrides]]\nfilter = 'package(={package}) & test(={test})'\n{}",
            symptom::setting([&name_of(&risk.violation, &self.manifest_dir, test)])
        );
        let advice = format!(
            "risk `{BEYOND_BOUND_RISK}`: {}\n{deny} {HOW_TO_DENY}\nturn it off by: {HOW_TO_TURN_OFF}\n{entry}",
            config.bound().excess(risk.distance())
        );
        finding.report.rows.extend([Row::BLANK, Row::Verbatim(advice)]);
        finding
    }
}
