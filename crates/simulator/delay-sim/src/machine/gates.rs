//! Starts simulated threads, and hands the turn from one to the next.
//!
//! During a search, all simulated threads are coroutines on one kernel thread, so a turn needs no system call. Each coroutine
//! needs what glibc sets up for a thread: a stack, thread-local storage and an id. It takes those over from a *donor*, a real
//! thread that suspends itself and sleeps for good. The server starts a pool of donors once, which every execution inherits.
//! Once the pool is used up, a new thread takes over the donor of a finished one (`leases.rs`).
//!
//! Under a debugger, and where contexts are not supported, simulated threads are real threads that wait on a futex.
//!
//! # Why a coroutine is a sound thread
//! Rust and glibc tell threads apart by their thread pointers, and each coroutine has its own. Its donor gives that pointer up
//! for good: it sleeps on a spare stack with all signals blocked, and touches no memory (`context::sleep_for_good`). So each
//! stack and each set of thread-locals has one user. A coroutine stops for good before glibc has ended its thread, so glibc
//! neither frees that memory nor ends the one kernel thread (`turns/threads.rs`).
//!
//! # Conditions
//! - A donor is asleep before its context is used. [`Donor::start`] waits for that.
//! - A donor serves one thread at a time, and a turn goes only to a suspended thread. [`Gate::hand_over`] checks the latter.
//! - A thread that waits in the real kernel stops all coroutines. `server/watch.rs` detects that, and ends the execution.
//! - Assumed: the program does not rely on what the kernel keeps for each thread. All coroutines share one signal mask, one
//!   alternate signal stack, one name and one list of robust futexes, and their `rseq` areas are not kept up to date.
//! - Assumed: glibc keeps all its state for a thread behind the thread pointer. That is so in the versions that we test.

use super::{
    context::{self, Context},
    frames,
    leases::{self, Lease},
};
use crate::wire::NODES_ENV;
use libc::{c_void, pthread_attr_t, pthread_t};
use std::{
    cell::Cell,
    mem,
    ops::Range,
    ptr,
    sync::{
        OnceLock,
        atomic::{AtomicU32, AtomicUsize, Ordering},
    },
};

/// An execution with more threads, or with larger stacks, starts further donors itself, and is the last of its process.
/// Each start of a node takes about six threads. The larger pool would make the schedules of a small test a third slower.
const POOL_THREADS: usize = 16;
const POOL_THREADS_FOR_NODES: usize = 64;
const POOL_STACK_BYTES: usize = 9 << 20;

/// A sleeping donor needs a stack only for the signal by which glibc passes on a `setuid`.
const SLEEPER_STACK_BYTES: usize = 16 << 10;

/// Set if threads are coroutines.
static POOL: OnceLock<Vec<Donor>> = OnceLock::new();

static POOL_USED: AtomicUsize = AtomicUsize::new(0);

/// What a new thread runs at its first turn.
pub(crate) type Body = Box<dyn FnOnce(&'static Gate) -> *mut c_void>;
const SIGNAL_STACK_BYTES: usize = 64 << 10;

thread_local! {
    /// The id of the donor, if this thread is a coroutine.
    static DONOR_ID: Cell<Option<i32>> = const { Cell::new(None) };
}

/// Where a thread waits for its turn. Not `thread::park`, which needs thread-locals that an ending thread has lost.
#[derive(Default)]
#[repr(C)]
pub(crate) struct Gate {
    /// This comes first, so that a resumed coroutine finds its gate.
    context: Context,
    is_open: Futex,
    body: Cell<Option<Body>>,
    stack_bytes: usize,
    lease: Cell<Option<Lease>>,
}

// SAFETY: the body is set before the thread starts, and only that thread takes it. Only the thread that has the turn uses the lease.
unsafe impl Sync for Gate {}

#[derive(Default)]
#[repr(transparent)]
struct Futex(AtomicU32);

impl Futex {
    fn call(&self, operation: i32, value: usize) {
        let operation = (operation | libc::FUTEX_PRIVATE_FLAG) as usize;
        // SAFETY: a futex call on a live word, without a timeout.
        unsafe { libc::syscall(libc::SYS_futex, self.0.as_ptr().addr(), operation, value, 0, 0, 0) };
    }

    fn set(&self) {
        self.0.store(1, Ordering::Release);
        self.call(libc::FUTEX_WAKE, 1);
    }

    fn wait_and_clear(&self) {
        while self.0.swap(0, Ordering::Acquire) == 0 {
            self.call(libc::FUTEX_WAIT, 0);
        }
    }
}

impl Gate {
    /// The gate of the thread that is already running.
    pub(crate) fn of_first_thread() -> &'static Self {
        Box::leak(Box::default())
    }

    /// Gives the turn to the thread of `next`, and returns when this gate's thread has the turn again.
    pub(crate) fn hand_over(&self, next: &Self) {
        if are_coroutines() {
            assert!(next.context.stack_pointer() != 0, "a turn goes to a thread that is not suspended");
            // SAFETY: a context is cleared whenever its thread is resumed, so this one holds a suspended thread.
            unsafe { context::switch(&self.context, &next.context) };
            self.context.clear();
        } else {
            next.is_open.set();
            self.is_open.wait_and_clear();
        }
    }

    /// Offers the donor of this gate's thread to later threads. Returns the memory of its stack and its thread-locals, if it has a donor.
    ///
    /// # Safety
    /// As for [`Lease::give_back`].
    pub(crate) unsafe fn return_donor(&self) -> Option<Range<usize>> {
        Some(self.lease.take()?.give_back())
    }
}

