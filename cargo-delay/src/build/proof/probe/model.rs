//! The probe for the model. It takes the engine's place at the hooks, and prints `read ADDRESS` or `write ADDRESS` for each call.
//!
//! The probe also defines the functions of libc that `delay-core/src/live/native/linux/calls.rs` defines, to check that std
//! calls those. The probe has one thread, and none of these functions waits.

use std::{
    any::Any,
    cell::Cell,
    ops::Range,
    sync::{Condvar, Mutex, RwLock},
    thread,
    time::{Duration, Instant},
};

type OnAccess = unsafe fn(usize, usize, u8, &dyn Fn() -> u64, &mut dyn FnMut() -> bool);
type Walk = unsafe fn(Range<usize>, &mut [usize]) -> usize;

const SYS_FUTEX: i64 = if cfg!(target_arch = "x86_64") { 202 } else { 98 };
const ENOSYS: i32 = 38;
const ETIMEDOUT: i32 = 110;

unsafe extern "Rust" {
    safe fn delay_watch(on_access: OnAccess, on_allocation: fn(usize, usize)) -> Walk;
}

unsafe extern "C" {
    safe fn __errno_location() -> &'static mut i32;
    safe fn alarm(seconds: u32) -> u32;
}

#[derive(Clone, Copy)]
enum Call {
    Wait,
    Wake,
    Yield,
    Sleep,
    Clock,
}

thread_local! {
    /// A bit for each [`Call`] since the check began.
    static CALLS: Cell<u8> = const { Cell::new(0) };
    /// The guard of a lock, which the next wait releases as another task would.
    static HELD: Cell<Option<Box<dyn Any>>> = const { Cell::new(None) };
}

fn main() {
    static MUTEX: Mutex<()> = Mutex::new(());
    static LOCK: RwLock<()> = RwLock::new(());
    const MOMENT: Duration = Duration::from_millis(1);
    // A wait that bypasses the functions below would never end.
    alarm(60);
    delay_watch(on_access, |_, _| ());
    delay_probe_plain::run("unoptimised code");
    delay_probe_optimised::run("optimised code");

    check("`Instant::now`", Call::Clock, || drop(Instant::now()));
    check("`thread::sleep`", Call::Sleep, || thread::sleep(MOMENT));
    check("`thread::yield_now`", Call::Yield, thread::yield_now);
    check("`thread::park_timeout`", Call::Wait, || thread::park_timeout(MOMENT));
    check("`Condvar::wait_timeout`", Call::Wait, || drop(Condvar::new().wait_timeout(MUTEX.lock().unwrap(), MOMENT)));
    // The wake comes from within the wait, so these check both.
    HELD.set(Some(Box::new(MUTEX.lock())));
    check("a wait for a `Mutex`", Call::Wake, || drop(MUTEX.lock()));
    HELD.set(Some(Box::new(LOCK.write())));
    check("a wait for an `RwLock`", Call::Wake, || drop(LOCK.read()));
    println!("done");
}

fn check(name: &str, expected: Call, operation: fn()) {
    println!("check {name}");
    CALLS.set(0);
    operation();
    assert!(CALLS.get() & 1 << expected as u8 != 0);
}

fn on_access(address: usize, _: usize, kind: u8, _: &dyn Fn() -> u64, perform: &mut dyn FnMut() -> bool) {
    let is_write = perform() && kind != 0;
    println!("{} {address}", if is_write { "write" } else { "read" });
}

/// Returns libc's code for success.
fn note(call: Call) -> i32 {
    CALLS.set(CALLS.get() | 1 << call as u8);
    0
}

#[unsafe(no_mangle)]
extern "C" fn syscall(number: i64, _: usize, operation: i32) -> i64 {
    *__errno_location() = match (number, operation & 0x7f) {
        // `FUTEX_WAKE`.
        (SYS_FUTEX, 1) => return note(Call::Wake).into(),
        // `FUTEX_WAIT` and `FUTEX_WAIT_BITSET`.
        (SYS_FUTEX, 0 | 9) => {
            note(Call::Wait);
            drop(HELD.take());
            ETIMEDOUT
        }
        _ => ENOSYS,
    };
    -1
}

#[unsafe(no_mangle)]
extern "C" fn sched_yield() -> i32 {
    note(Call::Yield)
}

#[unsafe(no_mangle)]
extern "C" fn nanosleep() -> i32 {
    note(Call::Sleep)
}

#[unsafe(no_mangle)]
extern "C" fn clock_nanosleep() -> i32 {
    note(Call::Sleep)
}

#[unsafe(no_mangle)]
unsafe extern "C" fn clock_gettime(_: i32, now: *mut [i64; 2]) -> i32 {
    // SAFETY: the caller passes a `timespec`, which has this layout on both targets.
    unsafe { now.write([1, 0]) };
    note(Call::Clock)
}
