//! Arithmetic as gates, and gates as clauses (Tseitin). A number is its wires, lowest bit first.

use crate::Op;
use batsat::{Callbacks, ClauseKind, Lit, SolverInterface as _, SolverOpts, lbool};
use std::iter::{repeat, repeat_n};

/// The solver gives up after so many conflicts in one question: a few seconds.
const CONFLICTS_MAX: u32 = 50_000;

struct Conflicts(u32);

impl Callbacks for Conflicts {
    fn on_new_clause(&mut self, _: &[Lit], kind: ClauseKind) {
        self.0 += u32::from(matches!(kind, ClauseKind::Learnt));
    }

    fn stop(&self) -> bool {
        self.0 > CONFLICTS_MAX
    }
}

pub(super) struct Circuit {
    solver: batsat::Solver<Conflicts>,
    /// A wire that is always true.
    one: Lit,
}

impl Default for Circuit {
    fn default() -> Self {
        let mut solver = batsat::Solver::new(SolverOpts::default(), Conflicts(0));
        let one = Lit::new(solver.new_var_default(), true);
        solver.add_clause_reuse(&mut vec![one]);
        Self { solver, one }
    }
}

impl Circuit {
    /// Whether these wires can all be true; `None` if it gave up.
    pub(super) fn satisfy(&mut self, wires: &[Lit]) -> Option<bool> {
        self.solver.cb_mut().0 = 0;
        let answer = self.solver.solve_limited(wires);
        (answer != lbool::UNDEF).then(|| answer == lbool::TRUE)
    }

    /// In the last solution.
    pub(super) fn value(&self, wire: Lit) -> bool {
        self.solver.value_lit(wire) == lbool::TRUE
    }

    pub(super) fn gates(&self) -> u32 {
        self.solver.num_vars()
    }

    pub(super) fn wire(&mut self) -> Lit {
        Lit::new(self.solver.new_var_default(), true)
    }

    pub(super) fn constant(&self, value: bool) -> Lit {
        if value { self.one } else { !self.one }
    }

    /// The one gate: `if test { a } else { b }`.
    fn select(&mut self, test: Lit, a: Lit, b: Lit) -> Lit {
        let one = self.one;
        match () {
            () if test == one || a == b => return a,
            () if test == !one => return b,
            () if (a, b) == (one, !one) => return test,
            () if (a, b) == (!one, one) => return !test,
            () => {}
        }
        let out = self.wire();
        // The last two follow from the others, but propagate while the test is open.
        for clause in
            [[!test, !a, out], [!test, a, !out], [test, !b, out], [test, b, !out], [!a, !b, out], [a, b, !out]]
        {
            self.solver.add_clause_reuse(&mut clause.to_vec());
        }
        out
    }

    fn and(&mut self, a: Lit, b: Lit) -> Lit {
        self.select(a, b, !self.one)
    }

    fn xor(&mut self, a: Lit, b: Lit) -> Lit {
        self.select(a, !b, b)
    }

    fn any(&mut self, wires: &[Lit]) -> Lit {
        wires.iter().fold(!self.one, |any, wire| !self.and(!any, !*wire))
    }

    pub(super) fn select_all(&mut self, test: Lit, a: &[Lit], b: &[Lit]) -> Vec<Lit> {
        self.each(a, b, |circuit, a, b| circuit.select(test, a, b))
    }

    fn each(&mut self, a: &[Lit], b: &[Lit], gate: impl Fn(&mut Self, Lit, Lit) -> Lit) -> Vec<Lit> {
        a.iter().zip(b).map(|(a, b)| gate(self, *a, *b)).collect()
    }

    pub(super) fn resized(&self, a: &[Lit], bits: usize, is_signed: bool) -> Vec<Lit> {
        a.iter().copied().chain(repeat(self.sign(a, is_signed))).take(bits).collect()
    }

    fn sign(&self, a: &[Lit], is_signed: bool) -> Lit {
        if is_signed { a[a.len() - 1] } else { !self.one }
    }

