//! One test from its first execution to its verdict: first as it is written, then with what it does not promise to bear.
//!
//! A finding is minimised first, and is a `RISK` if it still needs a harsher condition. The search then goes on without
//! that condition, so that the risk hides no failure. A task's panic counts as intended if eight plain schedules have
//! it too when the tasks are left to finish.
//!
//! Every finding is run again before it is reported, and so is one in 64 passing schedules. A failure that does not
//! repeat leaves the test `OPEN`.
//!
//! A default search ends by counted work and not by the clock, so its result is the same on every machine that is fast
//! enough.

use super::{
    Ended, Session,
    bound::DELAYS_MAX,
    execution::{Execution, Outcome},
    finding::Confirmed,
    late,
    sampler::{Pace, Sampler},
};
use crate::unchanged::risk::Risk;
use delay_formats::{coverage::count, protocol::Event};
use delay_sim::wire::{Fact, Schedule, Settings, Switch};
use std::{
    collections::BTreeSet,
    io,
    rc::Rc,
    time::{Duration, Instant},
};

/// One in this many schedules is run twice.
const AUDIT_EVERY: u64 = 64;

/// Schedules to try before a test is taken to break in all of the other flavor.
const OTHER_FLAVOR_SAMPLES: u64 = 32;

/// A first look is measured in work, which does not show what a test computes between its steps.
const FIRST_LOOK_MAX: Duration = Duration::from_millis(500);

/// What a search has come to.
pub(super) struct Searched {
    pub(super) sampler: Sampler,
    pub(super) found: Option<(Schedule, Rc<Execution>)>,
    /// Why executions had no verdict.
    pub(super) unknown: BTreeSet<String>,
    /// It was a first look, and there is more to see.
    pub(super) is_postponed: bool,
}

/// What became of the multi-threaded runtime, for a test that runs on one thread.
#[derive(Default)]
pub(super) enum OtherFlavor {
    #[default]
    NotTried,
    /// How its first schedule ends.
    Breaks(String),
    Searched(Box<Searched>),
}

/// What is known of a test so far.
#[derive(Default)]
pub(super) struct Survey {
    /// Findings that do not fail the run.
    pub(super) risks: Vec<Confirmed>,
    pub(super) written: Option<Searched>,
    pub(super) other: OtherFlavor,
    /// With a task that is late, for each flavor.
    pub(super) late: Vec<Searched>,
}

impl Survey {
    pub(super) fn is_postponed(&self) -> bool {
        self.written.iter().chain(&self.late).any(|searched| searched.is_postponed)
            || matches!(&self.other, OtherFlavor::Searched(searched) if searched.is_postponed)
    }
}

