//! Tries each command of a test that changes files: kills it before each change, fills the disk at each write, and runs it beside a
//! copy of itself. `crates/simulator/delay-sim/src/wire/commands.rs` defines these trials, and `judge/trials.rs` judges them.
//!
//! A command that cannot be tried is only counted. It leaves the test open only if the test has asked for it with `check_command`.

use super::searches::undisturbed_settings;
use crate::{
    driver::{Driver, budget::Budget},
    execution::{Execution, Outcome},
    judge::trials::clean_schedule,
    need::Halt,
    risk::Risk,
    search::{allowance::WORK_PER_SECOND, find_failure_within},
    survey::{Stop, Survey, Tried},
};
use delay_formats::numbers::{count, grouped};
use delay_sim::wire::{Command, Fact, Fault, FaultPoint, Order, Runs, Schedule, Settings, Trial};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
    mem,
    rc::Rc,
    time::Duration,
};

/// With the default budget, the trials may take this long on top of the test's time.
const TIME: Duration = Duration::from_secs(30);

/// The work after which a test begins no further command, if it is one of a suite and if it runs alone.
const WORK_IN_SUITE: u64 = 2 * WORK_PER_SECOND;
const WORK_ALONE: u64 = 16 * WORK_PER_SECOND;

/// The loops of one command, and its race with a copy, each get one part in this many of that work.
const PARTS: u64 = 4;

/// A change in a loop is interrupted at least in this many rounds.
const ROUNDS_MIN: u32 = 2;

const NEEDS_REST: &str = "it ends in another way without the rest of the test";
const DOES_NOT_END: &str = "it does not end without the rest of the test";

/// A trial with damaged files that is not minimised yet.
struct Failed {
    schedule: Schedule,
    execution: Rc<Execution>,
}

impl Failed {
    /// Losses of older data come first. Among equals, a kill is the easiest to repeat by hand.
    fn rank(&self) -> impl Ord + use<> {
        (self.execution.damage.as_ref().map(|it| it.harm), self.execution.runs.as_ref().map(|it| it.trouble))
    }
}

struct Trials<'a> {
    driver: &'a mut Driver,
    settings: Settings,
    /// The work that the whole test may take.
    work_max: u64,
    /// The worst trial for each name of a finding, and so for each line that causes one.
    failed: BTreeMap<String, Failed>,
    /// Why a trial of the present command has had no verdict.
    unknown: Option<String>,
}

/// Why no command of a test with this `first` execution may be tried.
fn obstacle_of_test(first: &Execution) -> Option<&'static str> {
    if first.has(Fact::UsesServer) {
        Some("the test uses a server")
    } else if first.has_any_nodes() {
        Some("the test has nodes")
    } else {
        // A trial ends the test halfway, so the test could not undo those changes.
        first.has(Fact::LeavesFiles).then_some("the test changes real files outside TMPDIR")
    }
}

