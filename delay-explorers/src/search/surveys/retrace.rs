//! Reproduces a finding after splits were added. The splits change the steps, so the old schedule no longer fits.
//!
//! This file follows the events of the tasks instead. For each old step, a *turn*, the tasks run until each has as many events as it had
//! after that step. If their events differ from the old ones, the other alternatives of that turn are tried.
//!
//! A long execution has too many such turns. So if the finding has few deviations, those deviations are first tried at the same virtual
//! times in the new default schedule.

use super::{script, script::Cue};
use crate::{
    any::AnyExplorer,
    search::{
        budget::{Budget, Meter, Progress},
        context::Program,
        execution::driven::{Driven, Position},
        liveness::dead_end::Walks,
    },
};
use delay_core::{
    ids::Process,
    live::{Live, event::Event},
    world::Choice,
};
use delay_formats::{
    event::Verb,
    verdict::{Finding, Violation},
};
use std::collections::BTreeMap;

/// The maximum number of executions in all, and for one turn.
const TRIES_MAX: u32 = 64;
const TRIES_OF_A_TURN: u32 = 8;

/// The maximum number of deviations that are repeated by their virtual times.
const TIMED_MAX: usize = 4;

/// The maximum number of steps that stand for one turn.
const STEPS_MAX: u32 = 1 << 10;

/// The events of each task, by its name.
type Deeds = BTreeMap<String, Vec<String>>;

/// A step with the explicit choices in it.
#[derive(Debug)]
struct Turn {
    cue: Cue,
    /// Who has acted in it, and how many events each had by then.
    reached: Vec<(String, usize)>,
}

/// What is known of a finding in doubt.
#[derive(Debug)]
pub struct Lead {
    /// The finding's choices, which mean little under other splits.
    pub path: Vec<Choice>,
    /// What it has ended in.
    pub violation: Violation,
    /// The finding's steps that deviate from the explorer's order.
    deviations: Vec<Cue>,
    turns: Vec<Turn>,
    deeds: Deeds,
    /// The alternative that a process took after so many events.
    alternatives: BTreeMap<(String, usize), u32>,
}

impl Lead {
    /// Executes a finding of this program.
    pub fn of(program: Program<'_>, explorer: &AnyExplorer, finding: &Finding) -> Option<Self> {
        let mut live = recorded(program);
        let cues = script::write(&mut Driven::begin(&mut live, explorer), &Position::of(finding))?;
        let deviations = finding.deviations.iter().filter_map(|it| cues.get(it.step as usize)).copied().collect();
        let (mut turns, mut deeds, mut alternatives) = (Vec::<Turn>::new(), Deeds::new(), BTreeMap::new());
        let mut events = live.events().iter().filter(|event| is_deed(event)).peekable();
        for (step, cue) in (0..).zip(std::iter::once(None).chain(cues.into_iter().map(Some))) {
            if let Some(cue) = cue {
                let (name, alternative) = (live.label(cue.choice.process), cue.choice.alternative);
                let done = deeds.get(&name).map_or(0, Vec::len);
                alternatives.extend(
                    (alternative > 0 && (cue.is_op() || cue.is_outcome)).then_some(((name, done), alternative)),
                );
                turns.extend((!cue.is_outcome).then(|| Turn { cue, reached: Vec::new() }));
            }
            while let Some(event) = events.next_if(|event| event.step == step) {
                let own = deeds.entry(event.process.clone()).or_default();
                own.push(event.action.without_object_numbers());
                if let Some(turn) = turns.last_mut() {
                    turn.reached.push((event.process.clone(), own.len()));
                }
            }
        }
        Some(Self {
            path: live.path().to_vec(),
            violation: finding.violation.clone(),
            deviations,
            turns,
            deeds,
            alternatives,
        })
    }

    /// The same failure of a program with more splits, if it can come about in the same way.
    pub fn follow(&self, program: Program<'_>, explorer: &AnyExplorer, budget: &Budget<'_>) -> Option<Finding> {
        let (live, meter) = (&mut program.live(), &mut budget.meter());
        for passed in 0..TRIES_MAX {
            let Some(end) = self.at_same_times(Driven::begin(live, explorer), passed) else { break };
            if let Some(finding) = self.fails_after(end, live, explorer, meter) {
                return Some(finding);
            }
        }
        live.tear_down();
        let (end, _) = self.closest(&mut recorded(program), explorer, meter)?;
        self.fails_after(end, live, explorer, meter)
    }

