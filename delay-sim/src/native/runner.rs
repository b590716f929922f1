//! The processes that run schedules. The *server* stays before the test binary's `main`, and forks one *runner* at a time.
//!
//! A runner reads a request, runs the program from `main` on, and answers. After a passing execution, it goes back to its
//! snapshot and reads the next request. In all other cases it ends, and the server reports its status and forks another.
//! So each execution begins with fresh statics and thread-locals, and one that deadlocks or aborts costs only a fork.

use super::{
    children,
    context::{self, Context},
    gates,
    snapshot::{self, KernelState, Snapshot},
    watch::{self, Board},
};
use crate::wire::Reply;
use std::{
    ffi::c_void,
    fs::File,
    io::{self, Write as _},
    ops::Range,
    ptr,
    sync::atomic::{AtomicBool, Ordering::Relaxed},
};

const CONTROL_STACK_BYTES: usize = 256 << 10;

/// The main thread, before it reads a request.
static MAIN: Context = Context::at(0);
/// The loop of a runner that has a snapshot, while an execution is under way.
static CONTROL: Context = Context::at(0);

/// The execution has done something that the next one in this process could notice.
static IS_SPENT: AtomicBool = AtomicBool::new(false);

struct Server {
    replies: &'static File,
    board: &'static Board,
    unused_memory: Vec<Range<usize>>,
}

/// Returns at the start of each execution.
pub(super) unsafe fn serve(replies: &'static File, board: &'static Board) {
    children::adopt_orphans();
    if !context::is_supported() {
        return Server { replies, board, unused_memory: Vec::new() }.fork_runners();
    }
    snapshot::grow_stack();
    watch::spare_a_stack();
    let server = Box::leak(Box::new(Server { replies, board, unused_memory: gates::start_pool() }));
    context::suspend(&MAIN, context::new_stack(CONTROL_STACK_BYTES), control, ptr::from_ref(server).cast());
}

/// Runs on a stack that is not part of the snapshot.
unsafe extern "C" fn control(server: *const c_void) -> ! {
    let server = &*server.cast::<Server>();
    let snapshot = Snapshot::take(MAIN.stack_pointer(), &server.unused_memory);
    server.fork_runners();
    let Some((snapshot, kernel)) = snapshot.zip(KernelState::read()) else {
        spend();
        context::switch(&CONTROL, &MAIN);
        unreachable!("a spent runner ends with its execution");
    };
    let passed = format!("\n{}\n", Reply::Exit(0));
    loop {
        snapshot.restore();
        context::switch(&CONTROL, &MAIN);
        if !kernel.restore() || !server.board.finish() || { server.replies }.write_all(passed.as_bytes()).is_err() {
            libc::_exit(0);
        }
    }
}

impl Server {
    /// Returns in each runner.
    unsafe fn fork_runners(&self) {
        watch::hold_child_signal(true);
        while !self.board.is_closed() {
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
            let status = watch::runner(runner, self.board);
            children::kill_all();
            // A runner that was killed may have left half a line.
            let exit = format!("\n{}\n", Reply::Exit(status));
            if self.board.clear() && { self.replies }.write_all(exit.as_bytes()).is_err() {
                break;
            }
        }
        libc::_exit(0)
    }
}

/// Keeps this process from running another execution.
pub(super) fn spend() {
    IS_SPENT.store(true, Relaxed);
}

/// Ends an execution that has passed, and goes on with the next. Returns if this process has to end instead.
pub(super) unsafe fn go_on() {
    if gates::are_coroutines() && !IS_SPENT.load(Relaxed) {
        libc::fflush(ptr::null_mut());
        context::switch(&Context::default(), &CONTROL);
    }
}

wrap! {
    // Tests put the id in the names of files that they do not remove.
    fn getpid(_sim) -> i32 {
        if super::frames::is_in_program() { spend(); }
        getpid::real()
    }

    fn setrlimit(_sim, resource: u32, limit: *const c_void) -> i32 {
        spend();
        setrlimit::real(resource, limit)
    }

    fn setrlimit64(_sim, resource: u32, limit: *const c_void) -> i32 {
        spend();
        setrlimit64::real(resource, limit)
    }

    fn prlimit64(_sim, process: i32, resource: u32, new: *const c_void, old: *mut c_void) -> i32 {
        if !new.is_null() { spend(); }
        prlimit64::real(process, resource, new, old)
    }
}
