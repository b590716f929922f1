//! Saves a long search to a file now and then, so that a later run can resume it. Such a file is a *checkpoint*. Read this file first,
//! then `format.rs`. The public function `checkpoint`, which a test's tasks can call, has nothing to do with these files.
//!
//! A save needs memory for 8 more bytes per state (16 with `fingerprints = 128`), and for the path to each unfinished
//! state. The file is replaced atomically, a damaged file is refused, and shards can share a directory.
//!
//! A resumed search finds a failure again, rechecks only the states that it has skipped itself, and may repeat up to
//! 4,096 samples.
//!
//! Invariants:
//! - Even if the search is stopped or killed, the file holds one whole checkpoint: the new one or the one before it.
//! - Only the same search can resume a checkpoint: the same test, binary and shard, and the same settings except for the limits on how far
//!   to search. Nothing is guessed, and a file that is not understood is never overwritten.
//! - A changed program is detected in two ways: by its binary before anything runs, and by the states that the saved paths lead to.

mod format;
#[cfg(test)]
mod tests;

use super::unconfined::Unconfined;
use delay_explorers::search::saved::Saved;
use delay_formats::{
    coverage::Coverage,
    protocol::Shard,
    settings::{Premises, Reduction, splits::Splits},
    trace::{TestName, pin, temporary},
};
use format::Head;
use serde::{Deserialize, Serialize};
use std::{
    collections::BTreeMap,
    env, io,
    path::{Path, PathBuf},
    sync::{Mutex, PoisonError},
    time::Duration,
};

/// Settings that may be others when a search goes on: how far, and for how long.
const FREE: [&str; 4] = ["budget", "max_cache", "max_delays", "max_states"];

/// Where searches are to be saved.
#[derive(Clone, PartialEq, Eq, Debug)]
pub(super) struct Place {
    /// A file a test lies below it.
    pub(super) directory: PathBuf,
    /// How often.
    pub(super) every: Duration,
    /// A checkpoint that lies there is gone on from. Otherwise it is an error: a search that took long is not to be lost by a mistake.
    pub(super) resumes: bool,
}

/// What a checkpoint must be of.
#[derive(Clone, PartialEq, Eq, Debug, Serialize, Deserialize)]
pub(super) struct Subject {
    pub(super) test: TestName,
    pub(super) settings: BTreeMap<String, String>,
    pub(super) shard: Shard,
}

/// What a saved search assumed about the program. A resumed search must assume the same.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) struct Assumptions {
    pub(super) premises: Premises,
    pub(super) splits: Splits,
}

/// The checkpoint of a search.
#[derive(Debug)]
pub(super) struct Checkpoint {
    pub(super) path: PathBuf,
    pub(super) every: Duration,
    head: Head,
    files: Unconfined,
    /// What lay there, until a search goes on from it.
    found: Mutex<Option<(Assumptions, Saved)>>,
    /// Why it could not be saved the last time.
    problem: Mutex<Option<io::Error>>,
}

impl Checkpoint {
    /// Looks at what lies there, and makes sure that something can be saved.
    ///
    /// # Errors
    /// If the saved search cannot be resumed, or nothing can be saved there.
    pub(super) fn open(place: &Place, subject: &Subject) -> Result<Self, String> {
        let path = place.directory.join(&subject.test.package).join(file_name(subject));
        let shown = path.display();
        let exists = path.exists();
        if exists && !place.resumes {
            return Err(format!(
                "this test has a saved search already: {shown}\n  --resume (DELAY_RESUME=1) continues it; to start again, remove the file"
            ));
        }
        let found = exists.then(|| format::load(&path)).transpose();
        let found = found.map_err(|error| format!("cannot resume the saved search {shown}: {error}"))?;
        let binary = format::Digest::own()
            .map_err(|error| format!("cannot save the search to {shown}: the test binary cannot be read: {error}"))?;
        let head = Head { subject: subject.clone(), binary };
        if let Some((then, _, _)) = &found {
            is_of(&path, then, &head)?;
        }
        let found = found.map(|(_, assumptions, saved)| (assumptions, saved));
        // Made for the sake of its directory, and gone at once.
        temporary::beside(&path).map_err(|error| format!("cannot save the search to {shown}: {error}"))?;
        let (found, problem) = (Mutex::new(found), Mutex::new(None));
        Ok(Self { path, every: place.every, head, files: Unconfined::start(), found, problem })
    }

