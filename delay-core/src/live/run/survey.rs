//! Executes a path again to survey its tasks: see `task/survey.rs`.

use super::Live;
use crate::live::task::survey::Survey;
use delay_formats::settings::splits::{Class, Origin, Splits};

impl Survey {
    /// Executes the present path once more.
    fn of(live: &mut Live<'_>) -> Self {
        let path = live.path.clone();
        live.outside_mut().survey = Some(Self::default());
        // A program that does not repeat itself is reported by the search.
        let _ = live.go_to(&path, &[]);
        live.outside_mut().survey.take().unwrap_or_default()
    }
}

impl Live<'_> {
    /// Whether polls of tasks on the present path leave thread-locals changed.
    pub fn changes_locals(&mut self) -> bool {
        Survey::of(self).changes_locals
    }

    /// Executes the present path twice more. Returns the splits that rule others out.
    pub fn survey(&mut self) -> Splits {
        let (mut first, second) = (Survey::of(self), Survey::of(self));
        for (process, polled) in &first.polled {
            let again = second.polled.get(process).map_or(&[][..], Vec::as_slice);
            for at in (0..polled.len().max(again.len())).filter(|at| polled.get(*at) != again.get(*at)) {
                for (_, site) in polled.get(at).into_iter().chain(again.get(at)) {
                    first.found.insert(Class::Shuffled.at(Origin::of(*site)));
                }
            }
        }
        first.found
    }
}
