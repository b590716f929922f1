//! A `#[delay_test]` cannot change the user's files, with or without the command. These tests need a kernel with Landlock.

use crate::support::project::Project;
use std::{fs, sync::Mutex};

const REMEDY: [&str; 3] = ["delay may have refused this call", ".config/delay.toml", "disposable-paths = "];

/// The packages share a target directory, in which the last test that ends removes the placeholders of all. So the tests that
/// look for their placeholders take turns.
static PLACEHOLDERS: Mutex<()> = Mutex::new(());

/// A package with a file of the user's, and with disposable paths for one test.
fn project(name: &str) -> Project {
    let project = Project::new(name, "");
    for directory in ["data", "cache", "missing", "out", "saved"] {
        let _ = fs::remove_dir_all(project.path(directory));
    }
    project.write("tests/user-files.rs", include_str!("../fixtures/user_files.rs"));
    for file in ["data/settings", "cache/entry", "out/existing"] {
        project.write(file, "precious");
    }
    let settings = format!(
        "[[overrides]]\nfilter = 'binary_id(={name}::user-files) & test(uses_disposable)'\n\
         disposable-paths = ['cache', 'missing/directory', 'out/existing', 'out/missing.log']\n\
         [[overrides]]\nfilter = 'kind(lib) | not rdeps({name})'\ndisposable-paths = ['.']\n"
    );
    project.write(".config/delay.toml", &settings);
    project
}

#[track_caller]
fn assert_intact(project: &Project) {
    assert_eq!([project.read("data/settings"), project.read("cache/entry")], ["precious"; 2]);
    assert_eq!(fs::read_dir(project.path("data")).unwrap().count(), 1);
    assert!(!project.path("missing").exists());
}

#[test]
fn cargo_test_confines_the_bodies_of_delay_tests_and_nothing_else() {
    let _turn = PLACEHOLDERS.lock();
    // The usual temporary directory would be protected if this checkout lay in it.
    let temporary = tempfile::tempdir().unwrap();
    for threads in ["--test-threads=1", "--test-threads=8"] {
        let project = project("confined");
        let variables =
            [("DELAY_JOBS", "2"), ("INSTA_UPDATE", "always"), ("TMPDIR", temporary.path().to_str().unwrap())];
        let text = project.cargo_test(&variables, &["--test=user-files", "--", threads]).ends_with(101).stdout;
        assert!(text.contains("6 passed; 3 failed"), "{text}");
        assert_eq!(REMEDY.map(|part| text.matches(part).count()), [3; 3], "{text}");
        assert_intact(&project);
        for file in ["existing", "missing.log", "plain", "checker"] {
            assert_eq!(project.read(&format!("out/{file}")), "new", "{file}");
        }
        assert_eq!(project.pins().len(), 4);
    }
}

#[test]
fn the_command_confines_searches_replays_and_pins_and_saves_its_own_files() {
    let _turn = PLACEHOLDERS.lock();
    let project = project("commanded");
    let saved = project.path("saved");
    project.delay(&["test", "--skip=refused", "--checkpoint", saved.to_str().unwrap()]).ends_with(0);
    assert!(saved.join("commanded/user_files__uses_disposable_paths.checkpoint").exists());
    let failed = project.delay(&["test", "overwrites"]).ends_with(100).says(&REMEDY);
    let trace = Project::trace("commanded", "user_files__refused__overwrites");
    project.delay(&["replay", trace.to_str().unwrap()]).says(&REMEDY);
    project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0);
    project.delay(&["test", "overwrites"]).ends_with(100).says(&REMEDY);
    assert_intact(&project);

    let entry = failed.entries_to_paste().replace("path/from/the/workspace", "data");
    project.write(".config/delay.toml", &entry);
    project.delay(&["test", "overwrites"]).ends_with(0).does_not_say("matches no");
    assert_eq!(project.read("data/settings"), "changed");
}

#[test]
fn a_workspace_or_home_below_the_temporary_directory_stays_protected() {
    let project = project("surrounded");
    let above = project.path("..").canonicalize().unwrap();
    let variables = [("TMPDIR", above.to_str().unwrap())];
    let text = project.cargo_test(&variables, &["--test=user-files", "--", "overwrites"]).ends_with(101).stdout;
    assert!(text.contains("so it is protected too. Set TMPDIR"), "{text}");
    // A test that is alone in its process gets another temporary directory.
    let alone = |test| project.cargo_test(&variables, &["--test=user-files", "--", "--exact", test]);
    alone("uses_a_temporary_directory").ends_with(0);
    alone("refused::overwrites").ends_with(101);
    assert_intact(&project);

    let home = tempfile::tempdir().unwrap();
    let mut test = project.in_place(project.binary().to_str().unwrap());
    test.arg("writes_home").env("CARGO_MANIFEST_DIR", project.path(""));
    test.env("HOME", home.path()).env("HOME_IS_FAKE", "1");
    assert!(project.outcome(test).ends_with(101).stdout.contains(REMEDY[0]));
    assert!(!home.path().join("settings").exists());
}
