//! Which arguments of a call name files, and what the call does to each of those files.
//!
//! The wrappers of libc's functions and the supervisor of child processes share this table.

use super::judge::{Access, Effect, Writing};
use libc::{AT_FDCWD, c_long};

/// The arguments of a function or a system call, as its registers hold them.
pub(crate) type Arguments = [usize; 6];

/// A family of calls that have the same arguments and the same effect. Each variant is named after one call of its family.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Signature {
    Stat,
    Lstat,
    Fstatat,
    Statx,
    Faccessat,
    Readlinkat,
    Opendir,
    Fdopendir,
    Execve,
    InotifyAddWatch,
    Open,
    Openat,
    Creat,
    Mkdir,
    Mkdirat,
    Symlink,
    Symlinkat,
    Link,
    Linkat,
    Unlink,
    Unlinkat,
    Rename,
    Renameat,
    Chmod,
    Lchown,
    Fchmod,
    Futimesat,
    Utimensat,
    Fchownat,
    Setxattrat,
    Bind,
    Connect,
}

/// How the arguments of a call name a file.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Name {
    /// The argument with this index is a C string. If the string is null or empty, the call is on the directory descriptor.
    Path(usize),
    /// The argument with this index is a socket address, and the next argument is its size.
    Socket(usize),
    Descriptor,
}

/// One file that a call uses.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Operand {
    /// The descriptor from which a relative path begins.
    pub(crate) directory: i32,
    pub(crate) name: Name,
    pub(crate) access: Access,
}

const READ: Access = Access { effect: Effect::None, writing: Writing::InPlace, creates: false, follows: true };
const LIST: Access = Access { effect: Effect::Lists, ..READ };
const CREATE: Access = Access { creates: true, follows: false, ..READ };
const ALTER: Access = Access { effect: Effect::Alters, ..READ };
const UNLINK: Access = Access { effect: Effect::Removes, follows: false, ..READ };
const MOVE: Access = Access { effect: Effect::Moves, ..UNLINK };
const REPLACE: Access = Access { creates: true, ..MOVE };

/// An `open` with none of these flags changes nothing.
pub(crate) const WRITING_FLAGS: i32 = libc::O_ACCMODE | libc::O_CREAT | libc::O_TRUNC;

fn opening(flags: i32) -> Access {
    let has = |wanted| flags & wanted == wanted;
    let effect = match () {
        () if has(libc::O_CREAT | libc::O_EXCL) => return CREATE,
        () if has(libc::O_PATH) => Effect::None,
        () if has(libc::O_TMPFILE) => return Access { effect: Effect::Fills, ..CREATE },
        () if has(libc::O_DIRECTORY) => Effect::Lists,
        () if flags & (libc::O_ACCMODE | libc::O_TRUNC) == libc::O_RDONLY => Effect::None,
        () => Effect::Writes,
    };
    let writing = match () {
        () if has(libc::O_TRUNC) => Writing::Truncates,
        () if has(libc::O_APPEND) => Writing::Appends,
        () => Writing::InPlace,
    };
    Access { effect, writing, creates: has(libc::O_CREAT), follows: !has(libc::O_NOFOLLOW) }
}

/// The flags with which `fopen` opens its file in this `mode`.
pub(crate) fn flags_of_stream(mode: &[u8]) -> i32 {
    let mode = mode.split(|letter| *letter == b',').next().unwrap_or_default();
    let exclusive = if mode.contains(&b'x') { libc::O_EXCL } else { 0 };
    match mode.first() {
        Some(b'w') => libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC | exclusive,
        Some(b'a') => libc::O_WRONLY | libc::O_CREAT | libc::O_APPEND | exclusive,
        _ if mode.contains(&b'+') => libc::O_RDWR,
        _ => libc::O_RDONLY,
    }
}

impl Signature {
    /// The files that a call with these `arguments` uses.
    #[inline]
    #[expect(clippy::cast_possible_wrap, reason = "a register holds an `int`")]
    pub(crate) fn operands(self, arguments: &Arguments) -> [Option<Operand>; 2] {
        let int = |index: usize| arguments[index] as i32;
        let path = |index, access| Some(Operand { directory: AT_FDCWD, name: Name::Path(index), access });
        let at = |index, access| Some(Operand { directory: int(index), name: Name::Path(index + 1), access });
        let socket = |access| Some(Operand { directory: AT_FDCWD, name: Name::Socket(1), access });
        let no_follow = |access| Access { follows: false, ..access };
        let by_flags = |index, access| Access { follows: int(index) & libc::AT_SYMLINK_NOFOLLOW == 0, ..access };
        let only = match self {
            Self::Link => return [path(0, no_follow(ALTER)), path(1, CREATE)],
            Self::Linkat => {
                return [at(0, Access { follows: int(4) & libc::AT_SYMLINK_FOLLOW != 0, ..ALTER }), at(2, CREATE)];
            }
            Self::Rename => return [path(0, MOVE), path(1, REPLACE)],
            Self::Renameat => return [at(0, MOVE), at(2, REPLACE)],
            Self::Stat => path(0, READ),
            Self::Lstat => path(0, no_follow(READ)),
            Self::Fstatat => at(0, by_flags(3, READ)),
            Self::Statx => at(0, by_flags(2, READ)),
            Self::Faccessat => at(0, READ),
            Self::Readlinkat => at(0, no_follow(READ)),
            Self::Opendir => path(0, LIST),
            Self::Fdopendir => Some(Operand { directory: int(0), name: Name::Descriptor, access: LIST }),
            Self::Execve => path(0, Access { effect: Effect::Executes, ..READ }),
            Self::InotifyAddWatch => path(1, LIST),
            Self::Open => path(0, opening(int(1))),
            Self::Openat => at(0, opening(int(2))),
            Self::Creat => path(0, opening(libc::O_WRONLY | libc::O_CREAT | libc::O_TRUNC)),
            Self::Mkdir => path(0, CREATE),
            Self::Mkdirat => at(0, CREATE),
            Self::Symlink => path(1, CREATE),
            Self::Symlinkat => at(1, CREATE),
            Self::Unlink => path(0, UNLINK),
            Self::Unlinkat => at(0, UNLINK),
            Self::Chmod => path(0, ALTER),
            Self::Lchown => path(0, no_follow(ALTER)),
            Self::Fchmod => Some(Operand { directory: int(0), name: Name::Descriptor, access: ALTER }),
            Self::Futimesat => at(0, ALTER),
            Self::Utimensat => at(0, by_flags(3, ALTER)),
            Self::Fchownat => at(0, by_flags(4, ALTER)),
            Self::Setxattrat => at(0, by_flags(2, ALTER)),
            Self::Bind => socket(CREATE),
            Self::Connect => socket(READ),
        };
        [only, None]
    }
}

