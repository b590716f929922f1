//! Why a search that found nothing is inconclusive.

use super::{Corner, Coverage};
use crate::verdict::Stop;

/// A reason not to take a green test for a pass.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Doubt {
    /// The search was stopped by a budget or interrupted.
    Unfinished,
    /// The code of a task had to be cut off.
    CutOff,
    /// Every execution was cut short.
    AllCut,
    /// Something other than the scheduler woke a task.
    Uncontrolled,
    /// The search ran out of states, but saw races that it could not explore.
    Races,
    /// Some values of the inputs were left out.
    Inputs,
    /// The program has a single execution.
    NoChoice,
    /// Some task never got a message through.
    OnlyFailures,
    /// A static can be set only once, so one order of the tasks that set it was tried.
    SetOnce,
    /// The body has returned in no execution, so its last checks never ran.
    NoReturn,
    /// No message has matched a link with faults of its own.
    UnmatchedLink,
    /// A scripted link has released its message in no execution.
    UnreleasedLink,
    /// A monitor has reached a limit of its own.
    Undecided,
    /// A `sometimes!` has held in no execution.
    UnmetCondition,
    /// A schedule has failed, and tokio's exact rules have neither confirmed nor ruled out that failure.
    Unconfirmed,
    /// None of the faults that `--faults` allows can happen in the program.
    IdleFaults,
}

impl Doubt {
    /// The start of the headline.
    pub fn label(self) -> String {
        format!("inconclusive ({})", self.reason())
    }

    /// The doubt in a few words.
    pub fn reason(self) -> &'static str {
        match self {
            Self::Unfinished => "the search did not finish",
            Self::CutOff => "a task does something that delay cannot follow",
            Self::AllCut => "no execution ended",
            Self::Uncontrolled => "code that delay does not control woke a task",
            Self::Races => "some races were not explored",
            Self::Inputs => "some inputs were not tried",
            Self::SetOnce => "only the first execution found a static `OnceLock` empty",
            Self::NoReturn => Corner::NoReturn.line(),
            Self::UnmatchedLink => "the faults of a link were never tried",
            Self::UnreleasedLink => "a held message was never released",
            Self::Undecided => "a monitor reached its limit",
            Self::UnmetCondition => "a `sometimes!` never held",
            Self::Unconfirmed => "a schedule failed, and that failure was neither confirmed nor ruled out",
            Self::IdleFaults => "the faults of --faults applied nowhere",
            Self::NoChoice => "there was nothing to schedule",
            Self::OnlyFailures => "a task's sends and receives all failed",
        }
    }

    /// Puts the reason in front of a coverage statement.
    pub fn qualify(self, statement: &str) -> String {
        format!("{}: {statement}", self.label())
    }
}

impl Coverage {
    /// Returns the first doubt that follows from the numbers of a search that found nothing.
    pub fn doubt(&self, stop: &Stop) -> Option<Doubt> {
        self.doubt_beside(stop, self.passes_by_baseline(stop))
    }

    /// The same for `inconclusive = "deny"`, which asks for a search that finished: only a bound that the test has set is an answer.
    pub fn strict_doubt(&self, stop: &Stop) -> Option<Doubt> {
        self.doubt_beside(
            stop,
            self.passing_bound(stop).is_some()
                || stop.is_end() && self.max_delays.is_some() && self.passes_by_baseline(stop),
        )
    }

    fn doubt_beside(&self, stop: &Stop, has_answer: bool) -> Option<Doubt> {
        let is_waiting = self.has_met(Corner::LongBody) && self.baseline.as_ref().is_some_and(|it| it.pending == 0);
        let (requested, possible) = (self.totals.requested_faults, self.totals.possible_faults);
        let doubts = [
            (self.has_met(Corner::Unconfirmed), Doubt::Unconfirmed),
            (self.has_met(Corner::Undecided), Doubt::Undecided),
            (self.has_cut_off(), Doubt::CutOff),
            (is_waiting && matches!(stop, Stop::Time | Stop::States), Doubt::NoReturn),
            (!stop.is_end() && !has_answer, Doubt::Unfinished),
            (
                self.is_all_cut() && !has_answer || self.vain_assumptions().is_some() && !self.relies_on_other_shards(),
                Doubt::AllCut,
            ),
            (self.totals.foreign_wakes > 0, Doubt::Uncontrolled),
            (self.totals.merged_ops && *stop == Stop::Exhausted, Doubt::Races),
            (self.has_met(Corner::SetOnce), Doubt::SetOnce),
            (self.unmatched_link().is_some(), Doubt::UnmatchedLink),
            (self.unreleased_link().is_some(), Doubt::UnreleasedLink),
            (self.has_input_gaps(), Doubt::Inputs),
            (self.unmet_conditions().is_some(), Doubt::UnmetCondition),
            (requested != 0 && requested & possible == 0, Doubt::IdleFaults),
            // A shard's share may be empty.
            (!self.met_choice && !self.is_partial() && self.totals.inputs.is_none(), Doubt::NoChoice),
        ];
        doubts.into_iter().find_map(|(holds, doubt)| holds.then_some(doubt))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::settings::Settings;

    #[test]
    fn each_gap_in_a_search_is_a_doubt() {
        let doubt = |stop, change: fn(&mut Coverage)| {
            let mut coverage = Coverage { met_choice: true, ..Coverage::new(&Settings::default()) };
            change(&mut coverage);
            coverage.doubt(&stop)
        };
        assert_eq!(doubt(Stop::Exhausted, |_| ()), None);
        assert_eq!(doubt(Stop::Delays, |it| (it.truncated, it.executions) = (1, 1)), None);
        assert_eq!(doubt(Stop::Time, |_| ()), Some(Doubt::Unfinished));
        assert_eq!(doubt(Stop::Exhausted, |it| it.truncated = 1), Some(Doubt::AllCut));
        assert_eq!(doubt(Stop::Samples, |it| it.totals.foreign_wakes = 1), Some(Doubt::Uncontrolled));
        assert_eq!(doubt(Stop::Exhausted, |it| it.totals.merged_ops = true), Some(Doubt::Races));
        assert_eq!(doubt(Stop::Exhausted, |it| it.met_choice = false), Some(Doubt::NoChoice));
    }
}
