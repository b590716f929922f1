//! Finds the sizes at which a call takes a new path, such as a resize or a split, and races that call.
//!
//! One narrated execution makes all calls of a series in turn. The *path* of a call consists of the stacks of its atomic operations.
//! A stack is new if the latest quarter of the calls has not had that stack. So every doubling of a hash table
//! counts as new, while a tree's node splits count only the first few times at each depth.
//! A narrated execution is one that records all its events.

use super::{
    racer::{Depth, Racer, Reach},
    ranges::{Series, calls_at, nearest, observers},
};
use crate::{
    execution::Execution,
    need::Halt,
    races::searches::{default_schedule, settings_for},
    survey::Stop,
};
use delay_sim::{
    scenario::{Role, Scenario, Status, Tempo},
    wire::Kind,
};
use std::{
    cmp::Reverse,
    collections::{BTreeSet, HashMap, VecDeque},
    time::Duration,
};

/// Ordinary scenarios cover the smaller sizes.
const SIZE_MIN: usize = 2;

/// The baseline has this many sizes: those with the most new stacks.
const BASELINE_SIZES_MAX: usize = 8;

/// A call without a large range, such as `pop()`, is repeated this often on a value of that size.
const REPETITIONS: usize = 130;

/// The state before the call at a `position` of a `series`, which has begun after the calls of `fill`.
#[derive(Clone)]
struct Size {
    fill: Vec<usize>,
    series: Series,
    position: usize,
    new_stacks: usize,
}

#[derive(Default)]
pub(super) struct Sizes {
    known: Vec<Size>,
    /// The series whose results tell best what the value holds.
    reader: Series,
    /// The fills and the series that may empty the value again, and whose paths are not known yet.
    drains: VecDeque<(Vec<usize>, Series)>,
    /// Each waiting pair by the index of its size, with the rival of that size's call.
    pairs: VecDeque<(usize, usize)>,
    /// How many of the known sizes have had their pairs queued.
    queued: usize,
    turns: u64,
    /// The calls that have raced where they take a new path.
    pub(super) raced: BTreeSet<usize>,
}

/// The path of each racing call of a narrated serial `execution`.
fn paths(execution: &Execution) -> Vec<Vec<u32>> {
    let mut paths = Vec::<Vec<u32>>::new();
    for event in &execution.events {
        match (event.kind, paths.last_mut()) {
            (Kind::Begins, _) => paths.push(Vec::new()),
            (Kind::Read | Kind::Write, Some(path)) => path.push(event.stack),
            _ => {}
        }
    }
    paths
}

/// How many new stacks each of the `paths` has. The second visit of a stack counts on its own, because that is how a retry shows.
fn count_new_stacks(paths: Vec<Vec<u32>>) -> Vec<usize> {
    let mut latest = HashMap::new();
    let count = |(position, mut path): (usize, Vec<u32>)| {
        path.sort_unstable();
        let visits = path.chunk_by(u32::eq).flat_map(|same| same.iter().copied().zip(0..2));
        visits.filter(|visit| latest.insert(*visit, position).is_none_or(|last| 4 * (last + 1) <= 3 * position)).count()
    };
    paths.into_iter().enumerate().map(count).collect()
}

/// The sizes at which a call of `series` takes a new path, after the calls of `fill`.
fn find_sizes(racer: &mut Racer<'_>, fill: &[usize], series: &Series) -> Result<Vec<Size>, Halt> {
    let mut scenario = racer.scenario(fill.to_vec(), vec![series.clone()]);
    scenario.serial = Some((scenario.racing_slots().collect(), Tempo::Settled));
    let execution = racer.driver.narrate(&default_schedule(racer.driver, &settings_for(racer.survey, scenario)))?;
    racer.survey.races.schedules += 1;
    let counts = count_new_stacks(paths(&execution)).into_iter().enumerate().skip(SIZE_MIN);
    let size = |(position, new_stacks)| Size { fill: fill.to_vec(), series: series.clone(), position, new_stacks };
    Ok(counts.filter(|(_, new_stacks)| *new_stacks > 0).map(size).collect())
}

