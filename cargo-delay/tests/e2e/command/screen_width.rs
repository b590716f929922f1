//! A failure on a screen of 80 columns, and in its diagrams.

use crate::support::project::Project;
use anstream::adapter::strip_str;

#[test]
fn a_failure_fits_80_columns_with_and_without_colour() {
    let project = Project::new("shop", include_str!("../fixtures/shop.rs"));
    let run = |colour| {
        let mut command = project.command(&["test", "--color", colour]);
        command.env("COLUMNS", "80");
        project.outcome(command).ends_with(100)
    };
    let (plain, mut coloured) = (run("never").report(), run("always"));
    assert!(plain.lines().all(|line| line.len() <= 80 && !line.contains('\u{1b}')), "{plain}");
    insta::assert_snapshot!("plain", plain);
    coloured = coloured.says(&["\u{1b}[33m        -- 1 delay", "\u{1b}[31m>"]);
    coloured.stderr = strip_str(&coloured.stderr).to_string();
    assert_eq!(coloured.report(), plain);

    let trace = Project::trace("shop", "shop__pays");
    let show = |format| project.delay_alone(&["show", trace.to_str().unwrap(), format, "-o-"]).ends_with(0).stdout;
    insta::assert_snapshot!("diagram", show("--format=text"));
    let page = show("--format=html");
    for text in ["<b>bank()</b>", "<small>src/lib.rs:45</small>", "Charged: hashes [0]", "Charged: hashes [14]"] {
        assert!(page.contains(text), "{text}");
    }
}
