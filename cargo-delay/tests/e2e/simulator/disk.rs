//! Power cuts and disk errors, on the tests in `tests/unchanged/disk.rs` and on the guide's example.

use crate::support::{
    project::Project,
    unchanged::{SERVICE, explore},
};

#[test]
fn without_the_command_a_crash_test_runs_once() {
    SERVICE.cargo_test(&[], &["--lib", "--", "guide::", "disk::cuts::wrong::file_sync"]).ends_with(0);
}

#[test]
fn careful_code_survives_power_cuts() {
    explore("150", "disk::cuts::right guide:: --inconclusive deny").ends_with(0).says(&["crash states", "29 passed"]);
    explore("100", "has_eight_crash_points").ends_with(0).says(&["crash states at 8 of 8 crash points"]);
}

#[test]
fn a_power_cut_is_reported_with_what_it_has_lost() {
    let outcome = explore("2000", "disk::cuts::wrong").ends_with(100).says(&["28 tests run: 0 passed, 28 failed"]);
    let reports: [(&str, &[&str]); 13] = [
        ("allocation", &["lost: the `fallocate` of `state`, at src/disk.rs:", "missing: a sync of the file `state`"]),
        ("async_files", &["`state`, at src/disk.rs:", "missing: a sync of the file `state`"]),
        (
            "directory_sync",
            &["lost: the rename of `next` to `state`, at src/disk.rs:", "missing: a sync of the directory"],
        ),
        (
            "file_sync",
            &[
                "lost: the write of 3 bytes at offset 0 to `next`",
                "missing: a sync of the file `next`",
                "why: the test passes without the crash",
            ],
        ),
        ("hard_link", &["both names are gone", "lost: the creation of `archive`", "kept: the removal of `state`"]),
        ("memory_map", &["lost: a store to the map of `state`, at src/disk.rs:"]),
        ("older_map", &["lost: a store to the map of"]),
        ("older_runtime", &["missing: a sync of the file `next`"]),
        ("older_runtime_on_one_thread", &["missing: a sync of the file `next`"]),
        ("older_thread", &["missing: a sync of the file `log`"]),
        ("static_runtime", &["missing: a sync of the file `next`"]),
        ("temporary_file", &["lost: the creation of `job-"]),
        ("torn_write", &["lost: 1 of 2 sectors of the write of 1024 bytes"]),
    ];
    for (test, texts) in reports {
        let heading = format!("--- FINDING: service disk::cuts::wrong::{test} ---");
        let report = outcome.stderr.split_once(&heading).unwrap().1.split_once("replay it with").unwrap().0;
        assert!(texts.iter().all(|text| report.contains(text)), "{report}");
    }
    let trace = Project::trace("service", "service__disk__cuts__wrong__torn_write");
    SERVICE.delay(&["replay", trace.to_str().unwrap()]).ends_with(0).says(&["as recorded", "the page is torn"]);
}

#[test]
fn an_old_pin_whose_crash_the_disk_no_longer_allows_is_dormant() {
    let trace = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/traces/half-a-write.trace");
    let shown = SERVICE.delay_alone(&["show", trace, "--format=text"]).ends_with(0).stdout;
    assert!(shown.contains("keeps half of the unsynced end of a file"), "{shown}");
    SERVICE.delay(&["pin", trace]).ends_with(0).says(&["it is dormant"]);
    explore("100", "half_a_write --strict").ends_with(0).says(&["is dormant"]).does_not_say("fixed:");
}

#[test]
fn a_test_that_stops_at_a_disk_error_passes() {
    explore("100", "disk::errors::right stops_by_returning --faults io-error=1 --inconclusive deny")
        .ends_with(0)
        .says(&["set aside (io-error)", "I/O errors", "8 passed"]);
}

#[test]
fn a_test_that_goes_on_after_a_disk_error_fails() {
    explore("500", "disk::errors::wrong --faults io-error=1").ends_with(100).says(&[
        "gets EIO from a write to `saved`, at src/disk.rs:",
        "gets EIO from a sync of",
        "lost: the write of 5 bytes",
        "writes only 2 of 5 bytes",
        "7 tests run: 0 passed, 7 failed",
    ]);
}

#[test]
fn the_settings_file_allows_faults_and_the_flag_overrides_it() {
    explore("50", "disk::has_its_faults_in_the_file").ends_with(100).says(&["gets EIO"]);
    explore("50", "disk::has_its_faults_in_the_file --faults io-error=0").ends_with(0);
}

#[test]
fn a_crash_that_cannot_be_simulated_leaves_the_test_open() {
    explore("10", "has_nothing_to_crash --faults crash=1").ends_with(0).says(&[
        "OPEN",
        "nothing in it can crash",
        "crash_test",
    ]);
    explore("10", "writes_a_c_stream").ends_with(0).says(&["OPEN", "has called `fopen` for writing"]);
}
