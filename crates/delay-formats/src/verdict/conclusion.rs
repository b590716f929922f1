//! How a search ends, as the harness hears it. Users see a [`Stop`].

use super::{Finding, Stop, Unsupported, Violation};
use crate::settings::Premises;

/// The result of one search.
#[derive(Clone, PartialEq, Eq, Debug)]
pub enum Conclusion {
    /// The search has stopped under assumptions that held.
    Finished(Stop),
    /// The search has to restart with these premises. If they are the premises that it had, the search lacks splits.
    Refuted(Premises),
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
            Violation::Stuck { process } => Stop::Unsupported(Unsupported::Stuck(process)).into(),
            Violation::Unmodelled { what } => Stop::Unsupported(Unsupported::Unmodelled(what)).into(),
            violation @ Violation::Undecided { .. } => {
                Stop::Unsupported(Unsupported::Undecided(violation.to_string())).into()
            }
            _ => Self::Finished(Stop::Found(finding)),
        }
    }
}
