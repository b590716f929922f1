//! A path condition: what an execution has decided about its inputs.
//!
//! Invariant: the inputs have values that satisfy it, the nearest to zero in the order of their names. These depend on the conditions
//! only, not on their order or on the solver, unless that gives up.

use crate::{Term, query, values::Values};

/// Whether a condition can hold.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Feasible {
    Yes,
    No,
    /// The solver gave up.
    Unknown,
}

/// See the module.
#[derive(Clone, Debug, Default)]
pub struct Path {
    /// No two share an input, so a query needs only those with its own.
    parts: Vec<Part>,
    values: Values,
}

#[derive(Clone, Debug, Default)]
struct Part {
    inputs: Vec<Term>,
    conditions: Vec<Term>,
    /// The sum of the conditions' prints.
    print: u128,
}

impl Part {
    fn bears_on(&self, condition: Term) -> bool {
        condition.inputs().iter().any(|input| self.inputs.contains(input))
    }
}

impl Path {
    /// Forgets all conditions.
    pub fn clear(&mut self) {
        self.parts.clear();
        self.values.clear();
    }

    /// Stands for the set of conditions.
    pub fn print(&self) -> u128 {
        self.parts.iter().fold(0, |sum, part| sum.wrapping_add(part.print))
    }

    /// What a term comes to for the present values.
    pub fn value(&mut self, term: Term) -> u128 {
        self.values.of(term)
    }

    /// What it comes to for other values, if these satisfy the conditions.
    pub fn value_for(&self, inputs: impl IntoIterator<Item = (Term, u128)>, term: Term) -> Option<u128> {
        let mut values = Values::default();
        values.set(inputs);
        let mut conditions = self.parts.iter().flat_map(|part| &part.conditions);
        conditions.all(|condition| values.of(*condition) == 1).then(|| values.of(term))
    }

    /// Whether some inputs satisfy both the path and this condition.
    pub fn allows(&mut self, condition: Term) -> Feasible {
        match self.value(condition) {
            1 => Feasible::Yes,
            _ if condition.as_constant().is_some() => Feasible::No,
            _ => query::feasible(self.key(condition), || self.slice(condition)),
        }
    }

    /// Adds a condition that it [allows](Self::allows).
    pub fn add(&mut self, condition: Term) {
        // The nearest values stay the nearest of a smaller set that has them.
        if self.value(condition) == 0 {
            self.values.set(query::nearest(self.key(condition), || self.slice(condition)));
        }
        let mut joined = Part { inputs: condition.inputs().to_vec(), conditions: Vec::new(), print: condition.print() };
        for mut part in self.parts.extract_if(.., |part| part.bears_on(condition)) {
            joined.inputs.retain(|input| !part.inputs.contains(input));
            part.inputs.append(&mut joined.inputs);
            part.conditions.append(&mut joined.conditions);
            joined = Part { print: part.print.wrapping_add(joined.print), ..part };
        }
        joined.conditions.push(condition);
        self.parts.push(joined);
    }

    /// Stands for [`Self::slice`].
    fn key(&self, condition: Term) -> u128 {
        let parts = self.parts.iter().filter(|part| part.bears_on(condition));
        parts.fold(condition.print(), |sum, part| sum.wrapping_add(part.print))
    }

    /// The condition, and those that it depends on.
    fn slice(&self, condition: Term) -> Vec<Term> {
        let parts = self.parts.iter().filter(|part| part.bears_on(condition));
        parts.flat_map(|part| part.conditions.iter().copied()).chain([condition]).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Op, Sort};

    fn input(name: &str, bits: u32, is_signed: bool) -> Term {
        Term::input(name.to_owned(), Sort { bits, is_signed }, &[])
    }

    /// Against all 256 pairs of values.
    #[test]
    fn feasibility_and_nearest_values_are_those_of_brute_force() {
        let mut random = fastrand::Rng::with_seed(1);
        for round in 0..300 {
            let [a, b] = ["a", "b"].map(|name| input(name, 4, round % 2 == 0));
            let by_distance: Vec<u128> = if a.sort().is_signed {
                (0..16).map(|n| if n % 2 == 1 { n / 2 + 1 } else { (16 - n / 2) % 16 }).collect()
            } else {
                (0..16).collect()
            };
            let mut left: Vec<[u128; 2]> =
                by_distance.iter().flat_map(|x| by_distance.iter().map(|y| [*x, *y])).collect();
            let mut path = Path::default();
            for _ in 0..5 {
                let mut operand = || [a, b, Term::constant(a.sort(), random.u128(..))][random.usize(..3)];
                let (first, second, third) = (operand(), operand(), operand());
                let test = first
                    .binary([Op::Add, Op::Mul, Op::Xor, Op::Rem][random.usize(..4)], second)
                    .binary([Op::Eq, Op::Lt][random.usize(..2)], third);
                let condition = if random.bool() { test } else { !test };
                let holds = |[x, y]: &[u128; 2]| Path::default().value_for([(a, *x), (b, *y)], condition) == Some(1);
                assert_eq!(path.allows(condition) == Feasible::Yes, left.iter().any(holds), "{condition}");
                if path.allows(condition) == Feasible::Yes {
                    left.retain(holds);
                    path.add(condition);
                    assert_eq!([path.value(a), path.value(b)], left[0], "{condition}");
                }
            }
        }
    }

    #[test]
    fn a_query_leaves_out_what_is_independent() {
        let [a, b, c] = ["a", "b", "c"].map(|name| input(name, 64, false));
        let mut path = Path::default();
        for condition in [a.binary(Op::Lt, b), c.is(7)] {
            path.add(condition);
        }
        assert_eq!(path.slice(b.is(3)), [a.binary(Op::Lt, b), b.is(3)]);
        assert_eq!([a, b, c].map(|input| path.value(input)), [0, 1, 7]);
    }

    #[test]
    fn a_term_may_be_very_deep() {
        let x = input("x", 8, false);
        let deep = (0..100_000).fold(x, |sum, _| sum.binary(Op::Add, x));
        assert_eq!(Path::default().value_for([(x, 1)], deep), Some(100_001 % 256));
        assert_eq!(deep.to_string(), "((((.. + x) + x) + x) + x) + x");
    }
}
