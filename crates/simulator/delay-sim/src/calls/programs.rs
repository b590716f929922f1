//! What a program and its parent ask of the kernel: waiting for a child, and the descriptors and directory of a process.

use super::{descriptors::Descriptor, process_ids::names_program};
use crate::{
    catalogue::system_calls,
    history::races::Use,
    kernel::{Counter, Object, descriptors::FdKind},
    machine::{errno::fail, frames},
    real::{
        files, placeholders,
        programs::{Program, Programs},
        surroundings::open_directory,
    },
    scheduler::{Wait, programs::TEST, signals::Interruption},
    turns::{
        Sim,
        conflicts::{self, Subject},
        programs::needs_real_process,
        shared,
    },
    wire::{Code, Kind, SOCKETS, Usage},
};
use libc::{c_char, c_long};

/// Returns `fd`, which is a new real descriptor or an error. The end of the running program closes that descriptor. Unless it
/// `closes_on_exec`, a child would inherit it.
pub(super) fn own(sim: &mut Sim, fd: i32, closes_on_exec: bool) -> i32 {
    if sim.programs.child().is_some() || !closes_on_exec {
        let program = sim.programs.running;
        sim.devices
            .kernel
            .table()
            .entry(fd)
            .into_iter()
            .for_each(|it| (it.program, it.closes_on_exec) = (program, closes_on_exec));
    }
    fd
}

/// A copy of `fd` that serves as a standard stream of a `program`. The test's own streams are shared instead.
pub(super) fn copy_stream(sim: &mut Sim, fd: i32, program: usize) -> i32 {
    if sim.programs.all[TEST].surroundings.streams.contains(&fd) {
        return fd;
    }
    Descriptor { sim, fd }.make_real();
    // SAFETY: the call takes no pointer.
    let copy = unsafe { libc::fcntl(fd, libc::F_DUPFD_CLOEXEC, 3) };
    sim.devices.kernel.as_it_is(sim.scheduler).copy(fd, copy, true);
    let table = sim.devices.kernel.table();
    // Calls on the numbers 0, 1 and 2 can move the offset of a file, and bypass the table.
    table
        .description_mut(copy)
        .into_iter()
        .filter(|it| matches!(it.kind, FdKind::File(_)))
        .for_each(|it| it.kind = FdKind::Unknown);
    table.entry(copy).into_iter().for_each(|it| it.program = program);
    copy
}

/// Makes the standard stream `number` of the running program a copy of `fd`. Returns the result of `dup2`.
pub(super) fn replace_stream(sim: &mut Sim, number: i32, fd: i32) -> i32 {
    let (program, fd) = (sim.programs.running, sim.programs.stream(fd));
    let old = sim.programs.stream(number);
    if crate::real::descriptor::real_flags(fd) < 0 {
        return fail(libc::EBADF);
    }
    // SAFETY: the calls take no pointers. The test's streams keep their numbers, because its programs share them.
    unsafe {
        if program == TEST {
            Descriptor { sim, fd }.make_real();
            libc::dup3(fd, old, libc::O_CLOEXEC);
            return libc::dup2(fd, number);
        }
        let new = copy_stream(sim, fd, program);
        sim.programs.all[program].surroundings.streams[number as usize] = new;
        libc::dup2(new, number);
    }
    if !sim.programs.all[TEST].surroundings.streams.contains(&old) {
        conflicts::touch_closed(sim, old);
        files::close(sim.scheduler, &mut sim.devices.kernel, &sim.files.locks, old);
    }
    sim.made_room(false, true, number)
}

/// The running program is about to start a real child.
pub(super) fn starts_foreign_child(sim: &mut Sim) {
    let running = sim.programs.running;
    sim.programs.all.get_mut(running).into_iter().for_each(|it| it.resources.has_foreign_child = true);
    check_child_signal(sim);
}

/// The `SIGCHLD` of a real child goes to the test, so a program must not wait for that signal.
pub(super) fn check_child_signal(sim: &mut Sim) {
    let has_handler = |it: &Program| {
        it.resources.signal_actions.get(&libc::SIGCHLD).is_some_and(|it| it.sa_sigaction > libc::SIG_IGN)
    };
    if sim.programs.child().is_some_and(|it| it.resources.has_foreign_child && has_handler(it)) {
        needs_real_process(sim, "handles the `SIGCHLD` of a foreign child");
    }
}

