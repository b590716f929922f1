//! Saves a failing schedule, and reports it.

use super::{
    attributes::suggest_attribute,
    pasted_test::test_to_paste,
    server::print_output,
    session::{Ended, Session},
    story::{Story, report::Size, timeline::LogFilter, why::Why},
    user_files::permission_note,
};
use crate::unchanged::settings_file;
use delay_driver::{
    driver::{Divergence, Runner as _},
    execution::{Execution, mismatch::Mismatch},
    need::Halt,
    races::{pair_key, pair_name},
    risk::Risk,
    search::{
        contrast::Contrast,
        minimise::{Finding, Unconfirmed, confirm},
        neighbour::Neighbour,
    },
};
use delay_formats::{
    numbers::count,
    protocol::{self, Event, Verdict, quoted, suggested},
    report::Row,
    symptom,
};
use delay_sim::wire::{Fact, Injection, Schedule, Settings};
use std::{collections::BTreeSet, io, path::Path};

/// `--all-findings` ends the search of a test after this many distinct failures, or this many that were known after all.
const FAILURES_MAX: usize = 10;

/// A line that suggests the smallest limits under which these `faults` would fail the test.
fn limits_to_state(faults: &[Injection]) -> String {
    let (latencies, outages): (Vec<_>, Vec<_>) = faults.iter().partition(|it| it.disruption.is_slowness());
    let longest = outages.iter().map(|it| it.lasts).max().unwrap_or(0);
    let latency = latencies.iter().map(|it| it.amount).max().unwrap_or(0);
    format!(
        "To make such outages and latency fail the test, call `limit_outages(Duration::from_millis({longest}), Duration::from_millis({latency}))`.\n"
    )
}

impl Session {
    /// Ends the test with a failing schedule that is not minimised yet, and needs no risk.
    pub(super) fn minimise_and_fail(
        &mut self,
        schedule: &Schedule,
        failure: &Execution,
        origin: &str,
    ) -> Result<Ended, Halt> {
        match confirm(&mut self.driver, schedule, failure, origin)? {
            Ok(finding) => self.fail_with(finding, &schedule.settings),
            Err(why) => Ok(self.unconfirmed(&why)?),
        }
    }

    /// Ends the test with a confirmed finding. `--all-findings` first searches for further failures with these `settings`.
    pub(super) fn fail_with(&mut self, finding: Finding, settings: &Settings) -> Result<Ended, Halt> {
        let mut next = Some(finding);
        while let Some(finding) = next
            && self.add_failure(&finding)?
        {
            next = self.driver.find_new_failure(settings)?;
        }
        Ok(self.failed())
    }

    /// Reports a finding that fails the test, unless that failure is known. Returns whether to search for further ones.
    pub(super) fn add_failure(&mut self, found: &Finding) -> Result<bool, Halt> {
        let (wants_all, earlier) = (self.job.policy.wants_all_findings, self.reported.origins.len());
        if !wants_all || self.driver.remember_failure(found) {
            let suffix = if earlier == 0 { String::new() } else { format!(".{}", earlier + 1) };
            self.report(found, &self.name(found)?.iter().collect(), &suffix)?;
            // After a race of requests, a failed assertion may print a whole response, and a timeline has the prints that matter.
            // A replay shows all output.
            if !found.execution.races_requests() && found.execution.timeline.is_empty() {
                print_output(&found.execution, self.job, ..)?;
            }
            self.reported.origins.push(found.origin.clone());
        } else {
            self.reported.repetitions += 1;
        }
        if wants_all {
            self.driver.runner.renew_deadline();
        }
        Ok(wants_all && !self.has_enough_failures() && !self.driver.runner.is_interrupted())
    }

    fn has_enough_failures(&self) -> bool {
        self.reported.origins.len().max(self.reported.repetitions) >= FAILURES_MAX
    }

    /// The result of a test that has reported a failure.
    pub(super) fn failed(&self) -> Ended {
        let (origins, verdict) = (&self.reported.origins, self.failure_verdict());
        if !self.job.policy.wants_all_findings {
            return Ended::new(verdict, &origins[0]);
        }
        let limit = if self.has_enough_failures() { ", at which the search has stopped" } else { "" };
        Ended::new(
            verdict,
            &format!("{}; {} in all{limit}", origins[0], count(origins.len() as u64, "distinct failure")),
        )
    }

