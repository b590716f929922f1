//! Ends that an execution cannot tell of by itself: it waits in the real kernel, runs out of time or memory, or gets a deadly signal.

use crate::{
    machine::{gates, real_time},
    real::driver,
    wire::{End, Limits},
};
use libc::c_long;
use std::{
    fs, io, mem, ptr,
    sync::atomic::{AtomicBool, AtomicU32, AtomicU64, Ordering::SeqCst},
    time::{Duration, Instant},
};

const LOOK_EVERY: Duration = Duration::from_millis(50);

/// A child that is asleep at so many looks in a row, and has not run in between, waits for something that will not come.
const LOOKS: u32 = 4;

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

fn child_signal() -> libc::sigset_t {
    // SAFETY: zeros are an empty set.
    unsafe {
        let mut set = mem::zeroed();
        libc::sigaddset(&raw mut set, libc::SIGCHLD);
        set
    }
}

/// The server waits for that signal, and the test gets it as usual.
pub(super) fn hold_child_signal(is_held: bool) {
    // SAFETY: the call only reads the set.
    unsafe {
        libc::sigprocmask(if is_held { libc::SIG_BLOCK } else { libc::SIG_UNBLOCK }, &child_signal(), ptr::null_mut());
    }
}

/// What a runner is doing, in memory that it shares with the server.
pub(crate) struct Board {
    /// The number of the execution that is under way, from 1; or [`Self::IDLE`] or [`Self::CONDEMNED`].
    state: AtomicU64,
    executions: AtomicU64,
    milliseconds: AtomicU32,
    memory: AtomicU64,
    is_closed: AtomicBool,
    /// A runner has stopped at a start, and watches its own forks.
    has_start: AtomicBool,
}

impl Board {
    const IDLE: u64 = 0;
    /// The server is about to kill the runner, and to answer for it.
    const CONDEMNED: u64 = u64::MAX;

    pub(super) fn new() -> io::Result<&'static Self> {
        // SAFETY: the mapping is new, is never unmapped, and holds zeros, which are a valid board.
        unsafe {
            let (access, flags) = (libc::PROT_READ | libc::PROT_WRITE, libc::MAP_SHARED | libc::MAP_ANONYMOUS);
            let zeros = libc::mmap(ptr::null_mut(), size_of::<Self>(), access, flags, -1, 0);
            if zeros == libc::MAP_FAILED { Err(io::Error::last_os_error()) } else { Ok(&*zeros.cast()) }
        }
    }

    /// The runner has got a request, which the server answers if the runner ends.
    pub(super) fn begin(&self, limits: Option<Limits>) {
        self.milliseconds.store(limits.map_or(u32::MAX, |limits| limits.milliseconds), SeqCst);
        self.memory.store(limits.map_or(u64::MAX, |limits| limits.memory), SeqCst);
        self.state.store(self.executions.fetch_add(1, SeqCst) + 1, SeqCst);
    }

    /// Returns whether the runner may answer the request itself.
    pub(super) fn finish(&self) -> bool {
        self.state.compare_exchange(self.executions.load(SeqCst), Self::IDLE, SeqCst, SeqCst).is_ok()
    }

    /// The runner has ended. Returns whether it has left a request unanswered.
    pub(super) fn clear(&self) -> bool {
        self.state.swap(Self::IDLE, SeqCst) != Self::IDLE
    }

    /// No more requests will come.
    pub(super) fn close(&self) {
        self.is_closed.store(true, SeqCst);
    }

    pub(super) fn is_closed(&self) -> bool {
        self.is_closed.load(SeqCst)
    }

    pub(super) fn set_has_start(&self, has_start: bool) {
        self.has_start.store(has_start, SeqCst);
    }

    pub(super) fn has_start(&self) -> bool {
        self.has_start.load(SeqCst)
    }
}

