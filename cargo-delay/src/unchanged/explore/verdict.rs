//! Has the driver explore a test, and turns what comes of that into the test's result.

use super::{
    fast_build::Comparison,
    server::Server,
    session::{Ended, Session},
};
use crate::unchanged::settings_file::FILE;
use delay_driver::{
    alone,
    execution::Execution,
    minimise::Finding,
    phases,
    risk::Risk,
    statement::Statement,
    survey::{Stop, Survey},
};
use delay_formats::{
    numbers::count,
    protocol::{Event, Verdict},
};
use delay_sim::wire::{Fact, Settings};
use std::{env, io, time::UNIX_EPOCH};

/// Internal, for `benches/simulator/strategies.py`: names of strategies, with commas. Each runs alone, in place of the search.
const STRATEGIES_ENV: &str = "CARGO_DELAY_STRATEGIES";

const NO_TIME: &str = "not explored: the run had no time left for this test (see --run-budget)";

const FAST_FAILURE_DOES_NOT_REPEAT: &str = "an incident failed in the fast build, but did not repeat in the ordinary build. \
                                            Does the program depend on addresses, for example through a hash map's order?";
const STARTS_DIFFER: &str =
    "an incident failed only when it began from a copy of the started cluster, so later incidents started their own";

const BUILDS_DIFFER: &str = "the fast build and the ordinary build ran their tasks in different orders, so later incidents ran in the ordinary build";

/// The Unix time at which the simulated clock starts: the next full hour. A certificate that was issued before the run is then
/// valid, and runs that follow each other mostly save the same traces.
fn start_date() -> u64 {
    UNIX_EPOCH.elapsed().unwrap_or_default().as_secs().next_multiple_of(3_600)
}

