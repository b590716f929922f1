//! `cargo delay merge`: combines the saved reports of one run's shards or partitions into one result. A *shard* runs a part of each
//! search, and a *partition* runs some of the tests. Start with `merge` in this file.
//!
//! Invariants: the reports come from one run, and include each of its shards exactly once. The result claims only what all shards together
//! have covered. A failure that one shard has found counts, whatever the others report.

mod partitions;
mod parts;

use super::verbosity;
use crate::{
    build::binary::TestBinary,
    cli::{MergeArgs, OutputArgs},
    exit::{
        code::Code,
        error::{Error, ReportError},
    },
    report::{
        Report,
        export::Export,
        progress::Meter,
        saved_report::{SavedReport, SavedTest},
        terminal::Terminal,
    },
    run::{
        RunEvent,
        outcome::{End, Leave, Status, Story, TestRun},
        strict::{self, Allowed},
    },
    suite::discover::Test,
};
use delay_formats::{
    coverage::{Coverage, Doubt, Summary},
    protocol::{BEYOND_BOUND_RISK, Covered, ErrorKind, Finished, Kind, Shard, TestRecord, Verdict},
    report::Row,
};
use parts::{Read, each_once};
use std::{collections::BTreeMap, path::PathBuf, sync::Arc, time::Duration};

/// Where the settings say that a test expects a failure.
const EXPECT: &str = "expect";

/// A verdict, what was covered, and its summary.
type Judged = (Verdict, String, Option<Summary>);

/// Puts the reports named on the command line together.
pub(crate) fn merge(arguments: &MergeArgs, output: &OutputArgs) -> Result<Code, Error> {
    let MergeArgs { reports, strict, export } = arguments;
    let mut export = Export::new(export, &PathBuf::new())?;
    let read = |path: &PathBuf| Ok((path.clone(), SavedReport::load(path)?));
    let mut reports: Vec<Read> = reports.iter().map(read).collect::<Result<_, ReportError>>()?;
    let (tests, runs): (Vec<Test>, Vec<TestRun>) = if reports.iter().any(|(_, report)| report.partition.is_some()) {
        partitions::join(&reports)
            .map_err(ReportError)?
            .into_iter()
            .map(|test| (named(test), partitions::as_it_ran(test)))
            .unzip()
    } else {
        reports.sort_by_key(|(_, report)| report.part());
        fit(&reports).map_err(ReportError)?;
        let shards =
            |index: usize| reports.iter().map(|(_, report)| (report.part(), &report.tests[index])).collect::<Vec<_>>();
        reports[0].1.tests.iter().enumerate().map(|(index, test)| (named(test), together(&shards(index)))).unzip()
    };
    let terminal = Terminal::stderr(verbosity(output));
    let mut report = Report::new(&tests, 0, terminal, Meter::Silent);
    export.begin(&tests)?;
    report.begin()?;
    let saved = reports.iter().flat_map(|(_, report)| &report.tests);
    let may_be_open: Vec<String> =
        saved.filter(|test| test.finished.as_ref().is_some_and(strict::allows_open)).map(SavedTest::label).collect();
    for (index, mut run) in runs.into_iter().enumerate() {
        if *strict {
            strict::judge(&mut run, Allowed { risk: false, open: may_be_open.contains(&tests[index].label()) });
        }
        let ended = RunEvent::Ended(index, Box::new(run));
        export.tell(&tests, &ended)?;
        report.tell(ended)?;
    }
    let summary = report.finish()?;
    export.finish(&tests, &summary)?;
    Ok(if summary.fails() { Code::TestFailed } else { Code::Ok })
}

