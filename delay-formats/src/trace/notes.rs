//! What a report knows and a trace leaves out because edits change it: derived names, source lines, the states of monitors.
//!
//! Notes are a cache for diagrams. Their file is named after the whole text of the trace, so it cannot belong to another one.

use super::{Trace, pin, text};
use serde::{Deserialize, Serialize};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The notes on one trace.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Notes {
    /// The lines of the violation.
    pub violation: Vec<String>,
    /// The task that moves at each deviation.
    pub chosen: Vec<String>,
    /// The events.
    pub events: Vec<Note>,
    /// In the order of their steps.
    pub monitors: Vec<MonitorState>,
    /// The deviations of an unchanged test, such as "1 fault and 2 delays".
    pub deviations: Option<String>,
    /// A similar execution of an unchanged test that passes.
    pub passing: Option<Passing>,
}

/// The execution that a failing one is compared with.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Passing {
    /// The lines that say how the two differ.
    pub why: Vec<String>,
    /// Its events.
    pub events: Vec<Note>,
}

/// What is special about an event of an unchanged test.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub enum Mark {
    /// An injected fault.
    Fault,
    /// Any other deviation.
    Delay,
    /// The failing and the passing execution differ here.
    Difference,
}

/// A connection to a real server.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Connection {
    /// From 1.
    pub number: u32,
    /// The name of the server.
    pub server: String,
}

/// An event.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Note {
    /// Its step.
    pub step: u64,
    /// Its task.
    pub process: String,
    /// What happened.
    pub text: String,
    /// `file:line`.
    pub place: Option<String>,
    /// The step in which its message was sent.
    pub sent: Option<u64>,
    /// The source code at its places, each line after its `file:line`.
    pub source: Option<String>,
    /// The connection that carries its statement, or that the server closes.
    pub connection: Option<Connection>,
    /// Present if it stands out.
    pub mark: Option<Mark>,
}

/// A monitor after it was registered or has heard an event.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MonitorState {
    /// The step.
    pub step: u64,
    /// The monitor's number.
    pub monitor: usize,
    /// Its name and state.
    pub text: String,
}

impl Notes {
    /// Only what the trace itself holds.
    pub fn bare(trace: &Trace) -> Self {
        let note = |super::Line { step, process, text }| Note { step, process, text, ..Note::default() };
        Self {
            violation: trace.violation.clone(),
            chosen: trace.schedule.iter().map(|deviation| deviation.process.clone()).collect(),
            events: trace.events.iter().cloned().map(note).collect(),
            monitors: Vec::new(),
            deviations: None,
            passing: None,
        }
    }

    /// The notes on `trace` in a directory of traces, if there are any that this version can read.
    pub fn load(directory: &Path, trace: &Trace) -> Option<Self> {
        serde_json::from_slice(&fs::read(file(directory, trace)).ok()?).ok()
    }

    /// Saves them where [`Self::load`] looks.
    pub fn save(&self, directory: &Path, trace: &Trace) -> Result<(), pin::PinError> {
        pin::save(&file(directory, trace), &serde_json::json!(self).to_string())
    }
}

fn file(directory: &Path, trace: &Trace) -> PathBuf {
    directory.join("notes").join(format!("{}@{}.json", pin::file_stem(&trace.test), pin::digest(&text::print(trace))))
}
