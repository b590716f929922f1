//! The steps before calls on files.

use super::{Sim, conflicts::touch_file, incident::Faults, nodes, programs::needs_real_process, shared, trial};
use crate::{
    catalogue::{Class, proc_paths},
    devices::{disk::Inode, fault_points::Before, incident::Call},
    history::races::Use,
    machine::{errno::fail, frames},
    real::{
        descriptor::regular_file,
        files::{Change, Operation, descriptor_path, narrate_file, narrate_file_change, narrate_result, narrate_sync},
        guard::journals,
    },
    scheduler::programs::TEST,
    wire::{FILES, Fault, FileAction, Kind, Site, Usage},
};
use std::{
    ops::Range,
    path::{Path, PathBuf},
};

/// A call on a file takes about as long as this many steps.
const WORK_PER_CALL: u64 = 40;

/// Returns only if the running program or the test may use `path` while programs are simulated.
fn check_path(sim: &mut Sim, path: &Path) {
    let (is_in_test, is_simulated) = (sim.programs.running == TEST, |id| sim.programs.with_id(id).is_some());
    if proc_paths::class(path, is_in_test, is_simulated) == Class::NeedsRealProcess {
        // The id would mean nothing to the user.
        let names = path.iter().map(|name| name.to_string_lossy());
        let shown: PathBuf = names
            .map(|it| if it.parse().is_ok_and(is_simulated) { "PID".to_owned() } else { it.into_owned() })
            .collect();
        needs_real_process(sim, &format!("looks at `{}`", shown.display()));
    }
}

impl Sim {
    /// The step before a call that reads or changes the file at `path`.
    pub(crate) fn before_file_use(&mut self, usage: Use, path: impl Fn() -> PathBuf) {
        self.scheduler.kernel_work += WORK_PER_CALL;
        self.scheduler.me().is_at_file_call = true;
        let site = frames::site();
        self.point(Kind::Write, Some(site), FILES);
        journals::set_site(self.scheduler.user_site(site).own);
        self.scheduler.me().is_at_file_call = false;
        nodes::stop_if_orphan(self);
        if self.programs.are_in_use() {
            check_path(self, &path());
        }
        narrate_file(self.scheduler, &path);
        shared::note_path(self, &path, if usage == Use::Read { Usage::Reads } else { Usage::Changes });
        touch_file(self, path, usage);
    }

    /// The same for a call that changes the disk. The running node may also crash here.
    pub(crate) fn before_file_change(&mut self, path: impl Fn() -> PathBuf) {
        self.before_file_use(Use::Write, path);
        narrate_file_change(self.scheduler);
        trial::may_kill(self);
        self.crash_point(Before::FileCall);
    }

    /// The same for the sync of an `inode`, or of all.
    pub(crate) fn before_sync(&mut self, inode: Option<Inode>, path: impl Fn() -> PathBuf) {
        self.before_file_use(Use::Write, path);
        self.crash_point(Before::Sync(inode));
    }

    /// The step before a read of the file `fd`. Returns the error, if the schedule lets the read fail.
    pub(crate) fn before_file_read(&mut self, fd: i32) -> Result<(), i32> {
        self.before_looking_at_files(|| descriptor_path(fd));
        if self.scheduler.budgets.allows(Fault::IoError) {
            Operation::Read.may_fail(self.scheduler, &mut self.devices.fault_points, &descriptor_path(fd))
        } else {
            Ok(())
        }
    }

    /// The step before a call whose result depends on what is on the disk.
    pub(crate) fn before_looking_at_files(&mut self, path: impl Fn() -> PathBuf) {
        self.before_file_use(Use::Read, path);
        self.looks_at_files();
    }

    /// Notes that the running task reads from the disk, which after an injected error shows that the test has gone on.
    pub(crate) fn looks_at_files(&mut self) {
        if self.scheduler.follows_io_errors() && !frames::is_in_drop() {
            self.scheduler.history.io_errors.moves_to(self.scheduler.who(), frames::own_calls());
            self.scheduler.history.io_errors.reads_disk(self.scheduler.current);
        }
    }

    /// Keeps track of where the running task is in the user's code, at a step with this `site`.
    pub(super) fn follow_for_io_errors(&mut self, site: Site) {
        if self.scheduler.follows_io_errors() && site.own != self.scheduler.me().site.own && !frames::is_in_drop() {
            self.scheduler.history.io_errors.moves_to(self.scheduler.who(), frames::own_calls());
        }
    }

    /// Makes a `call` that changes the length of the file at `path`, or some bytes of it. `fd` is the open file, if the call has one.
    pub(crate) fn resize(
        &mut self,
        (path, fd): (&Path, Option<i32>),
        change: (Range<u64>, Change<'_>),
        call: impl FnOnce() -> i32,
    ) -> i32 {
        self.before_file_change(|| path.to_owned());
        let empties = matches!(change, (Range { start: 0, .. }, Change::Truncation(_)));
        let action = if empties { FileAction::Truncates } else { FileAction::Other };
        let result = match Operation::Resize.may_fail(self.scheduler, &mut self.devices.fault_points, path) {
            Ok(()) => {
                let file = fd
                    .filter(|_| self.files.records(self.scheduler))
                    .and_then(|fd| regular_file(&self.devices.kernel, fd));
                self.files.change_contents(self.scheduler, &self.devices.kernel, (path, file), change, call)
            }
            Err(errno) => fail(errno),
        };
        narrate_result(self.scheduler, action, result)
    }

    /// Syncs some `bytes` of an inode, or all of it. Nothing has to reach the real disk.
    pub(crate) fn sync_with(&mut self, inode: Inode, path: &Path, bytes: Option<Range<u64>>) -> Result<(), i32> {
        self.files.record_stores(self.scheduler);
        Operation::Sync.may_fail(self.scheduler, &mut self.devices.fault_points, path).inspect_err(|_| {
            let result = self.files.drop_dirty_blocks(self.scheduler, inode);
            self.after_restoring(result);
        })?;
        narrate_sync(self.scheduler, Some(path));
        match bytes {
            Some(bytes) => self.files.disk.sync_range(inode, bytes),
            None => self.files.disk.sync(inode),
        }
        self.files.release_inodes();
        Ok(())
    }

    /// `sync` and `syncfs`.
    pub(crate) fn sync_all(&mut self) {
        self.before_sync(None, PathBuf::new);
        Faults::of(self).on_disk(Call::Sync, |sim| {
            sim.files.record_stores(sim.scheduler);
            let host = sim.scheduler.disk_host();
            sim.files.disk.sync_host(host);
            narrate_sync(sim.scheduler, None);
        });
    }
}
