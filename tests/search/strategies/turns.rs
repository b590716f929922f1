//! Turns are counted in steps: the clock only ends a search, and pausing changes nothing that SES visits.

use delay::{
    Checker, Mode, Stop,
    sync::mpsc,
    task,
    time::{Duration, sleep},
};
use std::{
    collections::BTreeSet,
    sync::{
        Mutex,
        atomic::{AtomicU64, Ordering::Relaxed},
    },
};

/// Senders with so many messages each, and a receiver that reports their order.
pub(super) async fn fan_in(senders: u8, messages: u32, on_message: impl Fn(u8)) {
    let (sender, mut receiver) = mpsc::unbounded_channel();
    for id in 0..senders {
        let sender = sender.clone();
        task::spawn(async move {
            for _ in 0..messages {
                sleep(Duration::from_millis(10)).await;
                sender.send(id).ok();
            }
        });
    }
    drop(sender);
    while let Some(id) = receiver.recv().await {
        on_message(id);
    }
}

/// The messages that all executions have received. Each is a millisecond of the injected clock.
static MESSAGES: AtomicU64 = AtomicU64::new(0);

/// The order of messages in each execution of a default search, on a machine that is so many times slower than the fastest.
fn schedules(messages: u32, budget: Duration, clock: fn() -> Duration) -> BTreeSet<Vec<u8>> {
    MESSAGES.store(0, Relaxed);
    let executions = Mutex::new(Vec::<Vec<u8>>::new());
    let locked = || executions.lock().expect("nobody panics");
    let report = Checker::new().endless(true).budget(budget).clock(clock).check(|| {
        locked().push(Vec::new());
        fan_in(4, messages, |id| {
            MESSAGES.fetch_add(1, Relaxed);
            locked().last_mut().expect("it has begun").push(id);
        })
    });
    assert_eq!(report.stop, Stop::Time, "{}", report.sentences());
    locked().drain(..).collect()
}

#[test]
fn a_longer_budget_runs_every_schedule_of_a_shorter_one() {
    let fast = || Duration::from_millis(MESSAGES.load(Relaxed));
    let slow = || Duration::from_millis(3 * MESSAGES.load(Relaxed));
    for messages in [12, u32::MAX] {
        let longest = schedules(messages, Duration::from_secs(150), fast);
        let runs = [
            (Duration::from_secs(20), fast as fn() -> Duration),
            (Duration::from_secs(70), fast),
            (Duration::from_secs(150), slow),
        ];
        for (budget, clock) in runs {
            let shorter = schedules(messages, budget, clock);
            assert!(shorter.len() > 1 && shorter.len() < longest.len(), "{} of {}", shorter.len(), longest.len());
            // The clock cuts the last execution short.
            let is_run = |schedule: &Vec<u8>| {
                longest.range(schedule.clone()..).next().is_some_and(|it| it.starts_with(schedule))
            };
            assert_eq!(shorter.iter().find(|schedule| !is_run(schedule)), None, "{messages} messages in {budget:?}");
        }
    }
}

#[test]
fn a_search_that_pauses_visits_what_one_that_does_not_visits() {
    let checker = Checker::new().budget(Duration::from_hours(1)).reduction(delay::Reduction::None);
    let counts = |checker: Checker| {
        let report = checker.check(|| fan_in(3, 3, |_| ()));
        assert!(report.is_complete(), "{}", report.sentences());
        (report.coverage.states, report.coverage.transitions, report.coverage.probed)
    };
    // `ses+ss` runs SES in one go.
    let (states, transitions, _) = counts(checker.mode(Mode::SesSs));
    for jobs in [1, 2] {
        let (paused_states, paused_transitions, samples) = counts(checker.jobs(jobs));
        assert_eq!((paused_states, paused_transitions), (states, transitions), "{jobs} threads");
        assert!(samples > 0, "other strategies have had turns");
    }
}
