//! Decides whether a failure is within the test's `max_delays`.
//!
//! Exhaustive searches and their claims count delays. But a stall costs a delay for each timer that fires meanwhile, so by default
//! the verdict on a failure counts the deviations of its minimised schedule instead.

use crate::replay::story::Unit;
use delay_formats::{
    coverage::count,
    protocol::BEYOND_BOUND,
    settings::{ConfigError, either},
};
use std::str::FromStr;

/// What a test does about failures with more delays than its `max_delays`.
#[derive(Clone, Copy, PartialEq, Eq, Debug, Default)]
#[non_exhaustive]
pub enum BeyondBound {
    /// Samples may exceed the bound. A failure there is reported as a risk, however few deviations it has.
    Warn,
    /// Samples may exceed the bound, and a failure there fails the test.
    Deny,
    /// No sample exceeds the bound.
    Off,
    /// Samples may exceed the bound. A failure there fails the test if its minimised schedule has at most `max_delays` *deviations*:
    /// stalls, faults and other choices, each of which counts once. A failure with more deviations is reported as a risk.
    #[default]
    Auto,
}

impl FromStr for BeyondBound {
    type Err = ConfigError;

    fn from_str(text: &str) -> Result<Self, ConfigError> {
        match text {
            "auto" => Ok(Self::Auto),
            "warn" => Ok(Self::Warn),
            "deny" => Ok(Self::Deny),
            "off" => Ok(Self::Off),
            _ => Err(ConfigError::new("beyond_bound", text, &either(&BEYOND_BOUND))),
        }
    }
}

/// How far a failing schedule is from the default schedule, by both measures.
#[derive(Clone, Copy, Debug)]
pub(super) struct Distance {
    pub(super) delays: u64,
    pub(super) deviations: u64,
}

/// A test's `max_delays` and `beyond_bound`.
#[derive(Clone, Copy, Debug)]
pub(super) struct Bound {
    pub(super) max_delays: Option<u32>,
    pub(super) level: BeyondBound,
}

impl Bound {
    /// Whether samples may spend more delays than `max_delays`.
    pub(super) fn may_be_exceeded(self) -> bool {
        self.max_delays.is_some() && self.level != BeyondBound::Off
    }

    /// Whether the verdict counts deviations instead of delays.
    fn counts_deviations(self) -> bool {
        self.max_delays.is_some() && matches!(self.level, BeyondBound::Auto | BeyondBound::Deny)
    }

    pub(super) fn is_denied(self) -> bool {
        self.level == BeyondBound::Deny
    }

    /// Whether the failure has more delays than `max_delays`, so that the user can accept it.
    pub(super) fn has_extra_delays(self, distance: Distance) -> bool {
        self.max_delays.is_some_and(|limit| distance.delays > u64::from(limit))
    }

    fn has_extra_deviations(self, distance: Distance) -> bool {
        self.max_delays.is_some_and(|limit| distance.deviations > u64::from(limit))
    }

    /// Whether the failure is within the bound.
    pub(super) fn includes(self, distance: Distance) -> bool {
        !self.has_extra_delays(distance) || self.counts_deviations() && !self.has_extra_deviations(distance)
    }

    /// The unit in which a report has to state a failure's distance. `None` if the bound plays no part in the report.
    pub(super) fn unit(self, distance: Distance) -> Option<Unit> {
        self.has_extra_delays(distance).then_some(if self.counts_deviations() {
            Unit::Deviations
        } else {
            Unit::Delays
        })
    }

    /// Says why a failure with more delays than `max_delays` is within the bound, if it is.
    pub(super) fn reason_to_include(self, distance: Distance) -> Option<String> {
        let limit = self.max_delays.filter(|_| self.has_extra_delays(distance) && self.includes(distance))?;
        let deviations = count(distance.deviations, "deviation");
        Some(format!("this schedule has {deviations}, and `max_delays` is {limit}; each stall or fault counts once"))
    }

    /// Says why a failure is beyond the bound.
    pub(super) fn excess(self, distance: Distance) -> String {
        let limit = self.max_delays.unwrap_or_else(|| crate::bug!("a failure exceeds a bound that is not set"));
        let excess = |size: String| format!("a schedule with {size} fails, but `max_delays` is {limit}");
        if self.counts_deviations() {
            excess(count(distance.deviations, "deviation"))
        } else {
            excess(count(distance.delays, "delay")) + ", and `beyond_bound = \"warn\"` counts every delay"
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_auto_and_deny_count_deviations() {
        let includes = |delays, deviations| {
            [BeyondBound::Auto, BeyondBound::Deny, BeyondBound::Warn, BeyondBound::Off]
                .map(|level| Bound { max_delays: Some(3), level }.includes(Distance { delays, deviations }))
        };
        assert_eq!(includes(3, 3), [true; 4]);
        assert_eq!(includes(12, 3), [true, true, false, false]);
        assert_eq!(includes(12, 4), [false; 4]);
    }
}
