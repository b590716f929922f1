//! The monitors of an execution: each is part of its state, and hears what is announced.

use super::{
    context, panics, point,
    showing::{Purpose, text_for, unwatched},
};
use crate::{
    live::native::streams::Excerpt,
    world::op::{MonitorOp, Op},
};
use delay_formats::{event::Verb, hash::Fingerprint, limits, settings::splits::Class, site::Site, verdict::Violation};
use std::{
    any::{Any, TypeId},
    fmt,
    sync::atomic::{AtomicU8, Ordering},
};

/// The maximum number of bytes that a report shows of what a monitor prints for one event.
const PRINTED_BYTES_MAX: u64 = 2 << 10;

/// Who may hear what is announced, as bits. Zero: no listener, in the whole process. The lowest bit is the engine's, the others are `delay-api`'s.
pub static LISTENERS: AtomicU8 = AtomicU8::new(0);

/// A controlled execution was made in this process, and may be that of any thread. Never taken back.
pub(crate) fn listen() {
    LISTENERS.fetch_or(1, Ordering::Relaxed);
}

/// A monitor of the user's, whatever its type. Only `hears` may be called while the context is borrowed.
pub trait Monitor: Any {
    /// Whether it listens to events of this type.
    fn hears(&self, event: TypeId) -> bool;
    /// Tells it such an event. An error is its objection.
    fn on(&mut self, event: &dyn Any) -> Result<(), String>;
    /// The monitor's fingerprint, and whether the monitor is hot.
    fn state(&self) -> (Fingerprint, bool);
    /// What follows its name in a diagram.
    fn shown(&self) -> String;
    /// Whether its last error is a limit of its own, and no violation.
    fn is_inconclusive(&self) -> bool;
    /// What a report adds to its objection.
    fn explanation(&self) -> Option<String>;
}

/// The recipient of an announcement or an observation.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Listener {
    /// The monitor with this number.
    Monitor(usize),
    /// All invariants, which share the observed values.
    Invariants,
}

impl Listener {
    /// Whether the recorded event with this index is withheld from the listener.
    pub fn misses(self, event: usize) -> bool {
        let is_listed = |(listener, events): &(Self, Vec<usize>)| *listener == self && events.contains(&event);
        context::with(|context| context.specifications.withheld.as_ref().is_some_and(is_listed)) == Some(true)
    }
}

pub(crate) struct Registered {
    /// Only reports need it.
    pub(crate) name: fn() -> String,
    /// None while it is called.
    monitor: Option<Box<dyn Monitor>>,
}

/// Returns the execution and the monitor's number in it; none if there is no room.
pub fn register(name: fn() -> String, monitor: Box<dyn Monitor>) -> Option<(u64, usize)> {
    let (state, is_hot) = monitor.state();
    let shown = shown(monitor.as_ref());
    // One that is not taken is dropped outside the borrow.
    let mut registered = Some(Registered { name, monitor: Some(monitor) });
    context::with(|context| {
        if context.specifications.monitors.len() == limits::MONITORS_MAX {
            return None;
        }
        context.specifies();
        context.specifications.monitors.extend(registered.take());
        if let Some(shown) = &shown {
            context.note_monitor(context.specifications.monitors.len() - 1, shown);
        }
        Some((context.execution, context.apply(Op::Monitor(MonitorOp::Add(state, is_hot))).number() as usize))
    })
    .flatten()
}

/// Changes what a monitor listens to, if its execution is the present one. `change` must not run the user's code.
pub fn change<M: Monitor>(execution: u64, index: usize, change: impl FnOnce(&mut M)) {
    context::with(|context| {
        if context.execution == execution
            && let Some(monitor) = context.specifications.monitors[index].monitor.as_deref_mut()
            && let Some(monitor) = (monitor as &mut dyn Any).downcast_mut()
        {
            change(monitor);
        }
    });
}

