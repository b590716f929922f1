//! Describes, for a report, how the files after a trial differ from those that clean runs of its command leave.

use delay_sim::wire::{ChangedFile, Contents};

/// What has become of a file. The worst comes first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Debug)]
pub enum Harm {
    /// Data that existed before the command is gone, together with its file.
    Destroyed,
    /// The file of such data is empty, or was empty until the next run.
    Emptied,
    /// The file of such data has other contents than it should.
    Damaged,
    /// No older data is lost. The file is new or outdated, and another run has not repaired it.
    Unrepaired,
}

impl Harm {
    pub fn loses_older_data(self) -> bool {
        self != Self::Unrepaired
    }
}

/// The worst difference between the files after a trial and those after the nearest number of clean runs.
#[derive(Clone, Debug)]
pub struct Damage {
    pub harm: Harm,
    pub file: ChangedFile,
    /// What the file holds after so many `clean_runs`.
    pub expected: Contents,
    pub clean_runs: u64,
    /// The name of the older file whose data the command was to move to this one.
    pub source: Option<String>,
    /// How many other paths differ too.
    pub others: u64,
    /// The address of the workspace's code that has begun the harmful change, or 0.
    pub cause: u32,
}
