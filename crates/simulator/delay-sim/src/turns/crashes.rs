//! Crashes a node: its disk loses unsynced changes, its locks and descriptors are released, and its threads never run again.
//!
//! The crash of a workload that shares threads with its test is *deferred* (`scheduler/workloads.rs`). The crash only chooses the state
//! of the disk, and everything runs on. Once the workload has ended, its later changes are undone and the files get that state.

use super::{Sim, incident::Faults, nodes, programs};
use crate::{
    devices::{disk::crash::Crash, fault_points::Before, incident::Call, outages::Outage},
    machine::frames,
    real::files::{
        Files, close_all,
        crash::{Cause, Reverted},
        locks::release_all,
    },
    scheduler::{Wait, programs::TEST},
    wire::{End, Kind, Site},
};
use std::io;

/// A node that is about to crash, or whose workload begins or ends.
pub(crate) struct Node<'a> {
    pub(crate) sim: &'a mut Sim,
    pub(crate) host: usize,
}

impl Node<'_> {
    fn release_locks(&mut self) {
        let locks = &mut self.sim.files.locks;
        release_all(self.sim.devices.kernel.table(), self.host);
        for (mutex, _) in locks.mutexes.extract_if(.., |_, owner| *owner == self.host).collect::<Vec<_>>() {
            // SAFETY: a mutex that is locked has not been freed.
            let result = unsafe { libc::pthread_mutex_unlock(std::ptr::with_exposed_provenance_mut(mutex)) };
            self.sim.released(mutex, result);
        }
        self.sim.scheduler.wake(usize::MAX, |wait| *wait == Wait::Release);
    }

    /// A `crash_test` is about to run its workload, or its check, on this node.
    pub(crate) fn begin_workload(&mut self) {
        let host = self.host;
        self.sim.devices.hosts.workloads.insert(host);
        self.sim.scheduler.workloads.begin(host);
        self.sim.files.watch_all_maps(self.sim.scheduler, host);
    }

    /// The workload on this node has returned or crashed. Completes a deferred crash, and returns whether there was one.
    pub(crate) fn end_workload(&mut self) -> bool {
        if self.sim.files.has_deferred_crash() {
            // Other threads finish what the workload has handed to them.
            self.sim.block(Wait::Idle, None);
            self.sim.files.record_stores(self.sim.scheduler);
        }
        self.sim.scheduler.workloads.end();
        if !self.sim.files.has_deferred_crash() {
            return false;
        }
        self.check_obstacles();
        let result = self.sim.files.complete_deferred_crash();
        self.sim.after_restoring(result);
        let text = "undoes what the workload has written since the crash, which could not stop its shared threads";
        self.sim.scheduler.note(Kind::Note, frames::site(), 0, text.to_owned());
        true
    }

    /// The running thread of this node calls `exit`. The disk loses nothing, and the node stays down until the test restarts it.
    pub(crate) fn exit(&mut self, code: i32) -> ! {
        let host = self.host;
        nodes::note_exit(self.sim, format!("exits with code {code}"), code != 0);
        if let Some(exit) = self.sim.devices.hosts.unread_exits.get_mut(&TEST) {
            // Nobody can read this status.
            exit.counts_from = 0;
            self.sim.end(End::Exit, "");
        }
        self.sim.files.record_stores(self.sim.scheduler);
        let locked = Files::files_with_process_locks(&mut self.sim.devices.kernel, host);
        self.release_locks();
        let result = self.sim.files.restore_after_power_cut(host, &Reverted::new(), locked);
        self.sim.after_restoring(result);
        close_all(self.sim.scheduler, &mut self.sim.devices.kernel, host);
        programs::end_with_host(self.sim, host);
        self.sim.devices.hosts.exit(self.sim.scheduler, host);
        self.sim.deliver();
        nodes::stop_thread(self.sim)
    }

    pub(crate) fn restart(&mut self) {
        self.sim.files.record_stores(self.sim.scheduler);
        self.crash(Cause::Restart);
    }

    pub(super) fn crash(&mut self, cause: Cause) {
        let host = self.host;
        let crash = self.sim.files.disk.crash(host);
        let result = self.cut_power(&crash, cause);
        self.sim.after_restoring(result);
        close_all(self.sim.scheduler, &mut self.sim.devices.kernel, host);
        programs::end_with_host(self.sim, host);
        self.sim.devices.hosts.crash(self.sim.scheduler, host);
        let Sim { scheduler, devices, .. } = &mut *self.sim;
        devices.outages.end(scheduler, &mut devices.kernel, &devices.hosts, Site::default(), |outage, _| {
            *outage == Outage::Pause(host)
        });
        self.sim.deliver();
    }

    fn check_obstacles(&mut self) {
        if let Some(why) = self.sim.files.take_obstacle(self.host) {
            self.sim.end(End::Unsupported, &why);
        }
    }

    fn cut_power(&mut self, crash: &Crash, cause: Cause) -> io::Result<()> {
        let host = self.host;
        self.check_obstacles();
        let state =
            self.sim.files.choose_state(self.sim.scheduler, &mut self.sim.devices.fault_points, crash, cause)?;
        let locked = Files::files_with_process_locks(&mut self.sim.devices.kernel, host);
        self.release_locks();
        self.sim.files.restore_after_power_cut(host, &state, locked)
    }
}

impl Sim {
    /// The running node may crash here, and the running program may be killed. If so, this returns only if the crash is deferred.
    pub(crate) fn crash_point(&mut self, before: Before) {
        if before != Before::Output {
            if self.programs.child().is_some() && self.devices.fault_points.chooses_kill(self.scheduler, frames::site())
            {
                programs::end_running(self, libc::SIGKILL, None);
            }
            let host = self.scheduler.me().host;
            self.scheduler.workloads.uses_disk(host, &mut self.scheduler.facts);
            Faults::of(self)
                .inject_at_crash_point(if before == Before::FileCall { Call::Write } else { Call::Sync }, before);
        }
        let host = self.scheduler.disk_host();
        if host == 0 || self.files.has_deferred_crash() {
            return;
        }
        self.files.record_stores(self.scheduler);
        let outermost = self.devices.fault_points.are_reported.then(|| frames::own_calls().first().copied()).flatten();
        let Some(state) = self.devices.fault_points.chooses_crash(
            self.scheduler,
            &self.devices.hosts,
            &self.files.disk,
            frames::site(),
            outermost.unwrap_or(0),
            before,
        ) else {
            return;
        };
        if self.scheduler.workloads.defers_crash_of(host) {
            let crash = self.files.disk.crash(host);
            Node { sim: self, host }.check_obstacles();
            let state = self.files.choose_state(
                self.scheduler,
                &mut self.devices.fault_points,
                &crash,
                Cause::Fault(state, before),
            );
            let state = self.or_end(state);
            self.files.defer_crash(host, state);
        } else {
            Node { sim: self, host }.crash(Cause::Fault(state, before));
            nodes::stop_if_orphan(self);
            self.switch();
        }
    }

    fn or_end<T>(&mut self, result: io::Result<T>) -> T {
        let why = |error| format!("unsynced changes of files cannot be undone: {error}");
        result.unwrap_or_else(|error| self.end(End::Unsupported, &why(error)))
    }

    pub(super) fn after_restoring(&mut self, result: io::Result<()>) {
        self.or_end(result);
        self.files.reread_mappings(self.scheduler);
    }
}
