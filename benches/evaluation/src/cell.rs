//! The runs of one search on one bug. A run that missed the bug counts as dearer than any that found it.

use crate::{
    bugs::Row,
    columns::Column,
    journal::{End, Journal, Key, Run},
};

/// What a run is charged for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Cost {
    /// Schedules for a sampler and states for an exhaustive search, as in the paper.
    Tries,
    Steps,
    Seconds,
}

#[derive(Debug)]
pub(crate) struct Cell {
    column: Column,
    pub(crate) runs: Vec<Run>,
}

impl Cell {
    pub(crate) fn of(journal: &Journal, row: &Row, column: Column, seeds: u64) -> Self {
        let (program, search) = (row.name(), column.name());
        let runs = (0..column.seeds(seeds)).filter_map(|seed| journal.get(&Key::new(&program, &search, seed)));
        Self { column, runs: runs.collect() }
    }

    /// In rising order; infinite for a miss.
    pub(crate) fn costs(&self, cost: Cost) -> Vec<f64> {
        let of = |run: &Run| match cost {
            _ if run.end != End::Found => f64::INFINITY,
            Cost::Tries if self.column.counts_states() => run.states as f64,
            Cost::Tries => run.schedules as f64,
            Cost::Steps => run.steps as f64,
            Cost::Seconds => run.seconds,
        };
        let mut costs: Vec<f64> = self.runs.iter().map(of).collect();
        costs.sort_by(f64::total_cmp);
        costs
    }

    pub(crate) fn quartiles(&self, cost: Cost) -> [f64; 3] {
        let costs = self.costs(cost);
        [1, 2, 3].map(|quarters| quantile(&costs, quarters))
    }

    pub(crate) fn median(&self, cost: Cost) -> f64 {
        self.quartiles(cost)[1]
    }

    /// The part of the runs that found the bug for at most this much.
    pub(crate) fn share(&self, cost: Cost, most: f64) -> f64 {
        self.costs(cost).iter().filter(|cost| **cost <= most).count() as f64 / self.runs.len().max(1) as f64
    }
}

/// The least cost for which so many quarters of the runs have found the bug.
pub(crate) fn quantile(sorted: &[f64], quarters: usize) -> f64 {
    let rank = (quarters * sorted.len()).div_ceil(4);
    rank.checked_sub(1).map_or(f64::INFINITY, |rank| sorted[rank])
}

/// Two or three digits, or `*` for a miss.
pub(crate) fn short(cost: Cost, value: f64) -> String {
    let (value, units) = match cost {
        _ if value.is_infinite() => return "*".to_owned(),
        Cost::Seconds => (value * 1e3, ["ms", "s"].as_slice()),
        Cost::Tries | Cost::Steps => (value, ["", "k", "M", "G"].as_slice()),
    };
    let scaled = |power: usize| value / 1e3_f64.powf(power as f64);
    let power = (0..units.len()).find(|power| scaled(*power) < 999.5).unwrap_or(units.len() - 1);
    let decimals = usize::from(scaled(power) < 9.95 && !units[power].is_empty());
    format!("{:.decimals$}{}", scaled(power), units[power])
}

#[cfg(test)]
mod tests {
    use super::{Cost, quantile, short};

    #[test]
    fn misses_are_not_left_out_of_quartiles() {
        let of = |costs: &[f64]| [1, 2, 3].map(|quarters| short(Cost::Steps, quantile(costs, quarters)));
        assert_eq!(of(&[1.0, 2.0, 3.0, 4.0]), ["1", "2", "3"]);
        assert_eq!(of(&[1.0, f64::INFINITY, f64::INFINITY, f64::INFINITY]), ["1", "*", "*"]);
        assert_eq!(of(&[7.0]), ["7", "7", "7"]);
        assert_eq!(of(&[]), ["*", "*", "*"]);
    }

    #[test]
    fn numbers_are_short() {
        let steps = [999.0, 1_234.0, 9_960.0, 999_600.0, 25e6].map(|value| short(Cost::Steps, value));
        assert_eq!(steps, ["999", "1.2k", "10k", "1.0M", "25M"]);
        assert_eq!([0.0004, 0.25, 1_500.0].map(|value| short(Cost::Seconds, value)), ["0.4ms", "250ms", "1500s"]);
    }
}
