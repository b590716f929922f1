//! Saves a failing schedule, and reports it.

use super::{
    pasted_test::test_to_paste,
    server::print_output,
    session::{Ended, Session},
    story::Story,
};
use crate::unchanged::settings_file;
use delay_driver::{
    driver::Divergence,
    execution::Execution,
    minimise::{Finding, confirm},
    races::pair_name,
};
use delay_formats::protocol::{self, Event, Verdict, quoted, suggested};
use delay_sim::wire::{Fact, Schedule};
use std::{collections::BTreeSet, io, path::Path};

/// A report fits on so many rows if it can. With its heading, that is 30.
const REPORT_ROWS: usize = 28;
/// The lines about the user's own locks, channels and atomics make a report longer, up to this many of them.
const ESSENTIAL_LINES_MAX: usize = 30;
/// However long the rest of a report is, its schedule gets so many lines.
const LINES_MIN: usize = 8;

/// The origin of a finding that the user has kept already.
pub(super) const FOUND_BY_A_PIN: &str = "found by a pin";

impl Session<'_> {
    /// Ends the test with a failing schedule that is not minimised yet, and needs no risk.
    pub(super) fn minimise_and_fail(
        &mut self,
        schedule: &Schedule,
        failure: &Execution,
        origin: &str,
    ) -> io::Result<Ended> {
        match confirm(&mut self.driver, schedule, failure, origin)? {
            Ok(finding) => self.fail(&finding),
            Err(divergence) => self.not_repeatable(&divergence),
        }
    }

    pub(super) fn fail(&mut self, found: &Finding) -> io::Result<Ended> {
        self.report(found, "")?;
        print_output(&found.execution, self.job, ..)?;
        Ok(Ended::new(self.failure_verdict(), &found.origin))
    }

    pub(super) fn not_repeatable(&self, divergence: &Divergence) -> io::Result<Ended> {
        self.emitter.send(Event::Warning { text: self.describe(divergence)? });
        Ok(self.inconclusive("not explored: a schedule failed once, but passed when it was repeated"))
    }

    /// The warning for a nondeterministic test.
    pub(super) fn describe(&self, Divergence(events): &Divergence) -> io::Result<String> {
        let mut lines = vec!["two runs of one schedule differed, so traces may not replay".to_owned()];
        for event in events.iter().flat_map(|events| events.iter()) {
            lines.push(format!("  step {}: {} at {}", event.step, event.process, self.names()?.place(event.site)));
        }
        let has_server = self.driver.runner.gateway.used().next().is_some();
        let source = if has_server {
            "depend on its server's timing or earlier data"
        } else {
            "read files that it changes, or its process id"
        };
        lines.push(format!("  does the test {source}?"));
        Ok(lines.join("\n"))
    }

    pub(super) fn failure_verdict(&self) -> Verdict {
        if self.job.policy.expects_failure { Verdict::ExpectedFailure } else { Verdict::Failed }
    }

    /// Reports the first of the `risks` that lead to each failure, and names the others. Each gets a trace of its own.
    pub(super) fn report_risks(&mut self, risks: &[Finding]) -> io::Result<()> {
        let mut titles = BTreeSet::new();
        for (index, found) in risks.iter().enumerate() {
            let suffix = match pair_name(found) {
                _ if index == 0 => String::new(),
                Some(_) => format!(".{}-{}", found.risk_names(), index + 1),
                None => format!(".{}", found.risk_names()),
            };
            let story = self.story(&found.execution)?;
            if titles.insert(story.title()) {
                self.report(found, &suffix)?;
            } else {
                let replay = self.command("replay", &self.save(&found.schedule, &story, &suffix)?, &found.execution);
                let text = format!("the risk `{}` leads to the same failure: {replay}", found.risk_names());
                self.emitter.send(Event::Note { text });
            }
            if let Some(kind) = pair_name(found).or(found.principal_risk().map(|risk| risk.to_string())) {
                self.emitter.send(Event::Risk { kind });
            }
        }
        Ok(())
    }

    /// The command that does `verb` with the trace of an `execution`.
    pub(super) fn command(&self, verb: &str, trace: &Path, execution: &Execution) -> String {
        let flags = self.job.server_flags.iter().map(|address| format!(" --server {}", quoted(&address.to_string())));
        let flags = flags.filter(|_| execution.has(Fact::UsesServer)).collect::<Vec<_>>().concat();
        suggested(&format!("{verb} {}{flags}", quoted(&self.job.shown(trace))))
    }

    /// Saves a finding in a trace whose name ends in `suffix`, and sends its report to the runner.
    fn report(&mut self, found: &Finding, suffix: &str) -> io::Result<()> {
        let neighbour = self.driver.passing_neighbour(&found.schedule)?;
        let story = self.story(&found.execution)?;
        let path = self.save(&found.schedule, &story, suffix)?;
        let [replay, pin] = ["replay", "pin"].map(|verb| self.command(verb, &path, &found.execution));
        let mut parts = Vec::from_iter(neighbour.map(|neighbour| story.why(&found.schedule, &neighbour)));
        parts.extend(self.driver.callables().and_then(|callables| test_to_paste(callables, &found.schedule)));
        let risks = found.risks.iter().map(|risk| format!("risk `{risk}`: {}", risk.assumption()));
        let advice = risks.chain((!self.job.policy.expects_failure).then(|| self.advice(found))).collect::<Vec<_>>();
        parts.extend(
            self.job
                .replaced_tokio
                .iter()
                .map(|version| format!("note: this ran on a newer tokio than the locked {version}")),
        );
        if self.driver.outside.has_unconfirmed_wait(&found.execution) {
            parts.push(
                "note: a wait in this schedule was too long to be repeated in real time, and was cut short".to_owned(),
            );
        }
        parts.extend((!advice.is_empty()).then(|| advice.join("\n")));
        let keep = if found.origin == FOUND_BY_A_PIN { String::new() } else { format!("keep it with:   {pin}\n") };
        parts.push(format!("replay it with: {replay}\n{keep}"));
        let rest = parts.join("\n\n");
        let with_lines = |most| format!("{}\n\n{rest}", story.report(&found.schedule, most));
        let least = story.essential_lines().clamp(LINES_MIN, ESSENTIAL_LINES_MAX);
        let fitting = (least..REPORT_ROWS).rev().map(with_lines).find(|report| report.lines().count() <= REPORT_ROWS);
        let report = fitting.unwrap_or_else(|| with_lines(least));
        let (title, trace_path) = (story.title(), Some(path.display().to_string()));
        if let Some(key) = pair_name(found) {
            self.emitter.send(Event::Cause { title: title.clone(), key });
        // One crash point can leave many states of the disk.
        } else if let Some(cause) = story.cause(&self.job.path).filter(|_| !found.execution.has(Fact::Crashes)) {
            // A delay at one line can show several bugs, so two failures also need the same message.
            let kind = if found.risks.is_empty() { title.clone() } else { found.risk_names() };
            self.emitter.send(Event::Cause { title: title.clone(), key: format!("{kind} {cause}") });
        }
        self.emitter.send(Event::Finding(protocol::Finding { title, report, trace_path, replay }));
        Ok(())
    }

    /// How to have the run judge the finding otherwise.
    fn advice(&self, found: &Finding) -> String {
        let lines = |setting: &str| settings_file::lines_to_paste(&self.job.binary_id, &self.job.path, setting);
        let (file, kinds) = (settings_file::FILE, found.risk_names());
        let Some(risk) = found.principal_risk() else {
            return format!(
                "until it is fixed, these lines in {file} make it a known failure:\n{}",
                lines("expect = \"fail\"")
            );
        };
        let denial = if found.risks.is_subset(&self.job.policy.denied) {
            "It fails the run because it is denied.".to_owned()
        } else {
            format!("`--deny {kinds}` makes it fail the run.")
        };
        if let Some(pair) = pair_name(found) {
            let lines = settings_file::lines_to_accept_races(&[&pair]);
            return format!("{denial} To accept it, use `--accept-risks`, or add to {file}:\n{lines}");
        }
        format!(
            "{denial} To accept it, use `--without {risk}` or `--accept-risks`, or add to {file}:\n{}",
            lines(&format!("accept = [\"{risk}\"]"))
        )
    }

    pub(super) fn story<'e>(&self, execution: &'e Execution) -> io::Result<Story<'e>> {
        let may_hold_secrets = !self.job.servers.is_empty() || execution.has(Fact::UsesServer);
        Ok(Story::of(self.names()?, execution, &self.driver.expected_panics(), may_hold_secrets))
    }

    /// One line on how `schedule` ends.
    pub(super) fn title(&mut self, schedule: &Schedule) -> io::Result<String> {
        let execution = self.driver.narrate(schedule)?;
        Ok(self.story(&execution)?.title())
    }
}
