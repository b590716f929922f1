//! SS: stratified sampling, Figure 7 of the paper, corrected.
//!
//! A sample with d delays: run without a delay, put one delay at a uniform position, run again, put the next at a
//! uniform position at or after it, and so on. Every run on the way is an execution and is checked as one.
//! The samples with d delays are *stratum* d.
//!
//! Differs from Figure 7:
//! - only positions where a further choice exists are drawn, so no delay is spent in vain and the bound is 1/U^d;
//! - a timer or a fault takes one draw wherever it stands among the choices. Such a state counts twice in U, so the bound holds;
//! - among many positions only half of the draws are uniform, and the bound has 2U in the place of U;
//! - a sample that runs out of positions belongs to a lower stratum and is counted there;
//! - the number of samples per stratum starts anew with each stratum;
//! - the stratum of one delay has a sample for each departure, if these are more than the paper's 103. They share the run without a delay.
//!
//! Sample k of stratum d draws from a generator seeded with (seed, d, k): the result does not depend on the threads, and the
//! samples of all shards are those of the search that is not divided. Where that would end, each shard has to find out for itself.

use super::{
    parallel,
    parallel::{Sample, Worker},
};
use crate::{
    any::AnyExplorer,
    search::{
        context::{Context, Outcome, generator},
        execution::run::{Departure, Kind, Ran, run},
        saved::{Keep, Numbers, Sampled, Saved, Start},
    },
};
use delay_core::{live::Status, random::SplitMix64};
use delay_formats::{
    coverage::Coverage,
    limits::UNIFORM_DRAWS_MAX,
    settings::{Inputs, Settings, Shard},
    verdict::{Conclusion, Deviation, Stop},
};
use std::sync::OnceLock;

/// Samples per stratum in the paper.
fn papers_samples(delays: u32) -> u64 {
    3u64.saturating_pow(delays).saturating_add(100)
}

/// Runs SS.
pub(crate) fn search(context: &Context<'_, '_>, keep: &Keep<'_>) -> Outcome {
    let begin = || Sampled::from_starts(Coverage::new(context.settings), [Start::default()]);
    let mut sampled = keep.sampled(context.settings).unwrap_or_else(begin);
    let stop = strata(context, keep, &mut sampled);
    Outcome { coverage: sampled.coverage, stop }
}

/// The loop over strata, from where it stands. It is saved at its end, and now and then on the way.
pub(crate) fn strata(context: &Context<'_, '_>, keep: &Keep<'_>, sampled: &mut Sampled) -> Conclusion {
    let Context { program, explorer, settings, ref budget } = *context;
    let starts = sampled.starts.clone();
    let has_root = starts.len() == 1 && program.options.inputs == Inputs::Delays;
    // The departures from the one execution without a delay.
    let root = OnceLock::new();
    let visit_root = |worker: &mut Worker<'_, '_>, number: u64| {
        let taken = sample(None, worker, explorer, settings, &starts, 0, number);
        root.get_or_init(|| worker.positions.open.clone());
        taken
    };
    let stop = 'strata: loop {
        let delays = sampled.delays;
        if settings.max_delays.is_some_and(|max| delays > max) {
            break Stop::Samples.into();
        }
        sampled.coverage.bound = delays;
        // Another shard has executed it, or the search that was saved.
        if has_root && delays > 0 && settings.samples.is_none() && root.get().is_none() {
            let only = Numbers { from: 0, to: 1, shard: Shard::WHOLE, before: sampled.progress() };
            if let (_, Some(stop)) = parallel::sample(context, only, &visit_root) {
                break stop;
            }
        }
        let long = root.get().filter(|root| settings.samples.is_none() && root.len() as u64 > papers_samples(1));
        let samples = match (delays, long) {
            (0, _) if has_root => 1,
            (1, Some(root)) => root.len() as u64,
            _ => settings.samples.unwrap_or_else(|| papers_samples(delays)),
        };
        let sampler = |worker: &mut Worker<'_, '_>, number: u64| match delays {
            0 if has_root => visit_root(worker, number),
            _ => sample(long.map(Vec::as_slice), worker, explorer, settings, &starts, delays, number),
        };
        let take = |numbers: Numbers| parallel::sample(context, numbers, &sampler);
        if let Some(stop) = sampled.take(samples, settings, budget, keep, take) {
            return stop;
        }
        sampled.coverage.completed_bound = Some(delays);
        // Whether any sample has just so many delays: one of this shard, or of another. Those of others count for nothing else.
        let mut goes_on = sampled.coverage.exact(delays) > 0;
        let mut others = settings.shard.others();
        while !goes_on && let Some(shard) = others.next() {
            let (covered, stop) = take(Numbers { from: 0, to: samples, shard, before: sampled.progress() });
            if let Some(stop) = stop {
                break 'strata stop;
            }
            sampled.coverage.met_choice |= covered.met_choice;
            goes_on = covered.exact(delays) > 0;
        }
        // Every sample ran out of choices before it had spent so many delays: larger strata are as empty.
        if !goes_on {
            break Conclusion::Finished(if sampled.coverage.met_choice { Stop::Samples } else { Stop::Exhausted });
        }
        (sampled.delays, sampled.next) = (delays + 1, 0);
    };
    if stop.is_open() {
        keep.save(budget, || Saved::Sampling(sampled.clone()));
    }
    stop
}

