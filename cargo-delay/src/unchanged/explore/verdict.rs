//! Has the driver explore a test, and turns what comes of that into the test's result.

use super::{
    session::{Ended, Session},
    triage::ask_for_real_children,
};
use crate::unchanged::settings_file::FILE;
use delay_driver::{
    driver::Runner as _,
    execution::Execution,
    need::{Halt, Need},
    pairs, phases,
    phases::alone,
    result::statement::Statement,
    risk::Risk,
    search::minimise::Finding,
    survey::{Stop, Survey},
};
use delay_formats::protocol::{Event, Verdict};
use delay_sim::wire::{End, Fact, Settings};
use std::{env, io, slice, time::UNIX_EPOCH};

/// Internal, for `benches/evaluation/strategies`: names of strategies, with commas. Each runs alone, in place of the search.
const STRATEGIES_ENV: &str = "CARGO_DELAY_STRATEGIES";

/// The Unix time at which the simulated clock starts: the next full hour. A certificate that was issued before the run is then
/// valid, and runs that follow each other mostly save the same traces.
fn start_date() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_secs().next_multiple_of(3_600)
}

impl Session {
    /// Runs the default schedule, the test's pins, and then the searches.
    pub(super) fn test(&mut self) -> Result<Ended, Halt> {
        // A further turn begins with a first pass of its own, and would get no further than that.
        if self.job.turn.is_some_and(|turn| turn.earlier_schedules > 0 && turn.share() <= turn.spent) {
            return Ok(self.not_explored(&Need::MoreTime.row().note.unwrap_or_default()));
        }
        let settings = self.requested_settings();
        let mut survey = match Survey::begin(&mut self.driver, settings, self.job.policy.denied.clone()) {
            Ok(survey) => survey,
            Err(stop) => return self.stopped(stop),
        };
        if !self.job.partners.is_empty() {
            return self.test_with_partners(survey);
        }
        if let Some(footprint) = pairs::footprint(&survey.first, !self.job.disposable_paths.is_empty()) {
            self.emitter.send(Event::Footprint(footprint));
        }
        if let Ok(names) = env::var(STRATEGIES_ENV) {
            return self.measure_strategies(&survey, &names);
        }
        survey.accepted_races.clone_from(&self.job.policy.accepted_races);
        survey.wants_all_findings = self.job.policy.wants_all_findings;
        self.driver.budget.may_ask_for_fast_build = !self.job.was_postponed && self.driver.runner.fast_build.is_none();
        let hot_crates = self.hot_crates(&survey.first)?;
        if !hot_crates.is_empty() {
            return Err(Need::OptimisedCrates(hot_crates).into());
        }
        // While the test has waited for its server, the others have used up some of the run's time.
        if let Some(turn) = self.job.turn.filter(|_| self.driver.runner.gateway.used().next().is_some()) {
            self.driver.budget.run_share = turn.share();
        }
        let Some(other_failures) = self.without_accepted(Self::replay_pins)? else { return Ok(self.failed()) };
        let mut other_failures = other_failures.iter();
        let mut explore = |driver: &mut _, survey: &mut _| {
            other_failures.try_for_each(|schedule| phases::adopt(driver, survey, schedule, "found near a pin"))?;
            phases::explore(driver, survey)
        };
        let mut explored = explore(&mut self.driver, &mut survey);
        while let Err(Stop::Failed(finding)) = &explored {
            self.blame_pins(finding)?;
            if !self.add_failure(finding)? {
                break;
            }
            explored = explore(&mut self.driver, &mut survey);
        }
        self.fail_for_pinned_risk(&mut survey)?;
        if let Some(pairs) = survey.pairs {
            self.emitter.send(Event::Pairs(pairs));
        }
        // Executions that get fresh random bytes, such as the nonce of a login, are meant to differ.
        if let Some(divergence) = self.driver.divergence.as_ref().filter(|_| !survey.first.has(Fact::DrawsFresh)) {
            self.emitter.send(Event::Warning { text: self.describe(divergence)? });
        }
        match explored {
            Err(Stop::Halted(halt)) if !matches!(&halt, Halt::Error(it) if it.kind() == io::ErrorKind::Interrupted) => {
                Err(halt)
            }
            _ if !self.reported.origins.is_empty() => {
                if self.job.policy.wants_all_findings {
                    self.report_risks(&survey.risks)?;
                }
                if !matches!(explored, Ok(()) | Err(Stop::Failed(_))) {
                    let text = "the search for further failures has ended early: it was interrupted, or a schedule did not repeat";
                    self.emitter.send(Event::Warning { text: text.to_owned() });
                }
                Ok(self.failed())
            }
            Ok(()) => self.conclude(survey),
            Err(stop) => self.stopped(stop),
        }
    }

