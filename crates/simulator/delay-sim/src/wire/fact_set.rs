//! Holds the facts of one execution, and converts their values to and from text. `facts.rs` declares each fact with its type.
//!
//! Both the simulator and the driver keep a value as the text that crosses the wire, and decode it only when it is read. Most values
//! are never read. No other module sees that text, so a value always has the type of its [`Fact`].

use super::facts::FactName;
use crate::scenario::Text;
use std::{
    collections::BTreeMap,
    fmt::{self, Write as _},
    marker::PhantomData,
    str::FromStr,
};

/// Something that an execution can show about itself, with a value of type `T`. A fact without a value is a *flag*.
#[derive(PartialEq, Eq, Debug)]
pub struct Fact<T = ()>(FactName, PhantomData<fn() -> T>);

impl<T> Clone for Fact<T> {
    fn clone(&self) -> Self {
        *self
    }
}

impl<T> Copy for Fact<T> {}

impl<T> Fact<T> {
    pub(super) const fn new(name: FactName) -> Self {
        Self(name, PhantomData)
    }

    /// The fact without its type, for a table of facts with different types.
    pub const fn name(self) -> FactName {
        self.0
    }
}

impl<T: Value> Fact<T> {
    /// The fact with this `value`.
    pub fn with(self, value: &T) -> Learned {
        Learned { name: self.0, text: encoded(value) }
    }
}

impl<T> From<Fact<T>> for FactName {
    fn from(fact: Fact<T>) -> Self {
        fact.0
    }
}

/// The type of a fact's value. Its text has no line break.
pub trait Value: Sized {
    /// Appends the value to `text`.
    fn encode(&self, text: &mut String);

    fn decode(text: &str) -> Option<Self>;
}

/// A value that is no list. It crosses as its `Display` form, with tabs and line breaks escaped.
pub trait Item: fmt::Display + FromStr {}

impl<T: Item> Value for T {
    fn encode(&self, text: &mut String) {
        let start = text.len();
        _ = write!(text, "{self}");
        if text[start..].contains(['\\', '\t', '\n']) {
            let raw = Text(text.split_off(start));
            _ = write!(text, "{raw}");
        }
    }

    fn decode(text: &str) -> Option<Self> {
        if text.contains('\\') { text.parse::<Text>().ok()?.0.parse().ok() } else { text.parse().ok() }
    }
}

/// Each item is followed by a tab.
impl<T: Item> Value for Vec<T> {
    fn encode(&self, text: &mut String) {
        for item in self {
            append(text, item);
        }
    }

    fn decode(text: &str) -> Option<Self> {
        text.split_terminator('\t').map(T::decode).collect()
    }
}

fn append(list: &mut String, item: &impl Item) {
    item.encode(list);
    list.push('\t');
}

fn encoded(value: &impl Value) -> String {
    let mut text = String::new();
    value.encode(&mut text);
    text
}

/// Any one fact with its value, as it crosses the wire.
#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub struct Learned {
    name: FactName,
    text: String,
}

impl From<Fact> for Learned {
    fn from(flag: Fact) -> Self {
        Self { name: flag.0, text: String::new() }
    }
}

impl fmt::Display for Learned {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{} {}", self.name, self.text)
    }
}

impl Learned {
    pub fn name(&self) -> FactName {
        self.name
    }

    /// Reads what `Display` has written.
    pub(super) fn parse(line: &str) -> Option<Self> {
        let (name, text) = line.split_once(' ')?;
        Some(Self { name: name.parse().ok()?, text: text.to_owned() })
    }
}

/// The facts that one execution has learned about itself.
#[derive(Clone, PartialEq, Eq, Default, Debug)]
pub struct Facts {
    texts: BTreeMap<FactName, String>,
    /// One bit for each key of `texts`, because hooks ask for facts all the time.
    known: u128,
}

const _: () = assert!(FactName::ALL.len() <= u128::BITS as usize);

impl Facts {
    pub fn has(&self, fact: impl Into<FactName>) -> bool {
        self.known >> fact.into() as u32 & 1 == 1
    }

    /// Decodes the value of `fact`, if that fact is known.
    pub fn value<T: Value>(&self, fact: Fact<T>) -> Option<T> {
        T::decode(self.texts.get(&fact.0)?)
    }

    /// Decodes the items of a `list` one by one. An unknown fact has none.
    pub fn values<T: Item>(&self, list: Fact<Vec<T>>) -> impl Iterator<Item = T> {
        self.texts.get(&list.0).map_or("", String::as_str).split_terminator('\t').filter_map(T::decode)
    }

    /// Notes that a `flag` holds.
    pub fn learn(&mut self, flag: Fact) {
        if !self.has(flag) {
            self.text_mut(flag.0);
        }
    }