    pub(super) fn binary(&mut self, op: Op, is_signed: bool, a: &[Lit], b: &[Lit]) -> Vec<Lit> {
        let bits = a.len();
        match op {
            Op::Add => self.sum(a, b, !self.one).0,
            Op::Sub => self.difference(a, b).0,
            Op::Mul => self.product(a, b),
            Op::Div | Op::Rem => {
                let (a_sign, b_sign) = (self.sign(a, is_signed), self.sign(b, is_signed));
                let (a, b) = (self.negated_if(a_sign, a), self.negated_if(b_sign, b));
                let (quotient, rest) = self.division(&a, &b);
                let signs_differ = self.xor(a_sign, b_sign);
                if op == Op::Div { self.negated_if(signs_differ, &quotient) } else { self.negated_if(a_sign, &rest) }
            }
            Op::And => self.each(a, b, Self::and),
            Op::Or => self.each(a, b, |circuit, a, b| !circuit.and(!a, !b)),
            Op::Xor => self.each(a, b, Self::xor),
            Op::Shl | Op::Shr => (0..bits.ilog2() as usize).fold(a.to_vec(), |a, bit| {
                let shifted = if op == Op::Shl {
                    self.shifted_left(&a, 1 << bit)
                } else {
                    self.resized(&a[1 << bit..], bits, is_signed)
                };
                self.select_all(b[bit], &shifted, &a)
            }),
            Op::Eq => vec![!self.differ(a, b)],
            Op::Lt => {
                let none = !self.one;
                let less = |less, (bit, (a, b)): (usize, (&Lit, &Lit))| {
                    let differ = self.xor(*a, *b);
                    self.select(differ, if is_signed && bit == bits - 1 { *a } else { *b }, less)
                };
                vec![a.iter().zip(b).enumerate().fold(none, less)]
            }
            Op::AddOverflows => self.overflows(Op::Add, bits + 1, is_signed, a, b),
            Op::SubOverflows => self.overflows(Op::Sub, bits + 1, is_signed, a, b),
            Op::MulOverflows => self.overflows(Op::Mul, 2 * bits, is_signed, a, b),
            Op::DivOverflows => {
                let zeros = b.iter().map(|wire| !*wire).chain([!self.sign(a, is_signed)]);
                let objections: Vec<Lit> = zeros.chain(a[..bits - 1].iter().copied()).collect();
                vec![!self.any(&objections)]
            }
        }
    }

    fn differ(&mut self, a: &[Lit], b: &[Lit]) -> Lit {
        let differences = self.each(a, b, Self::xor);
        self.any(&differences)
    }

    /// Whether the exact result, which has room in `wide` bits, is another than the wrapped one.
    fn overflows(&mut self, op: Op, wide: usize, is_signed: bool, a: &[Lit], b: &[Lit]) -> Vec<Lit> {
        let exact = self.binary(op, is_signed, &self.resized(a, wide, is_signed), &self.resized(b, wide, is_signed));
        vec![self.differ(&exact, &self.resized(&exact[..a.len()], wide, is_signed))]
    }

    /// With the carry out.
    fn sum(&mut self, a: &[Lit], b: &[Lit], mut carry: Lit) -> (Vec<Lit>, Lit) {
        let mut sum = Vec::with_capacity(a.len());
        for (a, b) in a.iter().zip(b) {
            let differ = self.xor(*a, *b);
            sum.push(self.xor(differ, carry));
            carry = self.select(differ, carry, *b);
        }
        (sum, carry)
    }

    /// With whether `a >= b`, unsigned.
    fn difference(&mut self, a: &[Lit], b: &[Lit]) -> (Vec<Lit>, Lit) {
        self.sum(a, &b.iter().map(|wire| !*wire).collect::<Vec<_>>(), self.one)
    }

    fn negated_if(&mut self, test: Lit, a: &[Lit]) -> Vec<Lit> {
        let flipped = self.each(a, &vec![test; a.len()], Self::xor);
        self.sum(&flipped, &vec![!self.one; a.len()], test).0
    }

    fn shifted_left(&self, a: &[Lit], distance: usize) -> Vec<Lit> {
        repeat_n(!self.one, distance).chain(a.iter().copied()).take(a.len()).collect()
    }

    fn product(&mut self, a: &[Lit], b: &[Lit]) -> Vec<Lit> {
        b.iter().enumerate().fold(vec![!self.one; a.len()], |product, (bit, wire)| {
            let row = self.each(&vec![*wire; a.len()], &self.shifted_left(a, bit), Self::and);
            self.sum(&product, &row, !self.one).0
        })
    }

    /// Long division, unsigned: the quotient and the rest.
    fn division(&mut self, a: &[Lit], b: &[Lit]) -> (Vec<Lit>, Vec<Lit>) {
        let (mut quotient, mut rest) = (a.to_vec(), vec![!self.one; a.len()]);
        for bit in (0..a.len()).rev() {
            // The rest is made of the bits above this one only, so its own top bit is clear.
            rest.pop();
            rest.insert(0, a[bit]);
            let (less, fits) = self.difference(&rest, b);
            (quotient[bit], rest) = (fits, self.select_all(fits, &less, &rest));
        }
        (quotient, rest)
    }
}
