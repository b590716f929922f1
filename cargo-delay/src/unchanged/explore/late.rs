//! The last search of a test: schedules in which one task is late, for a timer of another or for its own.

use super::{
    Ended, Session,
    execution::Execution,
    search::{OtherFlavor, Survey, found_after},
};
use crate::unchanged::risk::Risk;
use delay_sim::wire::{Fact, Settings, Switch};
use std::io;

/// One part in so many of a test's time and work is for this search.
pub(super) const SHARE: u32 = 6;

/// Those of the search, if a late task can make a difference to a test whose `first` execution is this.
pub(super) fn settings(asked: &Settings, first: &Execution) -> Option<Settings> {
    let is_alone = !first.has(Fact::HasOrders) && !first.has(Fact::HasTasks);
    let settings = if is_alone { asked.without(Switch::SlowTasks) } else { asked.clone() };
    let has_timers = first.has(Fact::UsesTime) && !first.has(Fact::PausesTime);
    (settings.has_lateness() && has_timers).then(|| settings.with(Switch::NoShortIo))
}

impl Session<'_> {
    pub(super) fn explore_lateness(&mut self, survey: &mut Survey, asked: &Settings) -> io::Result<Option<Ended>> {
        survey.late.clear();
        // A first look that has more to see begins anew in any case.
        if survey.is_postponed() {
            return Ok(None);
        }
        let converts = matches!(&survey.other, OtherFlavor::Searched(it) if it.unknown.is_empty());
        let mut flavors = Vec::from_iter(converts.then(|| asked.clone()));
        flavors.push(asked.with(Switch::AsWritten));
        while let Some(settings) = flavors.last().map(|it| self.still_asked(survey, it)).filter(Settings::has_lateness)
        {
            let searched = self.hunt(&settings, self.time_left() / flavors.len() as u32)?;
            let Some((schedule, execution)) = &searched.found else {
                survey.late.push(searched);
                flavors.pop();
                continue;
            };
            if let Some(ended) = self.weigh(survey, schedule, execution, &found_after(&searched))? {
                return Ok(Some(ended));
            }
        }
        Ok(None)
    }

    /// Both kinds often show one bug. So after one of them, the other is looked for only if it would fail the run.
    fn still_asked(&self, survey: &Survey, settings: &Settings) -> Settings {
        let is_known = survey.risks.iter().any(|found| found.execution.has(Fact::IsLate));
        let spared = Risk::LATE.iter().filter(|risk| is_known && !self.job.policy.denied.contains(risk));
        Risk::excluded(spared, &self.beyond(survey, settings))
    }
}
