//! Ends a program: its threads never run again, and all that it holds is released, as at the end of a real process.

use super::{
    Sim,
    conflicts::{self, Subject},
    nodes, threads,
};
use crate::{
    history::races::Use,
    kernel::Counter,
    real::{files, programs::Resources},
    scheduler::{
        Wait,
        programs::{self, TEST},
    },
    wire::End,
};
use libc::c_void;
use std::{mem, ptr};

/// The signals that a process ignores unless it has a handler.
const IGNORED_SIGNALS: [i32; 4] = [libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH];

/// Ends the execution, because the running program does `what` only a real process can do. The test then gets real children.
pub(crate) fn needs_real_process(sim: &mut Sim, what: &str) -> ! {
    let image = sim.programs.child().and_then(|it| it.image);
    let subject = image.map_or("the test".to_owned(), |it| format!("`{}`", it.executable.origin.name));
    sim.end(End::WantsRealChildren, &format!("{subject} {what}"))
}

/// A program, for the time of one call that concerns it.
pub(crate) struct Target<'a> {
    pub(crate) sim: &'a mut Sim,
    pub(crate) program: usize,
}

impl Target<'_> {
    /// Ends this program with a `status` for `waitpid`. If that was the running program, the caller has to pass the turn on.
    pub(crate) fn end(&mut self, status: i32) {
        let (sim, program) = (&mut *self.sim, self.program);
        Subject::Status(program).touch(sim, Use::Write);
        let table = &sim.devices.kernel.descriptors;
        let fds: Vec<i32> =
            table.iter().filter(|(fd, it)| it.program == program && *fd > 2).map(|(fd, _)| fd).collect();
        for fd in &fds {
            conflicts::touch_closed(sim, *fd);
        }
        // The numbers 0, 1 and 2 would keep the program's pipes open.
        if sim.programs.running == program {
            sim.programs.switch_to(sim.devices.kernel.table(), TEST);
        }
        programs::stop(sim.scheduler, |process| process.program == program);
        sim.programs.all[program].status = Some(status);
        let resources = mem::take(&mut sim.programs.all[program].resources);
        release(sim, program, &resources);
        for fd in fds {
            files::close(sim.scheduler, &mut sim.devices.kernel, &sim.files.locks, fd);
        }
        for index in resources.pidfds {
            _ = Counter { kernel: &mut sim.devices.kernel.now(sim.scheduler), index }.write(1);
        }
        // Nobody can wait for an orphan, so its id is free at once.
        let parent = sim.programs.all[program].parent;
        let has_no_parent = sim.programs.all[parent].status.is_some();
        for (number, it) in sim.programs.all.iter_mut().enumerate().filter(|(_, it)| it.status.is_some()) {
            it.is_reaped |= it.parent == program || number == program && has_no_parent;
        }
        sim.scheduler.wake(usize::MAX, |wait| [Wait::Release, Wait::Program(parent)].contains(wait));
        sim.deliver();
        Target { sim, program: parent }.signal(libc::SIGCHLD);
    }

    /// Acts on a `signal` to this program. If that ends the running program, the caller has to pass the turn on.
    pub(crate) fn signal(&mut self, signal: i32) {
        let program = &self.sim.programs.all[self.program];
        let action = if self.program == TEST {
            real_action(signal)
        } else {
            program.resources.signal_actions.get(&signal).copied()
        };
        match action.map_or(libc::SIG_DFL, |it| it.sa_sigaction) {
            _ if program.status.is_some() => {}
            libc::SIG_IGN => {}
            libc::SIG_DFL if IGNORED_SIGNALS.contains(&signal) => {}
            libc::SIG_DFL if self.program == TEST || (libc::SIGSTOP..=libc::SIGTTOU).contains(&signal) => {
                needs_real_process(self.sim, &format!("sends signal {signal}, which is not simulated for that process"))
            }
            libc::SIG_DFL => self.end(signal),
            handler => {
                if action.is_some_and(|it| it.sa_flags & libc::SA_RESETHAND != 0) {
                    self.sim.programs.all[self.program].resources.signal_actions.remove(&signal);
                }
                self.start_handler(handler, signal);
            }
        }
    }

    /// Runs a `handler` on a new thread of this program. A real signal may interrupt any thread, so no handler can rely on one.
    fn start_handler(&mut self, handler: usize, signal: i32) {
        extern "C" fn run(argument: *mut c_void) -> *mut c_void {
            // SAFETY: the argument is the leaked pair below.
            let &(handler, signal) = unsafe { &*argument.cast::<(usize, i32)>() };
            // SAFETY: the program has installed that handler for that signal.
            unsafe { call_handler(handler, signal) };
            ptr::null_mut()
        }

        let (sim, program) = (&mut *self.sim, self.program);
        let it = &sim.programs.all[program];
        let stem = if program == TEST { "signal handler".to_owned() } else { format!("{}/signal handler", it.name) };
        let (name, argument) = (programs::numbered(sim.scheduler, &stem), Box::into_raw(Box::new((handler, signal))));
        threads::start_in(sim, program, name, run, argument.cast());
    }
}

