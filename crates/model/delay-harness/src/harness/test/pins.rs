//! The pins of a test, which are replayed before it explores.
//!
//! Invariants: a pin that fails fails the test, unless the test expects a failure; one that cannot be followed is never passed
//! over silently; a test writes pins only through insta, and only if the environment asks for that.

use super::{Ended, Pin, Run, finished, risk::Accepted};
use crate::{
    harness::{
        config::{Expect, Resolved},
        plan::pin::{PinStatus, Tried},
        quiet,
        session::{Failure, Work},
        setup::{Setup, with_session},
    },
    replay::has_same_events,
};
use delay_core::live::panics;
use delay_formats::{
    panics::text_of,
    protocol::{ErrorKind, Event, Finding, Pin as PinEvent, PinState, Verdict as VerdictEvent},
    trace::{Line, Trace, Verdict, incident::Symptom, pin, text},
    verdict::Violation,
};
use std::{
    env,
    path::{Path, PathBuf},
};

/// What became of the pins.
pub(super) struct Pins {
    pub(super) accepted: usize,
    /// The failures that they lead to.
    violations: Vec<Violation>,
    /// The findings that the pins have reported.
    reported: Vec<Reported>,
    /// Each pin that was tried.
    tried: Vec<TriedPin>,
    /// The first thing that is wrong with them.
    pub(super) problem: Option<(VerdictEvent, String)>,
    /// A failure near a pin that is not the pinned one, and is beyond `max_delays`.
    pub(super) risk: Option<Failure>,
}

/// A failure that a pin has reported.
pub(super) struct Reported {
    violation: Violation,
    complexity: (u64, u64),
    pub(super) finding: Finding,
}

impl Reported {
    /// Whether the pin's schedule has fewer deviations than that of `failure`, or as many and no more steps.
    pub(super) fn is_simpler_than(&self, failure: &Failure) -> bool {
        self.complexity <= complexity(failure)
    }
}

fn complexity(failure: &Failure) -> (u64, u64) {
    (failure.story.deviation_count, failure.trace.steps)
}

/// A pin, and what its own replay and search have shown.
pub(super) struct TriedPin {
    name: String,
    pub(super) path: PathBuf,
    /// The failure that the pin has recorded, unless the pin was saved as a pass.
    symptom: Option<Symptom>,
    state: PinState,
}

impl TriedPin {
    fn has_recorded(&self, violation: &Violation) -> bool {
        self.symptom.is_some() && self.symptom == violation.lines().first().map(|line| Symptom::of(line))
    }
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

    /// A pin that has recorded this failure.
    pub(super) fn that_recorded(&self, violation: &Violation) -> Option<&TriedPin> {
        self.tried.iter().find(|pin| pin.has_recorded(violation))
    }

    /// A pin that has recorded this failure, if no pin leads to the failure any more.
    pub(super) fn that_missed(&self, violation: &Violation) -> Option<&TriedPin> {
        self.that_recorded(violation).filter(|_| !self.lead_to(violation))
    }

