//! Tries boundary values of the inputs before the solver is asked. Such values satisfy many conditions, and need no circuit.

use crate::{Term, values::Values};

/// The maximum number of combinations of values that are tried for one query.
const TRIES_MAX: usize = 25;

/// Values of `inputs` that satisfy all conditions, if one of the first combinations of their boundary values does.
pub(crate) fn guess(conditions: &[Term], inputs: &[Term]) -> Option<Vec<u128>> {
    let mut values = Values::default();
    (0..TRIES_MAX).map_while(|number| combination(inputs, number)).find(|guessed| {
        values.set(inputs.iter().copied().zip(guessed.iter().copied()));
        // The newest condition is the likeliest to fail.
        conditions.iter().rev().all(|condition| values.of(*condition) == 1)
    })
}

/// The combination with this number, if there are so many.
fn combination(inputs: &[Term], mut number: usize) -> Option<Vec<u128>> {
    let mut next = |input: &Term| {
        let all_ones = input.sort().wrap(u128::MAX);
        let boundaries = [1, 0, all_ones / 2, all_ones, all_ones / 2 + 1];
        let value = boundaries[number % boundaries.len()];
        number /= boundaries.len();
        value
    };
    let values = inputs.iter().map(&mut next).collect();
    (number == 0).then_some(values)
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Op, Sort};

    #[test]
    fn an_overflow_is_guessed_and_an_arbitrary_number_is_left_to_the_solver() {
        let [a, b] = ["a", "b"].map(|name| Term::input(name.to_owned(), Sort { bits: 32, is_signed: true }, &[]));
        let overflows = [b.is(1), a.binary(Op::Add, b).binary(Op::Lt, a)];
        assert_eq!(guess(&overflows, &[a, b]), Some(vec![0x7fff_ffff, 1]));
        assert_eq!(guess(&[a.is(4_711)], &[a]), None);
    }
}
