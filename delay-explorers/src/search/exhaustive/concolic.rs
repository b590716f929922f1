//! Depth-first search over schedules and inputs, without a cache.
//!
//! The simple algorithm tries every choice of every state. The efficient one tries the alternatives of one process, and turns to the next
//! only if that process's step has raced with a later one: else nothing is gained by delaying it.
//!
//! Source: Sen, Agha, "Automated systematic testing of open distributed programs", FASE 2006, Figures 8 to 12. Differs: a receive's clock is
//! taken after it has merged the message's, since the paper's misses races (`tests/search/inputs/paper.rs`); races are those of `dpor/trace`, so
//! locks, monitors and FIFO mailboxes count too; inputs are choices, so no prediction can fail.

use super::dpor::trace::{Race, Stands, Trace};
use crate::{
    any::AnyExplorer,
    search::{
        budget::{Meter, Progress},
        context::{Context, Outcome, finding, lack_of_splits},
        execution::cursor::Cursor,
    },
};
use delay_core::{
    explorer::Event,
    live::{Live, Status},
    world::{Choice, record::access::Kind},
};
use delay_formats::{
    coverage::Coverage,
    verdict::{Conclusion, Deviation, Stop},
};

/// Runs the efficient algorithm if `settings.plan.movers` allows a reduction and the program has one, else the simple one.
pub fn search(context: &Context<'_, '_>) -> Outcome {
    let Context { program, explorer, settings, ref budget } = *context;
    let mut search = Search {
        live: program.live(),
        meter: budget.meter(),
        states_max: budget.states_max(),
        is_efficient: settings.plan.movers,
        coverage: Coverage::new(settings),
        stack: Vec::new(),
        path: Vec::new(),
        trace: Trace::default(),
        races: Vec::new(),
    };
    search.coverage.has_movers = settings.plan.movers;
    search.live.note_accesses();
    match search.run(explorer.clone()).err().unwrap_or(Stop::Exhausted.into()) {
        Conclusion::Finished(Stop::Irreducible(_)) => {
            self::search(&Context { settings: &settings.with_movers(false), ..*context })
        }
        stop => {
            search.coverage.absorb(&search.live.totals());
            Outcome { coverage: search.coverage, stop }
        }
    }
}

/// A state on the path, at the choice that was made there.
struct Frame {
    cursor: Cursor,
    choices: u32,
    /// Of the process that moves.
    alternatives: u32,
    /// True if the choice is an explicit one, which belongs to the step before.
    is_choosing: bool,
    needs_delay: bool,
    /// What the processes have seen here.
    seen: u64,
}

struct Search<'b, 'm> {
    live: Live<'b>,
    meter: Meter<'m>,
    states_max: u64,
    is_efficient: bool,
    coverage: Coverage,
    stack: Vec<Frame>,
    path: Vec<Choice>,
    trace: Trace,
    races: Vec<Race>,
}

impl Search<'_, '_> {
    fn run(&mut self, mut explorer: AnyExplorer) -> Result<(), Conclusion> {
        self.live.restart();
        self.trace.begin(self.live.world().reduction().accesses());
        loop {
            let world = self.live.world();
            if let Some(what) = world.reduction().irreducible().filter(|_| self.is_efficient) {
                return Err(Stop::Irreducible(what.to_owned()).into());
            }
            self.coverage.states += 1;
            if self.live.status() == Status::Running {
                explorer.tell(world.events());
                let cursor =
                    Cursor::at(world, explorer).map_err(|unsound| Stop::Unsound(self.live.label(unsound.0)))?;
                let (choices, is_choosing) = (world.state.choice_count(), world.state.choosing().is_some());
                self.coverage.met_choice |= choices > 1;
                self.stack.push(Frame {
                    cursor,
                    choices,
                    alternatives: 0,
                    is_choosing,
                    needs_delay: false,
                    seen: world.reduction().seen(),
                });
            } else {
                self.end()?;
                if !self.turn_back()? {
                    return Ok(());
                }
            }
            explorer = self.step()?;
        }
    }

