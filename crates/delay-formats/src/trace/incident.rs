//! Finds what stays the same after an edit in the events and the violation of a pin.

use crate::{
    event::{Action, FAULTS, Verb},
    settings::fault::Kind,
};
use std::collections::BTreeSet;

/// What has to be chosen for an event to happen.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Trigger {
    /// A step of its task.
    Step,
    /// A timer of its task.
    Timer,
    /// An outcome of an explicit choice.
    Outcome,
    /// A fault of a message.
    Mishap(Kind),
    /// A crash or a partition. Without a kind, a restart or the end of a partition.
    Outage(Option<Kind>),
    /// A held message arrives, or time passes without a timer.
    Clock,
}

impl Trigger {
    /// The trigger of an `action` of this `process`.
    pub fn of(process: &str, action: &Action) -> Self {
        match action.verb {
            Verb::Chooses | Verb::Flips | Verb::Decides => Self::Outcome,
            Verb::SeesTimer => Self::Timer,
            _ if process != FAULTS || action.is_scripted => Self::Step,
            Verb::LosesWrites | Verb::TearsWrites | Verb::SetsClock | Verb::SkewsClock | Verb::DriftsClock => {
                Self::Outcome
            }
            Verb::Loses => Self::Mishap(Kind::Drop),
            Verb::Duplicates => Self::Mishap(Kind::Duplicate),
            Verb::HoldsBack => Self::Mishap(Kind::Delay),
            Verb::Reorders => Self::Mishap(Kind::Reorder),
            Verb::Crashes => Self::Outage(Some(Kind::Crash)),
            Verb::CutsLink | Verb::CutsOneWay => Self::Outage(Some(Kind::PartialPartition)),
            Verb::Isolates => Self::Outage(Some(Kind::Partition)),
            Verb::Restarts | Verb::HealsPartition | Verb::HealsLink | Verb::HealsOneWay => Self::Outage(None),
            _ => Self::Clock,
        }
    }

    /// Whether the environment acts, and no task.
    pub fn is_injected(self) -> bool {
        matches!(self, Self::Mishap(_) | Self::Outage(_) | Self::Clock)
    }
}

/// The mailboxes to which the message may have been sent that an `action` of this `process` receives, delivers or harms.
pub fn mailboxes<'a>(process: &'a str, action: &'a Action) -> Vec<&'a str> {
    match action.verb {
        _ if action.is_scripted => Vec::new(),
        Verb::Loses | Verb::Duplicates | Verb::HoldsBack | Verb::Reorders | Verb::Delivers | Verb::DeliversAhead => {
            vec![&action.object]
        }
        _ => action.receipts(process).into_iter().map(|receipt| receipt.mailbox).collect(),
    }
}

/// An event without its values: its verb, the kind of its message and the names that it involves.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub struct Shape(Verb, Vec<String>);

impl Shape {
    /// `None` if the event says nothing about the order of steps. `nodes` are the names of all nodes.
    pub fn of(action: &Action, nodes: &BTreeSet<String>) -> Option<Self> {
        let Action { verb, value, object, peer, .. } = action;
        Some(match verb {
            Verb::Waits | Verb::Panics | Verb::PanicsSilently | Verb::HasInput | Verb::ReadsClock => return None,
            // The order in which nodes start decides which side of a partition is named, and which end of a link comes first.
            Verb::Isolates => {
                let is_named = |node: &String| object.split(", ").any(|name| name == node);
                let (one, other): (Vec<_>, Vec<_>) = nodes.iter().cloned().partition(is_named);
                Self(*verb, one.max(other))
            }
            Verb::CutsLink | Verb::CutsLinkByScript | Verb::HealsLink => {
                Self(*verb, vec![object.min(peer).clone(), object.max(peer).clone()])
            }
            _ => {
                let kind = value.split(['{', '[', '=', ':', '\n']).next().unwrap_or_default();
                let words =
                    [kind, peer, object].into_iter().flat_map(|text| text.split(|c: char| !c.is_alphanumeric()));
                let names = words.filter(|word| word.starts_with(char::is_alphabetic)).map(str::to_owned);
                Self(if *verb == Verb::DeliversAhead { Verb::Delivers } else { *verb }, names.collect())
            }
        })
    }
}

/// What a failure is about, whichever task notices it and whichever values it shows.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Symptom {
    /// The body does not return. One idle task turns a deadlock into a dead end.
    Hang,
    /// This monitor stays hot: at the end, in a loop or in a dead end.
    Hot(String),
    /// The name of a monitor or an invariant, or the beginning of a message.
    Other(String),
}

impl Symptom {
    /// Reads the first line of a [saved](crate::verdict::Violation::saved) violation.
    pub fn of(line: &str) -> Self {
        let before = |ends: &[&str]| ends.iter().find_map(|end| Some(line.split_once(end)?.0));
        let after_colon = line.split_once(": ").map_or(line, |(_, message)| message);
        let beginning = |message: &str| {
            let mut parts = message.split(|c: char| c.is_ascii_digit() || "{[\"".contains(c));
            Self::Other(parts.find(|part| part.contains(char::is_alphabetic)).unwrap_or_default().to_owned())
        };
        if line.starts_with("panic in ") {
            beginning(after_colon)
        } else if let Some(name) = before(&[" on an event announced by ", " does not hold after "]) {
            Self::Other(name.to_owned())
        } else if let Some(start) = before(&[" is still hot ", " can stay hot ", " stays hot,", " has been hot "]) {
            Self::Hot(start.split_once("monitor ").map_or(start, |(_, name)| name).to_owned())
        } else if line.starts_with("deadlock: ") || line.starts_with("dead end: ") {
            Self::Hang
        } else {
            beginning(line)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{
        trace::Line,
        verdict::{DeadEnd, Goal, Violation},
    };

    #[test]
    fn a_shape_keeps_the_kind_of_a_message_and_its_peer() {
        let line = |text: &str| Line { step: 1, process: String::new(), text: text.to_owned() };
        let shape = |text| Shape::of(&line(text).action(), &["a", "b", "c"].map(str::to_owned).into());
        let vote = shape("sends (1, Vote { term: 1 }) to n1");
        assert_eq!(vote, shape("sends (7, Vote { term: 2, log: [Put] }) to n1"));
        assert_ne!(vote, shape("sends (1, Vote { term: 1 }) to n2"));
        assert_ne!(vote, shape("sends (1, Ping { term: 1 }) to n1"));
        let cut = shape("cuts a off from the other nodes");
        assert_eq!(cut, shape("cuts c, b off from the other nodes"));
        assert_ne!(cut, shape("cuts b off from the other nodes"));
    }

    #[test]
    fn a_symptom_outlasts_other_tasks_and_values() {
        let of = |violation: Violation| Symptom::of(&violation.lines()[0]);
        let panic = |process: &str, message: &str| {
            of(Violation::Panic { process: process.into(), message: message.into(), place: None })
        };
        assert_eq!(panic("a", "lost [1]"), panic("b", "lost [2, 3]"));
        assert_ne!(panic("a", "1 is lost"), panic("a", "1 is late"));
        let dead_end =
            |monitor| of(Violation::DeadEnd { at: DeadEnd { step: 1, goal: Goal::Body }, monitor, waits: vec![] });
        assert_eq!(dead_end(None), of(Violation::Deadlock { waits: vec![] }));
        assert_eq!(dead_end(Some("M".into())), of(Violation::Hot { monitor: "M".into(), since: 2 }));
        assert_eq!(dead_end(Some("M".into())), of(Violation::Lasso { monitor: "M".into(), start: 2, length: 3 }));
    }
}
