//! A claim for a program that never ends: every state up to a virtual time, which is raised from one timer to a later one.

use crate::{
    any::AnyExplorer,
    search::{
        Outcome, Program,
        budget::Budget,
        execution::{
            driven::{Driven, Position},
            script,
        },
        exhaustive::ses,
        saved::Keep,
    },
};
use delay_formats::{
    limits::LONG_STEPS,
    settings::Settings,
    verdict::{
        Conclusion::{self, Finished},
        Finding, Stop,
    },
};

/// The times that the explorer's own execution passes, each a quarter later than the last at least.
pub fn times(program: Program<'_>, explorer: &AnyExplorer) -> Vec<u64> {
    let (mut live, mut times) = (program.live(), Vec::<u64>::new());
    let mut driven = Driven::begin(&mut live, explorer);
    while driven.at.steps < LONG_STEPS && driven.first().and_then(|first| driven.step(first)).is_some() {
        let now = driven.live.world().state.clock.now();
        times.extend((now > times.last().map_or(0, |last| last + last / 4)).then_some(now));
    }
    times
}

/// Runs SES with no timer firing from a time on. A finding is one of the program without that limit.
pub fn search(
    program: Program<'_>,
    time: u64,
    explorer: &AnyExplorer,
    settings: &Settings,
    budget: &Budget<'_>,
) -> Outcome {
    let mut bounded = program;
    bounded.options.clocks.horizon = Some(time - 1);
    bounded.options.max_steps = program.options.max_steps.min(LONG_STEPS);
    let mut outcome = ses::search(bounded, explorer, settings, budget, &Keep::nowhere());
    outcome.stop = match outcome.stop {
        Finished(Stop::Found(found)) => {
            unbounded(&found, bounded, program, explorer).map_or(Stop::States.into(), Conclusion::from)
        }
        // Some loop needs no time.
        Finished(Stop::Exhausted) if outcome.coverage.longest >= bounded.options.max_steps.into() => {
            Stop::States.into()
        }
        stop => stop,
    };
    outcome
}

/// With more timers to choose from, the same steps take other delays.
fn unbounded(
    found: &Finding,
    bounded: Program<'_>,
    mut program: Program<'_>,
    explorer: &AnyExplorer,
) -> Option<Finding> {
    let cues = script::write(&mut Driven::begin(&mut bounded.live(), explorer), &Position::of(found))?;
    program.options.premises_are_given = true;
    let mut live = program.live();
    live.watch(found.violation.forever());
    let mut driven = Driven::begin(&mut live, explorer);
    script::play(&mut driven, &cues);
    driven.finding()
}
