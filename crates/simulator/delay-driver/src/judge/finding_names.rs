//! Names the finding of a failed execution, and looks that name up among the accepted ones.
//!
//! A name says how an execution fails and not where it was delayed, because one bug has many schedules. Users store names, so
//! their wording must not change.

use crate::{
    driver::{
        Driver,
        accepted::{EFFECT_SEPARATOR, OPERATIONS, PAIR_SEPARATOR},
    },
    execution::{
        Execution,
        mismatch::{Mismatch, Row, operation_of},
    },
    need::Halt,
    risk::Risk,
};
use delay_formats::symptom::KIND_SEPARATOR;
use delay_sim::{
    scenario::{Form, REQUESTS},
    wire::{Limits, Schedule},
};
use std::{collections::BTreeSet, io, time::Duration};

/// The routes that differ from the nearest serial order, each with its status and a field that differs, but without values.
pub(crate) fn effects_of_requests(mismatch: &Mismatch) -> String {
    let mut effects = BTreeSet::new();
    // Which of the racing responses differs depends on the serial order, so they count together.
    let racing = Some(&mismatch.rows[mismatch.scenario.racing_slots()]).filter(|it| it.iter().any(|row| row.differs));
    for Row { name, status, fields, .. } in
        mismatch.rows.iter().filter(|row| row.differs).chain(racing.unwrap_or_default())
    {
        let route = status.as_ref().map_or_else(|| name.clone(), |status| format!("{name} {status}"));
        // A key with a digit or a space may be data, such as an id, which differs from run to run.
        let is_stable = |path: &&String| !path.contains(|it: char| it.is_ascii_digit() || it == '"' || it == ' ');
        let fields: Vec<_> = fields.iter().filter(|path| status.is_some() && is_stable(path)).collect();
        effects.extend(fields.iter().map(|field| format!("{route} {field}")));
        effects.extend(fields.is_empty().then_some(route));
    }
    if effects.is_empty() { "wrong order".to_owned() } else { Vec::from_iter(effects).join(EFFECT_SEPARATOR) }
}

/// Results depend on the state before the race, so a list of operations has only three effects.
fn effect_of_operations(mismatch: &Mismatch) -> &'static str {
    if mismatch.has_panic() {
        "panic"
    } else if mismatch.has_hang() {
        "hang"
    } else {
        "wrong result"
    }
}

impl Driver {
    /// The name of a finding that needs this `risk`, or `None` if it cannot be accepted. The `execution` is narrated.
    pub fn name(&self, risk: Option<Risk>, schedule: &Schedule, execution: &Execution) -> Result<Option<String>, Halt> {
        let kind = risk.map(Risk::name).or(self.races_operations(schedule).then_some(OPERATIONS));
        kind.map(|kind| Ok([kind, &self.symptom(schedule, execution)?].join(KIND_SEPARATOR))).transpose()
    }

    fn races_operations(&self, schedule: &Schedule) -> bool {
        let race = schedule.settings.scenario.as_ref().map(|scenario| scenario.race);
        self.callables().unwrap_or_default().iter().any(|it| Some(it.race) == race && it.form == Form::Operations)
    }

    fn symptom(&self, schedule: &Schedule, execution: &Execution) -> io::Result<String> {
        let effects = match &execution.mismatch {
            Some(mismatch) if mismatch.scenario.race == REQUESTS => effects_of_requests(mismatch),
            Some(mismatch) => effect_of_operations(mismatch).to_owned(),
            None => self.runner.symptom(execution, &self.expected_panics())?,
        };
        let Some(scenario) = &schedule.settings.scenario else { return Ok(effects) };
        let racing = execution.calls.get(scenario.racing_slots()).unwrap_or_default();
        let mut calls: Vec<_> = racing.iter().map(|call| operation_of(&call.name.0)).collect();
        calls.sort_unstable();
        Ok([calls.join(PAIR_SEPARATOR), effects].join(KIND_SEPARATOR))
    }

    /// The kinds under which a failed `execution` may be accepted. A failure that happens without the risk is not accepted.
    fn kinds(&self, schedule: &Schedule, execution: &Execution) -> Vec<&'static str> {
        if schedule.settings.scenario.is_some() {
            let requests = execution.races_requests().then_some(Risk::Requests.name());
            return Vec::from_iter(requests.or(self.races_operations(schedule).then_some(OPERATIONS)));
        }
        // Whether a late task also cancels a future depends on how late it is.
        let is_late = Risk::LATE.iter().any(|risk| risk.occurs_in(execution));
        let occurs = |risk: &Risk| risk.occurs_in(execution) || is_late && Risk::LATE.contains(risk);
        Risk::ALL.into_iter().filter(occurs).map(Risk::name).collect()
    }

    /// Whether a failed `execution` has an accepted finding. That may take a second, narrated execution.
    pub(crate) fn is_accepted(
        &mut self,
        schedule: &Schedule,
        execution: &Execution,
        limits: Limits,
    ) -> Result<bool, Halt> {
        let mut kinds = self.kinds(schedule, execution);
        kinds.retain(|kind| self.accepted.has_kind(kind));
        if kinds.is_empty() {
            return Ok(false);
        }
        let symptom = if limits.is_narrated || execution.is_compared() {
            self.symptom(schedule, execution)?
        } else {
            let Some(narrated) = self.narrate_again(schedule, execution, limits)? else { return Ok(false) };
            self.symptom(schedule, &narrated)?
        };
        kinds.retain(|kind| self.accepted.recognises(kind, &symptom));
        self.accepted.panics.extend(execution.unjoined_panic().filter(|_| kinds.contains(&Risk::TaskPanics.name())));
        Ok(!kinds.is_empty())
    }

    /// A `failed` execution with its events, unless the failure does not repeat.
    fn narrate_again(
        &mut self,
        schedule: &Schedule,
        failed: &Execution,
        limits: Limits,
    ) -> Result<Option<Execution>, Halt> {
        let limits = Limits { is_narrated: true, pace: limits.pace, ..self.budget.limits(Duration::MAX) };
        let schedule = failed.up_to_failure(failed.resolved(schedule));
        let mut narrated = self.execute(&schedule, limits)?;
        self.judge_race(&schedule, &mut narrated)?;
        Ok((narrated.outcome == failed.outcome).then_some(narrated))
    }
}