pub(crate) fn are_coroutines() -> bool {
    POOL.get().is_some()
}

/// How many donors the pool has.
pub(crate) fn pool_size() -> usize {
    POOL.get().map_or(0, Vec::len)
}

#[derive(Default)]
struct Donor {
    thread: pthread_t,
    context: Context,
    is_asleep: Futex,
    stack_start: AtomicUsize,
}

impl Donor {
    /// # Safety
    /// `context::is_supported` holds. `attributes` is null, or points to initialised attributes.
    unsafe fn start(attributes: *const pthread_attr_t) -> Result<Self, i32> {
        let (donor, mut thread) = (Self::default(), 0);
        // The new thread inherits this mask, so that signals go to the kernel thread which runs the program.
        let (mut all, mut before) = (mem::zeroed(), mem::zeroed());
        libc::sigfillset(&raw mut all);
        libc::pthread_sigmask(libc::SIG_SETMASK, &raw const all, &raw mut before);
        let error = libc::pthread_create(&raw mut thread, attributes, donate, (&raw const donor).cast_mut().cast());
        libc::pthread_sigmask(libc::SIG_SETMASK, &raw const before, ptr::null_mut());
        if error != 0 {
            return Err(error);
        }
        donor.is_asleep.wait_and_clear();
        Ok(Self { thread, ..donor })
    }

    fn free_stack(&self) -> Range<usize> {
        self.stack_start.load(Ordering::Relaxed)..self.context.stack_pointer()
    }

    /// # Safety
    /// The donor has not served a thread yet.
    unsafe fn lease(&self, stack_bytes: usize) -> Lease {
        Lease::new(self.thread, self.free_stack(), stack_bytes)
    }
}

/// Begins on a donor, and goes on as a coroutine. When that returns, glibc runs the destructors of its thread-locals as usual.
extern "C" fn donate(donor: *mut c_void) -> *mut c_void {
    let (donor, stack_start) = (donor.cast::<Donor>(), frames::find_stack());
    DONOR_ID.set(Some(thread_id()));
    // SAFETY: the creator keeps the donor until `is_asleep` is set. The context that resumes this code is that of a leaked gate.
    unsafe {
        (*donor).stack_start.store(stack_start, Ordering::Relaxed);
        let (stack, is_asleep) = (context::new_stack(SLEEPER_STACK_BYTES), (&raw const (*donor).is_asleep).cast());
        let gate = context::suspend(&(*donor).context, stack, context::sleep_for_good, is_asleep).cast::<Gate>();
        // The thread gets no more stack than it has asked for, so that it overflows where a real one would.
        context::call_on_stack(gate.cast_mut().cast(), run_body, stack_start.saturating_add((*gate).stack_bytes))
    }
}

extern "C" fn run_body(gate: *mut c_void) -> *mut c_void {
    // SAFETY: both callers pass a leaked gate.
    let gate = unsafe { &*gate.cast::<Gate>() };
    gate.context.clear();
    gate.body.take().map_or(ptr::null_mut(), |body| body(gate))
}

extern "C" fn run_real_thread(gate: *mut c_void) -> *mut c_void {
    // SAFETY: `spawn` passes a leaked gate.
    unsafe { &*gate.cast::<Gate>() }.is_open.wait_and_clear();
    frames::find_stack();
    spare_a_stack();
    run_body(gate)
}

