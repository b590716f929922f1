//! One run on a new madsim runtime, and the state that the layer keeps for it.

use crate::{
    faults::{Checker, HORIZON, Plan},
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

pub(crate) struct Run {
    pub(crate) plan: Plan,
    pub(crate) nodes: Nodes,
    pub(crate) disks: Disks,
    pub(crate) specifications: Specifications,
    /// Its inputs violate an assumption, so a failure does not count.
    pub(crate) is_discarded: bool,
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
        match self.plan.operations.checked_sub(1) {
            Some(left) => self.plan.operations = left,
            None => self.end(),
        }
    }
}

impl Checker {
    /// Makes one run, and returns the message of its failure. Unlike `#[madsim::test]`, it starts no thread for that.
    pub fn run<F>(self, seed: u64, body: impl Fn() -> F + Send + Sync + 'static) -> Result<(), String>
    where
        F: Future<Output = ()> + 'static,
    {
        let runtime = Runtime::with_seed_and_config(seed, Config::default());
        let outcome = panic::catch_unwind(AssertUnwindSafe(|| {
            runtime.block_on(async {
                let (alive, ended) = oneshot::channel();
                RUN.set(Some(Run {
                    plan: Plan::draw(self, thread_rng()),
                    nodes: Nodes::start(body),
                    disks: Disks::default(),
                    specifications: Specifications::default(),
                    is_discarded: false,
                    alive: Some(alive),
                }));
                let _ = timeout(HORIZON, ended).await;
                // A runtime that is dropped does not free the tasks that still wait.
                Run::with(|run| run.nodes.kill_all());
            });
        }));
        let is_discarded = RUN.take().is_some_and(|run| run.is_discarded);
        let Some(panic) = outcome.err().filter(|_| !is_discarded) else { return Ok(()) };
        let text = panic.downcast_ref::<String>().map(String::as_str).or(panic.downcast_ref::<&str>().copied());
        Err(text.unwrap_or("a panic without a message").to_owned())
    }
}
