//! `Context` is the state of the running execution that a task's ops need, including the World. Read this file first, then `current.rs`,
//! which keeps the context in a thread-local while user code runs.

mod current;
mod polling;

use super::{
    event::Event,
    inputs::InputState,
    known::{self, Known},
    labels::Labels,
    monitors::{Listener, Registered},
    observed::Observations,
    sometimes::Tracker,
    survey::Survey,
    threads::Threads,
    waker::Wakers,
};
use crate::{
    ids::{Object, Process},
    world::{
        World,
        op::{Answer, ClockOp, Hint, Op},
    },
};
pub use current::*;
use delay_formats::{
    coverage::Corner,
    event::Action,
    hash::IdMap,
    settings::{Keeps, Panics, splits::Origin},
    site::Site,
    verdict::Violation,
};
pub use polling::{Left, Polling};
use qcell::QCellOwner;
use std::{any::Any, pin::Pin, rc::Rc, sync::Arc};

/// A spawned process's future. The engine polls it on one thread, so it need not be `Send`.
pub type TaskFuture<'b> = Pin<Box<dyn Future<Output = ()> + 'b>>;

/// Starts the first process of a node.
pub type Init = Arc<dyn Fn() -> TaskFuture<'static>>;

/// The values of a store, whose type only its handles know.
pub struct OpenStore {
    pub node: Option<Process>,
    pub name: String,
    pub keeps: Keeps,
    pub values: Arc<dyn Any + Send + Sync>,
}

/// The user's side of nodes, networks and storage.
#[derive(Default)]
pub struct Cluster {
    /// The first processes of nodes, and how to start each again.
    pub nodes: Vec<(Process, Init)>,
    /// Links that let something happen to messages: in words, and whether one matched.
    pub links: Vec<(String, bool)>,
    /// Scripted links that hold a message: in words, and whether they have released it.
    pub releases: Vec<(String, bool)>,
    /// The task of each such link, and the semaphore whose permit the sender of the message takes. The list outlives
    /// executions, because learned steps reach the end of an execution without running the program.
    pub couriers: Vec<(Process, Object)>,
    /// What is stored, by node and name.
    pub stores: Vec<OpenStore>,
}

impl Cluster {
    /// If the task belongs to a scripted link and has not ended: whether it holds a message.
    pub(crate) fn holds_message(&self, world: &World, task: Process) -> Option<bool> {
        let (_, claim) = self.couriers.iter().find(|(courier, _)| *courier == task)?;
        let exists = world.state.tasks.is_live(task) && world.state.shared.present().contains(claim);
        exists.then(|| !world.state.shared[*claim].holders().is_empty())
    }
}

/// What tasks leave behind between polls.
#[derive(Default)]
pub struct Tasks {
    /// Spawned in this step and not polled yet, in order.
    pub spawned: Vec<(Process, TaskFuture<'static>)>,
    pub panics: Panics,
    /// The panics of tasks that nobody has joined.
    pub unjoined: Vec<(Process, Violation)>,
    /// Counts the ops that do not wait, also those of destructors and those within others.
    pub ops: u32,
    /// Counts the locks and writes that hooks have seen.
    pub(crate) writes: u32,
    /// Which types of futures run no code of the user's when they are polled.
    pub only_waiting: TypeFacts,
}

/// Remembers the answer to one question about types, which are given by their names.
#[derive(Default)]
pub struct TypeFacts(IdMap<(usize, usize), bool>);

impl TypeFacts {
    /// The answer for this type. `compute` is called only the first time.
    pub fn get(&mut self, name: &'static str, compute: fn(&str) -> bool) -> bool {
        let key = (name.as_ptr().addr(), name.len());
        self.0.get(&key).copied().unwrap_or_else(|| *self.0.entry(key).or_insert(compute(name)))
    }
}

/// Monitors, invariants and `sometimes!` conditions, and what reached none of them.
#[derive(Default)]
pub struct Specifications {
    pub(crate) monitors: Vec<Registered>,
    /// The number of the monitor that has objected, if the execution's violation is a monitor's.
    pub(crate) objector: usize,
    pub observations: Observations,
    /// Events announced while no monitor listened to their type, and the type of the first.
    pub(crate) unheard: u64,
    pub(crate) unheard_first: Option<String>,
    /// Values observed while there was no invariant.
    pub unseen: u64,
    /// Outlives executions.
    pub(crate) sometimes: Tracker,
    /// A listener, and the indices of the recorded events that are withheld from it. Outlives executions.
    pub(crate) withheld: Option<(Listener, Vec<usize>)>,
}

/// What ops see of the execution they run in.
pub struct Context {
    pub world: World,
    /// Unique among all executions of this process: handles of another one are refused.
    pub execution: u64,
    /// Opens what handles hold of values: `crates/model/delay-api/src/owned.rs`.
    pub owner: QCellOwner,
    /// Seed of `delay::rng`.
    pub seed: u64,
    pub polling: Polling,
    pub tasks: Tasks,
    pub(crate) wakers: Wakers,
    pub threads: Threads,
    pub cluster: Cluster,
    pub specifications: Specifications,
    pub inputs: InputState,
    pub labels: Labels,
    /// Events in words; only a confirming replay records them.
    pub recorder: Option<Vec<Event>>,
    /// The first violation of this execution.
    pub(crate) violation: Option<Violation>,
    pub(crate) survey: Option<Survey>,
    pub(crate) known: Rc<Known>,
}

impl Context {
    pub(crate) fn new(world: World, panics: Panics, seed: u64) -> Self {
        Self {
            world,
            execution: 0,
            owner: QCellOwner::new(),
            seed,
            polling: Polling::default(),
            tasks: Tasks { panics, ..Tasks::default() },
            wakers: Wakers::default(),
            threads: Threads::default(),
            cluster: Cluster::default(),
            specifications: Specifications::default(),
            inputs: InputState::default(),
            labels: Labels::default(),
            recorder: None,
            violation: None,
            survey: None,
            known: Known::of_thread(),
        }
    }

