//! The built-in solver: each term becomes a circuit, and a SAT solver looks for its inputs.
//!
//! The solver keeps gates, learned clauses and answers between queries, and a query gets only the conditions that share
//! inputs with it. Its limit counts conflicts instead of time, so a verdict does not depend on the machine's speed.

use super::{Answer, Solver, circuit::Circuit};
use crate::{Op, Sort, Term, term::Kind};
use batsat::Lit;
use fxhash::FxHashMap;

/// Every solution gives all gates a value, also those of earlier questions. Past this many, it is quicker to start again.
const GATES_MAX: u32 = 8_000;

#[derive(Default)]
pub(crate) struct Sat {
    circuit: Circuit,
    /// The wires of each term, lowest bit first.
    wires: FxHashMap<Term, Vec<Lit>>,
    sums: Sums,
}

/// Sums of the same terms in another order share their wires. Schedules add in every order, and that two chains of adders agree is very
/// hard for a SAT solver.
#[derive(Default)]
struct Sums {
    /// The same sum of its terms' prints.
    prints: FxHashMap<Term, u128>,
    first: FxHashMap<(u128, Sort), Term>,
}

impl Sums {
    /// An earlier sum that is equal to this term. Its operands were asked before.
    fn earlier(&mut self, term: Term) -> Option<Term> {
        // Doubling loses a bit of the print each time, so wider numbers could collide.
        let Kind::Binary(op @ (Op::Add | Op::Sub), a, b) = *Some(term).filter(|term| term.sort().bits <= 64)?.kind()
        else {
            return None;
        };
        let [a, b] = [a, b].map(|operand| self.prints.get(&operand).copied().unwrap_or(operand.print()));
        let print = if op == Op::Add { a.wrapping_add(b) } else { a.wrapping_sub(b) };
        self.prints.insert(term, print);
        Some(*self.first.entry((print, term.sort())).or_insert(term)).filter(|first| *first != term)
    }
}

impl Sat {
    fn wires(&mut self, term: Term) -> &[Lit] {
        let Self { circuit, wires, sums } = self;
        term.fold(wires, |term, wires| {
            if let Some(earlier) = sums.earlier(term) {
                return wires[&earlier].clone();
            }
            let bits = term.sort().bits as usize;
            match *term.kind() {
                Kind::Constant(value) => (0..bits).map(|bit| circuit.constant(value >> bit & 1 == 1)).collect(),
                Kind::Input(..) => (0..bits).map(|_| circuit.wire()).collect(),
                Kind::Not(a) => wires[&a].iter().map(|wire| !*wire).collect(),
                Kind::Cast(a) => circuit.resized(&wires[&a], bits, a.sort().is_signed),
                Kind::Binary(op, a, b) => circuit.binary(op, a.sort().is_signed, &wires[&a], &wires[&b]),
                Kind::Select(test, a, b) => circuit.select_all(wires[&test][0], &wires[&a], &wires[&b]),
            }
        });
        &self.wires[&term]
    }
}

impl Solver for Sat {
    fn solve(&mut self, conditions: &[Term], inputs: &[Term]) -> Answer {
        let assumed: Vec<Lit> = conditions.iter().map(|condition| self.wires(*condition)[0]).collect();
        let value = |sat: &Self, input| {
            sat.wires[input].iter().rev().fold(0, |value, wire| value << 1 | u128::from(sat.circuit.value(*wire)))
        };
        match self.circuit.satisfy(&assumed) {
            Some(true) => Answer::Values(inputs.iter().map(|input| value(self, input)).collect()),
            Some(false) => Answer::Never,
            None => Answer::Unknown,
        }
    }

    fn tidy(&mut self) {
        if self.circuit.gates() > GATES_MAX {
            *self = Self::default();
        }
    }
}
