//! The results of unchanged tests as CI reads them: one line each, JSON, JUnit and annotations.

use crate::support::unchanged::{GATE, explore_in, small};

#[test]
fn a_result_is_one_line_and_the_json_has_the_details() {
    let words = "--samples 150 passes:: --skip outlasts --message-format json";
    let told = explore_in(&GATE, words).ends_with(0);
    let report = told.stderr.split_once("Starting").unwrap().1.split_once("-----").unwrap().0.trim_end();
    assert!(report.lines().skip(1).all(|line| line.contains("PASS [") && line.len() <= 120), "{report}");
    assert!(told.stdout.contains("schedules with up to") && !report.contains("schedules with up to"));
}

#[test]
fn junit_is_xml_whatever_a_test_prints() {
    explore_in(&GATE, "after_a_flood --junit junit.xml").ends_with(100);
    let xml = GATE.read("junit.xml");
    let is_allowed = |c: char| matches!(c, '\t' | '\n' | '\r' | ' '..='\u{fffd}' | '\u{10000}'..);
    assert!(
        xml.chars().all(is_allowed) && !xml.contains("]]>") && xml.contains("the last words") && xml.len() < 1 << 20
    );
}

#[test]
fn names_and_messages_of_the_user_do_not_disturb_a_report() {
    let project = small("named");
    let racy = project.read("src/lib.rs").replace("2); }", r#"2, "x\n::warning::y\n\u{1b}]open"); }"#);
    project.write("tests/core.rs", "#[path = \"delay/mod.rs\"] mod delay;");
    project.write("tests/delay/mod.rs", &racy);
    let told =
        explore_in(&project, "--samples 500 --test core races --annotations github --junit junit.xml").ends_with(100);
    let told = told.says(&[
        "\n\\::warning::y",
        "::store",
        " tests/delay/mod.rs:4",
        "::error file=tests/delay/mod.rs,",
        "is delayed",
    ]);
    told.does_not_say("\n::warning");
    assert!(project.read("junit.xml").contains("is delayed"));
}
