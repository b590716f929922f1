//! Keeps the calls of the test's process away from the user's files. `places/` has the rules, `children.rs` applies them to
//! child processes, and `landlock.rs` has the kernel refuse what the wrappers miss.
//!
//! The guard sits below the simulation, directly before libc's own functions (`calls/wrap.rs`). So it also redirects the calls of threads
//! that are not simulated, and the simulator's own calls on the test's files. A refused call fails with `EROFS`. A simulated thread never
//! sees that error, because its wrapper ends the execution first. A run outside the simulation ends at once.

pub(crate) mod children;
pub(crate) mod executables;
pub(crate) mod journals;
mod landlock;
pub(crate) mod slow_child;

use super::{descendants, driver};
use crate::{
    machine::{
        errno::{errno, set_errno},
        snapshot,
    },
    places::{
        Places, SETTING, encode_path,
        judge::{Denial, Effect, Judge},
        signatures::{Arguments, Name, Operand, Signature, socket_path},
    },
    wire::{End, Learned, Reply},
};
use std::{
    cell::Cell,
    ffi::CStr,
    io,
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
    ptr, slice,
    sync::OnceLock,
};

struct Guard {
    judge: Judge,
    is_simulated: bool,
}

/// Set before `main`, unless the test was started without [`Places`].
static GUARD: OnceLock<Guard> = OnceLock::new();

/// How the execution has to end, once a call has been refused.
static REFUSAL: OnceLock<(End, String)> = OnceLock::new();

thread_local! {
    /// True while this thread's calls are the guard's own, or have been checked in another way.
    static IS_EXEMPT: Cell<bool> = const { Cell::new(false) };
}

/// Guards this process from now on. `is_simulated` is false in a run outside the simulation.
pub(crate) fn install(places: Places, is_simulated: bool) -> io::Result<()> {
    let judge = Judge::new(places, descendants::exist, driver::tell);
    if !judge.is_all_disposable() {
        landlock::confine(&judge.places)?;
    }
    GUARD.get_or_init(|| Guard { judge, is_simulated });
    executables::remember_test();
    Ok(())
}

/// The test is about to begin. Where Landlock allows too much, the supervisor of child processes also watches the test itself.
pub(crate) fn begin() {
    if judge().is_some_and(|judge| landlock::allows_too_much(&judge.places) && !judge.is_all_disposable()) {
        // A seccomp filter cannot be removed.
        snapshot::spend();
        // This is only a backstop, so a system without such filters does without it.
        _ = exempt(children::watch_this_thread);
    }
}

fn judge() -> Option<&'static Judge> {
    GUARD.get().map(|guard| &guard.judge)
}

/// Reports a `fact` to cargo-delay, once in each execution.
pub(crate) fn learn(fact: impl Into<Learned>) {
    judge().inspect(|judge| judge.learn(fact));
}

/// Whether the present call is the test's, in a run outside the simulation.
pub(crate) fn is_outside_simulation() -> bool {
    GUARD.get().is_some_and(|guard| !guard.is_simulated) && !IS_EXEMPT.get()
}

/// Does `work` without the guard. The paths of its calls are the real ones.
pub(crate) fn exempt<T>(work: impl FnOnce() -> T) -> T {
    let before = IS_EXEMPT.replace(true);
    let result = work();
    IS_EXEMPT.set(before);
    result
}

/// Turns the guard off for this thread for good.
pub(crate) fn exempt_thread() {
    IS_EXEMPT.set(true);
}

/// Whether `path` may lead to another file than the kernel would find.
pub(crate) fn may_redirect(path: &[u8]) -> bool {
    judge().is_some_and(|judge| judge.may_redirect(path))
}

/// The canonical form of a `path` as the test sees it, or the error of `realpath`. `None` if libc has the same answer.
pub(crate) fn canonical(path: &[u8]) -> Option<Result<PathBuf, i32>> {
    exempt(|| judge().filter(|judge| !path.is_empty() && judge.may_redirect(path))?.canonical(path))
}

/// An absolute `path` as a report shows it.
pub(crate) fn shown(path: &Path) -> String {
    judge().map_or_else(|| path.display().to_string(), |judge| judge.places.shown_to_test(path))
}

/// The path by which the test knows a `real` file.
pub(crate) fn visible(real: PathBuf) -> PathBuf {
    match judge() {
        Some(judge) => judge.visible(real),
        None => real,
    }
}

/// Fails unless the simulator may change the file at a canonical `real` path.
pub(crate) fn check_damage(real: &Path) -> io::Result<()> {
    let Some(judge) = judge().filter(|judge| !exempt(|| judge.may_damage(real))) else { return Ok(()) };
    Err(io::Error::other(format!("{} is neither in TMPDIR nor among the {SETTING}", judge.places.shown(real))))
}

