//! The calls of a generated race: which of them may begin, and what they have returned.
//!
//! Caller 0 makes the calls before the race, releases the racing calls, and makes the calls after the race. The search is offered
//! deviations only while the racing calls run. `traffic.rs` finds the calls of a race of HTTP requests.

mod exchange;
pub(crate) mod obstacles;
pub(crate) mod traffic;

use crate::{
    kernel::Kernel,
    scenario::{Call, Callable, Form, Role, Scenario, Source, Status, Tempo, Text},
    scheduler::{Scheduler, Wait},
    wire::{Effect, Fact, Kind, RacingSteps, Reply, Settings, Site, Switch},
};
use std::collections::{BTreeSet, VecDeque};

/// A future that keeps waking itself is a spin loop. It can be cancelled only in its first rounds.
const CANCELLATIONS_PER_SITE: u32 = 8;

/// The date stands still for this many readings, so that a loop which waits for the next millisecond ends.
const STILL_READINGS_MAX: u32 = 1_000;

#[derive(Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Stage {
    #[default]
    NotReached,
    Before,
    Racing,
    After,
    Over,
}

#[derive(Default)]
struct Caller {
    /// The slots whose calls it may begin.
    released: VecDeque<usize>,
    /// The slot of its present call.
    running: Option<usize>,
    /// Where that call has last waited, and how often in a row it could have been cancelled there.
    waits: (Site, u32),
}

#[derive(Default)]
pub(crate) struct Race {
    scenario: Option<Scenario>,
    /// The indices of the callables that the scenario uses.
    used: BTreeSet<usize>,
    pub(crate) stage: Stage,
    /// See [`Switch::EarlyRequest`].
    has_early_request: bool,
    /// The function of tokio's hooks that captures the current runtime, or 0.
    pub(crate) runtime_context: usize,
    /// The races that the test's code has begun so far.
    count: u32,
    callables: Vec<Callable>,
    /// The first of the callables that belong to the next race in the test's code.
    next_callable: usize,
    /// Those of the scenario by slot.
    calls: Vec<Call>,
    callers: Vec<Caller>,
    /// How many calls have begun or ended.
    rank: u32,
    /// The first step of the racing calls.
    first_step: u32,
    /// With [`Tempo::Instant`], the date of the racing calls and how often they have read it.
    still_date: Option<(u64, u32)>,
    traffic: traffic::Traffic,
}

impl Race {
    pub(super) fn new(settings: &Settings) -> Self {
        Self {
            scenario: settings.scenario.clone(),
            used: settings.scenario.iter().flat_map(Scenario::slots).map(|(_, call)| call).collect(),
            has_early_request: settings.has(Switch::EarlyRequest),
            ..Self::default()
        }
    }

    pub(crate) fn scenario(&self) -> Option<&Scenario> {
        self.scenario.as_ref()
    }

    /// Whether the workspace's code is to measure other durations than in other executions.
    pub(crate) fn has_slow_tempo(&self) -> bool {
        let is_slow = |scenario: &Scenario| matches!(scenario.serial, Some((_, Tempo::Slow)));
        self.stage > Stage::NotReached && self.scenario().is_some_and(is_slow)
    }

    /// What the program reads when its clock has this `date`.
    pub(crate) fn shown_date(&mut self, date: u64) -> u64 {
        let is_instant = |scenario: &Scenario| matches!(scenario.serial, Some((_, Tempo::Instant)));
        if self.stage != Stage::Racing || !self.scenario().is_some_and(is_instant) {
            return date;
        }
        let (first, readings) = self.still_date.get_or_insert((date, 0));
        *readings += 1;
        if *readings <= STILL_READINGS_MAX { *first } else { date }
    }

    /// The test's code names a call of its next race.
    pub(crate) fn add_callable(&mut self, role: Role, caller: usize, name: String, source: String) {
        let (name, source, response) = (Text(name), Text(source), Text::default());
        let race = self.count + 1;
        self.callables.push(Callable { race, form: Form::Functions, role, caller, name, source, response });
    }

    /// Adds nameless callables from the index `first` on, up to `end` or to the next one that the scenario uses. Returns that index.
    pub(crate) fn skip_callables(&mut self, first: usize, end: usize) -> usize {
        let next = self.used.range(first..).next().map_or(end, |used| end.min(*used));
        (first..next).for_each(|_| self.add_callable(Role::Call, 0, String::new(), String::new()));
        next
    }

    /// The test's code has come to a race. Returns the number of racing callers, which is 0 unless the scenario is of this race.
    pub(crate) fn begin_race(&mut self, scheduler: &mut Scheduler, form: Form) -> usize {
        let Self { count, callables, next_callable, .. } = self;
        *count += 1;
        let race = *count;
        let first = std::mem::replace(next_callable, callables.len());
        let mut names = Vec::new();
        for callable in callables[first..].iter_mut().filter(|callable| callable.race == race) {
            callable.form = form;
            names.extend((!callable.role.is_set_up()).then(|| callable.name.clone()));
        }
        // A saved scenario may name calls that the test no longer has.
        let fits = |scenario: &Scenario| scenario.race == race && scenario.slots().all(|(_, call)| call < names.len());
        if self.scenario().is_some_and(fits) { self.begin_scenario(scheduler, |call| names[call].clone()) } else { 0 }
    }

