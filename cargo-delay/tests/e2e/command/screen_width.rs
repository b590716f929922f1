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
    for text in ["<b>bank()</b>", "<small>src/lib.rs:45</small>"] {
        assert!(page.contains(text), "{text}");
    }
    #[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
    assert_agrees_with_report(&page, &plain);
}

/// Asserts that a `page` opens at the failure, and has the causes and the `why:` of the `plain` report.
#[cfg(all(target_os = "linux", target_env = "gnu", not(delay_portable)))]
fn assert_agrees_with_report(page: &str, plain: &str) {
    let script = "const text = (selector) => document.querySelector(selector).innerText.split(/\\s+/).join(' ');
        return [text('li.selected.failure b'), text('#step'), text('#monitors'), text('#why'),
            document.querySelectorAll('li[data-cause]').length];";
    let seen = crate::support::browser::evaluate(page, script);
    assert_eq!([&seen[0], &seen[2]], ["main", "Charged"]);
    assert!(seen[1].as_str().unwrap().ends_with(", at 1s"), "{seen}");
    let words = plain.split_whitespace().collect::<Vec<_>>().join(" ");
    assert!(seen[3].as_str().is_some_and(|why| why.starts_with("why: ") && words.contains(why.trim())), "{seen}");
    assert_eq!(seen[4], plain.lines().filter(|line| line.starts_with('>')).count());
}