    /// For a finding that [`Self::follow`] has not found again: whether the further splits of the program explain that.
    ///
    /// They do if a task does something else, if a timer cannot fire, or if all steps are the same and nothing fails. Any other way of
    /// leaving the finding may be a shortcoming of this file, and so proves nothing.
    pub fn is_ruled_out(&self, program: Program<'_>, explorer: &AnyExplorer, budget: &Budget<'_>) -> bool {
        let closest = self.closest(&mut recorded(program), explorer, &mut budget.meter());
        closest.is_some_and(|(_, is_explained)| is_explained) && !budget.is_spent()
    }

    /// Makes each deviation as soon as its time has come, but passes over so many chances of the first one.
    fn at_same_times(&self, mut driven: Driven<'_, '_>, mut passed: u32) -> Option<Position> {
        if !(1..=TIMED_MAX).contains(&self.deviations.len()) {
            return None;
        }
        for cue in &self.deviations {
            loop {
                let (first, world) = (driven.first()?, driven.live.world());
                let now = world.state.clock.now();
                if now > cue.time || driven.at.steps as usize > 2 * self.path.len() + 16 {
                    return None;
                }
                match cue.choice_in(world).filter(|choice| now == cue.time && *choice != first) {
                    Some(choice) if passed == 0 => break driven.step(choice)?,
                    Some(_) => passed -= 1,
                    None => {}
                }
                driven.step(first)?;
            }
        }
        Some(Position { steps: driven.at.steps.max(self.path.len() as u32), ..driven.at })
    }

    /// The failure of the lead, if it comes soon after a position.
    fn fails_after(
        &self,
        mut end: Position,
        live: &mut Live<'_>,
        explorer: &AnyExplorer,
        meter: &mut Meter<'_>,
    ) -> Option<Finding> {
        // What the last steps have set off may take more of them now.
        end.steps = 2 * end.steps + 16;
        if let Violation::DeadEnd { at, .. } = self.violation {
            let mut walks = Walks { live, explorer, meter };
            return walks.seems_dead(&end, at.goal).then(|| walks.locate(&end, at.goal, &mut None))?;
        }
        let mut driven = Driven::begin(live, explorer);
        driven.go_to(&end);
        driven.finding().filter(|found| found.violation.is_like(&self.violation))
    }

    /// The execution that is most like the finding, and whether the splits [explain](Self::is_ruled_out) its first difference.
    fn closest(&self, live: &mut Live<'_>, explorer: &AnyExplorer, meter: &mut Meter<'_>) -> Option<(Position, bool)> {
        // The turns before `settled` are as good as they get.
        let (mut decisions, mut settled, mut tries) = (Vec::new(), 0, 0);
        for left in (0..TRIES_MAX).rev() {
            let driven = Driven::begin(live, explorer);
            let mut run = Run {
                lead: self,
                driven,
                done: BTreeMap::new(),
                seen: 0,
                decisions,
                made: 0,
                strays: false,
                differs: false,
            };
            // The set-up may end in explicit choices.
            run.settle()?;
            let mut is_explained = None;
            let strayed = self.turns.iter().enumerate().find_map(|(number, turn)| {
                let first = run.made;
                let is_played = run.play(turn).is_some();
                if run.strays || !is_played {
                    is_explained.get_or_insert(run.differs || !is_played && turn.cue.timed().is_some());
                }
                let has_options = run.made > first && number >= settled && left > 0;
                let is_spent = meter.tick(Progress::default).is_some();
                (std::mem::take(&mut run.strays) && has_options || is_spent).then_some((number, first))
            });
            let Some((turn, first)) = strayed else { return Some((run.driven.at, is_explained.unwrap_or(true))) };
            if meter.is_spent() {
                break;
            }
            decisions = run.decisions;
            decisions.truncate(run.made);
            tries = if turn == settled { tries + 1 } else { 1 };
            settled = turn;
            // The next combination of the turn's decisions, or else the first for good.
            match decisions[first..].iter().rposition(|decision| decision.tried + 1 < decision.among) {
                Some(at) if tries < TRIES_OF_A_TURN => {
                    decisions.truncate(first + at + 1);
                    decisions[first + at].tried += 1;
                }
                _ => {
                    decisions.truncate(first);
                    (settled, tries) = (turn + 1, 0);
                }
            }
        }
        None
    }
}

