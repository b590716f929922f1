//! POSIX's record locks (`F_SETLK`) in a test with programs.
//!
//! Those locks belong to a process, so they would never conflict between two programs. Each program therefore gets a hidden
//! descriptor for each file that it locks, and holds its locks there as `F_OFD_SETLK` locks. As in Linux, closing any descriptor of the
//! file releases them. Foreign children see the locks too.

use crate::{
    history::races::Use,
    kernel::descriptors::{FdKind, Inode, Lock},
    machine::errno::{errno, fail},
    real::{
        descriptor,
        files::{self, descriptor_path, narrate_file_change, narrate_result},
        guard,
        programs::Programs,
    },
    scheduler::Wait,
    turns::Sim,
    wire::FileAction,
};
use libc::flock;
use std::{fs::File, iter, os::fd::IntoRawFd as _};

/// Makes a call of `fcntl` with a `range`, and returns whether it has succeeded.
fn call(fd: i32, command: i32, range: &mut flock) -> bool {
    // SAFETY: the call uses only that range.
    unsafe { libc::fcntl(fd, command, std::ptr::from_mut(range)) == 0 }
}

/// A lock that keeps the description of `fd` from locking a `range`.
fn conflict(fd: i32, range: flock) -> Option<flock> {
    let mut found = flock { l_pid: 0, ..range };
    (call(fd, libc::F_OFD_GETLK, &mut found) && i32::from(found.l_type) != libc::F_UNLCK).then_some(found)
}

/// The hidden descriptor of the running program for the `file` that is open as `fd`.
fn hidden(sim: &mut Sim, fd: i32, file: Inode) -> Option<i32> {
    let (program, host) = (sim.programs.running, sim.scheduler.me().host);
    if let Some(hidden) = sim.programs.all[program].resources.record_locks.get(&file) {
        return Some(*hidden);
    }
    // Nothing is ever written through this descriptor, so the guard need not judge it.
    let open = |(read, write)| guard::exempt(|| File::options().read(read).write(write).open(descriptor_path(fd))).ok();
    let hidden = [(true, true), (true, false), (false, true)].into_iter().find_map(open)?.into_raw_fd();
    sim.devices.kernel.as_it_is(sim.scheduler).open(hidden, FdKind::Unknown, libc::O_CLOEXEC);
    sim.devices.kernel.table().get_mut(hidden)?.lock = Some(Lock { inode: file.1, host, operation: None });
    sim.programs.all[program].resources.record_locks.insert(file, hidden);
    Some(hidden)
}

/// The other program that holds a `lock` on a `file`. Its own descriptor is the one for which that lock is no conflict.
fn holder(programs: &Programs, file: Inode, lock: flock) -> Option<usize> {
    let others = programs.all.iter().enumerate().filter(|(number, _)| *number != programs.running);
    let users = || others.clone().filter_map(|(number, it)| Some((number, *it.resources.record_locks.get(&file)?)));
    let exclusive = flock { l_type: libc::F_WRLCK as i16, ..lock };
    let only_holder = users().find(|(_, hidden)| conflict(*hidden, exclusive).is_none());
    // A lock of a real process has that process's id.
    only_holder.or_else(|| users().next()).map(|(number, _)| number).filter(|_| lock.l_pid < 0)
}

/// `fcntl` with `F_GETLK`, `F_SETLK` or `F_SETLKW`.
///
/// # Safety
/// `argument` is null, or can be read and written.
pub(super) unsafe fn fcntl(sim: &mut Sim, fd: i32, command: i32, argument: *mut flock) -> i32 {
    let Some(argument) = argument.as_mut() else { return fail(libc::EFAULT) };
    loop {
        if let Some(result) = attempt(sim, fd, command, argument) {
            return result;
        }
    }
}

