//! Crashes a node: its disk loses unsynced changes, its locks and descriptors are released, and its threads never run again.
//!
//! The crash of a workload that shares threads with its test is *deferred* (`model/workloads.rs`). The crash only chooses the state
//! of the disk, and everything runs on. Once the workload has ended, its later changes are undone and the files get that state.

use super::{
    descriptor_path, regular_file,
    restore::{renew_inode, restore},
};
use crate::{
    model::{
        Wait,
        disk::{BLOCK_BYTES, Cell, Inode, Value, crash::Crash},
        fault_points::{Before, STATES_MAX},
    },
    native::{frames, turns::Sim},
    wire::{Fact, Kind, Site},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io,
    os::unix::fs::{FileExt as _, MetadataExt as _},
    path::PathBuf,
};

/// Who picks the state of the disk.
#[derive(Clone, Copy)]
enum Cause {
    /// The deviation that crashes the node has named the index of a state.
    Fault(usize),
    /// The test restarts the node, and the state is a choice of its own.
    Restart,
}

/// The values that a crash gives to the cells whose changes it loses.
pub(super) type Reverted = BTreeMap<Cell, Value>;

fn reverted(crash: &Crash, lost: &[bool]) -> Reverted {
    crash.reverted(lost).into_iter().map(|(cell, value)| (cell.clone(), value.clone())).collect()
}

impl Sim {
    /// The running node may crash here. If so, this returns only if the crash is deferred.
    pub(in crate::native) fn crash_point(&mut self, before: Before) {
        if before == Before::FileCall {
            self.model.uses_disk();
        }
        let host = self.model.disk_host();
        if host == 0 || self.has_deferred_crash() {
            return;
        }
        self.record_stores();
        let outermost = self.model.reports_fault_points().then(|| frames::own_calls().first().copied()).flatten();
        let Some(state) = self.model.chooses_crash(frames::site(), outermost.unwrap_or(0), before) else { return };
        if self.model.defers_crash_of(host) {
            let crash = self.model.disk.crash(host);
            let state = self.choose_state(host, &crash, Cause::Fault(state));
            self.files.recorder.deferred_crash = Some(self.or_end(state));
            self.model.disk.doom(host);
        } else {
            self.crash(host, Cause::Fault(state));
            self.switch();
        }
    }

    pub(in crate::native) fn has_deferred_crash(&self) -> bool {
        self.files.recorder.deferred_crash.is_some()
    }

    /// A `crash_test` is about to run its workload, or its check, on `host`.
    pub(in crate::native) fn begin_workload(&mut self, host: usize) {
        if self.model.schedule.settings.has_strict_disk() {
            self.model.begin_workload(host);
            self.watch_all_maps(host);
        }
    }

    /// The workload on `host` has returned or crashed. Completes a deferred crash, and returns whether there was one.
    pub(in crate::native) fn end_workload(&mut self, host: usize) -> bool {
        if self.has_deferred_crash() {
            // Other threads finish what the workload has handed to them.
            self.block(Wait::Idle, None);
            self.record_stores();
        }
        self.model.end_workload();
        let Some(state) = self.files.recorder.deferred_crash.take() else { return false };
        self.check_obstacles(host);
        let later = self.model.disk.take_doomed();
        let mut cells = reverted(&later, &later.losing_all());
        cells.extend(state);
        let result = self.restore(&cells);
        self.after_restoring(result);
        let text = "undoes what the workload has written since the crash, which could not stop its shared threads";
        self.model.note(Kind::Note, frames::site(), 0, text.to_owned());
        true
    }

    pub(in crate::native) fn restart(&mut self, host: usize) {
        self.record_stores();
        self.crash(host, Cause::Restart);
    }

    fn crash(&mut self, host: usize, cause: Cause) {
        let crash = self.model.disk.crash(host);
        let result = if self.model.schedule.settings.has_power_cuts() {
            self.cut_power(host, &crash, cause)
        } else {
            self.revert_whole_files(&crash)
        };
        self.after_restoring(result);
        self.close_all(host);
        self.model.crash(host);
        self.deliver();
    }

    fn or_end<T>(&mut self, result: io::Result<T>) -> T {
        let why = |error| format!("unsynced changes of files cannot be undone: {error}");
        result.unwrap_or_else(|error| self.end(Fact::Unsupported, &why(error)))
    }