/// Waits for a simulated child that `process` selects, as in `waitpid`. Returns the child that has ended, or `Ok(None)` if the
/// `options` forbid waiting. The result is `None` if the real kernel has to answer.
fn wait(sim: &mut Sim, process: i32, options: i32) -> Option<Result<Option<usize>, i32>> {
    let (me, programs) = (sim.programs.running, &sim.programs);
    let (parent, group) = (programs.all.get(me)?, programs.with_id(process.wrapping_neg()));
    let is_selected = |number: usize, it: &Program| match process {
        -1 => true,
        0 => it.group == parent.group,
        _ => Programs::id(number) == process || Some(it.group) == group,
    };
    let is_child = |(number, it): &(usize, &Program)| it.parent == me && !it.is_reaped && is_selected(*number, it);
    let children: Vec<usize> =
        programs.all.iter().enumerate().skip(1).filter(is_child).map(|(number, _)| number).collect();
    let may_be_foreign = parent.resources.has_foreign_child && group.or(programs.with_id(process)).is_none();
    match children[..] {
        [] => return (!may_be_foreign).then_some(Err(libc::ECHILD)),
        _ if may_be_foreign => needs_real_process(sim, "waits for simulated and foreign children at once"),
        _ => {}
    }
    let site = frames::site();
    sim.point(Kind::Read, Some(site).filter(|site| site.caller != 0), SOCKETS);
    if options & libc::WNOHANG != 0 || children.len() > 1 {
        for child in &children {
            Subject::Status(*child).touch(sim, Use::Read);
        }
    }
    loop {
        let has_ended =
            |child: &usize| sim.programs.all[*child].status.is_some() && !sim.programs.all[*child].is_reaped;
        if let Some(child) = children.iter().copied().find(has_ended) {
            for process in 0..sim.scheduler.processes.len() {
                if sim.scheduler.processes[process].program == child {
                    sim.scheduler.order(process, sim.scheduler.current);
                }
            }
            sim.memory.acquire_all();
            sim.programs.all[child].is_reaped = options & libc::WNOWAIT == 0;
            // tokio itself waits for a child whose handle was dropped, and discards the exit status. Only other waits count as reading it.
            if frames::calling_code() != Some(Code::Runtime) || sim.scheduler.me().task != 0 {
                sim.devices.hosts.unread_exits.remove(&child);
            }
            return Some(Ok(Some(child)));
        }
        // Another thread may have reaped them.
        if children.iter().all(|child| sim.programs.all[*child].is_reaped) {
            return Some(Err(libc::ECHILD));
        }
        if options & libc::WNOHANG != 0 {
            sim.polled(0);
            return Some(Ok(None));
        }
        if let Err(errno) = sim.block_until_signal(Wait::Program(me), None, Interruption::UnlessRestarted) {
            return Some(Err(errno));
        }
    }
}

/// `waitpid`, unless the real kernel has to answer.
///
/// # Safety
/// `status` is null, or can be written.
pub(super) unsafe fn waitpid(sim: &mut Sim, process: i32, status: *mut i32, options: i32) -> Option<i32> {
    let child = match wait(sim, process, options)? {
        Ok(Some(child)) => child,
        Ok(None) => return Some(0),
        Err(errno) => return Some(fail(errno)),
    };
    status.as_mut().into_iter().for_each(|it| *it = sim.programs.all[child].status.unwrap_or(0));
    Some(Programs::id(child))
}

/// `waitid`, unless the real kernel has to answer.
///
/// # Safety
/// `info` is null, or can be written.
pub(super) unsafe fn waitid(
    sim: &mut Sim,
    kind: libc::idtype_t,
    id: i32,
    info: *mut libc::siginfo_t,
    options: i32,
) -> Option<i32> {
    let process = match kind {
        libc::P_ALL => -1,
        libc::P_PID => id,
        libc::P_PGID => id.wrapping_neg(),
        _ if matches!(sim.devices.kernel.object(id), Some(Object::Counter(_))) => {
            needs_real_process(sim, "waits for a pidfd")
        }
        _ => return None,
    };
    let child = match wait(sim, process, options)? {
        Ok(child) => child,
        Err(errno) => return Some(fail(errno)),
    };
    // The fields of `siginfo_t` for `SIGCHLD`: the signal, an error, the code, padding, the process, its user and its status.
    let fields = child.map_or([0; 7], |child| {
        let status = sim.programs.all[child].status.unwrap_or(0);
        let (code, value) =
            if libc::WIFEXITED(status) { (libc::CLD_EXITED, status >> 8) } else { (libc::CLD_KILLED, status) };
        [libc::SIGCHLD, 0, code, 0, Programs::id(child), libc::getuid() as i32, value]
    });
    info.cast::<[i32; 7]>().as_mut().into_iter().for_each(|it| *it = fields);
    Some(0)
}

