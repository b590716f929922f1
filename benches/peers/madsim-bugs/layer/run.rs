//! One run on a new madsim runtime, and the state that the layer keeps for it.

use crate::{
    faults::{Checker, Limits, Plan},
    monitor::Specifications,
    node::Nodes,
    storage::Disks,
};
use madsim::{Config, rand::thread_rng, runtime::Runtime, time::timeout};
use std::{
    cell::RefCell,
    panic::{self, AssertUnwindSafe},
};
use tokio::sync::oneshot;

pub struct Outcome {
    pub operations: u64,
    /// The message of the failure.
    pub failure: Option<String>,
}

pub(crate) struct Run {
    pub(crate) plan: Plan,
    pub(crate) nodes: Nodes,
    pub(crate) disks: Disks,
    pub(crate) specifications: Specifications,
    /// True if the inputs of this run violate an assumption, so a failure does not count.
    pub(crate) is_discarded: bool,
    operations_made: u64,
    /// The run ends when this is dropped.
    alive: Option<oneshot::Sender<()>>,
}

thread_local! {
    static RUN: RefCell<Option<Run>> = const { RefCell::new(None) };
}

impl Run {
    pub(crate) fn with<T>(work: impl FnOnce(&mut Self) -> T) -> T {
        RUN.with_borrow_mut(|run| work(run.as_mut().expect("a run is in progress")))
    }

    pub(crate) fn end(&mut self) {
        self.alive = None;
    }

    pub(crate) fn count_operation(&mut self) {
        self.operations_made += 1;
        match self.plan.operations.checked_sub(1) {
            Some(left) => self.plan.operations = left,
            None => self.end(),
        }
    }
}

impl Checker {
    /// Makes one run. Unlike `#[madsim::test]`, it starts no thread for that.
    pub fn run<F>(self, limits: Limits, seed: u64, body: impl Fn() -> F + Send + Sync + 'static) -> Outcome
    where
        F: Future<Output = ()> + 'static,
    {
        let runtime = Runtime::with_seed_and_config(seed, Config::default());
        let outcome = panic::catch_unwind(AssertUnwindSafe(|| {
            runtime.block_on(async {
                let (alive, ended) = oneshot::channel();
                RUN.set(Some(Run {
                    plan: Plan::draw(self, limits, thread_rng()),
                    nodes: Nodes::start(body),
                    disks: Disks::default(),
                    specifications: Specifications::default(),
                    is_discarded: false,
                    operations_made: 0,
                    alive: Some(alive),
                }));
                let _ = timeout(self.horizon, ended).await;
                // A runtime that is dropped does not free the tasks that still wait.
                Run::with(|run| run.nodes.kill_all());
            });
        }));
        let run = RUN.take().expect("the run has started");
        let failure = outcome.err().filter(|_| !run.is_discarded).map(|panic| {
            let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
            text.unwrap_or("a panic without a message").to_owned()
        });
        Outcome { operations: run.operations_made, failure }
    }
}
