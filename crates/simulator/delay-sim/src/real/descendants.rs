//! Keeps track of all processes that descend from this one, including those whose parents have ended.

use crate::procfs;
use std::{mem, ptr};

/// Makes this process the parent of those of its descendants whose own parents end.
pub(crate) fn adopt_orphans() {
    // SAFETY: the call takes no pointer.
    unsafe {
        libc::prctl(libc::PR_SET_CHILD_SUBREAPER, 1);
    }
}

/// Kills and reaps all children of this process, and then the orphans that it inherits from them.
pub(crate) fn kill_all() {
    // SAFETY: the only pointers that the calls get are null, which they allow.
    unsafe {
        let me = std::process::id();
        while libc::waitpid(-1, ptr::null_mut(), libc::WNOHANG) >= 0 {
            for child in procfs::processes().filter(|id| procfs::status(*id, *id).is_some_and(|it| it.parent == me)) {
                // A child that runs as another user cannot be killed.
                if libc::kill(child as i32, libc::SIGKILL) != 0 {
                    return;
                }
                libc::waitpid(child as i32, ptr::null_mut(), 0);
            }
        }
    }
}

/// Whether this process has a child that nobody has waited for.
pub(crate) fn exist() -> bool {
    // SAFETY: zeros are a valid value, and the call writes only that.
    unsafe {
        let mut info: libc::siginfo_t = mem::zeroed();
        libc::waitid(libc::P_ALL, 0, &raw mut info, libc::WEXITED | libc::WNOHANG | libc::WNOWAIT | libc::__WALL) == 0
    }
}