/// Calls `start` with the attributes of a thread whose stack has this many `bytes`.
pub(crate) fn with_stack_size<T>(bytes: usize, start: impl FnOnce(*const pthread_attr_t) -> T) -> T {
    // SAFETY: the attributes are a local, which is initialised before its use.
    unsafe {
        let mut attributes = mem::zeroed();
        libc::pthread_attr_init(&raw mut attributes);
        libc::pthread_attr_setstacksize(&raw mut attributes, bytes);
        let result = start(&raw const attributes);
        libc::pthread_attr_destroy(&raw mut attributes);
        result
    }
}

/// Makes all later threads coroutines. Returns the parts of the pool's stacks that hold nothing yet.
///
/// # Safety
/// `context::is_supported` holds, and no simulated thread has been started.
pub(crate) unsafe fn start_pool() -> Vec<Range<usize>> {
    let start = |_| with_stack_size(POOL_STACK_BYTES, |attributes| Donor::start(attributes)).ok();
    let threads = if std::env::var_os(NODES_ENV).is_some() { POOL_THREADS_FOR_NODES } else { POOL_THREADS };
    leases::remember_libraries();
    let pool = POOL.get_or_init(|| (0..threads).map_while(start).collect());
    pool.iter().map(Donor::free_stack).collect()
}

/// The size of the stack that `attributes` ask for, unless they name the memory for it.
///
/// # Safety
/// `attributes` is null, or points to initialised attributes.
unsafe fn stack_size(attributes: *const pthread_attr_t) -> Option<usize> {
    if attributes.is_null() {
        // A size of zero is refused, which leaves the default.
        return with_stack_size(0, |default| stack_size(default));
    }
    let (mut start, mut bytes) = (ptr::null_mut::<c_void>(), 0);
    libc::pthread_attr_getstack(attributes, &raw mut start, &raw mut bytes);
    let has_memory = start.addr().wrapping_add(bytes) != 0;
    libc::pthread_attr_getstacksize(attributes, &raw mut bytes);
    (!has_memory).then_some(bytes)
}

/// Starts a thread that waits for its first turn. The error is that of `pthread_create`.
///
/// # Safety
/// `attributes` is null, or points to initialised attributes.
pub(crate) unsafe fn spawn(attributes: *const pthread_attr_t, body: Body) -> Result<(pthread_t, &'static Gate), i32> {
    let gate = Box::leak(Box::new(Gate { body: Cell::new(Some(body)), stack_bytes: usize::MAX, ..Gate::default() }));
    let Some(pool) = POOL.get() else {
        let mut thread = 0;
        let error = libc::pthread_create(&raw mut thread, attributes, run_real_thread, ptr::from_mut(gate).cast());
        return if error == 0 { Ok((thread, gate)) } else { Err(error) };
    };
    let Some(bytes) = stack_size(attributes) else {
        // The program owns this stack.
        let donor = Donor::start(attributes)?;
        gate.context = Context::at(donor.context.stack_pointer());
        return Ok((donor.thread, gate));
    };
    let pooled = (bytes <= POOL_STACK_BYTES).then(|| pool.get(POOL_USED.fetch_add(1, Ordering::Relaxed))).flatten();
    let lease = match pooled.map(|donor| donor.lease(POOL_STACK_BYTES)).or_else(|| Lease::renew(bytes)) {
        Some(lease) => lease,
        None => Donor::start(attributes)?.lease(bytes),
    };
    let thread = lease.thread;
    (gate.stack_bytes, gate.context) = (bytes, Context::at(lease.stack_pointer));
    gate.lease.set(Some(lease));
    Ok((thread, gate))
}

/// The id of the calling thread. Coroutines have those of their donors, so that programs can tell them apart.
pub(crate) fn thread_id() -> i32 {
    // SAFETY: the call has no arguments.
    DONOR_ID.get().unwrap_or_else(|| unsafe { libc::syscall(libc::SYS_gettid, 0, 0, 0, 0, 0, 0) as i32 })
}

/// Gives this thread a stack on which to tell that its own has overflowed.
pub(crate) fn spare_a_stack() {
    let stack = Box::leak(Box::<[u8]>::new_uninit_slice(SIGNAL_STACK_BYTES));
    let stack = libc::stack_t { ss_sp: stack.as_mut_ptr().cast(), ss_flags: 0, ss_size: stack.len() };
    // SAFETY: nothing else has that memory, and it is never freed.
    unsafe { libc::sigaltstack(&raw const stack, ptr::null_mut()) };
}
