//! Delivers a signal to a program: keeps it pending, ends the program, or runs a handler.

use super::{
    Sim,
    programs::{Target, needs_real_process},
    threads,
};
use crate::scheduler::{
    programs::{self, TEST},
    signals::{self, bit},
};
use libc::c_void;
use std::{mem, ptr};

/// The highest number of a signal.
pub(crate) const SIGNAL_MAX: i32 = 64;

/// The signals that a process ignores unless it has a handler.
const IGNORED_SIGNALS: [i32; 4] = [libc::SIGCHLD, libc::SIGCONT, libc::SIGURG, libc::SIGWINCH];

/// Such as `SIGTERM`, or `signal 40`.
pub(crate) fn name(signal: i32) -> String {
    const NAMES: &str =
        "HUP INT QUIT ILL TRAP ABRT BUS FPE KILL USR1 SEGV USR2 PIPE ALRM TERM STKFLT CHLD CONT STOP TSTP TTIN TTOU";
    let known = NAMES.split(' ').zip(1..).find(|(_, number)| *number == signal);
    known.map_or(format!("signal {signal}"), |(name, _)| format!("SIG{name}"))
}

/// One call of a signal handler.
struct Delivery {
    handler: usize,
    signal: i32,
    /// The thread that is held meanwhile. A signal to the test holds none, since it would interrupt libtest's idle main thread.
    thread: Option<usize>,
}

/// What a `program` does at a `signal`. A one-time handler stays installed until [`use_action`] is called.
fn action(sim: &Sim, program: usize, signal: i32) -> Option<libc::sigaction> {
    if program == TEST {
        real_action(signal)
    } else {
        sim.programs.all[program].resources.signal_actions.get(&signal).copied()
    }
}

/// The handler of this `action` is about to run.
fn use_action(sim: &mut Sim, program: usize, signal: i32, action: &libc::sigaction) {
    if action.sa_flags & libc::SA_RESETHAND != 0 {
        sim.programs.all[program].resources.signal_actions.remove(&signal);
    }
}

/// The thread of a `program` that gets a `signal`. Like Linux, this prefers the main thread. A thread runs one handler at a time.
fn receiver(sim: &Sim, program: usize, signal: i32, has_handler: bool) -> Option<usize> {
    let can_receive = |thread: &usize| {
        let it = &sim.scheduler.processes[*thread];
        let is_blocked = it.signals.mask & bit(signal) != 0 || it.signals.is_held && has_handler;
        it.program == program && !it.has_ended && !is_blocked
    };
    sim.threads.pthreads.values().map(|thread| thread.process).filter(can_receive).min()
}

/// Acts on a `signal` to a `program`. If that ends the running program, the caller has to pass the turn on.
pub(crate) fn send(sim: &mut Sim, program: usize, signal: i32) {
    let handled = action(sim, program, signal).filter(|it| it.sa_sigaction > libc::SIG_IGN);
    let thread = receiver(sim, program, signal, handled.is_some()).filter(|_| program != TEST);
    let can_be_blocked = program != TEST && !matches!(signal, libc::SIGKILL | libc::SIGSTOP);
    match handled {
        _ if sim.programs.all[program].status.is_some() => {}
        _ if thread.is_none() && can_be_blocked => sim.programs.all[program].resources.pending_signals |= bit(signal),
        None => act_without_handler(sim, program, signal),
        Some(action) => {
            use_action(sim, program, signal, &action);
            if let Some(thread) = thread {
                signals::hold(sim.scheduler, thread, action.sa_flags & libc::SA_RESTART != 0);
            }
            start_handler(sim, program, Delivery { handler: action.sa_sigaction, signal, thread });
        }
    }
}

fn act_without_handler(sim: &mut Sim, program: usize, signal: i32) {
    if IGNORED_SIGNALS.contains(&signal)
        || action(sim, program, signal).is_some_and(|it| it.sa_sigaction == libc::SIG_IGN)
    {
        return;
    }
    if program == TEST || (libc::SIGSTOP..=libc::SIGTTOU).contains(&signal) {
        needs_real_process(sim, &format!("sends {}, which is not simulated for that process", name(signal)));
    }
    Target { sim, program }.end(signal);
}