/// Tells the monitors of the execution. `shown` is the same event, and `type_name` what people call its type.
pub fn announce(event: &dyn Any, shown: &dyn fmt::Debug, type_name: fn() -> String, site: Site) {
    let _op = point::op(Class::Announce);
    // What a destructor says while its node crashes is not said.
    let count = context::with(|context| {
        (!context.world.state.environment.nodes.is_crashing)
            .then(|| context.apply(Op::Monitor(MonitorOp::Count)).number() as usize)
    });
    let Some(count) = count.flatten() else { return };
    let (mut heard, event_type) = (false, event.type_id());
    let mut narrated_at = None;
    if context::with(|context| context.recorder.is_some()) == Some(true) {
        // Shown outside the borrow: `Debug` is the user's code.
        let text = text_for(Purpose::Trace, || format!("{shown:?}"));
        context::with(|context| {
            narrated_at = context.recorder.as_ref().map(Vec::len).filter(|_| context.labels.is_narrated());
            context.record(site, |_| Verb::Announces.with(text));
        });
    }
    for index in 0..count {
        let taken = context::with(|context| {
            let monitor =
                context.specifications.monitors[index].monitor.take_if(|monitor| monitor.hears(event_type))?;
            context.apply(Op::Monitor(MonitorOp::Tell(index)));
            Some(monitor)
        });
        if let Some(monitor) = taken.flatten() {
            heard = true;
            tell(index, monitor, event, narrated_at);
        }
    }
    if !heard {
        context::with(|context| {
            context.specifications.unheard += 1;
            context.specifications.unheard_first.get_or_insert_with(type_name);
        });
    }
}

/// A monitor's state in words, if the execution is narrated. It runs the user's code, so the context must not be borrowed.
fn shown(monitor: &dyn Monitor) -> Option<String> {
    context::with(|context| context.labels.is_narrated())?.then(|| text_for(Purpose::Trace, || monitor.shown()))
}

/// `narrated_at` is the index of the announcement among the events of a narrated execution.
fn tell(index: usize, mut monitor: Box<dyn Monitor>, event: &dyn Any, narrated_at: Option<usize>) {
    let excerpt = narrated_at.and_then(|at| Some((at, unwatched(Excerpt::begin)?)));
    // The ops around a withheld announcement remain, so that the execution keeps its steps.
    let is_withheld = narrated_at.is_some_and(|at| Listener::Monitor(index).misses(at));
    let said = if is_withheld { Ok(()) } else { panics::said(|| monitor.on(event)) };
    if let Some((at, excerpt)) = excerpt {
        unwatched(|| add_prints(at, index, &excerpt.end(PRINTED_BYTES_MAX)));
    }
    let is_inconclusive = said.is_err() && monitor.is_inconclusive();
    let (state, is_hot) = monitor.state();
    let shown = shown(monitor.as_ref());
    context::with(|context| {
        if let Some(shown) = &shown {
            context.note_monitor(index, shown);
        }
        context.apply(Op::Monitor(MonitorOp::Set(index, state, is_hot)));
        context.specifications.monitors[index].monitor = Some(monitor);
        if let Err(message) = said {
            let monitor = (context.specifications.monitors[index].name)();
            if is_inconclusive {
                return context.violate(Violation::Undecided { monitor, message });
            }
            if context.violation.is_none() {
                context.specifications.objector = index;
                if let Some(event) = narrated_at.and_then(|at| context.recorder.as_mut()?.get_mut(at)) {
                    event.subject.is_rejected = true;
                }
            }
            let process = context.labels.process(&context.world, context.world.actor());
            context.violate(Violation::Monitor { monitor, process, message });
        }
    });
}

/// Puts what a monitor has printed below the announcement that it was handling.
fn add_prints(announcement: usize, monitor: usize, printed: &str) {
    context::with(|context| {
        let name = (context.specifications.monitors[monitor].name)();
        let text = &mut context.recorder.as_mut()?.get_mut(announcement)?.action.remark;
        printed.lines().for_each(|line| text.extend(["\n", &name, " prints: ", line]));
        Some(())
    });
}

/// Asks the monitor whose objection has ended the execution for its explanation.
pub(crate) fn explanation() -> Option<String> {
    let (index, monitor) = context::with(|context| {
        let index = context.specifications.objector;
        Some((index, context.specifications.monitors.get_mut(index)?.monitor.take()?))
    })??;
    let text = text_for(Purpose::Trace, || monitor.explanation().unwrap_or_default());
    context::with(|context| context.specifications.monitors[index].monitor = Some(monitor));
    Some(text).filter(|text| !text.is_empty())
}
