//! Each solver against the arithmetic of `op.rs`, and that against Rust's own.

use super::{Answer, Solver, sat::Sat};
use crate::{
    Op::{self, *},
    Sort, Term,
};

const OPS: [Op; 16] =
    [Add, Sub, Mul, Div, Rem, And, Or, Xor, Shl, Shr, Eq, Lt, AddOverflows, SubOverflows, MulOverflows, DivOverflows];

fn value(sort: Sort, random: &mut fastrand::Rng) -> u128 {
    let edges = [0, 1, 2, u128::MAX, sort.min(), sort.max(), random.u128(..), random.u128(..) >> random.u32(..128)];
    sort.wrap(edges[random.usize(..edges.len())])
}

macro_rules! like_rust {
    ($($type:ty)*) => {$({
        let (sort, mut random) = (Sort { bits: <$type>::BITS, is_signed: <$type>::MIN != 0 }, fastrand::Rng::with_seed(2));
        #[expect(clippy::allow_attributes, reason = "the lints differ by type")]
        #[allow(clippy::cast_sign_loss, clippy::cast_possible_wrap, clippy::cast_lossless, reason = "bits are meant")]
        for _ in 0..2_000 {
            let (a, b) = (value(sort, &mut random), value(sort, &mut random));
            let (x, y) = (a as $type, b as $type);
            let numbers = [
                Some(x.wrapping_add(y)), Some(x.wrapping_sub(y)), Some(x.wrapping_mul(y)),
                (y != 0).then(|| x.wrapping_div(y)), (y != 0).then(|| x.wrapping_rem(y)),
                Some(x & y), Some(x | y), Some(x ^ y), Some(x.wrapping_shl(y as u32)), Some(x.wrapping_shr(y as u32)),
            ];
            let tests = [
                x == y, x < y, x.checked_add(y).is_none(), x.checked_sub(y).is_none(), x.checked_mul(y).is_none(),
                y != 0 && x.checked_div(y).is_none(),
            ];
            let numbers = numbers.map(|number| number.map(|number| sort.wrap(number as u128)));
            for (op, expected) in OPS.into_iter().zip(numbers.into_iter().chain(tests.map(|test| Some(test.into())))) {
                assert!(expected.is_none_or(|expected| expected == op.apply(sort, a, b)), "{x} {op:?} {y}");
            }
        }
    })*};
}

#[test]
fn operations_are_rusts() {
    like_rust!(u8 i8 u16 i32 u64 i64 u128 i128);
}

/// With its inputs fixed, a term has the computed value and no other.
fn computes_alike<S: Solver>() {
    let mut random = fastrand::Rng::with_seed(3);
    for (bits, is_signed) in [(4, false), (4, true), (16, false), (32, true), (128, true)] {
        let sort = Sort { bits, is_signed };
        let [a, b] = ["a", "b"].map(|name| Term::input(name.to_owned(), sort, &[]));
        let mut terms = OPS.map(|op| a.binary(op, b)).to_vec();
        terms.extend([
            a.binary(Lt, b).select(!a, b),
            a.cast(Sort { bits: 8, is_signed: true }),
            a.cast(Sort { bits: 64, is_signed: false }),
        ]);
        for term in terms {
            let mut solver = S::default();
            for _ in 0..if bits == 128 { 2 } else { 24 } {
                let (x, y) = (value(sort, &mut random), value(sort, &mut random));
                let expected = term.is(crate::Path::default().value_for([(a, x), (b, y)], term).unwrap());
                assert_eq!(solver.solve(&[a.is(x), b.is(y), expected], &[a, b]), Answer::Values(vec![x, y]), "{term}");
                assert_eq!(
                    solver.solve(&[a.is(x), b.is(y), !expected], &[a, b]),
                    Answer::Never,
                    "{term} of {x} and {y}"
                );
            }
        }
    }
}

#[test]
fn the_built_in_solver_computes_alike() {
    computes_alike::<Sat>();
}

#[cfg(feature = "z3")]
#[test]
fn z3_computes_alike() {
    computes_alike::<super::z3::Z3>();
}

#[test]
fn sums_are_equal_in_any_order_and_only_then() {
    let sort = Sort { bits: 64, is_signed: false };
    let inputs = ["a", "b", "c", "d"].map(|name| Term::input(name.to_owned(), sort, &[]));
    let [a, b, c, d] = inputs;
    let sum = a.binary(Add, b).binary(Sub, c).binary(Add, d).binary(Add, a);
    let differs = |other| Sat::default().solve(&[!sum.binary(Eq, other), a.binary(Lt, b)], &inputs);
    assert_eq!(differs(a.binary(Sub, c.binary(Sub, a)).binary(Add, d.binary(Add, b))), Answer::Never);
    assert!(matches!(differs(a.binary(Sub, a.binary(Sub, c)).binary(Add, d.binary(Add, b))), Answer::Values(_)));
}
