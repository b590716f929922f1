//! Spawning and joining threads.

use super::{Result, Thread};
use crate::std::{
    Side, block,
    gate::{Gate, Until, Usage, is_controlled, locked, surely, within},
};
use delay_core::{
    live::point,
    world::op::{Op, OwnOp, TaskOp},
};
use delay_formats::{event::Verb, site::Site};
use std::{
    any::Any,
    fmt, io,
    sync::{Arc, Mutex},
    thread as theirs,
};

const ENDED: Until = Until::Set(1);

/// Spawns a thread. Under test its panic fails the test, as a task's does.
#[track_caller]
pub fn spawn<F: FnOnce() -> T + Send + 'static, T: Send + 'static>(f: F) -> JoinHandle<T> {
    Builder::new().spawn(f).expect("failed to spawn thread")
}

/// Mirrors [`std::thread::Builder`].
#[derive(Debug, Default)]
#[must_use = "it spawns nothing by itself"]
pub struct Builder {
    name: Option<String>,
    stack_size: Option<usize>,
}

impl Builder {
    /// An unnamed thread.
    pub fn new() -> Self {
        Self::default()
    }

    /// Names the thread, for traces and reports too.
    pub fn name(self, name: String) -> Self {
        Self { name: Some(name), ..self }
    }

    /// Sets the size of its stack. Under test all stacks have one size.
    pub fn stack_size(self, size: usize) -> Self {
        Self { stack_size: Some(size), ..self }
    }

    /// Spawns the thread.
    #[track_caller]
    pub fn spawn<F: FnOnce() -> T + Send + 'static, T: Send + 'static>(self, f: F) -> io::Result<JoinHandle<T>> {
        let _op = begin_spawn();
        if is_controlled() {
            return Ok(controlled(self.name, f, Site::caller()));
        }
        let builder = self.name.into_iter().fold(theirs::Builder::new(), theirs::Builder::name);
        #[expect(clippy::disallowed_methods, reason = "for use outside a controlled execution")]
        let handle = self.stack_size.into_iter().fold(builder, theirs::Builder::stack_size).spawn(f)?;
        Ok(JoinHandle { thread: Thread(Side::Std(handle.thread().clone())), inner: Side::Std(handle) })
    }
}

fn begin_spawn() -> point::Atomic {
    if is_controlled() && block::is_possible() {
        // Now, while no destructor has a thread to wait for.
        block::meet_threads();
    }
    point::spawning()
}

fn controlled<T: 'static>(name: Option<String>, f: impl FnOnce() -> T + 'static, site: Site) -> JoinHandle<T> {
    if within(|context| context.world.ledger.assumptions.splits.is_current_thread()) {
        block::refuse(
            "flavor \"current_thread\" would never interrupt a thread: use \"multi_thread\" in a test that spawns threads",
        );
    }
    let end = End(Arc::default());
    let object = end.0.object("thread", site);
    // If the engine ends a thread, a destructor's `join().unwrap()` must not panic. Such a thread usually returns `()`.
    let nothing = (Box::new(()) as Box<dyn Any>).downcast().ok().map(|nothing| *nothing);
    let result = Arc::new(Mutex::new(nothing));
    // In this order, so that what the closure borrows is given back before the end, even if it is never called.
    let parts = (f, Arc::clone(&result), Ending(end.clone(), site));
    let task = Box::pin(async move {
        let parts = parts;
        let value = parts.0();
        *locked(&parts.1) = Some(value);
    });
    let thread = within(|context| {
        let process = context.world.apply(Op::Own(OwnOp::Spawn), site).process();
        context.apply(Op::Task(process, TaskOp::MakeThread));
        context.threads.of_std.push(process);
        context.labels.name_process(process, name.clone().map(Into::into), site);
        context.tasks.spawned.push((process, task));
        let label = context.labels.process(&context.world, process);
        context.record(site, |context| context.labels.spawn(&context.world, process));
        if let Some(object) = object {
            context.labels.name_object(object, "thread", Some(format!("the end of {label}").into()));
        }
        context.threads.handles.remove(&process);
        Thread::of(context, process, name)
    });
    JoinHandle { thread, inner: Side::Controlled((end, result)) }
}

/// The end of a controlled thread.
#[derive(Clone, Debug)]
struct End(Arc<Gate>);

impl End {
    fn wait(&self, site: Site) {
        if let Some(visit) = self.0.visit_at("thread", Usage::Take, site) {
            visit.try_wait(ENDED, None);
            visit.read();
            visit.record(Verb::SeesThreadEnd);
        }
    }

    #[track_caller]
    fn has_come(&self) -> bool {
        self.0.visit("thread", Usage::Read).is_none_or(|visit| visit.is(ENDED))
    }
}

struct Ending(End, Site);

impl Drop for Ending {
    fn drop(&mut self) {
        surely(&self.0.0, self.1, |visit| {
            if let Some(visit) = visit {
                visit.wrote();
                visit.set_word(|_| 1);
            }
        });
    }
}

type Joining<T> = (End, Arc<Mutex<Option<T>>>);

/// Mirrors [`std::thread::JoinHandle`].
pub struct JoinHandle<T> {
    thread: Thread,
    inner: Side<Joining<T>, theirs::JoinHandle<T>>,
}

impl<T> JoinHandle<T> {
    /// Blocks until the thread has ended.
    #[track_caller]
    pub fn join(self) -> Result<T> {
        match self.inner {
            Side::Controlled((end, result)) => {
                end.wait(Site::caller());
                take_result(&result)
            }
            Side::Std(handle) => handle.join(),
        }
    }

    /// Whether it has ended.
    #[track_caller]
    pub fn is_finished(&self) -> bool {
        match &self.inner {
            Side::Controlled((end, _)) => end.has_come(),
            Side::Std(handle) => handle.is_finished(),
        }
    }

    /// The thread.
    pub fn thread(&self) -> &Thread {
        &self.thread
    }
}

pub(super) fn take_result<T>(result: &Mutex<Option<T>>) -> Result<T> {
    locked(result).take().ok_or_else(|| Box::new("the thread has not returned") as _)
}

impl<T> fmt::Debug for JoinHandle<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("JoinHandle").finish_non_exhaustive()
    }
}
