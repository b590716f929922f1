//! The unchanged test at the top of a chapter of the guide fails with the output that the chapter quotes.

use crate::support::{
    guide::{first_block, quoted_output},
    unchanged::{explore_in, package},
};

#[test]
fn the_chapter_on_ci_quotes_what_its_test_prints() {
    let chapter = include_str!("../../../../docs/guide/running-in-ci.md");
    let project = package("orders", "version = '1'", first_block(chapter, "rust"));
    explore_in(&project, "--all-tests --strict --samples 100").ends_with(100).says(&quoted_output(chapter));
}

#[test]
fn the_chapter_on_crashes_quotes_what_its_test_prints() {
    let chapter = include_str!("../../../../docs/guide/crashes.md");
    let source = format!("package = 'delay-tokio', path = '{}/tokio'", env!("CARGO_MANIFEST_DIR"));
    let project = package("ids", &source, "");
    project.write("tests/ids.rs", &first_block(chapter, "text").replace("delay_tokio::", "tokio::"));
    explore_in(&project, "--test ids --samples 100").ends_with(100).says(&quoted_output(chapter));

    let section = chapter.split_once("## Test a cluster").unwrap().1;
    let (log, acknowledge) =
        (first_block(section, "text").replace("delay_tokio::", "tokio::"), "_ = client.write_u8(number).await;");
    let early = log.replace(acknowledge, "").replace("log.sync_data()?;", &format!("{acknowledge} log.sync_data()?;"));
    project.write("tests/log.rs", &format!("mod right {{ {log} }} mod early {{ {early} }}"));
    explore_in(&project, "--test log --samples 100").ends_with(100).says(&[
        "FINDING: ids::log early::",
        "invariant a majority has synced does not hold after stored/",
        "1 passed, 1 failed",
    ]);
}
