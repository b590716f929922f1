//! Every format, from one run of each status.

use super::*;
use crate::{
    run::outcome::{
        End, Leave, TestRun,
        tests::{exit_101, finding, finished, run},
    },
    suite::discover::tests::test,
};
use delay_formats::protocol::{Event, Verdict};

/// The last test is not run.
fn tests() -> [Test; 7] {
    ["passes", "open", "known", "fails", "dies", "stopped", "left"].map(|name| test("ex::a,b", name, false))
}

fn runs() -> [TestRun; 6] {
    let awkward = finding("<\"a\" & b>", "<\"a\" & b>\n::error::100% \u{1b}[31mred\0 ]]>\n");
    [
        run(vec![Event::Warning { text: "no choice was met".to_owned() }, finished(Verdict::Passed)], End::Success),
        open(),
        run(vec![finding("lost", "lost\n  1  a  ends\n"), finished(Verdict::ExpectedFailure)], End::Success),
        run(vec![awkward, finished(Verdict::Failed)], exit_101()),
        run(vec![], exit_101()),
        TestRun { leave: Leave::Stopped, ..run(vec![], exit_101()) },
    ]
}

#[test]
fn json_lines_look_like_this_and_are_documented() {
    let tests = tests();
    let failures = (3..).zip(&runs()[3..]).map(|(index, run)| (index, run.elapsed, run.status())).collect();
    let summary =
        Summary { meant: 7, skipped: 2, passed: 1, unfinished: 1, expected: 1, failures, ..Summary::default() };
    let mut lines = vec![json::run_started(&tests), json::test_started(&tests[0])];
    lines.extend(tests.iter().zip(runs()).map(|(test, run)| json::test_finished(test, &run)));
    lines.push(json::run_finished(&summary));
    for key in lines.iter().flat_map(|line| line.as_object().unwrap().keys()) {
        assert!(include_str!("../../../../docs/reference/ci.md").contains(&format!("`{key}`")), "{key}");
    }
    insta::assert_snapshot!("json", lines.iter().map(ToString::to_string).collect::<Vec<_>>().join("\n"));
}

#[test]
fn junit_looks_like_this() {
    let (tests, mut junit) = (tests(), Junit::default());
    for (index, run) in runs().iter().enumerate().rev() {
        junit.add(index, &tests[index], run);
    }
    insta::assert_snapshot!("junit", junit.into_xml(&tests));
}

#[test]
fn annotations_look_like_this() {
    let lines =
        tests().into_iter().zip(runs()).filter_map(|(test, run)| github::annotation("rust".as_ref(), &test, &run));
    insta::assert_snapshot!("github", lines.collect::<String>());
}

fn open() -> TestRun {
    let mut run = run(vec![finished(Verdict::Unfinished)], End::Success);
    run.story.finished.as_mut().unwrap().coverage = delay_formats::coverage::Doubt::Unfinished.qualify("40 states");
    run
}
