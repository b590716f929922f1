//! Calls by number, signals, and the calls that are not simulated.

use super::{
    descriptors::{self, expose, not_modelled},
    files, io,
    locks::Word,
    maps, paths, programs, readiness, repeatable, signals, sockets, threads,
};
use crate::{
    machine::errno::fail,
    places::signatures::{self, Arguments, SYS_RENAMEAT, Signature},
    real::{descriptor, guard},
};
use libc::{c_long, c_void};

// AArch64 has this system call too, but not every version of the crate libc has its number there.
const SYS_SENDFILE: c_long = if cfg!(target_arch = "x86_64") { 40 } else { 71 };

/// What the function behind a system call returns.
#[derive(Clone, Copy)]
enum Width {
    Int,
    Long,
}

/// The wrapper that stands for a system call with the same arguments.
fn namesake(number: c_long) -> Option<(*const (), Width)> {
    let (int, long) = (|function| (function, Width::Int), |function| (function, Width::Long));
    Some(match number {
        libc::SYS_read => long(io::read as _),
        libc::SYS_write => long(io::write as _),
        SYS_SENDFILE => long(io::sendfile64 as _),
        libc::SYS_getrandom => long(repeatable::getrandom as _),
        libc::SYS_close => int(descriptors::close as _),
        libc::SYS_accept4 => int(sockets::accept4 as _),
        libc::SYS_sendmmsg => int(io::sendmmsg as _),
        libc::SYS_recvmmsg => int(io::recvmmsg as _),
        libc::SYS_epoll_create1 => int(readiness::epoll_create1 as _),
        libc::SYS_epoll_ctl => int(readiness::epoll_ctl as _),
        libc::SYS_epoll_pwait => int(readiness::epoll_pwait as _),
        libc::SYS_epoll_pwait2 => int(readiness::epoll_pwait2 as _),
        libc::SYS_eventfd2 => int(descriptors::eventfd as _),
        libc::SYS_memfd_create => int(programs::memfd_create as _),
        libc::SYS_pipe2 => int(programs::pipe2 as _),
        libc::SYS_statx => int(files::statx as _),
        libc::SYS_newfstatat => int(paths::fstatat as _),
        libc::SYS_faccessat2 => int(paths::faccessat as _),
        libc::SYS_readlinkat => long(paths::readlinkat as _),
        #[cfg(target_arch = "x86_64")]
        libc::SYS_readlink => long(files::readlink as _),
        #[cfg(target_arch = "x86_64")]
        libc::SYS_access => int(paths::access as _),
        libc::SYS_timerfd_create => int(descriptors::timerfd_create as _),
        libc::SYS_timerfd_settime => int(descriptors::timerfd_settime as _),
        libc::SYS_clock_gettime => int(repeatable::clock_gettime as _),
        libc::SYS_nanosleep => int(threads::nanosleep as _),
        libc::SYS_sched_yield => int(threads::sched_yield as _),
        libc::SYS_kill => int(kill as _),
        libc::SYS_gettid => int(threads::gettid as _),
        libc::SYS_openat => int(files::openat as _),
        libc::SYS_writev => long(io::writev as _),
        libc::SYS_pread64 => long(files::pread64 as _),
        libc::SYS_pwrite64 => long(files::pwrite64 as _),
        libc::SYS_copy_file_range => long(files::copy_file_range as _),
        libc::SYS_ftruncate => int(files::ftruncate64 as _),
        libc::SYS_fallocate => int(files::fallocate64 as _),
        libc::SYS_fsync | libc::SYS_fdatasync => int(files::fsync as _),
        libc::SYS_syncfs => int(files::syncfs as _),
        libc::SYS_msync => int(maps::msync as _),
        libc::SYS_renameat2 => int(files::renameat2 as _),
        libc::SYS_linkat => int(files::linkat as _),
        libc::SYS_unlinkat => int(files::unlinkat as _),
        libc::SYS_mkdirat => int(files::mkdirat as _),
        libc::SYS_symlinkat => int(files::symlinkat as _),
        libc::SYS_truncate => int(files::truncate as _),
        #[cfg(target_arch = "x86_64")]
        libc::SYS_open => int(files::open as _),
        #[cfg(target_arch = "x86_64")]
        libc::SYS_creat => int(files::creat as _),
        #[cfg(target_arch = "x86_64")]
        libc::SYS_rename => int(files::rename as _),
        SYS_RENAMEAT => int(files::renameat as _),
        #[cfg(target_arch = "x86_64")]
        libc::SYS_link => int(files::link as _),
        #[cfg(target_arch = "x86_64")]
        libc::SYS_symlink => int(files::symlink as _),
        #[cfg(target_arch = "x86_64")]
        libc::SYS_unlink => int(files::unlink as _),
        #[cfg(target_arch = "x86_64")]
        libc::SYS_mkdir => int(files::mkdir as _),
        #[cfg(target_arch = "x86_64")]
        libc::SYS_rmdir => int(files::rmdir as _),
        _ => return None,
    })
}

/// The system calls that can change files, and that the simulated disk does not know.
const NOT_MODELLED: [(c_long, &str); 3] = [
    (libc::SYS_io_submit, "`io_submit`"),
    (libc::SYS_pwritev, "`pwritev` by its number"),
    (libc::SYS_pwritev2, "`pwritev2` by its number"),
];

/// Makes a system call, unless the guard refuses it.
///
/// # Safety
/// The `arguments` are valid for the system call with this `number`.
pub(super) unsafe fn guarded_system_call(number: c_long, mut arguments: Arguments) -> c_long {
    let checked = signatures::of_system_call(number).map(|signature| guard::check(signature, &mut arguments));
    let [a1, a2, a3, a4, a5, a6] = arguments;
    if matches!(checked, Some(None)) { -1 } else { syscall::real(number, a1, a2, a3, a4, a5, a6) }
}

