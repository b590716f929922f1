//! The exhaustive search (SES, `exhaustive/ses.rs`) with *partial-order reduction*: if executions differ only in the order of independent
//! steps, it runs just one of them. Read this file first, then `trace/mod.rs`, which finds races, and `tree.rs`, which stores states.
//!
//! Two steps *commute* if they have the same effect in either order (`delay-core/src/world/record/access.rs` says which do). Two
//! executions are in one *class* if swapping adjacent steps that commute turns one into the other. After each step, the search looks for
//! earlier steps that race with it. Unless the opposite order is already covered, a step that leads to that order is marked as *wanted* at
//! the state before the earlier step. A step that was tried at a state *sleeps* in the later branches from that state: it is skipped until
//! a step conflicts with it. So no class is executed twice.
//!
//! The delay bound only postpones a step: one that would exceed the bound waits in the tree until the bound has risen. Dropping that step
//! would lose classes within the bound, since the race that leads to them may show only in a dropped execution.
//!
//! Invariants:
//! - An exhausted search has executed every class of complete executions exactly once.
//! - A bound promises only that no execution so far has more delays. A class may be represented by an execution that has more delays than
//!   another of its members.
//! - If a process's step is wanted, so are all its alternatives, because what a process chooses or receives is not a matter of order.
//! - The explorer and the bound decide which execution of a class is visited, but not how many classes there are.
//!
//! Source: Abdulla, Aronis, Jonsson, Sagonas, "Source sets: a foundation for optimal dynamic partial order reduction" (JACM 2017),
//! source-DPOR with sleep sets. This search adds the delay bound, and several alternatives of one process (`trace/mod.rs`).
//!
//! The section below uses three terms from that paper:
//! - A *source set* is the set of steps that the search must try from a state.
//! - A *wakeup tree* is an alternative to a source set, and stores whole sequences of steps to try.
//! - A *weak initial* of a sequence of steps is a step that could run before them all without reversing two dependent steps.
//!
//! # Design
//!
//! This search executes live. In each class some task sees something new, so learned execution would have to run every
//! class anyway. Where classes do look alike to the tasks, undoing learned steps costs as much as the executions that
//! it saves.
//!
//! The search uses source sets, not wakeup trees, so that a state that waits for a higher bound stores processes instead
//! of sequences. The price is that an execution may be abandoned midway. Do not use weak initials of sleeping steps to
//! reverse a race, because without wakeup trees that loses classes (`last_zero` in `tests/search/reduction/bounds.rs`).
//!
//! A message that would have added an alternative to a choice counts as a race although the two steps commute, unless
//! it has to stay behind its sender's previous message.
//!
//! A step and the choices that it leads to sleep together, and whether they sleep is known only when the last outcome
//! is drawn. The search does not see the races of such a step, so it tries all processes from where the step began.
//!
//! Some uses of bounded channels are refused, because the search can lose classes there. A restriction can be lifted
//! once the comparison of random programs with `tests/search/reduction/model.rs` passes without it:
//!
//! ```text
//! REDUCTION_PROGRAMS=10000 cargo test --release --test search reduction::programs -- --ignored
//! ```

pub(crate) mod trace;
mod tree;
mod wants;

use crate::{
    any::AnyExplorer,
    search::{
        budget::{Budget, Meter, Progress},
        context::{Context, Outcome, finding, lack_of_splits},
        execution::cursor::{Cursor, Unsound},
    },
};
use delay_core::{
    explorer::Event,
    ids::Process,
    live::{Live, Status},
    world::{
        Choice,
        record::access::{Access, Kind},
    },
};
use delay_formats::{
    coverage::Coverage,
    settings::Settings,
    verdict::{
        Conclusion::{self, Finished},
        Deviation, Stop,
    },
};
use trace::{Race, Stands, Trace};
use tree::{NEVER, Node, State, Tree, What};
use wants::{cost_of, want};

