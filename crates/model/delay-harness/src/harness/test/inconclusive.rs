//! How a test ends when its search has found nothing.

use super::{Ended, Run, finished};
use crate::harness::{
    config::{Config, Expect, Inconclusive},
    inspect::Inspected,
    session::Unconfirmed,
    warn,
};
use delay_formats::{
    coverage::{Corner, Doubt, Summary},
    profile,
    protocol::{ErrorKind, Verdict, quoted, suggested},
    verdict::Stop,
};

impl Run<'_, '_> {
    /// Saves the trace of a failure that is not confirmed. Returns the lines that name the failure and its replay.
    fn unconfirmed(&self, Unconfirmed { title, trace }: &Unconfirmed) -> String {
        let file = self.trace_file().with_extension("unconfirmed.trace");
        let replay = trace
            .as_ref()
            .filter(|trace| self.save(trace, &file))
            .map(|_| format!("\n  replay it with: {}", suggested(&format!("replay {}", quoted(&self.shown(&file))))));
        format!("\n  {title}{}", replay.unwrap_or_default())
    }

    pub(super) fn found_nothing(&self, inspected: &Inspected, config: &Config) -> Ended {
        let (report, only_failures) = (&inspected.report, inspected.only_failures.as_deref());
        let (name, mut coverage, mut summary) = (&self.name.path, report.sentences(), report.summary());
        if let Some(failure) = inspected.unconfirmed.as_ref().filter(|_| report.coverage.has_met(Corner::Unconfirmed)) {
            let lines = self.unconfirmed(failure);
            summary.insert_str(summary.find('\n').unwrap_or(summary.len()), &lines);
            coverage += &lines;
        }
        let is_interrupted = report.stop == Stop::Interrupted;
        let is_out_of_time = report.stop == Stop::Time;
        if is_out_of_time && !delay_core::IS_OPTIMISED && !self.emitter.is_heard() {
            let advice =
                "delay's engine is not optimised; `cargo delay test` searches further in the same time, and so does";
            warn::hint(&format!(
                "{advice} `cargo test` with these lines in the workspace's Cargo.toml:\n{}",
                profile::lines(&profile::ENGINE)
            ));
        }
        // One shard of several need not find the failure.
        if config.expect == Expect::Fail && !is_interrupted && config.shard.is_whole() {
            let message = format!("expected to find a failure, found none: {summary}");
            return self.error(ErrorKind::NotFound, message, Some(report));
        }
        let level = config.inconclusive.unwrap_or_default();
        let mut doubt = report.coverage.doubt(&report.stop);
        if let Some(task) = only_failures.filter(|_| doubt.is_none()) {
            (doubt, summary) =
                (Some(Doubt::OnlyFailures), format!("inconclusive: {}\n  {task}", Doubt::OnlyFailures.reason()));
        }
        if let (None, Inconclusive::Deny, Some(strict)) = (doubt, level, report.coverage.strict_doubt(&report.stop)) {
            let claim = summary.lines().next().unwrap_or_default();
            let remedy = if config.max_delays.is_some() { "lower" } else { "set" };
            summary = format!(
                "inconclusive: {}; {claim}\n  \"deny\" demands a finished search: {remedy} `max_delays`, or replace \"deny\" \
                 with `cargo delay test --strict`, which passes this test",
                strict.reason()
            );
            doubt = Some(strict);
        }
        if let Some(doubt) = doubt {
            let detail = only_failures.map_or_default(|text| format!("\n  {text}"));
            coverage = doubt.qualify(&coverage) + &detail;
            match level {
                Inconclusive::Deny if !is_interrupted && config.expect == Expect::Pass => {
                    let message = format!("{summary}\n  this is an error because `inconclusive` is \"deny\"");
                    return self.error(ErrorKind::Inconclusive, message, Some(report));
                }
                Inconclusive::Warn if !self.emitter.is_heard() => {
                    warn::once(&format!("warning: {name} is {summary}"));
                    warn::hint("set `inconclusive = \"allow\"` or `\"deny\"` to accept or fail such a test");
                }
                Inconclusive::Allow | Inconclusive::Warn | Inconclusive::Deny => {}
            }
        }
        if !self.emitter.is_heard() {
            println!("{name}: {summary}");
            if report.coverage.has_met(Corner::Unwatched) {
                warn::hint(
                    "`cargo test` does not watch memory shared through std's locks and atomics; `cargo delay test` does",
                );
            }
        }
        let is_open = doubt.is_some() || config.expect == Expect::Fail;
        let mut finished = finished(if is_open { Verdict::Unfinished } else { Verdict::Passed }, Some(report));
        let summary = if is_open {
            Summary { has_only_failures: doubt == Some(Doubt::OnlyFailures), ..summary.into() }
        } else {
            report.coverage.pass_summary(&report.stop)
        };
        (finished.coverage, finished.summary) = (coverage, Some(summary));
        Ended { finished, panics_with: None }
    }
}
