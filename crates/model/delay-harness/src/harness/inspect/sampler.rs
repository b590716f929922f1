//! Recorded executions, given or random, within a test's bound on delays.

use delay_core::{
    live::{Live, Status},
    random::SplitMix64,
};
use delay_explorers::{
    any::AnyExplorer,
    search::{
        Program,
        budget::{Meter, Progress},
        execution::driven::Driven,
    },
};
use delay_formats::{
    settings::{Family, Settings},
    site::Site,
    verdict::Deviation,
};
use std::collections::BTreeSet;

/// Executions are cut after this many steps.
const STEPS_MAX: u32 = 4_096;

/// Runs one execution after another. Its methods return `None` when the time is up or the explorer is unsound.
pub(super) struct Sampler<'s, 'b> {
    /// Holds the events of the last execution.
    pub(super) live: Live<'b>,
    /// The number of choices at each step of the last execution.
    pub(super) choices: Vec<u32>,
    /// Where tasks waited in the last execution.
    pub(super) waits: BTreeSet<Site>,
    pub(super) max_delays: Option<u32>,
    /// Steps of all executions.
    pub(super) steps: u64,
    explorer: &'s AnyExplorer,
    meter: Meter<'s>,
    random: SplitMix64,
    /// The most steps with a choice that an execution has had.
    points: usize,
}

impl<'s, 'b> Sampler<'s, 'b> {
    pub(super) fn new(program: &Program<'b>, explorer: &'s AnyExplorer, settings: &Settings, meter: Meter<'s>) -> Self {
        let mut program = *program;
        program.options.max_steps = program.options.max_steps.min(STEPS_MAX);
        // A temperature only means something in fair executions.
        (program.options.premises_are_given, program.options.temperature) = (true, None);
        let mut live = program.live();
        live.narrate();
        let max_delays = settings.max_delays.filter(|_| settings.mode.family() != Family::Random);
        let random = SplitMix64::new(settings.seed);
        Self {
            live,
            choices: Vec::new(),
            waits: BTreeSet::new(),
            max_delays,
            steps: 0,
            explorer,
            meter,
            random,
            points: 1,
        }
    }

    pub(super) fn follow(&mut self, schedule: &[Deviation]) -> Option<()> {
        let mut ahead = schedule.iter().peekable();
        self.run(|step, _, _| ahead.next_if(|next| next.step == step).map_or(0, |next| next.delays)).map(drop)
    }

    /// Runs a random schedule and returns it.
    pub(super) fn sample(&mut self) -> Option<Vec<Deviation>> {
        let (points, mut left) = (self.points, self.max_delays.unwrap_or(u32::MAX));
        // Deviating at every step would spend all faults and delays at the start, so low rates are favoured.
        let most = 1 + self.random.below(points);
        let rate = (1 + self.random.below(most)).min(left as usize);
        self.run(|_, choices, random| {
            let room = (choices - 1).min(left);
            if room == 0 || random.below(points + 1) >= rate {
                return 0;
            }
            let delays = 1 + random.below(room as usize) as u32;
            left -= delays;
            delays
        })
    }

    /// Runs an execution with these delays for a step and its number of choices. Returns its schedule.
    fn run(&mut self, mut delays: impl FnMut(u32, u32, &mut SplitMix64) -> u32) -> Option<Vec<Deviation>> {
        self.choices.clear();
        self.waits.clear();
        let mut driven = Driven::begin(&mut self.live, self.explorer);
        loop {
            let world = driven.live.world();
            let tasks =
                world.state.tasks.present().iter().filter(|it| !it.is_environment() && world.state.tasks.is_live(**it));
            for task in tasks {
                self.waits
                    .extend(world.task(*task).waiting().map(|pending| driven.live.awaited_at(*task, pending.site)));
            }
            self.steps += 1;
            if self.meter.tick(|| Progress { steps: self.steps, ..Progress::default() }).is_some() {
                return None;
            }
            if driven.live.status() != Status::Running {
                self.points = self.points.max(self.choices.iter().filter(|choices| **choices > 1).count());
                return Some(driven.at.deviations);
            }
            let choices = world.state.choice_count();
            driven
                .step_after(delays(driven.at.steps, choices, &mut self.random).min(choices - 1))
                .ok()?
                .then_some(())?;
            self.choices.push(choices);
        }
    }
}