    /// What a pin has reported of the same bug.
    pub(super) fn report_of(&self, violation: &Violation) -> Option<&Reported> {
        self.reported.iter().find(|it| it.violation.is_like(violation))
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

fn missing(Line { process, text, .. }: &Line) -> String {
    format!("{process} {text}")
}

/// Whether this run is part of one of insta's workflows.
fn insta_is_asked() -> bool {
    let names = ["INSTA_UPDATE", "INSTA_FORCE_PASS", "INSTA_CARGO_INSTA", "INSTA_SNAPSHOT_REFERENCES_FILE"];
    names.iter().any(|name| env::var(name).is_ok_and(|value| !["", "0", "no"].contains(&value.as_str())))
}

impl Run<'_, '_> {
    /// Replays the accepted pins, newest first.
    pub(super) fn replay_pins(&self, resolved: &Resolved, accepted: &Accepted<'_>) -> Pins {
        let found = pin::pins(&self.manifest_dir, &self.name);
        let mut pins = Pins {
            accepted: found.pins.len(),
            violations: Vec::new(),
            reported: Vec::new(),
            tried: Vec::new(),
            problem: None,
            risk: None,
        };
        for error in found.errors {
            self.complain(&mut pins, error.to_string());
        }
        let mut others = Vec::new();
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
            match self.try_pin(resolved, &pinned.trace) {
                Ok(tried) => {
                    self.judge(resolved, &mut pins, &pinned, &tried);
                    others.extend(tried.other.map(|other| (pinned.name, other)));
                }
                Err(why) => self.complain(&mut pins, format!("{path}: {why}")),
            }
        }
        for (name, other) in others {
            self.judge_other(resolved, accepted, &mut pins, &name, other);
        }
        pins
    }

    /// Reports the pins whose failure the test's search has found, and under plain `cargo test` also those that have passed.
    pub(super) fn conclude_pins(&self, pins: &Pins, failure: Option<&Failure>) {
        for pin @ TriedPin { name, path, state, .. } in &pins.tried {
            match state {
                PinState::Passes | PinState::Fixed | PinState::Dormant { .. }
                    if failure.is_some_and(|failure| pin.has_recorded(&failure.violation)) =>
                {
                    self.tell_pin(name, PinState::Fails, path);
                }
                PinState::Fixed => self.say(&format!("the pinned trace {name} no longer fails")),
                PinState::Passes => self.say(&format!("the pinned trace {name} passes")),
                _ => {}
            }
        }
    }

    pub(super) fn try_pin(&self, resolved: &Resolved, trace: &Trace) -> Result<Tried, String> {
        // Minimising a failure takes time of its own.
        let on_failure = &|_: &Failure| self.tell_terms(resolved, Some(ErrorKind::Invalid));
        let tried =
            with_session(&Setup { on_failure, ..self.setup(resolved) }, Work::Replay(trace), |session, explorer| {
                session.try_pin(explorer, trace, &resolved.options())
            });
        let tried = tried.map_err(|error| error.to_string())?;
        tried.exact.violation.as_ref().and_then(Violation::own_mistake).map_or(Ok(tried), Err)
    }

    /// Answers a request of `cargo delay pin`.
    pub(super) fn follow_file(&self, resolved: &Resolved, trace: &Path, to: &Path) -> Ended {
        let invalid = |error: pin::PinError| (ErrorKind::Invalid, error.to_string());
        let now = pin::load(trace).map_err(invalid).and_then(|then| self.follow(resolved, then, trace));
        match now.and_then(|now| now.map_or(Ok(()), |now| pin::save(to, &text::print(&now)).map_err(invalid))) {
            Ok(()) => Ended { finished: finished(VerdictEvent::Passed, None), panics_with: None },
            Err((kind, message)) => self.error(kind, message, None),
        }
    }

    /// The trace of the pinned failure as it happens now. Without that failure, the same incident with the verdict `pass`.
    ///
    /// If the incident cannot be staged, there is no trace, and the command is told the state of the pin in the file `path`.
    fn follow(&self, resolved: &Resolved, trace: Trace, path: &Path) -> Result<Option<Trace>, (ErrorKind, String)> {
        let Tried { status, exact, .. } = self.try_pin(resolved, &trace).map_err(|why| (ErrorKind::Invalid, why))?;
        let state = match status {
            PinStatus::Fails(failure) if is_setup_mistake(&failure.violation) => {
                return Err((
                    ErrorKind::Invalid,
                    format!("this is a mistake in the test's set-up: {}", failure.violation),
                ));
            }
            PinStatus::Fails(failure) => return Ok(Some(failure.trace)),
            PinStatus::Undecided(why) => return Err((ErrorKind::Invalid, why)),
            PinStatus::Staged if has_same_events(&trace, &exact.trace) => return Ok(Some(exact.trace)),
            PinStatus::Staged => return Ok(Some(Trace { verdict: Verdict::Pass, violation: Vec::new(), ..trace })),
            PinStatus::Stale(event) => PinState::Stale { missing: missing(&event) },
            PinStatus::Dormant(event) => PinState::Dormant { missing: missing(&event) },
        };
        self.tell_pin(&pin::name(&trace), state, path);
        Ok(None)
    }

    fn judge(&self, resolved: &Resolved, pins: &mut Pins, pinned: &pin::Pin, tried: &Tried) {
        let name = &pinned.name;
        // Without a failure, the old events are the only record of the bug.
        let mut latest = &pinned.trace;
        let state = match &tried.status {
            PinStatus::Fails(failure) => {
                pins.violations.push(failure.violation.clone());
                if !is_setup_mistake(&failure.violation) {
                    latest = &failure.trace;
                }
                if resolved.config.expect == Expect::Pass {
                    let file = if tried.tries == 0 { Some(pinned.path.clone()) } else { self.save_near(name, failure) };
                    self.fail(
                        resolved,
                        pins,
                        failure,
                        (&format!("the pinned trace {name} fails"), "pinned"),
                        file.as_deref(),
                    );
                }
                PinState::Fails
            }
            PinStatus::Staged if pinned.trace.verdict == Verdict::Fail && tried.other.is_none() => PinState::Fixed,
            PinStatus::Staged => PinState::Passes,
            PinStatus::Dormant(event) => PinState::Dormant { missing: missing(event) },
            PinStatus::Stale(event) => PinState::Stale { missing: missing(event) },
            PinStatus::Undecided(why) => PinState::Undecided { why: why.clone() },
        };
        self.hand_to_insta(name, latest);
        self.tell_pin(name, state.clone(), &pinned.path);
        let symptom = pinned.trace.violation.first().map(|line| Symptom::of(line));
        pins.tried.push(TriedPin { name: name.clone(), path: pinned.path.clone(), symptom, state });
    }

    /// Judges a failure near a pin that is not the pinned one, as if the test's search had found it.
    fn judge_other(&self, resolved: &Resolved, accepted: &Accepted<'_>, pins: &mut Pins, name: &str, failure: Failure) {
        let (bound, is_new) = (resolved.config.bound(), pins.that_recorded(&failure.violation).is_none());
        if is_new && bound.has_extra_delays(failure.distance()) && accepted.contains(&failure.violation) {
            return;
        }
        if is_new && !bound.includes(failure.distance()) {
            pins.risk = pins.risk.take().or(bound.may_be_exceeded().then_some(failure));
        } else if pins.problem.is_none() {
            let (what, file) =
                (format!("another failure is near the pinned trace {name}"), self.save_near(name, &failure));
            self.fail(resolved, pins, &failure, (&what, "found near a pin"), file.as_deref());
        }
    }

    /// Saves a failure that the pin `name` does not replay exactly, in a file that the test's search does not overwrite.
    fn save_near(&self, name: &str, failure: &Failure) -> Option<PathBuf> {
        Some(self.trace_file().with_file_name(format!("{name}.trace"))).filter(|file| self.save(&failure.trace, file))
    }

    fn fail(
        &self,
        resolved: &Resolved,
        pins: &mut Pins,
        failure: &Failure,
        (what, how): (&str, &str),
        file: Option<&Path>,
    ) {
        self.save_notes(&failure.trace, &failure.story);
        let finding = self.tell(failure, resolved, how, file, pins);
        let report = finding.report.to_string();
        pins.reported.push(Reported { violation: failure.violation.clone(), complexity: complexity(failure), finding });
        pins.problem
            .get_or_insert((VerdictEvent::Failed, format!("{}: {what}: {}", self.name.path, failure.violation)));
        self.say(&format!("{what}: {report}"));
    }

    fn tell_pin(&self, name: &str, state: PinState, path: &Path) {
        match state.remark(&self.shown(path)) {
            Some(remark) if state.is_warned_of() => self.warn(remark),
            Some(remark) => self.note(remark),
            None => {}
        }
        self.emitter.send(Event::Pin(PinEvent { name: name.to_owned(), state, path: path.display().to_string() }));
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
            self.tell_pin(name, PinState::Pending, &pending);
        }
    }
}
