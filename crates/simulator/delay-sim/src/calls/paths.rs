//! The functions on paths at which the simulator never switches threads. They have wrappers so that the guard (`real/guard/`) can refuse or redirect them.

use super::{children::guard_children, syscalls::guarded_system_call};
use crate::{machine::errno::set_errno, places::signatures::Signature, real::guard, turns::Sim};
use libc::{c_char, c_void};
use std::{
    ffi::{CStr, OsStr},
    os::unix::ffi::OsStrExt as _,
    ptr,
};

/// Defines wrappers that only pass through the guard. Each line has several functions with the same arguments.
macro_rules! guard {
    ($($signature:ident [$($name:ident),+] $parameters:tt;)*) => {
        $($(guard!(@one $signature $name $parameters);)+)*
    };
    (@one $signature:ident $name:ident ($($argument:ident: $type:ty),* => $result:ty)) => {
        wrap! {
            fn $name(_sim $(, $argument: $type)*) -> $result as $signature { $name::real($($argument),*) }
        }
    };
}

// Arguments that the guard does not read are passed on as the registers hold them.
guard! {

    Stat [access, eaccess, euidaccess, statfs, statfs64, statvfs, statvfs64] (path: *const c_char, a: usize => i32);
    Opendir [scandir, scandir64] (path: *const c_char, a: usize, b: usize, c: usize => i32);
    Stat [getxattr, listxattr] (path: *const c_char, a: usize, b: usize, c: usize => isize);
    Lstat [lgetxattr, llistxattr] (path: *const c_char, a: usize, b: usize, c: usize => isize);
    Fstatat [faccessat] (directory: i32, path: *const c_char, a: usize, flags: i32 => i32);
    Readlinkat [readlinkat] (directory: i32, path: *const c_char, a: usize, b: usize => isize);
    InotifyAddWatch [inotify_add_watch] (fd: i32, path: *const c_char, mask: u32 => i32);
    Openat [__openat_2, __openat64_2] (directory: i32, path: *const c_char, flags: i32 => i32);
    Mkdir [mkfifo, mknod] (path: *const c_char, a: usize, b: usize => i32);
    Mkdirat [mkfifoat, mknodat] (directory: i32, path: *const c_char, a: usize, b: usize => i32);
    Chmod [chown, utime, utimes, setxattr, removexattr] (path: *const c_char, a: usize, b: usize, c: usize, d: usize => i32);
    Lchown [lchown, lchmod, lutimes, lsetxattr, lremovexattr] (path: *const c_char, a: usize, b: usize, c: usize, d: usize => i32);
    Fchmod [fchown, futimens, futimes, fsetxattr, fremovexattr] (fd: i32, a: usize, b: usize, c: usize, d: usize => i32);
    Futimesat [futimesat] (directory: i32, path: *const c_char, a: usize => i32);
    Utimensat [utimensat, fchmodat] (directory: i32, path: *const c_char, a: usize, flags: i32 => i32);
    Fchownat [fchownat] (directory: i32, path: *const c_char, a: usize, b: usize, flags: i32 => i32);
}

/// Defines `stat` and its relatives. Before 2.33, glibc does not export them, so these make the system call themselves.
macro_rules! stat {
    ($([$($name:ident),+] $parameters:tt => $arguments:expr;)*) => { $($(stat!(@one $name $parameters $arguments);)+)* };
    (@one $name:ident $parameters:tt $arguments:expr) => {
        /// # Safety
        /// As for libc's function.
        #[unsafe(no_mangle)]
        unsafe extern "C" fn $name $parameters -> i32 {
            let (directory, path, status, flags): (i32, usize, usize, i32) = $arguments;
            let arguments = [directory as usize, path, status, flags as usize, 0, 0];
            // In a simulated thread, the guard's own calls would otherwise be steps of the program.
            let _sim = Sim::enter();
            guarded_system_call(libc::SYS_newfstatat, arguments) as i32
        }
    };
}

stat! {
    [stat, stat64] (path: usize, status: usize) => (libc::AT_FDCWD, path, status, 0);
    [lstat, lstat64] (path: usize, status: usize) => (libc::AT_FDCWD, path, status, libc::AT_SYMLINK_NOFOLLOW);
    [fstatat, fstatat64] (directory: i32, path: usize, status: usize, flags: i32) => (directory, path, status, flags);
}

/// Whether the guard allows a call with this `signature` on the file of a shared memory object.
///
/// # Safety
/// `name` is a C string.
unsafe fn allows_shared_memory(signature: Signature, name: *const c_char, flags: i32) -> bool {
    let path = [b"/dev/shm/", CStr::from_ptr(name).to_bytes_with_nul()].concat();
    guard::check(signature, &mut [path.as_ptr().expose_provenance(), flags as usize, 0, 0, 0, 0]).is_some()
}

/// Makes a `call` that writes a real path, and returns the path by which the test knows that file. The path is written to
/// `buffer`, or to a new block if that is null.
///
/// # Safety
/// `buffer` is null, or can be written for `size` bytes. `call` returns null, or fills its argument with a C string.
unsafe fn visible_path(
    buffer: *mut c_char,
    size: usize,
    call: impl FnOnce(&mut [c_char]) -> *mut c_char,
) -> *mut c_char {
    let mut real = vec![0; libc::PATH_MAX as usize];
    if call(&mut real).is_null() {
        return ptr::null_mut();
    }
    let path = guard::visible(OsStr::from_bytes(CStr::from_ptr(real.as_ptr()).to_bytes()).into());
    let bytes = [path.as_os_str().as_bytes(), b"\0"].concat();
    let size = if buffer.is_null() && size == 0 { bytes.len() } else { size };
    if bytes.len() > size {
        set_errno(libc::ERANGE);
        return ptr::null_mut();
    }
    let buffer = if buffer.is_null() { libc::malloc(size).cast() } else { buffer };
    if !buffer.is_null() {
        buffer.copy_from(bytes.as_ptr().cast(), bytes.len());
    }
    buffer
}

wrap! {
    fn getcwd(_sim, buffer: *mut c_char, size: usize) -> *mut c_char where guard::redirects() => {
        visible_path(buffer, size, |real| getcwd::real(real.as_mut_ptr(), real.len()))
    }

    fn realpath(_sim, path: *const c_char, buffer: *mut c_char) -> *mut c_char as Stat where guard::redirects() => {
        let size = if buffer.is_null() { 0 } else { libc::PATH_MAX as usize };
        visible_path(buffer, size, |real| realpath::real(path, real.as_mut_ptr()))
    }

    fn shm_open(_sim, name: *const c_char, flags: i32, mode: u32) -> i32 {
        if allows_shared_memory(Signature::Open, name, flags) { shm_open::real(name, flags, mode) } else { -1 }
    }

    fn shm_unlink(_sim, name: *const c_char) -> i32 {
        if allows_shared_memory(Signature::Unlink, name, 0) { shm_unlink::real(name) } else { -1 }
    }

    // These two start their shell without the wrapper of `posix_spawn`.
    fn system(sim, command: *const c_char) -> i32 {
        guard_children(sim);
        system::real(command)
    }

    fn popen(sim, command: *const c_char, mode: *const c_char) -> *mut c_void {
        guard_children(sim);
        popen::real(command, mode)
    }
}
