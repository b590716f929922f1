//! Finds the sizes at which a call takes a new path, such as a resize or a split, and races that call.
//!
//! One narrated execution makes all calls of a series in turn. The *path* of a call consists of the stacks of its atomic operations.
//! A stack is new if the latest quarter of the calls has not had it. So each doubling of a table counts, but of the splits of a
//! tree only the first few at each depth do.

use super::{
    Depth, Generator,
    ranges::{Series, calls_at, nearest},
};
use crate::{
    driver::Runner,
    execution::Execution,
    races::searches::{default_schedule, settings_for},
    survey::Stop,
};
use delay_sim::{
    scenario::{BEGINS, Role, Scenario, Status, Tempo},
    wire::Kind,
};
use std::{
    cmp::Reverse,
    collections::{BTreeSet, HashMap, VecDeque},
    io,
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
            (Kind::Note, _) if event.text.starts_with(BEGINS) => paths.push(Vec::new()),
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

impl<R: Runner> Generator<'_, R> {
    /// The sizes at which a call of `series` takes a new path, after the calls of `fill`.
    fn find_sizes(&mut self, fill: &[usize], series: &Series) -> io::Result<Vec<Size>> {
        let mut scenario = Scenario { after: Vec::new(), ..self.scenario(fill.to_vec(), vec![series.clone()]) };
        scenario.serial = Some((scenario.racing_slots().collect(), Tempo::Settled));
        let execution = self.driver.narrate(&default_schedule(self.driver, &settings_for(self.survey, scenario)))?;
        self.survey.races.schedules += 1;
        let counts = count_new_stacks(paths(&execution)).into_iter().enumerate().skip(SIZE_MIN);
        let size = |(position, new_stacks)| Size { fill: fill.to_vec(), series: series.clone(), position, new_stacks };
        Ok(counts.filter(|(_, new_stacks)| *new_stacks > 0).map(size).collect())
    }

    /// The first series whose result shows that the call `filling` has happened. The series of that call is the last resort.
    fn find_reader(&mut self, filling: usize) -> io::Result<Option<Series>> {
        let mut candidates = self.series.clone();
        candidates.retain(|it| !self.calls[it[0]].role.is_blocking());
        candidates.sort_by_key(|it| (it.len() == 1, it[0] == filling));
        for series in candidates {
            let mut results = Vec::new();
            for before in [Vec::new(), vec![filling]] {
                let serial = self.run_in_turn(before, vec![series[0]])?;
                results
                    .extend(serial.calls.last().filter(|it| it.status == Status::Returned).map(|it| it.result.clone()));
            }
            if matches!(&results[..], [empty, filled] if empty != filled) {
                return Ok(Some(series));
            }
        }
        Ok(None)
    }

    fn racing_series(&self) -> Vec<Series> {
        self.series.iter().filter(|it| self.calls[it[0]].role != Role::Observation).cloned().collect()
    }

    /// Finds the sizes at which the value grows, the most unusual first.
    fn find_growth(&mut self) -> io::Result<()> {
        let mut filling = None;
        for series in self.racing_series().into_iter().filter(|it| it.len() > 1) {
            let sizes = self.find_sizes(&[], &series)?;
            self.sizes.known.extend(sizes);
            if filling.is_none()
                && let Some(reader) = self.find_reader(series[0])?
            {
                (self.sizes.reader, filling) = (reader, Some(series));
            }
        }
        self.sizes.known.sort_by_key(|size| Reverse((size.new_stacks, size.position)));
        // Several operations may cause one resize. Each size gets its turn before any gets a second.
        let mut positions = BTreeSet::new();
        let repeated: Vec<Size> = self.sizes.known.extract_if(.., |size| !positions.insert(size.position)).collect();
        self.sizes.known.extend(repeated);
        let Some(fill) = filling.or_else(|| Some(self.sizes.known.first()?.series.clone())) else { return Ok(()) };
        for series in self.racing_series().into_iter().filter(|it| *it != fill) {
            let series = if series.len() == 1 { series.repeat(REPETITIONS) } else { series };
            self.sizes.drains.push_back((fill[..fill.len().min(series.len())].to_vec(), series));
        }
        // A value without any new path still gets random sizes.
        self.sizes.known.push(Size { fill: Vec::new(), position: fill.len() - 1, series: fill, new_stacks: 0 });
        Ok(())
    }

    /// Queues the pairs of the sizes with these `indices`. The rivals have the next argument, the previous one and the first one.
    fn queue_pairs(&mut self, indices: std::ops::Range<usize>) {
        let (all, mut pairs) = (self.racing_series(), Vec::new());
        for index in indices.filter(|index| self.sizes.known[*index].new_stacks > 0) {
            let Size { fill, series, position, .. } = &self.sizes.known[index];
            for rivals in &all {
                // The series itself goes on, and the others use entries that the value holds.
                let near = if rivals == series || !fill.is_empty() { position + 1 } else { position - 1 };
                let mut calls = [near, fill.len().saturating_sub(1)].map(|at| nearest(rivals, at)).to_vec();
                calls.dedup();
                pairs.extend(calls.into_iter().enumerate().map(|(round, rival)| (round, *position, index, rival)));
            }
        }
        pairs.sort_unstable();
        self.sizes.pairs.extend(pairs.into_iter().map(|(_, _, index, rival)| (index, rival)));
    }

    /// The race of the `callers` at a `size`. Its observer reads every entry, because a resize can lose any of them.
    fn scenario_at(&self, size: &Size, callers: Vec<Vec<usize>>) -> Scenario {
        let positions: Vec<usize> =
            callers.iter().flatten().map(|it| self.calls[*it].caller.saturating_sub(1)).collect();
        let entries = if size.fill.is_empty() { 0..size.position + 2 } else { size.position..size.fill.len() };
        let mut after: Vec<usize> = entries.map_while(|at| self.sizes.reader.get(at).copied()).collect();
        if let [reader] = self.sizes.reader[..] {
            after = vec![reader; (size.position + 2).min(REPETITIONS)];
        }
        after.append(&mut super::observers(self.calls, &calls_at(&self.series, &positions))[0]);
        Scenario { after, ..self.scenario([&size.fill[..], &size.series[..size.position]].concat(), callers) }
    }

    /// Races the call of a size against a `rival`, with each of them first. Samples follow if there are too many single delays.
    fn race_pair(&mut self, (index, rival): (usize, usize)) -> Result<(), Stop> {
        let size = self.sizes.known[index].clone();
        let call = size.series[size.position];
        let mut scenarios =
            [[call, rival], [rival, call]].map(|it| self.scenario_at(&size, it.map(|call| vec![call]).into())).to_vec();
        scenarios.dedup();
        if size.series.get(size.position + 1) == Some(&rival) {
            // Both calls may find room for one more entry.
            let callers = vec![vec![size.series[size.position - 1]], vec![call]];
            scenarios.push(self.scenario_at(&Size { position: size.position - 1, ..size }, callers));
        }
        for scenario in scenarios {
            if !self.has_enough()
                && self.race(&scenario, Depth::FirstSingleDelays)? < super::Reach::EverySingleDelay
                && !self.has_enough()
            {
                self.race(&scenario, Depth::Samples)?;
            }
        }
        self.sizes.raced.insert(call);
        Ok(())
    }

    /// Returns whether the baseline's sizes have had all their pairs.
    pub(super) fn race_baseline_sizes(&mut self) -> Result<bool, Stop> {
        let began = self.driver.runner.elapsed();
        self.find_growth()?;
        let (all, first) = (self.sizes.known.len(), self.sizes.known.len().min(BASELINE_SIZES_MAX));
        self.queue_pairs(0..first);
        while !self.has_enough()
            && let Some(pair) = self.sizes.pairs.pop_front()
        {
            if !self.has_baseline_time() {
                return Ok(false);
            }
            self.race_pair(pair)?;
        }
        self.sizes.queued = first;
        if all > 0 && self.driver.budget.is_open_ended() && !self.has_enough() {
            self.driver.budget.extra += self.driver.runner.elapsed().saturating_sub(began);
            self.driver.runner.renew_deadline();
        }
        Ok(true)
    }

    /// Races two or three random calls at or near a known size, or at any smaller one.
    fn race_at_random_size(&mut self) -> Result<(), Stop> {
        let (mut below, all) = (self.draws(), self.racing_series());
        let mut size = self.sizes.known[below(self.sizes.known.len()).min(below(self.sizes.known.len()))].clone();
        let at = size.position;
        size.position = [at, at, at, at + 1, at + 2, below(at)][below(6)].min(size.series.len() - 1);
        let (at, shape) = (size.position, [&[1][..], &[1], &[2], &[1, 1]][below(4)]);
        let any = below(at.max(size.fill.len()));
        let mut rival =
            || nearest(&all[below(all.len())], [at, at + 1, at.saturating_sub(below(16)), any, any][below(5)]);
        let mut callers: Vec<Vec<usize>> = shape.iter().map(|calls| (0..*calls).map(|_| rival()).collect()).collect();
        callers.insert(below(2), vec![size.series[at]]);
        self.race(&self.scenario_at(&size, callers), Depth::Samples).map(drop)
    }

    /// Takes one turn beyond the baseline. Returns false if the list has no sizes.
    pub(super) fn race_at_further_size(&mut self) -> Result<bool, Stop> {
        self.sizes.turns += 1;
        if self.sizes.known.is_empty() {
            return Ok(false);
        }
        if let Some((fill, series)) = self.sizes.drains.pop_front() {
            let sizes = self.find_sizes(&fill, &series)?;
            self.sizes.known.extend(sizes);
            self.sizes.known[self.sizes.queued..].sort_by_key(|size| Reverse(size.new_stacks));
            return Ok(true);
        }
        if self.sizes.pairs.is_empty() && self.sizes.queued < self.sizes.known.len() {
            self.queue_pairs(self.sizes.queued..self.sizes.queued + 1);
            self.sizes.queued += 1;
        }
        if self.sizes.turns.is_multiple_of(2)
            && let Some(pair) = self.sizes.pairs.pop_front()
        {
            self.race_pair(pair)?;
        } else {
            self.race_at_random_size()?;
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