    fn restore(&mut self, cells: &Reverted) -> io::Result<()> {
        let sector_bytes = self.model.disk.sector_bytes;
        restore(&mut self.files.recorder.inodes, &Vec::from_iter(cells), sector_bytes)
    }

    fn after_restoring(&mut self, result: io::Result<()>) {
        self.or_end(result);
        self.reread_mappings();
    }

    fn check_obstacles(&mut self, host: usize) {
        if let Some(why) = self.files.recorder.obstacles.remove(&host) {
            self.end(Fact::Unsupported, &why);
        }
    }

    /// Picks one of the states that a `crash` of `host` can leave, and notes for the report what that state loses.
    fn choose_state(&mut self, host: usize, crash: &Crash, cause: Cause) -> io::Result<Reverted> {
        self.check_obstacles(host);
        let status = |inode| Ok((inode, self.files.recorder.inodes.status(inode)?));
        let statuses = crash.inodes().into_iter().map(status).collect::<io::Result<BTreeMap<_, _>>>()?;
        // Listing a state takes time, and the search only has to know whether there is a next one.
        let (most, seed) = (usize::from(STATES_MAX), self.model.schedule.seed);
        let wanted = if let Cause::Fault(state) = cause { most.min(state + 2) } else { most };
        let states: Vec<_> = crash.states(&statuses, seed).take(wanted).collect();
        let state = match cause {
            Cause::Fault(state) => {
                self.model.learn_crash_states(if states.len() < wanted { states.len() } else { most });
                state
            }
            Cause::Restart => self.model.chooses_state_at_restart(frames::site(), states.len()),
        };
        let lost = &states[state % states.len()];
        for sync in self.model.narrate_losses(crash, lost) {
            self.model.note(Kind::Disk, Site::default(), 0, sync);
        }
        Ok(reverted(crash, lost))
    }

    fn cut_power(&mut self, host: usize, crash: &Crash, cause: Cause) -> io::Result<()> {
        let state = self.choose_state(host, crash, cause)?;
        let locked = self.files_with_process_locks(host);
        self.release_locks(host);
        self.files.recorder.mappings.forget(host);
        self.restore(&state)?;
        for (inode, path) in locked {
            if let Ok(old) = File::open(&path)
                && old.metadata().is_ok_and(|metadata| (metadata.dev(), metadata.ino()) == inode)
            {
                renew_inode(&path)?;
                // No later file may get the number of the old inode.
                std::mem::forget(old);
            }
        }
        Ok(())
    }

    /// The files on which `host` has used `F_SETLK`. Such locks belong to the process, so a library such as SQLite lists them in a
    /// static, by inode. That list survives the crash, and the files get new inodes to escape it.
    fn files_with_process_locks(&mut self, host: usize) -> BTreeSet<(Inode, PathBuf)> {
        let descriptors = self.files.locks.take_process_locks(host).into_iter();
        descriptors.filter_map(|fd| Some((regular_file(fd)?, fs::read_link(descriptor_path(fd)).ok()?))).collect()
    }

    /// A failed `fsync` leaves the blocks of `file` as they were at its last sync. Linux marks such pages as clean, and may evict them.
    pub(super) fn drop_dirty_blocks(&mut self, file: Inode) {
        let host = self.model.disk_host();
        let dirty = self.model.disk.take_dirty_sectors(host, file);
        self.model.narrate_losses(&dirty, &dirty.losing_all());
        let result = self.restore(&reverted(&dirty, &dirty.losing_all()));
        self.after_restoring(result);
    }

    /// The crash of traces before revision 3. Each file loses all its unsynced writes, or none, or half of its new end.
    fn revert_whole_files(&mut self, crash: &Crash) -> io::Result<()> {
        for inode in crash.changed_inodes() {
            let outcomes = ["keeps the unsynced writes to a file", "keeps half of the unsynced end of a file"];
            let (outcome, reverted) =
                (self.model.choose(frames::site(), &outcomes), crash.reverted(&crash.losing(inode)));
            let inodes = &mut self.files.recorder.inodes;
            let newest = fs::read(inodes.path(inode))?;
            if outcome != 1 {
                restore(inodes, &reverted, BLOCK_BYTES)?;
            }
            if let (2, Some((Cell::Length(_), &Value::Length(synced)))) = (outcome, reverted.last().copied()) {
                let end = newest.get(synced as usize..).unwrap_or_default();
                File::options().write(true).open(inodes.path(inode))?.write_all_at(&end[..end.len() / 2], synced)?;
            }
        }
        Ok(())
    }
}
