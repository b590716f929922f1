//! The program `z3`, over a pipe in SMT-LIB. Conditions are bit-vectors of one bit, as everywhere in this crate.

use super::{Answer, Solver};
use crate::{Op, Sort, Term, term::Kind};
use easy_smt::{Context, ContextBuilder, Response, SExpr};
use fxhash::FxHashMap;
use std::io;

/// z3's measure of work for one question: a few seconds.
const WORK_MAX: u32 = 20_000_000;

/// z3 is restarted once it knows more than this many terms.
const TERMS_MAX: usize = 100_000;

#[derive(Default)]
pub(crate) struct Z3 {
    context: Option<Context>,
    names: FxHashMap<Term, SExpr>,
}

impl Z3 {
    fn ask(&mut self, conditions: &[Term], inputs: &[Term]) -> io::Result<Answer> {
        let context = match &mut self.context {
            Some(context) => context,
            none => {
                let context = none.insert(ContextBuilder::new().with_z3_defaults().build()?);
                context.set_logic("QF_BV")?;
                context.set_option(":rlimit", context.numeral(WORK_MAX))?;
                context
            }
        };
        let mut failed = None;
        for condition in conditions {
            condition.fold(&mut self.names, |term, names| {
                let (name, sort) =
                    (format!("t{}", names.len()), context.bit_vec_sort(context.numeral(term.sort().bits)));
                let defined = match expression(context, term, names) {
                    Some(body) => context.define_const(name, sort, body),
                    None => context.declare_const(name, sort),
                };
                defined.map_err(|error| failed = Some(error)).unwrap_or_else(|()| context.false_())
            });
        }
        failed.map_or(Ok(()), Err)?;
        context.push()?;
        for condition in conditions {
            context.assert(context.eq(self.names[condition], context.binary(1, 1)))?;
        }
        let answer = match context.check()? {
            Response::Sat => {
                let values = context.get_value(inputs.iter().map(|input| self.names[input]).collect())?;
                let values = values.into_iter().map(|(_, value)| context.get_u128(value));
                Answer::Values(values.collect::<Option<_>>().ok_or_else(|| io::Error::other("a value is no number"))?)
            }
            Response::Unsat => Answer::Never,
            Response::Unknown => Answer::Unknown,
        };
        context.pop()?;
        Ok(answer)
    }
}

impl Solver for Z3 {
    fn solve(&mut self, conditions: &[Term], inputs: &[Term]) -> Answer {
        let answer = self.ask(conditions, inputs);
        if !matches!(answer, Ok(Answer::Values(_) | Answer::Never)) {
            *self = Self::default();
        }
        answer.unwrap_or_else(|error| panic!("delay's feature `z3` needs a working program `z3` on the PATH: {error}"))
    }

    fn tidy(&mut self) {
        if self.names.len() > TERMS_MAX {
            *self = Self::default();
        }
    }
}

/// `None` for an input.
fn expression(context: &Context, term: Term, names: &FxHashMap<Term, SExpr>) -> Option<SExpr> {
    let bits = term.sort().bits;
    Some(match *term.kind() {
        Kind::Input(..) => return None,
        Kind::Constant(value) => context.binary(bits as usize, value),
        Kind::Not(a) => context.bvnot(names[&a]),
        Kind::Cast(a) => resized(context, a.sort(), names[&a], bits),
        Kind::Binary(op, a, b) => binary(context, op, a.sort(), names[&a], names[&b]),
        Kind::Select(test, a, b) => context.ite(context.eq(names[&test], context.binary(1, 1)), names[&a], names[&b]),
    })
}

fn resized(context: &Context, from: Sort, a: SExpr, bits: u32) -> SExpr {
    if bits <= from.bits {
        return context.extract(bits.cast_signed() - 1, 0, a);
    }
    let how = context.atom(if from.is_signed { "sign_extend" } else { "zero_extend" });
    context.list(vec![context.list(vec![context.atom("_"), how, context.numeral(bits - from.bits)]), a])
}

fn binary(context: &Context, op: Op, sort: Sort, a: SExpr, b: SExpr) -> SExpr {
    let call = |name: &str, a, b| context.list(vec![context.atom(name), a, b]);
    let by_sign = |signed, unsigned, b| call(if sort.is_signed { signed } else { unsigned }, a, b);
    let number = |value: u128| context.binary(sort.bits as usize, value);
    let bit = |test| context.ite(test, context.binary(1, 1), context.binary(1, 0));
    let distance = context.bvand(b, number((sort.bits - 1).into()));
    let overflows = |name| {
        let wide = |a| resized(context, sort, a, 2 * sort.bits);
        bit(context.not(context.eq(call(name, wide(a), wide(b)), wide(call(name, a, b)))))
    };
    match op {
        Op::Add => call("bvadd", a, b),
        Op::Sub => call("bvsub", a, b),
        Op::Mul => call("bvmul", a, b),
        Op::Div => by_sign("bvsdiv", "bvudiv", b),
        Op::Rem => by_sign("bvsrem", "bvurem", b),
        Op::And => call("bvand", a, b),
        Op::Or => call("bvor", a, b),
        Op::Xor => call("bvxor", a, b),
        Op::Shl => call("bvshl", a, distance),
        Op::Shr => by_sign("bvashr", "bvlshr", distance),
        Op::Eq => bit(context.eq(a, b)),
        Op::Lt => bit(by_sign("bvslt", "bvult", b)),
        Op::AddOverflows => overflows("bvadd"),
        Op::SubOverflows => overflows("bvsub"),
        Op::MulOverflows => overflows("bvmul"),
        Op::DivOverflows if sort.is_signed => {
            bit(context.and(context.eq(a, number(sort.min())), context.eq(b, number(sort.wrap(u128::MAX)))))
        }
        Op::DivOverflows => context.binary(1, 0),
    }
}
