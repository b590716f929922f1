//! The protocol between cargo-delay and a test binary: records in a link section, a request file, and a file of events. Read
//! `record.rs` first, then `request.rs` and `event.rs`.
//!
//! Reports, summaries and the states of pins cross as values, so the command never has to parse a sentence.
//! `docs/design/protocol.md` has examples. Invariants: every message carries or is preceded by its version; a reader
//! refuses a version it does not know instead of guessing; a change of any field is a new [`VERSION`], except for an
//! optional field that an older reader may ignore, or that only a new option sets.
//!
//! `cargo test` and nextest use none of this. An unchanged test has no record, and a second `cargo-delay` process reads
//! the request and writes the events for it.
//!
//! # One test, one process
//!
//! The command finds tests by their records, and scans the whole binary if it has lost the link section. A record
//! counts only if the binary also lists its test under `--list --format terse`. The command starts each test as
//! `BIN --exact NAME --nocapture`, and adds `--ignored` for an ignored test.
//!
//! - The test runs in its package's directory, with the environment and `runner` that cargo would give it, and with
//!   `INSTA_WORKSPACE_ROOT`. A runner must pass the environment on and share the temporary directory.
//! - [`REQUEST_ENV`] names the request file, and [`EVENTS_ENV`] the file to which the test appends its events.
//! - Standard output and error belong to the test, and the command shows their last 64 KiB after a failure or replay.
//!   The harness sends its own messages as events, and the command sets `INSTA_OUTPUT=none` by default.
//! - The arguments tell a test that it is alone in its process, so it silences its prints while it explores. If it dies
//!   they may be lost, but `cargo test -- NAME --nocapture` without `--exact` shows them.
//! - A process that ends without the event `finished` has died, unless the command killed it for exceeding its `terms`.
//!   A test passes only if both that event and its exit code say so.
//! - To stop a test, the command deletes the request file. The test notices that at its next `progress` event, about
//!   once a second. It has its own process group, and is killed after 5 seconds or a second Ctrl-C. If the command
//!   itself is killed, a shell in that group cleans up, on unix only.
//!
//! With `--step`, `--stop-at` or `--debugger`, `cargo delay replay` sends no request. It sets `DELAY_REPLAY`,
//! `DELAY_STOP_AT` and [`ATTACHED_ENV`] instead.
//!
//! # The order of events
//!
//! A test sends `terms` once its settings are known, and again for each pin and for the search. It sends `finding` as
//! soon as a failure is saved, again when the failure is minimised, and when the search ends. Of several `terms`, or of
//! findings with the same title or file, the last one counts.
//!
//! A failure beyond `max_delays` that is not denied becomes a `finding` only when the search has ended, because the command
//! fails a test that it kills after a `finding`. Until then the test sends that failure in new `terms`.
//!
//! After a replay request, the event `replayed` decides the command's exit code. After a check request, there is a
//! `finding` for each violation and a `warning` for each gap in the recordings. `--report` saves the field `covered` of
//! `finished`, which `cargo delay merge` reads.

mod emit;
pub mod event;
mod pin;
pub mod reach;
pub mod record;
pub mod request;

pub use crate::{
    coverage::{
        Summary,
        covered::{self, Covered},
    },
    overrides::{BEYOND_BOUND, INCONCLUSIVE, JOBS_MAX, Overrides},
    settings::Shard,
};
pub use emit::Emitter;
pub use event::{
    BEYOND_BOUND_RISK, Envelope, ErrorKind, Event, Failing, Finding, Finished, Footprint, Further, Pairs, Partners,
    Progress, ReplayOutcome, Replayed, SetAside, Started, Terms, Verdict,
};
pub use pin::{Pin, PinState};
pub use reach::{Reach, ReachedLine};
pub use record::{Kind, Record, RecordError, TestRecord, parse_section};
pub use request::{Command, Extent, Request};

/// The version of requests and events. A record has its own, [`record::VERSION`], as it is read before anything runs.
pub const VERSION: u32 = 11;

/// Names the JSON file with the [`Request`]. Without it a test runs by its attributes and its `DELAY_*` variables.
pub const REQUEST_ENV: &str = "CARGO_DELAY_REQUEST";

/// Names the file to which a test appends its [`Envelope`]s, one JSON value a line.
pub const EVENTS_ENV: &str = "CARGO_DELAY_EVENTS";

/// Set if the test has taken the place of `cargo delay replay`. After stepping it then exits with the command's exit codes.
pub const ATTACHED_ENV: &str = "CARGO_DELAY_ATTACHED";

/// Holds the options with which the test was built, as words for a shell.
pub const BUILD_ENV: &str = "CARGO_DELAY_BUILD";

/// Reads a request or an event. The error completes a sentence about that message.
fn read<T: serde::de::DeserializeOwned>(json: &str) -> Result<T, String> {
    /// The field that requests and the event `started` have in every version.
    #[derive(serde::Deserialize)]
    struct Versioned {
        version: u32,
    }

    match serde_json::from_str(json) {
        Ok(Versioned { version }) if version != VERSION => Err(format!(
            "has protocol version {version} instead of {VERSION}: use the cargo-delay and delay-test of one release"
        )),
        _ => serde_json::from_str(json).map_err(|error| format!("is malformed: {error}")),
    }
}

/// A command to suggest to a person. Without the options of this build it would run another program, or none.
pub fn suggested(words: &str) -> String {
    format!("cargo delay {words} {}", std::env::var(BUILD_ENV).unwrap_or_default()).trim_end().to_owned()
}

/// `word` as one word of a POSIX shell.
pub fn quoted(word: &str) -> String {
    let is_plain = |c: char| c.is_alphanumeric() || "-_.,/=@:".contains(c) || cfg!(windows) && c == '\\';
    if !word.is_empty() && word.chars().all(is_plain) {
        word.to_owned()
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}
