//! A package's own binaries run inside the simulation.

use crate::support::{
    guide::{first_block, quoted_output},
    project::Project,
    unchanged::explore_in,
};

const TESTS: &str = include_str!("../../unchanged/programs/tests.rs");

const OWN_MALLOC: &str = "
    unsafe extern \"C\" { fn __libc_malloc(bytes: usize) -> usize; }
    #[unsafe(no_mangle)] extern \"C\" fn malloc(bytes: usize) -> usize { unsafe { __libc_malloc(bytes) } }
    fn main() {}";

pub(super) fn project(name: &str) -> Project {
    let testkit = format!("delay-testkit.path = '{}/testkit'", env!("CARGO_MANIFEST_DIR"));
    Project::without_delay(name, "", &format!("libc = '0.2'\ntempfile = '3'\n{testkit}"))
}

fn reports_say_what_happened_to_the_files(project: &Project) {
    explore_in(project, "--test all --samples 200 told::").ends_with(100).does_not_say("the same finding").says_each(
        &[
            "calls fs::read_to_string on `folder/page` (reads 4 bytes), at",
            "(creates it, writes 5 bytes)",
            "fs::rename from `folder` to `shelf/folder` (fails: No such file or directory)",
            "3 failed",
        ],
    );
}

#[test]
fn programs_behave_as_real_processes_and_their_bugs_are_found() {
    let project = project("programs");
    project.write("src/bin/probe.rs", include_str!("../../unchanged/programs/main.rs"));
    project.write("src/bin/own-malloc.rs", OWN_MALLOC);
    project.write("tests/all.rs", TESTS);
    project.write(".config/delay.toml", "[[overrides]]\nfilter = 'test(by_the_setting)'\nreal-binaries = ['probe']\n");
    let plain = project.cargo_test(&[], &["--test", "all", "--", "same::", "real::"]).ends_with(0).stdout;
    assert!(plain.contains("23 passed"), "{plain}");

    explore_in(&project, "--test all --samples 60 --without commands same::")
        .ends_with(0)
        .does_not_say("for real")
        .says_each(&[
            "no_race_for_different_files: 60 schedules; sequential; 60 seeds",
            "no_race_in_a_sequence: 60 schedules; sequential; 60 seeds",
            "12 passed",
        ]);
    explore_in(&project, "--test all --samples 5 --without commands real::").ends_with(0).says_each(&[
        "the races inside them were not explored: `",
        "`sh` is none of the workspace's binaries",
        "were not simulated, because `probe` calls `fork`",
        "it connects to 127.0.0.1:1; `--server 127.0.0.1:1` allows that",
        "`own-malloc` replaces `malloc`",
        "`probe` is among the `real-binaries`",
        "because `probe` calls `getrusage`",
        "because `probe` makes the system call `tgkill`",
        "because `probe` looks at `/proc/self/cmdline`",
        "because the test calls `getsid` on a child",
        "`probe` gets more descriptors than its three streams",
        "because `probe` waits for a lock in shared memory",
        "11 passed",
    ]);
    explore_in(&project, "--test all --samples 500 fails::")
        .ends_with(100)
        .does_not_say("an atomic operation")
        .says_each(&[
            "probe 2/main",
            "sends SIGKILL to probe 1",
            "panic in probe 1/main: called `Result::unwrap()`",
            "at src/bin/probe.rs:",
            "stat comes first",
            "access comes first",
            "openat2 comes first",
            "6 failed",
        ]);

    reports_say_what_happened_to_the_files(&project);

    let trace = Project::trace("programs", "all__fails__lost_update");
    project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0);
    let earlier = "outcome(probe(&[\"add\", \"b\"]).current_dir(&directory));";
    project.write("tests/all.rs", &TESTS.replace("// An invocation can be added here.", earlier));
    explore_in(&project, "--test all --samples 1 lost_update").ends_with(100).says_each(&["an update is lost", "pin"]);

    explore_in(&project, "--test all --samples 20 --check-memory --deny data-race data_race")
        .ends_with(100)
        .says_each(&["data race in", "probe 1/thread 2"]);
}

#[test]
fn the_chapter_on_command_line_tools_quotes_what_its_tests_print() {
    let (chapter, project) = (include_str!("../../../../docs/guide/command-line-tools.md"), project("notes"));
    let reference = include_str!("../../../../docs/reference/generated-races.md");
    let block = |page: &'static str, heading: &str| first_block(page.split_once(heading).unwrap().1, "text");
    let own_checks = ["### Check", "### Race", "### Cut", "### Kill"].map(|heading| block(reference, heading));
    project.write("src/main.rs", block(chapter, "# Command-line tools"));
    project.write("tests/notes.rs", &[block(chapter, "## What an existing"), &own_checks.concat()].concat());
    explore_in(&project, "--test notes --samples 200").ends_with(100).says(&quoted_output(chapter)).says_each(&[
        "missing: a sync of the file `notes`",
        "notes 2/main is killed by SIGKILL",
        "no serial order of call 1 and call 2 gives this outcome",
        "the closure empties `notes` if it is killed",
        "1 with a risk",
        "4 failed",
    ]);

    assert!(chapter.contains("cargo delay pin target/delay/notes/notes__adds_a_note.trace"));
    let trace = Project::trace("notes", "notes__adds_a_note");
    project.delay(&["pin", trace.to_str().unwrap()]).ends_with(0);
    explore_in(&project, "--test notes --samples 200 adds_a_note").ends_with(100).says(&["found by a pin"]);
    project.write("src/main.rs", block(chapter, "## Fix the tool"));
    explore_in(&project, "--test notes --samples 200 --deny commands adds_a_note").ends_with(0).says(&["1 passed"]);
}
