//! Judges an execution of a generated race: running the calls one after another, in some order, has to give the same outcome.
//!
//! A serial order runs when an outcome first needs it. Before an outcome counts as a failure, all its orders run again with other
//! seeds. That shows what to mask, and what background tasks can do to a serial outcome.

use crate::{
    driver::Driver,
    execution::{
        Execution, Failure, Outcome,
        outcome::observed::{Ending, Observations},
    },
    need::Halt,
    oracle::{
        Oracle, RUNS_MAX, SerialRun,
        orders::{ORDERS_MAX, possible_orders},
    },
};
use delay_sim::{
    scenario::{Callable, FAILS, PANICS, REQUESTS, Scenario, Source, Status, Tempo, Text},
    wire::{End, Explorer, Fact, Limits, Schedule, Settings, Switch},
};
use std::{rc::Rc, time::Duration};

/// The further runs of each order before an outcome is a failure. The last one is only for requests.
const REPETITIONS: [Tempo; 5] = [Tempo::Slow, Tempo::Eager, Tempo::Settled, Tempo::Slow, Tempo::Instant];

/// The date of an execution follows from its seed. With this step, two runs differ in their minutes as well as their seconds.
const SEED_STEP: u64 = 1_861;

/// How the test has ended, if that is known and belongs to the outcome of the `scenario`.
fn ending(scenario: &Scenario, execution: &Execution) -> Option<Ending> {
    match execution.outcome {
        _ if scenario.race != REQUESTS => None,
        Outcome::Unknown(_) => None,
        Outcome::Failed(Failure::Test) => Some(Ending::Fails),
        _ if matches!(execution.end, End::Deadlock | End::Cut) => Some(Ending::Hangs),
        _ => Some(Ending::Passes),
    }
}

impl Driver {
    /// The requests that the test sends under the settings of a `schedule` if none of them race. Only the first call runs the test.
    pub fn default_requests(&mut self, schedule: &Schedule) -> Result<&[Callable], Halt> {
        if self.oracle.requests.is_none() {
            let default =
                Schedule::new(Settings { scenario: None, ..schedule.settings.clone() }, schedule.seed, Vec::new());
            let execution = self.run(&default, Limits { is_proving: true, ..self.budget.limits(Duration::MAX) })?;
            self.oracle.requests = Some(execution.callables.iter().filter(|it| it.race == REQUESTS).cloned().collect());
        }
        Ok(self.oracle.requests.as_deref().unwrap_or_default())
    }

    /// `schedule`, with the messages that the simulator needs if it races requests or tries a command.
    pub fn with_usual_messages(&mut self, schedule: &Schedule) -> Result<Option<Schedule>, Halt> {
        if let Some(trial) = schedule.settings.trial {
            return self.with_usual_input(schedule, trial).map(Some);
        }
        let Some(scenario) = schedule.settings.scenario.as_ref().filter(|it| it.race == REQUESTS) else {
            return Ok(None);
        };
        self.default_requests(schedule)?;
        let calls = || scenario.slots().map(|(_, call)| call);
        let held = self.oracle.requests.as_ref().and_then(|all| all.get(..=calls().max()?));
        // Copies of one request need no earlier message.
        let unused = calls().min().filter(|first| Some(*first) == calls().max()).unwrap_or(0);
        let mut usual_messages = vec![Text::default(); 2 * unused];
        usual_messages
            .extend(held.into_iter().flatten().skip(unused).flat_map(|it| [it.source.clone(), it.response.clone()]));
        let mut schedule = Schedule { usual_messages, ..schedule.clone() };
        // A saved scenario may name requests that the test no longer sends.
        schedule.settings.scenario.take_if(|_| held.is_none());
        Ok(Some(schedule))
    }

    /// Runs the racing calls of the scenario of `raced` in this `order`.
    pub(crate) fn run_serially(
        &mut self,
        raced: &Schedule,
        order: &[usize],
        tempo: Tempo,
    ) -> Result<Rc<Execution>, Halt> {
        let scenario = raced.settings.scenario.clone().unwrap_or_default();
        self.oracle.turn_to(&scenario);
        let earlier = self.oracle.runs.iter().filter(|run| run.order == order).count() as u64;
        // An eager run has the random numbers of the race, and its order of background tasks.
        let (explorer, seed) = match tempo {
            Tempo::Eager | Tempo::Instant => (raced.settings.explorer, raced.seed),
            Tempo::Settled | Tempo::Slow => (Explorer::Rr, raced.seed + earlier * SEED_STEP),
        };
        let scenario = Some(Scenario { serial: Some((order.to_vec(), tempo)), ..scenario });
        let execution = self.run_to_end(&Schedule::new(
            Settings { explorer, scenario, ..raced.settings.clone() },
            seed,
            Vec::new(),
        ))?;
        let Oracle { masks, runs, serial_schedules, .. } = &mut self.oracle;
        let shows_masks = |tempo| matches!(tempo, Tempo::Settled | Tempo::Slow);
        if let Some(first) = runs.iter().find(|run| run.order == order && shows_masks(run.tempo) && shows_masks(tempo))
        {
            masks.learn(&first.execution.observations, &execution.observations);
        }
        *serial_schedules += 1;
        runs.push(SerialRun { order: order.to_vec(), tempo, execution: Rc::clone(&execution) });
        Ok(execution)
    }