/// Waits for the end of a runner, and returns its status. Kills the runner if one of its executions passes a limit.
/// `is_start` says whether the caller is a runner that has stopped at a start.
pub(super) fn runner(runner: i32, board: &Board, is_start: bool) -> i32 {
    let (mut status, mut looks, mut before) = (0, 0, None);
    let (mut watched, mut started) = (Board::IDLE, Instant::now());
    let pause = libc::timespec { tv_sec: 0, tv_nsec: LOOK_EVERY.as_nanos() as i64 };
    // SAFETY: the call writes a local.
    while unsafe { libc::waitpid(runner, &raw mut status, libc::WNOHANG) } == 0 {
        // SAFETY: the call only reads locals.
        if unsafe { libc::sigtimedwait(&child_signal(), ptr::null_mut(), &raw const pause) } > 0 {
            continue;
        }
        let execution = if board.has_start() == is_start { board.state.load(SeqCst) } else { Board::IDLE };
        if mem::replace(&mut watched, execution) != execution || execution == Board::IDLE {
            (started, looks) = (Instant::now(), 0);
        }
        let now = real_time::processor_time(runner as u32);
        (looks, before) = (if now.is_some() && now == before { looks + 1 } else { 0 }, now);
        // The CPU time also stands still while a busy machine does not schedule the runner. Such a runner may run and begin a
        // short sleep just before `blocking_call` inspects it. So the call counts only if the CPU time is still the same afterwards.
        let call = (looks >= LOOKS).then(|| blocking_call(runner)).flatten();
        let (end, text) = match call.filter(|_| real_time::processor_time(runner as u32) == now) {
            _ if execution == Board::IDLE => continue,
            Some(call) => {
                (End::Unsupported, format!("it waits in the system call `{call}`, which is not simulated there"))
            }
            None if resident(runner).is_some_and(|bytes| bytes > board.memory.load(SeqCst)) => {
                (End::OutOfMemory, String::new())
            }
            None if started.elapsed().as_millis() > board.milliseconds.load(SeqCst).into() => {
                (End::TimedOut, String::new())
            }
            None => continue,
        };
        if board.state.compare_exchange(execution, Board::CONDEMNED, SeqCst, SeqCst).is_ok() {
            // SAFETY: the calls write only a local.
            unsafe {
                libc::kill(runner, libc::SIGKILL);
                libc::waitpid(runner, &raw mut status, 0);
            }
            driver::tell_end(end, &text);
            break;
        }
    }
    status
}

fn resident(process: i32) -> Option<u64> {
    let pages: u64 = fs::read_to_string(format!("/proc/{process}/statm")).ok()?.split(' ').nth(1)?.parse().ok()?;
    // SAFETY: it has no preconditions.
    Some(pages * u64::try_from(unsafe { libc::sysconf(libc::_SC_PAGESIZE) }).ok()?)
}

/// The call in which `process` waits, if all its threads sleep. One that waits for a disk or a processor does not sleep.
///
/// Returns `None` if a thread is writing to the pipe to cargo-delay. That write blocks while the pipe is full, which can last long
/// on a busy machine, but it goes on as soon as cargo-delay reads.
fn blocking_call(process: i32) -> Option<String> {
    // Real threads wait for their turns in this call.
    let mut call = libc::SYS_futex;
    for thread in fs::read_dir(format!("/proc/{process}/task")).ok()? {
        let thread = thread.ok()?.path();
        fs::read_to_string(thread.join("stat")).ok()?.rsplit_once(") ").filter(|(_, rest)| rest.starts_with('S'))?;
        let line = fs::read_to_string(thread.join("syscall")).ok()?;
        let (number, arguments) = line.split_once(' ')?;
        let number = number.parse().ok()?;
        if number == libc::SYS_write && arguments.starts_with(&format!("{:#x} ", driver::descriptor()?)) {
            return None;
        }
        // Donors sleep for good. The program itself runs on the first thread.
        let is_donor = gates::are_coroutines() && !thread.ends_with(process.to_string());
        call = if number == libc::SYS_futex || is_donor { call } else { number };
    }
    Some(match CALLS.iter().chain(OLD_CALLS).find(|(number, _)| *number == call) {
        Some((_, name)) => name.trim_start_matches("SYS_").to_owned(),
        None if call == libc::SYS_futex => "futex".to_owned(),
        None => format!("number {call}"),
    })
}
