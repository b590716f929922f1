//! Each strategy has its own random numbers: it takes the same samples whichever others run beside it.

use delay::{Checker, choose, time::Duration};
use delay_explorers::search::strategies::{Part, Parts};
use std::sync::{Mutex, MutexGuard};

/// The choices of each execution so far.
fn executions() -> MutexGuard<'static, Vec<Vec<usize>>> {
    static EXECUTIONS: Mutex<Vec<Vec<usize>>> = Mutex::new(Vec::new());
    EXECUTIONS.lock().expect("nobody panics")
}

/// The choices of a search that ends after about so many executions.
fn choices(parts: Parts, executions_max: u64) -> Vec<Vec<usize>> {
    let clock = || Duration::from_secs(executions().len() as u64);
    let report = Checker::new().parts(parts).budget(Duration::from_secs(executions_max)).clock(clock).check(|| {
        executions().push(Vec::new());
        async {
            for _ in 0..20 {
                let choice = choose(16).await;
                executions().last_mut().expect("it has begun").push(choice);
            }
        }
    });
    assert!(!report.is_failure() && report.coverage.probed > 0, "{}", report.sentences());
    executions().drain(..).collect()
}

#[test]
fn a_sampler_draws_the_same_alone_and_beside_the_others() {
    let together = choices(Parts::ALL.without(Part::Exhaustive), 10_000);
    for sampler in [Part::Incidents, Part::Pctcp] {
        // The last executions are cut short, or belong to the closing checks.
        let redrawn = choices(Parts::only(sampler), 300).into_iter().take(200).find(|it| !together.contains(it));
        assert_eq!(redrawn, None, "{sampler:?}");
    }
}
