//! The handler of the signals that end an execution, and of the traps for the processor's counter and for assembly.

use crate::{
    machine::frames,
    memory::{self, quarantine::POISON},
    real::{assembly, driver},
    scheduler::node_clock::NodeClock,
    turns::{Sim, memory::announce_checks},
    wire::Fact,
};
use std::{mem, ptr};

/// The signals that end an execution, each with the words of a report.
const FATAL_SIGNALS: [(i32, &str); 5] = [
    (libc::SIGABRT, "aborts (signal 6, SIGABRT)"),
    (libc::SIGSEGV, "accesses invalid memory (signal 11, SIGSEGV)"),
    (libc::SIGBUS, "accesses invalid memory (signal 7, SIGBUS)"),
    (libc::SIGILL, "executes an illegal instruction (signal 4, SIGILL)"),
    (libc::SIGFPE, "has an arithmetic exception (signal 8, SIGFPE)"),
];

/// An address that is this close to null or to poison is taken for such a pointer, plus the offset of a field.
const FIELD_OFFSET_MAX: u64 = 1 << 16;

/// A reading of the processor's counter takes up to this many nanoseconds. aws-lc gathers entropy from such jitter, and aborts
/// if there is none.
#[cfg(target_arch = "x86_64")]
const COUNTER_JITTER: u64 = 64;

/// If the fault is of `rdtsc` or `rdtscp`, does what they would on a processor of 1 GHz, and returns true.
///
/// # Safety
/// `context` is that of a fault, so the instruction at which it has stopped can be read.
#[cfg(target_arch = "x86_64")]
unsafe fn answer_counter(context: &mut libc::ucontext_t) -> bool {
    let registers = &mut context.uc_mcontext.gregs;
    let code = registers[libc::REG_RIP as usize] as *const u8;
    let is_there = |bytes: &&[u8]| bytes.iter().enumerate().all(|(at, byte)| *code.add(at) == *byte);
    let Some(instruction) = [&[0x0f, 0x31][..], &[0x0f, 0x01, 0xf9]].into_iter().find(is_there) else { return false };
    // No step, since this is a signal's stack. Two readings still differ.
    let time = Sim::enter().map_or(0, |sim| {
        let jitter = sim.scheduler.draw() % COUNTER_JITTER;
        sim.scheduler.clock.pass(1 + jitter);
        sim.epochs.shown(NodeClock::of(sim.scheduler), libc::CLOCK_MONOTONIC, sim.scheduler.clock.now())
    });
    (registers[libc::REG_RAX as usize], registers[libc::REG_RDX as usize]) =
        ((time as u32).into(), (time >> 32) as i64);
    if instruction.len() == 3 {
        registers[libc::REG_RCX as usize] = 0;
    }
    registers[libc::REG_RIP as usize] += instruction.len() as i64;
    true
}

/// # Safety
/// Any call is safe here. The signature is that of x86-64.
#[cfg(not(target_arch = "x86_64"))]
unsafe fn answer_counter(_: &mut libc::ucontext_t) -> bool {
    false
}

/// The instruction pointer, the frame pointer and the general registers of the interrupted code.
#[cfg(target_arch = "x86_64")]
fn registers(context: &libc::ucontext_t) -> (usize, usize, Vec<u64>) {
    let all = context.uc_mcontext.gregs.map(|value| value as u64);
    (all[libc::REG_RIP as usize] as usize, all[libc::REG_RBP as usize] as usize, all.into())
}

#[cfg(target_arch = "aarch64")]
fn registers(context: &libc::ucontext_t) -> (usize, usize, Vec<u64>) {
    (context.uc_mcontext.pc as usize, context.uc_mcontext.regs[29] as usize, context.uc_mcontext.regs.into())
}

/// Adds the thread and the place of a fatal `signal` to the events.
fn note_signal(sim: &mut Sim, signal: i32, info: &libc::siginfo_t, context: &libc::ucontext_t) {
    let (instruction, frame, registers) = registers(context);
    let (site, stack) = frames::interrupted_place(instruction, frame);
    let words = FATAL_SIGNALS.iter().find(|(known, _)| *known == signal).map_or("", |(_, words)| words);
    // SAFETY: the field is only read as a number.
    let address = unsafe { info.si_addr() }.addr() as u64;
    // x86 does not tell the address if it lies outside the address space, as poison does. A register then still holds the pointer.
    let pointers = if info.si_code == libc::SI_KERNEL { registers } else { vec![address] };
    // ARM ignores the highest byte of an address.
    let is_poison =
        |pointer: &u64| (pointer << 8 >> 8).abs_diff(u64::from_ne_bytes([POISON; 8]) >> 8) < FIELD_OFFSET_MAX;
    let cause = match signal {
        libc::SIGSEGV | libc::SIGBUS if pointers.iter().any(is_poison) => {
            ", through a pointer that it has read from freed memory"
        }
        libc::SIGSEGV if info.si_code != libc::SI_KERNEL && address < FIELD_OFFSET_MAX => ", through a null pointer",
        _ => "",
    };
    // glibc has no frame pointers, so the stack of an abort may be lost. The thread's last step is then the best that is known.
    let site = if site.caller == 0 { sim.scheduler.me().site } else { site };
    memory::note_fatal(sim.scheduler, site, stack, &format!("{words}{cause}"));
}

/// Has an execution answer before it dies. std installs no handler of its own beside these.
pub(super) fn catch() {
    // SAFETY: zeros are a valid action, and the handler has the signature for `SA_SIGINFO`.
    unsafe {
        let mut action: libc::sigaction = mem::zeroed();
        action.sa_sigaction = handle as *const () as usize;
        action.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK;
        for signal in FATAL_SIGNALS.map(|(signal, _)| signal) {
            libc::sigaction(signal, &raw const action, ptr::null_mut());
        }
    }
}

/// # Safety
/// The pointers are those that the kernel passes to a handler. Answering is not async-signal-safe in general. But it happens only if
/// the signal has interrupted the program and not the simulator, whose state and heap are then consistent.
unsafe extern "C" fn handle(signal: i32, info: *mut libc::siginfo_t, context: *mut libc::ucontext_t) {
    if signal == libc::SIGSEGV && (*info).si_code == libc::SI_KERNEL && answer_counter(&mut *context) {
        return;
    }
    if let Some(place) = assembly::place(Some((*info).si_addr().addr())).filter(|_| signal == libc::SIGILL)
        && assembly::set_traps(false).is_ok()
    {
        if let Some(sim) = Sim::enter() {
            sim.scheduler.facts.set_once(Fact::RunsAssembly, &place.to_owned());
            sim.memory.stop_model();
            announce_checks(sim.memory);
        }
        return;
    }
    let is_overflow = signal != libc::SIGABRT && frames::is_guard((*info).si_addr().addr());
    if is_overflow {
        let name = Sim::enter().map(|sim| sim.scheduler.me().name.clone());
        driver::tell(Fact::Overflow.with(&name.unwrap_or_else(|| "a thread".to_owned())));
    }
    if let Some(mut sim) = Sim::enter() {
        if !is_overflow {
            note_signal(&mut sim, signal, &*info, &*context);
        }
        sim.answer();
    }
    libc::signal(signal, libc::SIG_DFL);
    libc::raise(signal);
}
