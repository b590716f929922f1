//! The executor: [`Live`] owns the program's futures, and polls them one step at a time as the search chooses. Futures cannot be copied,
//! so to return them to an earlier state, `Live` restarts the program and repeats the choices that led there, the state's *path*.
//!
//! Read `Live::restart` and `Live::step` in this file first, then `poll.rs` (one step) and `reexecute.rs` (repeating a path).
//!
//! Invariants:
//! - A step polls its process until everything that the process waits for is pending again. A spawned process is polled up to its first op
//!   right after the process that spawned it.
//! - Exactly one op is *granted* per poll: the World lets that op complete, and the process's other awaited ops stay pending.
//! - The future of an awaited op is a *leaf* (`live/task/leaf.rs`). If the granted leaf was polled with a waker other than the process's,
//!   as inside `FuturesUnordered`, that waker is called first. The process is then polled only if that call wakes the process.

mod blocked;
mod end;
mod inputs;
mod interrupted;
mod lasso;
mod learning;
pub mod mechanism;
mod nodes;
mod options;
mod poll;
mod reduction;
mod reexecute;
mod report;
mod survey;

use crate::{
    ids::Process,
    live::{
        memory::{self, Memory, is_watched, statics},
        native,
        task::{
            body::{Body, Effort},
            context::{self, Cluster, Context, Specifications, TaskFuture},
            event::Event,
            hashers::Hashers,
            known::Known,
            monitors, panics,
            sometimes::Milestone,
            threads::Threads,
            waker::{Handle, Inbox},
        },
    },
    world::{
        Choice, World,
        assume::{Copies, Refuted, refine},
        rules::Plan,
    },
};
use delay_formats::{
    coverage::{Alike, Conditions, Corner, Totals},
    hash::Fingerprint,
    settings::splits::{Applied, Splits},
    verdict::Violation,
};
use lasso::Watch;
use learning::Learning;
pub use learning::{GaveUp, learnt_bytes};
pub use options::Options;
pub use reexecute::Footprint;
pub use report::{has_body_timed_out, last_access, monitor_explanation, objector, relies_on_waker, withhold};
use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

/// Where an execution stands.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Status {
    /// There is a choice to make.
    Running,
    /// The execution ended as it should.
    Finished,
    /// The execution was cut at a limit, such as `max_steps` or the horizon.
    Truncated,
    /// The execution failed: see [`Live::violation`].
    Violated,
    /// A choice of the path did not exist: the program did not do what it did before.
    Diverged,
}

/// Runs a program live.
pub struct Live<'b> {
    body: &'b Body<'b>,
    options: Options,
    /// None only while a step has it installed.
    context: Option<Box<Context>>,
    /// The same. It is apart, since allocations are noted while the context is borrowed.
    memory: Option<Box<Memory>>,
    tasks: Vec<Option<TaskFuture<'b>>>,
    handles: Vec<Handle>,
    paused: interrupted::Paused<'b>,
    inbox: Arc<Inbox>,
    path: Vec<Choice>,
    status: Status,
    recording: bool,
    watch: Option<Watch>,
    /// What was learnt of what processes do, if it is.
    learning: Option<Box<Learning>>,
    gave_up: Option<GaveUp>,
    /// Steps of the present execution that are in the totals.
    absorbed: u64,
    /// Sums over all executions, for the coverage statement.
    totals: Totals,
}

impl std::fmt::Debug for Live<'_> {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Live").field("status", &self.status).field("path", &self.path).finish_non_exhaustive()
    }
}

/// Whether the test body has returned in any execution on this thread.
pub fn has_ever_returned() -> bool {
    Known::of_thread().has_returned.get()
}

/// Whether a timer has lost its deadline in any execution on this thread. Without the premise `reads_clock`, that happens to an
/// interval which a `select!` polls again. Every order of timers stays possible, but the default order is then not tokio's.
pub fn has_restarted_timer() -> bool {
    Known::of_thread().has_restarted_timer.get()
}

/// Which `sometimes!` lines have held in the present execution.
#[inline]
pub fn milestone(live: &Live<'_>) -> Milestone {
    live.outside().specifications.sometimes.milestone()
}

/// The paths to the steps at which `sometimes!` lines have held for the first time since the last call.
pub fn take_paths_to_conditions(live: &mut Live<'_>) -> Vec<Vec<Choice>> {
    live.absorb();
    std::mem::take(&mut live.outside_mut().specifications.sometimes.paths)
}

fn next_execution() -> u64 {
    static EXECUTION: AtomicU64 = AtomicU64::new(1);
    EXECUTION.fetch_add(1, Ordering::Relaxed)
}

