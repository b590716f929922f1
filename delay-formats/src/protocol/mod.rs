//! What cargo-delay and a test binary say to each other: records in a link section, a request file, a file of events.
//!
//! Mirror types only: nothing here decides, and no other room's type crosses the process border. `docs/design/protocol.md` has a
//! summary. Invariants: every message carries or is preceded by its version; a reader refuses a version it does not
//! know instead of guessing; a change of any field is a new [`VERSION`].

pub mod covered;
mod emit;
pub mod event;
pub mod reach;
pub mod record;
pub mod request;
pub mod shard;

pub use covered::Covered;
pub use emit::Emitter;
pub use event::{
    Envelope, ErrorKind, Event, EventError, Finding, Finished, Pin, PinVerdict, Progress, ReplayOutcome, Replayed,
    Started, Terms, Verdict,
};
pub use reach::{Reach, ReachedLine};
pub use record::{Kind, Record, RecordError, TestRecord, parse_section};
pub use request::{Command, Extent, INCONCLUSIVE, JOBS_MAX, MODES, Overrides, REDUCTIONS, Request, RequestError};
pub use shard::{Shard, ShardError};

/// The version of requests and events. A record has its own, [`record::VERSION`], as it is read before anything runs.
pub const VERSION: u32 = 8;

/// Names the JSON file with the [`Request`]. Without it a test runs by its attributes and its `DELAY_*` variables.
pub const REQUEST_ENV: &str = "CARGO_DELAY_REQUEST";

/// Names the file to which a test appends its [`Envelope`]s, one JSON value a line.
pub const EVENTS_ENV: &str = "CARGO_DELAY_EVENTS";

/// Set if the test has taken the place of `cargo delay replay`. After stepping it then exits with the command's exit codes.
pub const ATTACHED_ENV: &str = "CARGO_DELAY_ATTACHED";

/// Holds the options with which the test was built, as words for a shell.
pub const BUILD_ENV: &str = "CARGO_DELAY_BUILD";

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

/// The warning about a pin that the program no longer follows.
pub fn stale_pin(path: &str, why: &str) -> String {
    format!("the pin {path} is stale: {why}\n  `{}` removes it", suggested("pin --prune"))
}
