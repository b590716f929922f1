//! Reads the texts of a pin for what stays the same after an edit.

use crate::{
    settings::fault::Kind,
    trace::{
        Line,
        action::{self, Action, FAULTS},
    },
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
    /// Reads an event.
    pub fn of(Line { process, text, .. }: &Line) -> Self {
        let begins = |start: &str| text.starts_with(start);
        match action::verb(text) {
            "chooses" | "flips" | "decides" => Self::Outcome,
            _ if Action::of(text) == Action::SeesTimer => Self::Timer,
            _ if process != FAULTS || text.ends_with("as scripted") => Self::Step,
            _ if ["loses the last ", "sets the clock ", "lets the clock "].into_iter().any(begins) => Self::Outcome,
            "loses" => Self::Mishap(Kind::Drop),
            "duplicates" => Self::Mishap(Kind::Duplicate),
            "holds" => Self::Mishap(Kind::Delay),
            "lets" if text.ends_with(" overtake others") => Self::Mishap(Kind::Reorder),
            "crashes" => Self::Outage(Some(Kind::Crash)),
            "cuts" if begins("cuts the link ") => Self::Outage(Some(Kind::PartialPartition)),
            "cuts" => Self::Outage(Some(Kind::Partition)),
            "restarts" | "heals" => Self::Outage(None),
            _ => Self::Clock,
        }
    }

    /// Whether the environment acts, and no task.
    pub fn is_injected(self) -> bool {
        matches!(self, Self::Mishap(_) | Self::Outage(_) | Self::Clock)
    }
}

/// The node that an event starts.
pub fn started_node(text: &str) -> Option<&str> {
    text.strip_prefix("starts node ")
}

/// The possible routes of the message that an event receives, delivers or harms.
pub fn routes(line: &Line) -> Vec<String> {
    if let Action::Receives(received) = Action::of(&line.text) {
        return action::receipts(received, &line.process).map(|receipt| receipt.route).collect();
    }
    let verbs = ["loses ", "duplicates ", "holds back ", "lets ", "delivers "];
    let rests = verbs.into_iter().filter_map(|verb| line.text.strip_prefix(verb));
    let routes = rests.filter_map(|rest| rest.trim_end_matches(" overtake others").split(", ahead of ").next());
    routes.map(|route| route.replace(", held back before,", "")).collect()
}

/// An event without its values. `None` if the event says nothing about the order of steps.
pub fn shape(text: &str, nodes: &BTreeSet<String>) -> Option<String> {
    let text = action::first_line(text);
    let is_ignored = matches!(Action::of(text), Action::Waits | Action::Panics) || action::input(text).is_some();
    if is_ignored || text.starts_with("reads the clock") {
        return None;
    }
    // The order in which nodes start decides which side of a partition is named, and which end of a link comes first.
    if let Some(side) = text.strip_prefix("cuts ").and_then(|rest| rest.strip_suffix(" off from the other nodes")) {
        let (one, other): (Vec<_>, Vec<_>) = nodes.iter().partition(|node| side.split(", ").any(|it| it == *node));
        return Some(format!("cuts {:?}", one.max(other)));
    }
    if text.contains(" the link between ") {
        return Some(format!("{:?}", action::words(text).collect::<BTreeSet<_>>()));
    }
    let text = text.split(", ahead of ").next().unwrap_or(text);
    let peer = [" in vain to ", " to ", " from "].into_iter().find_map(|word| text.rfind(word));
    let (deed, peer) = text.split_at(peer.unwrap_or(text.len()));
    let words = action::words(before_values(deed)).chain(action::words(peer));
    Some(words.filter(|word| !word.starts_with(|c: char| c.is_ascii_digit())).collect::<Vec<_>>().join(" "))
}

fn before_values(text: &str) -> &str {
    text.split(['{', '[', '=', ':']).next().unwrap_or(text)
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
    /// Reads the first line of a violation.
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
    use crate::verdict::{DeadEnd, Goal, Violation};

    #[test]
    fn a_shape_keeps_the_kind_of_a_message_and_its_peer() {
        let shape = |text| shape(text, &["a", "b", "c"].map(str::to_owned).into());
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