/// Takes one sample. If the departures of the run without a delay are given, that is left out.
pub(crate) fn sample(
    root: Option<&[Departure]>,
    worker: &mut Worker<'_, '_>,
    explorer: &AnyExplorer,
    settings: &Settings,
    starts: &[Start],
    delays: u32,
    number: u64,
) -> Sample {
    let mut random = generator(settings.seed, delays, number);
    let start = &starts[random.below(starts.len())];
    let mut deviations = start.deviations.clone();
    // Where the next delay may stand, and the first step whose free choice is not drawn yet.
    let (mut spent, mut open, mut undrawn) = (0, Vec::new(), deviations.last().map_or(0, |last| last.step + 1));
    if let Some(root) = root {
        (spent, undrawn) = (1, depart(&mut deviations, &draw(root, delays, &mut random), &mut random));
    }
    loop {
        let ran = run(&mut worker.live, explorer, &deviations, Some(&mut worker.positions), &mut worker.meter);
        let status = match ran {
            Ran::Through(status) => status,
            Ran::Missing(step) => return Sample::Diverged(step),
            Ran::Spent(spent) => return Sample::Spent(spent),
            Ran::Unsound(unsound) => return Sample::Unsound(unsound),
        };
        worker.note(status, worker.positions.choices);
        if status == Status::Violated {
            return Sample::Found(deviations);
        }
        let (positions, free) = (&mut worker.positions, worker.live.free_steps());
        positions.open.retain(|Departure { step, .. }| *step >= start.from && free.binary_search(step).is_err());
        if let Some(&step) = free.iter().find(|step| **step >= undrawn && random.below(2) == 1) {
            open.extend(positions.open.iter().filter(|open| open.step < step).cloned());
            deviations.push(Deviation { step, delays: 1 });
            undrawn = step + 1;
            continue;
        }
        positions.open.append(&mut open);
        if spent == delays || positions.open.is_empty() {
            worker.coverage.stratum(delays, 1, u64::from(spent == delays));
            return worker.taken(number);
        }
        let departure = draw(&positions.open, delays - spent, &mut random);
        (spent, undrawn) = (spent + 1, depart(&mut deviations, &departure, &mut random));
    }
}

/// Makes it the last of the deviations. Returns the step after it.
fn depart(
    deviations: &mut Vec<Deviation>,
    &Departure { step, ref delays, .. }: &Departure,
    random: &mut SplitMix64,
) -> u32 {
    let drawn = if delays.len() > 1 { random.below(delays.len()) as u32 } else { 0 };
    deviations.retain(|deviation| deviation.step < step);
    deviations.push(Deviation { step, delays: delays.start + drawn });
    step + 1
}

/// The next of `left` departures. Each of n is drawn with probability 1/n, or with 1/2n at least if they are many.
///
/// Half of the draws among many are aimed. They leave room for the departures that follow, which would else crowd into the last steps.
/// And each kind gets the same share, so that one `flip` is not lost among a thousand steps.
fn draw(open: &[Departure], left: u32, random: &mut SplitMix64) -> Departure {
    if open.len() <= UNIFORM_DRAWS_MAX as usize || random.below(2) == 0 {
        return open[random.below(open.len())].clone();
    }
    let early = &open[..(2 * open.len() / (left as usize + 1)).max(1)];
    let kinds = [Kind::Order, Kind::Outcome, Kind::Environment];
    let mut by_kind = Vec::from(kinds.map(|kind| early.iter().filter(|it| it.kind == kind).collect::<Vec<_>>()));
    by_kind.retain(|departures| !departures.is_empty());
    let departures = &by_kind[random.below(by_kind.len())];
    departures[random.below(departures.len())].clone()
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_formats::coverage::Stratum;

    #[test]
    fn among_many_a_rare_kind_is_favoured_and_each_is_drawn_as_often_as_is_printed() {
        const DRAWS: u32 = 200_000;
        let kind = |step| if step == 7 { Kind::Outcome } else { Kind::Order };
        let open: Vec<_> = (0..100).map(|step| Departure { step, delays: 1..2, kind: kind(step) }).collect();
        let (mut times, mut random) = ([0; 100], SplitMix64::new(1));
        (0..DRAWS).for_each(|_| times[draw(&open, 3, &mut random).step as usize] += 1);
        let mut coverage = Coverage::new(&Settings::default());
        coverage.choices = 100;
        let printed = (1.0 - coverage.miss_chance(&Stratum { delays: 1, samples: 1, exact: 1 })) * f64::from(DRAWS);
        // Five standard deviations.
        assert!(times.iter().all(|times| f64::from(*times) > printed - 5.0 * printed.sqrt()), "{times:?}");
        assert!(times[7] > DRAWS / 5, "{times:?}");
    }
}
