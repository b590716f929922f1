//! What all types of this module share. A *gate* is the object in the World that stands for one such value, such as a lock or a
//! thread. This file also performs one op on a gate.

use super::{block, spin};
pub(super) use delay_core::world::op::{Until, Usage};
use delay_core::{
    ids::Object,
    live::{
        context::{self, Context},
        native::{platform, stack},
        point,
    },
    world::{
        World,
        cell::Look,
        op::{Blueprint, GateOp, Hint, Op, Outcomes, OwnOp},
        rules::shared::GateState,
    },
};
use delay_formats::{
    event::{Action, Verb},
    hash::Fingerprint,
    settings::splits::Class,
    site::Site,
};
use std::{
    sync::{Mutex, MutexGuard, OnceLock, PoisonError},
    thread,
    time::Duration,
};

/// Whether a process runs. Destructors that come after the World has moved on are none.
pub(super) fn is_controlled() -> bool {
    context::with(|context| context.execution != 0 && !context.world.actor().is_environment()) == Some(true)
}

pub(super) fn within<R>(f: impl FnOnce(&mut Context) -> R) -> R {
    context::with(f).unwrap_or_else(|| crate::backend::misplaced())
}

/// Locks what is never held across an op.
pub(super) fn state_of(world: &World, gate: Object) -> &GateState {
    world.state.shared[gate].gate().state(&mut Look::default())
}

pub(super) fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

/// An object of the execution that uses it first.
#[derive(Debug, Default)]
pub(super) struct Gate(OnceLock<(u64, Object)>);

impl Gate {
    pub(super) const fn new() -> Self {
        Self(OnceLock::new())
    }

    /// The gate's object, which traces call `word`. `None` if the object belongs to another execution.
    pub(super) fn object(&self, word: &'static str, site: Site) -> Option<Object> {
        within(|context| {
            let (execution, object) = *self.0.get_or_init(|| {
                context.hint(Hint::Threads);
                let object = context.apply(Op::NewShared(Blueprint::Gate)).object();
                context.labels.creation = Some(site);
                context.labels.name_object(object, word, None);
                (context.execution, object)
            });
            (execution == context.execution).then_some(object)
        })
    }

    /// Begins an op. None outside a controlled execution.
    #[track_caller]
    pub(super) fn visit(&self, word: &'static str, usage: Usage) -> Option<Visit> {
        self.visit_at(word, usage, Site::caller())
    }

    pub(super) fn visit_at(&self, word: &'static str, usage: Usage, site: Site) -> Option<Visit> {
        if !is_controlled() {
            return None;
        }
        let may_block = block::is_possible();
        let is_repeated = may_block && spin::before_op(self.0.get().map(|(_, object)| *object), site);
        let class = match usage {
            Usage::Read | Usage::Try | Usage::Take => Class::Look,
            Usage::Write => Class::Send,
            Usage::Give => Class::Release,
        };
        if matches!(usage, Usage::Take | Usage::Try | Usage::Write) {
            within(|context| point::outlives_crash(context, class));
        }
        let op = (!is_repeated).then(|| point::op(class));
        let Some(object) = (!platform::is_static(self)).then(|| self.object(word, site)).flatten() else {
            block::refuse(&format!(
                "this {word} outlives an execution, so the next execution would start from another state: create it in the test body, or use std's type for a static"
            ));
            return if thread::panicking() { None } else { context::unwind() };
        };
        let found = within(|context| {
            context.apply(GateOp::Visit(usage).on(object));
            let found = matches!(usage, Usage::Read | Usage::Try).then(|| state_of(&context.world, object).contents());
            found.inspect(|found| _ = context.apply(Op::Own(OwnOp::See(*found))))
        });
        Some(Visit { object, site, may_block, found, op })
    }
}

/// An op that is under way. No other process moves meanwhile, except while it waits.
pub(super) struct Visit {
    object: Object,
    site: Site,
    may_block: bool,
    /// What an op that may change nothing has found. It has observed that.
    found: Option<Fingerprint>,
    /// None in a round of a spin loop that is not explored.
    op: Option<point::Atomic>,
}

impl Visit {
    pub(super) fn look<R>(&self, look: impl FnOnce(&GateState) -> R) -> R {
        within(|context| look(state_of(&context.world, self.object)))
    }

    pub(super) fn is(&self, until: Until) -> bool {
        self.look(|gate| gate.lets_through(until))
    }

    pub(super) fn change(&self, op: GateOp) {
        within(|context| context.apply(op.on(self.object)));
    }