/// Runs a handler on a new thread of the `program`, so that the schedule can delay its steps.
fn start_handler(sim: &mut Sim, program: usize, delivery: Delivery) {
    extern "C" fn run(argument: *mut c_void) -> *mut c_void {
        // SAFETY: the argument is the leaked delivery below.
        let &Delivery { handler, signal, thread } = unsafe { &*argument.cast() };
        // SAFETY: the program has installed that handler for that signal.
        unsafe { call_handler(handler, signal) };
        if let Some((mut sim, thread)) = Sim::enter().zip(thread) {
            signals::release(sim.scheduler, thread);
            send_pending(&mut sim);
        }
        ptr::null_mut()
    }

    let name = &sim.programs.all[program].name;
    let stem = if program == TEST { "signal handler".to_owned() } else { format!("{name}/signal handler") };
    let name = programs::numbered(sim.scheduler, &stem);
    let process = threads::start_in(sim, program, name, run, Box::into_raw(Box::new(delivery)).cast());
    sim.scheduler.processes[process].signals.mask = u64::MAX;
}

/// Sends the pending signals of the running program again, because one of its threads may take those now.
fn send_pending(sim: &mut Sim) {
    let program = sim.programs.running;
    let pending = mem::take(&mut sim.programs.all[program].resources.pending_signals);
    (1..=SIGNAL_MAX).filter(|signal| pending & bit(*signal) != 0).for_each(|signal| send(sim, program, signal));
    if sim.scheduler.me().has_crashed {
        sim.switch();
    }
}

/// The running program sends itself a `signal`. The running thread takes that signal at once, unless it blocks the signal.
pub(crate) fn send_to_own_program(sim: &mut Sim, signal: i32) {
    raise(sim, signal);
    send_pending(sim);
}

/// The running thread of a program gets a `signal`, unless it blocks that signal. Returns whether a handler has run.
pub(crate) fn raise(sim: &mut Sim, signal: i32) -> bool {
    let (program, mask) = (sim.programs.running, sim.scheduler.me().signals.mask);
    if mask & bit(signal) != 0 && !matches!(signal, libc::SIGKILL | libc::SIGSTOP) {
        sim.programs.all[program].resources.pending_signals |= bit(signal);
        return false;
    }
    let Some(action) = action(sim, program, signal).filter(|it| it.sa_sigaction > libc::SIG_IGN) else {
        act_without_handler(sim, program, signal);
        if sim.scheduler.me().has_crashed {
            sim.switch();
        }
        return false;
    };
    use_action(sim, program, signal, &action);
    let itself = if action.sa_flags & libc::SA_NODEFER == 0 { bit(signal) } else { 0 };
    sim.scheduler.me().signals.mask |= bits(&action.sa_mask) | itself;
    // SAFETY: the program has installed that handler.
    sim.as_program(|| unsafe { call_handler(action.sa_sigaction, signal) });
    set_mask(sim, mask);
    true
}

/// Gives the running thread of a program a new `mask`, and with it the pending signals that it no longer blocks. Returns whether a
/// handler has run.
pub(crate) fn set_mask(sim: &mut Sim, mask: u64) -> bool {
    sim.scheduler.me().signals.mask = mask;
    let (program, mut has_handled) = (sim.programs.running, false);
    while let unblocked @ 1.. = sim.programs.all[program].resources.pending_signals & !mask {
        let signal = unblocked.trailing_zeros().cast_signed() + 1;
        sim.programs.all[program].resources.pending_signals &= !bit(signal);
        has_handled |= raise(sim, signal);
    }
    has_handled
}

/// The signals of a `set`, as a mask.
pub(crate) fn bits(set: &libc::sigset_t) -> u64 {
    // SAFETY: glibc keeps the first 64 signals in the first word of a set.
    unsafe { ptr::from_ref(set).cast::<u64>().read() }
}

/// Calls the `handler` of a `signal`.
///
/// # Safety
/// The running program has installed that handler for that signal.
unsafe fn call_handler(handler: usize, signal: i32) {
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
