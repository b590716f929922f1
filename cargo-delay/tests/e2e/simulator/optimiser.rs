//! Optimising a dependency changes neither the steps nor the findings of a test.

use crate::support::project::Project;
use std::fs;

const LEDGER: &str = "
use std::sync::{Arc, Mutex};

#[derive(Clone, Default)]
pub struct Ledger(Arc<Mutex<u64>>);

impl Ledger {
    pub fn balance(&self) -> u64 {
        *self.0.lock().unwrap()
    }

    pub fn deposit(&self, amounts: &[u64]) {
        amounts.iter().for_each(|amount| self.clone().set(self.balance() + amount));
    }

    fn set(&self, balance: u64) {
        *self.0.lock().unwrap() = balance;
    }
}

pub fn checksum(rounds: u64) -> u64 {
    debug_assert!(rounds > 0, \"assertions are on\");
    (0..rounds).fold(1, |sum, round| sum.rotate_left(5) ^ round)
}";

const DEPOSITS: &str = "
#[test]
fn deposits_add_up() {
    assert!(std::panic::catch_unwind(|| ledger::checksum(0)).is_err());
    std::hint::black_box(ledger::checksum(20_000_000));
    let ledger = ledger::Ledger::default();
    std::thread::scope(|scope| {
        scope.spawn(|| ledger.deposit(&[1, 2]));
        scope.spawn(|| ledger.deposit(&[4]));
    });
    assert_eq!(ledger.balance(), 7);
}";

#[test]
fn a_hot_dependency_is_optimised_and_keeps_its_steps() {
    let ledger = Project::without_delay("ledger", LEDGER, "");
    let dependency = format!("ledger = {{ path = '{}' }}", ledger.path("").display());
    let project = Project::without_delay("deposits", DEPOSITS, &dependency);
    let _ = fs::remove_file(Project::target().join("delay/.tokio/build/hot-crates/ledger"));
    let trace = Project::trace("deposits", "deposits__deposits_add_up");
    let without_date = || {
        let text = fs::read_to_string(&trace).unwrap();
        text.lines().filter(|line| !line.contains(" date=")).collect::<Vec<_>>().join("\n")
    };
    project.delay(&["test", "--samples", "100"]).ends_with(100).does_not_say("Optimising");
    let unoptimised = without_date();
    assert!(unoptimised.contains("Ledger::"), "{unoptimised}");
    project.delay(&["test", "--budget", "10m"]).ends_with(100).says(&["Optimising ledger", "FAIL"]);
    assert_eq!(without_date(), unoptimised);
    // Only an optimised build inlines the closure.
    let bytes = fs::read(project.binary()).unwrap();
    let has_symbol = |part: &str| bytes.windows(part.len()).any(|window| window == part.as_bytes());
    assert!(has_symbol("6Ledger7deposit0") && !has_symbol("8checksum0"));
}
