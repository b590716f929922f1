//! The one door of the ops that do not wait: other tasks may come in before each, and never within one.

pub(crate) use crate::world::split::Class;
use crate::{
    limits,
    live::{
        context::{self, Context},
        native::stack::Pause,
    },
    world::op::{Observation, Outcomes, Site},
};
use std::thread;

/// An op that is under way. The ops that it is made of have no points of their own.
#[must_use = "the op lasts as long as this"]
pub(crate) struct Atomic(Option<Class>);

/// Begins an op. Outside a poll of a controlled task it does nothing.
#[inline]
pub(crate) fn op(class: Class) -> Atomic {
    Atomic(context::with(|context| enter(context, class)).flatten().map(|then| {
        then.follow();
        class
    }))
}

/// Begins a spawn, which needs no point: nothing can tell that it came early.
pub(crate) fn spawning() -> Atomic {
    let has_points = context::with(|context| {
        let has_points = std::mem::take(&mut context.polling.has_points);
        if has_points {
            context.acts();
            context.polling.ops += 1;
        }
        has_points
    });
    Atomic((has_points == Some(true)).then_some(Class::Start))
}

/// What a task does at a point.
#[derive(Clone, Copy)]
enum Then {
    GoOn,
    Pause,
    Unwind,
}

impl Then {
    #[inline]
    fn follow(self) {
        match self {
            Self::GoOn => {}
            Self::Pause => context::pause(Pause::Interrupted),
            Self::Unwind => context::unwind(),
        }
    }
}

fn enter(context: &mut Context, class: Class) -> Option<Then> {
    // A thread has one count of panics: another task would see this one's.
    if !context.polling.has_points || thread::panicking() {
        return None;
    }
    context.polling.has_points = false;
    if class != Class::Clone {
        context.polling.ops = context.polling.ops.saturating_add(1);
        context.acts();
    }
    if context.survey.is_some() {
        context.survey_point();
    }
    Some(if context.world.point(class) {
        Then::Pause
    } else if context.world.is_draining() && context.polling.ops > limits::STEPS_DEFAULT {
        // It spins for something that no task will do any more.
        Then::Unwind
    } else {
        Then::GoOn
    })
}

impl Drop for Atomic {
    #[inline]
    fn drop(&mut self) {
        let Some(class) = self.0 else { return };
        let is_split = context::with(|context| {
            context.polling.has_points = true;
            context.world.may_split_after()
        });
        // The caller of an attempt has yet to move its value.
        if is_split == Some(true) && !matches!(class, Class::Attempt | Class::Clone | Class::Observe | Class::End) {
            after();
        }
    }
}

/// Other tasks may see what this one did before it goes on with plain code.
#[inline]
pub(crate) fn after() {
    let is_interrupted = context::with(|context| {
        context.world.may_split_after()
            && context.polling.has_points
            && !thread::panicking()
            && context.world.point(Class::After)
    });
    if is_interrupted == Some(true) {
        context::pause(Pause::Interrupted);
    }
}

/// Has the search choose an outcome in the middle of a poll. None where the task cannot be interrupted.
pub(crate) fn choose(outcomes: Outcomes, site: Site) -> Option<u32> {
    let slot = context::with(|Context { world, polling, .. }| {
        (polling.has_points && !thread::panicking()).then(|| world.choose_in_poll(outcomes, site))?
    })??;
    context::pause(Pause::Interrupted);
    context::with(|Context { world, .. }| {
        let Some(Observation::Outcome(outcome)) = world.look_at(world.actor(), slot) else {
            // It is drained.
            world.cancel(world.actor(), slot);
            return None;
        };
        Some(outcome)
    })?
}
