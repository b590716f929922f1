//! Has the kernel refuse the changes that the wrappers miss, such as a system call in assembly (`man 7 landlock`).
//!
//! Landlock covers the contents and the names of files, but not their metadata. It is used from its version 3 on, which came with
//! Linux 6.2. Earlier versions could not stop a truncation.

use crate::places::Places;
use std::{
    fs::{self, File},
    io,
    os::{
        fd::{AsRawFd as _, FromRawFd as _, OwnedFd},
        unix::fs::{FileTypeExt as _, OpenOptionsExt as _},
    },
    path::Path,
    ptr,
};

// From `linux/landlock.h`.
const VERSION_MIN: libc::c_long = 3;
const CREATE_RULESET_VERSION: usize = 1;
const RULE_PATH_BENEATH: usize = 1;
const WRITE_FILE: u64 = 1 << 1;
const TRUNCATE: u64 = 1 << 14;

/// All rights to change files. The bits 4 to 13 allow removing, creating and renaming entries.
const CHANGE: u64 = WRITE_FILE | 0x3ff0 | TRUNCATE;

/// `struct landlock_path_beneath_attr`.
#[repr(C, packed)]
struct Rule {
    rights: u64,
    descriptor: i32,
}

fn checked(result: libc::c_long) -> io::Result<i32> {
    if result < 0 { Err(io::Error::last_os_error()) } else { Ok(result as i32) }
}

/// Grants these `rights` at and below `path`, if that can be opened.
fn allow(ruleset: &OwnedFd, path: &Path, rights: u64) -> io::Result<()> {
    let Ok(file) = File::options().read(true).custom_flags(libc::O_PATH).open(path) else { return Ok(()) };
    let rule = Rule { rights, descriptor: file.as_raw_fd() };
    // SAFETY: the call only reads the rule.
    let result = unsafe {
        libc::syscall(libc::SYS_landlock_add_rule, ruleset.as_raw_fd(), RULE_PATH_BENEATH, &raw const rule, 0)
    };
    checked(result).map(drop)
}

/// Whether the rules for these `places` allow more than the judge does. A rule covers a whole existing directory, so it cannot single
/// out the new entries of `/tmp`, or a disposable path that the test may remove and create again.
pub(super) fn allows_too_much(places: &Places) -> bool {
    !places.disposable.is_empty() || places.released_shared().next().is_some()
}

/// Confines this thread, and all threads and processes that it starts, to the real `places`. Does nothing if the kernel lacks Landlock.
pub(super) fn confine(places: &Places) -> io::Result<()> {
    // SAFETY: with this flag, the call reads no memory.
    let version =
        unsafe { libc::syscall(libc::SYS_landlock_create_ruleset, ptr::null::<u64>(), 0, CREATE_RULESET_VERSION) };
    if version < VERSION_MIN {
        return Ok(());
    }
    let handled = CHANGE;
    // SAFETY: the call reads the first field of `struct landlock_ruleset_attr`, and returns a new descriptor.
    let ruleset = unsafe {
        OwnedFd::from_raw_fd(checked(libc::syscall(
            libc::SYS_landlock_create_ruleset,
            &raw const handled,
            size_of::<u64>(),
            0,
        ))?)
    };
    let around_disposable = places.disposable.iter().filter_map(|path| path.ancestors().skip(1).find(|it| it.is_dir()));
    let whole = [&places.scratch].into_iter().chain(&places.released).map(AsRef::as_ref).chain(around_disposable);
    for directory in whole.chain(crate::places::KERNEL_DIRECTORIES.map(Path::new)) {
        allow(&ruleset, directory, CHANGE)?;
    }
    // A rule for all of `/dev` would also cover the disks, and the files in `/dev/shm`.
    for entry in fs::read_dir("/dev").into_iter().flatten().flatten() {
        if entry.file_type().is_ok_and(|it| it.is_char_device() || it.is_dir() && entry.file_name() != "shm") {
            allow(&ruleset, &entry.path(), WRITE_FILE)?;
        }
    }
    // SAFETY: the calls take no pointer. Without the first one, only root may make the second.
    unsafe {
        libc::prctl(libc::PR_SET_NO_NEW_PRIVS, 1_usize, 0_usize, 0_usize, 0_usize);
        checked(libc::syscall(libc::SYS_landlock_restrict_self, ruleset.as_raw_fd(), 0)).map(drop)
    }
}
