//! What a task, a node or the environment does in one event.

use super::Verb;

/// Ends the saved form of a fault that the test has scripted.
pub(crate) const AS_SCRIPTED: &str = ", as scripted";

/// A verb with its arguments. The table in `verb.rs` shows which fields a verb uses. `Display` gives the sentence of a report.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash, Debug, Default)]
#[cfg_attr(feature = "results", derive(serde::Serialize, serde::Deserialize), serde(default))]
pub struct Action {
    /// The kind of the event.
    pub verb: Verb,
    /// What is sent, written, chosen or announced.
    #[cfg_attr(feature = "results", serde(skip_serializing_if = "String::is_empty"))]
    pub value: String,
    /// The name of the channel, lock, store, task or node.
    #[cfg_attr(feature = "results", serde(skip_serializing_if = "String::is_empty"))]
    pub object: String,
    /// A second name, such as the other end of a link.
    #[cfg_attr(feature = "results", serde(skip_serializing_if = "String::is_empty"))]
    pub peer: String,
    /// The event is a fault that the test has scripted.
    #[cfg_attr(feature = "results", serde(skip_serializing_if = "std::ops::Not::not"))]
    pub is_scripted: bool,
    /// What a report appends to the sentence, such as the prints of a monitor. A trace does not hold it.
    #[cfg_attr(feature = "results", serde(skip_serializing_if = "String::is_empty"))]
    pub remark: String,
}

/// One way in which a receive may have got its message.
#[derive(Clone, Copy, Debug)]
pub struct Receipt<'a> {
    /// The mailbox that the matching send names.
    pub mailbox: &'a str,
    /// The endpoint that has sent the message; `None` on a channel.
    pub sender: Option<&'a str>,
}

impl From<Verb> for Action {
    fn from(verb: Verb) -> Self {
        Self { verb, ..Self::default() }
    }
}

impl Verb {
    /// An action with this verb and a `value`.
    pub fn with(self, value: impl Into<String>) -> Action {
        Action { value: value.into(), ..self.into() }
    }

    /// An action with this verb on an `object`.
    pub fn on(self, object: impl Into<String>) -> Action {
        Action::from(self).on(object)
    }
}

impl Action {
    /// Sets the object.
    #[must_use]
    pub fn on(self, object: impl Into<String>) -> Self {
        Self { object: object.into(), ..self }
    }

    /// Sets the peer.
    #[must_use]
    pub fn with_peer(self, peer: impl Into<String>) -> Self {
        Self { peer: peer.into(), ..self }
    }

    /// Sets the remark.
    #[must_use]
    pub fn with_remark(self, remark: impl Into<String>) -> Self {
        Self { remark: remark.into(), ..self }
    }

    /// The sentence that a trace holds. Unlike the sentence of a report, it is the same in every release.
    pub fn saved(&self) -> String {
        self.fill(self.verb.saved_form()) + if self.is_scripted { AS_SCRIPTED } else { "" }
    }

    /// Puts the fields into the gaps of a `form`.
    pub(crate) fn fill(&self, form: &str) -> String {
        let part = |part| match part {
            "value" => &*self.value,
            "object" => &self.object,
            "peer" => &self.peer,
            words => words,
        };
        form.split(['{', '}']).map(part).collect()
    }

    /// The node that crashes or restarts.
    pub fn node(&self) -> Option<&str> {
        matches!(self.verb, Verb::Crashes | Verb::Restarts).then_some(&self.object)
    }

    /// Whether the event starts or restarts the task or node with this name.
    pub fn starts(&self, task: &str) -> bool {
        matches!(self.verb, Verb::Spawns | Verb::StartsNode | Verb::Restarts) && self.object == task
    }

    /// Where a receive by `task` may have got its message, the likeliest first. Empty for other events.
    pub fn receipts<'a>(&'a self, task: &'a str) -> Vec<Receipt<'a>> {
        let Self { object, peer, .. } = self;
        match self.verb {
            Verb::ReceivesOn => vec![Receipt { mailbox: object, sender: Some(peer) }],
            Verb::Receives => {
                vec![Receipt { mailbox: task, sender: Some(object) }, Receipt { mailbox: object, sender: None }]
            }
            _ => Vec::new(),
        }
    }

    /// Identifies the messages that have the value of this action and go to `mailbox`.
    ///
    /// The key is the saved form of their send, which is the same even if a trace leaves open where the value ends.
    pub fn route(&self, mailbox: &str) -> String {
        Verb::Sends.with(&self.value).on(mailbox).saved()
    }

    /// The same action without the numbers in its fields, so that the rounds of a heartbeat or a retry are equal.
    ///
    /// Digits at the end of a name stay, since they tell `node1` from `node2`.
    #[must_use]
    pub fn without_numbers(&self) -> Self {
        let [value, object, peer] = [&self.value, &self.object, &self.peer].map(|text| {
            let mut is_in_name = false;
            let is_kept = |next: &char| {
                is_in_name = next.is_alphabetic() || *next == '_' || is_in_name && next.is_ascii_digit();
                is_in_name || !next.is_ascii_digit()
            };
            text.chars().filter(is_kept).collect()
        });
        Self { value, object, peer, remark: String::new(), ..*self }
    }

    /// The saved form without the numbers that follow a `#`. The numbers of unnamed objects depend on where steps are split.
    pub fn without_object_numbers(&self) -> String {
        let saved = self.saved();
        let mut parts = saved.split('#');
        parts
            .next()
            .into_iter()
            .chain(parts.map(|part| part.trim_start_matches(|c: char| c.is_ascii_digit())))
            .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_removed_and_names_are_kept() {
        let vote = Verb::Sends.with("(17, Vote { term: 2 })").on("n12");
        assert_eq!(vote.without_numbers().saved(), "sends (, Vote { term:  }) to n12");
    }

    #[test]
    fn the_numbers_of_objects_are_removed_and_values_are_kept() {
        let send = Verb::Sends.with("17").on("channel#12 of mutex#3");
        assert_eq!(send.without_object_numbers(), "sends 17 to channel of mutex");
    }
}
