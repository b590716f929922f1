//! The processes that run schedules. The *server* stays before the test binary's `main`, and forks one *runner* at a time.
//!
//! A runner reads a request, runs the program from `main` on, and answers. After a passing execution, it goes back to its
//! snapshot and reads the next request. In all other cases it ends, and the server reports its status and forks another.
//! So each execution begins with fresh statics and thread-locals, and one that deadlocks or aborts costs only a fork.
//!
//! # Why a raw `clone` beside other threads is sound
//! The child of a process with several threads is usually limited to a few calls, because another thread may have held a lock or
//! been halfway through a change. Here the other threads are donors, which have finished their start and sleep for good outside
//! all code of libc (`machine/gates.rs`). So the child's memory is consistent, and it holds the stacks and thread-locals of the
//! donors, which is all that coroutines need. glibc's `fork` would hand those stacks to new threads, so it cannot be used.
//!
//! # Conditions
//! - The process has no thread but this one and the donors. A library's constructor may have started one. [`Server::serve`] checks that,
//!   and then uses real threads and glibc's `fork`. The server checks the number again before its first `clone`.
//! - Handlers of `pthread_atfork` do not run. Assumed: before `main`, no library holds state that needs them.
//! - glibc's records of the threads keep the ids that those threads have in the server. Assumed: the ids serve only to tell the
//!   owners of mutexes apart. `pthread_kill` would pass one to the kernel, so it is replaced. `setuid` would too, and is not.

use super::watch::{self, Board};
use crate::{
    machine::{
        context::{self, Context},
        gates,
        reuse::CONTROL,
        snapshot::{self, KernelState, Snapshot},
    },
    procfs,
    real::{descendants, guard},
    wire::Reply,
};
use libc::c_void;
use std::{
    fs::File,
    io::{self, Write as _},
    ops::Range,
    ptr,
};

const CONTROL_STACK_BYTES: usize = 256 << 10;

/// The main thread, before it reads a request.
static MAIN: Context = Context::at(0);

/// The connection to cargo-delay, and what the server shares with its runners.
pub(super) struct Server {
    pub(super) requests: &'static File,
    pub(super) replies: &'static File,
    pub(super) board: &'static Board,
}

/// The argument of [`control`].
struct Control {
    server: &'static Server,
    unused_memory: Vec<Range<usize>>,
}

/// Whether `/proc` shows a thread that is neither the calling one nor a donor.
fn has_foreign_thread() -> bool {
    let me = std::process::id();
    procfs::status(me, me).is_some_and(|status| status.threads as usize > 1 + gates::pool_size())
}

/// Runs on a stack that is not part of the snapshot.
///
/// # Safety
/// `argument` points to a leaked [`Control`], and the main thread is suspended in [`MAIN`].
unsafe extern "C" fn control(argument: *const c_void) -> ! {
    let Control { server, unused_memory } = &*argument.cast();
    assert!(!has_foreign_thread(), "a thread that is no donor runs beside the server");
    let snapshot = Snapshot::take(MAIN.stack_pointer(), unused_memory);
    server.fork_runners(false);
    let Some((snapshot, kernel)) = snapshot.zip(KernelState::read()) else {
        snapshot::spend();
        context::switch(&CONTROL, &MAIN);
        unreachable!("a spent runner ends with its execution");
    };
    let passed = format!("\n{}\n", Reply::Exit(0));
    loop {
        snapshot.restore();
        context::switch(&CONTROL, &MAIN);
        if !guard::exempt(|| kernel.restore(&snapshot)) || !server.board.finish() || { server.replies }
            .write_all(passed.as_bytes())
            .is_err()
        {
            libc::_exit(0);
        }
    }
}

impl Server {
    /// Returns at the start of each execution.
    ///
    /// # Safety
    /// The caller is the main thread, before `main`. It returns many times, so the caller must own nothing outside its process's
    /// memory that an execution releases.
    pub(super) unsafe fn serve(&'static self) {
        descendants::adopt_orphans();
        if !context::is_supported() || has_foreign_thread() {
            return self.fork_runners(false);
        }
        snapshot::grow_stack();
        gates::spare_a_stack();
        let argument = Box::leak(Box::new(Control { server: self, unused_memory: gates::start_pool() }));
        context::suspend(&MAIN, context::new_stack(CONTROL_STACK_BYTES), control, ptr::from_ref(argument).cast());
    }

    /// Answers the present request, and makes this runner the server of the following ones (`start.rs`). Returns in each fork.
    ///
    /// # Safety
    /// All other threads of the process are sleeping donors.
    pub(super) unsafe fn fork_from_start(&self) {
        self.board.set_has_start(true);
        if !self.board.finish() || !self.answer(0) {
            libc::_exit(0);
        }
        self.fork_runners(true);
    }

    /// Ends the answer to a request. Returns false if cargo-delay is gone.
    fn answer(&self, status: i32) -> bool {
        // A runner that was killed may have left half a line.
        { self.replies }.write_all(format!("\n{}\n", Reply::Exit(status)).as_bytes()).is_ok()
    }

    /// Returns in each runner. `is_start` says whether this process is itself a runner, which has stopped at a start.
    ///
    /// # Safety
    /// If threads are coroutines, all other threads of the process are sleeping donors.
    unsafe fn fork_runners(&self, is_start: bool) {
        watch::hold_child_signal(true);
        while !self.board.is_closed() && self.board.has_start() == is_start {
            // glibc's `fork` would free the stacks of the donors.
            let runner = if gates::are_coroutines() {
                libc::syscall(libc::SYS_clone, libc::SIGCHLD, 0, 0, 0, 0) as i32
            } else {
                libc::fork()
            };
            match runner {
                -1 => {
                    eprintln!("the simulator cannot run: {}", io::Error::last_os_error());
                    libc::_exit(1);
                }
                0 => {
                    libc::prctl(libc::PR_SET_PDEATHSIG, libc::SIGKILL);
                    return watch::hold_child_signal(false);
                }
                _ => {}
            }
            let status = watch::runner(runner, self.board, is_start);
            descendants::kill_all();
            if !is_start {
                self.board.set_has_start(false);
            }
            if self.board.clear() && !self.answer(status) {
                break;
            }
        }
        libc::_exit(0)
    }
}
