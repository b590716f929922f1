//! Keeps the calls of the test's process away from the user's files. `places/` has the rules, and `children.rs` applies them to
//! child processes.
//!
//! The guard sits below the simulation, directly before libc's own functions (`calls/wrap.rs`). So it also redirects the calls of threads
//! that are not simulated, and the simulator's own calls on the test's files. A refused call fails with `EROFS`. A simulated thread never
//! sees that error, because its wrapper ends the execution first.

pub(crate) mod children;

use super::driver;
use crate::{
    machine::errno::{errno, set_errno},
    places::{
        CHANGE_MARK, Places, SETTING, encode_path,
        judge::{Caller, Denial, Judge},
        signatures::{Arguments, Name, Operand, Signature, socket_path},
    },
    scheduler::Scheduler,
    wire::{End, Reply},
};
use std::{
    cell::Cell,
    env,
    ffi::CStr,
    fs::File,
    io,
    os::unix::ffi::OsStrExt as _,
    path::{Path, PathBuf},
    ptr, slice,
    sync::OnceLock,
};

struct Guard {
    judge: Judge,
    /// True in a run outside the simulation. The guard then lets every call through, and only leaves the [`CHANGE_MARK`].
    only_observes: bool,
}

/// Set before `main`, unless the test was started without [`Places`].
static GUARD: OnceLock<Guard> = OnceLock::new();

/// How the execution has to end, once a call has been refused.
static REFUSAL: OnceLock<(End, String)> = OnceLock::new();

thread_local! {
    /// True while this thread's calls are the guard's own, or have been checked in another way.
    static IS_EXEMPT: Cell<bool> = const { Cell::new(false) };
}

pub(crate) fn install(places: Places, only_observes: bool) {
    let places =
        if only_observes { Places { copy: None, may_append: true, may_create: true, ..places } } else { places };
    GUARD.get_or_init(|| Guard { judge: Judge::new(places), only_observes });
}

fn judge() -> Option<&'static Judge> {
    GUARD.get().map(|guard| &guard.judge)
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

/// Moves the working directory into the copy, if there is one. A call without a wrapper then also stays in the copy.
pub(crate) fn enter_copy() -> io::Result<()> {
    if redirects() { env::set_current_dir(".") } else { Ok(()) }
}

/// Whether some paths lead to other files than the kernel would find.
pub(crate) fn redirects() -> bool {
    judge().is_some_and(Judge::redirects)
}

/// The path by which the test knows a `real` file.
pub(crate) fn visible(real: PathBuf) -> PathBuf {
    match judge() {
        Some(judge) => judge.visible(real),
        None => real,
    }
}

/// Whether `path` leads to a file of the user outside the workspace.
pub(crate) fn is_outside(path: &Path) -> bool {
    judge().is_some_and(|judge| exempt(|| judge.is_outside(path)))
}

/// Whether the test may change `path` without the guard.
pub(crate) fn is_private(path: &CStr) -> bool {
    judge().is_none_or(|judge| exempt(|| judge.is_private(path.to_bytes())))
}

/// Fails unless the simulator may change the file at a canonical `real` path.
pub(crate) fn check_damage(real: &Path) -> io::Result<()> {
    let Some(judge) = judge().filter(|judge| !judge.may_damage(real)) else { return Ok(()) };
    Err(io::Error::other(format!("{} is neither in TMPDIR nor among the {SETTING}", judge.places.shown(real))))
}

/// Adds what the execution has done with files to its facts.
pub(crate) fn report(scheduler: &mut Scheduler) {
    judge().into_iter().flat_map(Judge::facts).for_each(|(fact, text)| scheduler.facts.learn(fact, &text));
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
        Denial::NeedsCopy(path) => (End::WantsCopy, encode_path(&path)),
        Denial::NeedsRealFiles => (End::WantsRealFiles, String::new()),
        Denial::Unsafe(why) => (End::EndangersFiles, why),
    };
    // The process may die before it answers.
    driver::send(&Reply::End(end, text.clone()));
    REFUSAL.get_or_init(|| (end, text));
    libc::EROFS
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
        if (operand.access.may_change() || guard.judge.redirects()) && !IS_EXEMPT.get() {
            let before = errno();
            let result = exempt(|| guard.check(operand, arguments, memory));
            set_errno(result.err().unwrap_or(before));
            result.ok()?;
        }
    }
    Some(redirected)
}

/// Judges a change through the open file `fd` that its `open` has not covered. Returns whether the change may be made.
pub(crate) fn allows_overwriting(fd: i32) -> bool {
    // SAFETY: the signature has no pointer.
    unsafe { check(Signature::Fchmod, &mut [fd as usize, 0, 0, 0, 0, 0]).is_some() }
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
        if path.is_empty() && (operand.directory == libc::AT_FDCWD || !operand.access.may_change()) {
            return Ok(());
        }
        let verdict = self.judge.check(Caller::Test, (operand.directory, path), operand.access);
        if self.only_observes {
            if matches!(verdict, Err(Denial::NeedsCopy(_) | Denial::Unsafe(_))) {
                // If the mark cannot be written, cargo-delay uses its ordinary time limit for this run.
                _ = File::create(self.judge.places.records.join(CHANGE_MARK));
            }
            return Ok(());
        }
        let Some(real) = verdict.map_err(deny)? else { return Ok(()) };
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