/// # Safety
/// `address` is 0, or that of the options of `openat2`.
unsafe fn open_options(address: usize) -> libc::open_how {
    std::ptr::with_exposed_provenance::<libc::open_how>(address).as_ref().copied().unwrap_or(std::mem::zeroed())
}

/// `openat2`. Its options can forbid the absolute path of a redirected call, so such a call fails as on an older kernel.
///
/// # Safety
/// The `arguments` are valid for that call.
unsafe fn open_with_options(arguments: Arguments) -> c_long {
    let [directory, path, options, size, ..] = arguments;
    let mut checked = [directory, path, open_options(options).flags as usize, 0, 0, 0];
    match guard::check(Signature::Openat, &mut checked) {
        None => -1,
        // Callers try the call once, and then expect it to work for all paths.
        Some(_) if checked[1] != path || guard::may_redirect(&[]) => fail(libc::ENOSYS),
        Some(_) => syscall::real(libc::SYS_openat2, directory, path, options, size, 0, 0),
    }
}

wrap! {
    fn syscall(sim, number: c_long, a1: usize, a2: usize, a3: usize, a4: usize, a5: usize, a6: usize) -> c_long {
        if let Some((_, call)) = NOT_MODELLED.iter().find(|(known, _)| *known == number) {
            not_modelled(sim, call);
        }
        if let Some((function, width)) = namesake(number) {
            // Arguments beyond those that a function has are in registers that it ignores.
            let function = std::mem::transmute::<*const (), unsafe extern "C" fn(usize, usize, usize, usize, usize, usize) -> c_long>(function);
            let result = sim.as_program(|| function(a1, a2, a3, a4, a5, a6));
            return match width {
                Width::Int => (result as i32).into(),
                Width::Long => result,
            };
        }
        if let Some(result) = programs::system_call(sim, number, a1 as i32) { return result; }
        match number {
            libc::SYS_futex => Word { sim, address: a1 }.futex(a2 as i32, a3 as u32, a4 as _),
            libc::SYS_sync => {
                sim.sync_all();
                0
            }
            libc::SYS_membarrier => {
                sim.memory.fence_everywhere();
                syscall::real(number, a1, a2, a3, a4, a5, a6)
            }
            // Callers of these have a way for older kernels.
            libc::SYS_io_uring_setup | libc::SYS_clone3 => fail(libc::ENOSYS),
            libc::SYS_openat2 => {
                let (options, name) = (open_options(a3), (a1 as i32, std::ptr::with_exposed_provenance(a2)));
                if options.resolve & libc::RESOLVE_IN_ROOT != 0 { not_modelled(sim, "`openat2` with `RESOLVE_IN_ROOT`"); }
                files::Name { sim, name }.open_by(options.flags as i32, |_| open_with_options([a1, a2, a3, a4, a5, a6]) as i32).into()
            }
            _ => {
                programs::check_system_call(sim, number, [a1, a2]);
                if number == libc::SYS_close_range || [a1, a2].iter().any(|fd| sim.devices.kernel.descriptors.get(*fd as i32).is_some()) {
                    expose(sim);
                }
                guarded_system_call(number, [a1, a2, a3, a4, a5, a6])
            }
        }
    } else {
        if guard::is_outside_simulation() {
            return match number {
                libc::SYS_io_uring_setup => fail(libc::ENOSYS),
                libc::SYS_openat2 => open_with_options([a1, a2, a3, a4, a5, a6]),
                _ => guarded_system_call(number, [a1, a2, a3, a4, a5, a6]),
            };
        }
    }

    // The kernel would pick a thread whose turn it is not. The handler is part of the program, and may wake other threads.
    fn kill(sim, process: i32, signal: i32) -> i32 {
        if let Some(result) = signals::kill(sim, process, signal) { return result; }
        let result = if process == libc::getpid() {
            sim.as_program(|| libc::raise(signal))
        } else {
            if sim.outside.children.has_started { sim.before_child_use(); }
            libc::kill(process, signal)
        };
        sim.delivered(result)
    }

    // This could block in the kernel. When it fails, std copies by reading and writing.
    fn splice(sim, from: i32, at: *mut i64, to: i32, offset: *mut i64, length: usize, flags: u32) -> isize {
        let may_block = flags & libc::SPLICE_F_NONBLOCK == 0 || [from, to].iter().any(|fd| sim.devices.kernel.object(*fd).is_some());
        if !may_block && descriptor::file_type(&sim.devices.kernel, to) == libc::S_IFREG {
            not_modelled(sim, "`splice` to a file");
        }
        sim.devices.kernel.table().set_offset(from, None);
        if may_block { fail(libc::EINVAL) } else { sim.delivered(splice::real(from, at, to, offset, length, flags)) }
    }

    fn select(sim, count: i32, reads: *mut c_void, writes: *mut c_void, errors: *mut c_void, time: *mut c_void) -> i32 {
        sim.refuse("`select`")
    }

    fn alarm(sim, seconds: u32) -> u32 {
        sim.refuse("`alarm`")
    }

    fn setitimer(sim, which: i32, new: *const c_void, old: *mut c_void) -> i32 {
        sim.refuse("`setitimer`")
    }

    fn timer_create(sim, clock: i32, event: *mut c_void, timer: *mut c_void) -> i32 {
        sim.refuse("`timer_create`")
    }
}
