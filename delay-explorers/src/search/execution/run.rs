//! One execution along the explorer, with given deviations: the ExecutePath of Figure 7.

use super::{cursor::Unsound, driven::Driven};
use crate::{
    any::AnyExplorer,
    search::budget::{Meter, Progress, Spent},
};
use delay_core::{
    live::{Live, Status},
    name::Histories,
    world::Choice,
};
use delay_formats::verdict::{Deviation, Divergence};
use std::ops::Range;

/// How an execution along deviations ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Ran {
    /// The execution came to its end, as [`Live::status`] says.
    Through(Status),
    /// A deviation asked for more delays than its state has choices, or lies past the end.
    Missing(u32),
    /// The budget ran out on the way.
    Spent(Spent),
    /// The explorer is unsound.
    Unsound(Unsound),
}

/// One way to depart from the explorer's order.
#[derive(Clone, Debug)]
pub struct Departure {
    /// At which choice of the execution.
    pub step: u32,
    /// The numbers of delays, of which one is drawn.
    pub delays: Range<u32>,
    /// What happens in the place of the explorer's choice.
    pub kind: Kind,
}

/// The kinds of departures.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Kind {
    /// The next task or message.
    Order,
    /// The next outcome of `choose` or `flip`.
    Outcome,
    /// A timer or a fault.
    Environment,
}

/// What a run notes about where another delay could be spent.
#[derive(Debug, Default)]
pub struct Positions {
    /// The departures that are possible in the last segment.
    pub open: Vec<Departure>,
    /// The departures of the whole path (U): one for each state with two choices, and one more if a timer or a fault is among its later ones.
    pub choices: u32,
}

/// Runs one execution along the explorer. `deviations` are in order of steps.
///
/// With `positions`, notes where a further delay could be put at or after the last deviation.
pub fn run(
    live: &mut Live<'_>,
    explorer: &AnyExplorer,
    deviations: &[Deviation],
    mut positions: Option<&mut Positions>,
    meter: &mut Meter<'_>,
) -> Ran {
    let mut driven = Driven::begin(live, explorer);
    let mut ahead = deviations.iter().peekable();
    if let Some(positions) = &mut positions {
        positions.open.clear();
        positions.choices = 0;
    }
    while driven.live.status() == Status::Running {
        let (world, step) = (driven.live.world(), driven.at.steps);
        let spent = ahead.next_if(|next| next.step == step).map_or(0, |next| next.delays);
        if let Some(positions) = &mut positions {
            let choices = world.state.choice_count();
            let unusual =
                if world.state.environment.is_hostile() { 2 } else { world.state.all_alternatives().max(2) }..choices;
            let unusual = Some(unusual).filter(|unusual| !unusual.is_empty() && world.state.choosing().is_none());
            positions.choices += u32::from(choices > 1) + u32::from(unusual.is_some());
            // Pitfall B.16: of the present segment, where another choice is left.
            if choices > spent + 1 && ahead.peek().is_none() {
                let kind = if world.state.choosing().is_some() { Kind::Outcome } else { Kind::Order };
                positions.open.push(Departure { step, delays: spent + 1..spent + 2, kind });
                let unusual = unusual.filter(|_| spent == 0);
                positions.open.extend(unusual.map(|delays| Departure { step, delays, kind: Kind::Environment }));
            }
        }
        match driven.step_after(spent) {
            Ok(true) => {}
            Ok(false) => return Ran::Missing(step),
            Err(unsound) => return Ran::Unsound(unsound),
        }
        if let Some(spent) = meter.tick(|| progress(driven.live)) {
            return Ran::Spent(spent);
        }
    }
    match ahead.next() {
        Some(deviation) => Ran::Missing(deviation.step),
        None => Ran::Through(live.status()),
    }
}

/// Executes the present path again, and returns the delays with which the explorer takes it.
pub(crate) fn deviations_of(live: &mut Live<'_>, explorer: &AnyExplorer) -> Result<Vec<Deviation>, Divergence> {
    let path = live.path().to_vec();
    let mut driven = Driven::begin(live, explorer);
    for choice in path {
        driven
            .step(choice)
            .ok_or_else(|| driven.live.divergence_here("a choice that it had before", "no such choice"))?;
    }
    Ok(driven.at.deviations)
}

/// The maximum number of steps that are repeated: executions that differ do so early.
const REPEATED_STEPS_MAX: usize = 4_096;

/// Executes the present path twice more. Says where the second does not do what the first did.
///
/// # Errors
/// The first step in which they differ.
pub(crate) fn again(live: &mut Live<'_>) -> Result<(), Divergence> {
    let path = live.path()[..live.path().len().min(REPEATED_STEPS_MAX)].to_vec();
    // What a process has seen is what is compared.
    live.keep_histories(Histories::Kept);
    let agrees = come_to(live, &path);
    live.keep_histories(Histories::IfNeeded);
    agrees
}

/// Comes to a position twice.
fn come_to(live: &mut Live<'_>, path: &[Choice]) -> Result<(), Divergence> {
    live.restart();
    let mut footprints = Vec::new();
    for choice in path {
        if live.status() != Status::Running || live.step(*choice) == Status::Diverged {
            return Err(live.divergence_here("the step it made before", "that it cannot make it"));
        }
        footprints.push(Some(live.footprint(*choice)));
    }
    live.go_to(path, &footprints).map(|_| ())
}

/// What there is to tell of sampling.
pub(crate) fn progress(live: &mut Live<'_>) -> Progress {
    let totals = live.totals();
    Progress { executions: totals.executions, steps: totals.steps, ..Progress::default() }
}

/// Runs the present, failing execution again, and returns its deviations from this explorer.
pub(crate) fn adopt(live: &mut Live<'_>, explorer: &AnyExplorer) -> Result<Vec<Deviation>, Divergence> {
    let deviations = deviations_of(live, explorer)?;
    live.violation().map(|_| deviations).ok_or_else(|| live.divergence_here("a violation, as before", "none"))
}
