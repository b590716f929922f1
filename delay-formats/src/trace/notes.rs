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
}

/// An event.
#[derive(Clone, Debug, Serialize, Deserialize)]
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
        let note = |super::Line { step, process, text }| Note { step, process, text, place: None, sent: None };
        Self {
            violation: trace.violation.clone(),
            chosen: trace.schedule.iter().map(|deviation| deviation.process.clone()).collect(),
            events: trace.events.iter().cloned().map(note).collect(),
            monitors: Vec::new(),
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
