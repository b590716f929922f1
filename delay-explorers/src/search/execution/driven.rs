//! An execution whose choices are made one by one by some other rule than the explorer's, and written down as deviations from that.

use super::cursor::{Cursor, Unsound};
use crate::{any::AnyExplorer, search::context::finding};
use delay_core::{
    ids::Process,
    live::{Live, Status},
    random::SplitMix64,
    world::{Choice, Demand, World},
};
use delay_formats::verdict::{Deviation, Finding};

/// The first steps of an execution. Unlike a path of choices, it means the same to every [`Live`].
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Position {
    /// Where it leaves the explorer's order.
    pub deviations: Vec<Deviation>,
    /// How many choices it has.
    pub steps: u32,
}

impl Position {
    /// The end of a finding.
    pub fn of(finding: &Finding) -> Self {
        Self { deviations: finding.deviations.clone(), steps: finding.steps as u32 }
    }

    /// The position after the first `steps` steps of this one.
    #[must_use]
    pub fn until(&self, steps: u32) -> Self {
        let before = self.deviations.partition_point(|deviation| deviation.step < steps);
        Self { deviations: self.deviations[..before].to_vec(), steps }
    }
}

/// See the module.
#[derive(Debug)]
pub struct Driven<'l, 'b> {
    /// The live execution, which stands at `at`.
    pub live: &'l mut Live<'b>,
    /// What has happened so far.
    pub at: Position,
    cursor: Cursor,
}

impl<'l, 'b> Driven<'l, 'b> {
    /// Starts an execution.
    pub fn begin(live: &'l mut Live<'b>, explorer: &AnyExplorer) -> Self {
        let mut driven = Self { live, at: Position::default(), cursor: Cursor::before(explorer.clone()) };
        driven.start();
        driven
    }

    /// Starts another one.
    pub fn restart(&mut self, explorer: &AnyExplorer) {
        self.at = Position::default();
        self.cursor.begin(explorer);
        self.start();
    }

    fn start(&mut self) {
        self.live.tell_sent(self.cursor.explorer().hears_sent());
        self.live.restart();
        self.cursor.tell(self.live.world().events());
    }

    /// The explorer's own choice; none if the execution is over.
    #[inline]
    pub fn first(&self) -> Option<Choice> {
        (self.live.status() == Status::Running).then(|| self.cursor.first(self.live.world()).ok())?
    }

    /// The choices after that one, each a delay further.
    pub(crate) fn others(&self) -> impl Iterator<Item = Choice> {
        let (mut cursor, world) = (self.cursor.clone(), self.live.world());
        let has_any = cursor.come_to(world).is_ok();
        std::iter::from_fn(move || (has_any && cursor.delay(world) == Ok(true)).then(|| cursor.choice()))
    }

    /// All choices, by the delays that they take.
    pub fn choices(&self) -> impl Iterator<Item = Choice> {
        self.first().into_iter().flat_map(|first| std::iter::once(first).chain(self.others()))
    }

    /// Makes a choice; none if there is no such.
    pub fn step(&mut self, choice: Choice) -> Option<()> {
        if self.first()? == choice {
            self.make(choice, 0);
            return Some(());
        }
        self.cursor.come_to(self.live.world()).ok()?;
        while self.cursor.choice() != choice {
            self.cursor.delay(self.live.world()).ok()?.then_some(())?;
        }
        self.make(choice, self.cursor.spent());
        Some(())
    }

    /// Makes the choice that so many delays lead to, in an execution that is running. Returns false if there are not so many.
    pub fn step_after(&mut self, delays: u32) -> Result<bool, Unsound> {
        let world = self.live.world();
        if delays == 0 {
            self.make(self.cursor.first(world)?, 0);
            return Ok(true);
        }
        self.cursor.come_to(world)?;
        for _ in 0..delays {
            if !self.cursor.delay(world)? {
                return Ok(false);
            }
        }
        self.make(self.cursor.choice(), delays);
        Ok(true)
    }

    /// Makes the next step of a position.
    pub fn follow(&mut self, position: &Position) -> Option<()> {
        let next = position.deviations.get(self.at.deviations.len()).filter(|next| next.step == self.at.steps);
        let is_running = self.live.status() == Status::Running;
        (is_running && self.step_after(next.map_or(0, |next| next.delays)) == Ok(true)).then_some(())
    }

    /// Makes all of them.
    pub fn go_to(&mut self, position: &Position) -> Option<()> {
        (self.at.steps..position.steps).try_for_each(|_| self.follow(position))
    }

    fn make(&mut self, choice: Choice, delays: u32) {
        self.at.deviations.extend((delays > 0).then_some(Deviation { step: self.at.steps, delays }));
        self.at.steps += 1;
        self.live.step(choice);
        self.cursor.tell(self.live.world().events());
    }

    /// Restarts nodes, ends partitions and delivers the messages that were held back. Returns whether there was anything to do.
    pub fn recover(&mut self) -> bool {
        let before = self.at.steps;
        while self.first().and_then(|_| recovery(self.live.world())).and_then(|next| self.step(next)).is_some() {
            // A node that restarts may have its clock to set.
            while let Some(first) = self.first().filter(|first| first.process == Process::FAULTS)
                && self.live.world().state.choosing().is_some()
            {
                self.step(first);
            }
        }
        self.at.steps > before
    }

    /// The violation that it has ended in.
    pub fn finding(&self) -> Option<Finding> {
        (self.live.status() == Status::Violated).then(|| finding(self.live, self.at.deviations.clone()))
    }
}

/// Any alternative of a process; none if it has none.
pub(crate) fn any_of(world: &World, process: Process, random: &mut SplitMix64) -> Option<Choice> {
    let count = world.state.choosing().map_or_else(|| world.state.alternatives_of(process), |(_, outcomes)| outcomes);
    (count > 0).then(|| Choice { process, alternative: random.below(count as usize) as u32 })
}

/// Any of these tasks that can move.
pub(crate) fn any_task(world: &World, among: impl Fn(Process) -> bool, random: &mut SplitMix64) -> Option<Process> {
    let tasks = world.state.tasks.present().iter().copied();
    let mut enabled = tasks.filter(|task| world.state.alternatives_of(*task) > 0 && among(*task));
    let count = enabled.clone().count();
    enabled.nth(random.below(count))
}

/// All choices of a task or of an environment.
pub(crate) fn choices_of(world: &World, process: Process) -> impl Iterator<Item = Choice> + use<> {
    (0..world.state.alternatives_of(process)).map(move |alternative| Choice { process, alternative })
}

/// The first move of an environment that meets such a demand.
pub(crate) fn first_move(world: &World, process: Process, meets: impl Fn(Demand) -> bool) -> Option<Choice> {
    choices_of(world, process).find(|choice| world.fairness().moved_by(*choice).is_some_and(&meets))
}

/// A restart, the end of a partition, or the arrival of a message that was held back. Beside a ticker the explorer never gets to them.
pub(crate) fn recovery(world: &World) -> Option<Choice> {
    world.state.environment.is_hostile().then(|| {
        first_move(world, Process::FAULTS, |_| true)
            .or_else(|| first_move(world, Process::CLOCK, |demand| matches!(demand, Demand::Late(..))))
    })?
}
