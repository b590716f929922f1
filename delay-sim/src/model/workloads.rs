//! The workloads of `crash_test`, and whether they share threads with the rest of their test.
//!
//! A workload runs on a node of its own, and a crash stops the threads of that node. That is wrong for a workload that shares a
//! thread or a runtime: an older writer thread would go on writing, and a stopped thread of a shared pool would hang the check.
//!
//! So the default execution looks for such sharing, and the driver then turns on [`Switch::DeferredCrash`]. With that switch, all
//! changes of files during the workload are the node's, whichever thread makes them, and a crash stops nobody (`native/disk/crash.rs`).

use super::Model;
use crate::wire::{Fact, Switch};
use std::collections::BTreeSet;

#[derive(Default)]
pub(super) struct Workloads {
    nodes: BTreeSet<usize>,
    /// The node whose workload or check is under way.
    running: Option<usize>,
    hosts_with_runtime: BTreeSet<usize>,
}

impl Workloads {
    /// Whether `host` is the test's own, or that of a workload. Any other host is a `Node`, which shares nothing.
    fn is_in_test_process(&self, host: usize) -> bool {
        host == 0 || self.nodes.contains(&host)
    }
}

impl Model {
    pub(crate) fn begin_workload(&mut self, node: usize) {
        self.workloads.nodes.insert(node);
        self.workloads.running = Some(node);
    }

    pub(crate) fn end_workload(&mut self) {
        self.workloads.running = None;
    }

    /// Whether a crash of `host` lets its threads run on.
    pub(crate) fn defers_crash_of(&self, host: usize) -> bool {
        self.workloads.running == Some(host) && self.has(Switch::DeferredCrash)
    }

    /// The host whose crash can undo the changes that the running process makes to files.
    pub(crate) fn disk_host(&self) -> usize {
        let own = self.processes[self.current].host;
        let workload = self.workloads.running.filter(|node| self.defers_crash_of(*node));
        workload.filter(|_| self.workloads.is_in_test_process(own)).unwrap_or(own)
    }

    /// The running process is about to open or change a file.
    pub(crate) fn uses_disk(&mut self) {
        let own = self.me().host;
        if self.workloads.running.is_some_and(|node| node != own) && self.workloads.is_in_test_process(own) {
            self.learn(Fact::SharesThreads, "");
        }
    }

    pub(crate) fn builds_runtime(&mut self) {
        let own = self.me().host;
        self.workloads.hosts_with_runtime.insert(own);
    }

    /// The running process blocks on a runtime, or spawns a task. If its host has built no runtime, it uses that of another host.
    pub(super) fn uses_runtime(&mut self) {
        let (own, workloads) = (self.processes[self.current].host, &self.workloads);
        if !workloads.nodes.is_empty()
            && workloads.is_in_test_process(own)
            && !workloads.hosts_with_runtime.contains(&own)
        {
            self.learn(Fact::SharesThreads, "");
        }
    }

    /// The running process wakes another. After its workload, a thread that still works with the test belongs to a shared pool.
    pub(super) fn wakes_across_hosts(&mut self, woken: usize) {
        let hosts = [self.current, woken].map(|process| self.processes[process].host);
        let is_crossing = hosts[0] != hosts[1] && hosts.iter().all(|host| self.workloads.is_in_test_process(*host));
        if is_crossing && self.workloads.running.is_none() {
            self.learn(Fact::SharesThreads, "");
        }
    }
}