impl<'b> Live<'b> {
    /// A program that has not started. Call [`Live::restart`] first.
    pub fn new(body: &'b Body<'b>, mut options: Options) -> Self {
        options.seeds_hashers |= is_watched();
        panics::install_hook();
        monitors::listen();
        let Options { granularity, faults, premises, time, skew, clocks, .. } = options;
        let plan = Plan { granularity, faults, premises, time, skew, clocks, wire: None };
        #[cfg(not(feature = "test-hooks"))]
        let world = World::new(plan, &options.splits);
        #[cfg(feature = "test-hooks")]
        let world = {
            let mut world = World::new(Plan { wire: options.wire, ..plan }, &options.splits);
            world.ledger.recorder.mask = options.masked;
            world
        };
        Self {
            body,
            options,
            context: Some(Box::new(Context::new(world, options.panics, options.seed))),
            memory: Some(Box::new(Memory::new(options.watches))),
            tasks: Vec::new(),
            handles: Vec::new(),
            paused: interrupted::Paused::default(),
            inbox: Arc::default(),
            path: Vec::new(),
            status: Status::Finished,
            recording: false,
            watch: None,
            learning: None,
            gave_up: None,
            absorbed: 0,
            totals: Totals::default(),
        }
    }

    /// The program state.
    #[inline]
    pub fn world(&self) -> &World {
        &self.outside().world
    }

    /// The fingerprint of the present state.
    #[inline]
    pub fn fingerprint(&mut self) -> Fingerprint {
        self.outside_mut().world.fingerprint()
    }

    /// How the program is run.
    pub fn options(&self) -> &Options {
        &self.options
    }

    /// Whether nothing is left out of the fingerprint: only tests do that.
    #[inline]
    pub fn is_unmasked(&self) -> bool {
        #[cfg(feature = "test-hooks")]
        return self.options.masked.is_none();
        #[cfg(not(feature = "test-hooks"))]
        true
    }

    /// Whether a search may see that an execution violated something: a test masks that too.
    #[inline]
    pub fn shows_violations(&self) -> bool {
        !self.world().ledger.recorder.masks(crate::world::Mask::Violations)
    }

    /// The choices made so far in this execution.
    pub fn path(&self) -> &[Choice] {
        &self.path
    }

    /// Where the execution stands.
    pub fn status(&self) -> Status {
        self.status
    }

    /// The violation of this execution.
    pub fn violation(&self) -> Option<&Violation> {
        self.outside().violation.as_ref()
    }

    /// How often the program was started.
    #[inline]
    pub fn executions(&self) -> u64 {
        self.totals.executions
    }

    /// Reports steps that are not in the totals to the body.
    pub fn count_steps(&self, steps: u64) {
        self.body.count(Effort { steps, ..Effort::default() });
    }

    /// Sums over all executions.
    pub fn totals(&mut self) -> Totals {
        self.absorb();
        let inputs = self.outside().inputs.totals(self.options.inputs);
        Totals {
            lacks: *self.world().ledger.assumptions.splits.lacking(),
            inputs,
            statics: statics::changed(),
            ..self.totals.clone()
        }
    }

    /// From the next execution on, events are recorded in words and the program's panics and prints are let through.
    pub fn set_recording(&mut self, recording: bool) {
        self.recording = recording;
    }

    /// From the next execution on, splits steps as a trace says.
    pub fn follow_splits(&mut self, applied: &Applied) {
        self.outside_mut().world.ledger.assumptions.splits.follow(applied);
        self.options.seeds_hashers = true;
    }

    /// Whether the search should begin anew with the splits that it lacks, after so many steps that were not made here.
    #[inline]
    pub fn wants_splits(&self, steps: u64) -> bool {
        !self.world().ledger.assumptions.splits.lacking().is_empty()
            && self.totals.steps + steps >= self.options.patience
    }

    /// The events of this execution, if they were recorded.
    pub fn events(&self) -> &[Event] {
        self.outside().recorder.as_deref().unwrap_or_default()
    }

    /// What people call a process.
    pub fn label(&self, process: Process) -> String {
        let context = self.outside();
        context.labels.process(&context.world, process)
    }

    #[inline]
    fn outside(&self) -> &Context {
        self.context.as_deref().unwrap_or_else(|| crate::bug!("looked at an execution in the middle of a step"))
    }

    #[inline]
    fn outside_mut(&mut self) -> &mut Context {
        self.context.as_deref_mut().unwrap_or_else(|| crate::bug!("touched an execution in the middle of a step"))
    }

    /// Starts a new execution: the body is polled to its first op, and what it spawned is too.
    pub fn restart(&mut self) -> Status {
        refine(|| self.set_up());
        self.begin_learning();
        self.conclude()
    }

