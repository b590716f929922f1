//! Pairs each receive with its send. A trace has no message ids, so this goes by the values and mailboxes of events.
//!
//! Invariant: where several sends fit and the order of a channel does not decide, the oldest is taken and marked as a guess.

use super::row::{Kind, Row};
use delay_formats::event::{Receipt, Verb};
use std::collections::{BTreeMap, VecDeque};

/// One copy of a message.
#[derive(Debug, Clone)]
pub(super) struct Message {
    pub(super) value: String,
    pub(super) mailbox: String,
    /// The row that sent it.
    pub(super) sent: usize,
    /// The row from which this copy exists: later than `sent` for a duplicate.
    pub(super) since: usize,
    /// The row that received or lost it.
    pub(super) ended: Option<usize>,
    pub(super) is_guess: bool,
}

/// The messages of one value to one mailbox.
#[derive(Default)]
struct Equal {
    /// Oldest first.
    pending: VecDeque<usize>,
    latest: usize,
}

/// What is known about which of several equal messages is meant.
#[derive(Clone, Copy)]
enum Clue<'a> {
    /// A channel keeps its order.
    Oldest,
    /// The message comes from this endpoint.
    From(&'a str),
    /// The message was sent in this step. A fault in the step of a send hits that send.
    Step(u64),
}

#[derive(Default)]
struct Matcher<'a> {
    rows: &'a [Row],
    messages: Vec<Message>,
    /// By the route of the messages.
    equal: BTreeMap<String, Equal>,
    /// The task that receives on an endpoint of another name.
    owners: BTreeMap<&'a str, &'a Row>,
}

/// Finds the messages, and notes in each row the one that ends there.
pub(super) fn connect(rows: &mut [Row]) -> Vec<Message> {
    let owners = rows
        .iter()
        .filter(|row| row.action.verb == Verb::ReceivesOn)
        .map(|row| (row.action.object.as_str(), row))
        .collect();
    let mut matcher = Matcher { rows, owners, ..Matcher::default() };
    for at in 0..rows.len() {
        matcher.read(at);
    }
    let Matcher { messages, owners, .. } = matcher;
    let named =
        rows.iter().filter(|row| matches!(row.kind, Kind::Event | Kind::Failure)).map(|row| (row.actor.as_str(), row));
    let lanes: BTreeMap<_, _> = named.chain(owners).map(|(name, row)| (name.to_owned(), row.lane)).collect();
    for (index, message) in messages.iter().enumerate() {
        let Some(at) = message.ended else { continue };
        // A loss is drawn where the message was going, or else at its sender.
        rows[at].lane = rows[at].lane.or(lanes.get(&message.mailbox).copied().flatten()).or(rows[message.sent].lane);
        rows[at].message = Some(index);
    }
    messages
}

impl Matcher<'_> {
    fn read(&mut self, at: usize) -> Option<()> {
        let row = &self.rows[at];
        let key = row.action.route(&row.action.object);
        match (row.kind, row.action.verb) {
            (Kind::Event | Kind::Failure, Verb::Sends) => {
                self.send(key, at);
                Some(())
            }
            (Kind::Event | Kind::Failure, _) => self.receive(at),
            (Kind::Fault, Verb::Loses) if !row.action.is_scripted => {
                self.end(&key, Clue::Step(row.sent.unwrap_or(row.step)), at)
            }
            (Kind::Fault, Verb::Duplicates) => self.duplicate(&key, at),
            _ => None,
        }
    }

    fn send(&mut self, key: String, at: usize) {
        let (value, mailbox) = (self.rows[at].action.value.clone(), self.rows[at].action.object.clone());
        let equal = self.equal.entry(key).or_default();
        equal.latest = self.messages.len();
        equal.pending.push_back(equal.latest);
        // Each receiver of a broadcast has a position of its own, which a trace does not tell.
        let is_guess = mailbox.strip_prefix("broadcast").is_some_and(|rest| rest.starts_with([' ', '@']));
        self.messages.push(Message { value, mailbox, sent: at, since: at, ended: None, is_guess });
    }

    fn receive(&mut self, at: usize) -> Option<()> {
        let row = &self.rows[at];
        row.action.receipts(&row.actor).into_iter().find_map(|Receipt { mailbox, sender }| {
            let clue = sender.map_or(Clue::Oldest, |from| row.sent.map_or(Clue::From(from), Clue::Step));
            self.end(&row.action.route(mailbox), clue, at)
        })
    }

    fn duplicate(&mut self, key: &str, at: usize) -> Option<()> {
        let equal = self.equal.get(key)?;
        let chosen = self.choose(equal, Clue::Step(self.rows[at].sent.unwrap_or(self.rows[at].step)));
        let (original, is_guess) = chosen.map_or((equal.latest, true), |(place, guess)| (equal.pending[place], guess));
        self.equal.get_mut(key)?.pending.push_back(self.messages.len());
        self.messages.push(Message { since: at, ended: None, is_guess, ..self.messages[original].clone() });
        Some(())
    }

    fn end(&mut self, key: &str, clue: Clue<'_>, at: usize) -> Option<()> {
        if self.equal.get(key)?.pending.is_empty() {
            // Received more often than sent, as a broadcast is.
            self.duplicate(key, at)?;
        }
        let (place, is_guess) = self.choose(self.equal.get(key)?, clue)?;
        let pending = &mut self.equal.get_mut(key)?.pending;
        if is_guess {
            // If this guess is wrong, so is what it leaves for later receives.
            for message in &*pending {
                self.messages[*message].is_guess = true;
            }
        }
        self.messages[pending.remove(place)?].ended = Some(at);
        Some(())
    }

    /// A place among the pending messages, and whether another send fits as well.
    fn choose(&self, equal: &Equal, clue: Clue<'_>) -> Option<(usize, bool)> {
        let sent = |place: usize| self.messages[equal.pending[place]].sent;
        let fits = |place: &usize| {
            let row = &self.rows[sent(*place)];
            match clue {
                Clue::Oldest => true,
                Clue::From(source) => row.actor == self.owners.get(source).map_or(source, |owner| &owner.actor),
                Clue::Step(step) => row.step == step,
            }
        };
        let places = 0..equal.pending.len();
        let clue_helps = places.clone().any(|place| fits(&place));
        let mut candidates = places.filter(|place| !clue_helps || fits(place));
        let first = candidates.next()?;
        Some((first, !matches!(clue, Clue::Oldest) && candidates.any(|other| sent(other) != sent(first))))
    }
}