/// The fact with which the execution has to end, if a call has been refused.
#[inline]
pub(crate) fn refusal() -> Option<&'static (End, String)> {
    REFUSAL.get()
}

/// Records a `denial`, and returns the error number for the call.
fn deny(denial: Denial) -> i32 {
    let (end, text) = match denial {
        Denial::Error(errno) => return errno,
        Denial::NeedsCopy(wanted) => (End::WantsCopy, wanted.to_string()),
        Denial::NeedsRelease(directory) => (End::WantsRelease, encode_path(&directory)),
        Denial::NeedsBuildPaths(path) => (End::WantsBuildPaths, encode_path(&path)),
        Denial::Unsafe(why) => (End::EndangersFiles, why),
    };
    // The process may die before it answers.
    driver::send(&Reply::End(end, text.clone()));
    if GUARD.get().is_some_and(|guard| !guard.is_simulated) {
        // SAFETY: the call has no preconditions.
        unsafe { libc::_exit(1) }
    }
    REFUSAL.get_or_init(|| (end, text));
    libc::EROFS
}

/// Returns whether this process may execute another program. Only the child of a `fork` may, because the supervisor watches that child.
pub(crate) fn allows_exec() -> bool {
    let is_allowed = IS_EXEMPT.get() || judge().is_none_or(Judge::is_all_disposable);
    if !is_allowed {
        set_errno(deny(Denial::Unsafe("it calls `exec`, after which nothing would protect your files".to_owned())));
    }
    is_allowed
}

/// The memory to which the arguments of a redirected call point.
pub(crate) type Redirected = [Vec<u8>; 2];

/// Judges a call, and points its `arguments` to other paths where that is needed. Returns `None` and sets `errno` if the call must not
/// be made.
///
/// # Safety
/// The `arguments` are valid for a call with this `signature`.
#[inline]
pub(crate) unsafe fn check(signature: Signature, arguments: &mut Arguments) -> Option<Redirected> {
    let mut redirected = Redirected::default();
    let Some(guard) = GUARD.get() else { return Some(redirected) };
    for (operand, memory) in signature.operands(arguments).into_iter().flatten().zip(&mut redirected) {
        if !IS_EXEMPT.get() {
            guard.check(operand, arguments, memory).map_err(set_errno).ok()?;
        }
    }
    Some(redirected)
}

impl Guard {
    /// Judges one `operand`. If it is redirected, its argument then points into `memory`.
    ///
    /// # Safety
    /// The `operand` describes valid `arguments`.
    unsafe fn check(&self, operand: Operand, arguments: &mut Arguments, memory: &mut Vec<u8>) -> Result<(), i32> {
        let pointer = |index: usize| ptr::with_exposed_provenance::<u8>(arguments[index]);
        let path = match operand.name {
            Name::Path(index) | Name::Socket(index) if pointer(index).is_null() => &[],
            Name::Path(index) => CStr::from_ptr(pointer(index).cast()).to_bytes(),
            Name::Socket(index) => {
                let size = (arguments[index + 1] as u32 as usize).min(size_of::<libc::sockaddr_un>());
                socket_path(slice::from_raw_parts(pointer(index), size)).unwrap_or_default()
            }
            Name::Descriptor => &[],
        };
        let access = operand.access;
        let is_reading = !access.may_change();
        if path.is_empty() && (operand.directory == libc::AT_FDCWD || is_reading && access.effect != Effect::Lists)
            || is_reading && !self.judge.may_redirect(path) && !self.judge.is_in_build(path)
        {
            return Ok(());
        }
        let before = errno();
        let name = (operand.directory, path);
        let check = || {
            let real = self.judge.check(name, access)?;
            journals::before_call(&self.judge, name, access).map(|()| real)
        };
        let verdict = exempt(|| check().map_err(deny));
        set_errno(before);
        let Some(real) = verdict? else { return Ok(()) };
        match operand.name {
            Name::Path(index) => {
                *memory = [real.as_os_str().as_bytes(), b"\0"].concat();
                arguments[index] = memory.as_ptr().expose_provenance();
            }
            Name::Socket(index) => {
                let family = (libc::AF_UNIX as libc::sa_family_t).to_ne_bytes();
                *memory = [&family, real.as_os_str().as_bytes(), b"\0"].concat();
                (arguments[index], arguments[index + 1]) = (memory.as_ptr().expose_provenance(), memory.len());
            }
            Name::Descriptor => {}
        }
        Ok(())
    }
}