impl Session {
    /// Runs the default schedule, the test's pins, and then the searches.
    pub(super) fn test(&mut self) -> io::Result<Ended> {
        // The second pass begins anew, so it would get no further than the first.
        if self.job.turn.is_some_and(|turn| turn.has_passed && turn.share() <= turn.spent) {
            return Ok(self.inconclusive(NO_TIME));
        }
        let settings = self.requested_settings()?;
        let mut survey = match Survey::begin(&mut self.driver, settings, self.job.policy.denied.clone()) {
            Ok(survey) => survey,
            Err(stop) => return self.stopped(stop),
        };
        self.note_outputs(&survey.first)?;
        if let Ok(names) = env::var(STRATEGIES_ENV) {
            return self.measure_strategies(&survey, &names);
        }
        survey.accepted_races.clone_from(&self.job.policy.accepted_races);
        survey.wants_all_findings = self.job.policy.wants_all_findings;
        self.driver.budget.may_ask_for_fast_build =
            self.job.optimised.is_some() && !self.driver.runner.has_fast_build();
        if self.requests_optimisation(&survey.first)? {
            self.postpone();
            return Ok(
                self.inconclusive("not explored: the run has ended before the test's dependencies were optimised")
            );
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
        if let Err(Stop::FailsInRealTime(schedule, failure)) = &explored
            && self.reported.origins.is_empty()
        {
            match self.triage_real_time(schedule, failure)? {
                Some(ended) => return Ok(ended),
                None => explored = explore(&mut self.driver, &mut survey),
            }
        }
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
            Err(Stop::Error(error)) if error.kind() != io::ErrorKind::Interrupted => Err(error),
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

    /// The settings that the user has asked for, without the checks of memory if this binary cannot have them.
    fn requested_settings(&self) -> io::Result<Settings> {
        let settings =
            Settings { date: Some(start_date()), ..self.job.policy.settings.parse().map_err(io::Error::other)? };
        Ok(Risk::excluded(Risk::MEMORY.iter().filter(|_| self.job.memory_obstacle.is_some()), &settings))
    }

    /// Turns the first risk that a pin has recorded into a failure of the test.
    fn fail_for_pinned_risk(&mut self, survey: &mut Survey) -> io::Result<()> {
        for at in 0..survey.risks.len() {
            if self.reported.origins.is_empty() && self.blame_pins(&survey.risks[at])? {
                let Finding { schedule, execution, origin, .. } = survey.risks.remove(at);
                return self.add_failure(&Finding::new(schedule, execution, &origin)).map(drop);
            }
        }
        Ok(())
    }

    /// Leaves the test open, and gives the number of each strategy's first failing schedule.
    fn measure_strategies(&mut self, survey: &Survey, names: &str) -> io::Result<Ended> {
        let mut counts = Vec::new();
        for name in names.split(',') {
            let found = alone::first_failure(&mut self.driver, survey, name)?;
            counts.push(found.map_or_else(|| format!("{name}=-"), |schedules| format!("{name}={schedules}")));
        }
        Ok(self.inconclusive(&format!("only measured, because {STRATEGIES_ENV} is set: {}", counts.join(" "))))
    }

    fn stopped(&mut self, stop: Stop) -> io::Result<Ended> {
        match stop {
            Stop::Failed(finding) => self.add_failure(&finding).map(|_| self.failed()),
            Stop::Unconfirmed(why) => self.unconfirmed(&why),
            Stop::DefaultFailsLater(execution) => {
                let cause = self.cause_of_later_failure(&execution);
                Ok(self.inconclusive(&format!("not explored: it passes at first and fails when run again; {cause}")))
            }
            Stop::DefaultDoesNotPass(schedule, execution) | Stop::FailsInRealTime(schedule, execution) => {
                self.triage(&schedule, &execution)
            }
            Stop::Postponed => {
                self.postpone();
                Ok(self.inconclusive(NO_TIME))
            }
            Stop::NeedsFastBuild => {
                self.emitter.send(Event::NeedsFastBuild);
                self.postpone();
                Ok(self.inconclusive("not explored: the run has ended before the test was optimised"))
            }
            Stop::Error(error) => Err(error),
        }
    }

    fn cause_of_later_failure(&self, failure: &Execution) -> String {
        let hangs_up = |execution: &Execution| execution.has(Fact::ServerHangsUp);
        match self.driver.runner.gateway.used().next() {
            None if let Some(file) = self.driver.runner.files.created_file() => {
                format!("a schedule has left {} behind; remove it, and keep such files in TMPDIR", file.display())
            }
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

    /// Says how many incidents have used the fast build or a copy of the started cluster, and whether either has changed a result.
    fn describe_fast_path(&self, statement: &mut Statement) {
        let Server { fast_executions, copied_starts, has_start_differed, difference, .. } = &self.driver.runner;
        if *copied_starts > 0 {
            statement
                .lines
                .push(format!("{} began from a copy of the started cluster", count(*copied_starts, "incident")));
        }
        if *has_start_differed {
            statement.add_note(STARTS_DIFFER);
        }
        if *fast_executions > 0 {
            statement.lines.push(format!("the fast build ran {}", count(*fast_executions, "execution")));
        }
        match difference {
            Some(Comparison::FailureDoesNotRepeat) => {
                statement.doubts.insert(0, FAST_FAILURE_DOES_NOT_REPEAT.to_owned());
            }
            Some(Comparison::OtherTurns) => statement.lines.push(BUILDS_DIFFER.to_owned()),
            Some(Comparison::Same) | None => {}
        }
    }

    /// The result of a test whose searches have found risks at most.
    fn conclude(&mut self, mut survey: Survey) -> io::Result<Ended> {
        if survey.is_postponed {
            self.postpone();
        }
        let (budget, conditions, policy) = (self.driver.budget, self.driver.conditions.clone(), &self.job.policy);
        let set_aside = self.driver.set_aside.clone();
        let wants_checks = policy.settings.parse().is_ok_and(|settings: Settings| settings.checks_memory());
        survey.memory_obstacle = self.job.memory_obstacle.clone().filter(|_| wants_checks);
        let faults = self.driver.faults.clone();
        let mut statement = Statement::new(&survey, &budget, &conditions, &set_aside, &faults, |it| self.title(it))?;
        statement.add_accepted(&policy.accepted);
        let accepted = self.driver.accepted.results(&survey.requested);
        let found: Vec<_> = accepted.iter().filter(|(_, is_found)| *is_found).map(|(name, _)| name.as_str()).collect();
        statement.add_accepted_findings(&found);
        for (name, is_found) in accepted {
            self.emitter.send(Event::Accepted { name, is_found });
        }
        statement.add_faults(&faults);
        statement.add_memory(&survey, self.job.has_unsafe);
        statement.lines.extend(self.name_excused_failures()?);
        statement
            .lines
            .extend(policy.accepted.iter().map(|risk| format!("`{risk}` was not looked for: {FILE} accepts it")));
        self.describe_fast_path(&mut statement);
        if let Some(why) = &self.driver.outside.refusal {
            statement.doubts.insert(0, format!("under some schedules {why}"));
        }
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
            return Ok(Ended { verdict: Verdict::Passed, details, summary: Some(summary) });
        };
        self.report_risks(&survey.risks)?;
        let mut summary = statement.summary_beside_risk();
        summary.clauses.insert(0, first.origin.clone());
        Ok(Ended {
            verdict: if policy.expects_failure { Verdict::ExpectedFailure } else { Verdict::Risk(first.risk_names()) },
            details: format!("{}\napart from this risk, {details}", first.origin),
            summary: Some(summary),
        })
    }
}
