//! Tells whether the servers and child processes on this machine have work to do.
//!
//! A process that a request has woken is runnable before the call that sent the request returns, and stays so however long it waits
//! for a processor. So once all their threads sleep at the same moment, they have done all that they can, also on a loaded machine.

use crate::{machine::real_time, procfs, real::guard};
use std::{
    collections::{BTreeMap, BTreeSet},
    time::Duration,
};

/// Processes that stay busy for longer without sending anything have other work, and are no longer waited for.
pub(super) const BUSY_MAX: Duration = Duration::from_secs(1);

/// The processes that are watched: those of the open servers, the test's children, and all their descendants.
#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(super) struct Activity {
    /// Each with whether it descends from the test.
    members: BTreeMap<u32, bool>,
    /// Every process that the last scan has seen.
    known: BTreeSet<u32>,
    newest_id: Option<u32>,
    /// The servers work for other tests too. Of their descendants, only those count that serve a connection of this test.
    is_shared: bool,
    /// At the last look, a descendant of the test had not ended.
    pub(super) has_children: bool,
    /// The test has started a child, or has connected to a server whose processes are known. Until then no member works for it.
    pub(super) is_in_use: bool,
    /// The members do not come to rest.
    pub(super) is_restless: bool,
    /// The real time for which all tasks have waited since anything last came from outside.
    pub(super) silence: Duration,
}

impl Activity {
    pub(super) fn of_servers(processes: impl Iterator<Item = u32>, is_shared: bool) -> Self {
        Self { members: processes.map(|process| (process, false)).collect(), is_shared, ..Self::default() }
    }

    /// A server says that `process` serves one of the test's connections. In a container that id means another process.
    pub(super) fn add_session(&mut self, process: u32) {
        if procfs::status(process, process).is_some_and(|it| self.members.get(&it.parent) == Some(&false)) {
            self.members.insert(process, false);
        }
    }

    /// The test has started a child.
    pub(super) fn add_child(&mut self) {
        (self.is_in_use, self.has_children, self.silence) = (true, true, Duration::ZERO);
    }

    /// Whether a watched process has work to do.
    pub(super) fn is_busy(&mut self) -> bool {
        self.is_in_use && !self.is_at_rest()
    }

    /// Waits until the test's child processes have ended or wait for something.
    pub(super) fn settle_children(&mut self) {
        if !self.has_children {
            return;
        }
        let start = real_time::now();
        while self.is_busy() && !self.is_restless {
            self.is_restless = real_time::since(start) > BUSY_MAX;
            real_time::nap(&mut [], real_time::backoff(real_time::since(start)));
        }
    }

    /// Whether a descendant of the test is in a sleep, which ends by itself.
    pub(super) fn has_sleeping_child(&mut self) -> bool {
        let is_sleep = |call| [libc::SYS_nanosleep, libc::SYS_clock_nanosleep].contains(&call);
        self.children().any(|child| procfs::system_call(child).is_some_and(is_sleep))
    }

    /// The descendants of the test.
    pub(super) fn children(&mut self) -> impl Iterator<Item = u32> {
        self.scan();
        self.members.iter().filter(|(_, is_child)| **is_child).map(|(process, _)| *process)
    }

    /// Adds the processes that members or the test have started since the last scan.
    fn scan(&mut self) {
        let newest_id = procfs::newest_id();
        if newest_id.is_some() && std::mem::replace(&mut self.newest_id, newest_id) == newest_id {
            return;
        }
        let all: BTreeSet<u32> = procfs::processes().collect();
        let with_parent = |id: &u32| Some((*id, procfs::status(*id, *id)?.parent));
        let (mut new, test): (Vec<_>, _) =
            (all.difference(&self.known).filter_map(with_parent).collect(), std::process::id());
        let is_followed = |members: &BTreeMap<u32, bool>, parent| {
            parent == test || members.get(&parent).is_some_and(|is_child| *is_child || !self.is_shared)
        };
        while let Some(at) = new.iter().position(|(_, parent)| is_followed(&self.members, *parent)) {
            let (process, parent) = new.swap_remove(at);
            self.members.insert(process, parent == test || self.members[&parent]);
        }
        self.members.retain(|member, _| all.contains(member));
        self.known = all;
    }

    fn processor_times(&self) -> Vec<(u32, Option<u64>)> {
        self.members.keys().map(|member| (*member, real_time::processor_time(*member))).collect()
    }

    /// Whether all members sleep. They are looked at one after another, so none may have run in the meantime.
    fn is_at_rest(&mut self) -> bool {
        let (before, judged_calls) = (self.processor_times(), guard::children::progress());
        self.scan();
        let (mut has_children, is_busy) = (false, |status: procfs::Status| matches!(status.state, 'R' | 'D'));
        for (&member, &is_child) in &self.members {
            let Some(status) = procfs::status(member, member) else { continue };
            has_children |= is_child && (status.state != 'Z' || status.threads > 1);
            let is_thread_busy = |thread| procfs::status(member, thread).is_some_and(is_busy);
            if is_busy(status) || status.threads > 1 && procfs::threads(member).any(is_thread_busy) {
                self.has_children |= has_children;
                return false;
            }
        }
        let is_at_rest =
            judged_calls.is_some() && judged_calls == guard::children::progress() && before == self.processor_times();
        self.has_children = has_children || self.has_children && !is_at_rest;
        is_at_rest
    }
}