    /// The first run of the scenario of `raced` in this serial `order`.
    pub(crate) fn serial_run(&mut self, raced: &Schedule, order: &[usize]) -> Result<Rc<Execution>, Halt> {
        let is_current = raced.settings.scenario.as_ref() == Some(&self.oracle.scenario);
        match self.oracle.runs.iter().find(|run| is_current && run.order == order) {
            Some(run) => Ok(Rc::clone(&run.execution)),
            None => self.run_serially(raced, order, Tempo::Settled),
        }
    }

    /// Runs the `orders` until one gives the outcome of the `raced` execution. Returns whether one does.
    fn finds_serial_order(
        &mut self,
        schedule: &Schedule,
        raced: &Execution,
        orders: &[Vec<usize>],
    ) -> Result<bool, Halt> {
        if self.oracle.is_explained(raced, orders, 0) {
            return Ok(true);
        }
        for order in orders {
            let known = self.oracle.runs.len();
            self.serial_run(schedule, order)?;
            if self.oracle.is_explained(raced, orders, known) {
                return Ok(true);
            }
        }
        if self.oracle.is_nearly_explained(raced, orders) {
            return Ok(true);
        }
        if self.oracle.rejected.contains(&self.oracle.signature(raced, orders)) {
            return Ok(false);
        }
        let is_http = self.oracle.scenario.race == REQUESTS;
        let tempos = REPETITIONS.iter().filter(|tempo| is_http || **tempo != Tempo::Instant);
        for (tempo, order) in tempos.flat_map(|tempo| orders.iter().map(move |order| (*tempo, order))) {
            let (known, masks) = (self.oracle.runs.len(), self.oracle.masks.clone());
            self.run_serially(schedule, order, tempo)?;
            // With a new mask, an earlier run may fit.
            if self.oracle.is_explained(raced, orders, if masks == self.oracle.masks { known } else { 0 }) {
                return Ok(true);
            }
        }
        if is_http {
            // The runs with fewer requests show what each request adds.
            for order in self.oracle.scenario.racing_slots().map(|slot| vec![slot]).chain([Vec::new()]) {
                self.serial_run(schedule, &order)?;
            }
            self.oracle.learn_numbers();
            if self.oracle.is_nearly_explained(raced, orders) {
                return Ok(true);
            }
        }
        self.oracle.rejected.insert(self.oracle.signature(raced, orders));
        Ok(false)
    }

    /// Gives an `execution` the failure of its race, if that has one. Returns whether the race has nothing wrong or was not reached,
    /// so that any failure lies in the rest of the test.
    pub(crate) fn judge_race(&mut self, schedule: &Schedule, execution: &mut Execution) -> Result<bool, Halt> {
        let scenario = schedule.settings.scenario.as_ref().filter(|_| !schedule.settings.has(Switch::NoExcuses));
        let Some(scenario) = scenario else { return Ok(false) };
        if !execution.has(Fact::Raced) {
            // The response that stands in for an earlier request may have failed the test.
            return Ok(scenario.race == REQUESTS);
        }
        execution.observations = Observations::of(scenario, &execution.calls, ending(scenario, execution));
        self.oracle.oversized.extend(execution.observations.oversized());
        let is_over = execution.calls.iter().all(|call| call.status == Status::Returned);
        match execution.outcome {
            Outcome::Unknown(_) if is_over && execution.end == End::Cut => execution.outcome = Outcome::Passed,
            Outcome::Failed(Failure::Signal(_) | Failure::FreedMemory) | Outcome::Unknown(_) => return Ok(false),
            _ => {}
        }
        if scenario.serial.is_some() {
            return Ok(true);
        }
        self.oracle.turn_to(scenario);
        if self.oracle.runs.len() > RUNS_MAX {
            self.oracle.runs.clear();
            // Each rejected outcome has added runs, so the same limit bounds those outcomes.
            self.oracle.rejected.clear();
        }
        let orders = possible_orders(scenario, execution);
        if execution.calls.iter().any(|call| call.source == Source::Function && call.result.0.starts_with(FAILS)) {
            execution.outcome = Outcome::Failed(Failure::Test);
        } else if orders.len() > ORDERS_MAX {
            execution.outcome = Outcome::Unknown("its calls have too many serial orders".to_owned());
        } else if !self.finds_serial_order(schedule, execution, &orders)? {
            execution.mismatch = self.oracle.mismatch(execution, &orders).map(Box::new);
            let no_serial_run = || Outcome::Unknown("no serial order of its calls runs to its end".to_owned());
            execution.outcome =
                execution.mismatch.as_ref().map_or_else(no_serial_run, |_| Outcome::Failed(Failure::NotSerial));
        } else if execution.has(Fact::UnjoinedPanic) && !self.has_serial_task_panic(schedule, &orders)? {
            execution.outcome = Outcome::Failed(Failure::UnjoinedPanic);
        } else {
            let panics = execution.calls.iter().filter(|call| call.result.0.starts_with(PANICS));
            self.oracle.serial_panics.extend(panics.map(|call| call.name.0.clone()));
            return Ok(true);
        }
        Ok(false)
    }

    /// Whether a task that nobody awaits also panics in one of the serial `orders`.
    fn has_serial_task_panic(&mut self, schedule: &Schedule, orders: &[Vec<usize>]) -> Result<bool, Halt> {
        for order in orders {
            if self.serial_run(schedule, order)?.has(Fact::UnjoinedPanic) {
                return Ok(true);
            }
        }
        Ok(false)
    }
}