    /// Releases the calls before the race, and returns the number of racing callers.
    fn begin_scenario(&mut self, scheduler: &mut Scheduler, name: impl Fn(usize) -> Text) -> usize {
        let scenario = self.scenario().cloned().unwrap_or_default();
        let not_begun = |(_, call)| Call {
            status: Status::NotBegun,
            ..Call::returned(Source::Function, &name(call).0, String::new())
        };
        self.calls = scenario.slots().map(not_begun).collect();
        self.callers.resize_with(1 + scenario.callers.len(), Caller::default);
        self.callers[0].released.extend(0..scenario.before.len());
        self.stage = Stage::Before;
        scheduler.history.log.explore_from_here();
        scheduler.history.log.is_open = false;
        scheduler.facts.set_once(Fact::SkipsSetUp, &0);
        scheduler.facts.set_once(Fact::Raced, &RacingSteps { first: scheduler.steps, last: scheduler.steps });
        // No serial order has a fault.
        scheduler.budgets.clear();
        scenario.callers.len()
    }

    /// The caller and the call of a `slot`.
    fn slot(&self, slot: usize) -> (usize, usize) {
        self.scenario().and_then(|scenario| scenario.slots().nth(slot)).unwrap_or_default()
    }

    pub(crate) fn start_racing(&mut self, scheduler: &mut Scheduler) {
        scheduler.history.log.explore_from_here();
        (self.stage, self.first_step, scheduler.history.log.is_open) = (Stage::Racing, scheduler.steps, true);
        scheduler.facts.set(Fact::Raced, &RacingSteps { first: scheduler.steps, last: u32::MAX });
    }

    /// Lets the call in `slot` begin, and returns its caller.
    pub(crate) fn release_call(&mut self, scheduler: &mut Scheduler, slot: usize) -> usize {
        let (caller, _) = self.slot(slot);
        self.callers[caller].released.push_back(slot);
        scheduler.wake(1, |wait| *wait == Wait::Turn(caller));
        caller
    }

    /// Whether one `caller`, or else any, has a call that was released and has not ended.
    pub(crate) fn has_open_call(&self, caller: Option<usize>) -> bool {
        let mut callers = self.callers.iter().enumerate().filter(|(at, _)| caller.is_none_or(|it| it == *at));
        callers.any(|(_, it)| it.running.is_some() || !it.released.is_empty())
    }

    pub(crate) fn stop_racing(&mut self, scheduler: &mut Scheduler) {
        (self.stage, scheduler.history.log.is_open) = (Stage::After, false);
        scheduler.facts.set(Fact::Raced, &RacingSteps { first: self.first_step, last: scheduler.steps });
    }

    /// The last call of the scenario has returned, so the racing callers may end.
    pub(crate) fn end_scenario(&mut self, scheduler: &mut Scheduler) {
        self.stage = Stage::Over;
        scheduler.wake(usize::MAX, |wait| matches!(wait, Wait::Turn(_)));
    }

    /// Begins the next call of a `caller`, if one is released. Returns the index of the callable.
    pub(crate) fn begin_call(&mut self, scheduler: &mut Scheduler, caller: usize) -> Option<usize> {
        let Self { callers, calls, rank, stage, .. } = self;
        let slot = callers[caller].released.pop_front()?;
        *rank += 1;
        callers[caller].waits = Default::default();
        (callers[caller].running, calls[slot].status, calls[slot].began) = (Some(slot), Status::Pending, *rank);
        if *stage == Stage::Racing {
            scheduler.note(Kind::Begins, Site::default(), 0, calls[slot].name.0.clone());
        }
        Some(self.slot(slot).1)
    }

    /// Whether the schedule drops the future of a `caller`, which is waiting.
    pub(crate) fn cancels_call(&mut self, scheduler: &mut Scheduler, caller: usize) -> bool {
        let site = scheduler.me().site;
        let waits = &mut self.callers[caller].waits;
        *waits = (site, if waits.0 == site { waits.1 + 1 } else { 1 });
        let is_cancelled =
            caller > 0 && waits.1 <= CANCELLATIONS_PER_SITE && scheduler.choose(site, &["has its call cancelled"]) > 0;
        if let Some(slot) = self.callers[caller].running.filter(|_| is_cancelled) {
            self.calls[slot].status = Status::Cancelled;
            scheduler.history.set_effect(Effect::Cancellation);
        }
        is_cancelled
    }

    /// `result` is a text, or in a race of requests the bytes of the response.
    pub(crate) fn end_call(&mut self, scheduler: &mut Scheduler, caller: usize, result: &[u8]) {
        let Some(slot) = self.callers[caller].running.take() else { return };
        let text = if self.races_requests() {
            self.traffic.keep_response(slot, result)
        } else {
            String::from_utf8_lossy(result).replace('\n', " ")
        };
        self.rank += 1;
        let call = &mut self.calls[slot];
        (call.ended, call.result) = (self.rank, Text(text));
        if call.status == Status::Pending {
            call.status = Status::Returned;
        }
        if self.stage == Stage::Racing && !self.has_open_call(Some(caller)) {
            scheduler.wake(1, |wait| *wait == Wait::Calls);
        }
    }

    pub(crate) fn race_replies(&mut self, scheduler: &Scheduler, kernel: &Kernel) -> Vec<Reply> {
        self.end_abandoned_exchange(scheduler, kernel);
        if self.scenario().is_some() {
            return self.calls.iter().cloned().chain(self.traffic.outcome()).map(Reply::Call).collect();
        }
        let is_wanted = scheduler.limits.is_proving && scheduler.schedule.deviations.is_empty();
        let all = is_wanted.then(|| self.callables.iter().cloned().chain(self.traffic.callables()));
        all.into_iter().flatten().map(Reply::Callable).collect()
    }
}