    /// Runs the test beside its partners. The runner adds the result to that of the test's own searches.
    fn test_with_partners(&mut self, mut survey: Survey) -> Result<Ended, Halt> {
        let counts = match pairs::explore(&mut self.driver, &mut survey, &self.job.partners) {
            Ok(counts) => counts,
            Err(stop) => return self.stopped(stop),
        };
        self.emitter.send(Event::Partners(counts));
        for (name, is_found) in self.driver.accepted.results(&survey.requested) {
            self.emitter.send(Event::Accepted { name, is_found });
        }
        let Some(first) = survey.risks.first() else { return Ok(Ended::new(Verdict::Passed, "")) };
        self.report_risks(&survey.risks)?;
        Ok(Ended::new(self.risk_verdict(first), &first.origin))
    }

    /// The settings that the user has asked for, without the checks of memory if this binary cannot have them.
    fn requested_settings(&self) -> Settings {
        let settings = Settings { date: Some(start_date()), ..self.job.policy.settings.clone() };
        Risk::excluded(Risk::MEMORY.iter().filter(|_| self.job.memory_obstacle.is_some()), &settings)
    }

    /// Turns the first risk that a pin has recorded into a failure of the test.
    fn fail_for_pinned_risk(&mut self, survey: &mut Survey) -> Result<(), Halt> {
        for at in 0..survey.risks.len() {
            if self.reported.origins.is_empty() && self.blame_pins(&survey.risks[at])? {
                let Finding { schedule, execution, origin, .. } = survey.risks.remove(at);
                return self.add_failure(&Finding::new(schedule, execution, &origin)).map(drop);
            }
        }
        Ok(())
    }

    /// Leaves the test open, and gives the number of each strategy's first failing schedule.
    fn measure_strategies(&mut self, survey: &Survey, names: &str) -> Result<Ended, Halt> {
        let mut counts = Vec::new();
        for name in names.split(',') {
            let found = alone::first_failure(&mut self.driver, survey, name)?;
            counts.push(found.map_or_else(|| format!("{name}=-"), |schedules| format!("{name}={schedules}")));
        }
        Ok(self.inconclusive(&format!("only measured, because {STRATEGIES_ENV} is set: {}", counts.join(" "))))
    }

    fn stopped(&mut self, stop: Stop) -> Result<Ended, Halt> {
        match stop {
            Stop::Failed(finding) => self.add_failure(&finding).map(|_| self.failed()),
            Stop::Unconfirmed(why) => Ok(self.unconfirmed(&why)?),
            Stop::DefaultFailsLater(execution) => {
                let cause = self.cause_of_later_failure(&execution);
                Ok(self.not_explored(&format!("it passes at first and fails when run again; {cause}")))
            }
            Stop::DefaultDoesNotPass(schedule, execution) => {
                let ended = self.triage(&schedule, &execution)?;
                // Real children would be stopped before their first change to a file.
                let changes_files = execution.end == End::EndangersFiles || execution.has(Fact::ChangesView);
                if let Some(why) = &ended.obstacle
                    && !changes_files
                    && !self.driver.runner.is_interrupted()
                {
                    ask_for_real_children(&execution, why)?;
                }
                Ok(ended)
            }
            Stop::FailsInRealTime(schedule, execution) => self.triage_real_time(&schedule, &execution),
            Stop::RacesEarly(finding, why) => {
                self.report_risks(slice::from_ref(&finding))?;
                let open = self.inconclusive(&format!("{}; apart from that, not explored: {why}", finding.origin));
                Ok(if self.denies_inconclusive() {
                    open
                } else {
                    Ended { verdict: self.risk_verdict(&finding), ..open }
                })
            }
            Stop::Halted(halt) => Err(halt),
        }
    }

