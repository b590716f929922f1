//! Asks the solver for values that satisfy conditions. Each execution repeats the queries of its prefix, so the answers are cached.

use crate::{
    Feasible, Op, Sort, Term, concrete,
    solver::{Answer, Chosen, Solver},
    values::Values,
};
use fxhash::FxHashMap;
use std::{cell::RefCell, rc::Rc};

/// The cache is emptied when it has this many answers.
const ANSWERS_MAX: usize = 1 << 20;

type Solution = Vec<(Term, u128)>;

#[derive(Default)]
struct Queries {
    solver: Chosen,
    feasible: FxHashMap<u128, Feasible>,
    nearest: FxHashMap<u128, Solution>,
    /// A solution of each feasible query whose nearest is not known yet. The solver might not find one a second time.
    any: FxHashMap<u128, Solution>,
}

thread_local! {
    // On the heap, as the table of terms is.
    static QUERIES: Rc<RefCell<Queries>> = Rc::default();
}

/// Whether these conditions, for which `key` stands, can hold together.
pub(crate) fn feasible(key: u128, conditions: impl FnOnce() -> Vec<Term>) -> Feasible {
    QUERIES.with(|queries| {
        let queries = &mut *queries.borrow_mut();
        queries.feasible.get(&key).copied().unwrap_or_else(|| queries.ask(key, &conditions()))
    })
}

/// The solution nearest to zero of conditions that are feasible.
pub(crate) fn nearest(key: u128, conditions: impl FnOnce() -> Vec<Term>) -> Solution {
    QUERIES.with(|queries| {
        let queries = &mut *queries.borrow_mut();
        if let Some(solution) = queries.nearest.get(&key) {
            return solution.clone();
        }
        let conditions = conditions();
        if !queries.any.contains_key(&key) {
            queries.ask(key, &conditions);
        }
        let any = queries.any.remove(&key).expect("they were found feasible before");
        let solution = minimised(&mut queries.solver, conditions, any);
        queries.nearest.entry(key).or_insert(solution).clone()
    })
}

impl Queries {
    fn ask(&mut self, key: u128, conditions: &[Term]) -> Feasible {
        if self.feasible.len() == ANSWERS_MAX {
            *self = Self::default();
        }
        let mut inputs: Vec<Term> = conditions.iter().flat_map(Term::inputs).copied().collect();
        Term::sort_by_name(&mut inputs);
        self.solver.tidy();
        let guessed = concrete::guess(conditions, &inputs).map(Answer::Values);
        let feasible = match guessed.unwrap_or_else(|| self.solver.solve(conditions, &inputs)) {
            Answer::Values(values) => {
                self.any.insert(key, inputs.into_iter().zip(values).collect());
                Feasible::Yes
            }
            Answer::Never => Feasible::No,
            Answer::Unknown => Feasible::Unknown,
        };
        self.feasible.insert(key, feasible);
        feasible
    }
}

/// Brings one input after the other as near to zero as it can be.
fn minimised(solver: &mut impl Solver, mut conditions: Vec<Term>, solution: Solution) -> Solution {
    let inputs: Vec<Term> = solution.iter().map(|(input, _)| *input).collect();
    let mut values = Values::default();
    values.set(solution);
    'inputs: for input in &inputs {
        let distance = distance(*input);
        // Many values are the only one, and most others are small.
        let (mut least, mut bound) = (0, values.of(distance));
        while least < values.of(distance) {
            conditions.push(distance.binary(Op::Lt, Term::constant(distance.sort(), bound)));
            match solver.solve(&conditions, &inputs) {
                Answer::Values(nearer) => values.set(inputs.iter().copied().zip(nearer)),
                Answer::Never => least = bound,
                Answer::Unknown => break 'inputs,
            }
            conditions.pop();
            bound = least.saturating_add(least.min((values.of(distance) - least) / 2)).saturating_add(1);
        }
        conditions.push(input.is(values.of(*input)));
    }
    inputs.into_iter().map(|input| (input, values.of(input))).collect()
}

/// The place of a value in the order 0, 1, -1, 2, -2.
fn distance(input: Term) -> Term {
    let sort = input.sort();
    if !sort.is_signed {
        return input;
    }
    let number = |value| Term::constant(sort, value);
    let negated = number(0).binary(Op::Sub, input);
    let sign = negated.binary(Op::Shr, number((sort.bits - 1).into()));
    negated.binary(Op::Shl, number(1)).binary(Op::Xor, sign).cast(Sort { is_signed: false, ..sort })
}