/// The path in a socket `address`, if that is the address of a Unix socket with a file.
pub(crate) fn socket_path(address: &[u8]) -> Option<&[u8]> {
    let (family, path) = address.split_first_chunk()?;
    let is_unix = i32::from(libc::sa_family_t::from_ne_bytes(*family)) == libc::AF_UNIX;
    path.split(|byte| *byte == 0).next().filter(|path| is_unix && !path.is_empty())
}

// Not every version of the crate libc has these numbers on both architectures.
pub(crate) const SYS_RENAMEAT: c_long = if cfg!(target_arch = "x86_64") { 264 } else { 38 };
const SYS_FCHMODAT2: c_long = 452;
const SYS_SETXATTRAT: c_long = 463;
const SYS_REMOVEXATTRAT: c_long = 466;

/// The system calls that may change a file, or start an outdated executable.
const WATCHED: &[(&[c_long], Signature)] = &[
    (&[libc::SYS_execve], Signature::Execve),
    (&[libc::SYS_openat], Signature::Openat),
    (&[libc::SYS_mkdirat, libc::SYS_mknodat], Signature::Mkdirat),
    (&[libc::SYS_symlinkat], Signature::Symlinkat),
    (&[libc::SYS_linkat], Signature::Linkat),
    (&[libc::SYS_unlinkat], Signature::Unlinkat),
    (&[SYS_RENAMEAT, libc::SYS_renameat2], Signature::Renameat),
    (&[libc::SYS_truncate, libc::SYS_setxattr, libc::SYS_removexattr], Signature::Chmod),
    (&[libc::SYS_lsetxattr, libc::SYS_lremovexattr], Signature::Lchown),
    (&[libc::SYS_ftruncate, libc::SYS_fallocate, libc::SYS_fchmod, libc::SYS_fchown], Signature::Fchmod),
    (&[libc::SYS_fsetxattr, libc::SYS_fremovexattr], Signature::Fchmod),
    (&[libc::SYS_fchmodat], Signature::Futimesat),
    (&[libc::SYS_utimensat, SYS_FCHMODAT2], Signature::Utimensat),
    (&[libc::SYS_fchownat], Signature::Fchownat),
    (&[SYS_SETXATTRAT, SYS_REMOVEXATTRAT], Signature::Setxattrat),
    (&[libc::SYS_bind], Signature::Bind),
    #[cfg(target_arch = "x86_64")]
    (&[libc::SYS_open], Signature::Open),
    #[cfg(target_arch = "x86_64")]
    (&[libc::SYS_creat], Signature::Creat),
    #[cfg(target_arch = "x86_64")]
    (&[libc::SYS_mkdir, libc::SYS_mknod], Signature::Mkdir),
    #[cfg(target_arch = "x86_64")]
    (&[libc::SYS_symlink], Signature::Symlink),
    #[cfg(target_arch = "x86_64")]
    (&[libc::SYS_link], Signature::Link),
    #[cfg(target_arch = "x86_64")]
    (&[libc::SYS_unlink, libc::SYS_rmdir], Signature::Unlink),
    #[cfg(target_arch = "x86_64")]
    (&[libc::SYS_rename], Signature::Rename),
    #[cfg(target_arch = "x86_64")]
    (&[libc::SYS_chmod, libc::SYS_chown, libc::SYS_utime, libc::SYS_utimes], Signature::Chmod),
    #[cfg(target_arch = "x86_64")]
    (&[libc::SYS_lchown], Signature::Lchown),
    #[cfg(target_arch = "x86_64")]
    (&[libc::SYS_futimesat], Signature::Futimesat),
];

/// The system calls that only read, and that programs make by their numbers.
const READING: &[(&[c_long], Signature)] = &[
    (&[libc::SYS_statx], Signature::Statx),
    (&[libc::SYS_newfstatat, libc::SYS_faccessat2], Signature::Fstatat),
    (&[libc::SYS_faccessat], Signature::Faccessat),
    (&[libc::SYS_readlinkat], Signature::Readlinkat),
];

/// The number and the signature of each system call that the supervisor of child processes judges.
pub(crate) fn watched_system_calls() -> impl Iterator<Item = (c_long, Signature)> {
    WATCHED.iter().flat_map(|(numbers, signature)| numbers.iter().map(|number| (*number, *signature)))
}

/// The signature of the system call with this `number`, if the call uses a file.
pub(crate) fn of_system_call(number: c_long) -> Option<Signature> {
    WATCHED.iter().chain(READING).find(|(numbers, _)| numbers.contains(&number)).map(|(_, signature)| *signature)
}
