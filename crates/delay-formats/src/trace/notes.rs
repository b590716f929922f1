//! What a report knows and a trace leaves out because edits change it: derived names, source lines, the states of monitors.
//!
//! Notes are a cache for diagrams. Their file is named after the whole text of the trace, so it cannot belong to another one.

use super::{Line, Trace, pin, text};
use crate::{
    event::{Action, Event, Mark},
    report::{Report, Row},
};
use serde::{Deserialize, Serialize};
use std::{
    fs,
    path::{Path, PathBuf},
};

/// The notes on one trace.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Notes {
    /// What stands above the diagram: the violation, and perhaps the waits and the state of the disk.
    pub head: Report,
    /// The paragraph `why:` of the report.
    #[serde(default)]
    pub why: Report,
    /// The task that moves at each deviation.
    pub chosen: Vec<String>,
    /// The events.
    pub events: Vec<Event>,
    /// In the order of their steps.
    pub monitors: Vec<MonitorState>,
    /// The deviations of an unchanged test, such as "1 fault and 2 delays".
    pub deviations: Option<String>,
    /// The events of a similar execution of an unchanged test that passes.
    pub passing: Option<Vec<Event>>,
}

/// A monitor after it was registered or has heard an event.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct MonitorState {
    /// The step.
    pub step: u64,
    /// The monitor's number.
    pub monitor: usize,
    /// The monitor's name and state.
    pub text: String,
}

impl Notes {
    /// Only what the trace itself holds.
    pub fn bare(trace: &Trace) -> Self {
        let event = |(line, action): (&Line, Action)| Event {
            step: line.step,
            process: line.process.clone(),
            action,
            mark: (trace.is_unchanged() && line.is_delay()).then_some(Mark::Delay),
            ..Event::default()
        };
        Self {
            head: trace.violation.iter().map(Row::verbatim).collect::<Vec<_>>().into(),
            why: Report::default(),
            chosen: trace.schedule.iter().map(|deviation| deviation.process.clone()).collect(),
            events: trace.events.iter().zip(trace.actions()).map(event).collect(),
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