    /// What a person has to know before the search.
    pub(super) fn greeting(&self, place: &Place) -> Option<String> {
        let path = self.path.display();
        if self.is_resumed() {
            return Some(format!("resumes the saved search {path}"));
        }
        place.resumes.then(|| format!("starts from the beginning: there is no saved search {path} yet"))
    }

    /// Whether there is something to go on from.
    pub(super) fn is_resumed(&self) -> bool {
        self.found.lock().unwrap_or_else(PoisonError::into_inner).is_some()
    }

    /// What to go on from, once.
    pub(super) fn take(&self) -> Option<(Assumptions, Saved)> {
        self.found.lock().unwrap_or_else(PoisonError::into_inner).take()
    }

    /// Saves a search.
    pub(super) fn save(&self, assumptions: &Assumptions, saved: &Saved) {
        let problem = format::save(&self.files, &self.path, &self.head, assumptions, saved).err();
        *self.problem.lock().unwrap_or_else(PoisonError::into_inner) = problem;
    }

    /// What a person has to know after the search.
    pub(super) fn warning(&self, coverage: &Coverage) -> Option<String> {
        let path = self.path.display();
        let why = match (&coverage.lassos, coverage.reduction) {
            (Some(_), _) => Some("the test has a liveness monitor, and the search for its loops cannot be saved"),
            (None, reduction) => {
                (reduction != Reduction::None).then_some("a search with partial-order reduction cannot be saved")
            }
        };
        if let Some(why) = why {
            return Some(format!("the search was not saved: {why}"));
        }
        let problem = self.problem.lock().unwrap_or_else(PoisonError::into_inner);
        problem.as_ref().map(|error| format!("the final state of the search could not be saved to {path}: {error}"))
    }
}

/// `crate__test.checkpoint`, or `crate__test.2-of-4.checkpoint`.
fn file_name(subject: &Subject) -> String {
    let shard = match subject.shard {
        Shard::WHOLE => String::new(),
        shard => format!(".{}-of-{}", shard.number(), shard.of()),
    };
    format!("{}{shard}.checkpoint", pin::file_stem(&subject.test))
}

/// Whether a checkpoint is of this search.
fn is_of(path: &Path, then: &Head, now: &Head) -> Result<(), String> {
    let (path, is_same_binary) = (path.display(), then.binary == now.binary);
    let (then, now) = (&then.subject, &now.subject);
    let other = |what: &str, then: String, now: String| {
        Err(format!(
            "the saved search {path} has other settings: {what} was {then}, now it is {now}\n  use the earlier setting, or remove the file to start again"
        ))
    };
    if then.test != now.test {
        let name = |test: &TestName| format!("{}::{}::{}", test.package, test.krate, test.path);
        return other("the test", name(&then.test), name(&now.test));
    }
    if then.shard != now.shard {
        return other("the shard", then.shard.to_string(), now.shard.to_string());
    }
    let names = then.settings.keys().chain(now.settings.keys()).filter(|name| !FREE.contains(&name.as_str()));
    let value = |of: &Subject, name: &String| of.settings.get(name).map_or("not set", String::as_str).to_owned();
    for name in names {
        let (was, is) = (value(then, name), value(now, name));
        if was != is {
            return other(&format!("the setting {name}"), was, is);
        }
    }
    if !is_same_binary {
        return Err(format!(
            "the test binary has changed since the search {path} was saved, so the saved states do not apply to it\n  resume with the earlier binary, or remove the file to start again"
        ));
    }
    Ok(())
}

/// The directory of a place that was given as text; a relative one is below the present directory.
pub(super) fn directory(text: &str) -> PathBuf {
    env::current_dir().map_or_else(|_| PathBuf::from(text), |here| here.join(text))
}
