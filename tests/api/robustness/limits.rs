//! A search stays within its memory and its threads, as the kernel counts them.

use delay::{
    Checker, Mode, Stop, announce, choose, flip,
    monitor::{self, Monitor},
    sync::mpsc,
    task,
};
use std::{
    env, fs,
    hint::black_box,
    process::Command,
    sync::{Arc, Condvar, Mutex},
    thread,
    time::Duration,
};

const MIB: u64 = 1 << 20;
const PATIENT: Checker = Checker::new().budget(Duration::from_hours(1));

/// Runs the present test in a process of its own, with these variables.
fn alone(variables: &[(&str, &str)], test: impl FnOnce()) {
    if env::var_os("IS_ALONE").is_some() {
        return test();
    }
    let mut command = Command::new(env::current_exe().expect("it runs"));
    command.args(["--exact", thread::current().name().expect("libtest names it")]).env("IS_ALONE", "1");
    let output = command.envs(variables.iter().copied()).output().expect("it starts");
    let text = String::from_utf8_lossy(&output.stdout);
    assert!(text.contains("1 passed"), "{}", &text[text.floor_char_boundary(text.len().saturating_sub(2_000))..]);
}

fn status(field: &str) -> u64 {
    let text = fs::read_to_string("/proc/self/status").expect("this is Linux");
    text.lines()
        .find_map(|line| line.strip_prefix(field)?.split_whitespace().next()?.parse().ok())
        .expect("it is there")
}

fn peak() -> u64 {
    status("VmHWM:") << 10
}

/// The peak without the pages of this binary. How many of those the kernel maps depends on its page cache, and not on the search.
fn peak_without_code() -> u64 {
    // Reading the status can map further pages, so the peak is read last.
    let code = status("RssFile:") << 10;
    peak().saturating_sub(code)
}

async fn heads() -> u32 {
    let mut heads = 0;
    for _ in 0..40 {
        heads += u32::from(flip().await);
    }
    heads
}

async fn leaks() {
    black_box(vec![1_u8; MIB as usize]).leak();
    heads().await;
}

#[test]
fn a_leak_is_stopped_and_measured_in_every_mode() {
    alone(&[], || {
        let modes = [Mode::Ses, Mode::Ss, Mode::SesSs, Mode::Random].map(|mode| PATIENT.mode(mode));
        for checker in modes.into_iter().chain([PATIENT]) {
            let (before, report) = (peak(), checker.max_memory(64 * MIB).check(leaks));
            let leaked = report.coverage.out_of_memory.and_then(|out| out.leaked);
            assert!(leaked.is_some_and(|bytes| bytes.abs_diff(MIB) < MIB / 4), "{leaked:?} {}", report.sentences());
            assert!(
                report
                    .summary()
                    .starts_with("inconclusive: stopped by its memory limit of 64 MiB, as the program leaks")
            );
            assert!(peak() - before < 128 * MIB);
        }
    });
}

#[test]
fn a_test_goes_on_after_another_has_leaked_up_to_the_limit_of_the_run() {
    alone(&[("DELAY_MAX_MEMORY", "256MiB")], || {
        assert_eq!(PATIENT.check(leaks).stop, Stop::Memory);
        assert!(PATIENT.check(|| async { assert!(choose(9).await < 9) }).is_complete());
        assert!(peak() < 256 * MIB);
    });
}

#[test]
fn a_search_that_grows_says_so_or_turns_to_samples() {
    alone(&[], || {
        let (before, checker) = (peak(), PATIENT.max_memory(24 * MIB));
        let check = |mode| checker.mode(mode).check(|| async { assert!(heads().await < 9) });
        let summary = check(Mode::Ses).summary();
        assert!(summary.contains("memory limit of 24 MiB, as the search has grown"), "{summary}");
        assert!(check(Mode::SesSs).is_failure());
        assert!(peak() - before < 48 * MIB);
    });
}

#[derive(Hash)]
struct Owed(bool);

impl Monitor for Owed {
    type Event = ();

    fn on(&mut self, (): &()) -> Result<(), String> {
        self.0 = false;
        Ok(())
    }

    fn is_hot(&self) -> bool {
        self.0
    }
}

#[test]
fn the_graph_for_loops_stays_within_its_allowance() {
    alone(&[], || {
        let before = peak_without_code();
        let report = PATIENT.mode(Mode::Ses).max_cache(16 * MIB).check(|| async {
            monitor::register(Owed(true));
            heads().await;
            announce(());
        });
        assert!(
            report.coverage.lassos.is_some() && report.summary().contains("`max_cache` of 16 MiB"),
            "{}",
            report.summary()
        );
        let grown = peak_without_code() - before;
        assert!(grown < (16 + 64) * MIB, "{} MiB", grown / MIB);
    });
}

#[test]
fn a_loop_that_never_waits_gives_the_others_a_turn() {
    let first = PATIENT.mode(Mode::Ses).max_delays(0).max_memory(256 * MIB);
    let sends = first.check(|| async {
        let (sender, mut receiver) = mpsc::unbounded_channel();
        task::spawn_blocking(move || while sender.send(()).is_ok() {});
        receiver.recv().await;
    });
    assert_eq!((sends.coverage.executions, sends.coverage.truncated), (1, 0), "{}", sends.sentences());
    let prints = first.check(|| async {
        let worker = task::spawn(task::yield_now());
        while !worker.is_finished() {
            println!("waiting");
        }
    });
    assert_eq!((prints.coverage.executions, prints.coverage.truncated), (1, 0), "{}", prints.sentences());
}

#[test]
fn a_poll_that_only_fills_memory_is_cut_off() {
    alone(&[], || {
        let report = PATIENT.max_memory(MIB).check(|| async {
            while black_box(true) {
                println!("{}", (0..1_000_u64).map(black_box).sum::<u64>());
            }
        });
        println!("printing still works");
        assert_eq!(report.stop, Stop::Memory, "{}", report.sentences());
    });
}

#[test]
fn workers_that_wait_for_ever_leave_no_threads() {
    alone(&[], || {
        let before = status("Threads:");
        let measured = PATIENT.mode(Mode::Random).samples(100).probes(false).measure(|| async {
            let idle = Arc::new((Mutex::new(()), Condvar::new()));
            task::spawn_blocking(move || drop(idle.1.wait_while(idle.0.lock().unwrap(), |()| true)));
            flip().await;
        });
        assert!(measured.executions >= 100 && !measured.report.is_failure());
        // Each ends by itself, a moment later.
        let has_all_back = (0..60_000).any(|_| {
            thread::sleep(Duration::from_millis(1));
            status("Threads:") == before
        });
        assert!(has_all_back, "{} threads", status("Threads:"));
    });
}
