//! Whether a failure counts as the expiry of a timeout that only guards against a hang.

use super::fake::{FAILED, deviation, settings};
use crate::{
    driver::{Driver, Runner, budget::Budget},
    execution::Execution,
    need::Halt,
};
use delay_sim::wire::{End, Fact, Limits, Schedule, Suspect, delay};
use std::time::Duration;

/// A test that takes five seconds, and fails whenever its guard expires: in a probe, or because a task is late.
struct SlowGuardedTest;

impl Runner for SlowGuardedTest {
    fn run(&mut self, schedule: &Schedule, limits: Limits) -> Result<Execution, Halt> {
        let mut execution = Execution { facts: [Fact::HasBody].into_iter().collect(), ..Execution::default() };
        if !schedule.deviations.is_empty() {
            execution.facts.set(Fact::Suspects, &vec![Suspect { scope: 7, nanoseconds: 0 }]);
            execution.status = FAILED;
        } else if limits.milliseconds < 5_000 {
            execution.end = End::TimedOut;
        } else if limits.probe == 7 {
            execution.status = FAILED;
        }
        Ok(execution)
    }

    fn elapsed(&self) -> Duration {
        Duration::ZERO
    }

    fn is_interrupted(&self) -> bool {
        false
    }
}

#[test]
fn a_probe_that_ran_out_of_time_is_repeated_with_more() {
    let mut driver = Driver::new(SlowGuardedTest, Budget::default());
    let late = Schedule::new(settings(), 0, vec![deviation(0, delay::LATE + 1)]);
    let limits = driver.budget.limits(Duration::ZERO);
    assert!(driver.run(&late, limits).unwrap().failure().is_some());
    assert!(driver.run_to_end(&late).unwrap().passes());
}
