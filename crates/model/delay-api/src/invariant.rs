//! Invariants: conditions on the states of several tasks that must hold between any two steps.

pub use delay_core::live::observed::Observed;
use delay_core::{
    live::{
        context,
        monitors::Listener,
        observed::Value,
        point, prints,
        showing::{Purpose, text_for},
    },
    world::op::{MonitorOp, Op},
};
use delay_formats::{
    event::{Action, Verb},
    hash::Domain,
    settings::splits::Class,
    site::Site,
};
use std::{any::type_name, borrow::Cow, fmt, hash::Hash};

/// Registers an invariant for this execution. Call it in the test body, before anything is observed.
///
/// The invariant is checked after every step in which something was [observed](observe), not in the middle of one: two values
/// observed in one step change together. A returned error, or a panic, is the violation. `holds` must be a function of what was
/// observed.
///
/// Outside a controlled execution it does nothing.
///
/// ```
/// use delay::invariant::{invariant, observe};
/// async fn test_body() {
///     invariant("one leader", |seen| {
///         let leaders: Vec<_> =
///             seen.under::<bool>("leads/").filter(|(_, leads)| **leads).collect();
///         if leaders.len() <= 1 { Ok(()) } else { Err(format!("{leaders:?}")) }
///     });
/// }
/// fn becomes_leader(me: u32) {
///     observe(format!("leads/{me}"), true);
/// }
/// ```
pub fn invariant(name: impl Into<Cow<'static, str>>, holds: impl Fn(&Observed) -> Result<(), String> + 'static) {
    let name = name.into();
    let of_name = prints::of_text(Domain::Monitor, &name).and(prints::of_text(Domain::Monitor, "an invariant"));
    context::with(|context| {
        context.specifies();
        let is_first = context.specifications.observations.is_empty();
        context.apply(Op::Monitor(MonitorOp::AddInvariant(of_name, is_first)));
        context.specifications.observations.add(name, Box::new(holds));
    });
}

/// Shows a part of a process's state to the invariants, until the next value under this name. Immediate: part of the running
/// step.
///
/// A name belongs to the whole execution: put the process's own name into it. What was observed is part of the program
/// state, so show what invariants speak of and no more.
///
/// Outside a controlled execution it does nothing.
#[track_caller]
pub fn observe<T: Hash + fmt::Debug + 'static>(name: impl Into<Cow<'static, str>>, value: T) {
    let site = Site::caller();
    let Some((looked_at, recorded)) =
        context::with(|context| (!context.specifications.observations.is_empty(), context.recorder.is_some()))
    else {
        return;
    };
    let _op = looked_at.then(|| point::op(Class::Observe));
    if crate::backend::is_killed() {
        return;
    }
    let name = name.into();
    let mut is_withheld = false;
    if recorded {
        // Shown outside the borrow: `Debug` is the user's code.
        let text = text_for(Purpose::Trace, || format!("{name} = {value:?}"));
        let index = context::with(|context| context.recorder.as_ref().map(Vec::len)).flatten();
        is_withheld = index.is_some_and(|index| Listener::Invariants.misses(index));
        context::with(|context| {
            // A report needs the name by itself, to tell which values change.
            let object = if context.labels.is_narrated() { name.to_string() } else { String::new() };
            context.record(site, |_| Action { object, ..Verb::Observes.with(text) });
        });
    }
    if !looked_at {
        context::with(|context| context.specifications.unseen += 1);
        return;
    }
    let of_name = prints::of_text(Domain::Monitor, &name);
    // Values of different types may hash alike, and an invariant tells them apart.
    let of_type = prints::of_text(Domain::Content, type_name::<T>());
    let print = of_name.and(of_type).and(prints::of(Domain::Content, &value));
    let value = Value { shown: Box::new(value), type_name: type_name::<T>() };
    // What was there before is dropped outside the borrow.
    let _before = context::with(|context| {
        let observations = &mut context.specifications.observations;
        let before = if is_withheld { Some(observations.skip(value)) } else { observations.set(name, value) };
        context.apply(Op::Monitor(MonitorOp::Observe(of_name, print)));
        before
    });
}
