//! Taking steps back.
//!
//! A step that may be taken back begins with [`World::begin_kept_step`]; what it changes in the tables is kept there
//! (`tracked.rs`), the rest here. Between steps only, after [`World::fingerprint`]: nothing is stale then.

use super::{
    Notes, World, environment::Environment, op::Outcomes, store::StoreState, timers::Timer, tracked::Assign,
    versioned::Versioned,
};
use crate::ids::{Process, Slot};
use delay_formats::{hash::Fingerprint, limits};

/// What the state was before each of some steps, each after the one before.
#[derive(Debug, Default)]
pub(super) struct Before {
    steps: Vec<Kept>,
    monitors: Vec<(Fingerprint, Option<u64>)>,
    shown: Vec<Fingerprint>,
    choosing: Vec<(Process, Slot, Outcomes)>,
    timers: Vec<Timer>,
    /// By step. They stay when steps are taken back, for the room that they have.
    environments: Vec<(Environment, Versioned<Vec<StoreState>>)>,
}

/// What is kept of one state.
#[derive(Clone, Copy, Debug)]
struct Kept {
    /// Marks in the tables.
    processes: usize,
    histories: usize,
    mailboxes: usize,
    shared: usize,
    /// How many there were.
    present: usize,
    present_mailboxes: usize,
    present_shared: usize,
    /// How many of these are kept.
    monitors: usize,
    shown: usize,
    choosing: usize,
    timers: usize,
    /// Whether the environment and the stores are kept: else they were blank.
    environment: bool,
    has_order: bool,
    now: u64,
    enabled: u32,
    alternatives: u32,
    choices: u64,
    steps: u64,
    messages: u32,
    actor: Process,
    notes: Notes,
    sum: Fingerprint,
    bag: Fingerprint,
}

impl World {
    /// The next step may be taken back.
    pub fn begin_kept_step(&mut self) {
        let is_current =
            self.stale_processes.is_empty() && self.stale_mailboxes.is_empty() && self.stale_shared.is_empty();
        debug_assert!(is_current, "the fingerprint is current");
        self.close_fast_path();
        let kept = Kept {
            processes: self.processes.begin_step(),
            histories: self.histories.begin_step(),
            mailboxes: self.mailboxes.begin_step(),
            shared: self.shared.begin_step(),
            present: self.present.len(),
            present_mailboxes: self.present_mailboxes.len(),
            present_shared: self.present_shared.len(),
            monitors: self.monitors.len(),
            shown: self.shown.values.len(),
            choosing: self.choosing.len(),
            timers: self.timers.len(),
            environment: !self.environment.is_blank() || !self.stores.is_empty(),
            has_order: self.has_order,
            now: self.now,
            enabled: self.enabled,
            alternatives: self.alternatives,
            choices: self.choices,
            steps: self.steps,
            messages: self.messages,
            actor: self.actor,
            notes: self.notes,
            sum: self.sum,
            bag: self.shown.bag,
        };
        let Before { steps, monitors, shown, choosing, timers, environments } = &mut self.before;
        steps.push(kept);
        monitors.extend(self.monitors.iter().copied().zip(self.hot_since.iter().copied()));
        shown.extend(&self.shown.values);
        choosing.extend(&self.choosing);
        timers.extend(self.timers.iter());
        if kept.environment {
            environments.resize_with(environments.len().max(steps.len()), Default::default);
            let (environment, stores) = &mut environments[steps.len() - 1];
            environment.assign(&self.environment);
            stores.assign(&self.stores);
        }
    }

    /// Takes the last kept step back.
    pub fn step_back(&mut self) {
        let Some(kept) = self.before.steps.pop() else { crate::bug!("no step to take back") };
        let Kept {
            processes,
            histories,
            mailboxes,
            shared,
            present,
            present_mailboxes,
            present_shared,
            monitors,
            shown,
            choosing,
            timers,
            environment,
            has_order,
            now,
            enabled,
            alternatives,
            choices,
            steps,
            messages,
            actor,
            notes,
            sum,
            bag,
        } = kept;
        self.processes.take_back(processes);
        self.histories.take_back(histories);
        self.mailboxes.take_back(mailboxes);
        self.shared.take_back(shared);
        self.present.truncate(present);
        self.present_mailboxes.truncate(present_mailboxes);
        self.present_shared.truncate(present_shared);
        (self.enabled, self.alternatives, self.choices, self.steps) = (enabled, alternatives, choices, steps);
        (self.messages, self.actor, self.notes, self.sum) = (messages, actor, notes, sum);
        let from = self.before.monitors.len() - monitors;
        self.monitors.clear();
        self.hot_since.clear();
        for (state, since) in self.before.monitors.drain(from..) {
            self.monitors.push(state);
            self.hot_since.push(since);
        }
        let from = self.before.shown.len() - shown;
        self.shown.values.clear();
        self.shown.values.extend(self.before.shown.drain(from..));
        self.shown.bag = bag;
        let from = self.before.choosing.len() - choosing;
        self.choosing.clear();
        self.choosing.extend(self.before.choosing.drain(from..));
        let from = self.before.timers.len() - timers;
        self.timers.replace(self.before.timers.drain(from..));
        (self.now, self.has_order) = (now, has_order);
        self.restore_environment(environment);
        self.stale_processes.clear();
        self.stale_mailboxes.clear();
        self.stale_shared.clear();
        self.inside = None;
        self.first_poll = false;
    }

    #[inline]
    fn restore_environment(&mut self, is_kept: bool) {
        if is_kept {
            let (environment, stores) = &self.before.environments[self.before.steps.len()];
            self.environment.assign(environment);
            self.stores.assign(stores);
        } else {
            self.environment.make_blank();
            self.stores.clear();
        }
    }

    /// Whether all of the state is in the parts that known steps look at (`parts.rs`), and these are few.
    pub fn is_made_of_parts(&self) -> bool {
        self.environment.has_budgets_only()
            && self.stores.is_empty()
            && !self.has_order
            && self.present.len() + self.present_mailboxes.len() + self.present_shared.len() <= limits::CACHED_PARTS_MAX
            && !self.reads_clock()
            && self.notes.late_set_up == Fingerprint::default()
    }

    /// Whether the last kept step has shown values of which it is not known that the invariants hold.
    pub(crate) fn shows_news(&self) -> bool {
        let before = self.before.steps.last().map(|kept| kept.bag);
        before != Some(self.shown.bag) && !self.invariants_hold_of(self.shown.bag)
    }

    /// What is done from here on is not kept; what was kept before still is, for the state it belongs to.
    pub fn keep_nothing(&mut self) {
        self.processes.keep_nothing();
        self.histories.keep_nothing();
        self.mailboxes.keep_nothing();
        self.shared.keep_nothing();
    }

    /// No step can be taken back any more.
    pub fn forget_kept_steps(&mut self) {
        self.processes.forget();
        self.histories.forget();
        self.mailboxes.forget();
        self.shared.forget();
        let Before { steps, monitors, shown, choosing, timers, environments: _ } = &mut self.before;
        steps.clear();
        monitors.clear();
        shown.clear();
        choosing.clear();
        timers.clear();
    }
}