/// Calls the `handler` of a `signal`.
///
/// # Safety
/// The running program has installed that handler for that signal.
pub(crate) unsafe fn call_handler(handler: usize, signal: i32) {
    // SAFETY: zeros are a valid value of both types. A handler without `SA_SIGINFO` ignores the further arguments.
    unsafe {
        let (mut info, mut context): (libc::siginfo_t, libc::ucontext_t) = (mem::zeroed(), mem::zeroed());
        info.si_signo = signal;
        mem::transmute::<usize, extern "C" fn(i32, &mut libc::siginfo_t, &mut libc::ucontext_t)>(handler)(
            signal,
            &mut info,
            &mut context,
        );
    }
}

/// What the real process does at a `signal`.
pub(crate) fn real_action(signal: i32) -> Option<libc::sigaction> {
    // SAFETY: zeros are a valid action, and the call writes only that local.
    unsafe {
        let mut action = mem::zeroed();
        (libc::sigaction(signal, ptr::null(), &raw mut action) == 0).then_some(action)
    }
}

/// Gives back the threads, keys and memory maps of a `program` that has been stopped.
fn release(sim: &mut Sim, program: usize, Resources { gates, maps, keys, .. }: &Resources) {
    let (processes, stack) = (&sim.scheduler.processes, (&raw const program).addr());
    sim.threads.pthreads.retain(|_, thread| processes[thread.process].program != program);
    sim.files.record_stores(sim.scheduler);
    // SAFETY: no code of the program runs again. Its keys are deleted, so a later thread of the same donor finds none of their values.
    unsafe {
        for key in keys {
            libc::pthread_key_delete(*key);
        }
        for gate in gates {
            sim.memory.forget(gate.return_donor().unwrap_or_default());
        }
        // The program may have mapped the stack on which this code runs.
        for map in maps.iter().filter(|map| !map.contains(&stack)) {
            sim.files.mappings.unmap(map);
            sim.memory.forget(map.clone());
            libc::munmap(ptr::with_exposed_provenance_mut(map.start), map.len());
        }
    }
}

/// Ends the running program with a `status` for `waitpid`. A report shows the `event`, which is a sentence without its subject.
pub(crate) fn end_running(sim: &mut Sim, status: i32, event: Option<String>) -> ! {
    if let Some(text) = event {
        nodes::note_exit(sim, text, true);
    }
    let program = sim.programs.running;
    Target { sim, program }.end(status);
    sim.switch();
    unreachable!("a stopped thread gets no turn")
}

/// Ends the programs of a `host` that has crashed.
pub(super) fn end_with_host(sim: &mut Sim, host: usize) {
    // The task that was about to read an exit status is gone.
    sim.devices.hosts.unread_exits.retain(|program, _| sim.programs.all[*program].host != host);
    for program in 1..sim.programs.all.len() {
        if sim.programs.all[program].host == host && sim.programs.all[program].status.is_none() {
            Target { sim, program }.end(libc::SIGKILL);
        }
    }
}
