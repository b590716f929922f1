//! The results as Markdown tables, and as CSV.

use crate::{
    Options,
    bugs::Row,
    cell::{Cell, Cost, short},
    columns::{BUILT_IN, Column, DEPTH_MAX},
    journal::{End, Journal, Key, Run},
    ladders::Ladder,
    lines,
    measure::CORRECT,
};
use delay::Algorithm;
use std::{collections::BTreeMap, io, iter::once};

/// A bug is long if no search found it in an execution of fewer steps.
const LONG: u64 = 1_500;

#[derive(Debug)]
pub(crate) struct Results<'a> {
    pub(crate) rows: &'a [Row],
    pub(crate) journal: &'a Journal,
    pub(crate) options: &'a Options,
}

impl Results<'_> {
    pub(crate) fn cell(&self, row: &Row, column: Column) -> Cell {
        Cell::of(self.journal, row, column, self.options.seeds)
    }

    /// Whether every search has run on every bug, with all seeds.
    pub(crate) fn is_whole(&self) -> bool {
        let is_whole =
            |row, column: Column| self.cell(row, column).runs.len() as u64 == column.seeds(self.options.seeds);
        self.rows.iter().all(|row| Column::all().into_iter().all(|column| is_whole(row, column)))
    }

    fn is_found(&self, row: &Row, column: Column) -> bool {
        self.cell(row, column).median(Cost::Seconds) <= self.options.budget.as_secs_f64()
    }

    fn fewest_steps(&self, row: &Row, columns: impl IntoIterator<Item = Column>) -> f64 {
        columns.into_iter().map(|column| self.cell(row, column).median(Cost::Steps)).fold(f64::INFINITY, f64::min)
    }

    /// The quartiles of each cost up to the first failure, for every bug and search. A miss counts as `inf`.
    ///
    /// As in the paper, tries are states for `ses` and `pb`, and schedules for the other searches.
    pub(crate) fn costs(&self) -> String {
        let costs = [("tries", Cost::Tries, 0), ("steps", Cost::Steps, 0), ("seconds", Cost::Seconds, 4)];
        let quartiles = costs.map(|(name, ..)| format!("{name} lower,{name} median,{name} upper"));
        let mut lines = vec![format!("bug,search,{},remark\n", quartiles.join(","))];
        for (row, column) in self.rows.iter().flat_map(|row| Column::ranked().into_iter().map(move |it| (row, it))) {
            let cell = self.cell(row, column);
            let values =
                costs.map(|(_, cost, digits)| cell.quartiles(cost).map(|it| format!("{it:.digits$}")).join(","));
            let remark = mishaps(&cell.runs);
            lines.push(format!(
                "{},{},{},\"{}\"\n",
                row.name(),
                column.name(),
                values.join(","),
                remark.trim_start_matches("; ")
            ));
        }
        lines.concat()
    }

    /// The searches, by the share of their runs that found the bug within the budget.
    ///
    /// A search has found a bug if at least half of its seeds did. "Fewest steps" counts the bugs on which no other
    /// search has a lower median.
    pub(crate) fn ranking(&self) -> String {
        let (columns, count) = (Column::ranked(), self.rows.len() as f64);
        let fewest: Vec<f64> = self.rows.iter().map(|row| self.fewest_steps(row, columns.clone())).collect();
        let line = |&column: &Column| {
            let cells: Vec<_> = self.rows.iter().map(|row| self.cell(row, column)).collect();
            let within = |seconds| {
                100.0 * cells.iter().map(|cell| cell.share(Cost::Seconds, seconds)).sum::<f64>() / count.max(1.0)
            };
            let found = || self.rows.iter().filter(|row| self.is_found(row, column));
            let wins = cells
                .iter()
                .zip(&fewest)
                .filter(|(cell, fewest)| fewest.is_finite() && cell.median(Cost::Steps) <= **fewest);
            let budget = self.options.budget.as_secs_f64();
            let shares = [budget, budget / 10.0, budget / 100.0].map(within);
            let counts = [found().count(), found().filter(|row| row.family.is_of_paper()).count(), wins.count()];
            let texts =
                shares.map(|share| format!("{share:.1} %")).into_iter().chain(counts.map(|count| count.to_string()));
            (shares, once(column.name()).chain(texts).collect())
        };
        let mut lines: Vec<([f64; 3], Vec<String>)> = columns.iter().map(line).collect();
        lines.sort_by(|a, b| b.0.partial_cmp(&a.0).expect("shares are numbers"));
        let of_paper = self.rows.iter().filter(|row| row.family.is_of_paper()).count();
        let head =
            ["search", "runs that find the bug", "in a tenth of the budget", "in a hundredth"].map(str::to_owned);
        let counts =
            [format!("bugs found, of {count}"), format!("of the paper's {of_paper}"), "fewest steps".to_owned()];
        csv(head.into_iter().chain(counts), lines.into_iter().map(|(_, line)| line))
    }

    /// What the paper claims, and what this tool should do.
    pub(crate) fn claims(&self) -> String {
        let all: Vec<&Row> = self.rows.iter().collect();
        let of_paper: Vec<&Row> = self.rows.iter().filter(|row| row.family.is_of_paper()).collect();
        let claim = |text: &str, rows: &[&Row], holds: &dyn Fn(&Row) -> bool| {
            let others: Vec<String> = rows.iter().filter(|row| !holds(row)).map(|row| row.name()).collect();
            vec![text.to_owned(), format!("{} of {}", rows.len() - others.len(), rows.len()), others.join(", ")]
        };
        let beats = |row: &Row, others: &[Column]| {
            self.fewest_steps(row, Column::delaying()) < self.fewest_steps(row, others.to_vec())
        };
        let always = |row: &Row| {
            self.cell(row, Column::Portfolio).costs(Cost::Steps).last().is_some_and(|cost| cost.is_finite())
        };
        let first_seed =
            |row: &Row| self.cell(row, Column::Default).runs.first().is_some_and(|run| run.end == End::Found);
        let lines = [
            claim("`ses rtc` finds the bug", &of_paper, &|row| self.is_found(row, Column::plain(Algorithm::Ses))),
            claim("`mode = \"ses\"` finds it, with movers and given 30 budgets", &of_paper, &|row| {
                self.cell(row, Column::Patient).median(Cost::Steps).is_finite()
            }),
            claim("the portfolio finds it with every seed, given 30 budgets", &all, &always),
            claim(
                "a delaying explorer takes fewer steps than `random`, `irs`, both `pct` and `pb`",
                &of_paper,
                &|row| beats(row, &Column::BASELINES),
            ),
            claim("a delaying explorer takes fewer steps than `pb`", &of_paper, &|row| {
                beats(row, &[Column::plain(Algorithm::Pb)])
            }),
            claim("`#[delay_test]` without search settings finds it", &all, &first_seed),
        ];
        csv(["claim", "holds for", "fails for"], lines)
    }

    /// The bugs that need long executions, or many delays with every built-in explorer.
    ///
    /// An explorer's column has the fewest delays that show the bug, found by visiting all executions within the bound.
    pub(crate) fn depths(&self) -> String {
        let line = |row: &Row| {
            let runs = Column::all().into_iter().flat_map(|column| self.cell(row, column).runs);
            let length = runs.filter(|run| run.end == End::Found).map(|run| run.length).min()?;
            let depths = BUILT_IN.map(|explorer| self.cell(row, Column::Depth(explorer)).runs.first().copied());
            let is_deep = depths.iter().all(|run| run.is_some_and(|run| run.end == End::Exhausted));
            let delays = depths.map(|run| match run {
                Some(run) if run.end == End::Found => run.delays.to_string(),
                Some(run) if run.end == End::Exhausted => format!("over {DEPTH_MAX}"),
                _ => run.and_then(|run| run.mishap()).unwrap_or_else(|| "not known".to_owned()),
            });
            (is_deep || length > LONG).then(|| [row.name(), length.to_string()].into_iter().chain(delays).collect())
        };
        csv(["bug", "shortest failure seen"].into_iter().chain(BUILT_IN), self.rows.iter().filter_map(line))
    }

    /// The bugs that SES with little memory misses, and SS with some seeds too, with the number of seeds that found
    /// them.
    ///
    /// `ses+ss` is meant for bugs that `ses` misses for lack of memory and `ss` for lack of time. No bug fills a
    /// machine's memory within the budget, so "small" limits `ses` to 10,000 states.
    pub(crate) fn hybrid(&self) -> String {
        let columns = [Column::plain(Algorithm::Ss), Column::Small(Algorithm::SesSs), Column::plain(Algorithm::SesSs)];
        let is_hard = |row: &&Row| {
            !self.is_found(row, Column::Small(Algorithm::Ses))
                && self.cell(row, columns[0]).share(Cost::Steps, f64::MAX) < 1.0
        };
        let line = |row: &Row| {
            let hits = |column| {
                let cell = self.cell(row, column);
                format!("{} of {}", cell.runs.iter().filter(|run| run.end == End::Found).count(), cell.runs.len())
            };
            [row.name(), hits(Column::plain(Algorithm::Ses))].into_iter().chain(columns.map(hits)).collect()
        };
        let head = ["bug", "ses rtc"].map(str::to_owned).into_iter().chain(columns.map(Column::name));
        csv(head, self.rows.iter().filter(is_hard).map(line))
    }

    pub(crate) fn correct(&self) -> String {
        let runs: Vec<_> =
            self.rows.iter().filter_map(|row| self.journal.get(&Key::new(&row.name(), CORRECT, 0))).collect();
        let exhausted = runs.iter().filter(|run| run.end == End::Exhausted).count();
        format!(
            "Without their bugs, {} rows have no finding in the default search, which exhausts {exhausted} of them{}.\n",
            runs.len(),
            mishaps(&runs)
        )
    }

    /// For each ladder the smallest and the largest configuration that was exhausted.
    ///
    /// Each correct protocol grows until `mode = "ses"` no longer ends within the limit, on all cores. A size is not
    /// tried if the growth so far predicts twice the limit. `*` means that even the smallest did not end. Without a
    /// next size, the largest known one was exhausted.
    pub(crate) fn exhausted(&self, ladders: &[Ladder]) -> String {
        let line = |ladder: &Ladder| {
            let climbed = ladder.climbed(self.journal, self.options.limit);
            let size = climbed.exhausted.last().map_or(ladder.smallest(), |(size, _)| *size);
            let costs = climbed.exhausted.last().map_or(["*".to_owned(), "*".to_owned()], |(_, run)| {
                [short(Cost::Steps, run.last_states as f64), short(Cost::Seconds, run.seconds)]
            });
            let first = climbed.exhausted.first().map_or(f64::INFINITY, |(_, run)| run.last_states as f64);
            let smallest = format!("{}: {}", ladder.smallest(), short(Cost::Steps, first));
            [ladder.room.to_owned(), ladder.key(size).search]
                .into_iter()
                .chain(costs)
                .chain([climbed.beyond, smallest])
                .collect()
        };
        csv(
            ["protocol", "largest configuration", "states", "time", "next size", "smallest size: states"],
            ladders.iter().map(line),
        )
    }
}

