//! Symbolic expressions, called *terms*. Each is built once per thread and never freed, so that a symbolic integer can be `Copy`.
//!
//! Invariant: terms are equal if their structure is, which a 128-bit hash stands for. A term without inputs is a constant.

use crate::{Op, Sort};
use fxhash::FxHashMap;
use std::{
    cell::RefCell,
    hash::{DefaultHasher, Hash, Hasher},
    ops::Not,
    rc::Rc,
    slice,
};

/// An expression over inputs.
#[derive(Clone, Copy)]
pub struct Term(&'static Node);

struct Node {
    kind: Kind,
    sort: Sort,
    print: u128,
    /// By name. Empty for an input itself.
    inputs: Box<[Term]>,
}

#[derive(Clone, PartialEq, Eq, Hash)]
pub(crate) enum Kind {
    Constant(u128),
    /// The input's name, and the names of its values if it stands for a variant.
    Input(String, &'static [&'static str]),
    Not(Term),
    Cast(Term),
    Binary(Op, Term, Term),
    Select(Term, Term, Term),
}

type Table = FxHashMap<(Kind, Sort), Term>;

thread_local! {
    // On the heap: the engine takes a thread-local that changes within a poll for the program's.
    static TERMS: Rc<RefCell<Table>> = Rc::default();
}

impl Term {
    fn new(kind: Kind, sort: Sort) -> Self {
        let leak = |(kind, sort): &(Kind, Sort)| {
            let half = |lane: u8| {
                let mut hasher = DefaultHasher::new();
                (lane, kind, sort).hash(&mut hasher);
                u128::from(hasher.finish())
            };
            let mut inputs: Vec<Self> = kind.operands().flat_map(|operand| operand.inputs().to_vec()).collect();
            Self::sort_by_name(&mut inputs);
            Self(Box::leak(Box::new(Node {
                kind: kind.clone(),
                sort: *sort,
                print: half(0) << 64 | half(1),
                inputs: inputs.into(),
            })))
        };
        TERMS.with(|terms| *terms.borrow_mut().entry((kind, sort)).or_insert_with_key(leak))
    }

    pub(crate) fn sort_by_name(inputs: &mut Vec<Self>) {
        inputs.sort_by(|a, b| (a.name(), a.print()).cmp(&(b.name(), b.print())));
        inputs.dedup();
    }

    /// About what all terms of this thread take.
    pub fn bytes_of_all() -> usize {
        TERMS.with(|terms| terms.borrow().capacity() * (size_of::<Node>() + size_of::<((Kind, Sort), Self)>()))
    }

    /// A known value.
    pub fn constant(sort: Sort, value: u128) -> Self {
        Self::new(Kind::Constant(sort.wrap(value)), sort)
    }

    /// An unknown value. If there are `labels`, they name its first values.
    pub fn input(name: String, sort: Sort, labels: &'static [&'static str]) -> Self {
        Self::new(Kind::Input(name, labels), sort)
    }

    /// `self op other`.
    #[must_use]
    pub fn binary(self, op: Op, other: Self) -> Self {
        debug_assert_eq!(self.sort(), other.sort(), "both are of one type");
        let sort = if op.is_test() { Sort::BOOL } else { self.sort() };
        match (op, self.as_constant(), other.as_constant()) {
            (_, Some(a), Some(b)) => Self::constant(sort, op.apply(self.sort(), a, b)),
            (Op::Add | Op::Sub | Op::Or | Op::Xor, _, Some(0)) | (Op::Mul | Op::Div, _, Some(1)) => self,
            (Op::Add | Op::Or | Op::Xor, Some(0), _) => other,
            (Op::Eq | Op::Lt, ..) if self == other => Self::constant(sort, (op == Op::Eq).into()),
            _ => Self::new(Kind::Binary(op, self, other), sort),
        }
    }

    /// `if self { then } else { otherwise }`.
    #[must_use]
    pub fn select(self, then: Self, otherwise: Self) -> Self {
        match self.as_constant() {
            Some(0) => otherwise,
            None if then != otherwise => Self::new(Kind::Select(self, then, otherwise), then.sort()),
            _ => then,
        }
    }

    /// `self as sort`.
    #[must_use]
    pub fn cast(self, sort: Sort) -> Self {
        match self.as_constant() {
            _ if sort == self.sort() => self,
            Some(value) => Self::constant(sort, self.sort().extend(value)),
            None => Self::new(Kind::Cast(self), sort),
        }
    }

    /// The condition that it has this value.
    #[must_use]
    pub fn is(self, value: u128) -> Self {
        self.binary(Op::Eq, Self::constant(self.sort(), value))
    }

    /// The value of the term, if the term has no inputs.
    pub fn as_constant(self) -> Option<u128> {
        if let Kind::Constant(value) = self.0.kind { Some(value) } else { None }
    }

    /// The type of the term.
    pub fn sort(self) -> Sort {
        self.0.sort
    }

    /// Stands for its structure, on every thread.
    pub fn print(self) -> u128 {
        self.0.print
    }

    /// The name of an input; else empty.
    pub fn name(self) -> &'static str {
        if let Kind::Input(name, _) = self.kind() { name } else { "" }
    }

    pub(crate) fn kind(self) -> &'static Kind {
        &self.0.kind
    }

    pub(crate) fn inputs(&self) -> &[Self] {
        if let Kind::Input(..) = self.kind() { slice::from_ref(self) } else { &self.0.inputs }
    }

    /// Makes sure that `done` has this term, by computing it and its operands from the leaves up. No recursion: a loop can make a term
    /// of any depth.
    #[cfg(feature = "solver")]
    pub(crate) fn fold<T>(
        self,
        done: &mut FxHashMap<Self, T>,
        mut compute: impl FnMut(Self, &FxHashMap<Self, T>) -> T,
    ) {
        let (mut waiting, mut next) = (Vec::new(), Some(self).filter(|term| !done.contains_key(term)));
        while let Some(term) = next {
            next = term.kind().operands().find(|operand| !done.contains_key(operand));
            if next.is_some() {
                waiting.push(term);
            } else {
                let result = compute(term, done);
                done.insert(term, result);
                next = waiting.pop();
            }
        }
    }
}

impl Kind {
    fn operands(&self) -> impl Iterator<Item = Term> {
        let operands = match *self {
            Self::Constant(_) | Self::Input(..) => [None; 3],
            Self::Not(a) | Self::Cast(a) => [Some(a), None, None],
            Self::Binary(_, a, b) => [Some(a), Some(b), None],
            Self::Select(a, b, c) => [Some(a), Some(b), Some(c)],
        };
        operands.into_iter().flatten()
    }
}

impl Not for Term {
    type Output = Self;

    fn not(self) -> Self {
        match *self.kind() {
            Kind::Constant(value) => Self::constant(self.sort(), !value),
            Kind::Not(term) => term,
            _ => Self::new(Kind::Not(self), self.sort()),
        }
    }
}

impl PartialEq for Term {
    fn eq(&self, other: &Self) -> bool {
        self.print() == other.print()
    }
}

impl Eq for Term {}

impl Hash for Term {
    fn hash<H: Hasher>(&self, state: &mut H) {
        state.write_u128(self.print());
    }
}
