//! The workloads of `crash_test`, and whether they share threads with the rest of their test.
//!
//! A workload runs on a node of its own, and a crash stops the threads of that node. That is wrong for a workload that shares a
//! thread or a runtime: an older writer thread would go on writing, and a stopped thread of a shared pool would hang the check.
//!
//! So the default execution looks for such sharing, and the driver then turns on [`Switch::DeferredCrash`]. With that switch, all
//! changes of files during the workload are the node's, whichever thread makes them, and a crash stops nobody (`turns/crashes.rs`).

use crate::wire::{Fact, Facts, Settings, Switch};
use std::collections::BTreeSet;

#[derive(Default)]
pub(crate) struct Workloads {
    /// The settings have [`Switch::DeferredCrash`].
    defers_crashes: bool,
    nodes: BTreeSet<usize>,
    /// The node whose workload or check is under way.
    running: Option<usize>,
    hosts_with_runtime: BTreeSet<usize>,
}

impl Workloads {
    pub(super) fn new(settings: &Settings) -> Self {
        Self { defers_crashes: settings.has(Switch::DeferredCrash), ..Self::default() }
    }

    /// Whether `host` is the test's own, or that of a workload. Any other host is a `Node`, which shares nothing.
    pub(crate) fn is_in_test_process(&self, host: usize) -> bool {
        host == 0 || self.nodes.contains(&host)
    }

    pub(crate) fn begin(&mut self, node: usize) {
        self.nodes.insert(node);
        self.running = Some(node);
    }

    pub(crate) fn end(&mut self) {
        self.running = None;
    }

    pub(crate) fn is_running(&self) -> bool {
        self.running.is_some()
    }

    /// Whether a crash of `host` lets its threads run on.
    pub(crate) fn defers_crash_of(&self, host: usize) -> bool {
        self.running == Some(host) && self.defers_crashes
    }

    /// The host whose crash can undo the changes that a process of `host` makes to files.
    pub(super) fn disk_host(&self, host: usize) -> usize {
        self.running.filter(|_| self.defers_crashes && self.is_in_test_process(host)).unwrap_or(host)
    }

    /// A process of `host` is about to open or change a file.
    pub(crate) fn uses_disk(&self, host: usize, facts: &mut Facts) {
        if self.running.is_some_and(|node| node != host) && self.is_in_test_process(host) {
            facts.learn(Fact::SharesThreads);
        }
    }

    pub(crate) fn builds_runtime(&mut self, host: usize) {
        self.hosts_with_runtime.insert(host);
    }

    /// A process of `host` blocks on a runtime, or spawns a task. If that host has built no runtime, it uses another host's.
    pub(super) fn uses_runtime(&self, host: usize, facts: &mut Facts) {
        if !self.nodes.is_empty() && self.is_in_test_process(host) && !self.hosts_with_runtime.contains(&host) {
            facts.learn(Fact::SharesThreads);
        }
    }

    /// A process of one host wakes one of another. A thread that works with the test after its workload belongs to a shared pool.
    pub(super) fn wakes(&self, hosts: [usize; 2], facts: &mut Facts) {
        let is_crossing = hosts[0] != hosts[1] && hosts.iter().all(|host| self.is_in_test_process(*host));
        if is_crossing && self.running.is_none() {
            facts.learn(Fact::SharesThreads);
        }
    }
}
