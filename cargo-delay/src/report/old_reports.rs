//! Migrates the saved reports of older versions.
//!
//! Up to version 6, reports, summaries and stale pins are only text. The numbers of a search had other names, and its settings
//! were not among them. Up to version 7, the coverage has fields that say nothing of their own.
//!
//! The words that this file looks for are those of the releases that wrote such reports, so they never change.

use delay_formats::{
    coverage::{Baseline, Corner, LimitKind, Summary},
    protocol::{Pin, PinState},
    report::Report,
    settings::{Algorithm, Limits},
};
use serde_json::{Value, json};

/// Gives the JSON of a `report` of this `version` the present form. What is malformed stays so, for the caller to refuse.
pub(super) fn migrate(report: &mut Value, version: u32) {
    if version <= 6 {
        parse_text(report);
    }
    if version <= 7 {
        remove_redundant_fields(report);
    }
}

/// Removes `mode`, which follows from `algorithm`, and the `idle` of each bound. Only the inexact bounds of version 5 had a value there.
fn remove_redundant_fields(report: &mut Value) {
    let remove = |object: &mut Value, field| object.as_object_mut()?.remove(field);
    for coverage in items(report, "tests").filter_map(|test| test.pointer_mut("/finished/covered/coverage")) {
        remove(coverage, "mode");
        if let Some(bound) = coverage.get_mut("bounded") {
            remove(bound, "idle");
        }
        for bound in items(coverage, "longer_bounds") {
            remove(bound, "idle");
        }
    }
}

/// Turns the text of a report of version 6 or older into values.
fn parse_text(report: &mut Value) {
    for test in items(report, "tests").filter(|test| test.is_object()) {
        for report in items(test, "findings").filter_map(|finding| finding.get_mut("report")) {
            *report = report.as_str().map_or(Value::Null, |text| json!(Report::from(text)));
        }
        let pins: Vec<Pin> = items(test, "warnings").filter_map(|warning| stale_pin(warning.as_str()?)).collect();
        test["pins"] = json!(pins);
        if let Some(covered) = test.pointer_mut("/finished/covered").filter(|it| it["noticed"].is_object()) {
            *covered = with_coverage(covered.take()).unwrap_or_else(|| "malformed".into());
        }
        let finished = &test["finished"];
        if let Some((text, coverage)) = finished["summary"].as_str().zip(finished["coverage"].as_str()) {
            test["finished"]["summary"] = json!(summary(text, coverage, finished["verdict"] == "passed"));
        }
    }
}

fn items<'v>(object: &'v mut Value, field: &str) -> impl Iterator<Item = &'v mut Value> + use<'v> {
    object.get_mut(field).and_then(Value::as_array_mut).into_iter().flatten()
}

/// The present form of what a search has `covered`.
fn with_coverage(mut covered: Value) -> Option<Value> {
    let mut take = |field| covered.as_object_mut()?.remove(field);
    let [settings, stop, shard, totals] = ["settings", "stop", "shard", "noticed"].map(&mut take);
    let [lassos, probed, one_fault, passing_delays] = ["loops", "samples", "one_fault", "passing_delays"].map(take);
    let (settings, mut stop, mut totals) = (settings?, stop?, totals?);
    let number = |name: &str| settings[name].as_str()?.parse::<u64>().ok();
    // In version 5, a search passed by reaching `passing_delays`. The pass stays, but its bound was inexact and is dropped.
    if let Some(needed) = passing_delays.and_then(|it| it.as_u64())
        && covered["bounded"].take()["delays"].as_u64() >= Some(needed)
    {
        covered["baseline"] = json!(Baseline::default());
        totals["corners"] = (totals["corners"].as_u64().unwrap_or(0) & !u64::from(Corner::LongBody.bit())).into();
        stop = if number("max_delays") == Some(needed) { "delays".into() } else { stop };
    }
    totals["one_fault"] = json!(one_fault);
    let algorithm = Algorithm::named(settings["mode"].as_str()?)?;
    let renamed = json!({
        "algorithm": algorithm, "part": { "of": shard }, "max_delays": number("max_delays"),
        "cache": settings["cache"], "fingerprints": settings["fingerprints"], "reduction": settings["reduction"],
        "cache_max": Limits { cache: number("max_cache"), ..Limits::default() }.cache_max(),
        "lassos": lassos, "probed": probed.unwrap_or(0.into()), "totals": totals,
    });
    covered.as_object_mut()?.extend(renamed.as_object()?.clone());
    Some(json!({ "settings": settings, "stop": stop, "coverage": covered }))
}

