//! How a search ends, as the harness hears it. Users see a [`Stop`].

use super::{Finding, Stop, Violation};
use crate::settings::Premises;

/// The result of one search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Conclusion {
    /// The search has stopped under assumptions that held.
    Finished(Stop),
    /// The search has to restart with these premises. If they are the premises that it had, the search lacks splits.
    Refuted(Premises),
    /// The program does what no search can follow.
    Unsupported(Unsupported),
}

/// Why a search has stopped at something that it cannot follow. The test is then open, whatever its budget.
#[derive(Clone, PartialEq, Eq, Debug)]
#[non_exhaustive]
pub enum Unsupported {
    /// A poll of this task does not return.
    Stuck(String),
    /// tokio would go on in this way, which the model does not have.
    Unmodelled(String),
    /// A monitor has reached this limit of its own.
    Undecided(String),
}

impl Conclusion {
    /// Whether it has finished without a finding or an error.
    #[inline]
    pub fn is_open(&self) -> bool {
        matches!(self, Self::Finished(stop) if stop.is_open())
    }

    /// Whether it has done all that it was asked to.
    #[inline]
    pub fn is_end(&self) -> bool {
        matches!(self, Self::Finished(stop) if stop.is_end())
    }

    /// The failure that it has found.
    #[inline]
    pub fn finding(&self) -> Option<&Finding> {
        if let Self::Finished(Stop::Found(finding)) = self { Some(finding) } else { None }
    }
}

impl PartialEq<Stop> for Conclusion {
    #[inline]
    fn eq(&self, stop: &Stop) -> bool {
        matches!(self, Self::Finished(own) if own == stop)
    }
}

impl From<Stop> for Conclusion {
    #[inline]
    fn from(stop: Stop) -> Self {
        Self::Finished(stop)
    }
}

/// Not all that ends an execution is a failure of the program.
impl From<Finding> for Conclusion {
    fn from(finding: Finding) -> Self {
        match finding.violation {
            Violation::Premises(premises) => Self::Refuted(premises),
            Violation::Stuck { process } => Self::Unsupported(Unsupported::Stuck(process)),
            Violation::Unmodelled { what } => Self::Unsupported(Unsupported::Unmodelled(what)),
            violation @ Violation::Undecided { .. } => Self::Unsupported(Unsupported::Undecided(violation.to_string())),
            _ => Self::Finished(Stop::Found(finding)),
        }
    }
}
