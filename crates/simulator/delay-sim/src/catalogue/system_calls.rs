//! The classes of the system calls that a program makes by number. The modelled ones are those that `calls/syscalls.rs` passes to a wrapper.

use libc::c_long;

macro_rules! numbers {
    ($($name:ident)*) => { &[$((libc::$name, stringify!($name))),*] };
}

const HARMLESS: &[(c_long, &str)] = numbers! {
    SYS_capget SYS_clock_getres SYS_fchmod SYS_fchmodat SYS_fchown SYS_fchownat SYS_fgetxattr SYS_flistxattr SYS_fremovexattr
    SYS_fsetxattr SYS_fstat SYS_fstatfs SYS_get_mempolicy SYS_getcpu SYS_getdents64 SYS_getegid SYS_geteuid SYS_getgid SYS_getgroups
    SYS_getuid SYS_getxattr SYS_lgetxattr SYS_listxattr SYS_llistxattr SYS_lremovexattr SYS_lsetxattr SYS_madvise SYS_mbind
    SYS_mincore SYS_mknodat SYS_mlock SYS_mlock2 SYS_mprotect SYS_munlock SYS_pwritev SYS_pwritev2 SYS_readahead SYS_removexattr
    SYS_setxattr SYS_statfs SYS_sysinfo SYS_uname SYS_utimensat
};

/// Common calls that need a real process. They are listed only so that a result can name them.
const NAMED: &[(c_long, &str)] = numbers! {
    SYS_capset SYS_clone SYS_close_range SYS_execve SYS_execveat SYS_exit SYS_exit_group SYS_getrusage SYS_io_setup SYS_ioprio_set
    SYS_kcmp SYS_landlock_create_ruleset SYS_perf_event_open SYS_pidfd_getfd SYS_pidfd_send_signal SYS_prctl SYS_prlimit64
    SYS_process_vm_readv SYS_ptrace SYS_rseq SYS_rt_sigaction SYS_rt_sigprocmask SYS_sched_setaffinity SYS_seccomp SYS_setns
    SYS_setpriority SYS_setuid SYS_tgkill SYS_tkill SYS_unshare
};

/// Whether a program may make the system call with this `number`, for which the simulator has no model.
pub(crate) fn is_harmless(number: c_long) -> bool {
    HARMLESS.iter().any(|(known, _)| *known == number)
}

/// Such as ``the system call `tgkill` ``.
pub(crate) fn description(number: c_long) -> String {
    match NAMED.iter().find(|(known, _)| *known == number) {
        Some((_, name)) => format!("the system call `{}`", name.trim_start_matches("SYS_")),
        None => format!("the system call number {number}"),
    }
}
