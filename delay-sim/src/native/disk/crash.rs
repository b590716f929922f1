//! Crashes a node: its disk loses unsynced changes, its locks and descriptors are released, and its threads never run again.

use super::{
    descriptor_path, regular_file,
    restore::{renew_inode, restore},
};
use crate::{
    model::{
        disk::{Cell, Inode, Value, crash::Crash},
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

impl Sim {
    /// The running node may crash here. If so, this does not return.
    pub(in crate::native) fn crash_point(&mut self, before: Before) {
        let host = self.model.me().host;
        if host == 0 {
            return;
        }
        self.record_stores();
        if let Some(state) = self.model.chooses_crash(frames::site(), before) {
            self.crash(host, Cause::Fault(state));
            self.switch();
        }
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

    fn after_restoring(&mut self, result: io::Result<()>) {
        if let Err(error) = result {
            self.end(Fact::Unsupported, &format!("unsynced changes of files cannot be undone: {error}"));
        }
        self.reread_mappings();
    }

    fn cut_power(&mut self, host: usize, crash: &Crash, cause: Cause) -> io::Result<()> {
        if let Some(why) = self.files.recorder.obstacles.remove(&host) {
            self.end(Fact::Unsupported, &why);
        }
        let status = |inode| Ok((inode, self.files.recorder.inodes.status(inode)?));
        let statuses = crash.inodes().into_iter().map(status).collect::<io::Result<BTreeMap<_, _>>>()?;
        let states: Vec<_> = crash.states(&statuses, self.model.schedule.seed).take(STATES_MAX.into()).collect();
        let state = match cause {
            Cause::Fault(state) => {
                self.model.learn_crash_states(states.len());
                state
            }
            Cause::Restart => self.model.chooses_state_at_restart(frames::site(), states.len()),
        };
        let lost = &states[state % states.len()];
        for sync in self.model.narrate_losses(crash, lost) {
            self.model.note(Kind::Disk, Site::default(), 0, sync);
        }
        let locked = self.files_with_process_locks(host);
        self.release_locks(host);
        self.files.recorder.mappings.forget(host);
        restore(&mut self.files.recorder.inodes, &crash.reverted(lost))?;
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
        let host = self.model.me().host;
        let dirty = self.model.disk.take_dirty_blocks(host, file);
        self.model.narrate_losses(&dirty, &dirty.losing_all());
        let result = restore(&mut self.files.recorder.inodes, &dirty.reverted(&dirty.losing_all()));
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
                restore(inodes, &reverted)?;
            }
            if let (2, Some((Cell::Length(_), &Value::Length(synced)))) = (outcome, reverted.last().copied()) {
                let end = newest.get(synced as usize..).unwrap_or_default();
                File::options().write(true).open(inodes.path(inode))?.write_all_at(&end[..end.len() / 2], synced)?;
            }
        }
        Ok(())
    }
}
