//! Reads the events of a saved trace back into actions, by the saved forms in the table of verbs.

use super::{Line, Trace};
use crate::event::{AS_SCRIPTED, Action, Verb};
use std::{cmp::Reverse, collections::BTreeSet, sync::LazyLock};

/// The verbs, those with the most words in their saved form first. So "sends to a" is not read as a send of the value "to a".
static BY_PRECISION: LazyLock<Vec<Verb>> = LazyLock::new(|| {
    let mut verbs = Verb::ALL.to_vec();
    verbs.sort_by_key(|verb| Reverse(Action::from(*verb).saved().len()));
    verbs
});

impl Trace {
    /// The action of each event. If the name of a channel contains " from ", the send tells how to read the receive.
    pub fn actions(&self) -> Vec<Action> {
        let texts: BTreeSet<&str> = self.events.iter().map(|line| line.text.as_str()).collect();
        let read = |line: &Line| {
            let action = line.action();
            let splits = action.value.match_indices(" from ").filter(|_| action.verb == Verb::Receives);
            let mut readings = splits.map(|(at, word)| {
                Verb::Receives
                    .with(&action.value[..at])
                    .on([&action.value[at + word.len()..], word, &action.object].concat())
            });
            readings.find(|it| texts.contains(&*it.route(&it.object))).unwrap_or_else(|| action.clone())
        };
        self.events.iter().map(read).collect()
    }
}

impl Line {
    /// What the saved text says. A text that fits no other verb has [`Verb::Other`].
    pub fn action(&self) -> Action {
        let unscripted = self.text.strip_suffix(AS_SCRIPTED);
        let text = unscripted.unwrap_or(&self.text);
        let action = BY_PRECISION.iter().find_map(|verb| read_as(*verb, text)).unwrap_or_default();
        Action { is_scripted: unscripted.is_some(), ..action }
    }

    /// Whether the event of an unchanged test says that its task is delayed, or is late by some time.
    pub(super) fn is_delay(&self) -> bool {
        ["is delayed", "s late"].iter().any(|words| self.text.contains(words)) && !self.action().verb.is_panic()
    }
}

/// The action with this `verb` whose saved form is `text`, if there is one.
///
/// The gaps are filled from the right, because the first gap usually holds the user's value, which can contain any words.
fn read_as(verb: Verb, text: &str) -> Option<Action> {
    let parts: Vec<&str> = verb.saved_form().split(['{', '}']).collect();
    let mut action = Action::from(verb);
    let [start, inner @ .., end] = &parts[..] else { return (text == parts[0]).then_some(action) };
    let mut rest = text.strip_prefix(start)?.strip_suffix(end)?;
    let separators = || inner.iter().skip(1).step_by(2);
    for at in (0..inner.len()).step_by(2).rev() {
        let (before, content) = if at == 0 { ("", rest) } else { rest.rsplit_once(inner[at - 1])? };
        // A name that contains a separator shows that the text was split inside the user's value.
        if at > 0 && separators().any(|separator| content.contains(separator)) {
            return None;
        }
        content.clone_into(match inner[at] {
            "value" => &mut action.value,
            "object" => &mut action.object,
            _ => &mut action.peer,
        });
        rest = before;
    }
    Some(action)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn line(text: &str) -> Line {
        Line { step: 1, process: "main".to_owned(), text: text.to_owned() }
    }

    #[test]
    fn every_verb_is_read_back_from_its_saved_form() {
        for (verb, is_scripted) in Verb::ALL.iter().flat_map(|verb| [(*verb, false), (*verb, true)]) {
            let field = |gap, text: &str| if verb.saved_form().contains(gap) { text.to_owned() } else { String::new() };
            let (value, object, peer) = (field("{value}", "Vote(3)"), field("{object}", "a#1"), field("{peer}", "b"));
            let action = Action { verb, value, object, peer, is_scripted, remark: String::new() };
            assert_eq!(line(&action.saved()).action(), action);
        }
    }

    #[test]
    fn a_value_may_contain_the_words_of_its_sentence() {
        for action in [
            Verb::Sends.with("\"from a to b\"").on("c"),
            Verb::Receives.with("\"from a on b\"").on("c"),
            Verb::ReceivesOn.with("\"x from a on b\"").with_peer("c").on("d"),
            Verb::Panics.with("sends 1 to a\nand more"),
        ] {
            assert_eq!(line(&action.saved()).action(), action);
        }
    }

    #[test]
    fn a_delay_is_told_from_a_panic_that_mentions_one() {
        assert!(line("is delayed for one turn").is_delay() && line("is 5 ms late with its next request").is_delay());
        assert!(!line("panics: the train is delayed").is_delay() && !line("spawns task 1").is_delay());
    }
}
