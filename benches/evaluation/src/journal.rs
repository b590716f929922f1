//! The runs made so far, one JSON line each. A run that is in the file is not made again, so an evaluation resumes.

use delay::{Measured, Report, Stop};
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    fs::{self, File},
    io::{self, Write},
    path::Path,
    time::Duration,
};

/// Names a run.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Debug, Serialize, Deserialize)]
pub(crate) struct Key {
    pub(crate) program: String,
    pub(crate) search: String,
    pub(crate) seed: u64,
}

impl Key {
    pub(crate) fn new(program: &str, search: &str, seed: u64) -> Self {
        Self { program: program.to_owned(), search: search.to_owned(), seed }
    }
}

/// Why a run ended.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum End {
    Found,
    /// The search visited everything, or everything within its delay bound.
    Exhausted,
    Time,
    Memory,
    /// The run's process ended without an answer.
    Died,
    /// The search stopped early without a verdict. Only the scoreboard records such a run.
    Undecided,
}

/// What a search that found nothing says about the program.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(crate) enum Claim {
    Open,
    /// A `PASS` that covers no bound on delays.
    Baseline,
    /// A `PASS` that covers a bound of at least one delay, or every state.
    Bounded,
}

impl Claim {
    pub(crate) fn of(report: &Report) -> Self {
        let Report { coverage, stop, .. } = report;
        if coverage.doubt(stop).is_some() {
            Self::Open
        } else if report.is_complete() || *stop == Stop::Delays || coverage.bounds().any(|bound| bound.delays > 0) {
            Self::Bounded
        } else {
            Self::Baseline
        }
    }
}

/// What a run took.
#[derive(Clone, Copy, PartialEq, Debug, Serialize, Deserialize)]
pub(crate) struct Run {
    pub(crate) end: End,
    pub(crate) schedules: u64,
    /// Of all its searches, and of the last one.
    pub(crate) states: u64,
    pub(crate) last_states: u64,
    pub(crate) steps: u64,
    pub(crate) seconds: f64,
    /// Of the failing execution.
    pub(crate) delays: u64,
    pub(crate) length: u64,
    /// Outcomes of comparisons on symbolic inputs: those taken, and all.
    #[serde(default)]
    pub(crate) branches: (usize, usize),
    /// The bytes that it was allowed, if the journal says so.
    pub(crate) memory_max: Option<u64>,
    /// Only the scoreboard records the claim.
    pub(crate) claim: Option<Claim>,
}

impl Run {
    /// One whose process has told nothing.
    pub(crate) fn without_counts(end: End, time: Duration) -> Self {
        Self {
            end,
            schedules: 0,
            states: 0,
            last_states: 0,
            steps: 0,
            seconds: time.as_secs_f64(),
            delays: 0,
            length: 0,
            branches: (0, 0),
            memory_max: None,
            claim: None,
        }
    }

    /// What has cut it short, other than time.
    pub(crate) fn mishap(&self) -> Option<String> {
        match (self.end, self.memory_max) {
            (End::Memory, Some(bytes)) => Some(format!("out of memory ({} MiB)", bytes >> 20)),
            (End::Memory, None) => Some("out of memory".to_owned()),
            (End::Died, _) => Some("died".to_owned()),
            (End::Undecided, _) => Some("without a verdict".to_owned()),
            (End::Found | End::Exhausted | End::Time, _) => None,
        }
    }

    /// Fails if the search has no verdict, as for a program that is not deterministic.
    pub(crate) fn of(Measured { report, executions, steps, states, time, .. }: &Measured) -> Result<Self, String> {
        let end = match &report.stop {
            Stop::Found(_) => End::Found,
            Stop::Exhausted if !report.is_complete() => return Err(report.sentences()),
            Stop::Exhausted | Stop::Delays => End::Exhausted,
            Stop::Time | Stop::Samples | Stop::Unsupported(_) => End::Time,
            Stop::Memory | Stop::States => End::Memory,
            other => return Err(format!("{other:?}")),
        };
        let (delays, length) =
            report.failure.as_ref().map_or((0, 0), |failure| (failure.trace.delays, failure.trace.steps));
        let (last_states, seconds) = (report.coverage.states, time.as_secs_f64());
        Ok(Self {
            end,
            schedules: *executions,
            states: *states,
            last_states,
            steps: *steps,
            seconds,
            delays,
            length,
            branches: (0, 0),
            memory_max: None,
            claim: None,
        })
    }
}

#[derive(Serialize, Deserialize)]
struct Line {
    #[serde(flatten)]
    key: Key,
    #[serde(flatten)]
    run: Run,
    commit: String,
}

#[derive(Debug)]
pub(crate) struct Journal {
    file: File,
    /// The commit of this build.
    commit: String,
    runs: BTreeMap<Key, Run>,
    /// Those of the recorded runs, oldest first.
    pub(crate) commits: Vec<String>,
}

impl Journal {
    pub(crate) fn open(path: &Path, commit: String) -> io::Result<Self> {
        fs::create_dir_all(path.parent().unwrap_or(path))?;
        let file = File::options().create(true).append(true).open(path)?;
        file.try_lock().map_err(|_| io::Error::other("another evaluation is using it"))?;
        let text = fs::read_to_string(path)?;
        // A run that was killed may have left half a line.
        let whole = text.rfind('\n').map_or(0, |last| last + 1);
        file.set_len(whole as u64)?;
        let mut journal = Self { file, commit, runs: BTreeMap::new(), commits: Vec::new() };
        for line in text[..whole].lines() {
            journal.note(serde_json::from_str(line)?);
        }
        Ok(journal)
    }

    pub(crate) fn get(&self, key: &Key) -> Option<Run> {
        self.runs.get(key).copied()
    }

    pub(crate) fn add(&mut self, key: Key, run: Run) -> io::Result<()> {
        let line = Line { key, run, commit: self.commit.clone() };
        self.file.write_all((serde_json::to_string(&line)? + "\n").as_bytes())?;
        self.note(line);
        Ok(())
    }

    fn note(&mut self, Line { key, run, commit }: Line) {
        self.runs.insert(key, run);
        if !self.commits.contains(&commit) {
            self.commits.push(commit);
        }
    }
}
