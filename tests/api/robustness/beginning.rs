//! The initial state is one like any other.

use delay::{
    Cache, Checker, checkpoint,
    node::Node,
    task,
    time::{Duration, interval, sleep},
};
use delay_core::live::{Live, Options};
use delay_explorers::{registry, search::execution::driven::Driven};
use delay_harness::harness::Erased;

#[test]
fn a_choice_at_the_very_beginning_is_a_choice() {
    let report = Checker::new().check(|| async {
        for _ in 0..2 {
            task::spawn(task::yield_now());
        }
    });
    assert!(report.is_complete() && report.coverage.met_choice, "{}", report.sentences());
}

#[test]
fn a_program_that_comes_back_to_its_beginning_is_not_searched_again() {
    for cache in [Cache::State, Cache::StateExplorer] {
        let report = Checker::new().cache(cache).check(|| async {
            task::spawn(async {
                loop {
                    checkpoint(&());
                    task::yield_now().await;
                }
            });
        });
        assert!(report.is_complete(), "{}", report.sentences());
        assert_eq!((report.coverage.states, report.coverage.transitions), (1, 1), "{cache:?}");
    }
}

#[test]
fn an_interval_that_starts_later_does_not_change_the_steps_of_one_at_time_zero() {
    let make = || async {
        let node = Node::start("ticker", || async {
            interval(Duration::from_secs(1)).tick().await;
            std::future::pending::<()>().await;
        });
        node.crash().await;
        sleep(Duration::from_secs(1)).await;
        node.restart().await;
    };
    let (body, mut options) = (Erased(&make), Options::default());
    options.premises.reads_clock = true;
    let (mut live, explorer) = (Live::new(&body, options), registry::by_name("rtc", 0).unwrap());
    let [first, second] = [(); 2].map(|()| {
        let (mut driven, mut states) = (Driven::begin(&mut live, &explorer), Vec::new());
        while let Some(choice) = driven.first() {
            states.push(driven.live.fingerprint());
            driven.step(choice);
        }
        states
    });
    assert_eq!(first, second);
}
