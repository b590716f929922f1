//! Ends that an execution cannot tell of by itself: it waits in the real kernel, runs out of time or memory, or gets a deadly signal.

use super::{frames, repeatable, server, turns::Sim};
use crate::wire::{Fact, Limits};
use libc::c_long;
use std::{
    fs, mem, ptr,
    time::{Duration, Instant},
};

const LOOK_EVERY: Duration = Duration::from_millis(50);

/// A child that is asleep at so many looks in a row, and has not run in between, waits for something that will not come.
const LOOKS: u32 = 4;

const SIGNAL_STACK_BYTES: usize = 64 << 10;

macro_rules! calls {
    ($($name:ident)*) => { [$((libc::$name, stringify!($name))),*] };
}

/// The system calls that are likely to block.
const CALLS: [(c_long, &str); 22] = calls! {
    SYS_read SYS_readv SYS_write SYS_writev SYS_openat SYS_ioctl SYS_fcntl SYS_flock SYS_ppoll SYS_pselect6 SYS_epoll_pwait
    SYS_epoll_pwait2 SYS_wait4 SYS_waitid SYS_rt_sigtimedwait SYS_rt_sigsuspend SYS_nanosleep SYS_clock_nanosleep SYS_connect
    SYS_accept4 SYS_recvfrom SYS_io_uring_enter
};
#[cfg(target_arch = "x86_64")]
const OLD_CALLS: &[(c_long, &str)] = &calls! { SYS_open SYS_poll SYS_select SYS_epoll_wait SYS_pause };
#[cfg(not(target_arch = "x86_64"))]
const OLD_CALLS: &[(c_long, &str)] = &[];

unsafe fn child_signal() -> libc::sigset_t {
    let mut set = mem::zeroed();
    libc::sigaddset(&raw mut set, libc::SIGCHLD);
    set
}

/// The server waits for that signal, and the test gets it as usual.
pub(super) unsafe fn hold_child_signal(is_held: bool) {
    libc::sigprocmask(if is_held { libc::SIG_BLOCK } else { libc::SIG_UNBLOCK }, &child_signal(), ptr::null_mut());
}

/// Waits for an execution, and returns its status.
pub(super) unsafe fn child(child: i32, limits: Limits) -> i32 {
    let (started, mut status, mut looks, mut before) = (Instant::now(), 0, 0, None);
    let pause = libc::timespec { tv_sec: 0, tv_nsec: LOOK_EVERY.as_nanos() as i64 };
    while libc::waitpid(child, &raw mut status, libc::WNOHANG) == 0 {
        if libc::sigtimedwait(&child_signal(), ptr::null_mut(), &raw const pause) > 0 {
            continue;
        }
        let now = processor_time(child);
        (looks, before) = (if now.is_some() && now == before { looks + 1 } else { 0 }, now);
        let (fact, text) = match (looks >= LOOKS).then(|| blocking_call(child)).flatten() {
            Some(call) => {
                (Fact::Unsupported, format!("it waits in the system call `{call}`, which is not simulated there"))
            }
            None if resident(child).is_some_and(|bytes| bytes > limits.memory) => (Fact::OutOfMemory, String::new()),
            None if started.elapsed().as_millis() > limits.milliseconds.into() => (Fact::TimedOut, String::new()),
            None => continue,
        };
        libc::kill(child, libc::SIGKILL);
        libc::waitpid(child, &raw mut status, 0);
        server::tell(fact, &text);
        break;
    }
    status
}

unsafe fn resident(process: i32) -> Option<u64> {
    let pages: u64 = fs::read_to_string(format!("/proc/{process}/statm")).ok()?.split(' ').nth(1)?.parse().ok()?;
    Some(pages * u64::try_from(libc::sysconf(libc::_SC_PAGESIZE)).ok()?)
}

unsafe fn processor_time(process: i32) -> Option<(i64, i64)> {
    let (mut clock, mut time) = (0, mem::zeroed());
    let is_known =
        libc::clock_getcpuclockid(process, &raw mut clock) == 0 && libc::clock_gettime(clock, &raw mut time) == 0;
    is_known.then_some((time.tv_sec, time.tv_nsec))
}

/// The call in which `process` waits, if all its threads sleep. One that waits for a disk or a processor does not sleep.
fn blocking_call(process: i32) -> Option<String> {
    // Threads wait for their turns in this one.
    let mut call = libc::SYS_futex;
    for thread in fs::read_dir(format!("/proc/{process}/task")).ok()? {
        let thread = thread.ok()?.path();
        fs::read_to_string(thread.join("stat")).ok()?.rsplit_once(") ").filter(|(_, rest)| rest.starts_with('S'))?;
        let number = fs::read_to_string(thread.join("syscall")).ok()?.split(' ').next()?.parse().ok()?;
        call = if number == libc::SYS_futex { call } else { number };
    }
    Some(match CALLS.iter().chain(OLD_CALLS).find(|(number, _)| *number == call) {
        Some((_, name)) => name.trim_start_matches("SYS_").to_owned(),
        None if call == libc::SYS_futex => "futex".to_owned(),
        None => format!("number {call}"),
    })
}

/// Has an execution answer before it dies. std installs no handler of its own beside these.
pub(super) unsafe fn catch_signals() {
    unsafe extern "C" fn handle(signal: i32, info: *mut libc::siginfo_t, context: *mut libc::ucontext_t) {
        if signal == libc::SIGSEGV && (*info).si_code == libc::SI_KERNEL && repeatable::answer_counter(&mut *context) {
            return;
        }
        if signal != libc::SIGABRT && frames::is_guard((*info).si_addr().addr()) {
            let name = Sim::enter().map(|mut sim| sim.model.me().name.clone());
            server::tell(Fact::Overflow, name.as_deref().unwrap_or("a thread"));
        }
        server::at_exit();
        libc::signal(signal, libc::SIG_DFL);
        libc::raise(signal);
    }
    let mut action: libc::sigaction = mem::zeroed();
    action.sa_sigaction = handle as *const () as usize;
    action.sa_flags = libc::SA_SIGINFO | libc::SA_ONSTACK;
    for signal in [libc::SIGABRT, libc::SIGSEGV, libc::SIGBUS] {
        libc::sigaction(signal, &raw const action, ptr::null_mut());
    }
}

/// Gives this thread a stack on which to tell that its own has overflowed.
pub(super) fn spare_a_stack() {
    let stack = Box::leak(Box::<[u8]>::new_uninit_slice(SIGNAL_STACK_BYTES));
    let stack = libc::stack_t { ss_sp: stack.as_mut_ptr().cast(), ss_flags: 0, ss_size: stack.len() };
    // SAFETY: nothing else has that memory, and it is never freed.
    unsafe { libc::sigaltstack(&raw const stack, ptr::null_mut()) };
}
