//! A failure with lazy futures is reported only if eager ones show it too. However long it is, it must not get lost on the way.

use delay::{choose, sync::mpsc, task};
use delay_core::live::{BodyFuture, Options};
use delay_explorers::{
    any::AnyExplorer,
    run_to_completion::RunToCompletion,
    search::{Program, budget::Budget, saved::Keep, search, surveys::retrace::Lead},
};
use delay_formats::{
    settings::{
        Algorithm, Limits, Settings,
        splits::{Class, Splits},
    },
    verdict::{Conclusion, Stop},
};
use std::sync::atomic::AtomicBool;

/// A body that always fails, and reports what has arrived in which order. Two executions are unlikely to report the same.
fn body() -> BodyFuture<'static> {
    Box::pin(async {
        let (sender, mut receiver) = mpsc::channel(1000);
        for task in 0..3 {
            let sender = sender.clone();
            task::spawn(async move {
                for _ in 0..30 {
                    sender.send((task, choose(3).await)).await.expect("it is open");
                }
            });
        }
        drop(sender);
        let mut all = Vec::new();
        while let Some(message) = receiver.recv().await {
            all.push(message);
        }
        Err(format!("{all:?}"))
    })
}

#[test]
fn a_random_execution_is_followed_to_the_same_end() {
    let lazy = Program { body: &body, options: Options { premises_are_given: true, ..Options::default() } };
    let mut eager = lazy;
    eager.options.splits = Splits::NONE.everywhere(Class::Poll).everywhere(Class::Attempt);
    let (explorer, never) = (AnyExplorer::Rtc(RunToCompletion::default()), AtomicBool::new(false));
    let budget = Budget::start(Limits::default(), &never, &|_, _| ());
    for seed in 0..10 {
        let settings = Settings { mode: Algorithm::Random, seed, ..Settings::default() };
        let Conclusion::Finished(Stop::Found(found)) =
            search(lazy, &explorer, &settings, &budget, &Keep::nowhere()).stop
        else {
            panic!("every execution fails");
        };
        let again = Lead::of(lazy, &explorer, &found).and_then(|lead| lead.follow(eager, &explorer, &budget));
        assert!(found.steps > 200);
        assert_eq!(again.map(|again| again.violation), Some(found.violation));
    }
}
