//! Code that is not async, as a task or within one.

use super::{JoinHandle, controlled_spawn};
use crate::node;
use delay_core::{
    live::{context, point},
    world::op::{Op, TaskOp},
};
use delay_formats::site::Site;

/// Runs code that may block, outside of the threads that run tasks.
///
/// Inside a controlled execution it is a task with thread-locals of its own, which may block until other tasks wake it.
///
/// # Panics
/// Outside a controlled execution, as tokio's: if there is no runtime.
///
/// ```
/// use delay::task;
/// async fn body() {
///     let sum = task::spawn_blocking(|| (1..=100).sum::<u32>()).await.expect("it does not panic");
///     assert_eq!(sum, 5050);
/// }
/// ```
#[track_caller]
pub fn spawn_blocking<F, R>(f: F) -> JoinHandle<R>
where
    F: FnOnce() -> R + Send + 'static,
    R: Send + 'static,
{
    let site = Site::caller();
    if context::is_controlled() {
        // With the spawn, so that no other task comes between.
        let _op = point::spawning();
        let task = controlled_spawn(None, async move { f() }, site);
        context::with(|context| {
            context
                .tasks
                .spawned
                .last()
                .map(|(task, _)| *task)
                .map(|task| context.apply(Op::Task(task, TaskOp::MakeThread)))
        });
        return task;
    }
    let task = tokio::task::spawn_blocking(f);
    if let Some(node) = node::here() {
        // One that has not begun does not begin after a crash; one that has goes on, as it cannot be stopped.
        node.adopted(task.abort_handle());
    }
    JoinHandle::tokio(task)
}

/// Runs code that may block, within a task.
///
/// Inside a controlled execution the other tasks go on while it blocks.
///
/// # Panics
/// Outside a controlled execution, as tokio's: in a runtime with one thread.
#[track_caller]
pub fn block_in_place<F, R>(f: F) -> R
where
    F: FnOnce() -> R,
{
    let may_block = context::with(|context| {
        !context.world.ledger.assumptions.splits.is_current_thread()
            || context.world.task(context.world.actor()).is_thread()
    });
    let Some(may_block) = may_block else { return tokio::task::block_in_place(f) };
    assert!(may_block, "can call blocking only when running on the multi-threaded runtime");
    let set = |to| context::with(|context| std::mem::replace(&mut context.polling.is_in_place, to));
    let before = set(true);
    let result = f();
    set(before == Some(true));
    result
}