fn recorded(program: Program<'_>) -> Live<'_> {
    let mut live = program.live();
    live.set_recording(true);
    live
}

/// Whether a task waits depends on the splits.
fn is_deed(event: &Event) -> bool {
    event.action.verb != Verb::Waits
}

/// A step with several alternatives.
#[derive(Clone, Copy, Debug)]
struct Decision {
    among: u32,
    /// How many were tried before, from the finding's on.
    tried: u32,
}

/// One execution along a lead.
struct Run<'r, 'l, 'b> {
    lead: &'r Lead,
    driven: Driven<'l, 'b>,
    /// How many events each task has had, among the first `seen` of all.
    done: BTreeMap<String, usize>,
    seen: usize,
    /// The first `made` are those of this execution.
    decisions: Vec<Decision>,
    made: usize,
    /// The present turn has other events than in the finding.
    strays: bool,
    /// Some task has had another event than in the finding, and not just fewer.
    differs: bool,
}

impl Run<'_, '_, '_> {
    /// None if the execution is over or the turn is impossible.
    fn play(&mut self, turn: &Turn) -> Option<()> {
        let mover = turn.cue.choice.process;
        if !turn.cue.is_op() {
            self.let_happen(turn)?;
        } else if turn.reached.is_empty() && self.can_move(mover) && !self.is_interrupted(mover) {
            self.step(mover)?;
        }
        for (name, count) in &turn.reached {
            for _ in 0..STEPS_MAX {
                if self.has_reached(name, *count) {
                    break;
                }
                let task = self.enabled().find(|task| self.driven.live.label(*task) == *name);
                // The task may be waiting for the rest of another task's poll, which was a part of an earlier turn.
                let task = task.or_else(|| self.enabled().find(|task| self.is_interrupted(*task)));
                self.strays |= task.is_none();
                self.step(task?)?;
            }
        }
        Some(())
    }

    /// Makes a move of the environment, or injects a fault, once the tasks have come so far. A timer may have to wait for all of them.
    /// But if its deadline has passed when it is set, its task may go on without a step of the clock.
    fn let_happen(&mut self, Turn { cue, reached }: &Turn) -> Option<()> {
        for _ in 0..STEPS_MAX {
            if !reached.is_empty() && reached.iter().all(|(name, count)| self.has_reached(name, *count)) {
                return Some(());
            }
            self.driven.first()?;
            if let Some(choice) = cue.choice_in(self.driven.live.world()) {
                return self.make(choice);
            }
            let concerned = cue.timed().unwrap_or(cue.choice.process);
            let task = self.enabled().min_by_key(|task| (*task != concerned, !self.is_interrupted(*task)));
            self.step(task?)?;
        }
        None
    }

    /// Whether the task with this name has had so many events.
    fn has_reached(&self, name: &str, count: usize) -> bool {
        self.done.get(name).is_some_and(|done| *done >= count)
    }

    fn enabled(&self) -> impl Iterator<Item = Process> {
        self.driven.live.world().state.tasks.present().iter().copied().filter(|task| self.can_move(*task))
    }

    fn can_move(&self, task: Process) -> bool {
        self.driven.live.world().state.alternatives_of(task) > 0
    }

    fn is_interrupted(&self, task: Process) -> bool {
        self.driven.live.world().task(task).is_interrupted()
    }

    fn step(&mut self, task: Process) -> Option<()> {
        let choice = self.decide(task, self.driven.live.world().state.alternatives_of(task));
        self.make(choice)
    }

    fn make(&mut self, choice: Choice) -> Option<()> {
        self.driven.step(choice)?;
        self.settle()
    }

    /// Makes the explicit choices that are due.
    fn settle(&mut self) -> Option<()> {
        loop {
            self.count();
            let Some((process, outcomes)) = self.driven.live.world().state.choosing() else { return Some(()) };
            let choice = self.decide(process, outcomes);
            self.driven.step(choice)?;
        }
    }

    fn decide(&mut self, process: Process, among: u32) -> Choice {
        if among <= 1 {
            return Choice { process, alternative: 0 };
        }
        if self.made == self.decisions.len() {
            self.decisions.push(Decision { among, tried: 0 });
        }
        self.made += 1;
        let name = self.driven.live.label(process);
        let done = self.done.get(&name).copied().unwrap_or(0);
        let then = self.lead.alternatives.get(&(name, done)).copied().unwrap_or(0);
        Choice { process, alternative: then.wrapping_add(self.decisions[self.made - 1].tried) % among }
    }

    fn count(&mut self) {
        let events = self.driven.live.events();
        for event in events[self.seen..].iter().filter(|event| is_deed(event)) {
            let done = self.done.entry(event.process.clone()).or_default();
            let then = self.lead.deeds.get(&event.process).and_then(|deeds| deeds.get(*done));
            let differs = then.is_some_and(|then| *then != event.action.without_object_numbers());
            (self.strays, self.differs) = (self.strays || differs, self.differs || differs);
            *done += 1;
        }
        self.seen = events.len();
    }
}