fn stale_pin(warning: &str) -> Option<Pin> {
    let (path, why) = warning.strip_prefix("the pin ")?.split_once(" is stale: ")?;
    let missing = why.lines().next()?.trim_end_matches(" no longer happens").trim_matches('`').to_owned();
    let name = path.rsplit(['/', '\\']).next()?.trim_end_matches(".snap").to_owned();
    Some(Pin { name, state: PinState::Stale { missing }, path: path.to_owned() })
}

/// Only the summary of a pass has clauses and limits.
fn summary(text: &str, coverage: &str, is_pass: bool) -> Summary {
    if !is_pass {
        return Summary {
            has_only_failures: coverage.starts_with("inconclusive (a task's sends and receives all failed)"),
            ..text.to_owned().into()
        };
    }
    let mut lines = text.lines().map(str::trim);
    let clauses: Vec<String> = lines.next().unwrap_or_default().split("; ").map(str::to_owned).collect();
    let limit =
        |line: &str| line.strip_prefix("warning: ").map_or(LimitKind::Remark.of(line), |it| LimitKind::Warning.of(it));
    Summary {
        is_sequential: clauses.iter().any(|clause| clause == "sequential"),
        has_no_choice: coverage.starts_with("its first schedule offers no choice"),
        has_only_failures: false,
        limits: lines.map(limit).collect(),
        clauses,
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_formats::protocol::Covered;

    /// What the first test of the report of version 4 has covered, after a `change`.
    fn migrated(change: impl FnOnce(&mut Value)) -> Option<Covered> {
        let mut report: Value = serde_json::from_str(include_str!("../../tests/reports/version-4.json")).unwrap();
        let mut covered = report["tests"][0]["finished"]["covered"].take();
        change(&mut covered);
        serde_json::from_value(with_coverage(covered)?).ok()
    }

    #[test]
    fn a_search_of_version_5_keeps_its_verdict_and_loses_its_inexact_bound() {
        let doubts = [2, 3].map(|delays| {
            let covered = migrated(|it| {
                it["bounded"] = json!({ "delays": delays, "states": 78, "steps": 69, "idle": 64 });
                (it["passing_delays"], it["settings"]["max_delays"]) = (3.into(), "3".into());
                (it["stop"], it["met_choice"], it["shard"]) = ("time".into(), true.into(), "1/1".into());
            });
            let (stop, coverage) = covered.map(|it| (it.reason().unwrap(), it.coverage)).unwrap();
            assert_eq!(coverage.bounded, None);
            (coverage.doubt(&stop).is_some(), coverage.strict_doubt(&stop).is_some())
        });
        assert_eq!(doubts, [(true, true), (false, false)]);
    }

    #[test]
    fn every_bound_of_versions_5_to_7_loses_its_idle() {
        let report = |bound: Value| {
            let coverage = json!({ "algorithm": "pb", "bounded": bound, "longer_bounds": [bound, bound] });
            json!({ "tests": [{ "finished": { "covered": { "coverage": coverage } }, "pins": [] }] })
        };
        for version in 5..=7 {
            let mut old = report(json!({ "delays": 1, "idle": 64 }));
            migrate(&mut old, version);
            assert_eq!(old, report(json!({ "delays": 1 })));
        }
    }

    #[test]
    fn a_search_with_an_unknown_setting_is_refused() {
        assert!(migrated(|_| ()).is_some() && migrated(|it| it["settings"]["mode"] = "dpor".into()).is_none());
    }

    #[test]
    fn stale_pins_and_the_parts_of_a_summary_are_recovered() {
        let warnings =
            ["the pin delay-snapshots/a@1.snap is stale: `b ends` no longer happens\n  `x` removes it", "other"];
        let text = "1 schedule; sequential\n  warning: one thread\n  cut short";
        let finished =
            json!({ "verdict": "passed", "summary": text, "coverage": "its first schedule offers no choice" });
        let mut report = json!({ "tests": [{ "warnings": warnings, "finished": finished }, { "finished": null }, 7] });
        migrate(&mut report, 6);
        let pins: Vec<Pin> = serde_json::from_value(report["tests"][0]["pins"].take()).unwrap();
        let state = PinState::Stale { missing: "b ends".to_owned() };
        assert_eq!(pins, [Pin { name: "a@1".to_owned(), state, path: "delay-snapshots/a@1.snap".to_owned() }]);
        let summary: Summary = serde_json::from_value(report["tests"][0]["finished"]["summary"].take()).unwrap();
        assert!(summary.is_sequential && summary.has_no_choice && summary.limits[0].kind == LimitKind::Warning);
        assert_eq!((summary.clauses.len(), summary.to_string().as_str()), (2, text));
    }
}