    pub(super) fn set_word(&self, word: impl FnOnce(u32) -> u32) {
        self.change(self.look(|gate| GateOp::Set(word(gate.word), gate.version)));
    }

    pub(super) fn set_version(&self, version: impl FnOnce(Fingerprint) -> Fingerprint) {
        self.change(self.look(|gate| GateOp::Set(gate.word, version(gate.version))));
    }

    /// The op uses its gate in this way too.
    pub(super) fn also(&self, usage: Usage) {
        self.change(GateOp::Visit(usage));
    }

    /// The actor gets at the value.
    pub(super) fn read(&self) {
        see(self.look(|gate| gate.version));
    }

    /// The value is a function of what the actor has seen.
    pub(super) fn wrote(&self) {
        let mark = within(|context| context.world.ledger.actors_mark());
        self.set_version(|version| version.and(mark));
    }

    pub(super) fn record(&self, verb: Verb) {
        self.record_with(|| verb.into());
    }

    /// Records an action with values, which are formatted only if the execution is being recorded.
    pub(super) fn record_with(&self, action: impl FnOnce() -> Action) {
        if self.op.is_some() {
            within(|context| context.record(self.site, |it| action().on(it.labels.object(&it.world, self.object))));
        }
    }

    /// Blocks unless it is so already. False if the time ran out.
    pub(super) fn wait(&self, until: Until, timeout: Option<Duration>) -> bool {
        self.try_wait(until, timeout).unwrap_or_else(|| context::unwind())
    }

    /// The same. None if it cannot block here, which ends the execution.
    pub(super) fn try_wait(&self, until: Until, timeout: Option<Duration>) -> Option<bool> {
        let may_block = if thread::panicking() { stack::is_running() } else { self.may_block };
        if !may_block && !self.is(until) && point::may_stall() {
            point::stall();
        }
        let mut is_late = false;
        while !is_late && !self.is(until) {
            if !may_block {
                block::refuse(
                    "a task blocks where delay cannot suspend it: in a destructor after an abort or a crash, or within another operation",
                );
                return None;
            }
            self.record(Verb::Waits);
            let op = GateOp::Until(until).on(self.object);
            let ops: Vec<Op> = [op].into_iter().chain(timeout.map(block::timer)).collect();
            is_late = matches!(block::on(&ops, self.site), Some(Op::Clock(_)));
        }
        if is_late {
            // The timer has begun a new step, in which this is the first use.
            self.also(Usage::Write);
        }
        let is_so = self.is(until);
        see_number(u64::from(is_so));
        Some(is_so)
    }

    /// Has the search choose one of so many.
    pub(super) fn choose(&self, count: usize) -> usize {
        if count < 2 {
            return 0;
        }
        let outcomes = Outcomes::new(count as u32, true);
        within(Context::survey_end);
        let chosen = with_points(self.may_block, || point::choose(outcomes, self.site));
        within(Context::survey_start);
        chosen.unwrap_or(0) as usize
    }
}

impl Drop for Visit {
    fn drop(&mut self) {
        if self.may_block {
            let unchanged = self.found.filter(|found| *found == self.look(GateState::contents));
            spin::after_op(self.object, self.site, unchanged);
        }
    }
}

/// Runs code in which the actor can be interrupted, or cannot.
pub(super) fn with_points<R>(has_points: bool, f: impl FnOnce() -> R) -> R {
    let before = context::with(|context| std::mem::replace(&mut context.polling.has_points, has_points));
    let _restore = OnDrop(|| _ = context::with(|context| context.polling.has_points = before == Some(true)));
    f()
}

pub(super) fn see(seen: Fingerprint) {
    within(|context| context.apply(Op::Own(OwnOp::See(seen))));
}

pub(super) fn see_number(number: u64) {
    see(Fingerprint::default().with(number));
}

/// Calls a closure when it is dropped.
pub(super) struct OnDrop<F: FnMut()>(pub(super) F);

impl<F: FnMut()> Drop for OnDrop<F> {
    fn drop(&mut self) {
        self.0();
    }
}

/// Gives something back, even if a crash unwinds from the point before that op: other destructors may wait for it.
pub(super) fn surely(gate: &Gate, site: Site, give: impl FnOnce(Option<&Visit>)) {
    let mut give = Some(give);
    let mut attempt = OnDrop(|| {
        let visit = give.as_ref().and_then(|_| gate.visit_at("lock", Usage::Give, site));
        if let Some(give) = give.take() {
            give(visit.as_ref());
        }
    });
    attempt.0();
}
