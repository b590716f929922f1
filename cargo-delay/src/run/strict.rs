//! `--strict`: decides which results fail the run although their tests have not failed.
//!
//! Invariant: the flag reaches no test, so each search and each `PASS` is the same with and without it.

use super::outcome::{Status, TestRun};
use delay_formats::protocol::{ErrorKind, Finished, PinState, Verdict};

/// The results that a strict run lets through, because the user has asked for that.
#[derive(Debug, Clone, Copy, Default)]
pub(crate) struct Allowed {
    pub(crate) risk: bool,
    pub(crate) open: bool,
}

/// Whether the attribute of a delay test has `inconclusive = "allow"`.
pub(crate) fn allows_open(finished: &Finished) -> bool {
    finished.covered.as_ref().and_then(|covered| covered.settings.get("inconclusive")).is_some_and(|it| it == "allow")
}

/// Denies a `RISK` or an `OPEN`, which keeps its word. A `PASS` or an `XFAIL` with a stale pin becomes an `ERROR`.
pub(crate) fn judge(run: &mut TestRun, allowed: Allowed) {
    let (status, story) = (run.status(), &mut run.story);
    let stale_pin = story.pins.iter().find(|pin| matches!(pin.state, PinState::Stale { .. }));
    story.denies_open = !allowed.open;
    match status {
        Status::Risk(_) => story.is_denied = !allowed.risk || stale_pin.is_some(),
        Status::Unfinished => story.is_denied = !allowed.open || stale_pin.is_some(),
        Status::Passed | Status::ExpectedFailure => {
            if let Some((finished, pin)) = story.finished.as_mut().zip(stale_pin) {
                let message = format!("the pin {} is stale, which is an error because of --strict", pin.name);
                finished.verdict = Verdict::Error { kind: ErrorKind::Diverged, message };
            }
        }
        Status::Failed | Status::Error(_) | Status::Stopped => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::run::outcome::{
        End,
        tests::{finished, run},
    };
    use delay_formats::protocol::{Event, Pin};

    /// Whether a `PASS`, an `XFAIL`, a `RISK` and an `OPEN` with a pin in this `state` fail the run.
    fn failures(state: &PinState, allowed: Allowed) -> [bool; 4] {
        [Verdict::Passed, Verdict::ExpectedFailure, Verdict::Risk("flavor".into()), Verdict::Unfinished].map(
            |verdict| {
                let pin = Pin { name: "a".to_owned(), state: state.clone(), path: "a.snap".to_owned() };
                let mut run = run(vec![Event::Pin(pin), finished(verdict)], End::Success);
                judge(&mut run, allowed);
                assert!(run.status() != Status::Passed || !run.story.is_denied);
                run.story.is_denied || !run.status().is_success()
            },
        )
    }

    #[test]
    fn risks_open_tests_and_stale_pins_fail_the_run() {
        let harmless = &PinState::Dormant { missing: String::new() };
        assert_eq!(failures(harmless, Allowed::default()), [false, false, true, true]);
        assert_eq!(failures(harmless, Allowed { risk: true, open: false }), [false, false, false, true]);
        assert_eq!(failures(harmless, Allowed { risk: false, open: true }), [false, false, true, false]);
        assert_eq!(
            failures(&PinState::Stale { missing: String::new() }, Allowed { risk: true, open: true }),
            [true; 4]
        );
    }
}
