//! Calls by number, signals, and the calls that are not simulated.

use super::{descriptors, disk, fail, files, io, readiness, repeatable, sockets, threads};
use libc::{c_long, c_void};

/// The function that stands for a system call with the same arguments and an `int` or `long` as its result.
fn namesake(number: c_long) -> Option<(*const (), bool)> {
    let (int, long) = (|function| Some((function, true)), |function| Some((function, false)));
    match number {
        libc::SYS_read => long(io::read as _),
        libc::SYS_write => long(io::write as _),
        #[cfg(target_arch = "x86_64")]
        libc::SYS_sendfile => long(io::sendfile64 as _),
        libc::SYS_getrandom => long(repeatable::getrandom as _),
        libc::SYS_close => int(descriptors::close as _),
        libc::SYS_accept4 => int(sockets::accept4 as _),
        libc::SYS_sendmmsg => int(io::sendmmsg as _),
        libc::SYS_recvmmsg => int(io::recvmmsg as _),
        libc::SYS_epoll_create1 => int(readiness::epoll_create1 as _),
        libc::SYS_epoll_ctl => int(readiness::epoll_ctl as _),
        libc::SYS_epoll_pwait => int(readiness::epoll_pwait as _),
        libc::SYS_timerfd_create => int(descriptors::timerfd_create as _),
        libc::SYS_timerfd_settime => int(descriptors::timerfd_settime as _),
        libc::SYS_clock_gettime => int(repeatable::clock_gettime as _),
        libc::SYS_nanosleep => int(threads::nanosleep as _),
        libc::SYS_sched_yield => int(threads::sched_yield as _),
        libc::SYS_gettid => int(threads::gettid as _),
        _ => None,
    }
}

/// The same for the calls on files, which were passed on before revision 3.
fn file_namesake(number: c_long) -> Option<(*const (), bool)> {
    let (int, long) = (|function| Some((function, true)), |function| Some((function, false)));
    match number {
        libc::SYS_openat => int(files::openat as _),
        libc::SYS_writev => long(io::writev as _),
        libc::SYS_pread64 => long(files::pread64 as _),
        libc::SYS_pwrite64 => long(files::pwrite64 as _),
        libc::SYS_copy_file_range => long(files::copy_file_range as _),
        libc::SYS_ftruncate => int(files::ftruncate64 as _),
        libc::SYS_fallocate => int(files::fallocate64 as _),
        libc::SYS_fsync | libc::SYS_fdatasync => int(files::fsync as _),
        libc::SYS_syncfs => int(files::syncfs as _),
        libc::SYS_msync => int(disk::mappings::msync as _),
        libc::SYS_renameat2 => int(files::renameat2 as _),
        libc::SYS_linkat => int(files::linkat as _),
        libc::SYS_unlinkat => int(files::unlinkat as _),
        libc::SYS_mkdirat => int(files::mkdirat as _),
        _ => None,
    }
}

/// The same for the calls on paths, which were passed on before revision 4. Only x86-64 has most of them.
fn path_namesake(number: c_long) -> Option<(*const (), bool)> {
    let function: *const () = match number {
        libc::SYS_symlinkat => files::symlinkat as _,
        libc::SYS_truncate => files::truncate as _,
        #[cfg(target_arch = "x86_64")]
        number => match number {
            libc::SYS_open => files::open as _,
            libc::SYS_creat => files::creat as _,
            libc::SYS_rename => files::rename as _,
            libc::SYS_renameat => files::renameat as _,
            libc::SYS_link => files::link as _,
            libc::SYS_symlink => files::symlink as _,
            libc::SYS_unlink => files::unlink as _,
            libc::SYS_mkdir => files::mkdir as _,
            libc::SYS_rmdir => files::rmdir as _,
            _ => return None,
        },
        #[cfg(not(target_arch = "x86_64"))]
        _ => return None,
    };
    Some((function, true))
}

/// The system calls that can change files, and that the model of the disk does not know.
const NOT_MODELLED: [(c_long, &str); 4] = [
    (libc::SYS_io_submit, "`io_submit`"),
    (libc::SYS_openat2, "`openat2`"),
    (libc::SYS_pwritev, "`pwritev` by its number"),
    (libc::SYS_pwritev2, "`pwritev2` by its number"),
];

wrap! {
    fn syscall(sim, number: c_long, a1: usize, a2: usize, a3: usize, a4: usize, a5: usize, a6: usize) -> c_long {
        let settings = &sim.model.schedule.settings;
        let (has_power_cuts, has_strict_disk) = (settings.has_power_cuts(), settings.has_strict_disk());
        if let Some((_, call)) = NOT_MODELLED.iter().find(|(known, _)| *known == number) {
            sim.is_not_modelled(call);
        }
        let namesake = namesake(number)
            .or_else(|| file_namesake(number).filter(|_| has_power_cuts))
            .or_else(|| path_namesake(number).filter(|_| has_strict_disk));
        if let Some((function, is_int)) = namesake {
            // Arguments beyond those that a function has are in registers that it ignores.
            let function = std::mem::transmute::<*const (), unsafe extern "C" fn(usize, usize, usize, usize, usize, usize) -> c_long>(function);
            let result = sim.outside(|| function(a1, a2, a3, a4, a5, a6));
            return if is_int { (result as i32).into() } else { result };
        }
        match number {
            libc::SYS_futex => sim.futex(a1 as _, a2 as i32, a3 as u32, a4 as _),
            libc::SYS_sync if has_strict_disk => {
                sim.sync_all();
                0
            }
            // Callers of these have a way for older kernels.
            libc::SYS_io_uring_setup | libc::SYS_epoll_pwait2 | libc::SYS_clone3 => fail(libc::ENOSYS),
            _ => syscall::real(number, a1, a2, a3, a4, a5, a6),
        }
    }

    // The kernel would pick a thread whose turn it is not. The handler is part of the program, and may wake other threads.
    fn kill(sim, process: i32, signal: i32) -> i32 {
        let result = match process == libc::getpid() {
            true if sim.model.is_legacy() => libc::raise(signal),
            true => sim.outside(|| libc::raise(signal)),
            false => {
                if sim.outside.has_started_child { sim.before_child_use(); }
                libc::kill(process, signal)
            }
        };
        sim.delivered(result)
    }

    // This could block in the kernel. When it fails, std copies by reading and writing.
    fn splice(sim, from: i32, at: *mut i64, to: i32, offset: *mut i64, length: usize, flags: u32) -> isize {
        let may_block = flags & libc::SPLICE_F_NONBLOCK == 0 || [from, to].iter().any(|fd| sim.model.kernel.object(*fd).is_some());
        if !may_block && io::status(to).st_mode & libc::S_IFMT == libc::S_IFREG {
            sim.is_not_modelled("`splice` to a file");
        }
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
