//! Packages of unchanged tests that several tests of the simulator share.

use super::project::{Outcome, Project};
use std::{fs, sync::LazyLock};

/// Depends on `delay-tokio`, so it needs no flag. Its settings deny the risks of the main searches.
pub(crate) static SERVICE: LazyLock<Project> = LazyLock::new(|| {
    let source = format!("package = 'delay-tokio', path = '{}/tokio'", env!("CARGO_MANIFEST_DIR"));
    let modules = "mod bugs; mod clusters; mod conditions; mod correct; mod disk; mod flakes; mod guide; mod histories; mod links; \
                   mod machines; mod nodes; mod special;";
    let testkit = format!("path = '{}/testkit', features = ['linearizability']", env!("CARGO_MANIFEST_DIR"));
    let project =
        package_depending("service", &source, modules, &format!("\ntempfile = '3'\ndelay-testkit = {{ {testkit} }}"));
    project.write("src/histories.rs", include_str!("../../unchanged/histories.rs"));
    project.write("src/clusters.rs", include_str!("../../unchanged/clusters.rs"));
    project.write("src/links.rs", include_str!("../../unchanged/links.rs"));
    project.write("src/machines.rs", include_str!("../../unchanged/machines.rs"));
    project.write("src/nodes.rs", include_str!("../../unchanged/nodes.rs"));
    project.write("src/conditions.rs", include_str!("../../unchanged/conditions.rs"));
    project.write("src/correct.rs", include_str!("../../unchanged/correct.rs"));
    project.write("src/disk.rs", include_str!("../../unchanged/disk.rs"));
    project.write("src/flakes.rs", include_str!("../../unchanged/flakes.rs"));
    let chapter = include_str!("../../../../docs/guide/storage.md");
    let example = chapter.split("```").nth(1).unwrap().split_once('\n').unwrap().1;
    project.write("src/guide.rs", &example.replace("delay_testkit::", "tokio::delay::"));
    let settings = "[[overrides]]\nfilter = 'all()'\ndeny = ['flavor', 'short-io', 'task-panics']\n\
        [[overrides]]\nfilter = 'test(faults_in_the_file)'\nfaults = 'io-error=1'\n\
        [[overrides]]\nfilter = 'test(counts_its_losses) | test(its_own_past)'\ndisposable-paths = ['../losses', '../past']\n";
    project.write(".config/delay.toml", settings);
    project.write("src/special.rs", include_str!("../../unchanged/special.rs"));
    project
});

/// A package that gets tokio from `source`, and whose library declares `modules`.
pub(crate) fn package(name: &str, source: &str, modules: &str) -> Project {
    package_depending(name, source, modules, "")
}

/// A package with `more` lines of dependencies, beside tokio and libc.
pub(crate) fn package_depending(name: &str, source: &str, modules: &str, more: &str) -> Project {
    let features =
        ["fs", "io-util", "macros", "net", "parking_lot", "process", "rt-multi-thread", "signal", "test-util"];
    let tokio = format!("tokio = {{ {source}, features = {features:?} }}\nlibc = '0.2'{more}");
    let project = Project::without_delay(name, &format!("#![cfg(test)]\n{modules}"), &tokio);
    project.write("src/bugs.rs", include_str!("../../unchanged/bugs.rs"));
    project
}

/// Runs `cargo delay test WORDS` in [`SERVICE`], for at most `samples` schedules of each test. Other packages test the side searches.
pub(crate) fn explore(samples: &str, words: &str) -> Outcome {
    let fixed = [
        "test",
        "--without=slow-tasks,cancellation,yields",
        "--test-threads",
        "1",
        "--max-steps",
        "300000",
        "--samples",
        samples,
    ];
    SERVICE.delay(&fixed.into_iter().chain(words.split(' ')).collect::<Vec<_>>())
}

/// A package with a module of tests for each verdict. No test changes its sources.
pub(crate) static GATE: LazyLock<Project> = LazyLock::new(|| gate("gate"));

/// A new package with the same sources as [`GATE`].
pub(crate) fn gate(name: &str) -> Project {
    let project = package(name, "version = '1'", "#![allow(unexpected_cfgs)]\nmod gate; mod kernel;");
    project.write("src/gate.rs", include_str!("../../unchanged/gate.rs"));
    project.write("src/kernel.rs", include_str!("../../unchanged/kernel.rs"));
    project
}

/// A package without dependencies, whose test has a race.
pub(crate) fn small(name: &str) -> Project {
    let library = "use std::sync::atomic::{AtomicU8, Ordering::SeqCst};\n#[test] fn sums() {}\n#[test] fn races() {\n\
        let n = AtomicU8::new(0); let add = || n.store(n.load(SeqCst) + 1, SeqCst);\n\
        std::thread::scope(|s| drop([s.spawn(add), s.spawn(add)])); assert_eq!(n.load(SeqCst), 2); }";
    let project = Project::without_delay(name, library, "");
    let _ = fs::remove_dir_all(project.path(".config"));
    project
}

/// Runs `cargo delay test WORDS` in `project`, with a time budget that is never reached.
pub(crate) fn explore_in(project: &Project, words: &str) -> Outcome {
    project.delay(
        &["test", "--test-threads", "1", "--budget", "1h"].into_iter().chain(words.split(' ')).collect::<Vec<_>>(),
    )
}
