//! Formats terms and their values for people.

use crate::{Op, Sort, Term, term::Kind};
use std::fmt;

/// Deeper operands are left out.
const DEPTH_MAX: u32 = 4;

impl Term {
    /// A value of this term: a number, or the name of a variant.
    pub fn show(self, value: u128) -> String {
        match self.kind() {
            Kind::Input(_, labels) if value < labels.len() as u128 => labels[value as usize].to_owned(),
            _ if self.sort().is_signed => self.sort().extend(value).cast_signed().to_string(),
            _ => value.to_string(),
        }
    }

    /// Reads what [`Term::show`] wrote.
    pub fn parse(self, text: &str) -> Option<u128> {
        let value = match self.kind() {
            Kind::Input(_, labels @ [_, ..]) => labels.iter().position(|label| *label == text)? as u128,
            _ => text.parse().ok().or_else(|| text.parse().ok().map(i128::cast_unsigned))?,
        };
        Some(self.sort().wrap(value))
    }

    fn text(self, depth: u32) -> String {
        let operand = |term: Self| match term.kind() {
            Kind::Binary(..) | Kind::Cast(_) | Kind::Select(..) | Kind::Not(_) if depth >= DEPTH_MAX => "..".to_owned(),
            Kind::Binary(..) | Kind::Cast(_) | Kind::Select(..) | Kind::Not(_) => format!("({})", term.text(depth + 1)),
            Kind::Constant(_) | Kind::Input(..) => term.text(depth),
        };
        let (is_negated, term) = if let Kind::Not(term) = *self.kind() { (true, term) } else { (false, self) };
        let side = |term: Self| if depth >= DEPTH_MAX { operand(term) } else { term.text(depth + 1) };
        match *term.kind() {
            Kind::Binary(op @ (Op::Eq | Op::Lt), a, b) => {
                let is_mirrored = a.as_constant().is_some();
                let (a, b) = if is_mirrored { (b, a) } else { (a, b) };
                let signs = if op == Op::Eq {
                    ["==", "!="]
                } else if is_mirrored {
                    [">", "<="]
                } else {
                    ["<", ">="]
                };
                let right = b.as_constant().map_or_else(|| side(b), |value| a.show(value));
                format!("{} {} {right}", side(a), signs[usize::from(is_negated)])
            }
            Kind::Binary(op, a, b) if op.is_test() => {
                format!("{} {} {} {}", operand(a), sign(op), operand(b), if is_negated { "fits" } else { "overflows" })
            }
            _ if is_negated => format!("!{}", operand(term)),
            Kind::Binary(op, a, b) => format!("{} {} {}", operand(a), sign(op), operand(b)),
            Kind::Select(test, a, b) => format!("if {} {{ {} }} else {{ {} }}", operand(test), operand(a), operand(b)),
            Kind::Cast(a) => {
                let Sort { bits, is_signed } = self.sort();
                format!("{} as {}{bits}", operand(a), if is_signed { 'i' } else { 'u' })
            }
            Kind::Constant(value) => self.show(value),
            Kind::Input(..) | Kind::Not(_) => self.name().to_owned(),
        }
    }
}

fn sign(op: Op) -> &'static str {
    match op {
        Op::Add | Op::AddOverflows => "+",
        Op::Sub | Op::SubOverflows => "-",
        Op::Mul | Op::MulOverflows => "*",
        Op::Div | Op::DivOverflows => "/",
        Op::Rem => "%",
        Op::And => "&",
        Op::Or => "|",
        Op::Xor => "^",
        Op::Shl => "<<",
        Op::Shr => ">>",
        Op::Eq => "==",
        Op::Lt => "<",
    }
}

impl fmt::Display for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.pad(&self.text(0))
    }
}

impl fmt::Debug for Term {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
