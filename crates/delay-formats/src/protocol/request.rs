//! What cargo-delay asks of one test: explore it, or replay one trace, with the settings given on the command line; of an observer: to check
//! recordings.
//!
//! Invariants: a request is complete in one file, written before the test starts and never changed; its version is looked at
//! before anything else in it; a field this version does not know is an error, because a setting that is silently ignored is
//! a claim that is silently wrong.

use super::{Overrides, VERSION};
use crate::trace::temporary;
use serde::{Deserialize, Serialize};
use std::{fs, io, path::Path};

/// One request, for one test in one process.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Request {
    /// [`VERSION`] of the writer.
    pub version: u32,
    /// What to do.
    pub command: Command,
    /// Settings that win over variables, attributes and defaults.
    #[serde(default)]
    pub overrides: Overrides,
}

/// What a test is asked to do.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Command {
    /// Replay the pinned traces, then explore.
    Test,
    /// As `Test`, then count the operations that the test reaches.
    Reach,
    /// Follow a trace as if it were a pin, and save what happens now.
    ///
    /// For a dormant or stale pin, the test saves nothing, and sends the event `pin` with that state.
    Follow {
        /// Absolute path of the trace.
        trace: String,
        /// Absolute path of the file to write.
        to: String,
    },
    /// Replay one trace and nothing else.
    Replay {
        /// Absolute path of the trace or of the snapshot that holds it.
        trace: String,
    },
    /// Of an observer: check recordings and nothing else.
    Check {
        /// Absolute paths.
        recordings: Vec<String>,
        /// How much of a run they hold.
        extent: Extent,
    },
}

/// How much of a run recordings hold.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Extent {
    /// All of it: who is hot at the end is violated.
    Whole,
    /// A part, whose end says nothing.
    Part,
}

impl Request {
    /// A request of this version.
    pub fn new(command: Command, overrides: Overrides) -> Self {
        Self { version: VERSION, command, overrides }
    }

    /// Reads the request in the file `path`.
    pub fn load(path: &Path) -> Result<Self, String> {
        let text =
            fs::read_to_string(path).map_err(|error| format!("cannot read the request {}: {error}", path.display()))?;
        super::read(&text).map_err(|why| format!("the request {} {why}", path.display()))
    }

    /// Writes the request to the file `path`, which holds either all of it or what it held before.
    pub fn save(&self, path: &Path) -> io::Result<()> {
        let mut file = temporary::beside(path)?;
        serde_json::to_writer(&mut file, self)?;
        file.persist(path)?;
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::{Algorithm, Fingerprints, Reduction, Shard};

    fn full() -> Overrides {
        Overrides {
            explorer: Some("rtc".to_owned()),
            mode: Some(Algorithm::SesSs),
            reduction: Some(Reduction::Dpor),
            max_delays: Some(3),
            seed: Some(u64::MAX),
            budget_ms: Some(10_000),
            samples: Some(5),
            max_states: Some(6),
            max_cache: Some(1 << 20),
            max_memory: Some(1 << 30),
            processes: Some(2),
            fingerprints: Some(Fingerprints::Bits128),
            max_steps: Some(7),
            jobs: Some(8),
            shard: Shard::new(2, 4),
            checkpoint: Some("/c".to_owned()),
            checkpoint_every_ms: Some(9),
            resume: Some(true),
            inconclusive: Some("deny".to_owned()),
            beyond_bound: Some("off".to_owned()),
            faults: [("crash".to_owned(), 1)].into(),
            accepted_findings: vec!["beyond-bound: deadlock".to_owned()],
        }
    }

    #[test]
    fn a_saved_request_loads_as_it_was() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("request.json");
        let replay = Command::Replay { trace: "/a \"b\"/c.snap".to_owned() };
        let check = Command::Check { recordings: vec!["/a.jsonl".to_owned()], extent: Extent::Part };
        let requests = [(Command::Test, Overrides::default()), (replay, full()), (check, Overrides::default())];
        for request in requests.map(|(command, overrides)| Request::new(command, overrides)) {
            request.save(&path).unwrap();
            assert_eq!(Request::load(&path).unwrap(), request);
        }
        let left: Vec<_> = fs::read_dir(directory.path()).unwrap().collect();
        assert_eq!(left.len(), 1, "no temporary file stays behind");
    }

    #[test]
    fn only_what_is_overridden_is_written() {
        let overrides = Overrides { seed: Some(7), ..Overrides::default() };
        let json = serde_json::to_string(&Request::new(Command::Test, overrides)).unwrap();
        assert_eq!(json, r#"{"version":11,"command":"test","overrides":{"seed":7}}"#);
    }

    #[test]
    fn another_version_is_named_before_anything_else_is_looked_at() {
        let text = crate::protocol::read::<Request>(r#"{"version":8,"verb":"dance"}"#).unwrap_err();
        assert!(text.starts_with("has protocol version 8 instead of 11"), "{text}");
    }

    #[test]
    fn errors_name_the_file_and_what_is_wrong() {
        let directory = tempfile::tempdir().unwrap();
        let path = directory.path().join("request.json");
        assert!(Request::load(&path).unwrap_err().starts_with("cannot read the request "));
        fs::write(&path, r#"{"version":11,"command":"test","overrides":{"max_delay":3}}"#).unwrap();
        let text = Request::load(&path).unwrap_err();
        assert!(text.contains("unknown field `max_delay`"), "{text}");
        assert!(text.contains("request.json"), "{text}");
    }
}