/// The result of a system call with this `number` and `first` argument, if the call concerns a program.
pub(super) fn system_call(sim: &mut Sim, number: c_long, first: i32) -> Option<c_long> {
    match number {
        // An eventfd stands for the pidfd, and becomes readable when the program ends.
        libc::SYS_pidfd_open => {
            let program = sim.programs.with_id(first).map(|program| &mut sim.programs.all[program])?;
            let mut kernel = sim.devices.kernel.as_it_is(sim.scheduler);
            let counter = Counter::create(&mut kernel, program.status.is_some().into());
            program.resources.pidfds.extend(if let Object::Counter(index) = counter { Some(index) } else { None });
            Some(placeholders::open(&mut kernel, counter, libc::O_CLOEXEC | libc::O_NONBLOCK, true).into())
        }
        _ if sim.programs.child().is_none() => None,
        libc::SYS_getpid => Some(Programs::id(sim.programs.running).into()),
        _ => None,
    }
}

/// Returns only if a system call that is not modelled may reach the kernel. `arguments` are its first two.
pub(super) fn check_system_call(sim: &mut Sim, number: c_long, arguments: [usize; 2]) {
    if sim.programs.are_in_use() && !system_calls::is_harmless(number) {
        let is_on_pidfd = matches!(sim.devices.kernel.object(arguments[0] as i32), Some(Object::Counter(_)));
        if sim.programs.child().is_some() || is_on_pidfd || names_program(sim, &arguments) {
            needs_real_process(sim, &format!("makes {}", system_calls::description(number)));
        }
    }
}

/// Passes on the `result` of a call that may have changed the working directory.
fn changed_directory(sim: &mut Sim, result: i32) -> i32 {
    if let Some(program) = sim.programs.all.get_mut(sim.programs.running).filter(|_| result == 0)
        && let Ok(directory) = crate::real::guard::exempt(|| open_directory(".".as_ref()))
    {
        program.surroundings.directory = directory;
    }
    result
}

/// Passes on the `result` of a call that has made a pipe.
///
/// # Safety
/// `fds` can be read if the result is 0.
unsafe fn made_pipe(sim: &mut Sim, fds: *mut [i32; 2], flags: i32, result: i32) -> i32 {
    if result == 0 {
        (*fds).into_iter().for_each(|fd| _ = own(sim, fd, flags & libc::O_CLOEXEC != 0));
    }
    result
}

wrap! {
    fn chdir(sim, path: *const c_char) -> i32 as Stat {
        shared::before_directory_use(sim, Usage::Changes);
        changed_directory(sim, chdir::real(path))
    }

    fn fchdir(sim, fd: i32) -> i32 {
        shared::before_directory_use(sim, Usage::Changes);
        changed_directory(sim, fchdir::real(fd))
    }

    fn umask(sim, mask: libc::mode_t) -> libc::mode_t {
        sim.programs.all.get_mut(sim.programs.running).into_iter().for_each(|it| it.surroundings.file_mask = mask);
        umask::real(mask)
    }

    fn pipe(sim, fds: *mut [i32; 2]) -> i32 {
        made_pipe(sim, fds, 0, pipe::real(fds))
    }

    fn pipe2(sim, fds: *mut [i32; 2], flags: i32) -> i32 {
        made_pipe(sim, fds, flags, pipe2::real(fds, flags))
    }

    fn inotify_init1(sim, flags: i32) -> i32 {
        own(sim, inotify_init1::real(flags), flags & libc::IN_CLOEXEC != 0)
    }

    fn memfd_create(sim, name: *const c_char, flags: u32) -> i32 {
        own(sim, memfd_create::real(name, flags), flags & libc::MFD_CLOEXEC != 0)
    }
}
