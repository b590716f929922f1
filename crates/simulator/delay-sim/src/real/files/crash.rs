//! Chooses the state in which a crash leaves the disk, and gives the real files that state.

use super::{
    Files,
    inodes::descriptor_path,
    restore::{renew_inode, restore},
};
use crate::{
    devices::{
        disk::{Cell, Inode, Value, crash::Crash},
        fault_points::{Before, FaultPoints, STATES_MAX, learn_crash_states},
        kernel::KernelDevice,
    },
    machine::frames,
    real::descriptor::regular_file,
    scheduler::Scheduler,
    wire::{Fact, Kind, Site},
};
use std::{
    collections::{BTreeMap, BTreeSet},
    fs::{self, File},
    io,
    os::unix::fs::{MetadataExt as _, OpenOptionsExt as _},
    path::PathBuf,
};

const DIRECTORY_REMEDY: &str = "if that directory is older in production, call `explore_from_here()` after the nodes have started; \
    all earlier writes then count as synced";

/// Who picks the state of the disk.
#[derive(Clone, Copy)]
pub(crate) enum Cause {
    /// The deviation that crashes the node has named the index of a state, at a crash point before this call.
    Fault(usize, Before),
    /// The test restarts the node, and the state is a choice of its own.
    Restart,
}

/// The values that a crash gives to the cells whose changes it loses.
pub(crate) type Reverted = BTreeMap<Cell, Value>;

fn reverted(crash: &Crash, lost: &[bool]) -> Reverted {
    crash.reverted(lost).into_iter().map(|(cell, value)| (cell.clone(), value.clone())).collect()
}

impl Files {
    /// Why a crash of `host` cannot be simulated, if there is a reason.
    pub(crate) fn take_obstacle(&mut self, host: usize) -> Option<String> {
        self.obstacles.remove(&host)
    }

    /// Keeps the `state` that a crash of `host` has chosen, until [`Self::complete_deferred_crash`].
    pub(crate) fn defer_crash(&mut self, host: usize, state: Reverted) {
        self.deferred_crash = Some(state);
        self.disk.doom(host);
    }

    pub(crate) fn has_deferred_crash(&self) -> bool {
        self.deferred_crash.is_some()
    }

    fn restore(&mut self, cells: &Reverted) -> io::Result<()> {
        let sector_bytes = self.disk.sector_bytes;
        self.inodes.forget_contents();
        restore(&mut self.inodes, &Vec::from_iter(cells), sector_bytes)
    }

    /// Picks one of the states that a `crash` can leave, and notes for the report what that state loses.
    pub(crate) fn choose_state(
        &self,
        scheduler: &mut Scheduler,
        fault_points: &mut FaultPoints,
        crash: &Crash,
        cause: Cause,
    ) -> io::Result<Reverted> {
        let status = |inode| Ok((inode, self.inodes.status(inode)?));
        let statuses = crash.inodes().into_iter().map(status).collect::<io::Result<BTreeMap<_, _>>>()?;
        // Listing a state takes time, and the search only has to know whether there is a next one.
        let (most, seed) = (usize::from(STATES_MAX), scheduler.schedule.seed);
        let wanted = if let Cause::Fault(state, _) = cause { most.min(state + 2) } else { most };
        let states: Vec<_> = crash.states(&statuses, seed).take(wanted).collect();
        let state = match cause {
            Cause::Fault(state, _) => {
                learn_crash_states(scheduler, if states.len() < wanted { states.len() } else { most });
                state
            }
            Cause::Restart => fault_points.chooses_state_at_restart(scheduler, frames::site(), states.len()),
        };
        let lost = &states[state % states.len()];
        let is_syncing = |inode| matches!(cause, Cause::Fault(_, Before::Sync(it)) if it.is_none_or(|it| it == inode));
        // A test that restarts its nodes need not have any files.
        if !lost.is_empty() || matches!(cause, Cause::Fault(..)) {
            crash.narrate_state(scheduler, lost, is_syncing);
        }
        let is_directory = |inode| self.inodes.handle(inode).metadata().is_ok_and(|it| it.is_dir());
        let has_no_set_up = scheduler.facts.has(Fact::HasNodes) && !scheduler.facts.has(Fact::SkipsSetUp);
        if scheduler.limits.is_narrated
            && has_no_set_up
            && !scheduler.workloads.is_running()
            && crash.lost_inodes(lost).any(is_directory)
        {
            scheduler.note(Kind::Disk, Site::default(), 0, DIRECTORY_REMEDY.to_owned());
        }
        Ok(reverted(crash, lost))
    }

    /// Gives the files of `host` the `state` that its crash has chosen, and new inodes to those that were `locked`.
    pub(crate) fn restore_after_power_cut(
        &mut self,
        host: usize,
        state: &Reverted,
        locked: BTreeSet<(Inode, PathBuf)>,
    ) -> io::Result<()> {
        self.mappings.forget(host);
        self.restore(state)?;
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
    pub(crate) fn files_with_process_locks(kernel: &mut KernelDevice, host: usize) -> BTreeSet<(Inode, PathBuf)> {
        let descriptors =
            kernel.table().iter_mut().filter_map(|(fd, it)| it.process_locker.take_if(|it| *it == host).map(|_| fd));
        let descriptors: Vec<i32> = descriptors.collect();
        // No later file may get the number of such an inode, even if the crash or the node removes this file.
        for fd in &descriptors {
            std::mem::forget(File::options().read(true).custom_flags(libc::O_PATH).open(descriptor_path(*fd)));
        }
        descriptors
            .into_iter()
            .filter_map(|fd| Some((regular_file(kernel, fd)?, fs::read_link(descriptor_path(fd)).ok()?)))
            .collect()
    }

    /// A failed `fsync` leaves the blocks of `file` as they were at its last sync. Linux marks such pages as clean, and may evict them.
    pub(crate) fn drop_dirty_blocks(&mut self, scheduler: &mut Scheduler, file: Inode) -> io::Result<()> {
        let host = scheduler.disk_host();
        let dirty = self.disk.take_dirty_sectors(host, file);
        dirty.narrate_changes(scheduler, &dirty.losing_all());
        self.restore(&reverted(&dirty, &dirty.losing_all()))
    }

    /// Undoes all that was written since a deferred crash, and gives the files the state that the crash has chosen.
    pub(crate) fn complete_deferred_crash(&mut self) -> io::Result<()> {
        let later = self.disk.take_doomed();
        let mut cells = reverted(&later, &later.losing_all());
        cells.extend(self.deferred_crash.take().unwrap_or_default());
        self.restore(&cells)
    }
}