/// Whether the reports, in order of their shards, are all of one run.
fn fit(reports: &[Read]) -> Result<(), String> {
    let Some((first, rest)) = reports.split_first() else { return Err("there is no report to merge".to_owned()) };
    let path = |(path, _): &Read| path.display().to_string();
    if let Some(whole) = reports.iter().find(|(_, report)| report.shard.is_none()) {
        return Err(format!(
            "{} is the report of a whole run, made without --shard or --partition: there is nothing to merge",
            path(whole)
        ));
    }
    for other in rest {
        let (one, another) = (&first.1, &other.1);
        let differ = |what: &str, a: &str, b: &str| {
            Err(format!("the reports come from different runs: {what} {a} in {}, {b} in {}", path(first), path(other)))
        };
        if one.part().of() != another.part().of() {
            return differ("shard", &one.part().to_string(), &another.part().to_string());
        }
        if one.release != another.release {
            return differ("written by cargo-delay", &one.release, &another.release);
        }
        let names = |report: &SavedReport| report.tests.iter().map(SavedTest::label).collect::<Vec<_>>();
        let (a, b) = (names(one), names(another));
        if a != b {
            let only = |a: &[String], b: &[String]| a.iter().find(|name| !b.contains(name)).cloned();
            let told = |only: Option<String>| only.map_or("no other test".to_owned(), |name| format!("`{name}`"));
            return differ("there is", &told(only(&a, &b)), &told(only(&b, &a)));
        }
        for (a, b) in one.tests.iter().zip(&another.tests) {
            if let Some((what, a, b)) = other_setting(a, b) {
                return differ(&what, &a, &b);
            }
        }
    }
    each_once("shard", reports.iter().map(|(path, report)| (report.part(), path)))
}

/// A setting that two shards of a test do not agree on.
fn other_setting(one: &SavedTest, other: &SavedTest) -> Option<(String, String, String)> {
    let (a, b) = (&covered(one)?.settings, &covered(other)?.settings);
    let name = a.keys().chain(b.keys()).find(|name| a.get(*name) != b.get(*name))?;
    let value = |settings: &BTreeMap<String, String>| settings.get(name).map_or("not set", String::as_str).to_owned();
    Some((format!("`{}` has {name}", one.label()), value(a), value(b)))
}

fn covered(test: &SavedTest) -> Option<&Covered> {
    test.finished.as_ref()?.covered.as_deref()
}

/// A test that is in reports only.
fn named(test: &SavedTest) -> Test {
    let SavedTest { binary, package, name, .. } = test;
    let record = TestRecord {
        package: package.clone(),
        krate: String::new(),
        path: name.clone(),
        file: String::new(),
        line: 0,
        config: String::new(),
        kind: Kind::Test,
    };
    Test {
        binary: Arc::new(TestBinary::named(binary, package)),
        record,
        ignored: false,
        unchanged: None,
        beyond_bound: None,
        accepted_findings: Vec::new(),
    }
}

/// What the shards of a test come to, as if one process had said it.
fn together(shards: &[(Shard, &SavedTest)]) -> TestRun {
    let (verdict, coverage, summary) = verdict(shards);
    let mut story = Story::default();
    for (shard, test) in shards {
        // A risk must not hide a failure with the same title.
        let is_superseded = verdict == Verdict::Failed && matches!(test.end, Some(Status::Risk(_)));
        for finding in test.findings.iter().filter(|_| !is_superseded) {
            if story.findings.iter().all(|known| known.title != finding.title) {
                let mut finding = finding.clone();
                if shard.of() > 1 {
                    finding.report.rows.push(Row::verbatim(format!("found by shard {shard}")));
                }
                story.findings.push(finding);
            }
        }
        story.pins.extend(test.pins.iter().filter(|pin| !story.pins.contains(pin)).cloned().collect::<Vec<_>>());
        for warning in &test.warnings {
            if !story.warnings.contains(warning) {
                story.warnings.push(warning.clone());
            }
        }
    }
    let sum = |of: fn(&Finished) -> u64| shards.iter().filter_map(|(_, test)| test.finished.as_ref()).map(of).sum();
    let is_stopped = shards.iter().any(|(_, test)| test.end == Some(Status::Stopped));
    let leave = if is_stopped { Leave::Stopped } else { Leave::Undisturbed };
    let end = if verdict.is_success() { End::Success } else { End::Failure("as its shard said".to_owned()) };
    let elapsed_ms = shards.iter().map(|(_, test)| test.elapsed_ms).sum();
    story.finished = Some(Finished {
        verdict,
        coverage,
        executions: sum(|finished| finished.executions),
        steps: sum(|finished| finished.steps),
        states: sum(|finished| finished.states),
        elapsed_ms,
        summary,
        covered: None,
    });
    TestRun { story, end, leave, elapsed: Duration::from_millis(elapsed_ms), output: String::new() }
}

