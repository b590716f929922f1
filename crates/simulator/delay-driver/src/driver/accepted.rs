//! Holds the findings that the user has accepted. All searches ignore those findings.
//!
//! The name of a finding is `KIND: SYMPTOM`, or for a generated race `KIND: CALL & CALL: EFFECT; EFFECT`.

use crate::{execution::Execution, risk::Risk};
use delay_formats::symptom::{KIND_SEPARATOR, kind_of};
use delay_sim::wire::{Fact, Settings, Switch};
use std::collections::{BTreeMap, BTreeSet};

/// The kind of a finding in a list of operations. Such a finding is a `FAIL`, and needs no risk.
pub const OPERATIONS: &str = "operations";

/// Stands between two racing calls in a name.
pub const PAIR_SEPARATOR: &str = " & ";
pub(crate) const EFFECT_SEPARATOR: &str = "; ";

/// One run accepts at most this many new risks in a test. A further one ends the search for its kind.
const NEW_RISKS_MAX: usize = 20;

/// The accepted findings of one test.
#[derive(Default, Debug)]
pub struct Accepted {
    /// Each name, and whether an execution has had that finding.
    names: BTreeMap<String, bool>,
    /// How many more risks are accepted as soon as they are found.
    room: usize,
    /// The code addresses of the accepted panics of tasks.
    pub(crate) panics: BTreeSet<u32>,
}

impl Accepted {
    pub fn new(names: &[String]) -> Self {
        Self { names: names.iter().map(|name| (name.clone(), false)).collect(), ..Self::default() }
    }

    /// Also accepts each risk once it is found, as `--accept-risks` does.
    pub fn include_new_risks(&mut self) {
        self.room = NEW_RISKS_MAX;
    }

    /// The names that a search with these `settings` has looked for, and whether it has found them.
    pub fn results(&self, settings: &Settings) -> Vec<(String, bool)> {
        // A run may leave out the test that a finding of `other-tests` needs.
        let may_be_missed = |risk: &Risk| *risk == Risk::OtherTests || !risk.is_allowed_by(settings);
        let is_off = |name| Risk::ALL.iter().any(|risk| risk.name() == kind_of(name) && may_be_missed(risk));
        let searched = self.names.iter().filter(|(name, is_found)| **is_found || !is_off(name));
        searched.map(|(name, is_found)| (name.clone(), *is_found)).collect()
    }

    /// Returns whether the searches now pass over the new risk with this `name`.
    pub(crate) fn add(&mut self, name: &str) -> bool {
        let is_added = self.room > 0 && self.names.insert(name.to_owned(), true).is_none();
        self.room -= usize::from(is_added);
        is_added
    }

    /// `settings`, changed so that an accepted panic of a task hides nothing that comes after it.
    pub(crate) fn adapt(&self, settings: Settings) -> Settings {
        let may_have_panics = self.room > 0 || self.has_kind(Risk::TaskPanics.name());
        if may_have_panics { settings.with(Switch::AllTaskPanics) } else { settings }
    }

    /// Takes the accepted panics out of an `execution` that is not judged yet.
    pub(crate) fn remove_panics(&self, execution: &mut Execution) {
        let others: Vec<_> = execution.unjoined_panics().filter(|it| !self.panics.contains(it)).collect();
        execution.facts.replace(Fact::UnjoinedPanic, (!others.is_empty()).then_some(others));
    }

    pub(crate) fn has_kind(&self, kind: &str) -> bool {
        self.names.keys().any(|name| kind_of(name) == kind)
    }

    /// Whether a finding is accepted. A race is if each of its effects is accepted for some of its calls.
    pub(crate) fn recognises(&mut self, kind: &str, symptom: &str) -> bool {
        let name = [kind, symptom].join(KIND_SEPARATOR);
        let (calls, effects) = parts(&name);
        let covers = |entry: &str, effect: &&str| {
            let (its_calls, its_effects) = parts(entry);
            let times = |calls: &[&str], call: &str| calls.iter().filter(|it| **it == call).count();
            kind_of(entry) == kind
                && its_effects.contains(effect)
                && its_calls.iter().all(|call| times(&its_calls, call) <= times(&calls, call))
        };
        let is_accepted = effects.iter().all(|effect| self.names.keys().any(|entry| covers(entry, effect)));
        for (entry, is_found) in &mut self.names {
            *is_found |= is_accepted && effects.iter().any(|effect| covers(entry, effect));
        }
        is_accepted
    }
}

/// The racing calls and the effects in a `name`. Outside a race, the whole name is the one effect.
fn parts(name: &str) -> (Vec<&str>, Vec<&str>) {
    match name.splitn(3, KIND_SEPARATOR).collect::<Vec<_>>()[..] {
        [kind, calls, effects] if kind == OPERATIONS || kind == Risk::Requests.name() => {
            (calls.split(PAIR_SEPARATOR).collect(), effects.split(EFFECT_SEPARATOR).collect())
        }
        _ => (Vec::new(), vec![name]),
    }
}