impl Trials<'_> {
    fn is_out_of_time(&self) -> bool {
        self.driver.baseline_time_left().is_zero() || self.driver.runner.is_interrupted()
    }

    fn schedule(&self, command: &Command, order: Order) -> Schedule {
        let trial = Some(Trial { command: command.number, order, variant: 0 });
        Schedule::new(Settings { trial, ..self.settings.clone() }, self.driver.budget.seed, Vec::new())
    }

    fn note(&mut self, schedule: Schedule, execution: Rc<Execution>) -> Result<(), Halt> {
        if let Outcome::Unknown(why) = &execution.outcome {
            self.unknown.get_or_insert_with(|| why.clone());
        } else if execution.damage.is_some() && self.driver.is_new_failure(&schedule, &execution)? {
            let name = self.driver.name(Some(Risk::Commands), &schedule, &execution)?.unwrap_or_default();
            let new = Failed { schedule, execution };
            if self.failed.get(&name).is_none_or(|known| new.rank() < known.rank()) {
                self.failed.insert(name, new);
            }
        }
        Ok(())
    }

    /// Returns what was tried, or else why the `command` could not be tried.
    fn try_command(&mut self, command: &Command) -> Result<Result<Tried, String>, Halt> {
        let in_turn = clean_schedule(&self.schedule(command, Order::InTurn), 0);
        let clean = self.driver.clean_trial(&in_turn, 0)?;
        match (&clean.outcome, &clean.runs) {
            (Outcome::Unknown(why), _) => return Ok(Err(why.clone())),
            (_, None) => return Ok(Err("the test does not start it in every run".to_owned())),
            (_, Some(runs)) if [runs.first, runs.second].contains(&Runs::NO_END) => {
                return Ok(Err(DOES_NOT_END.to_owned()));
            }
            (_, Some(runs)) if runs.first != command.status => return Ok(Err(NEEDS_REST.to_owned())),
            _ => {}
        }
        let mut points: Vec<FaultPoint> = clean.values(Fact::FaultPoints).collect();
        // A kill before the first change leaves nothing behind.
        points.extract_if(.., |point| point.fault == Fault::Kill).next();
        let interruptions = self.interrupt(&in_turn, &mut points)?;
        let is_slow = self.unknown.is_some() || self.is_out_of_time();
        let copies = if is_slow { None } else { Some(self.race_copies(command)?) };
        let kills = interruptions.iter().filter(|point| point.fault == Fault::Kill).count() as u64;
        let (full_disks, left) = (interruptions.len() as u64 - kills, (points.len() - interruptions.len()) as u64);
        let rest = if left > 0 { format!(", but not at {} further points", grouped(left)) } else { String::new() };
        let line = format!(
            "command {} ({}): {} and {}{rest}; {} beside a copy",
            command.number,
            command.name(),
            count(kills, "kill"),
            count(full_disks, "full disk"),
            count(copies.map_or(0, |(schedules, _)| schedules), "schedule"),
        );
        let is_partial = left > 0 || copies.is_none_or(|(_, has_baseline)| !has_baseline);
        Ok(self.unknown.take().map_or(Ok(Tried { line, is_partial }), Err))
    }

    /// Runs the `clean` schedule with a fault at each of the `points`, as far as the work allows. Returns the points that it has used.
    fn interrupt(&mut self, clean: &Schedule, points: &mut [FaultPoint]) -> Result<Vec<FaultPoint>, Halt> {
        points.sort_by_key(|point| point.nth);
        let (end, mut used) = (self.driver.work.saturating_add(self.work_max / PARTS), Vec::new());
        for point in points {
            // A trial without a verdict may have taken the whole limit on steps.
            let has_work = self.driver.work < end || point.nth <= ROUNDS_MIN && self.unknown.is_none();
            if !has_work || self.is_out_of_time() {
                break;
            }
            let schedule = Schedule { deviations: vec![point.deviation.clone()], ..clean.clone() };
            let execution = self.driver.run_to_end(&schedule)?;
            self.note(schedule, execution)?;
            used.push(point.clone());
        }
        Ok(used)
    }

    /// Returns the number of schedules, and whether those have delayed each racing line or have found damage.
    fn race_copies(&mut self, command: &Command) -> Result<(u64, bool), Halt> {
        let (budget, settings) = (self.driver.budget, self.schedule(command, Order::Together).settings);
        let delays = if budget.share.is_some() { 1 } else { 2 };
        let bounded = Budget { max_delays: Some(budget.max_delays.map_or(delays, |most| most.min(delays))), ..budget };
        let searched = find_failure_within(self.driver, settings, &bounded, self.work_max / PARTS)?;
        self.unknown = searched.unknown.first().cloned();
        let result = (searched.schedules(), searched.found.is_some() || searched.sampler.coverage().has_baseline());
        searched.found.map_or(Ok(()), |(schedule, execution)| self.note(schedule, execution))?;
        Ok(result)
    }

    fn try_all(&mut self, survey: &mut Survey, commands: &[&Command]) -> Result<(), Stop> {
        let end = self.driver.work.saturating_add(self.work_max);
        for command in commands {
            let obstacle = match obstacle_of_test(&survey.first) {
                _ if !command.obstacle.0.is_empty() => Some(command.obstacle.0.clone()),
                Some(obstacle) => Some(obstacle.to_owned()),
                None if self.is_out_of_time() => {
                    Some(format!("the time ran out (see {})", self.driver.budget.limiting_option()))
                }
                None => (self.driver.work >= end && !command.is_closure())
                    .then(|| "its test has many commands; run that test alone, or with a larger --budget".to_owned()),
            };
            self.driver.runner.renew_deadline();
            let result = match obstacle {
                Some(why) => Err(why),
                None => self.try_command(command)?,
            };
            survey.commands.results.push(((*command).clone(), result));
        }
        self.report(survey)
    }

    /// Minimises the worst trial of each line, unless the `survey` has a finding for that line already.
    fn report(&mut self, survey: &mut Survey) -> Result<(), Stop> {
        for known in survey.risks.iter().filter(|it| it.execution.damage.is_some()) {
            let name = self.driver.name(Some(Risk::Commands), &known.schedule, &known.execution)?;
            self.failed.remove(&name.unwrap_or_default());
        }
        let mut failed: Vec<Failed> = mem::take(&mut self.failed).into_values().collect();
        failed.sort_by_key(Failed::rank);
        for Failed { schedule, execution } in failed {
            let command = &execution.commands[0];
            let origin = format!("found in a trial of {}", command.name());
            match survey.classify(self.driver, &schedule, &execution, &origin) {
                Err(Stop::Unconfirmed(why)) => {
                    let results = survey.commands.results.iter_mut().filter(|(it, _)| it.number == command.number);
                    results.for_each(|(_, result)| *result = Err(format!("a trial {}", why.explanation())));
                }
                result => result?,
            }
        }
        Ok(())
    }
}

