//! PB: a depth-first search of all executions without a preemption, then of those with one, and so on.
//!
//! Source: Musuvathi, Qadeer, "Iterative context bounding for systematic testing of multithreaded programs", PLDI 2007. To switch away
//! from a task that can still move is a preemption; every other choice is free. The cache holds each state with the running task,
//! because the cost of what follows depends on both.
//!
//! Departures: a timer or a fault preempts as a task does. Unlike SES, it uses one thread, looks for no loops and does not audit its cache.

use super::visited::{Pairs, Visited};
use crate::{
    any::AnyExplorer,
    search::{
        budget::{Budget, Progress},
        context::{Context, Outcome, finding, lack_of_splits},
        execution::run::{adopt, progress},
        sampling::baselines::scheduler::enabled,
    },
};
use delay_core::{
    ids::Process,
    live::{Effort, Live, Status},
    world::{
        Choice,
        assume::{Refuted, refine},
    },
};
use delay_formats::{
    coverage::Coverage,
    settings::{Cache, Execution},
    verdict::{Conclusion, Stop},
};
use std::iter::successors;

pub(in crate::search) fn search(context: &Context<'_, '_>) -> Outcome {
    let Context { program, explorer, settings, ref budget } = *context;
    let mut live = program.live();
    refine(|| {
        // The other half is for the tree.
        let set = Pairs::nothing(settings.fingerprints, budget.cache_max() / 2);
        if settings.cache != Cache::Off && settings.execution == Execution::Learned {
            live.learn();
        }
        let mut search = Search {
            live: &mut live,
            explorer,
            budget,
            visited: Pairs::of(&set),
            tree: Vec::new(),
            at: None,
            path: Vec::new(),
            now: Vec::new(),
            next: Vec::new(),
            coverage: Coverage::new(settings),
        };
        let stop = search.run().err();
        let Search { mut coverage, visited, .. } = search;
        coverage.states = visited.count();
        program.body.count(Effort { states: coverage.states, ..Effort::default() });
        let stop = stop.ok_or(Refuted)?;
        coverage.absorb(&live.totals());
        Ok(Outcome { coverage, stop })
    })
}

/// A choice that was made or is still to be made.
#[derive(Clone, Copy)]
struct Edge {
    parent: Option<usize>,
    choice: Choice,
    /// The process that is running afterwards.
    running: Process,
}

struct Search<'a, 'b> {
    live: &'a mut Live<'b>,
    explorer: &'a AnyExplorer,
    budget: &'a Budget<'a>,
    visited: Pairs,
    tree: Vec<Edge>,
    /// The edge that led to the present state.
    at: Option<usize>,
    path: Vec<Choice>,
    /// The edges left within the present bound, and those that need one more preemption.
    now: Vec<usize>,
    next: Vec<usize>,
    coverage: Coverage,
}

impl Search<'_, '_> {
    /// Returns `Ok` if an assumption was refuted.
    fn run(&mut self) -> Result<(), Conclusion> {
        self.live.go_to(&[], &[]).map_err(Stop::Nondeterministic)?;
        let (refutations, mut meter) = (self.live.world().ledger.assumptions.refutations(), self.budget.meter());
        while self.live.world().ledger.assumptions.refutations() == refutations {
            self.visit()?;
            let edge = self.next_edge().ok_or(Stop::Exhausted)?;
            let executions = self.live.executions();
            self.take(edge)?;
            if self.live.executions() != executions {
                meter.look_next();
            }
            if let Some(spent) = meter.tick(|| Progress { states: self.visited.count(), ..progress(self.live) }) {
                return Err(spent.into());
            }
        }
        Ok(())
    }

    fn next_edge(&mut self) -> Option<usize> {
        if self.now.is_empty() {
            self.coverage.completed_bound = Some(self.coverage.bound);
            self.coverage.states_per_bound.push(self.visited.count());
            self.coverage.bound += u32::from(!self.next.is_empty());
            self.now.extend(self.next.drain(..).rev());
        }
        self.now.pop()
    }

    fn take(&mut self, edge: usize) -> Result<(), Conclusion> {
        let Edge { parent, choice, .. } = self.tree[edge];
        if parent != self.at {
            self.path.clear();
            self.path.extend(successors(parent, |edge| self.tree[*edge].parent).map(|edge| self.tree[edge].choice));
            self.path.reverse();
            if self.live.go_to(&self.path, &[]).map_err(Stop::Nondeterministic)? != Status::Running {
                return Err(self.diverged());
            }
        }
        self.live.step(choice);
        if choice.process == Process::CLOCK {
            self.tree[edge].running = self.live.world().actor();
        }
        self.at = Some(edge);
        self.coverage.transitions += 1;
        self.coverage.longest = self.coverage.longest.max(self.live.world().steps());
        Ok(())
    }

    fn visit(&mut self) -> Result<(), Conclusion> {
        match self.live.status() {
            Status::Violated => {
                let found = self
                    .live
                    .without_learning(|live| adopt(live, self.explorer).map(|deviations| finding(live, deviations)));
                return Err(found.map_err(Stop::Nondeterministic)?.into());
            }
            Status::Diverged => return Err(self.diverged()),
            Status::Truncated => self.coverage.truncated += 1,
            Status::Finished => self.coverage.executions += 1,
            Status::Running => {}
        }
        if self.live.wants_splits(0) {
            return Err(lack_of_splits(self.live));
        }
        if self.visited.count() >= self.budget.states_max() {
            return Err(Stop::States.into());
        }
        if !self.visited.has_room() || size_of_val(&*self.tree) as u64 > self.budget.cache_max() / 2 {
            return Err(Stop::Memory.into());
        }
        let world = self.live.world();
        let can_move = |task: &Process| {
            world.state.tasks.is_live(*task)
                && (world.state.choosing().is_some() || world.state.alternatives_of(*task) > 0)
        };
        let running = self.at.map(|edge| self.tree[edge].running).filter(can_move);
        let is_new = self.visited.insert(self.live.fingerprint(), &running, self.coverage.bound);
        if (is_new || self.coverage.cache == Cache::Off) && self.live.status() == Status::Running {
            self.expand(running);
        }
        Ok(())
    }

    fn expand(&mut self, running: Option<Process>) {
        let world = self.live.world();
        self.coverage.met_choice |= world.state.choice_count() > 1;
        let mut add = |work: &mut Vec<usize>, process, alternatives: u32, running| {
            for alternative in (0..alternatives).rev() {
                work.push(self.tree.len());
                self.tree.push(Edge { parent: self.at, choice: Choice { process, alternative }, running });
            }
        };
        if let Some((process, outcomes)) = world.state.choosing() {
            return add(&mut self.now, process, outcomes, running.unwrap_or(Process::FAULTS));
        }
        for process in enabled(world).rev() {
            let work = if running.is_none_or(|running| running == process) { &mut self.now } else { &mut self.next };
            add(work, process, world.state.alternatives_of(process), process);
        }
    }

    fn diverged(&self) -> Conclusion {
        Stop::Nondeterministic(self.live.divergence_here("a choice that it had before", "no such choice")).into()
    }
}
