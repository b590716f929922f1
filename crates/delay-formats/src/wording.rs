//! Makes the sentences that people read from events and violations.
//!
//! Invariant: no code inspects these sentences, so they can be reworded freely. The tests `reworded` check that with [`REWORD_ENV`].

use crate::{
    event::{AS_SCRIPTED, Action, Setback, Verb},
    verdict::Violation,
};
use std::{env, fmt, sync::LazyLock};

/// For this repository's own tests: setting this variable garbles every sentence that passes through [`shown`].
pub const REWORD_ENV: &str = "CARGO_DELAY_REWORD";

/// The last step in making a sentence for people. It changes nothing, unless a test has set [`REWORD_ENV`].
pub fn shown(sentence: String) -> String {
    static IS_REWORDED: LazyLock<bool> = LazyLock::new(|| env::var_os(REWORD_ENV).is_some());
    if *IS_REWORDED {
        // The length stays the same, so that a report has room for the same rows.
        let rotate =
            |it: char| if it.is_ascii_lowercase() { char::from(b'a' + (it as u8 - b'a' + 7) % 26) } else { it };
        return sentence.chars().map(rotate).collect();
    }
    sentence
}

/// The sentence of a verb in a report. Give a verb an arm here to reword it.
fn form(verb: Verb) -> &'static str {
    match verb {
        Verb::LocksForReading => "locks {object} for reading",
        Verb::SeesClosed => "sees that {object} is closed",
        _ => verb.saved_form(),
    }
}

impl fmt::Display for Action {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let scripted = if self.is_scripted { AS_SCRIPTED } else { "" };
        f.pad(&shown([&self.fill(form(self.verb)), scripted, &self.remark].concat()))
    }
}

impl Action {
    /// The first line of the sentence. Further lines continue a value, or hold what a monitor has printed.
    pub fn first_line(&self) -> String {
        self.to_string().lines().next().unwrap_or_default().to_owned()
    }

    /// How `--reach` counts the event: its sentence without names, and without values unless those are the outcome of a choice.
    pub fn outcome(&self) -> String {
        const PREPOSITIONS: [&str; 6] = [" to", " of", " on", " by", " from", " that"];
        match self.verb {
            Verb::Chooses | Verb::Flips | Verb::FindsTask | Verb::SeesThreadEnd | Verb::SeesNodeDown => {
                self.to_string()
            }
            Verb::SeesConnectionBreak => self.to_string(),
            Verb::Finds => self.fill("finds {value}"),
            verb => {
                let words = verb.saved_form().split('{').next().unwrap_or_default().trim_end_matches([' ', ':']);
                PREPOSITIONS.iter().find_map(|word| words.strip_suffix(word)).unwrap_or(words).to_owned()
            }
        }
    }
}

impl fmt::Display for Setback {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Refused => "cannot send",
            Self::Closed => "closed",
            Self::Empty => "empty",
            Self::Busy => "busy",
            Self::Lagged => "lagged",
            Self::TimedOut => "times out",
            Self::Lost => "lost",
        })
    }
}

impl fmt::Display for Violation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&shown(self.saved()))
    }
}
