//! The interventions of an execution (see `interventions/mod.rs`), as a report lists them.

use super::interventions::{Effect, Intervention};
use delay_core::{
    ids::Process,
    live::{Live, event::Event},
};
use std::time::Duration;

/// Time passes at least so often in a stall. One early timer is plain from its delay.
const TICKS_MIN: u32 = 2;

/// One way in which an execution differs from the default schedule.
#[derive(Clone, Debug)]
pub struct Deviation {
    /// The step at which it begins.
    pub step: u64,
    /// What happens there.
    pub kind: Kind,
}

/// The kinds of deviations. A plain `usize` in a variant is the index of the deviation's event.
#[derive(Clone, Debug)]
pub enum Kind {
    /// A fault is injected.
    Fault(usize),
    /// A node restarts, a partition ends or a held message arrives, before the default schedule would let it.
    Recovery(usize),
    /// A timer fires although its task has something else to do, or time passes.
    EarlyTimer(usize),
    /// A task takes another message, branch or outcome than its first.
    Choice(usize),
    /// A task could move, and does not.
    Pause(Stall),
    /// A message or another input waits for so long, while its task does other things.
    LateInput {
        /// The name of the task.
        process: String,
        /// The virtual time that passes meanwhile.
        lasts: Duration,
        /// The index of the event in which the task takes the input, unless the execution ends first.
        taken: Option<usize>,
    },
}

/// A task could move, and does not.
#[derive(Clone, Debug)]
pub struct Stall {
    /// The task's name.
    pub process: String,
    /// The virtual time that passes meanwhile.
    pub lasts: Duration,
    /// Time passes more than once meanwhile.
    pub is_long: bool,
    /// The step in which it goes on, unless the execution ends first.
    pub until: Option<u64>,
    /// The index of its last event before that.
    pub after: Option<usize>,
    /// The index of its next event.
    pub before: Option<usize>,
}

/// The deviations of the narrated execution that has these interventions and events.
pub(super) fn list(live: &Live<'_>, interventions: &[Intervention], events: &[Event]) -> Vec<Deviation> {
    interventions.iter().filter_map(|intervention| describe(intervention, live, events)).collect()
}

fn describe(intervention: &Intervention, live: &Live<'_>, events: &[Event]) -> Option<Deviation> {
    let step = u64::from(intervention.step) + 1;
    let first = Some(events.partition_point(|event| event.step < step)).filter(|first| *first < events.len())?;
    let fault = (first..events.len()).take_while(|at| events[*at].step == step).find(|at| events[*at].is_fault());
    let kind = match intervention.effect {
        Effect::Pause(pause) if pause.input.is_some() => Kind::LateInput {
            process: live.label(intervention.mover),
            lasts: Duration::from_nanos(pause.nanos),
            taken: events.iter().position(|event| event.step > u64::from(pause.end)),
        },
        Effect::Pause(pause) => {
            let process = live.label(intervention.mover);
            let is_own = |event: &Event| event.process == process;
            Kind::Pause(Stall {
                lasts: Duration::from_nanos(pause.nanos),
                is_long: pause.ticks >= TICKS_MIN,
                until: Some(u64::from(pause.end) + 1)
                    .filter(|step| events.last().is_some_and(|last| last.step >= *step)),
                after: events[..first].iter().rposition(is_own),
                before: events[first..].iter().position(is_own).map(|at| first + at),
                process,
            })
        }
        Effect::Replace(made) | Effect::Insert(made) if made.fault.is_some() => Kind::Fault(fault.unwrap_or(first)),
        Effect::Insert(_) if fault.is_some() => Kind::Recovery(fault?),
        Effect::Replace(made) | Effect::Insert(made) if made.process == Process::CLOCK => Kind::EarlyTimer(first),
        Effect::Replace(_) | Effect::Insert(_) => fault.map_or(Kind::Choice(first), Kind::Fault),
    };
    Some(Deviation { step, kind })
}
