//! Tasks: spawn, join, abort, yield. Mirrors `tokio::task`.

// Read `spawn` in this file first, then `handle.rs`.

mod blocking;
mod caught;
pub mod coop;
mod erased;
mod error;
mod handle;
mod join_set;
mod members;

use super::{
    backend::{self, Side},
    node,
    owned::Owned,
};
pub use blocking::{block_in_place, spawn_blocking};
use delay_core::{
    live::{
        context::{self, Context},
        leaf::Leaf,
        point,
    },
    world::op::{Hint, Op, OwnOp, Turn},
};
use delay_formats::{
    coverage::Corner,
    event::Verb,
    settings::splits::{Class, Origin},
    site::Site,
};
pub use error::JoinError;
use handle::Joining;
pub use handle::{AbortHandle, Id, JoinHandle, id, try_id};
pub use join_set::{JoinNext, JoinNextWithId, JoinSet, spawn_identical};
use std::{
    borrow::Cow,
    future::{Future, poll_fn},
    sync::Arc,
    task::Poll,
};
pub use tokio::task::LocalKey;

/// Spawns a task.
///
/// # Panics
/// Outside a controlled execution, as tokio's: if there is no runtime.
///
/// ```
/// use delay::task;
/// async fn body() {
///     let answer = task::spawn(async { 42 }).await.expect("it neither panics nor is aborted");
///     assert_eq!(answer, 42);
/// }
/// ```
#[track_caller]
pub fn spawn<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    spawn_as(None, future)
}

/// Spawns a task under a name for traces and reports.
#[track_caller]
pub fn spawn_named<F>(name: impl Into<Cow<'static, str>>, future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    spawn_as(Some(name.into()), future)
}

#[track_caller]
fn spawn_as<F>(name: Option<Cow<'static, str>>, future: F) -> JoinHandle<F::Output>
where
    F: Future + Send + 'static,
    F::Output: Send + 'static,
{
    let site = Site::caller();
    if context::is_controlled() {
        return controlled_spawn(name, future, site);
    }
    let future = erased::sendable(future);
    let Some(node) = node::here() else { return JoinHandle::tokio(tokio::spawn(future)) };
    let task = tokio::spawn(node.within(future));
    node.adopted(task.abort_handle());
    JoinHandle::tokio(task)
}

/// Spawns a task that need not be `Send`. Outside a controlled execution it needs a `tokio::task::LocalSet`.
#[track_caller]
pub fn spawn_local<F>(future: F) -> JoinHandle<F::Output>
where
    F: Future + 'static,
    F::Output: 'static,
{
    let site = Site::caller();
    if context::is_controlled() {
        // The new task shares the thread of its spawner.
        context::with(|context| {
            context.pin(context.origin());
            context.pin(Origin::of(site));
        });
        return controlled_spawn(None, future, site);
    }
    let future = erased::local(future);
    let Some(node) = node::here() else { return JoinHandle::tokio(tokio::task::spawn_local(future)) };
    let task = tokio::task::spawn_local(node.within(future));
    node.adopted(task.abort_handle());
    JoinHandle::tokio(task)
}

fn controlled_spawn<F>(name: Option<Cow<'static, str>>, future: F, site: Site) -> JoinHandle<F::Output>
where
    F: Future + 'static,
    F::Output: 'static,
{
    let _op = point::spawning();
    let cell = context::with(|context| (Arc::new(Owned::new(context, None)), context.tasks.panics));
    let Some((cell, panics)) = cell else { crate::bug!("spawned without an execution") };
    let result = Arc::clone(&cell);
    // Boxed before the execution is borrowed: nothing of the user's runs inside the borrow.
    let task = Box::pin(async move {
        let output = caught::Caught { future, panics }.await;
        let _op = point::op(Class::End);
        context::with(|context| *result.of(context) = Some(output));
    });
    let spawned = context::with(|context| {
        if context.threads.of_std.contains(&context.world.actor()) {
            context.meets(Corner::NoRuntime);
        }
        let process = context.world.apply(Op::Own(OwnOp::Spawn), site).process();
        context.labels.name_task(process, name, std::any::type_name::<F>(), site);
        context.tasks.spawned.push((process, task));
        context.record(site, |context| context.labels.spawn(&context.world, process));
        (process, context.execution)
    });
    let Some((process, execution)) = spawned else { crate::bug!("spawned without an execution") };
    JoinHandle::controlled(Joining::new(process, execution, cell, site))
}

/// Configures a task before it is spawned.
#[derive(Debug, Default, Clone)]
pub struct Builder {
    name: Option<Cow<'static, str>>,
}

impl Builder {
    /// An unnamed task.
    #[must_use]
    pub fn new() -> Self {
        Self::default()
    }

    /// Names the task for traces and reports.
    #[must_use]
    pub fn name(mut self, name: impl Into<Cow<'static, str>>) -> Self {
        self.name = Some(name.into());
        self
    }

    /// Spawns the task.
    #[track_caller]
    pub fn spawn<F>(self, future: F) -> JoinHandle<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        spawn_as(self.name, future)
    }
}

/// Gives others a turn: a scheduling point.
#[track_caller]
pub fn yield_now() -> impl Future<Output = ()> + Send + Sync + use<> {
    let site = Site::caller();
    let side = backend::choose(|context| Leaf::new(context.execution, site), || ());
    async move {
        match side {
            Side::Controlled(mut leaf) => {
                let goes_on = |context: &mut Context, _| {
                    // What was ready beside it would have come first.
                    context.hint(Hint::DoubtLazy);
                    context.polling.has_yielded = true;
                    context.record(site, |_| Verb::GoesOn);
                };
                // Once a task has had its turn, all the yields that it polls again are over.
                let had_turn = |context: &mut Context| {
                    context.polling.has_yielded || context.world.task(context.world.actor()).ends_yield()
                };
                poll_fn(|cx| {
                    let is_over = !leaf.is_new() && context::with(had_turn) == Some(true);
                    if is_over && !leaf.is_granted() {
                        return Poll::Ready(());
                    }
                    leaf.poll_with(cx, || Op::Turn(Turn::Yield), goes_on)
                })
                .await;
            }
            Side::Tokio(()) => tokio::task::yield_now().await,
        }
    }
}

/// Named futures.
pub mod futures {
    pub use tokio::task::futures::TaskLocalFuture;
}
