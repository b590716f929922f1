//! Evaluates terms for given values of the inputs.

use crate::{Term, term::Kind};
use fxhash::FxHashMap;

/// Values of inputs. Those that are not set are 0.
#[derive(Clone, Debug, Default)]
pub(crate) struct Values {
    inputs: FxHashMap<Term, u128>,
    computed: FxHashMap<Term, u128>,
}

impl Values {
    pub(crate) fn set(&mut self, values: impl IntoIterator<Item = (Term, u128)>) {
        self.inputs.extend(values);
        self.computed.clear();
    }

    pub(crate) fn clear(&mut self) {
        self.inputs.clear();
        self.computed.clear();
    }

    pub(crate) fn of(&mut self, term: Term) -> u128 {
        term.fold(&mut self.computed, |term, computed| match *term.kind() {
            Kind::Constant(value) => value,
            Kind::Input(..) => self.inputs.get(&term).copied().unwrap_or(0),
            Kind::Not(a) => term.sort().wrap(!computed[&a]),
            Kind::Cast(a) => term.sort().wrap(a.sort().extend(computed[&a])),
            Kind::Binary(op, a, b) => op.apply(a.sort(), computed[&a], computed[&b]),
            Kind::Select(test, a, b) => computed[if computed[&test] == 1 { &a } else { &b }],
        });
        self.computed[&term]
    }
}