    fn set_up(&mut self) -> Result<(), Refuted> {
        self.absorb();
        self.absorbed = 0;
        self.tear_down();
        self.path.clear();
        self.rewind_watch();
        self.memory.iter_mut().for_each(|memory| memory.reset());
        self.totals.executions += 1;
        let (recording, Options { seeds_hashers, preempts, .. }) = (self.recording, self.options);
        let context = self.outside_mut();
        context.execution = next_execution();
        context.recorder = recording.then(Vec::new);
        (context.violation, context.specifications.unheard, context.specifications.unseen, context.wakers.foreign) =
            (None, 0, 0, 0);
        let watches_memory = context.world.ledger.assumptions.splits.watches_memory();
        let hashers = (seeds_hashers || watches_memory).then(Hashers::default);
        context.threads = Threads { watches_memory, preempts, hashers, ..Threads::default() };
        context.tasks.unjoined.clear();
        context.wakers.kept.clear();
        context.specifications.sometimes.begin_execution();
        context.inputs.reset();
        context.world.reset();
        // Each poll has thread-locals of its own, and the fast path makes several at once.
        if mechanism::is_off("fast-path") || watches_memory {
            context.world.ledger.recorder.wake();
        }
        context.world.ledger.assumptions.splits.rewind(recording);
        context.labels.forget_execution();
        if native::stack::has_abandoned_too_many() {
            context.violate(Violation::Stuck { process: "a task that is left blocked in std".to_owned() });
        }
        // Pitfall B.18: no execution continues a clone of another.
        let body = self.installed(Process::BODY, |live| live.body.make()).0;
        self.add_task(Process::BODY, body);
        self.first_poll(Process::BODY, Process::BODY);
        // The set-up of a program of another checker goes on to its first receive.
        #[cfg(feature = "test-hooks")]
        if let Some(next) = self.options.wire.and_then(|_| self.go_on()) {
            self.run(next);
        }
        self.poll_spawned(Process::BODY);
        let ledger = &self.world().ledger;
        // Copies are followed from the start of an execution.
        let is_to_exchange = !ledger.exchanges() && ledger.assumptions.exchanged().is_some();
        if self.learn_apart() || is_to_exchange { Err(Refuted) } else { Ok(()) }
    }

    /// Makes one choice.
    #[inline]
    pub fn step(&mut self, choice: Choice) -> Status {
        if self.learning.is_some() { self.step_learning(choice) } else { self.step_live(choice) }
    }

    /// Re-executes the present path after something was learnt about it.
    #[cold]
    fn again(&mut self) -> Status {
        let path = std::mem::take(&mut self.path);
        self.restart();
        for choice in path {
            if self.status != Status::Running {
                break;
            }
            self.step_live(choice);
        }
        self.status
    }

    /// Whether the execution showed an op that must be a step of its own, or a poll that needs thread-locals of its own, not known before.
    fn learn_apart(&mut self) -> bool {
        let Context { world, threads, .. } = self.outside_mut();
        let assumptions = &mut world.ledger.assumptions;
        threads.must_repeat || assumptions.lacking_boundary().is_some_and(|point| assumptions.mark_step_boundary(point))
    }

    /// Decides where the execution stands after a step.
    #[inline]
    fn conclude(&mut self) -> Status {
        if !self.paused.is_empty() {
            self.end_unwinding();
        }
        if self.outside().specifications.observations.changed && !self.outside().inputs.is_deciding() {
            self.check_invariants();
        }
        self.status = if self.goes_on() { Status::Running } else { self.decide() };
        self.status
    }

    /// Adds what the present execution counted to the totals, once.
    fn absorb(&mut self) {
        let Some(context) = self.context.as_deref_mut() else { return };
        // Steps that may be taken back are counted as they are made.
        let steps = if self.learning.is_some() {
            0
        } else {
            let steps = context.world.steps();
            steps - std::mem::replace(&mut self.absorbed, steps)
        };
        if let Some(conditions) = context.specifications.sometimes.take_news(&self.path) {
            self.body.note_conditions(&conditions);
            self.totals.conditions = conditions;
        }
        self.totals.add(&Totals {
            requested_faults: 0,
            one_fault: None,
            executions: 0,
            steps,
            merged_ops: context.world.ledger.assumptions.splits.is_refused(),
            reads_clock: self.options.time.is_real() && context.known.measures_time.get(),
            corners: self.memory.as_ref().map_or(0, |memory| memory.corners(&self.options.splits))
                | context.known.corners.get()
                | if context.world.ledger.assumptions.splits.is_coarse { Corner::Coarse.bit() } else { 0 },
            is_body_running: false,
            lacks: Splits::NONE,
            has_checkpoints: context.world.ledger.has_checkpoints(),
            foreign_wakes: std::mem::take(&mut context.wakers.foreign),
            woken_first: context.wakers.woken_first.take(),
            unheard: std::mem::take(&mut context.specifications.unheard),
            unheard_first: context.specifications.unheard_first.take(),
            possible_faults: context.world.ledger.recorder.possible_faults,
            met_faults: context.world.ledger.recorder.met_faults,
            links: std::mem::take(&mut context.cluster.links),
            releases: std::mem::take(&mut context.cluster.releases),
            conditions: Conditions::default(),
            unbound: None,
            statics: None,
            still_running: None,
            unseen: std::mem::take(&mut context.specifications.unseen),
            panics: 0,
            inputs: None,
            copies: alike(context.world.ledger.assumptions.copies()),
            beyond_learning: self.gave_up.map_or(0, |why| why.beyond(&context.world)),
        });
    }