/// How many of the runs were out of memory or died, to stand behind their result.
fn mishaps(runs: &[Run]) -> String {
    let mut counts = BTreeMap::new();
    for words in runs.iter().filter_map(Run::mishap) {
        *counts.entry(words).or_insert(0_u64) += 1;
    }
    counts.iter().map(|(words, count)| ["; ", &count.to_string(), " ", words].concat()).collect()
}

/// The lines of each protocol, without comments and blank lines. A 0 means that it has no such part of its own, or shares one.
pub(crate) fn sizes(ladders: &[Ladder]) -> io::Result<String> {
    let mut rooms: Vec<_> = ladders.iter().map(|ladder| ladder.room).collect();
    rooms.sort_unstable();
    rooms.dedup();
    let line =
        |room: &'static str| Ok(once(room.to_owned()).chain(lines::of(room)?.map(|count| count.to_string())).collect());
    let lines = rooms.into_iter().map(line).collect::<io::Result<Vec<_>>>()?;
    Ok(csv(["protocol", "implementation", "specification", "abstraction", "driver"], lines))
}

/// A CSV file. Only the cells that need quotes have them.
pub(crate) fn csv(head: impl IntoIterator<Item: Into<String>>, lines: impl IntoIterator<Item = Vec<String>>) -> String {
    let quoted = |cell: String| {
        if cell.contains([',', '"', '\n']) { format!("\"{}\"", cell.replace('"', "\"\"")) } else { cell }
    };
    let head: Vec<String> = head.into_iter().map(Into::into).collect();
    once(head).chain(lines).map(|cells| cells.into_iter().map(quoted).collect::<Vec<_>>().join(",") + "\n").collect()
}

/// A table in Markdown.
pub(crate) fn table(
    head: impl IntoIterator<Item: Into<String>>,
    lines: impl IntoIterator<Item = Vec<String>>,
) -> String {
    let head: Vec<String> = head.into_iter().map(Into::into).collect();
    let rule = vec!["---".to_owned(); head.len()];
    [head, rule].into_iter().chain(lines).map(|cells| ["| ", &cells.join(" | "), " |\n"].concat()).collect()
}