    fn cause_of_later_failure(&self, failure: &Execution) -> String {
        let hangs_up = |execution: &Execution| execution.has(Fact::ServerHangsUp);
        match self.driver.runner.gateway.used().next() {
            None => "does it leave files behind, or has a file changed during the run?".to_owned(),
            Some(_) if hangs_up(failure) && !self.driver.passing.as_deref().is_some_and(hangs_up) => {
                "its server now closes connections. Is it shutting down?".to_owned()
            }
            Some(server) => format!(
                "does it leave data in {}? Clean up first, use random names, or give the server a `reset` command in {FILE}",
                server.address
            ),
        }
    }

    fn risk_verdict(&self, first: &Finding) -> Verdict {
        if self.job.policy.expects_failure { Verdict::ExpectedFailure } else { Verdict::Risk(first.risk_names()) }
    }

    /// The result of a test whose searches have found risks at most.
    fn conclude(&mut self, mut survey: Survey) -> Result<Ended, Halt> {
        if survey.is_postponed {
            self.postpone(&Need::MoreTime);
        } else if let further @ Some(_) = survey.further.take() {
            self.emitter.send(Event::Postponed { hot_crates: Vec::new(), needs_fast_build: false, further });
        }
        let policy = &self.job.policy;
        let wants_checks = policy.settings.checks_memory();
        survey.memory_obstacle = self.job.memory_obstacle.clone().filter(|_| wants_checks);
        (survey.accepted_risks, survey.has_unsafe) = (policy.accepted.clone(), self.job.has_unsafe);
        let flavor_failure = survey.always_failing().map(|schedule| self.title(schedule)).transpose()?;
        let mut statement = Statement::new(&survey, &self.driver, flavor_failure.as_deref());
        for (name, is_found) in self.driver.accepted.results(&survey.requested) {
            self.emitter.send(Event::Accepted { name, is_found });
        }
        statement.lines.extend(self.name_excused_failures()?);
        if let Some(schedule) = survey.cut_incident() {
            self.explain_cut(schedule)?;
        }
        statement
            .lines
            .extend(policy.accepted.iter().map(|risk| format!("`{risk}` was not looked for: {FILE} accepts it")));
        if policy.expects_failure && survey.risks.is_empty() {
            statement
                .doubts
                .push(format!("the failure that {FILE} expects was not found; if it is fixed, remove that entry"));
        }
        let (summary, details) = (statement.summary(), statement.details());
        if !statement.doubts.is_empty() && (survey.risks.is_empty() || self.denies_inconclusive()) {
            return Ok(self.inconclusive_because(&summary.to_string(), &details));
        }
        survey.risks.sort_by(|a, b| a.risks.cmp(&b.risks));
        let Some(first) = survey.risks.first() else {
            return Ok(Ended { verdict: Verdict::Passed, details, summary: Some(summary), obstacle: None });
        };
        self.report_risks(&survey.risks)?;
        let mut summary = statement.summary_beside_risk();
        summary.clauses.insert(0, first.origin.clone());
        Ok(Ended {
            verdict: self.risk_verdict(first),
            details: format!("{}\napart from this risk, {details}", first.origin),
            summary: Some(summary),
            obstacle: None,
        })
    }
}
