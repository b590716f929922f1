//! Signals from and to programs. Each program has its own handlers, and no real signal is involved.

use super::programs::check_child_signal;
use crate::{
    history::races::Use,
    machine::{errno::fail, frames},
    real::{commands::DOES_NOT_END, programs::Programs},
    scheduler::programs::{self, TEST},
    turns::{
        Sim,
        conflicts::Subject,
        programs::{end_running, needs_real_process},
        signals::{self, SIGNAL_MAX, bits, name, real_action},
        trial,
    },
    wire::{Fact, Kind, Relevance, SOCKETS},
};

fn step(sim: &mut Sim) {
    sim.point(Kind::Write, Some(frames::site()).filter(|site| site.caller != 0), SOCKETS);
}

/// `kill`, unless the real kernel has to answer.
pub(super) fn kill(sim: &mut Sim, process: i32, signal: i32) -> Option<i32> {
    let (programs, me) = (&sim.programs, sim.programs.running);
    let members = |group| (1..programs.all.len()).filter(|it| programs.all[*it].group == group).collect();
    let targets: Vec<usize> = match (programs.with_id(process), programs.with_id(process.wrapping_neg())) {
        (Some(program), _) => vec![program],
        (_, Some(group)) => members(group),
        _ if me != TEST && process == Programs::id(TEST) => vec![TEST],
        _ if me != TEST && process == 0 && programs.all[me].group != TEST => members(programs.all[me].group),
        _ if me != TEST && process <= 0 => needs_real_process(sim, "sends a signal to a real process group"),
        _ if signal == 0 => return None,
        _ => {
            trial::hinder(sim, "it sends a signal to a real process");
            return None;
        }
    };
    if !(0..=SIGNAL_MAX).contains(&signal) {
        return Some(fail(libc::EINVAL));
    }
    step(sim);
    let targets: Vec<usize> = targets.into_iter().filter(|it| !sim.programs.all[*it].is_reaped).collect();
    for &program in &targets {
        Subject::Status(program).touch(sim, if signal == 0 { Use::Read } else { Use::Write });
        // A signal to a child that has just ended could also have come earlier.
        if signal != 0 && program != me {
            race_with(sim, program);
        }
        if signal != 0 && program != me && sim.programs.all[program].status.is_none() {
            let target = if program == TEST { "the test" } else { &sim.programs.all[program].name };
            sim.scheduler.note(Kind::Note, frames::site(), 0, format!("sends {} to {target}", name(signal)));
            sim.programs.commands.hinder(|it| it.program == Some(program), DOES_NOT_END);
            signals::send(sim, program, signal);
        }
    }
    if signal != 0 && targets.contains(&me) {
        signals::send_to_own_program(sim, signal);
    }
    Some(if targets.is_empty() { fail(libc::ESRCH) } else { 0 })
}

/// The present step sends a signal to a `program`, which races with all that the program has done or is about to do.
fn race_with(sim: &mut Sim, program: usize) {
    Subject::Life(program).touch(sim, Use::Write);
    race_with_ready_threads(sim, program);
}

/// The present step may end a `program`, and so prevent the steps of its ready threads that would show a race.
pub(super) fn race_with_ready_threads(sim: &mut Sim, program: usize) {
    let (step, is_ready) = (sim.scheduler.steps, programs::is_ready(sim.scheduler, program));
    let log = &mut sim.scheduler.history.log;
    if let Some(entry) = log.last_step.filter(|_| is_ready).map(|at| &mut log.entries[at as usize]) {
        entry.meet_rival(step + 1);
        entry.relevance = Relevance::Baseline;
        sim.scheduler.facts.learn(Fact::Overlaps);
    }
}

/// `raise` in a program.
pub(super) fn raise(sim: &mut Sim, signal: i32) -> i32 {
    match signal {
        0 => {}
        1..=SIGNAL_MAX => _ = signals::raise(sim, signal),
        _ => return fail(libc::EINVAL),
    }
    0
}

/// `pthread_sigmask` in a program.
///
/// # Safety
/// `new` is null or can be read, and `old` is null or can be written.
pub(super) unsafe fn change_mask(
    sim: &mut Sim,
    how: i32,
    new: *const libc::sigset_t,
    old: *mut libc::sigset_t,
) -> Result<(), i32> {
    let before = sim.scheduler.me().signals.mask;
    let after = match (new.as_ref().map(bits), how) {
        (None, _) => before,
        (Some(set), libc::SIG_BLOCK) => before | set,
        (Some(set), libc::SIG_UNBLOCK) => before & !set,
        (Some(set), libc::SIG_SETMASK) => set,
        _ => return Err(libc::EINVAL),
    };
    if !old.is_null() {
        old.write_bytes(0, 1);
        old.cast::<u64>().write(before);
    }
    if after != before {
        step(sim);
        Subject::Life(sim.programs.running).touch(sim, Use::Read);
        signals::set_mask(sim, after);
    }
    Ok(())
}

/// Makes a `call` that waits with another `mask`, as `ppoll` does. Only the threads of programs have masks of their own.
pub(super) fn wait_with_mask(sim: &mut Sim, mask: Option<&libc::sigset_t>, call: impl FnOnce(&mut Sim) -> i32) -> i32 {
    let Some(mask) = mask.filter(|_| sim.programs.child().is_some()) else { return call(sim) };
    let before = sim.scheduler.me().signals.mask;
    let result = if signals::set_mask(sim, bits(mask)) { fail(libc::EINTR) } else { call(sim) };
    signals::set_mask(sim, before);
    result
}

/// Ends the running program as `abort` does.
pub(super) fn abort(sim: &mut Sim) -> ! {
    end_running(sim, libc::SIGABRT, Some("aborts".to_owned()))
}

/// Gives the running program a `new` action for a `signal`, if there is one. Returns the earlier action.
pub(super) fn exchange_action(
    sim: &mut Sim,
    signal: i32,
    new: Option<libc::sigaction>,
) -> Result<libc::sigaction, i32> {
    if !(1..=SIGNAL_MAX).contains(&signal) || new.is_some() && matches!(signal, libc::SIGKILL | libc::SIGSTOP) {
        return Err(libc::EINVAL);
    }
    let program = sim.programs.running;
    if new.is_some() {
        step(sim);
        Subject::Life(program).touch(sim, Use::Read);
    }
    let actions = &mut sim.programs.all[program].resources.signal_actions;
    let old = actions.get(&signal).copied();
    actions.extend(new.map(|new| (signal, new)));
    check_child_signal(sim);
    // The simulator handles these two itself. If std sees that, it sets up no alternate stacks.
    let real = || matches!(signal, libc::SIGSEGV | libc::SIGBUS).then(|| real_action(signal)).flatten();
    // SAFETY: zeros stand for the default action.
    Ok(old.or_else(real).unwrap_or(unsafe { std::mem::zeroed() }))
}
