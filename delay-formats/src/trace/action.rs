//! Reads the text of an event. A trace stores only that text, and only this file and `wording.rs` take it apart.

/// The actor of injected faults.
pub const FAULTS: &str = "faults";
/// The actor of the marks around a loop.
pub const LOOP: &str = "--";

pub const SENT: &str = "sends";
const RECEIVED: &str = "receives";
pub const REFUSED: &str = "cannot send";
pub const CLOSED: &str = "closed";

/// How an event begins, and the failure that it stands for.
const FAILURES: &[(&str, &str)] = &[
    ("cannot send", REFUSED),
    ("finds no receiver", REFUSED),
    ("finds no room", REFUSED),
    ("gets no permit", REFUSED),
    ("sees the end of", CLOSED),
    ("is done with", CLOSED),
    ("finds nothing", "empty"),
    ("cannot acquire", "busy"),
    ("fails to lock", "busy"),
    ("has lost", "lagged"),
    ("times out", "times out"),
];

/// Successes that their first word does not describe.
const PHRASES: &[&str] = &[
    "does not change",
    "gets a permit",
    "goes on",
    "has input",
    "has slept",
    "is notified",
    "is woken",
    "notifies nobody",
    "sees a change",
    "sees closed",
    "sees its interval start",
    "sees its timer fire",
    "starts node",
];

/// An event that begins with the first text depends on the latest event on its object that begins with one of the others.
const DEPENDENCIES: [(&str, &[&str]); 9] = [
    ("reads ", &["changes ", "writes ", "appends ", "loses "]),
    ("sees a change ", &["changes "]),
    ("acquires ", &["acquires "]),
    ("cannot acquire ", &["acquires "]),
    ("locks ", &["unlocks "]),
    ("fails to lock ", &["locks "]),
    ("is notified ", &["notifies "]),
    ("is woken ", &["notifies "]),
    ("takes ", &["gives "]),
];

