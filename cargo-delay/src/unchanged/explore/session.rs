//! What all requests for one unchanged test need: its driver, the names in its binary, and the way back to the runner.

use super::{budget, lazy_names::LazyNames, server::Server, story::Story};
use crate::suite::job::Job;
use delay_binaries::names::Names;
use delay_driver::{
    driver::{Driver, Runner as _, accepted::Accepted},
    execution::Execution,
    need::Need,
};
use delay_formats::{
    protocol::{Emitter, ErrorKind, Overrides, Summary, Terms, Verdict},
    trace::pin::Pin,
};
use std::{io, mem, path::Path, rc::Rc};

/// The result of a request.
pub(super) struct Ended {
    pub(super) verdict: Verdict,
    /// The whole statement, for `-v` and the JSON.
    pub(super) details: String,
    /// The short form, if the details are more than one line.
    pub(super) summary: Option<Summary>,
    /// Why the test was not explored, if it was not.
    pub(super) obstacle: Option<String>,
}

impl Ended {
    pub(super) fn new(verdict: Verdict, details: &str) -> Self {
        Self { verdict, details: details.to_owned(), summary: None, obstacle: None }
    }
}

/// The findings of the test so far.
#[derive(Default)]
pub(super) struct Reported {
    /// How the search has come upon each distinct failure.
    pub(super) origins: Vec<String>,
    /// How many failures have turned out to be known once they were minimised.
    pub(super) repetitions: usize,
    /// The titles of the failures and the risks.
    pub(super) titles: Vec<String>,
    /// The pins that have recorded a failure, and whose own search has not shown that failure.
    pub(super) passed_pins: Vec<Pin>,
}

pub(super) struct Session {
    pub(super) job: &'static Job,
    pub(super) emitter: &'static Emitter,
    pub(super) driver: Driver<Server>,
    /// When the runner is to end this process and the test's, and what an `OPEN` result means.
    pub(super) terms: Terms,
    pub(super) reported: Reported,
    pub(super) names: LazyNames,
}

impl Session {
    pub(super) fn start(
        job: &'static Job,
        emitter: &'static Emitter,
        flags: &Overrides,
        scratch: &Path,
    ) -> io::Result<Self> {
        let (budget, terms) = budget::resolve(flags, job).map_err(io::Error::other)?;
        let mut driver = Driver::new(Server::start(job, emitter, scratch)?, budget);
        driver.conditions.add(&job.conditions);
        driver.accepted = Accepted::new(&flags.accepted_findings);
        if job.policy.accepts_new_risks {
            driver.accepted.include_new_risks();
        }
        let names = driver.runner.names.clone();
        Ok(Self { job, emitter, driver, terms, reported: Reported::default(), names })
    }

    /// A session that has been granted a further `need`, and knows nothing of this one's executions.
    pub(super) fn anew_with(self, need: Need, flags: &Overrides) -> io::Result<Self> {
        let Self { job, emitter, driver, reported, .. } = self;
        let Server { scratch, request, terms, .. } = &driver.runner;
        let (scratch, request, terms) = (scratch.clone(), request.clone(), terms.clone());
        let granted = driver.granted.iter().cloned().chain([need]).collect();
        // The old server has to give up its locks and its files first.
        drop(driver);
        let reported = Reported { passed_pins: Vec::new(), ..reported };
        let mut new = Self { reported, ..Self::start(job, emitter, flags, &scratch)? };
        (new.driver.runner.request, new.driver.runner.terms, new.driver.granted) = (request, terms, granted);
        new.driver.runner.renew_deadline();
        Ok(new)
    }

    /// Does `work` as if no finding were accepted.
    pub(super) fn without_accepted<T>(&mut self, work: impl FnOnce(&mut Self) -> T) -> T {
        let accepted = mem::take(&mut self.driver.accepted);
        let result = work(self);
        self.driver.accepted = accepted;
        result
    }

    /// Reads the debug information at the first call.
    pub(super) fn names(&self) -> io::Result<Rc<Names>> {
        self.names.get(self.job)
    }

    /// The story of an `execution` that follows a trace with this `title`.
    pub(super) fn titled_story<'e>(&self, execution: &'e Execution, title: Option<&String>) -> io::Result<Story<'e>> {
        Ok(Story::titled(&self.names()?, execution, title, !self.job.servers.is_empty()))
    }

    pub(super) fn denies_inconclusive(&self) -> bool {
        self.terms.error_if_open.is_some()
    }

    /// An `OPEN` result whose cause is the first line of `details`.
    pub(super) fn inconclusive(&self, details: &str) -> Ended {
        self.inconclusive_because(details.lines().next().unwrap_or_default(), details)
    }

    /// The `OPEN` result of a test that no search has run for. `why` is one line, which advice may follow.
    pub(super) fn not_explored(&self, why: &str) -> Ended {
        Ended { obstacle: why.lines().next().map(str::to_owned), ..self.inconclusive(&format!("not explored: {why}")) }
    }

    /// An `OPEN` result, or an error if the user denies those.
    pub(super) fn inconclusive_because(&self, cause: &str, details: &str) -> Ended {
        let verdict = if self.denies_inconclusive() && !self.driver.runner.is_interrupted() {
            let message = format!("{cause}\n  this is an error because `inconclusive` is \"deny\"");
            Verdict::Error { kind: ErrorKind::Inconclusive, message }
        } else {
            Verdict::Unfinished
        };
        Ended { verdict, details: details.to_owned(), summary: Some(cause.to_owned().into()), obstacle: None }
    }
}
