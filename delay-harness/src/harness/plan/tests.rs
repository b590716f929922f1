//! Which phases a program gets, and that the guide says so.

use super::{
    facts::{Fact, Facts},
    table::{MOST_PERCENT, PHASES, Phase, Share},
};
use Fact::{
    Asked, Capped, Default, Dry, Endless, Exhausted, Faults, Hurried, Long, Outgrown, Passed, Probes, Quiet, Searched,
    Staged, Stopped, Ticks, Unreturned, WantsSamples,
};

fn share(phase: &Phase) -> String {
    match phase.share {
        Share::Until(percent) => format!("until {percent} %"),
        Share::Part(parts) => format!("1/{parts}"),
        Share::PartUntil(parts, percent) => format!("1/{parts}, until {percent} %"),
        Share::Most => format!("until {MOST_PERCENT} %"),
        Share::Overtime => "the rest".to_owned(),
        Share::Extended => "until 200 %".to_owned(),
    }
}

/// The phases of a program with these facts, where the named phases show the others.
fn phases(known: &[Fact], shown: &[(&str, &[Fact])]) -> String {
    let (mut facts, mut run) = (Facts::default(), Vec::new());
    for fact in known {
        facts.set(*fact, true);
    }
    for phase in PHASES {
        if phase.applies(facts) {
            run.push(format!("{} ({})", phase.name, share(phase)));
            for fact in shown.iter().filter(|(name, _)| *name == phase.name).flat_map(|(_, facts)| *facts) {
                facts.set(*fact, true);
            }
        }
    }
    run.dedup_by(|a, b| a == b && a.starts_with("small"));
    run.join(", ")
}

#[test]
fn the_guide_has_the_phases_of_each_kind_of_program() {
    let bare = |more: &[Fact], shown| phases(&[&[Default, Probes, Staged, Hurried], more].concat(), shown);
    let large: &[(&str, &[Fact])] = &[("small search", &[Outgrown]), ("search", &[Searched, Stopped])];
    let idle: &[(&str, &[Fact])] = &[
        ("small search", &[Outgrown, Ticks]),
        ("guided samples", &[Dry]),
        ("bound", &[Passed]),
        ("deep search", &[Searched, Quiet, WantsSamples]),
    ];
    let rows = [
        ("small", bare(&[], &[("small search", &[Searched, Exhausted, WantsSamples])])),
        ("large", bare(&[], large)),
        ("long executions, faults", bare(&[Long, Faults], large)),
        ("a ticker and little else", bare(&[Long, Endless], idle)),
        ("a cluster that never ends", bare(&[Long, Endless, Faults, Unreturned], large)),
        (
            "a ticker, with `max_delays`",
            phases(&[Asked, Capped, Probes, Hurried, Long], &[("bound", &[Passed]), ("search", &[Searched])]),
        ),
    ];
    let table = rows.map(|(program, phases)| format!("| {program} | {phases} |")).join("\n");
    let guide =
        std::fs::read_to_string(concat!(env!("CARGO_MANIFEST_DIR"), "/../docs/guide/explorers-and-searches.md"))
            .unwrap();
    assert!(guide.contains(&table), "the guide lacks:\n{table}");
    for Phase { name, .. } in PHASES {
        assert!(guide.contains(&format!("| {name} |")), "the guide does not explain {name}");
    }
}

#[test]
fn a_search_that_is_saved_or_samples_runs_alone() {
    assert_eq!(phases(&[Probes, Long, Faults], &[("search", &[Searched])]), "search (until 80 %)");
}