    /// Makes the choice of the top state. Returns its explorer.
    fn step(&mut self) -> Result<AnyExplorer, Conclusion> {
        if self.coverage.states >= self.states_max {
            return Err(Stop::States.into());
        }
        let Some(top) = self.stack.last_mut() else { crate::bug!("there is a state") };
        let (choice, explorer) = (top.cursor.choice(), top.cursor.explorer().clone());
        top.alternatives =
            if top.is_choosing { top.choices } else { self.live.world().state.alternatives_of(choice.process) };
        let stands = if top.is_choosing { Stands::Chosen } else { Stands::Alone };
        if self.live.step(choice) == Status::Diverged {
            return Err(Stop::Nondeterministic(self.live.divergence_here("a choice", "no such choice")).into());
        }
        if self.is_efficient && self.live.world().reduction().irreducible().is_none() {
            self.find_races(choice, stands);
        }
        self.path.push(choice);
        self.coverage.transitions += 1;
        let Coverage { states, transitions, executions, .. } = self.coverage;
        if self.live.status() != Status::Violated && self.live.wants_splits(0) {
            return Err(lack_of_splits(&self.live));
        }
        let spent = self.meter.tick(|| Progress { executions, steps: transitions, states, ..Progress::default() });
        spent.map_or(Ok(explorer), |spent| Err(spent.into()))
    }

    fn find_races(&mut self, choice: Choice, stands: Stands) {
        let world = self.live.world();
        self.trace.push(
            (choice.process, 0),
            Some(self.path.len() as u32),
            stands,
            world.reduction().accesses(),
            Some(&mut self.races),
        );
        for step in self.races.drain(..).filter_map(|race| self.trace.event(race.first).step) {
            self.stack[step as usize].needs_delay = true;
        }
        let blocks =
            world.events().iter().any(|event| matches!(event, Event::Blocked(other) if *other != choice.process));
        if blocks || world.reduction().accesses().iter().any(|access| access.kind == Kind::Abort) {
            self.delay_last_step();
        }
    }

    /// The last step has kept others from theirs.
    fn delay_last_step(&mut self) {
        if let Some(frame) = self.stack.iter_mut().rfind(|frame| !frame.is_choosing) {
            frame.needs_delay = true;
        }
    }

    /// An execution is over.
    fn end(&mut self) -> Result<(), Conclusion> {
        let (status, world) = (self.live.status(), self.live.world());
        self.coverage.longest = self.coverage.longest.max(world.steps());
        *if status == Status::Truncated { &mut self.coverage.truncated } else { &mut self.coverage.executions } += 1;
        if status == Status::Violated {
            let deviations = Deviation::along(self.stack.iter().map(|frame| frame.cursor.spent()));
            return Err(finding(&self.live, deviations).into());
        }
        // A send that never finds room is in no race, though any earlier step may have taken its room.
        if world.reduction().crowded_out().next().is_some() {
            self.stack.iter_mut().for_each(|frame| frame.needs_delay = true);
        } else if !world.state.is_quiescent() {
            self.delay_last_step();
        }
        Ok(())
    }

    /// Goes back to the last state with a choice left, and turns to that. Returns false if there is none.
    fn turn_back(&mut self) -> Result<bool, Conclusion> {
        let is_simple = !self.is_efficient;
        let stays = |frame: &Frame| frame.cursor.choice().alternative + 1 < frame.alternatives;
        let has_more = |frame: &Frame| {
            frame.cursor.spent() + 1 < frame.choices && (stays(frame) || frame.needs_delay || is_simple)
        };
        let Some(depth) = self.stack.iter().rposition(has_more) else { return Ok(false) };
        self.stack.truncate(depth + 1);
        self.path.truncate(depth);
        self.trace.back_to_step(depth as u32);
        self.meter.retraced(depth);
        let top = &mut self.stack[depth];
        let status = self.live.come_back_to(&self.path).map_err(Stop::Nondeterministic)?;
        self.live.check_seen(status, top.seen).map_err(Stop::Nondeterministic)?;
        top.needs_delay &= stays(top);
        top.cursor.delay(self.live.world()).map_err(|unsound| Stop::Unsound(self.live.label(unsound.0)).into())
    }
}
