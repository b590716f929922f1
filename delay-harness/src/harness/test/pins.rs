//! The pins of a test, which are replayed before it explores.
//!
//! Invariants: a pin that fails fails the test, unless the test expects a failure; one that cannot be followed is never passed
//! over silently; a test writes pins only through insta, and only if the environment asks for that.

use super::{Ended, Pin, Run, finished, replaying::divergence};
use crate::{
    harness::{
        config::{Expect, Resolved},
        quiet,
        session::{Failure, Shown},
    },
    replay::Replayed,
};
use delay_core::live::panics;
use delay_formats::{
    panics::text_of,
    protocol::{ErrorKind, Event, Pin as PinEvent, PinVerdict, Verdict as VerdictEvent, stale_pin},
    trace::{Trace, Verdict, action::Action, pin, text},
    verdict::Violation,
};
use std::{env, path::Path};

/// What became of the pins.
pub(super) struct Pins {
    pub(super) accepted: usize,
    /// The failures that they lead to.
    violations: Vec<Violation>,
    /// The first thing that is wrong with them.
    pub(super) problem: Option<(VerdictEvent, String)>,
}

impl Pins {
    /// The error that it is if the test is ended from outside before it has a finding.
    pub(super) fn error_if_open(&self, resolved: &Resolved) -> Option<ErrorKind> {
        self.problem.as_ref().map(|_| ErrorKind::Invalid).or(resolved.config.error_if_open())
    }

    /// Whether a failure is worth a pin and has none.
    pub(super) fn lack(&self, violation: &Violation) -> bool {
        !is_setup_mistake(violation) && !self.lead_to(violation)
    }

    pub(super) fn lead_to(&self, violation: &Violation) -> bool {
        self.violations.iter().any(|pinned| pinned.is_like(violation))
    }
}

/// Whether the test uses something that cannot be explored, as opposed to having found a bug.
pub(super) fn is_setup_mistake(violation: &Violation) -> bool {
    matches!(violation, Violation::Uncontrolled { .. } | Violation::Spinning { .. } | Violation::Refused { .. })
        || matches!(violation, Violation::Panic { message, .. } if panics::hint_for(message).is_some())
}

/// Whether this run is part of one of insta's workflows.
fn insta_is_asked() -> bool {
    let names = ["INSTA_UPDATE", "INSTA_FORCE_PASS", "INSTA_CARGO_INSTA", "INSTA_SNAPSHOT_REFERENCES_FILE"];
    names.iter().any(|name| env::var(name).is_ok_and(|value| !["", "0", "no"].contains(&value.as_str())))
}

impl Run<'_, '_> {
    /// Replays the accepted pins, newest first.
    pub(super) fn replay_pins(&self, resolved: &Resolved) -> Pins {
        let found = pin::pins(&self.manifest_dir, &self.name);
        let mut pins = Pins { accepted: found.pins.len(), violations: Vec::new(), problem: None };
        for error in found.errors {
            self.complain(&mut pins, error.to_string());
        }
        for pinned in found.pins {
            self.tell_terms(resolved, pins.error_if_open(resolved));
            let path = self.shown(&pinned.path);
            if !delay_core::live::is_watched() && pinned.trace.splits.iter().any(|(class, _)| class.watches_memory()) {
                self.warn(format!(
                    "the pin {path} is not replayed: it watches memory in `std::sync`, which needs `cargo delay test`"
                ));
                self.hand_to_insta(&pinned.name, &pinned.trace);
                continue;
            }
            match self.follow(resolved, &pinned.trace) {
                Ok(now) => self.judge(resolved, &mut pins, &pinned, &now),
                Err((ErrorKind::Diverged, why)) => {
                    self.warn(stale_pin(&path, &why));
                    self.tell_pin(&pinned.name, PinVerdict::Diverged, &pinned.path);
                    self.hand_to_insta(&pinned.name, &pinned.trace);
                }
                Err((_, why)) => self.complain(&mut pins, format!("{path}: {why}")),
            }
        }
        pins
    }