    /// Runs user code of a process with the context installed. Says too whether the process woke itself.
    #[inline]
    fn installed<R>(&mut self, process: Process, f: impl FnOnce(&mut Self) -> R) -> (R, bool) {
        debug_assert!(self.context.is_some(), "steps do not nest");
        context::install(&mut self.context, process, !self.recording);
        memory::exchange(&mut self.memory);
        let result = f(self);
        memory::exchange(&mut self.memory);
        (result, context::uninstall(&mut self.context))
    }

    /// The same for a poll.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "once in every step of every execution")]
    fn polling<R>(&mut self, process: Process, f: impl FnOnce(&mut Self) -> R) -> (R, bool) {
        self.outside_mut().begin_poll();
        self.outside().seed_hashers(process);
        let result = self.installed(process, f);
        self.outside_mut().count_hashers(process);
        let polling = &mut self.outside_mut().polling;
        (polling.is_poll, polling.has_points) = (false, false);
        result
    }

    /// Drops what is left of the execution, which cannot go on afterwards. Destructors may perform ops on the World.
    pub fn tear_down(&mut self) {
        self.run_out();
        let Context { wakers, .. } = self.outside_mut();
        // A poll that was cut off has not taken its own back.
        wakers.of_leaves.clear();
        wakers.spent.clear();
        wakers.due = None;
        let context = self.outside();
        let nothing_to_see =
            context.specifications.monitors.is_empty() && context.specifications.observations.is_empty();
        let nothing_kept =
            context.cluster.nodes.is_empty() && context.cluster.stores.is_empty() && context.tasks.spawned.is_empty();
        if self.tasks.iter().all(Option::is_none) && nothing_to_see && nothing_kept {
            return;
        }
        if !self.is_attached() {
            // The World stands elsewhere: destructors have nothing to do with it.
            self.outside_mut().execution = 0;
        }
        self.drop_futures();
        let Specifications { monitors, observations, .. } = &mut self.outside_mut().specifications;
        let specifications = (std::mem::take(monitors), std::mem::take(observations));
        self.discard(specifications);
    }

    /// Drops the tasks, and what nodes start with and have stored.
    fn drop_futures(&mut self) {
        let ledger = &mut self.outside_mut().world.ledger;
        ledger.assumptions.is_suspended = true;
        if ledger.actor().is_environment() {
            // A destructor sends in the name of some task.
            ledger.act_as(Process::BODY);
        }
        let panics = self.totals.panics;
        for index in 0..self.tasks.len() {
            if self.tasks[index].is_some() {
                self.drop_task(Process::new(index as u32));
            }
        }
        self.totals.panics = panics;
        let Context { wakers, tasks, cluster: Cluster { nodes, stores, .. }, .. } = self.outside_mut();
        wakers.of_leaves.clear();
        let rest = (std::mem::take(&mut tasks.spawned), std::mem::take(nodes), std::mem::take(stores));
        self.discard(rest);
    }

    fn discard<T>(&mut self, values: T) {
        // A destructor that panics after the end has no execution left to fail.
        let _ = self.call(Process::BODY, || poll::guarded(|| drop(values)));
        self.inbox.take();
        self.renew_wakers();
    }
}

impl Drop for Live<'_> {
    fn drop(&mut self) {
        if !std::thread::panicking() {
            self.absorb();
        }
        self.body.count(Effort { executions: self.totals.executions, steps: self.totals.steps, states: 0 });
        self.tear_down();
    }
}

fn alike(copies: Copies) -> Option<Alike> {
    match copies {
        Copies::None => None,
        Copies::Exchanged(class) => Some(Alike { count: class.count, apart: None }),
        Copies::Apart(class, why) => Some(Alike { count: class.count, apart: Some(why.to_owned()) }),
    }
}
