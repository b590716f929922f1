//! The step before an operation, at which other processes may run first.

use super::{LOG_FILTER, Sim, conflicts::Subject};
use crate::{
    history::races::{Touch, Use},
    machine::frames::{self, Call},
    real::driver,
    wire::{Code, End, FILES, Fact, Kind, SOCKETS, Site},
};
use std::sync::atomic::Ordering::Relaxed;

impl Sim {
    /// The step before a call that concerns a child. A child can use any file or pipe.
    pub(crate) fn before_child_use(&mut self) {
        self.scheduler.facts.set_once(Fact::HasChildren, &Vec::new());
        if self.devices.hosts.has_nodes() {
            self.scheduler.facts.learn(Fact::HasLastingChild);
        }
        self.point(Kind::Write, Some(frames::site()).filter(|site| site.caller != 0), FILES);
        self.touch(FILES, Use::Write);
        self.touch(SOCKETS, Use::Write);
    }

    /// The step before an operation in this `call`. The operations of a table of waiting threads have none, except in an incident.
    pub(crate) fn before(&mut self, call: Call, kind: Kind, address: usize) {
        if call.purpose != Some(Code::Parking) {
            let is_seen = call.site.caller != 0 && !(call.is_logging && self.scheduler.passes_over(kind));
            self.point(kind, is_seen.then_some(call.site), address);
        } else if self.scheduler.is_incident {
            self.point(kind, None, address);
        }
    }

    /// The running process uses the word at `address` in a call of libc.
    pub(crate) fn touch(&mut self, address: usize, usage: Use) {
        let site = if self.scheduler.finds_overlaps() { frames::site() } else { Site::default() };
        // One word stands for all sockets, so it says nothing about those that libraries keep to themselves.
        let line = if address == SOCKETS && !site.is_direct() { 0 } else { self.overlapping_line(site) };
        self.memory.synchronise(address);
        if address == FILES {
            self.devices.children.may_race_with_child(self.scheduler);
        }
        self.scheduler.touch_word(Touch { address, usage, read: None }, line);
        if address <= SOCKETS && self.programs.child().is_some() {
            Subject::Life(self.programs.running).touch(self, Use::Read);
        }
    }

    /// The workspace's line at `site`, if the present operation can make that line overlap with another; or else 0.
    pub(crate) fn overlapping_line(&self, site: Site) -> u32 {
        if site.own != 0 && self.scheduler.finds_overlaps() && !frames::is_housekeeping() { site.own } else { 0 }
    }

    /// The step of a call that changes the lock or condition at `address`.
    pub(crate) fn access(&mut self, address: usize) {
        self.before(frames::walk(), Kind::Write, address);
        self.touch(address, Use::Write);
    }

    /// The step before a call on a socket or a pipe.
    pub(crate) fn before_socket_use(&mut self) -> Site {
        let site = frames::site();
        self.point(Kind::Write, Some(site).filter(|site| site.caller != 0), SOCKETS);
        self.touch(SOCKETS, Use::Write);
        site
    }

    /// Takes the step before an operation on `address`. Other processes may run before this returns. A step without a `site` is
    /// the runtime's own, and the search is not told of it.
    pub(crate) fn point(&mut self, kind: Kind, site: Option<Site>, address: usize) {
        if self.has_to_wait_at(kind, site, address) {
            self.switch();
            self.scheduler.go_on();
        }
    }

    /// Takes that step, and returns whether the running process has to pass the turn on before its operation.
    #[inline]
    pub(super) fn has_to_wait_at(&mut self, kind: Kind, site: Option<Site>, address: usize) -> bool {
        if self.scheduler.is_out_of_steps() {
            self.end(End::Cut, "");
        }
        if site.is_some_and(|site| site.caller != 0) && self.devices.yields.spins_without_budget(self.scheduler) {
            self.end_within_other_executor();
        }
        if self.devices.servers.is_service_overdue(self.scheduler) {
            self.outside.serve_beside_busy_tasks(self.scheduler, self.devices);
        }
        if self.outside.children.has_overdue(self.scheduler) {
            self.outside.continue_children(self.scheduler, self.devices);
        }
        if self.scheduler.idles() {
            driver::tell(Fact::Idles.into());
        }
        if self.scheduler.steps + 1 == self.scheduler.limits.stop {
            // SAFETY: it has no preconditions.
            unsafe { libc::raise(libc::SIGTRAP) };
        }
        if let Some(site) = site {
            follow_site(self, kind, site, address);
        }
        self.scheduler.point(kind, site, address)
    }

    /// In a narrated execution, notes the present stack for the next events.
    pub(crate) fn keep_stack(&mut self) {
        if self.scheduler.limits.is_narrated {
            self.scheduler.set_stack(frames::stack());
        }
    }

    /// In a narrated execution, logs an event of the present call that is no step.
    pub(crate) fn narrate_call(&mut self, kind: Kind, address: usize) {
        if self.scheduler.limits.is_narrated {
            self.keep_stack();
            self.scheduler.narrate(kind, frames::site(), address);
        }
    }

    /// The process is about to wait in a call that has had no step, such as a join. Reports are to name that call.
    pub(crate) fn mark_wait(&mut self) {
        let site = frames::site();
        if site.callee != 0 && site.caller != 0 {
            self.scheduler.me().site = site;
            self.keep_stack();
        }
    }

    /// The step at which a thread goes on after a wait, or at which a poll begins.
    pub(crate) fn resume(&mut self) {
        let site = self.scheduler.me().site;
        self.point(Kind::Resume, Some(site), 0);
    }

    /// Another executor within a task waits for a wake-up that tokio defers until that task yields, which it never does.
    pub(super) fn end_within_other_executor(&mut self) -> ! {
        self.scheduler.facts.learn(Fact::DoesNotWait);
        self.end(End::Deadlock, "")
    }
}

/// Keeps track of where the running process is in the program, at a step with this `site`.
#[inline(never)]
fn follow_site(sim: &mut Sim, kind: Kind, site: Site, address: usize) {
    if kind.is_operation() && site.caller != 0 {
        sim.keep_stack();
    }
    if site.own == 0 || kind == Kind::Count {
        return;
    }
    let is_log_line = || address != 0 && address == LOG_FILTER.load(Relaxed);
    if sim.devices.guards.follows_calls() && !is_log_line() {
        if site.own != sim.scheduler.me().site.own
            && let Some(stack) = frames::stack_hash()
        {
            sim.devices.guards.calls(sim.scheduler, site.own, stack, frames::own_calls());
        }
        sim.devices.guards.uses_word(sim.scheduler, kind, site, address);
    }
    sim.follow_for_io_errors(site);
}