impl Session<'_> {
    pub(super) fn test(&mut self) -> io::Result<Ended> {
        let (asked, mut survey): (Settings, _) =
            (self.job.policy.settings.parse().map_err(io::Error::other)?, Survey::default());
        let punctual = Risk::excluded(&Risk::LATE, &asked);
        let (default, first) = loop {
            let default = self.default_schedule(&self.beyond(&survey, &punctual).with(Switch::AsWritten));
            let first = self.prove(&default)?;
            if first.passes() {
                break (default, first);
            }
            if first.has(Fact::TimedOut) && self.may_postpone() {
                self.emitter.send(Event::Postponed);
                return Ok(self.inconclusive("not explored: the time of the run is too short (see --run-budget)"));
            }
            // A panic for want of an outside server is not to fail the run.
            let is_doubtful = first.has(Fact::Unreachable) && self.job.policy.denied.contains(&Risk::TaskPanics);
            if first.unjoined_panic().is_none() || is_doubtful {
                return self.triage(&default, &first);
            }
            if let Some(ended) = self.weigh(&mut survey, &default, &first, "found in the first schedule")? {
                return Ok(ended);
            }
        };
        self.default = Some((default.clone(), Rc::clone(&first)));
        self.budget.fit_to(first.totals.steps);
        if let Some(ended) = self.replay_pins()? {
            return Ok(ended);
        }
        // Seeds change no more than hash orders and random numbers here. They are tried for who asks for a longer search.
        let wants_seeds = first.has(Fact::Selects) || first.has(Fact::HasRuntime) && !self.budget.is_default();
        let has_choice = first.has(Fact::HasOrders) || wants_seeds;
        let may_convert = first.has(Fact::MayConvert) && first.has(Fact::HasTasks) && !first.has(Fact::PausesTime);
        let late = late::settings(&asked, &first);
        loop {
            self.reserved = if late.is_some() { self.time_left() / late::SHARE } else { Duration::ZERO };
            if has_choice && let Some(ended) = self.explore_as_written(&mut survey, &default, may_convert)? {
                return Ok(ended);
            }
            if may_convert && let Some(ended) = self.explore_other_flavor(&mut survey, &punctual)? {
                return Ok(ended);
            }
            if let Some(settings) = &late
                && let Some(ended) = self.explore_lateness(&mut survey, settings)?
            {
                return Ok(ended);
            }
            if !survey.is_postponed() || survey.risks.is_empty() && self.may_postpone() {
                break;
            }
            // A finding is not to wait for a second round, nor a test that would get no further there.
            (self.budget.is_first_look, survey.other) = (false, OtherFlavor::NotTried);
        }
        if survey.is_postponed() {
            self.emitter.send(Event::Postponed);
        }
        self.conclude(survey, &asked, &first)
    }

    /// Whether a turn in the second round may help. That begins anew, so it needs more time than this one has taken.
    fn may_postpone(&self) -> bool {
        self.budget.is_first_look && self.started.elapsed() < self.budget.whole_time() / 2
    }

    /// `settings` without what the risks found so far need, unless the user has denied that.
    pub(super) fn beyond(&self, survey: &Survey, settings: &Settings) -> Settings {
        let known = survey.risks.iter().flat_map(|found| found.risks.difference(&self.job.policy.denied));
        Risk::excluded(known, settings)
    }

    pub(super) fn default_schedule(&self, settings: &Settings) -> Schedule {
        self.sampler(settings).next()
    }

    pub(super) fn sampler(&self, settings: &Settings) -> Sampler {
        Sampler::new(settings.clone(), &self.budget)
    }

    fn explore_as_written(
        &mut self,
        survey: &mut Survey,
        default: &Schedule,
        shares: bool,
    ) -> io::Result<Option<Ended>> {
        loop {
            let time = self.time_left().saturating_sub(self.reserved) / if shares { 2 } else { 1 };
            let searched = self.hunt(&self.beyond(survey, &default.settings), time)?;
            let (how, found) = (found_after(&searched), searched.found.clone());
            let Some((schedule, execution)) = found else {
                survey.written = Some(searched);
                return Ok(None);
            };
            if self.repeat(default)?.failure().is_some() {
                let why = "not explored: it passes at first and fails when run again; does it leave files behind?";
                return Ok(Some(self.inconclusive(why)));
            }
            if let Some(ended) = self.weigh(survey, &schedule, &execution, &how)? {
                return Ok(Some(ended));
            }
        }
    }

    fn explore_other_flavor(&mut self, survey: &mut Survey, asked: &Settings) -> io::Result<Option<Ended>> {
        while let settings = self.beyond(survey, asked)
            && !settings.has(Switch::AsWritten)
        {
            let searched = self.hunt(&settings, self.time_left().saturating_sub(self.reserved))?;
            let Some((schedule, execution)) = &searched.found else {
                survey.other = OtherFlavor::Searched(Box::new(searched));
                break;
            };
            // The seed alone may be the cause.
            let written = Schedule::new(schedule.settings.with(Switch::AsWritten), schedule.seed, Vec::new());
            let unconverted = self.repeat(&written)?;
            if unconverted.failure().is_some() {
                match self.weigh(survey, &written, &unconverted, &found_after(&searched))? {
                    None => continue,
                    ended => return Ok(ended),
                }
            }
            if searched.sampler.samples == 1
                && let mut others @ Searched { found: None, .. } =
                    self.search(self.sampler(&settings), OTHER_FLAVOR_SAMPLES, self.time_left(), Execution::passes)?
            {
                survey.other = if others.sampler.samples >= OTHER_FLAVOR_SAMPLES || others.sampler.has_enough() {
                    OtherFlavor::Breaks(self.title(schedule)?)
                } else {
                    others.unknown.insert("it fails, and the time ran out before one passed".to_owned());
                    others.is_postponed = self.budget.is_first_look;
                    OtherFlavor::Searched(Box::new(others))
                };
                break;
            }
            if let Some(ended) = self.weigh(survey, schedule, execution, &found_after(&searched))? {
                return Ok(Some(ended));
            }
        }
        Ok(None)
    }

    /// Ends the test with a failing schedule, or keeps that as a risk.
    pub(super) fn weigh(
        &mut self,
        survey: &mut Survey,
        schedule: &Schedule,
        execution: &Execution,
        how: &str,
    ) -> io::Result<Option<Ended>> {
        let mut found = match self.confirm(schedule, execution, how)? {
            Ok(found) => found,
            Err(ended) => return Ok(Some(ended)),
        };
        let is_meant = self.is_meant(&found)?;
        let [is_converted, is_short, is_late, cancels] =
            [Fact::IsConverted, Fact::HasShortIo, Fact::IsLate, Fact::Cancels].map(|fact| found.execution.has(fact));
        let needs = [is_converted, is_short, is_meant, is_late && !cancels, cancels];
        found.risks =
            Risk::ALL.into_iter().zip(needs).filter_map(|(risk, is_needed)| is_needed.then_some(risk)).collect();
        if found.risks.is_subset(&self.job.policy.denied) {
            return self.fail(&found).map(Some);
        }
        survey.risks.push(found);
        Ok(None)
    }

    /// Looks for a failure, for as long as the budget says.
    pub(super) fn hunt(&mut self, settings: &Settings, time: Duration) -> io::Result<Searched> {
        let (budget, started) = (self.budget, Instant::now());
        let is_over = |sampler: &Sampler| {
            let is_spent = budget.samples.is_none() && sampler.has_nothing_left();
            Some(sampler.samples) == budget.samples || is_spent || budget.is_default() && sampler.has_enough()
        };
        let pauses = |sampler: &Sampler| {
            budget.is_first_look && (sampler.has_had_a_look() || started.elapsed() > FIRST_LOOK_MAX)
        };
        let fails = |execution: &Execution| execution.failure().is_some();
        // Who names a bound that can be proved wants that before any samples.
        let pace = match budget.max_delays {
            _ if settings.has_lateness() => Pace::Never,
            Some(..=DELAYS_MAX) => Pace::First,
            _ => Pace::InTurn,
        };
        let mut searched = self
            .sample(self.sampler(settings).proving(pace), time, fails, |sampler| is_over(sampler) || pauses(sampler))?;
        searched.is_postponed = budget.is_first_look && searched.found.is_none() && !is_over(&searched.sampler);
        Ok(searched)
    }

    /// Looks for an execution that `is_wanted`, in at most so many `samples`.
    pub(super) fn search(
        &mut self,
        sampler: Sampler,
        samples: u64,
        time: Duration,
        is_wanted: impl Fn(&Execution) -> bool,
    ) -> io::Result<Searched> {
        self.sample(sampler, time, is_wanted, |sampler| sampler.samples >= samples || sampler.has_enough())
    }

    fn sample(
        &mut self,
        sampler: Sampler,
        time: Duration,
        is_wanted: impl Fn(&Execution) -> bool,
        is_over: impl Fn(&Sampler) -> bool,
    ) -> io::Result<Searched> {
        let started = Instant::now();
        let mut searched = Searched { sampler, found: None, unknown: BTreeSet::new(), is_postponed: false };
        loop {
            let (schedule, began) = (searched.sampler.next(), started.elapsed());
            let known =
                self.default.as_ref().filter(|(default, _)| *default == schedule).map(|(_, first)| Rc::clone(first));
            let execution = match known {
                Some(first) => first,
                None if searched.sampler.is_proving => self.prove(&schedule)?,
                None => self.execute(&schedule)?,
            };
            let schedule = searched.sampler.settle(schedule, &execution);
            if is_wanted(&execution) {
                return Ok(Searched { found: Some((schedule, execution)), ..searched });
            }
            let took = started.elapsed().saturating_sub(began);
            let has_time = |executions: u32| started.elapsed().saturating_add(took.min(time / 10) * executions) < time;
            if searched.sampler.samples % AUDIT_EVERY == 2 && has_time(10) {
                self.audit(&schedule, &execution)?;
            }
            // The end of the budget may cut the last schedule short. That says nothing, unless the others were far quicker.
            let is_as_slow = began / searched.sampler.samples as u32 * 10 > took;
            if let Outcome::Unknown(why) = &execution.outcome
                && !(execution.has(Fact::TimedOut) && is_as_slow)
            {
                searched.unknown.insert(why.clone());
            }
            searched.sampler.learn(&schedule, &execution);
            // Of a program that does not repeat itself nothing is proved.
            searched.sampler.bound.complete.take_if(|_| !self.repeats);
            searched.sampler.is_late = started.elapsed() > time / 8;
            if is_over(&searched.sampler) || !has_time(1) || self.is_interrupted() {
                return Ok(searched);
            }
        }
    }

    /// Warns, once, if a schedule does not do the same again.
    fn audit(&mut self, schedule: &Schedule, execution: &Execution) -> io::Result<()> {
        if self.repeats && execution.passes() && self.execute(schedule)?.totals != execution.totals {
            self.repeats = false;
            let text = self.difference(schedule)?;
            self.emitter.send(Event::Warning { text });
        }
        Ok(())
    }
}

pub(super) fn found_after(searched: &Searched) -> String {
    format!("found after {}", count(searched.sampler.samples, "schedule"))
}
