//! What a statement says about symbolic inputs, and about the depth-first search.

use super::Coverage;
use crate::{
    coverage::{Gap, InputTotals},
    verdict::Stop,
};

/// The most places in one line.
const PLACES_MAX: usize = 12;

impl Coverage {
    /// Whether some values of the inputs were left out.
    pub fn has_input_gaps(&self) -> bool {
        self.totals.inputs.as_ref().is_some_and(|inputs| inputs.gaps.iter().any(|places| !places.is_empty()))
    }

    /// The assumptions that ended executions, if none came to its own end.
    pub fn vain_assumptions(&self) -> Option<String> {
        let inputs = self.totals.inputs.as_ref().filter(|inputs| !inputs.has_kept && self.truncated == 0)?;
        let is_plain = !inputs.gaps[Gap::Plain as usize].is_empty();
        let hint =
            if is_plain { "\n  hint: a plain integer takes a few values; `assume` only narrows a `Sym`" } else { "" };
        places(inputs.discarded.iter()).map(|places| places + hint)
    }

    pub(super) fn depth_first(&self, stop: &Stop) -> String {
        let counts = self.executions_and_transitions();
        match stop {
            Stop::Exhausted if self.leaves_nothing_out() && self.has_movers => {
                format!("every execution visited up to the order of independent steps: {counts}")
            }
            Stop::Exhausted if self.leaves_nothing_out() => format!("every execution visited: {counts}"),
            _ => format!("{counts} visited, depth first"),
        }
    }

    pub(super) fn of_inputs(&self, stop: &Stop, add: &mut impl FnMut(String)) {
        let Some(inputs) = &self.totals.inputs else { return };
        let InputTotals { branches, .. } = &**inputs;
        let (taken, all) = inputs.taken();
        let values =
            if self.is_complete(stop) { "for all values of the inputs" } else { "for some values of the inputs" };
        add(if all == 0 {
            values.to_owned()
        } else {
            format!("{values}: {taken} of {all} branches on them were taken")
        });
        for outcome in [true, false] {
            let missed = branches.iter().filter(|(_, seen)| !seen[usize::from(outcome)]);
            if let Some(places) = places(missed.map(|(place, _)| place)) {
                add(format!("never {outcome}: {places}"));
            }
        }
        self.gaps_of_inputs(add);
    }

    pub(super) fn gaps_of_inputs(&self, add: &mut impl FnMut(String)) {
        let Some(InputTotals { gaps, .. }) = self.totals.inputs.as_deref() else { return };
        for gap in Gap::ALL {
            let Some(places) = places(gaps[gap as usize].iter()) else {
                continue;
            };
            let why = match gap {
                Gap::Plain => {
                    "an input was converted to a plain integer (keep it a `Sym`, or `assume` a small range of the `Sym` first)"
                }
                Gap::Solver => "the solver gave up",
                Gap::Uninterruptible => {
                    "only one outcome of a comparison could be tried (move the comparison out of a destructor, and away from a pending `choose` or a contended std lock)"
                }
                Gap::Ways => "an assumption or an invariant has too many branches",
            };
            add(format!("some values of the inputs were not tried, because {why}: {places}"));
        }
    }
}

fn places<'p>(places: impl Iterator<Item = &'p String>) -> Option<String> {
    let places: Vec<&str> = places.map(String::as_str).collect();
    let (named, more) = places.split_at(places.len().min(PLACES_MAX));
    let more = if more.is_empty() { String::new() } else { format!(" and {} more", more.len()) };
    (!named.is_empty()).then(|| named.join(", ") + &more)
}