/// What an event does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Action<'t> {
    /// Sends a message. The text is a [`route`].
    Sends(&'t str),
    /// Receives a message. See [`receipts`] for the text.
    Receives(&'t str),
    /// Loses writes, or the message with this [`route`].
    Loses(&'t str),
    /// Duplicates the message with this [`route`].
    Duplicates(&'t str),
    /// Starts a task or a node.
    Spawns(&'t str),
    /// Crashes this node.
    Crashes(&'t str),
    /// Restarts this node.
    Restarts(&'t str),
    /// Aborts this task.
    Aborts(&'t str),
    /// Joins this task.
    Joins(&'t str),
    /// Acquires this lock or permit.
    Acquires(&'t str),
    /// Releases this lock or permit.
    Releases(&'t str),
    /// The task returns.
    Ends,
    /// The task is dropped.
    IsAborted,
    /// The task panics.
    Panics,
    /// Tells monitors or invariants something.
    Announces,
    /// Sees a timer fire.
    SeesTimer,
    /// Begins to block.
    Waits,
    /// Anything else.
    Other,
}

/// One reading of a receive.
#[derive(Clone, Debug)]
pub struct Receipt<'t> {
    /// The [`route`] of the matching send.
    pub route: String,
    /// The endpoint that sent it; `None` on a channel.
    pub from: Option<&'t str>,
}

impl<'t> Action<'t> {
    /// Reads an event's text.
    pub fn of(text: &'t str) -> Self {
        match text.split_once(' ').unwrap_or((text, "")) {
            (SENT, route) => Self::Sends(route),
            (RECEIVED, rest) => Self::Receives(rest),
            ("loses", route) => Self::Loses(route),
            ("duplicates", route) => Self::Duplicates(route),
            ("spawns", task) => Self::Spawns(task),
            ("starts", rest) => rest.strip_prefix("node ").map_or(Self::Other, Self::Spawns),
            ("crashes", node) => Self::Crashes(node),
            ("restarts", node) => Self::Restarts(node),
            ("aborts", task) => Self::Aborts(task),
            ("joins", task) => Self::Joins(task),
            ("acquires", lock) => Self::Acquires(lock),
            ("releases", lock) => Self::Releases(lock),
            ("ends", "") => Self::Ends,
            ("is", "aborted") => Self::IsAborted,
            ("panics:", _) | ("panics", "") => Self::Panics,
            ("announces" | "observes", _) => Self::Announces,
            ("sees", rest) if rest.starts_with("its timer fire") => Self::SeesTimer,
            ("waits", _) => Self::Waits,
            _ => Self::Other,
        }
    }

    /// The node that crashes or restarts.
    pub fn node(self) -> Option<&'t str> {
        if let Self::Crashes(node) | Self::Restarts(node) = self { Some(node) } else { None }
    }

    /// Whether it starts or restarts `task`. A report adds the trace's name in brackets.
    pub fn starts(self, task: &str) -> bool {
        let (Self::Spawns(name) | Self::Restarts(name)) = self else { return false };
        name.strip_prefix(task).is_some_and(|rest| rest.is_empty() || rest.starts_with(" ("))
    }
}

/// Splits `VALUE to MAILBOX`. `None` if the message never reached a mailbox.
pub fn route(text: &str) -> Option<(&str, &str)> {
    text.rsplit_once(" to ").filter(|(value, _)| !value.ends_with(" in vain"))
}

/// Whether an unnamed mailbox is a broadcast channel.
pub fn is_broadcast(mailbox: &str) -> bool {
    mailbox.strip_prefix("broadcast").is_some_and(|rest| rest.starts_with([' ', '@']))
}

/// The endpoint of a receive, unless it has the name of its task.
pub fn endpoint(received: &str) -> Option<&str> {
    Some(received.rsplit_once(" on ")?.1)
}

/// The readings of `VALUE from ENDPOINT on MAILBOX`, `VALUE from ENDPOINT` or `VALUE from CHANNEL`, likeliest first. There are
/// several because values and names may hold these words too.
pub fn receipts<'t>(received: &'t str, actor: &'t str) -> impl Iterator<Item = Receipt<'t>> {
    received.rmatch_indices(" from ").flat_map(move |(split, word)| {
        let (value, source) = (&received[..split], &received[split + word.len()..]);
        let named = source.rsplit_once(" on ").map(|(source, mailbox)| (mailbox, Some(source)));
        let readings = named.into_iter().chain([(actor, Some(source)), (source, None)]);
        readings.map(move |(mailbox, from)| Receipt { route: format!("{value} to {mailbox}"), from })
    })
}

/// For an event that reads an object, a test for the events that may have written what it reads.
pub fn written_by(text: &str) -> Option<impl Fn(&str) -> bool> {
    let writes: Vec<String> = match text.strip_prefix(RECEIVED) {
        Some(rest) => vec![format!("{SENT}{} to ", rest.rsplit_once(" from ")?.0)],
        None => DEPENDENCIES.iter().find(|(read, _)| text.starts_with(read))?.1.iter().map(|&it| it.into()).collect(),
    };
    Some(move |other: &str| writes.iter().any(|write| other.starts_with(write)))
}

const HAS_INPUT: &str = "has input ";

/// The event of a symbolic input.
pub fn has_input(name: &str, value: &str) -> String {
    format!("{HAS_INPUT}{name} = {value}")
}

/// The name and the value in such an event.
pub fn input(text: &str) -> Option<(&str, &str)> {
    text.strip_prefix(HAS_INPUT)?.split_once(" = ")
}

/// Whether an event of an unchanged test says that its task is delayed, or is late by some time.
pub fn is_delay(text: &str) -> bool {
    ["is delayed", "s late"].iter().any(|words| text.contains(words)) && Action::of(text) != Action::Panics
}

/// The first line, which says what happens. Further lines continue a value, or hold what a monitor has printed.
pub fn first_line(text: &str) -> &str {
    text.lines().next().unwrap_or_default()
}

/// The words and numbers of a text, without punctuation.
pub fn words(text: &str) -> impl Iterator<Item = &str> {
    text.split(|c: char| !c.is_alphanumeric()).filter(|word| !word.is_empty())
}

/// A text without its numbers. Digits at the end of a name stay, since they tell `node1` from `node2`.
pub fn without_numbers(text: &str) -> String {
    let mut is_in_name = false;
    let is_kept = |next: &char| {
        is_in_name = next.is_alphabetic() || *next == '_' || is_in_name && next.is_ascii_digit();
        is_in_name || !next.is_ascii_digit()
    };
    text.chars().filter(is_kept).collect()
}

/// A text without the numbers that follow a `#`, and without that sign.
pub fn without_object_numbers(text: &str) -> String {
    let mut parts = text.split('#');
    parts.next().into_iter().chain(parts.map(|part| part.trim_start_matches(|c: char| c.is_ascii_digit()))).collect()
}

/// The first word.
pub fn verb(text: &str) -> &str {
    text.split(' ').next().unwrap_or_default()
}

/// Whether an event sends a message that never reaches its mailbox.
pub fn is_sent_in_vain(text: &str) -> bool {
    verb(text) == SENT && text.contains(" in vain to ")
}

/// Whether a message or a watched value gets through.
pub fn communicates(text: &str) -> bool {
    matches!(outcome(text), Ok(SENT | RECEIVED | "changes" | "sees a change"))
}

/// The text without values and names: the name of a success or of a failure.
pub fn outcome(text: &str) -> Result<&str, &str> {
    if let Some((_, failure)) = FAILURES.iter().find(|(start, _)| text.starts_with(start)) {
        return Err(failure);
    }
    if let Some(phrase) = PHRASES.iter().find(|phrase| text.starts_with(**phrase)) {
        return Ok(phrase);
    }
    match verb(text) {
        SENT if is_sent_in_vain(text) => Err("lost"),
        "chooses" | "flips" | "sees" => Ok(text),
        "finds" => Ok(text.split_once(" in ").map_or(text, |(found, _)| found)),
        verb => Ok(verb),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_removed_and_names_are_kept() {
        assert_eq!(without_numbers("sends (17, Vote { term: 2 }) to n12"), "sends (, Vote { term:  }) to n12");
    }

    #[test]
    fn the_numbers_of_objects_are_removed_and_values_are_kept() {
        assert_eq!(without_object_numbers("sends 17 to channel#12 of mutex#3"), "sends 17 to channel of mutex");
    }

    #[test]
    fn a_delay_is_told_from_a_panic_that_mentions_one() {
        assert!(is_delay("is delayed for one turn") && is_delay("is 5 ms late with its next request"));
        assert!(!is_delay("panics: the train is delayed") && !is_delay("spawns task 1"));
    }

    #[test]
    fn locks_and_panics_are_read() {
        assert_eq!(Action::of("acquires the ledger"), Action::Acquires("the ledger"));
        assert_eq!(Action::of("releases the ledger"), Action::Releases("the ledger"));
        // A trace leaves out a message that may hold secrets.
        assert_eq!(["panics: no leader", "panics"].map(Action::of), [Action::Panics; 2]);
    }
}