/// Runs SES with partial-order reduction.
pub(crate) fn search(context: &Context<'_, '_>) -> Outcome {
    let Context { program, explorer, settings, ref budget } = *context;
    let mut live = program.live();
    live.note_accesses();
    let mut dpor = Dpor::new(&mut live, explorer, settings, budget);
    let (Ok(stop) | Err(stop)) = dpor.strata().map(Finished);
    // What is found is real. But classes can be left out there, so nothing is claimed.
    let stop = match (stop, dpor.doubtful) {
        (Finished(Stop::Exhausted | Stop::Delays), Some(what)) => {
            Stop::Irreducible(format!("{what} (the search found no violation, but cannot rule one out)")).into()
        }
        (stop, _) => stop,
    };
    let mut coverage = dpor.coverage;
    (coverage.bound, coverage.frontier) = (dpor.bound, dpor.tree.unfinished());
    coverage.absorb(&dpor.live.totals());
    Outcome { coverage, stop }
}

/// Why nothing is promised where it has found nothing.
const CROWDS: &str = "sends that may wait for room for ever";

struct Dpor<'s, 'b> {
    live: &'s mut Live<'b>,
    settings: &'s Settings,
    meter: Meter<'s>,
    states_max: u64,
    tree: Tree,
    /// States on the path, each below the one before; the live execution stands at the last, or is to be taken back to it.
    stack: Vec<Node>,
    /// The choices of the live execution, and the delays spent at each.
    path: Vec<Choice>,
    spent: Vec<u32>,
    trace: Trace,
    bound: u32,
    coverage: Coverage,
    /// Something was met for which it may leave classes out.
    doubtful: Option<&'static str>,
    /// A bounded channel was used.
    has_rooms: bool,
    /// An explorer of no meaning, to be used again.
    spare: Option<AnyExplorer>,
    /// Another, to find out with what a step costs.
    scout: AnyExplorer,
    /// Scratch.
    races: Vec<Race>,
}

impl<'s, 'b> Dpor<'s, 'b> {
    fn new(live: &'s mut Live<'b>, explorer: &AnyExplorer, settings: &'s Settings, budget: &'s Budget<'_>) -> Self {
        Self {
            live,
            settings,
            meter: budget.meter(),
            states_max: budget.states_max(),
            tree: Tree::default(),
            stack: Vec::new(),
            path: Vec::new(),
            spent: Vec::new(),
            trace: Trace::default(),
            bound: 0,
            coverage: Coverage::new(settings),
            doubtful: None,
            has_rooms: false,
            spare: Some(explorer.clone()),
            scout: explorer.clone(),
            races: Vec::new(),
        }
    }

    /// Bound after bound, all that is within it.
    fn strata(&mut self) -> Result<Stop, Conclusion> {
        self.live.restart();
        self.check_reducible()?;
        let mut first = self.spare.take().unwrap_or_else(|| crate::bug!("no explorer"));
        first.tell(self.live.world().events());
        self.trace.begin(self.live.world().reduction().accesses());
        self.coverage.states = 1;
        let start = Choice { process: Process::BODY, alternative: 0 };
        let root = self.tree.add(start, 0, 0, 0, &mut first);
        self.note_state(root);
        self.spare = Some(first);
        match self.live.status() {
            Status::Running => {}
            Status::Violated => return Err(self.violated()),
            status => {
                self.end(status);
                return Ok(Stop::Exhausted);
            }
        }
        loop {
            self.stack.push(root);
            self.visit()?;
            self.coverage.completed_bound = Some(self.bound);
            self.coverage.states_per_bound.push(self.coverage.states);
            if self.tree.at(root).least_of_all() == NEVER {
                return Ok(Stop::Exhausted);
            }
            let Some(next) = self.settings.delta.next(self.bound, self.settings.max_delays) else {
                return Ok(Stop::Delays);
            };
            self.bound = next;
        }
    }

    /// All that is within the bound, depth first, below the root on the stack.
    fn visit(&mut self) -> Result<(), Conclusion> {
        while let Some(&top) = self.stack.last() {
            let state = self.tree.at(top);
            if state.least_below <= self.bound {
                self.go_on(top)?;
            } else if !((state.is_open || state.least <= self.bound) && self.begin(top)?) {
                self.leave(top);
            }
        }
        Ok(())
    }