/// The verdict and what was covered. A violation is certain, so it comes first.
fn verdict(shards: &[(Shard, &SavedTest)]) -> Judged {
    let told = |(shard, test): &(Shard, &SavedTest)| {
        by(*shard, test.finished.as_ref().map_or("", |finished| finished.coverage.as_str()))
    };
    // What those told that ended so.
    let those = |end: &Status| -> Vec<String> {
        shards.iter().filter(|(_, test)| test.end.as_ref() == Some(end)).map(told).collect()
    };
    let found = those(&Status::Failed);
    if !found.is_empty() {
        return (Verdict::Failed, found.join("\n"), None);
    }
    let error = |message: String| (Verdict::Error { kind: ErrorKind::Invalid, message }, String::new(), None);
    let problem = |(shard, test): &(Shard, &SavedTest)| match &test.end {
        None => Some(by(*shard, "not run: --no-fail-fast runs all tests")),
        Some(Status::Error(why)) => Some(by(*shard, why)),
        Some(
            Status::Passed
            | Status::Unfinished
            | Status::Risk(_)
            | Status::ExpectedFailure
            | Status::Failed
            | Status::Stopped,
        ) => None,
    };
    let problems: Vec<String> = shards.iter().filter_map(problem).collect();
    if !problems.is_empty() {
        return error(problems.join("\n"));
    }
    let expected = those(&Status::ExpectedFailure);
    if !expected.is_empty() {
        return (Verdict::ExpectedFailure, expected.join("\n"), None);
    }
    if let Some(judged) = of_unchanged_test(shards) {
        return judged;
    }
    let risks = those(&Status::Risk(BEYOND_BOUND_RISK.to_owned()));
    match all(shards) {
        Ok((verdict, text, _)) if verdict.is_success() && !risks.is_empty() && those(&Status::Stopped).is_empty() => (
            Verdict::Risk(BEYOND_BOUND_RISK.to_owned()),
            text + "\n  a schedule with more delays than `max_delays` fails",
            None,
        ),
        Ok(judged) => judged,
        Err(why) => error(why),
    }
}

/// The shards of an unchanged test differ only in their random incidents. Each has a verdict of its own, and the worst one counts.
/// Returns `None` for a delay test, whose shards have numbers to add up.
fn of_unchanged_test(shards: &[(Shard, &SavedTest)]) -> Option<Judged> {
    let results =
        shards.iter().map(|(shard, test)| Some((*shard, test.finished.as_ref().filter(|it| it.covered.is_none())?)));
    let results = results.collect::<Option<Vec<_>>>().filter(|all| all.iter().any(|(_, it)| it.summary.is_some()))?;
    let (shard, worst) = results
        .iter()
        .min_by_key(|(_, it)| (!matches!(it.verdict, Verdict::Risk(_)), it.verdict == Verdict::Passed))?;
    let details: Vec<String> = results.iter().map(|(shard, it)| by(*shard, &it.coverage)).collect();
    let mut summary = worst.summary.clone().unwrap_or_else(|| worst.coverage.clone().into());
    summary.clauses.iter_mut().take(1).for_each(|first| *first = by(*shard, first));
    Some((worst.verdict.clone(), details.join("\n"), Some(summary)))
}

/// What a shard says, and which.
fn by(shard: Shard, text: &str) -> String {
    if shard.of() == 1 { text.to_owned() } else { format!("shard {shard}: {text}") }
}