    /// Finds the execution that a trace stands for in the current program.
    fn follow(&self, resolved: &Resolved, trace: &Trace) -> Result<Replayed, (ErrorKind, String)> {
        let replay = |trace: &Trace| self.replay(resolved, trace, &Shown::No).map_err(|why| (ErrorKind::Invalid, why));
        let mut now = replay(trace)?;
        if let Some(mistake) = now.violation.as_ref().and_then(Violation::own_mistake) {
            return Err((ErrorKind::Invalid, mistake));
        }
        // Such an execution has neither failed nor passed.
        if let Some(undecided @ Violation::Undecided { .. }) = &now.closest().violation {
            return Err((ErrorKind::Diverged, undecided.to_string()));
        }
        if trace.verdict == Verdict::Pass && now.repaired.as_ref().is_some_and(|it| it.replayed.violation.is_none()) {
            // A task that panics does not end, so a repair that aims for these events avoids the bug.
            let events = trace.events.iter().filter(|line| Action::of(&line.text) != Action::Ends).cloned().collect();
            let failing =
                replay(&Trace { events, ..trace.clone() })?.repaired.filter(|it| it.replayed.violation.is_some());
            now.repaired = failing.or(now.repaired);
        }
        // A fix changes some events. If half of them are gone, this is another program.
        let repaired = now.repaired.take();
        let repaired =
            repaired.filter(|it| it.replayed.violation.is_some() || 2 * it.unfollowed.len() < trace.events.len());
        match (repaired, &now.trace.verdict) {
            (Some(repaired), _) => Ok(repaired.replayed),
            (None, Verdict::Diverged { step, expected, saw }) => {
                Err((ErrorKind::Diverged, divergence(*step, expected, saw)))
            }
            (None, Verdict::Fail | Verdict::Pass) => Ok(now),
        }
    }

    /// Answers a request of `cargo delay pin`.
    pub(super) fn follow_file(&self, resolved: &Resolved, trace: &Path, to: &Path) -> Ended {
        let invalid = |error: pin::PinError| (ErrorKind::Invalid, error.to_string());
        let now = pin::load(trace).map_err(invalid).and_then(|trace| self.follow(resolved, &trace));
        let saved = now.and_then(|now| match now.violation.filter(is_setup_mistake) {
            Some(mistake) => Err((ErrorKind::Invalid, format!("this is a mistake in the test's set-up: {mistake}"))),
            None => pin::save(to, &text::print(&now.trace)).map_err(invalid),
        });
        match saved {
            Ok(()) => Ended { finished: finished(VerdictEvent::Passed, None), panics_with: None },
            Err((kind, message)) => self.error(kind, message, None),
        }
    }

    fn judge(&self, resolved: &Resolved, pins: &mut Pins, pinned: &pin::Pin, now: &Replayed) {
        let name = &pinned.name;
        let is_mistake = now.violation.as_ref().is_some_and(is_setup_mistake);
        self.hand_to_insta(name, if is_mistake { &pinned.trace } else { &now.trace });
        let verdict = match Failure::of(now) {
            Some(failure) => {
                let violation = &failure.violation;
                pins.violations.push(violation.clone());
                if resolved.config.expect == Expect::Pass {
                    let message = format!("{}: the pinned trace {name} fails: {violation}", self.name.path);
                    self.save_notes(&failure.trace, &failure.story);
                    let report = self.tell(&failure, "pinned", Some(&pinned.path), pins);
                    pins.problem.get_or_insert((VerdictEvent::Failed, message));
                    self.say(&format!("the pinned trace {name} fails: {report}"));
                }
                PinVerdict::Fails
            }
            None if pinned.trace.verdict == Verdict::Fail => {
                self.say(&format!("the pinned trace {name} no longer fails"));
                PinVerdict::Fixed
            }
            None => PinVerdict::Passes,
        };
        self.tell_pin(name, verdict, &pinned.path);
    }

    fn tell_pin(&self, name: &str, verdict: PinVerdict, path: &Path) {
        self.emitter.send(Event::Pin(PinEvent { name: name.to_owned(), verdict, path: path.display().to_string() }));
    }

    fn complain(&self, pins: &mut Pins, message: String) {
        self.say(&message);
        self.emitter.send(Event::Warning { text: message.clone() });
        let verdict = VerdictEvent::Error { kind: ErrorKind::Invalid, message: message.clone() };
        pins.problem.get_or_insert((verdict, message));
    }

    /// Lets insta count the pin as used and record a change. Its verdict does not affect the test.
    pub(super) fn hand_to_insta(&self, name: &str, trace: &Trace) {
        if !insta_is_asked() {
            return;
        }
        let directory = pin::directory(&self.manifest_dir);
        let pin = Pin { directory: &directory, name, description: &pin::description(trace), body: &text::print(trace) };
        // insta's own panic, and its picture of the difference, hold nothing that the report does not.
        let silence = self.prints.silence();
        let asserted = quiet::unprinted(|| (self.pin)(&pin));
        drop(silence);
        let complaint = asserted.err().map(|payload| text_of(payload.as_ref()));
        let pending = directory.join(format!("{name}.snap.new"));
        if let Some(text) = complaint.filter(|text| !text.starts_with("snapshot assertion for")) {
            let why = text.trim_start_matches("called `Result::unwrap()` on an `Err` value: ");
            self.warn(format!("insta cannot write the pin {name} in {}: {why}", directory.display()));
        } else if pending.exists() {
            self.say(&format!("a pinned trace waits for `cargo insta review`: {}", pending.display()));
            self.tell_pin(name, PinVerdict::Pending, &pending);
        }
    }
}