    /// Leaves a state for the one above. It is kept there if something is left for a larger bound.
    fn leave(&mut self, top: Node) {
        self.stack.pop();
        let least = self.tree.at(top).least_of_all();
        let Some(above) = self.stack.last() else { return };
        if least == NEVER {
            self.tree.remove(top);
        } else {
            let above = self.tree.at_mut(*above);
            above.below.push(top);
            above.least_below = above.least_below.min(least);
        }
    }

    /// Goes down to a state below that was left unfinished and has something within the bound.
    fn go_on(&mut self, top: Node) -> Result<(), Conclusion> {
        let within = |node: &Node| self.tree.at(*node).least_of_all() <= self.bound;
        let Some(at) = self.tree.at(top).below.iter().position(within) else { crate::bug!("nothing is left below") };
        let below = self.tree.at_mut(top).below.remove(at);
        let left = self.tree.at(top).below.iter().map(|node| self.tree.at(*node).least_of_all()).min();
        self.tree.at_mut(top).least_below = left.unwrap_or(NEVER);
        let State { choice, key, spent, .. } = *self.tree.at(below);
        self.come_back()?;
        let status = self.make(choice, key, spent, false)?;
        self.check_state(status, below)?;
        self.stack.push(below);
        Ok(())
    }

    /// Makes a step that was not made from the top state. False if there is none within the bound.
    fn begin(&mut self, top: Node) -> Result<bool, Conclusion> {
        if self.coverage.states >= self.states_max {
            return Err(Stop::States.into());
        }
        self.come_back()?;
        let Some((cursor, key)) = self.choose(top)? else { return Ok(false) };
        let (choice, spent) = (cursor.choice(), cursor.spent());
        let delays = self.tree.at(top).delays + spent;
        self.look_for_more(top, choice, spent);
        let is_input = self.live.decides_input();
        let status = self.make(choice, key, spent, true)?;
        self.coverage.transitions += 1;
        let opens = status == Status::Running && self.live.world().state.choosing().is_some();
        let what = if opens { What::Opening } else { What::Step };
        self.tree.begin(top, choice.process, key, what, self.live.world().reduction().accesses());
        let unit =
            self.tree.unit_after(top, choice, key, is_input, self.live.world().ledger.recorder.accesses.decisions);
        self.want_disabled(unit.from, choice.process);
        let mut explorer = cursor.into_explorer();
        // Pitfall B.22: whatever else there is to say of the state.
        if status == Status::Violated && self.live.shows_violations() {
            return Err(self.violated());
        }
        if !opens && self.tree.sleeps_as(&unit) {
            // The races of a sleeping unit are not seen here, so for these outcomes another process has to come first.
            self.tree.want_all(unit.from);
            self.coverage.asleep += 1;
            self.spare = Some(explorer);
            return Ok(true);
        }
        if self.live.is_discarded() {
            self.tree.want_all(unit.from);
        }
        if !opens {
            // A choice, and what led to it, are one.
            self.races.extend_from_slice(&self.tree.at(top).races);
            self.reverse_races();
        }
        if status == Status::Running {
            explorer.tell(self.live.world().events());
            self.coverage.states += 1;
            let below = self.tree.add(choice, key, spent, delays, &mut explorer);
            if opens {
                self.defer_races(top, below);
                self.tree.open(top, below, unit, self.live.world().reduction().accesses());
            } else {
                self.tree.close(top, unit, self.live.world().reduction().accesses());
                self.tree.hand_down(unit.from, below);
            }
            self.note_state(below);
            self.stack.push(below);
            // A send that waits now may fail later, and is then in no race for the room.
            if self.has_rooms && !opens {
                self.let_in();
            }
        } else {
            self.tree.close(top, unit, self.live.world().reduction().accesses());
            self.end(status);
        }
        self.spare = Some(explorer);
        self.tick().map_or(Ok(true), Err)
    }