/// The first series whose result shows that the call `filling` has happened. One without a large range has to take the entry
/// out, as `pop` does, or repeating it would show nothing more.
fn find_reader(racer: &mut Racer<'_>, filling: usize) -> Result<Option<Series>, Halt> {
    let mut candidates = racer.series.clone();
    candidates.retain(|it| !racer.calls[it[0]].role.is_blocking());
    candidates.sort_by_key(|it| (it.len() == 1, it[0] == filling));
    for series in candidates {
        let mut results = Vec::new();
        let without_entry = if series.len() == 1 { vec![filling, series[0]] } else { Vec::new() };
        for before in [without_entry, vec![filling]] {
            let serial = racer.run_in_turn(before, vec![series[0]])?;
            results.extend(serial.calls.last().filter(|it| it.status == Status::Returned).map(|it| it.result.clone()));
        }
        if matches!(&results[..], [empty, filled] if empty != filled) {
            return Ok(Some(series));
        }
    }
    Ok(None)
}

fn racing_series(racer: &Racer<'_>) -> Vec<Series> {
    racer.series.iter().filter(|it| racer.calls[it[0]].role != Role::Observation).cloned().collect()
}

impl Sizes {
    /// Finds the sizes at which the value grows, the most unusual first.
    fn find_growth(&mut self, racer: &mut Racer<'_>) -> Result<(), Halt> {
        let mut filling = None;
        for series in racing_series(racer).into_iter().filter(|it| it.len() > 1) {
            let sizes = find_sizes(racer, &[], &series)?;
            self.known.extend(sizes);
            if filling.is_none()
                && let Some(reader) = find_reader(racer, series[0])?
            {
                (self.reader, filling) = (reader, Some(series));
            }
        }
        self.known.sort_by_key(|size| Reverse((size.new_stacks, size.position)));
        // Several operations may cause one resize. Each size gets its turn before any gets a second.
        let mut positions = BTreeSet::new();
        let repeated: Vec<Size> = self.known.extract_if(.., |size| !positions.insert(size.position)).collect();
        self.known.extend(repeated);
        let Some(fill) = filling.or_else(|| Some(self.known.first()?.series.clone())) else { return Ok(()) };
        for series in racing_series(racer).into_iter().filter(|it| *it != fill) {
            let series = if series.len() == 1 { series.repeat(REPETITIONS) } else { series };
            self.drains.push_back((fill[..fill.len().min(series.len())].to_vec(), series));
        }
        // A value without any new path still gets random sizes.
        self.known.push(Size { fill: Vec::new(), position: fill.len() - 1, series: fill, new_stacks: 0 });
        Ok(())
    }

    /// Queues the pairs of the sizes with these `indices`. The rivals have the next argument, the previous one and the first one.
    fn queue_pairs(&mut self, racer: &Racer<'_>, indices: std::ops::Range<usize>) {
        let (all, mut pairs) = (racing_series(racer), Vec::new());
        for index in indices.filter(|index| self.known[*index].new_stacks > 0) {
            let Size { fill, series, position, .. } = &self.known[index];
            for rivals in &all {
                // The series itself goes on, and the others use entries that the value holds.
                let near = if rivals == series || !fill.is_empty() { position + 1 } else { position - 1 };
                let mut calls = [near, fill.len().saturating_sub(1)].map(|at| nearest(rivals, at)).to_vec();
                calls.dedup();
                pairs.extend(calls.into_iter().enumerate().map(|(round, rival)| (round, *position, index, rival)));
            }
        }
        pairs.sort_unstable();
        self.pairs.extend(pairs.into_iter().map(|(_, _, index, rival)| (index, rival)));
    }

    /// The race of the `callers` at a `size`. Its observer reads every entry, because a resize can lose any of them.
    fn scenario_at(&self, racer: &Racer<'_>, size: &Size, callers: Vec<Vec<usize>>) -> Scenario {
        let positions: Vec<usize> =
            callers.iter().flatten().map(|it| racer.calls[*it].caller.saturating_sub(1)).collect();
        let entries = if size.fill.is_empty() { 0..size.position + 2 } else { size.position..size.fill.len() };
        let mut after: Vec<usize> = entries.map_while(|at| self.reader.get(at).copied()).collect();
        if let [reader] = self.reader[..] {
            after = vec![reader; (size.position + 2).min(REPETITIONS)];
        }
        after.append(&mut observers(racer.calls, &calls_at(&racer.series, &positions))[0]);
        Scenario { after, ..racer.scenario([&size.fill[..], &size.series[..size.position]].concat(), callers) }
    }