/// What can be said if no shard found anything.
fn all(shards: &[(Shard, &SavedTest)]) -> Result<Judged, String> {
    let mut parts = Vec::new();
    let (mut expects_failure, mut denies) = (false, false);
    for (shard, test) in shards {
        let Some(covered) = covered(test) else {
            if let (Some(Status::Unfinished | Status::Risk(_)), Some(finished)) = (&test.end, &test.finished) {
                // The test was killed far past a limit, so its result has words but no numbers.
                return Ok((Verdict::Unfinished, by(*shard, &finished.coverage), None));
            }
            // Stopped before it could say anything: there is nothing to put together.
            let is_stopped = test.end == Some(Status::Stopped);
            let says_nothing = || by(*shard, "its report does not say what the search covered");
            return is_stopped.then(|| (Verdict::Unfinished, String::new(), None)).ok_or_else(says_nothing);
        };
        expects_failure |= covered.settings.get(EXPECT).is_some_and(|expect| expect == "fail");
        denies |= covered.settings.get("inconclusive").is_some_and(|level| level == "deny")
            && test.end != Some(Status::Stopped);
        let stop = covered.reason().ok_or_else(|| by(*shard, "its report does not say why the search stopped"))?;
        parts.push((covered.coverage.clone(), stop));
    }
    if let Some(unmet) = parts.iter().map(|(coverage, _)| coverage.unmet.clone()).collect::<Option<Vec<_>>>() {
        // None of them has seen it.
        return Err(unmet.into_iter().next().unwrap_or_default());
    }
    let (coverage, stop) = Coverage::together(&parts).ok_or("there is no shard")?;
    let text = coverage.sentences(&stop);
    if expects_failure {
        let message = format!("expected to find a failure, found none: {text}");
        return Ok((Verdict::Error { kind: ErrorKind::NotFound, message }, text, None));
    }
    // This doubt does not follow from the numbers.
    let mut statements = shards.iter().filter_map(|(_, test)| test.finished.as_ref());
    let only_failures = statements.any(|finished| finished.summary.as_ref().is_some_and(|it| it.has_only_failures));
    let doubt = if denies { coverage.strict_doubt(&stop) } else { coverage.doubt(&stop) };
    Ok(match doubt.or(only_failures.then_some(Doubt::OnlyFailures)) {
        Some(doubt) if denies => {
            let message = format!("{}\n  this is an error because `inconclusive` is \"deny\"", doubt.qualify(&text));
            (Verdict::Error { kind: ErrorKind::Inconclusive, message }, text, None)
        }
        Some(doubt) => (Verdict::Unfinished, doubt.qualify(&text), None),
        None => (Verdict::Passed, text, Some(coverage.pass_summary(&stop))),
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        run::outcome::tests::{exit_101, finding, run},
        suite::discover::tests::test,
    };
    use delay_formats::{
        coverage::Stratum,
        protocol::{
            Event,
            covered::{Baseline, FaultReach, Stop},
        },
        settings::{Algorithm, Settings},
    };

    fn shard(number: u32, of: u32) -> Shard {
        Shard::new(number, of).unwrap()
    }

    /// What a sampling shard covered.
    fn sampled(shard: Shard, settings: &[(&str, &str)]) -> Covered {
        let all = [("mode", "ss"), ("expect", "pass")].iter().chain(settings);
        let settings: BTreeMap<_, _> = all.map(|(name, value)| ((*name).to_owned(), (*value).to_owned())).collect();
        let mode = settings["mode"].parse::<Algorithm>().unwrap();
        let mut coverage = Coverage::new(&Settings { mode, shard, ..Settings::default() });
        coverage.strata = vec![Stratum { delays: 1, samples: 50, exact: 50 }];
        (coverage.executions, coverage.choices, coverage.met_choice) = (50, 3, true);
        Covered { settings, stop: Stop::Samples, coverage }
    }

    fn finished(verdict: Verdict, covered: Covered) -> Event {
        let (coverage, covered) = ("what it covered".to_owned(), Some(Box::new(covered)));
        Event::Finished(Finished {
            verdict,
            coverage,
            summary: None,
            executions: 50,
            steps: 9,
            states: 0,
            elapsed_ms: 7,
            covered,
        })
    }

    fn passed(part: Shard, settings: &[(&str, &str)]) -> TestRun {
        run(vec![finished(Verdict::Passed, sampled(part, settings))], End::Success)
    }

    fn report(part: Shard, names: &[&str], run: impl Fn() -> TestRun) -> SavedReport {
        let tests: Vec<Test> = names.iter().map(|name| test("ex", name, false)).collect();
        let mut report = SavedReport::of(Some(part), &tests);
        for test in &mut report.tests {
            test.end(&run());
        }
        report
    }

    fn two(run: impl Fn(Shard) -> TestRun) -> [SavedReport; 2] {
        [1, 2].map(|number| report(shard(number, 2), &["a"], || run(shard(number, 2))))
    }

    fn merged(reports: &[SavedReport]) -> (Status, String) {
        let shards: Vec<_> = reports.iter().map(|report| (report.part(), &report.tests[0])).collect();
        let run = together(&shards);
        (run.status(), run.story.finished.unwrap().coverage)
    }

    fn fit_of(reports: Vec<SavedReport>) -> String {
        let mut read: Vec<Read> = reports
            .into_iter()
            .zip(1..)
            .map(|(report, number)| (PathBuf::from(format!("{number}.json")), report))
            .collect();
        read.sort_by_key(|(_, report)| report.part());
        fit(&read).err().unwrap_or_default()
    }

    #[test]
    fn an_unchanged_test_has_the_worst_verdict_of_its_shards() {
        for (verdicts, expected) in [
            ([Verdict::Passed, Verdict::Passed], Status::Passed),
            ([Verdict::Passed, Verdict::Unfinished], Status::Unfinished),
            ([Verdict::Unfinished, Verdict::Risk("outages".to_owned())], Status::Risk("outages".to_owned())),
        ] {
            let reports = two(|part| {
                let mut event = finished(verdicts[part.number() as usize - 1].clone(), sampled(part, &[]));
                if let Event::Finished(finished) = &mut event {
                    (finished.covered, finished.summary) = (None, Some("50 schedules".to_owned().into()));
                }
                run(vec![event], End::Success)
            });
            assert_eq!(
                merged(&reports),
                (expected, "shard 1/2: what it covered\nshard 2/2: what it covered".to_owned())
            );
        }
    }

    #[test]
    fn the_reports_must_be_of_one_run_and_all_of_its_shards() {
        let of = |number, of| report(shard(number, of), &["a"], || passed(shard(number, of), &[]));
        assert_eq!(fit_of(vec![of(2, 3), of(3, 3), of(1, 3)]), "");
        assert_eq!(fit_of(vec![of(1, 1)]), "", "a matrix of one");
        let whole = || {
            let mut whole = of(1, 1);
            whole.shard = None;
            whole
        };
        let text = "is the report of a whole run, made without --shard or --partition: there is nothing to merge";
        assert_eq!(fit_of(vec![whole()]), format!("1.json {text}"));
        assert_eq!(fit_of(vec![of(1, 2), whole(), of(2, 2)]), format!("2.json {text}"));
        assert_eq!(fit_of(vec![of(1, 4), of(3, 4)]), "no report of shard 2/4, 4/4");
        assert_eq!(fit_of(vec![of(1, 2), of(2, 2), of(1, 2)]), "shard 1/2 appears twice: 1.json and 3.json");
        assert_eq!(
            fit_of(vec![of(1, 2), of(2, 3)]),
            "the reports come from different runs: shard 1/2 in 1.json, 2/3 in 2.json"
        );
        let mut other = of(2, 2);
        "9.9.9".clone_into(&mut other.release);
        let text = fit_of(vec![of(1, 2), other]);
        assert!(text.contains("written by cargo-delay ") && text.ends_with("9.9.9 in 2.json"), "{text}");
        let more = report(shard(2, 2), &["a", "b"], || passed(shard(2, 2), &[]));
        let text = "the reports come from different runs: there is no other test in 1.json, `ex b` in 2.json";
        assert_eq!(fit_of(vec![of(1, 2), more]), text);
        let seeded = report(shard(2, 2), &["a"], || passed(shard(2, 2), &[("seed", "8")]));
        let text = "the reports come from different runs: `ex a` has seed not set in 1.json, 8 in 2.json";
        assert_eq!(fit_of(vec![of(1, 2), seeded]), text);
    }

    #[test]
    fn the_only_shard_says_what_a_whole_run_says() {
        let mut exhausted = Covered { stop: Stop::Exhausted, ..sampled(shard(1, 1), &[("mode", "ses")]) };
        exhausted.coverage.states = 9;
        let one = report(shard(1, 1), &["a"], || run(vec![finished(Verdict::Passed, exhausted.clone())], End::Success));
        let (status, text) = merged(&[one]);
        assert_eq!((status, text.lines().count()), (Status::Passed, 1), "{text}");
        assert!(text.starts_with("every reachable state visited: 9 states"), "{text}");
    }

    #[test]
    fn samples_add_up_and_the_bound_is_that_of_all() {
        let (status, text) = merged(&two(|shard| passed(shard, &[])));
        assert_eq!(status, Status::Passed);
        assert!(text.contains("100 executions sampled"), "{text}");
        assert!(
            text.contains("these 100 samples miss a failure with that many delays with probability at most 2.5e-18"),
            "{text}"
        );
    }

    #[test]
    fn the_shards_of_an_endless_program_pass_with_the_least_reach() {
        let reports = two(|part| {
            let mut covered = Covered { stop: Stop::Time, ..sampled(part, &[("mode", "ses")]) };
            let Coverage { executions, strata, baseline, probed, totals, .. } = &mut covered.coverage;
            (*executions, *strata, *probed) = (0, Vec::new(), 40);
            *baseline = Some(Baseline { schedules: 7, ..Baseline::default() });
            let before = Some(u64::from(part.number()) * 3_000_000_000);
            totals.one_fault = Some(FaultReach { schedules: 9, before, ..FaultReach::default() });
            run(vec![finished(Verdict::Passed, covered)], End::Success)
        });
        let all = together(&reports.each_ref().map(|report| (report.part(), &report.tests[0])));
        assert_eq!(all.status(), Status::Passed);
        let claim = "no failure found with any one fault in the first 3s";
        assert_eq!(all.story.finished.unwrap().summary.unwrap().to_string(), claim);
    }

    #[test]
    fn what_one_shard_found_stands() {
        let found = |verdict: Verdict, end: End, expect: &'static str| {
            two(move |part| {
                if part.number() == 1 {
                    run(vec![finished(Verdict::Unfinished, sampled(part, &[("expect", expect)]))], End::Success)
                } else {
                    let covered = Covered { stop: Stop::Judged, ..sampled(part, &[("expect", expect)]) };
                    run(vec![finding("lost", "3 events"), finished(verdict.clone(), covered)], end.clone())
                }
            })
        };
        let failed = found(Verdict::Failed, exit_101(), "pass");
        assert_eq!(merged(&failed), (Status::Failed, "shard 2/2: what it covered".to_owned()));
        let run = together(&[(failed[0].part(), &failed[0].tests[0]), (failed[1].part(), &failed[1].tests[0])]);
        assert_eq!(run.story.findings[0].report.to_string(), "3 events\nfound by shard 2/2\n");
        let expected = found(Verdict::ExpectedFailure, End::Success, "fail");
        assert_eq!(merged(&expected), (Status::ExpectedFailure, "shard 2/2: what it covered".to_owned()));
    }

    #[test]
    fn the_risk_of_one_shard_stands_unless_another_shard_fails_or_is_stopped() {
        let found =
            |verdict, report, part, end| run(vec![finding("lost", report), finished(verdict, sampled(part, &[]))], end);
        let mut reports = two(|part| passed(part, &[]));
        reports[0].tests[0].end(&found(Verdict::Risk("beyond-bound".to_owned()), "a risk", shard(1, 2), End::Success));
        let (status, text) = merged(&reports);
        assert_eq!(status, Status::Risk("beyond-bound".to_owned()));
        assert!(text.contains("100 executions sampled") && text.ends_with("than `max_delays` fails"), "{text}");
        reports[1].tests[0].end = Some(Status::Stopped);
        assert_eq!(merged(&reports).0, Status::Stopped);
        reports[1].tests[0].end(&found(Verdict::Failed, "a failure", shard(2, 2), exit_101()));
        let run = together(&reports.each_ref().map(|report| (report.part(), &report.tests[0])));
        assert_eq!(
            (run.status(), &*run.story.findings[0].report.to_string()),
            (Status::Failed, "a failure\nfound by shard 2/2\n")
        );
    }

    #[test]
    fn what_no_shard_found_is_missing_and_what_none_has_met_cannot_happen() {
        let none =
            two(|part| run(vec![finished(Verdict::Unfinished, sampled(part, &[("expect", "fail")]))], End::Success));
        let (status, _) = merged(&none);
        assert!(
            matches!(&status, Status::Error(why) if why.starts_with("expected to find a failure, found none: 100 executions")),
            "{status:?}"
        );
        let unmet = |which: fn(Shard) -> bool| {
            two(move |part| {
                let unmet = which(part).then(|| "nothing to drop".to_owned());
                let mut covered = sampled(part, &[]);
                covered.coverage.unmet = unmet;
                run(vec![finished(Verdict::Passed, covered)], End::Success)
            })
        };
        assert_eq!(merged(&unmet(|_| true)).0, Status::Error("nothing to drop".to_owned()));
        assert_eq!(merged(&unmet(|part| part.number() == 1)).0, Status::Passed);
    }

    #[test]
    fn a_shard_that_did_not_come_to_its_end_leaves_the_test_open_or_in_error() {
        let with_second = |second: TestRun| {
            let [one, mut two] = two(|part| passed(part, &[]));
            two.tests[0].end(&second);
            merged(&[one, two]).0
        };
        let timed = Covered { stop: Stop::Time, ..sampled(shard(2, 2), &[]) };
        assert_eq!(
            with_second(run(vec![finished(Verdict::Unfinished, timed.clone())], End::Success)),
            Status::Unfinished
        );
        let died = with_second(run(vec![], exit_101()));
        assert!(matches!(&died, Status::Error(why) if why.starts_with("shard 2/2: the test process died")), "{died:?}");
        let stopped =
            TestRun { leave: Leave::Stopped, ..run(vec![finished(Verdict::Unfinished, timed)], End::Success) };
        assert_eq!(with_second(stopped), Status::Stopped);
        let cut = run(vec![crate::run::outcome::tests::finished(Verdict::Unfinished)], End::Success);
        assert_eq!(with_second(cut), Status::Unfinished);
        let [one, mut two] = two(|part| passed(part, &[]));
        two.tests[0].end = None;
        assert_eq!(
            merged(&[one, two]).0,
            Status::Error("shard 2/2: not run: --no-fail-fast runs all tests".to_owned())
        );
    }

    #[test]
    fn settings_of_another_version_are_refused() {
        let mut foreign = serde_json::to_value(sampled(shard(1, 2), &[])).unwrap();
        assert!(serde_json::from_value::<Covered>(foreign.clone()).is_ok());
        foreign["coverage"]["algorithm"] = "dpor".into();
        let error = serde_json::from_value::<Covered>(foreign).unwrap_err().to_string();
        assert!(error.contains("dpor"), "{error}");
    }
}