    /// The next step to make from the top state, which the live execution stands at: where nothing is wanted, the first that does not sleep.
    fn choose(&mut self, top: Node) -> Result<Option<(Cursor, u64)>, Conclusion> {
        let mut explorer = self.spare.take().unwrap_or_else(|| crate::bug!("no explorer"));
        explorer.clone_from(&self.tree.at(top).explorer);
        let mut cursor = Cursor::at(self.live.world(), explorer).map_err(|unsound| self.unsound(unsound))?;
        self.coverage.met_choice |= self.live.world().state.choice_count() > 1;
        loop {
            let (choice, state) = (cursor.choice(), self.tree.at(top));
            if !state.is_fruitful() || state.wants_all || state.wanted.contains(&choice.process) {
                let key = self.live.world().reduction().alternative(choice);
                if !self.tree.is_settled(top, choice.process, key) {
                    let delays = state.delays + cursor.spent();
                    return Ok(if delays <= self.bound {
                        Some((cursor, key))
                    } else {
                        self.give_up(top, delays, cursor)
                    });
                }
            }
            if !cursor.delay(self.live.world()).map_err(|unsound| self.unsound(unsound))? {
                // All that can happen is visited elsewhere.
                self.coverage.asleep += u64::from(!state.is_fruitful());
                return Ok(self.give_up(top, NEVER, cursor));
            }
        }
    }

    /// Nothing is left to do at a state before the bound is so large.
    fn give_up(&mut self, top: Node, least: u32, cursor: Cursor) -> Option<(Cursor, u64)> {
        let state = self.tree.at_mut(top);
        (state.is_open, state.least) = (false, least);
        self.spare = Some(cursor.into_explorer());
        None
    }

    /// A step of a process is made from the top state: whether another may be left to make there.
    fn look_for_more(&mut self, top: Node, choice: Choice, spent: u32) {
        let (world, process) = (self.live.world(), choice.process);
        let state = self.tree.at_mut(top);
        if !state.wanted.contains(&process) {
            state.wanted.push(process);
        }
        if let Some((_, outcomes)) = world.state.choosing() {
            let is_more = choice.alternative + 1 < outcomes;
            (state.is_open, state.least) = (false, if is_more { state.delays + spent + 1 } else { NEVER });
            return;
        }
        let alternatives = |process: &Process| world.state.alternatives_of(*process);
        let wanted: u32 = state.wanted.iter().map(alternatives).sum();
        let is_more = state.wants_all || wanted > state.steps() + 1;
        (state.is_open, state.least) = (is_more, NEVER);
        if is_more && !state.wants_all && state.enabled.is_some() {
            let wants = |tree: &Tree, other| {
                other != process && tree.at(top).wanted.contains(&other) && !tree.is_settled_for(top, other)
            };
            let least = cost_of(&self.tree, &mut self.scout, top, wants).unwrap_or(NEVER);
            let state = self.tree.at_mut(top);
            (state.is_open, state.least) = (false, least);
        }
    }

    /// Makes a step, the live execution standing at the top state. Its races stand in `races`.
    fn make(&mut self, choice: Choice, key: u64, spent: u32, is_new: bool) -> Result<Status, Conclusion> {
        let stands = if self.live.world().state.choosing().is_some() { Stands::Chosen } else { Stands::Alone };
        let status = self.live.step(choice);
        if status == Status::Diverged {
            let divergence = self.live.divergence_here("a choice", "no such choice");
            return Err(Stop::Nondeterministic(divergence).into());
        }
        self.check_reducible()?;
        self.races.clear();
        let (races, touched) = (is_new.then_some(&mut self.races), self.live.world().reduction().accesses());
        self.has_rooms |= touched.iter().any(|access| access.capacity > 0);
        self.trace.push((choice.process, key), Some(self.path.len() as u32), stands, touched, races);
        self.path.push(choice);
        self.spent.push(spent);
        Ok(status)
    }

    /// Brings the live execution to the top state.
    fn come_back(&mut self) -> Result<(), Conclusion> {
        let depth = self.stack.len() - 1;
        if self.path.len() == depth {
            return Ok(());
        }
        self.path.truncate(depth);
        self.spent.truncate(depth);
        self.trace.back_to_step(depth as u32);
        let status = self.live.come_back_to(&self.path).map_err(Stop::Nondeterministic)?;
        self.check_state(status, self.stack[depth])
    }