    /// The actor performs an op that does not wait, and that no report has to place.
    #[cfg_attr(not(debug_assertions), inline(always), expect(clippy::inline_always, reason = "the op is a constant"))]
    pub fn apply(&mut self, op: Op) -> Answer {
        self.world.apply(op, super::SITE)
    }

    /// Tells the search something about what it assumes. Returns the answer, if the hint has one.
    #[cfg_attr(not(debug_assertions), inline(always), expect(clippy::inline_always, reason = "the hint is a constant"))]
    pub fn hint(&mut self, hint: Hint) -> bool {
        self.apply(Op::Hint(hint)).is_true()
    }

    /// Where the actor was spawned.
    #[inline]
    pub fn origin(&self) -> Origin {
        self.world.task(self.world.actor()).origin()
    }

    /// Whether each poll has thread-locals of its own.
    #[inline]
    pub(crate) fn is_apart(&self) -> bool {
        self.threads.watches_memory || self.known.waker.get() == known::Waker::Task
    }

    /// Whether the actor is a destructor on a node that crashes. What that does has no effect.
    #[inline]
    pub fn is_killed(&self) -> bool {
        self.world.state.environment.nodes.is_crashing
    }

    /// A poll begins.
    #[inline]
    pub(crate) fn begin_poll(&mut self) {
        if !self.wakers.kept.is_empty() {
            self.wakers.kept.retain(|task| *task != self.world.actor());
        }
        self.polling = Polling { began: self.world.steps(), is_poll: true, has_points: true, ..Polling::default() };
    }

    /// A poll ends or pauses: the deadlines that it keeps to itself become part of its history.
    #[inline]
    fn hold_deadlines(&mut self) {
        if self.polling.deadlines != 0 {
            self.apply(Op::Clock(ClockOp::Hold(self.polling.deadlines)));
        }
    }

    /// The actor does something, perhaps because a future was pending.
    #[inline]
    pub fn acts(&mut self) {
        match self.polling.left {
            Left::Nothing => {}
            Left::Waiting => _ = self.hint(Hint::DoubtLazy),
            Left::Untried => _ = self.hint(Hint::NeedEager),
        }
    }

    /// The actor polls a future after another was pending. Had that one been ready, plain code between them might have seen it.
    pub fn polls_beside(&mut self) {
        self.hint(Hint::DoubtLazy);
        if self.polling.left == Left::Untried && !self.polling.is_joining_handle {
            self.meets(Corner::Together);
        }
    }

    /// Notes what an op did, if this execution is being recorded.
    #[inline]
    pub fn record<A: Into<Action>>(&mut self, site: Site, action: impl FnOnce(&Self) -> A) {
        if self.recorder.is_some() {
            let action = action(self).into();
            self.record_as(self.world.actor(), site, action);
        }
    }

    /// Records an `action`, with the name of the `object` that it uses.
    #[inline]
    pub fn record_on(&mut self, site: Site, object: Object, action: impl Into<Action>) {
        self.record(site, |context| action.into().on(context.labels.object(&context.world, object)));
    }

    /// Records an `action` of any `process`.
    #[cold]
    pub fn record_as(&mut self, process: Process, site: Site, action: Action) {
        let (site, action) = self.narrated(process, site, action);
        let (step, now) = (self.world.choices(), self.world.state.clock.now());
        let (process, subject) = (self.labels.process(&self.world, process), self.labels.take_subject());
        if let Some(events) = &mut self.recorder {
            let (place, site) = (Some(site), site.location());
            events.push(Event { step, now, process, action, text: String::new(), place, site, subject });
        }
    }

    /// The program is in a corner that the search does not look into, and its claim has to say so.
    pub fn meets(&self, corner: Corner) {
        self.known.corners.update(|corners| corners | corner.bit());
    }

    /// The program asks how much time lies between two readings of the clock.
    pub fn measures_time(&self) {
        self.known.measures_time.set(true);
    }

    /// A timer starts its wait again, where tokio's would keep its deadline.
    pub fn restarts_timer(&self) {
        self.known.has_restarted_timer.set(true);
    }

    /// The first violation stands; later ones are consequences.
    pub fn violate(&mut self, violation: Violation) {
        self.violation.get_or_insert(violation);
    }
}
