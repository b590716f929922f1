//! Which verdict an unchanged test gets: a pass, a finding, a risk, or an open result.

use crate::support::{
    project::Project,
    simulator::Simulator,
    unchanged::{GATE, explore_in},
};
use delay_driver::driver::budget::Budget;
use delay_sim::wire::{Limits, Reply, Schedule, Settings};
use std::time::Duration;

#[test]
fn what_breaks_as_it_is_written_fails() {
    explore_in(&GATE, "--samples 2000 fails::").ends_with(100).says(&[
        "task 1 overflows its stack",
        "deadlock: all tasks wait",
        "thread 1 waits in Condvar::wait at src/gate.rs:45",
        "from fails::a_wake_up_is_lost at src/gate.rs:",
        "thread 1 is delayed after this",
        "wakes 0 waiting threads",
        "blocks in Condvar::wait",
        "why: the test passes without the delay\n\n",
        "panic in main: the last words",
        "as is each that comes here",
        "the permit is not back",
        "an update is lost",
        "expect = \"fail\"",
        "---\npanic in task 3: the oven is cold\n  at src/gate.rs:",
        "then: panic in main:",
        "7 tests run: 0 passed, 7 failed",
    ]);
}

#[test]
fn sleeps_pipes_and_file_locks_race() {
    explore_in(&GATE, "--samples 500 late::").ends_with(100).says(&[
        "half of the line",
        "a sleeper's update is lost",
        "deadlock: all tasks wait",
        "main waits in thread::scope",
        "thread 1 and thread 2 wait in File::lock",
        "3 failed",
    ]);
}

#[test]
fn a_long_test_has_each_place_delayed_in_a_few_schedules() {
    explore_in(&GATE, "--samples 5 long::is_right --inconclusive deny").ends_with(0).says(&["PASS", "5 schedules"]);
    explore_in(&GATE, "--samples 2 long::is_right --max-delays 1 -v")
        .ends_with(0)
        .says(&["OPEN", "with up to 1 delay"]);
}

#[test]
#[ignore = "weekly tier"]
fn a_race_is_found_and_reported_at_the_end_of_a_long_test() {
    explore_in(&GATE, "--samples 40 long::races").ends_with(100).says(&[
        "an end is lost",
        "and 1 delay",
        "the last update is lost",
    ]);
}

#[test]
#[ignore = "weekly tier"]
fn a_race_is_reported_after_more_events_than_the_log_holds() {
    let outcome = explore_in(&GATE, "--samples 40 long::fills_the_log").ends_with(100);
    let report = outcome.says(&["the last update is lost", "and 1 delay"]).stderr;
    // The rows stay aligned although their step numbers have seven digits.
    let column = |text| report.lines().find_map(|line| line.find(text)).unwrap();
    assert_eq!(["main      spawns", "-- thread ", "main      panics"].map(column), [11; 3], "{report}");
}

#[test]
fn a_risk_fails_the_run_only_if_it_is_denied() {
    let kinds = ["gate::risks::flavor: flavor", "short_io: short-io", "task_panics: task-panics"];
    let told = explore_in(&GATE, "--samples 200 risks::").ends_with(0).says(&kinds);
    told.says(&[
        "`--deny flavor` makes it fail",
        "panic in task 1: on purpose",
        "4 tests run: 0 passed, 4 with a risk",
    ]);
    explore_in(&GATE, "--samples 200 risks:: --deny short-io").ends_with(100).says(&["3 with a risk, 1 failed"]);
    explore_in(&GATE, "--samples 200 risks:: --deny risks --without flavor")
        .ends_with(100)
        .says(&["1 passed", "3 failed"]);
    explore_in(&GATE, "--samples 20 risks:: --deny risks --without risks").ends_with(0).says(&["4 passed"]);
}

#[test]
fn what_is_right_passes_and_says_how_far() {
    GATE.cargo_test(&[], &["--lib", "--", "passes::", "risks::", "open::"]).ends_with(0);
    for tests in ["passes:: --skip outlasts", "outlasts --without slow-tasks"] {
        explore_in(&GATE, &format!("-v --samples 150 {tests} --deny risks --inconclusive deny"))
            .ends_with(0)
            .does_not_say("warning");
    }
    // That one holds only while no thread is late.
    explore_in(&GATE, "--samples 150 outlasts").ends_with(0).says(&["RISK", "is 1 ms late"]);
    let once = GATE.delay(&["test", "passes::alone", "names_its_flavor"]).ends_with(0);
    once.says(&["1 schedule; sequential; there is no other order to try", "2 passed (1 sequential)"]);
    let open = explore_in(&GATE, "open::").ends_with(0);
    open.says(&[
        "it calls `alarm`, which is not simulated",
        "it waits in the system call `rt_sigtimedwait`",
        "2 inconclusive",
    ]);
}

#[test]
fn an_execution_that_waits_for_the_command_is_not_stuck() {
    const PIPE_BYTES: usize = 64 << 10;
    let library = "use std::sync::atomic::{AtomicU32, Ordering::SeqCst};\n#[test] fn counts() {\n\
        let n = AtomicU32::new(0); let add = || for _ in 0..5000 { n.fetch_add(1, SeqCst); };\n\
        std::thread::scope(|s| drop([s.spawn(add), s.spawn(add)])); }";
    let mut simulator = Simulator::start(&Project::without_delay("talkative", library, ""));
    simulator.pause = Duration::from_secs(2);
    let limits = Limits { is_narrated: true, milliseconds: u32::MAX, ..Budget::default().limits(Duration::MAX) };
    let replies = simulator.run(&Schedule::new(Settings::default(), 0, Vec::new()), limits);
    assert!(matches!(replies[..], [.., Reply::Totals(_), Reply::Exit(0)]), "{:?}", replies.last_chunk::<2>());
    assert!(replies.iter().map(|reply| reply.to_string().len()).sum::<usize>() > 2 * PIPE_BYTES);
}

#[test]
fn the_kernel_is_that_of_linux() {
    GATE.cargo_test(&[], &["--lib", "kernel::"]).ends_with(0);
    explore_in(&GATE, "kernel:: --without short-io --inconclusive deny").ends_with(0);
}

#[test]
fn two_tests_draw_different_numbers() {
    let told = explore_in(&GATE, "draws::").ends_with(100).stderr;
    let drawn: Vec<&str> = told.lines().filter(|line| line.starts_with("drawn: ")).collect();
    assert!(drawn.len() == 2 && drawn[0] != drawn[1], "{told}");
}

#[test]
fn a_test_that_takes_too_much_memory_is_open() {
    let library = "#[test] fn sums() {}\n\
        #[test] fn hoards() { let all = vec![1_u8; 96 << 20]; loop { std::hint::black_box(&all); } }";
    let project = Project::without_delay("hoarding", library, "");
    project.write(".config/delay.toml", "[[overrides]]\nfilter = 'all()'\nmax-memory = '48MiB'");
    explore_in(&project, "--samples 5").ends_with(0).says(&[
        "OPEN",
        "more than 48 MiB",
        "the same happens outside",
        "2 tests run",
    ]);
    explore_in(&project, "hoards --max-memory 64MiB --inconclusive deny").ends_with(100).says(&["more than 64 MiB"]);
}
