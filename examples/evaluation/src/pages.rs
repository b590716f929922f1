//! Writes the pages. Their prose is kept; what stands between `<!-- name -->` and `<!-- /name -->` is replaced.

use crate::{
    cell::Cost,
    columns::Column,
    curves, inputs, ladders,
    tables::{self, Results},
};
use std::{error::Error, fs, path::Path};

/// The pages with their prose.
pub(crate) const DOCS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs");

pub(crate) fn write(results: &Results<'_>, out: &Path) -> Result<(), Box<dyn Error>> {
    let (of_paper, beyond, all) = (Column::of_paper(), Column::beyond_paper(), Column::ranked());
    let (protocols, compositions) = (ladders::protocols(), ladders::compositions());
    let main = [
        ("machine", machine(results)),
        ("ranking", results.ranking()),
        ("claims", results.claims()),
        ("paper", results.medians(&of_paper)),
        ("beyond", results.medians(&beyond)),
        ("depths", results.depths()),
        ("hybrid", results.hybrid()),
        ("correct", results.correct()),
        ("protocols", results.exhausted(&protocols)),
        ("compositions", results.exhausted(&compositions)),
        ("inputs", inputs::results(results.journal, results.options)),
        ("lines", tables::sizes(&protocols.into_iter().chain(compositions).collect::<Vec<_>>())?),
    ];
    let costs = [("tries", Cost::Tries), ("steps", Cost::Steps), ("time", Cost::Seconds)];
    let details = costs.map(|(name, cost)| (name, results.quartiles(&all, cost)));
    fs::create_dir_all(out.join("figures"))?;
    for (page, sections) in [("evaluation.md", &main[..]), ("evaluation-quartiles.md", &details)] {
        let prose = fs::read_to_string(Path::new(DOCS).join(page))?;
        fs::write(
            out.join(page),
            filled(prose, sections).map_err(|name| format!("{page} lacks the marks of `{name}`"))?,
        )?;
    }
    curves::draw(results, Cost::Steps, &out.join("figures/survival-steps.svg"))?;
    curves::draw(results, Cost::Seconds, &out.join("figures/survival-time.svg"))
}

fn filled<'a>(mut page: String, sections: &[(&'a str, String)]) -> Result<String, &'a str> {
    for (name, text) in sections {
        let open = format!("<!-- {name} -->");
        let start = page.find(&open).ok_or(*name)? + open.len();
        let length = page[start..].find(&format!("<!-- /{name} -->")).ok_or(*name)?;
        page.replace_range(start..start + length, &format!("\n\n{text}\n"));
    }
    Ok(page)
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
