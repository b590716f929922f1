//! The state of the open descriptors, which all forks of a started cluster share (`server/start.rs`).

use super::Files;
use crate::{devices::disk::Inode, kernel::descriptors::Descriptors, real::descriptor};
use std::{collections::BTreeSet, fs, mem};

/// An open descriptor as it was at the start.
struct Saved {
    fd: i32,
    flags: i32,
    /// Only a regular file or a directory has one.
    offset: Option<i64>,
    /// The operation with which the program has called `flock`, or `LOCK_UN`.
    lock: i32,
}

pub(crate) struct SharedDescriptors {
    saved: Vec<Saved>,
    /// The files and directories that the program has open, or that a crash may have to restore.
    in_use: BTreeSet<Inode>,
}

/// An upper bound on the open descriptors. Listing `/proc/self/fd` would call `malloc`, and so shift the program's later addresses.
fn descriptor_table_size() -> Option<i32> {
    let status = fs::read_to_string("/proc/self/status").ok()?;
    status.lines().find_map(|line| line.strip_prefix("FDSize:"))?.trim().parse().ok()
}

impl SharedDescriptors {
    /// Returns `None` if a fork could not restore them: the program has a file without a name, or a lock on a range.
    pub(crate) fn read(files: &Files, table: &Descriptors) -> Option<Self> {
        let mut in_use: BTreeSet<Inode> = files.disk.inodes().into_iter().chain(files.mappings.files()).collect();
        let (mut saved, own) = (Vec::new(), files.inodes.descriptors());
        for fd in (0..descriptor_table_size()?)
            .filter(|fd| !own.contains(fd) && !table.is_placeholder(*fd) && !table.is_reserved(*fd))
        {
            let flags = descriptor::real_flags(fd);
            if flags < 0 {
                continue;
            }
            let status = descriptor::status(fd);
            let is_file = matches!(status.st_mode & libc::S_IFMT, libc::S_IFREG | libc::S_IFDIR);
            if is_file && status.st_nlink == 0 {
                return None;
            }
            in_use.extend(is_file.then_some((status.st_dev, status.st_ino)));
            let offset = is_file.then(|| descriptor::real_position(fd));
            let lock = table.get(fd).and_then(|it| it.lock).map_or(Some(libc::LOCK_UN), |lock| lock.operation)?;
            saved.push(Saved { fd, flags, offset, lock });
        }
        Some(Self { saved, in_use })
    }

    /// The numbers of the inodes in use, with spaces between them. cargo-delay must not replace those files by copies.
    pub(crate) fn inodes_in_use(&self) -> Vec<u64> {
        self.in_use.iter().map(|(_, number)| *number).collect()
    }

    fn files(&self) -> impl Iterator<Item = &Saved> {
        self.saved.iter().filter(|it| it.offset.is_some())
    }

    /// A fork does not inherit the locks of `F_SETLK`, and would find them taken by its parent.
    pub(crate) fn release_process_locks(&self) {
        // SAFETY: zeros are a valid range, and stand for the whole file. The call only reads that range.
        unsafe {
            let whole = libc::flock { l_type: libc::F_UNLCK as i16, ..mem::zeroed() };
            self.files().for_each(|it| _ = libc::fcntl(it.fd, libc::F_SETLK, &raw const whole));
        }
    }

    /// Undoes what an earlier fork has done to the descriptors.
    pub(crate) fn restore(&self, files: &mut Files) {
        files.locks.are_shared = true;
        // SAFETY: the calls take no pointers.
        unsafe {
            self.saved.iter().for_each(|it| _ = libc::fcntl(it.fd, libc::F_SETFL, it.flags as usize));
            for Saved { fd, offset, .. } in self.files() {
                libc::lseek64(*fd, offset.unwrap_or(0), libc::SEEK_SET);
                super::locks::unlock(*fd);
            }
            for Saved { fd, lock, .. } in self.files().filter(|it| it.lock != libc::LOCK_UN) {
                libc::flock(*fd, lock | libc::LOCK_NB);
            }
        }
    }
}
