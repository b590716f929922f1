//! Writes the page, its figures and the costs of each bug. The prose is kept; what stands between `<!-- name -->` and `<!-- /name -->` is replaced.

use crate::{
    cell::Cost,
    curves, inputs, ladders,
    tables::{self, Results},
};
use std::{error::Error, fs, path::Path};

/// The pages with their prose.
pub(crate) const DOCS: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/../../docs");

const PAGE: &str = "evaluation.md";

pub(crate) fn write(results: &Results<'_>, out: &Path) -> Result<(), Box<dyn Error>> {
    let (protocols, compositions) = (ladders::protocols(), ladders::compositions());
    let sections = [
        ("machine", machine(results)),
        ("ranking", results.ranking()),
        ("claims", results.claims()),
        ("depths", results.depths()),
        ("hybrid", results.hybrid()),
        ("correct", results.correct()),
        ("protocols", results.exhausted(&protocols)),
        ("compositions", results.exhausted(&compositions)),
        ("inputs", inputs::results(results.journal, results.options)),
        ("lines", tables::sizes(&protocols.into_iter().chain(compositions).collect::<Vec<_>>())?),
    ];
    fs::create_dir_all(out.join("figures"))?;
    let prose = fs::read_to_string(Path::new(DOCS).join(PAGE))?;
    fs::write(out.join(PAGE), filled(prose, &sections).map_err(|name| format!("{PAGE} lacks the marks of `{name}`"))?)?;
    fs::write(out.join("evaluation.csv"), results.costs())?;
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
