//! Describes, for a report, how the files after a trial differ from those that clean runs of its command leave.

use delay_sim::wire::{Change, ChangedFile, Contents};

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

/// Another file that explains the damage, by its name.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Related {
    /// The command was to move the data of this older file to the damaged one.
    Source(String),
    /// The damaged file fits the other number of clean runs, and this file does not.
    Conflict(String),
    /// The interrupted run has left this file, and has not got to the damaged one.
    Leftover(String),
}

/// The worst difference between the files after a trial and those after the nearest number of clean runs.
#[derive(Clone, Debug)]
pub struct Damage {
    pub harm: Harm,
    pub file: ChangedFile,
    /// What the file holds after so many `clean_runs`.
    pub expected: Contents,
    pub clean_runs: u64,
    pub related: Option<Related>,
    /// How many other paths differ too.
    pub others: u64,
    /// The harmful change. Its site is 0 if none of the workspace's code has made it.
    pub cause: Change,
    /// The command has gone on after a failed write, and has renamed the incomplete file. That write is then the cause.
    pub ignores_error: bool,
}
