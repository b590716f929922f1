//! The functions that look up a path or change its metadata. They have wrappers so that the guard (`real/guard/`) can refuse or redirect
//! them. Those that tell whether a file exists are also steps.

use super::{files, syscalls::guarded_system_call};
use crate::{
    machine::errno::{fail, set_errno},
    memory::KERNEL,
    real::{
        files::{At, descriptor_path, narrate_result, resolve},
        guard::{self, executables},
    },
    turns::{Sim, shared},
    wire::{Fact, FileAction, Usage},
};
use libc::c_char;
use std::{
    env,
    ffi::{CStr, CString, OsStr},
    fs,
    os::unix::ffi::OsStrExt as _,
    path::PathBuf,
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
    Stat [statfs, statfs64, statvfs, statvfs64] (path: *const c_char, a: usize => i32);
    Opendir [scandir, scandir64] (path: *const c_char, a: usize, b: usize, c: usize => i32);
    Stat [getxattr, listxattr] (path: *const c_char, a: usize, b: usize, c: usize => isize);
    Lstat [lgetxattr, llistxattr] (path: *const c_char, a: usize, b: usize, c: usize => isize);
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

/// Takes a step, and makes a `call` that reads the metadata of a `name`.
///
/// # Safety
/// The path of the name is null or a C string.
pub(super) unsafe fn look_up<T: Copy + TryInto<u64>>(
    sim: &mut Sim,
    name @ (directory, path): At,
    call: impl FnOnce() -> T,
) -> T {
    if files::lists_descriptors(path) {
        shared::before_look_at_descriptors(sim);
    }
    // std first asks with a null path whether the kernel has `statx`. An empty path stands for the open file `directory`.
    sim.before_looking_at_files(|| match path.as_ref() {
        None => PathBuf::new(),
        Some(0) => descriptor_path(directory),
        Some(_) => resolve(name),
    });
    narrate_result(sim.scheduler, FileAction::LooksUp, call())
}

wrap! {
    @kernel

    fn access(sim, path: *const c_char, mode: i32) -> i32 as Stat {
        look_up(sim, (libc::AT_FDCWD, path), || access::real(path, mode))
    }

    fn eaccess(sim, path: *const c_char, mode: i32) -> i32 as Stat {
        sim.as_program(|| faccessat(libc::AT_FDCWD, path, mode, libc::AT_EACCESS))
    }

    fn euidaccess(sim, path: *const c_char, mode: i32) -> i32 as Stat {
        sim.as_program(|| eaccess(path, mode))
    }

    fn faccessat(sim, directory: i32, path: *const c_char, mode: i32, flags: i32) -> i32 as Fstatat {
        look_up(sim, (directory, path), || faccessat::real(directory, path, mode, flags))
    }

    fn readlinkat(sim, directory: i32, path: *const c_char, buffer: *mut c_char, size: usize) -> isize as Readlinkat {
        if directory == libc::AT_FDCWD { return sim.as_program(|| files::readlink(path, buffer, size)); }
        look_up(sim, (directory, path), || readlinkat::real(directory, path, buffer, size))
    }
}

/// `fstatat`, which is a step in a simulated thread.
///
/// # Safety
/// As for libc's function.
unsafe fn status_of(name @ (directory, path): At, status: usize, flags: i32) -> i32 {
    let call = || {
        guarded_system_call(
            libc::SYS_newfstatat,
            [directory as usize, path.expose_provenance(), status, flags as usize, 0, 0],
        ) as i32
    };
    let Some(mut sim) = Sim::enter() else { return call() };
    let result = look_up(&mut sim, name, call);
    sim.memory.synchronise(KERNEL);
    result
}

/// Defines `stat` and its relatives. Before 2.33, glibc does not export them, so these make the system call themselves.
macro_rules! stat {
    ($([$($name:ident),+] $parameters:tt => $arguments:expr;)*) => { $($(stat!(@one $name $parameters $arguments);)+)* };
    (@one $name:ident $parameters:tt $arguments:expr) => {
        /// # Safety
        /// As for libc's function.
        #[unsafe(no_mangle)]
        pub(super) unsafe extern "C" fn $name $parameters -> i32 {
            let (directory, path, status, flags) = $arguments;
            status_of((directory, path), status, flags)
        }
    };
}

stat! {
    [stat, stat64] (path: *const c_char, status: usize) => (libc::AT_FDCWD, path, status, 0);
    [lstat, lstat64] (path: *const c_char, status: usize) => (libc::AT_FDCWD, path, status, libc::AT_SYMLINK_NOFOLLOW);
    [fstatat, fstatat64] (directory: i32, path: *const c_char, status: usize, flags: i32) => (directory, path, status, flags);
}

/// The file of a shared memory object. libc would open that file without passing through the wrappers.
///
/// # Safety
/// `name` is a C string.
unsafe fn shared_memory_file(name: *const c_char) -> CString {
    CString::from_vec_unchecked([b"/dev/shm/", CStr::from_ptr(name).to_bytes()].concat())
}

/// # Safety
/// As for `shm_open`.
unsafe fn open_shared_memory(name: *const c_char, flags: i32, mode: u32) -> i32 {
    let letters = CStr::from_ptr(name).to_bytes().iter().skip_while(|byte| **byte == b'/');
    if letters.clone().count() == 0 || letters.into_iter().any(|byte| *byte == b'/') {
        return fail(libc::EINVAL);
    }
    files::open::real(shared_memory_file(name).as_ptr(), flags | libc::O_NOFOLLOW | libc::O_CLOEXEC, mode)
}

/// Whether `path` is the link from which a process learns the path of its own executable.
///
/// # Safety
/// `path` is null or a C string.
pub(super) unsafe fn is_own_link(path: *const c_char) -> bool {
    !path.is_null() && CStr::from_ptr(path) == c"/proc/self/exe"
}

/// The path of the running executable. `program` is that path, unless the test itself is running.
fn own_executable(program: Option<&CStr>) -> Option<&CStr> {
    guard::learn(Fact::ReadsOwnPath);
    program.or(executables::test_path())
}

/// `readlink`, with the paths that the test knows in the links of `/proc`. `program` is as for [`own_executable`].
///
/// # Safety
/// The other arguments are valid for that function.
pub(super) unsafe fn read_link(program: Option<&CStr>, path: *const c_char, buffer: *mut c_char, size: usize) -> isize {
    let name = if path.is_null() { &[] } else { CStr::from_ptr(path).to_bytes() };
    let target = if is_own_link(path) {
        own_executable(program).map(|it| OsStr::from_bytes(it.to_bytes()).into())
    } else if name.starts_with(b"/proc/") && guard::may_redirect(&[]) {
        guard::exempt(|| fs::read_link(OsStr::from_bytes(name))).ok().map(guard::visible)
    } else {
        None
    };
    let Some(target) = target.map(PathBuf::into_os_string) else { return files::readlink::real(path, buffer, size) };
    let length = size.min(target.len());
    buffer.copy_from(target.as_bytes().as_ptr().cast(), length);
    length as isize
}

/// Returns a `path` as `getcwd` does: in `buffer`, or in a new block if that is null. An error sets `errno`.
///
/// # Safety
/// `buffer` is null, or can be written for `size` bytes.
unsafe fn return_path(path: Result<PathBuf, i32>, buffer: *mut c_char, size: usize) -> *mut c_char {
    let Ok(path) = path.map_err(set_errno) else { return ptr::null_mut() };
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

/// `getcwd` in the view.
///
/// # Safety
/// As for libc's function.
unsafe fn working_directory(buffer: *mut c_char, size: usize) -> *mut c_char {
    let real = guard::exempt(env::current_dir).map_err(|error| error.raw_os_error().unwrap_or(libc::ENOENT));
    return_path(real.map(guard::visible), buffer, size)
}

/// `realpath` in the view. `program` is as for [`own_executable`].
///
/// # Safety
/// As for libc's function.
unsafe fn canonicalize(program: Option<&CStr>, path: *const c_char, buffer: *mut c_char) -> *mut c_char {
    if path.is_null() {
        return realpath::real(path, buffer);
    }
    let path = is_own_link(path).then(|| own_executable(program)).flatten().unwrap_or(CStr::from_ptr(path));
    let size = if buffer.is_null() { 0 } else { libc::PATH_MAX as usize };
    guard::canonical(path.to_bytes())
        .map_or_else(|| realpath::real(path.as_ptr(), buffer), |it| return_path(it, buffer, size))
}

/// `tmpfile`, but in `TMPDIR`. glibc's always uses `/tmp`, and does not pass through the wrappers.
fn temporary_stream() -> *mut libc::FILE {
    let Ok(directory) = CString::new(env::temp_dir().as_os_str().as_bytes()) else { return ptr::null_mut() };
    // SAFETY: both strings end in a zero byte, and the stream takes over the new descriptor.
    unsafe {
        match files::open::real(directory.as_ptr(), libc::O_RDWR | libc::O_TMPFILE | libc::O_EXCL, 0o600) {
            -1 => ptr::null_mut(),
            fd => files::fdopen::real(fd, c"w+".as_ptr()),
        }
    }
}

wrap! {
    fn getcwd(sim, buffer: *mut c_char, size: usize) -> *mut c_char {
        shared::before_directory_use(sim, Usage::Reads);
        if guard::may_redirect(&[]) { working_directory(buffer, size) } else { getcwd::real(buffer, size) }
    } else {
        if guard::is_outside_simulation() { return working_directory(buffer, size); }
    }

    fn realpath(sim, path: *const c_char, buffer: *mut c_char) -> *mut c_char as Stat {
        canonicalize(sim.programs.child().map(|it| &*it.path), path, buffer)
    } else {
        if guard::is_outside_simulation() { return canonicalize(None, path, buffer); }
    }

    fn shm_open(_sim, name: *const c_char, flags: i32, mode: u32) -> i32 {
        open_shared_memory(name, flags, mode)
    } else {
        if guard::is_outside_simulation() { return open_shared_memory(name, flags, mode); }
    }

    fn shm_unlink(_sim, name: *const c_char) -> i32 {
        files::unlink::real(shared_memory_file(name).as_ptr())
    } else {
        if guard::is_outside_simulation() { return files::unlink::real(shared_memory_file(name).as_ptr()); }
    }

    fn tmpfile(_sim) -> *mut libc::FILE {
        temporary_stream()
    } else {
        if guard::is_outside_simulation() { return temporary_stream(); }
    }

    fn tmpfile64(_sim) -> *mut libc::FILE {
        temporary_stream()
    } else {
        if guard::is_outside_simulation() { return temporary_stream(); }
    }
}
