//! Writes the results as CSV files and figures, with a note on how they were measured.

use crate::{
    cell::Cost,
    curves, inputs, ladders,
    tables::{self, Results},
};
use std::{error::Error, fs, path::Path};

pub(crate) fn write(results: &Results<'_>, out: &Path) -> Result<(), Box<dyn Error>> {
    let (protocols, compositions) = (ladders::protocols(), ladders::compositions());
    let files = [
        ("summary.txt", machine(results) + &results.correct()),
        ("ranking.csv", results.ranking()),
        ("costs.csv", results.costs()),
        ("claims.csv", results.claims()),
        ("depths.csv", results.depths()),
        ("hybrid.csv", results.hybrid()),
        ("protocols.csv", results.exhausted(&protocols)),
        ("compositions.csv", results.exhausted(&compositions)),
        ("inputs.csv", inputs::results(results.journal, results.options)),
        ("lines.csv", tables::sizes(&protocols.into_iter().chain(compositions).collect::<Vec<_>>())?),
    ];
    fs::create_dir_all(out)?;
    for (name, text) in files {
        fs::write(out.join(name), text)?;
    }
    curves::draw(results, Cost::Steps, &out.join("survival-steps.svg"))?;
    curves::draw(results, Cost::Seconds, &out.join("survival-time.svg"))
}

fn machine(Results { journal, options, .. }: &Results<'_>) -> String {
    let processors = fs::read_to_string("/proc/cpuinfo").unwrap_or_default();
    let model = processors.lines().find_map(|line| line.strip_prefix("model name")?.split(": ").nth(1));
    format!(
        "Measured at commit {} on {} cores ({}), with {} seeds, a budget of {:?} for each run and {:?} for each exhaustive one.\n",
        journal.commits.join(", "),
        options.cores,
        model.unwrap_or(std::env::consts::ARCH),
        options.seeds,
        options.budget,
        options.limit,
    )
}