    /// Replaces the earlier value if the fact is known already.
    pub fn set<T: Value>(&mut self, fact: Fact<T>, value: &T) {
        let text = self.text_mut(fact.0);
        text.clear();
        value.encode(text);
    }

    /// Keeps the earlier value if the fact is known already.
    pub fn set_once<T: Value>(&mut self, fact: Fact<T>, value: &T) {
        if !self.has(fact) {
            self.set(fact, value);
        }
    }

    /// Sets the value of `fact`, or forgets the fact if there is none.
    pub fn replace<T: Value>(&mut self, fact: Fact<T>, value: Option<T>) {
        if let Some(value) = value {
            self.set(fact, &value);
        } else {
            self.forget(fact);
        }
    }

    pub fn forget<T>(&mut self, fact: Fact<T>) {
        self.known &= !(1 << fact.0 as u32);
        self.texts.remove(&fact.0);
    }

    /// Appends an `item` to a `list`.
    pub fn push<T: Item>(&mut self, list: Fact<Vec<T>>, item: &T) {
        append(self.text_mut(list.0), item);
    }

    /// Appends an `item` to a `list` unless it is there already. Returns whether the item is new.
    pub fn push_new<T: Item>(&mut self, list: Fact<Vec<T>>, item: &T) -> bool {
        let (list, wanted) = (self.text_mut(list.0), encoded(item));
        let is_new = list.split_terminator('\t').all(|known| known != wanted);
        if is_new {
            append(list, item);
        }
        is_new
    }

    /// `fact` with its value, if that fact is known.
    pub fn learned<T>(&self, fact: Fact<T>) -> Option<Learned> {
        Some(Learned { name: fact.0, text: self.texts.get(&fact.0)?.clone() })
    }

    /// All facts, for the wire.
    pub fn all(&self) -> impl Iterator<Item = Learned> {
        self.texts.iter().map(|(name, text)| Learned { name: *name, text: text.clone() })
    }

    fn text_mut(&mut self, name: FactName) -> &mut String {
        self.known |= 1 << name as u32;
        self.texts.entry(name).or_default()
    }
}

/// A later value of a fact replaces an earlier one.
impl<L: Into<Learned>> Extend<L> for Facts {
    fn extend<I: IntoIterator<Item = L>>(&mut self, facts: I) {
        facts.into_iter().map(Into::into).for_each(|Learned { name, text }| *self.text_mut(name) = text);
    }
}

impl<L: Into<Learned>> FromIterator<L> for Facts {
    fn from_iter<I: IntoIterator<Item = L>>(facts: I) -> Self {
        let mut all = Self::default();
        all.extend(facts);
        all
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        scenario::Obstacle,
        wire::{Evaluation, RacingSteps, Reply, UnracedRequest},
    };

    #[test]
    fn values_cross_the_wire_whatever_characters_they_have() {
        let names = ["", "a b", "tab\tline\nend", r"C:\new\bin\t", "it's: é;"].map(str::to_owned);
        let request = UnracedRequest { name: Text(names.concat()), obstacle: Obstacle::Child };
        let conditions = vec![Evaluation::new(r"a\n.rs:1: x: y", Some(3)), Evaluation::new("b.rs:2: z", None)];
        let steps = RacingSteps { first: 3, last: u32::MAX };
        let mut sent = Facts::default();
        sent.learn(Fact::HasBody);
        assert!(names.iter().all(|name| sent.push_new(Fact::HasNodes, name) && !sent.push_new(Fact::HasNodes, name)));
        sent.push(Fact::Unraced, &request);
        sent.set(Fact::Conditions, &conditions);
        sent.set(Fact::Raced, &steps);
        sent.set(Fact::OwnData, &Vec::new());
        sent.set_once(Fact::LeavesFiles, &names.concat());
        sent.set_once(Fact::LeavesFiles, &String::new());
        sent.set(Fact::IsLate, &1);
        sent.replace(Fact::IsLate, None);

        let wire = sent.all().map(|fact| Reply::Fact(fact).to_string()).collect::<Vec<_>>().join("\n");
        let read = |line| if let Some(Reply::Fact(fact)) = Reply::parse(line) { fact } else { panic!("{line}") };
        let facts: Facts = wire.lines().map(read).collect();
        assert_eq!(facts, sent);
        assert!(facts.has(Fact::HasBody) && !facts.has(Fact::IsLate));
        assert!(facts.values(Fact::HasNodes).eq(names.clone()));
        assert_eq!(facts.value(Fact::Unraced), Some(vec![request]));
        assert_eq!(facts.value(Fact::Conditions), Some(conditions));
        assert_eq!(facts.value(Fact::Raced), Some(steps));
        assert_eq!(facts.value(Fact::LeavesFiles), Some(names.concat()));
        assert_eq!((facts.value(Fact::OwnData), facts.value(Fact::Disposable)), (Some(Vec::new()), None));
    }
}