    /// Races the call of a size against a `rival`, with each of them first. Samples follow if there are too many single delays.
    fn race_pair(&mut self, racer: &mut Racer<'_>, (index, rival): (usize, usize)) -> Result<(), Stop> {
        let size = self.known[index].clone();
        let call = size.series[size.position];
        let mut scenarios = [[call, rival], [rival, call]]
            .map(|it| self.scenario_at(racer, &size, it.map(|call| vec![call]).into()))
            .to_vec();
        scenarios.dedup();
        if size.series.get(size.position + 1) == Some(&rival) {
            // Both calls may find room for one more entry.
            let callers = vec![vec![size.series[size.position - 1]], vec![call]];
            scenarios.push(self.scenario_at(racer, &Size { position: size.position - 1, ..size }, callers));
        }
        for scenario in scenarios {
            if !racer.has_enough()
                && racer.race(&scenario, Depth::FirstSingleDelays)? < Reach::EverySingleDelay
                && !racer.has_enough()
            {
                racer.race(&scenario, Depth::Samples)?;
            }
        }
        self.raced.insert(call);
        Ok(())
    }

    /// Returns whether the baseline's sizes have had all their pairs.
    pub(super) fn race_baseline_sizes(&mut self, racer: &mut Racer<'_>) -> Result<bool, Stop> {
        let used = racer.driver.begin_own_time(Duration::ZERO);
        self.find_growth(racer)?;
        let (all, first) = (self.known.len(), self.known.len().min(BASELINE_SIZES_MAX));
        self.queue_pairs(racer, 0..first);
        while !racer.has_enough()
            && let Some(pair) = self.pairs.pop_front()
        {
            if !racer.has_baseline_time() {
                return Ok(false);
            }
            self.race_pair(racer, pair)?;
        }
        self.queued = first;
        if all > 0 && racer.driver.budget.is_default() && !racer.has_enough() {
            racer.driver.end_own_time(used);
        }
        Ok(true)
    }

    /// Races two or three random calls at or near a known size, or at any smaller one.
    fn race_at_random_size(&mut self, racer: &mut Racer<'_>) -> Result<(), Stop> {
        let (mut below, all) = (racer.draws(), racing_series(racer));
        let mut size = self.known[below(self.known.len()).min(below(self.known.len()))].clone();
        let at = size.position;
        size.position = [at, at, at, at + 1, at + 2, below(at)][below(6)].min(size.series.len() - 1);
        let (at, shape) = (size.position, [&[1][..], &[1], &[2], &[1, 1]][below(4)]);
        let any = below(at.max(size.fill.len()));
        let mut rival =
            || nearest(&all[below(all.len())], [at, at + 1, at.saturating_sub(below(16)), any, any][below(5)]);
        let mut callers: Vec<Vec<usize>> = shape.iter().map(|calls| (0..*calls).map(|_| rival()).collect()).collect();
        callers.insert(below(2), vec![size.series[at]]);
        racer.race(&self.scenario_at(racer, &size, callers), Depth::Samples).map(drop)
    }

    /// Takes one turn beyond the baseline. Returns false if the list has no sizes.
    pub(super) fn race_at_further_size(&mut self, racer: &mut Racer<'_>) -> Result<bool, Stop> {
        self.turns += 1;
        if self.known.is_empty() {
            return Ok(false);
        }
        if let Some((fill, series)) = self.drains.pop_front() {
            let sizes = find_sizes(racer, &fill, &series)?;
            self.known.extend(sizes);
            self.known[self.queued..].sort_by_key(|size| Reverse(size.new_stacks));
            return Ok(true);
        }
        if self.pairs.is_empty() && self.queued < self.known.len() {
            self.queue_pairs(racer, self.queued..self.queued + 1);
            self.queued += 1;
        }
        if self.turns.is_multiple_of(2)
            && let Some(pair) = self.pairs.pop_front()
        {
            self.race_pair(racer, pair)?;
        } else {
            self.race_at_random_size(racer)?;
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn sizes(path: impl Fn(usize) -> Vec<u32>) -> Vec<usize> {
        let counts = count_new_stacks((0..600).map(path).collect());
        (SIZE_MIN..600).filter(|size| counts[*size] > 0).collect()
    }

    #[test]
    fn each_doubling_is_new_even_if_it_only_shows_as_a_retry() {
        assert_eq!(
            sizes(|size| vec![1; 1 + usize::from(size >= 32 && size.is_power_of_two())]),
            [32, 64, 128, 256, 512]
        );
    }

    #[test]
    fn only_the_first_splits_of_each_depth_are_new() {
        let splits = |size: usize| [1, 14, 196].into_iter().filter(|it| size.is_multiple_of(*it as usize)).collect();
        assert_eq!(sizes(splits), [14, 28, 42, 196, 392, 588]);
    }
}