/// Returns `None` after a wait for another holder. Another thread may have closed the hidden descriptor meanwhile.
fn attempt(sim: &mut Sim, fd: i32, command: i32, argument: &mut flock) -> Option<i32> {
    sim.before_file_use(if command == libc::F_GETLK { Use::Read } else { Use::Write }, || descriptor_path(fd));
    let (kernel, mut range) = (&sim.devices.kernel, flock { l_pid: 0, ..*argument });
    let forbidden_mode = match i32::from(range.l_type) {
        libc::F_RDLCK if command != libc::F_GETLK => libc::O_WRONLY,
        libc::F_WRLCK if command != libc::F_GETLK => libc::O_RDONLY,
        _ => -1,
    };
    if i32::from(range.l_whence) == libc::SEEK_CUR {
        (range.l_whence, range.l_start) =
            (libc::SEEK_SET as i16, range.l_start.saturating_add(descriptor::position(kernel, fd)));
    }
    let is_allowed =
        descriptor::is_open(kernel, fd) && descriptor::flags(kernel, fd) & libc::O_ACCMODE != forbidden_mode;
    let file = descriptor::identity(kernel, fd).1;
    let Some(hidden) = is_allowed.then(|| hidden(sim, fd, file)).flatten() else { return Some(fail(libc::EBADF)) };
    if command == libc::F_GETLK {
        let with_holder =
            |lock| flock { l_pid: holder(sim.programs, file, lock).map_or(lock.l_pid, Programs::id), ..lock };
        *argument = conflict(hidden, range).map_or(flock { l_type: libc::F_UNLCK as i16, ..*argument }, with_holder);
        return Some(0);
    }
    narrate_file_change(sim.scheduler);
    let action = if i32::from(range.l_type) == libc::F_UNLCK { FileAction::Unlocks } else { FileAction::Locks };
    if call(hidden, libc::F_OFD_SETLK, &mut range) {
        narrate_result(sim.scheduler, action, 0);
        return Some(sim.made_room(false, false, 0));
    }
    if command == libc::F_SETLK || errno() != libc::EAGAIN {
        return Some(narrate_result(sim.scheduler, action, -1));
    }
    let (me, holder) =
        (sim.programs.running, conflict(hidden, range).and_then(|lock| holder(sim.programs, file, lock)));
    let chain = iter::successors(holder, |it| sim.programs.all[*it].resources.awaited_holder);
    if chain.take(sim.programs.all.len()).any(|program| program == me) {
        return Some(fail(libc::EDEADLK));
    }
    sim.programs.all[me].resources.awaited_holder = holder;
    if holder.is_some() {
        _ = sim.block(Wait::Release, None);
    } else {
        sim.give_way();
    }
    sim.programs.all[me].resources.awaited_holder = None;
    None
}

/// The running program is about to close `fd`, which releases its record locks on that file.
pub(super) fn release(sim: &mut Sim, fd: i32) {
    let me = sim.programs.running;
    if sim.programs.all.get(me).is_none_or(|it| it.resources.record_locks.is_empty()) {
        return;
    }
    let file = descriptor::identity(&sim.devices.kernel, fd).1;
    if sim.programs.all[me].resources.record_locks.contains_key(&file) {
        sim.before_file_use(Use::Write, || descriptor_path(fd));
        narrate_file_change(sim.scheduler);
        narrate_result(sim.scheduler, FileAction::Unlocks, 0);
    }
    if let Some(hidden) = sim.programs.all[me].resources.record_locks.remove(&file) {
        files::close(sim.scheduler, &mut sim.devices.kernel, &sim.files.locks, hidden);
    }
}

/// Moves the record locks that the test has taken before its first program to hidden descriptors. Any `close` of a program would
/// release the real ones.
pub(super) fn take_over(sim: &mut Sim) {
    let locked = sim.devices.kernel.descriptors.iter().filter(|(_, it)| it.process_locker.is_some());
    let whole = flock { l_type: libc::F_WRLCK as i16, l_whence: 0, l_start: 0, l_len: 0, l_pid: 0 };
    for fd in locked.map(|(fd, _)| fd).collect::<Vec<_>>() {
        let Some(hidden) = hidden(sim, fd, descriptor::identity(&sim.devices.kernel, fd).1) else { continue };
        while let Some(lock) = conflict(hidden, whole).filter(|lock| lock.l_pid == std::process::id() as i32) {
            call(fd, libc::F_SETLK, &mut flock { l_type: libc::F_UNLCK as i16, ..lock });
            call(hidden, libc::F_OFD_SETLK, &mut flock { l_pid: 0, ..lock });
        }
    }
}