    /// The result of a test whose failing schedule has not failed again.
    pub(super) fn unconfirmed(&self, why: &Unconfirmed) -> io::Result<Ended> {
        if let Unconfirmed::Diverges(divergence) = why {
            self.emitter.send(Event::Warning { text: self.describe(divergence)? });
        }
        Ok(self.not_explored(&format!("a schedule {}", why.explanation())))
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
    pub(super) fn report_risks(&mut self, risks: &[Finding]) -> Result<(), Halt> {
        let names = risks.iter().map(|found| self.name(found)).collect::<Result<Vec<_>, Halt>>()?;
        let mut failures = Vec::new();
        for (found, name) in risks.iter().zip(&names) {
            // The title alone does not tell two assertions without a message apart.
            let symptom = name.as_deref().and_then(|name| name.strip_prefix(symptom::kind_of(name)));
            failures.push((self.story(&found.execution)?.title(), symptom));
        }
        for (index, found) in risks.iter().enumerate() {
            let is_repeated_kind = risks[..index].iter().any(|earlier| earlier.risks == found.risks);
            let suffix = match pair_name(found) {
                _ if index == 0 && self.reported.origins.is_empty() => String::new(),
                None if !is_repeated_kind => format!(".{}", found.risk_names()),
                _ => format!(".{}-{}", found.risk_names(), index + 1),
            };
            if is_repeated_kind || !failures[..index].contains(&failures[index]) {
                let same = (index..risks.len()).filter(|other| failures[*other] == failures[index]);
                self.report(found, &same.filter_map(|other| names[other].as_ref()).collect(), &suffix)?;
            } else {
                let trace = self.save(&found.schedule, &self.story(&found.execution)?, None, &suffix)?;
                let replay = self.command("replay", &trace, &found.execution);
                let text = format!("the risk `{}` leads to the same failure: {replay}", found.risk_names());
                self.emitter.send(Event::Note { text });
            }
            if let Some(name) = names[index].clone() {
                self.emitter.send(Event::Risk { name });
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

    /// The story of a passing `neighbour`, and why it differs from the failing `story` of this `schedule`.
    pub(super) fn contrast<'e>(
        &self,
        story: &Story<'e>,
        schedule: &Schedule,
        neighbour: Option<&'e Neighbour>,
    ) -> Result<Option<(Story<'e>, Why)>, Halt> {
        let Some(neighbour) = neighbour else { return Ok(None) };
        let passing = self.story(&neighbour.execution)?;
        let why = story.why(schedule, &passing, &neighbour.schedule);
        Ok(Some((passing, why)))
    }

    /// Runs the executions that the report of a cluster compares.
    pub(super) fn run_contrast(&mut self, found: &Finding) -> Result<Contrast, Halt> {
        self.without_accepted(|it| it.driver.contrast(found, LogFilter::from_environment().level()))
    }

    /// Saves a finding in a trace whose name ends in `suffix`, and sends its report to the runner. The report's entry for the
    /// settings file accepts the `names`, which include those of other risks that lead to the same failure.
    fn report(&mut self, found: &Finding, names: &BTreeSet<&String>, suffix: &str) -> Result<(), Halt> {
        let neighbour = self.without_accepted(|it| it.driver.passing_neighbour(found))?;
        let contrast = self.run_contrast(found)?;
        let story = self.story(&found.execution)?;
        let passing = self.contrast(&story, &found.schedule, neighbour.as_ref())?;
        let path = self.save(&found.schedule, &story, passing.as_ref(), suffix)?;
        let [replay, pin] = ["replay", "pin"].map(|verb| self.command(verb, &path, &found.execution));
        let test = self.driver.callables().and_then(|it| test_to_paste(it, &found.schedule, &self.job.root, suffix));
        let mut parts: Vec<_> = suggest_attribute(&found.execution).into_iter().chain(test).collect();
        let risks = found.risks.iter().map(|risk| format!("risk `{risk}`: {}", risk.assumption(&found.execution)));
        let is_repeated = names.is_empty() && !self.reported.origins.is_empty();
        let advice = risks
            .chain((!self.job.policy.expects_failure && !is_repeated).then(|| self.advice(found, names)))
            .collect::<Vec<_>>();
        parts.extend(
            self.job
                .replaced_tokio
                .iter()
                .map(|version| format!("note: this ran on a newer tokio than the locked {version}")),
        );
        parts.extend(self.notes_on_needs());
        if self.driver.outside.has_unconfirmed_wait(&found.execution) {
            parts.push(
                "note: a wait in this schedule was too long to be repeated in real time, and was cut short".to_owned(),
            );
        }
        parts.extend(permission_note(&found.execution.output).map(|note| format!("note: {note}")));
        parts.extend((!advice.is_empty()).then(|| advice.join("\n")));
        let keep = if found.is_pinned { String::new() } else { format!("\nkeep it with:   {pin}") };
        parts.push(format!("replay it with: {replay}{keep}"));
        let mut page = story.report(
            &found.schedule,
            passing.as_ref().map(|(_, why)| why),
            &story.compared(&contrast, &self.driver.expected_panics()),
            Size::Screen,
        );
        for part in &parts {
            page.push_paragraph(part);
        }
        let (title, trace_path) = (self.unique_title(story.title()), Some(path.display().to_string()));
        let mut report = page.fit(story.report_rows(Size::Screen));
        if title != story.title() {
            report.rows[0] = Row::verbatim(&title);
        }
        let damage = found.execution.damage.as_ref().filter(|_| found.risks.contains(&Risk::Commands));
        if let Some((damage, key)) = damage.zip(self.name(found)?) {
            self.emitter.send(Event::Cause { title: title.clone(), key, is_minor: !damage.harm.loses_older_data() });
        } else if let Some(thing) = story.shared_thing() {
            let key = format!("{} {} {thing}", Risk::OtherTests, self.job.binary_id);
            self.emitter.send(Event::Cause { title: title.clone(), key, is_minor: false });
        } else if let Some(key) = pair_key(found) {
            self.emitter.send(Event::Cause { title: title.clone(), key, is_minor: false });
        // One crash point can leave many states of the disk.
        } else if let Some(cause) = story.cause(&self.job.path).filter(|_| !found.execution.has(Fact::Crashes)) {
            // A delay at one line can show several bugs, so two failures also need the same message, and two races the same outcome.
            let kind = if found.risks.is_empty() { title.clone() } else { found.risk_names() };
            let outcome = found.execution.mismatch.as_deref().map_or(0, Mismatch::digest);
            let key = format!("{kind} {cause} {outcome}");
            self.emitter.send(Event::Cause { title: title.clone(), key, is_minor: false });
        }
        self.emitter.send(Event::Finding(protocol::Finding { title, report, trace_path, replay }));
        Ok(())
    }

    /// The runner keeps one finding for each title, so a title that is used already gets a number.
    fn unique_title(&mut self, title: String) -> String {
        self.reported.titles.push(title.clone());
        match self.reported.titles.iter().filter(|known| **known == title).count() {
            1 => title,
            nth => format!("{title} ({nth})"),
        }
    }

    /// The name under which the settings file can accept a finding. A pin fails in any case.
    fn name(&self, found: &Finding) -> Result<Option<String>, Halt> {
        let name = self.driver.name(found.principal_risk(), &found.schedule, &found.execution)?;
        Ok(name.filter(|_| !found.is_pinned))
    }

    /// How to accept a finding under its `names`, or to mark it as a known failure if it has none.
    fn advice(&self, found: &Finding, names: &BTreeSet<&String>) -> String {
        let setting =
            if names.is_empty() { "expect = \"fail\"".to_owned() } else { symptom::setting(names.iter().copied()) };
        let lines = if found.risks.contains(&Risk::Commands) {
            settings_file::lines_for_all_tests(&setting)
        } else {
            settings_file::lines_to_paste(&self.job.binary_id, &self.job.path, &setting)
        };
        let (file, kinds) = (settings_file::FILE, found.risk_names());
        if names.is_empty() {
            return format!("until it is fixed, these lines in {file} make it a known failure:\n{lines}");
        }
        let Some(risk) = found.principal_risk() else {
            return format!("To accept this finding, add to {file}:\n{lines}");
        };
        let limits = if risk == Risk::Outages { limits_to_state(found.schedule.injections()) } else { String::new() };
        if self.job.policy.accepts_new_risks {
            return format!("{limits}`--accept-risks` accepts it in {file}. Remove that entry if the risk is real.");
        }
        let denial = if found.risks.is_subset(&self.job.policy.denied) {
            "It fails the run because it is denied.".to_owned()
        } else if found.fails_test(&self.job.policy.denied) {
            "It fails the run because `--time real` lets a task miss any timeout.".to_owned()
        } else {
            format!("`--strict` or `--deny {kinds}` makes it fail the run.")
        };
        format!("{limits}{denial} If it is harmless in production, use `--accept-risks`, or add to {file}:\n{lines}")
    }

    pub(super) fn story<'e>(&self, execution: &'e Execution) -> io::Result<Story<'e>> {
        let may_hold_secrets =
            !self.job.servers.is_empty() || execution.has(Fact::UsesServer) || execution.races_requests();
        Ok(Story::of(self.names()?, execution, &self.driver.expected_panics(), may_hold_secrets))
    }

    /// One line on how `schedule` ends.
    pub(super) fn title(&mut self, schedule: &Schedule) -> Result<String, Halt> {
        let execution = self.driver.narrate(schedule)?;
        Ok(self.story(&execution)?.title())
    }
}
