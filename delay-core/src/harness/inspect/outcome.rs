//! The outcome of an operation: the text of its event without values and names.

pub(super) const SENT: &str = "sends";
pub(super) const RECEIVED: &str = "receives";
pub(super) const REFUSED: &str = "cannot send";
pub(super) const CLOSED: &str = "closed";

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

/// Returns the name of a success or of a failure.
pub(super) fn of(text: &str) -> Result<&str, &str> {
    if let Some((_, failure)) = FAILURES.iter().find(|(start, _)| text.starts_with(start)) {
        return Err(failure);
    }
    if let Some(phrase) = PHRASES.iter().find(|phrase| text.starts_with(**phrase)) {
        return Ok(phrase);
    }
    match text.split(' ').next().unwrap_or_default() {
        SENT if text.contains(" in vain to ") => Err("lost"),
        "chooses" | "flips" | "sees" => Ok(text),
        "finds" => Ok(text.split_once(" in ").map_or(text, |(found, _)| found)),
        verb => Ok(verb),
    }
}