/// The commands of a test's `first` execution, in the order in which they are tried.
///
/// The last command of a test is mostly its subject, while the earlier ones are the subjects of other tests. A command line that the
/// test repeats waits until all others have had their turn.
fn in_order(first: &Execution) -> Vec<&Command> {
    let set_up = first.value(Fact::SkipsSetUp).unwrap_or(0);
    let mut commands: Vec<&Command> = first.commands.iter().filter(|it| it.step >= set_up).collect();
    commands.sort_by_key(|it| (!it.is_closure(), Reverse(it.number)));
    let mut seen = BTreeSet::new();
    let (new, repeated): (Vec<_>, Vec<_>) =
        commands.into_iter().partition(|it| it.is_closure() || seen.insert(&it.words.0));
    [new, repeated].concat()
}

/// Tries the commands of a test, and adds the results to `survey`.
pub(crate) fn explore(driver: &mut Driver, survey: &mut Survey) -> Result<(), Stop> {
    let first = Rc::clone(&survey.first);
    let commands = in_order(&first);
    if commands.is_empty() {
        return Ok(());
    }
    survey.commands.results.clear();
    driver.oracle.commands = Some((driver.budget.seed, first.commands.clone()));
    let work_max = match driver.budget {
        Budget { share: Some(_), .. } => WORK_IN_SUITE,
        Budget { time: Some(time), .. } => WORK_ALONE.max(crate::suite::work_in(time)),
        _ => WORK_ALONE,
    };
    let (used, executions) = (driver.begin_own_time(TIME), driver.executions);
    let settings = undisturbed_settings(survey);
    let result =
        Trials { driver, settings, work_max, failed: BTreeMap::new(), unknown: None }.try_all(survey, &commands);
    driver.end_own_time(used);
    survey.commands.schedules += driver.executions - executions;
    result
}