    /// What is known of a state the live execution has come to for the first time.
    #[inline]
    fn note_state(&mut self, node: Node) {
        let (world, state) = (self.live.world(), self.tree.at_mut(node));
        (state.enabled, state.seen) = (world.reduction().plainly_enabled(), world.reduction().seen());
    }

    #[inline]
    fn check_state(&self, status: Status, node: Node) -> Result<(), Conclusion> {
        Ok(self.live.check_seen(status, self.tree.at(node).seen).map_err(Stop::Nondeterministic)?)
    }

    /// Wants a step where one has kept a process from making it: in the other order it may be made.
    fn want_disabled(&mut self, top: Node, process: Process) {
        for event in self.live.world().events() {
            if let Event::Blocked(other) = event
                && *other != process
            {
                want(&mut self.tree, &mut self.scout, top, *other);
            }
        }
        for access in self.live.world().reduction().accesses().iter().filter(|access| access.kind == Kind::Abort) {
            want(&mut self.tree, &mut self.scout, top, access.place.as_process());
        }
    }

    /// A step from `top` leads to a choice at `below`: what comes first in the other order of its races is known when that is made.
    fn defer_races(&mut self, top: Node, below: Node) {
        let mut races = std::mem::take(&mut self.tree.at_mut(below).races);
        races.extend_from_slice(&self.tree.at(top).races);
        races.append(&mut self.races);
        self.tree.at_mut(below).races = races;
    }

    /// Sees to it that for each race of the last step the other order is visited too.
    fn reverse_races(&mut self) {
        let mut races = std::mem::take(&mut self.races);
        for race in races.drain(..) {
            self.reverse(race);
        }
        self.races = races;
    }

    fn reverse(&mut self, race: Race) {
        let Some(step) = self.trace.event(race.first).step else { return };
        let node = self.stack[step as usize];
        let last = self.trace.event(self.trace.led_by(race.second)).process;
        let (mut is_wanted, mut first) = (false, None);
        let Self { tree, trace, scout, .. } = self;
        let state = tree.at(node);
        trace.initials(race, |event| {
            // A step that sleeps was begun above: whatever begins with it is visited from there.
            is_wanted = state.wanted.contains(&event.process) || tree.sleeps(node, event.process, event.key);
            if first.is_none() || event.process == last {
                first = Some(event.process);
            }
            !is_wanted
        });
        if !is_wanted && let Some(process) = first {
            want(tree, scout, node, process);
        }
    }

    /// An execution has come to its end.
    fn end(&mut self, status: Status) {
        if status == Status::Truncated {
            self.coverage.truncated += 1;
        } else {
            self.coverage.executions += 1;
        }
        self.coverage.longest = self.coverage.longest.max(self.live.world().steps());
        if self.live.world().reduction().crowded_out().next().is_some() {
            self.doubtful.get_or_insert(CROWDS);
        }
        self.let_in();
    }

    /// What waits for room might have come first.
    fn let_in(&mut self) {
        let crowded_out: Vec<(Process, Access)> = self.live.world().reduction().crowded_out().collect();
        let step = self.path.len() as u32;
        for (process, access) in crowded_out {
            self.races.clear();
            self.trace.push((process, 0), Some(step), Stands::Alone, &[access], Some(&mut self.races));
            self.reverse_races();
            self.trace.back_to_step(step);
        }
    }

    fn check_reducible(&self) -> Result<(), Conclusion> {
        let Some(what) = self.live.world().reduction().irreducible() else { return Ok(()) };
        Err(Stop::Irreducible(what.to_owned()).into())
    }

    fn violated(&self) -> Conclusion {
        finding(self.live, Deviation::along(self.spent.iter().copied())).into()
    }

    #[cold]
    fn unsound(&self, Unsound(process): Unsound) -> Conclusion {
        Stop::Unsound(self.live.label(process)).into()
    }

    fn tick(&mut self) -> Option<Conclusion> {
        let Coverage { states, transitions, executions, .. } = self.coverage;
        if self.live.wants_splits(transitions) {
            return Some(lack_of_splits(self.live));
        }
        let delays = self.bound;
        let progress = || Progress { executions, steps: transitions, states, frontier: 0, delays };
        self.meter.tick(progress).map(Conclusion::from)
    }
}
