//! Measures how well a pin guards its bug: pins each cluster of the scoreboard, and tries that pin on the cluster's other variants.
//!
//! The pin is compared with its exact replay alone, and with random incidents that know nothing of the pin.

use crate::{
    bugs::{Family, Row, Version},
    programs,
};
use delay::Expect;
use delay_explorers::search::strategies::{Part, Parts};
use delay_harness::{harness::PinStatus, replay::incident::TRIES_MAX};
use std::{
    error::Error,
    time::{Duration, Instant},
};

/// The time for finding the failure that is pinned.
const FINDING_TIME: Duration = Duration::from_mins(1);

/// Counts pairs of a pin and another variant of its program.
#[derive(Default)]
struct Tally {
    pairs: u32,
    exact: u32,
    sampled: u32,
    caught: u32,
    /// The time of each pin on each fixed variant.
    fixed: Vec<Duration>,
    dormant: u32,
}

/// Prints a Markdown table. It is an error if a fixed program fails, or if its pin is called stale.
pub(crate) fn evaluate(filter: &str) -> Result<(), Box<dyn Error>> {
    let mut rows = programs::all();
    rows.retain(|row| row.family == Family::Cluster && bug(row).contains(filter));
    let mut tallies = Vec::new();
    println!("| bug | pairs | exact replay | {TRIES_MAX} samples without the pin | pin |\n|---|---|---|---|---|");
    for variants in rows.chunk_by(|one, other| bug(one) == bug(other)) {
        tallies.push(measure(variants)?);
        print_row(bug(&variants[0]), &tallies[tallies.len() - 1..]);
    }
    let mut times: Vec<_> = tallies.iter().flat_map(|tally| &tally.fixed).collect();
    times.sort();
    let longest = times.last().ok_or_else(|| format!("no cluster with `{filter}` in its name was pinned"))?;
    print_row("all", &tallies);
    let (median, dormant) = (times[times.len() / 2], tallies.iter().map(|tally| tally.dormant).sum::<u32>());
    println!("\n{} runs of a pin on a fixed variant: none fails, and {dormant} are dormant", times.len());
    println!("such a run takes {median:.2?} in the median, and {longest:.2?} at most");
    Ok(())
}

fn bug(row: &Row) -> &'static str {
    row.mutation.split_once(',').map_or(row.mutation, |(bug, _)| bug)
}

fn print_row(name: &str, tallies: &[Tally]) {
    let columns: [fn(&Tally) -> u32; 4] = [|it| it.pairs, |it| it.exact, |it| it.sampled, |it| it.caught];
    println!("| {name} | {} |", columns.map(|column| tallies.iter().map(column).sum::<u32>().to_string()).join(" | "));
}

fn measure(variants: &[Row]) -> Result<Tally, String> {
    let (mut tally, sampled) = (Tally::default(), variants.iter().map(is_sampled).collect::<Vec<_>>());
    for pinned in variants {
        let Some(failure) = pinned.environment.budget(FINDING_TIME).check(|| (pinned.body)(Version::Buggy)).failure
        else {
            eprintln!("warning: {} has no pin, because its bug was not found", pinned.name());
            continue;
        };
        for (row, is_sampled) in variants.iter().zip(&sampled) {
            let started = Instant::now();
            let fixed = row.environment.try_pin(&failure.trace, || (row.body)(Version::Correct));
            tally.fixed.push(started.elapsed());
            match (fixed.status, fixed.other) {
                (PinStatus::Staged, None) => {}
                (PinStatus::Dormant(_), None) => tally.dormant += 1,
                wrong => return Err(format!("the pin of {} on the fixed {}: {wrong:?}", pinned.name(), row.name())),
            }
            if row.mutation != pinned.mutation {
                // An expected failure is neither minimised nor explained.
                let buggy = row.environment.expect(Expect::Fail).try_pin(&failure.trace, || (row.body)(Version::Buggy));
                let is_caught = matches!(buggy.status, PinStatus::Fails(_));
                tally.pairs += 1;
                tally.exact += u32::from(is_caught && buggy.tries == 0);
                tally.sampled += u32::from(*is_sampled);
                tally.caught += u32::from(is_caught);
            }
        }
    }
    Ok(tally)
}

/// Whether random incidents find the bug in as many samples as a pin gets at most. Only time stops them, so the time is raised.
fn is_sampled(row: &Row) -> bool {
    let (checker, most) = (row.environment.parts(Parts::only(Part::Incidents)), u64::from(TRIES_MAX));
    let measure = |seconds| checker.budget(Duration::from_secs(seconds)).measure(|| (row.body)(Version::Buggy)).report;
    let decisive =
        [1, 8, 64].into_iter().map(measure).find(|report| report.is_failure() || report.coverage.probed > most);
    decisive.is_some_and(|report| report.coverage.probed <= most)
}
