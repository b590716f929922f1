//! Ends a program: its threads never run again, and all that it holds is released, as at the end of a real process.

use super::{
    Sim,
    conflicts::{self, Subject},
    nodes, signals,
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
use std::{mem, ptr};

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
        sim.programs.commands.end(|it| it.program == Some(program), status);
        let resources = mem::take(&mut sim.programs.all[program].resources);
        release(sim, program, &resources);
        for fd in fds {
            files::close(sim.scheduler, &mut sim.devices.kernel, &sim.files.locks, fd);
        }
        for index in resources.pidfds {
            _ = Counter { kernel: &mut sim.devices.kernel.now(sim.scheduler), index }.write(1);
        }
        // Nobody can wait for an orphan, so its id is free at once. The same holds for a run of a trial, whose test has stopped.
        let parent = sim.programs.all[program].parent;
        let is_run = sim.programs.commands.trial.as_ref().is_some_and(|it| parent == TEST && !it.is_of_closure);
        let has_no_parent = sim.programs.all[parent].status.is_some() || is_run;
        for (number, it) in sim.programs.all.iter_mut().enumerate().filter(|(_, it)| it.status.is_some()) {
            it.is_reaped |= it.parent == program || number == program && has_no_parent;
        }
        sim.scheduler.wake(usize::MAX, |wait| [Wait::Release, Wait::Program(parent)].contains(wait));
        sim.deliver();
        signals::send(sim, parent, libc::SIGCHLD);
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
