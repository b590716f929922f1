//! What an atomic operation is part of, by the functions that have called it. They are looked up once for each path of calls.
//!
//! What is not recognised is a plain atomic. That is always right, and costs more steps.
//!
//! A task that finds a known lock taken waits in the World. It therefore never enters the lock's slow path, which spins
//! and reads the clock.
//!
//! Nothing is recognised by a fragment of a path. A frame belongs to the package whose directory holds its file, and a
//! lock crate is known only up to the version whose source was read. `trial.rs` first checks that std's locks, `Arc`
//! and `Once` look as expected, and each use of a known lock is checked too. If a check fails, the result says "not
//! watched".

use super::{
    frames::{self, Frame, Owner},
    trial,
};
use crate::live::{native::hooks::Access, task::SITE};
use delay_formats::{hash::IdMap, site::Site};
use std::sync::{LazyLock, Mutex, PoisonError};

/// What an atomic operation is for.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    /// The operation is `delay`'s own, or bookkeeping that decides nothing that the program can see.
    Hidden,
    /// The flag that says whether a lock is poisoned.
    Poison,
    Plain,
    /// Takes a lock exclusively, and waits until that is possible.
    Lock,
    /// Takes a lock together with other readers, and waits until that is possible.
    Share,
    /// Takes a lock in either way, but only if that needs no waiting.
    Try,
    Unlock,
    Unshare,
    /// The state of a `Once`, which std changes in code without hooks.
    Once,
    /// An `Arc` is cloned, or dropped.
    Clone,
    Drop,
    /// Reads the count of an `Arc`.
    Count,
}

#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "facts that have nothing to do with each other")]
pub(super) struct Caller {
    pub(super) role: Role,
    /// `parking_lot` holds a lock on its table of waiters, which other tasks must not find taken.
    pub(super) is_inside: bool,
    /// The user's own code performs it, or calls the part of std or the lock that does.
    pub(super) is_users: bool,
    /// True if the operation is one try of the loop that `fetch_max` and the like were turned into.
    pub(super) is_retried: bool,
    /// True if the operation sets a `OnceLock`, and can fail.
    pub(super) sets_once: bool,
    /// For an operation of a lock: the bits of the word that only say that a thread is parked.
    pub(super) parked: Option<u64>,
    /// `parking_lot` is about to look up the queue of a condition variable.
    pub(super) begins_wait: bool,
    /// True if the caller asks for state that std changes without a hook: whether a lock is poisoned, or a `Once` has run.
    pub(super) reads_unhooked_state: bool,
    /// The task can be unwound from here: see [`may_unwind`].
    pub(super) may_unwind: bool,
    /// The nearest line of the user's.
    pub(super) site: Site,
}

const ATOMIC: &str = "core/src/sync/atomic.rs";
/// The file of `Arc` in Rust 1.100, and in later releases.
const ARC: [&str; 2] = ["alloc/src/sync.rs", "alloc/src/rcs/arc.rs"];

/// These parts of std hand a wake to one thread, or count for the whole process.
const HIDDEN_IN_STD: [&str; 3] =
    ["std/src/sync/mpmc/context.rs", "std/src/sys/sync/thread_parking/", "std/src/panicking.rs"];

/// So do these dependencies, or keep caches and lists of threads. A package of the user's with such a name is none of them.
const HIDDEN: [(&str, &str); 14] = [
    ("ahash", "src/"),
    ("arc-swap", "src/debt/"),
    ("crossbeam-channel", "src/context.rs"),
    ("crossbeam-epoch", "src/"),
    ("foldhash", "src/"),
    ("log", "src/"),
    ("parking_lot_core", "src/"),
    ("regex-automata", "src/"),
    ("sharded-slab", "src/"),
    ("thread_local", "src/"),
    ("tracing", "src/"),
    ("tracing-core", "src/"),
    ("tracing-log", "src/"),
    ("tracing-subscriber", "src/"),
];

/// The raw locks of other crates: the package, the file, the newest version that was read, and the bits that stay set in a free lock
/// while others are parked. A newer one is made of plain atomics. So is the `RwLock` of `parking_lot` 0.13, where a type parameter says
/// whether readers wait for writers.
const LOCKS: [(&str, &str, (u32, u32), u64); 3] = [
    ("parking_lot", "src/raw_mutex.rs", (0, 13), 0b10),
    ("parking_lot", "src/raw_rwlock.rs", (0, 12), 0b11),
    ("dashmap", "src/lock.rs", (6, u32::MAX), 0b11),
];

/// LLVM has no hook for these, so the command has it expand them.
const RETRIED: [&str; 4] = ["max", "min", "umax", "umin"];

/// How many frames beyond the hook tell the role.
const NEAR: usize = 14;

/// The parked bits, if the frame is in a raw lock.
fn parked(frame: &Frame<'_>) -> Option<u64> {
    let Owner::Package(package) = frame.owner else {
        let files = ["std/src/sys/sync/mutex/futex.rs", "std/src/sys/sync/rwlock/futex.rs"];
        return files.iter().any(|file| frame.is_in_std(file)).then_some(0);
    };
    LOCKS
        .iter()
        .find(|(name, file, newest, _)| frame.is_in(name, file) && package.version <= *newest)
        .map(|lock| lock.3)
}

fn is_in_arc(frame: &Frame<'_>) -> bool {
    ARC.iter().any(|file| frame.is_in_std(file))
}

fn is_hidden(near: &[Frame<'_>]) -> bool {
    let is_bookkeeping = |frame: &Frame<'_>| {
        matches!(frame.owner, Owner::Delay)
            || !frame.is_users() && HIDDEN.iter().any(|(name, path)| frame.is_in(name, path))
    };
    near.first().is_some_and(|first| HIDDEN_IN_STD.iter().any(|path| first.is_in_std(path)))
        || near.iter().find(|frame| !frame.is_stds()).is_some_and(is_bookkeeping)
}

/// The frames that tell the role.
pub(super) fn near<'f, 't>(frames: &'f [Frame<'t>]) -> &'f [Frame<'t>] {
    let beyond = &frames[frames.iter().take_while(|frame| frame.is_in_std(ATOMIC)).count()..];
    &beyond[..beyond.len().min(NEAR)]
}

fn role(near: &[Frame<'_>]) -> Role {
    // The last drop of an `Arc` runs the user's destructor, whoever makes it.
    Some(open_role(near))
        .filter(|role| matches!(role, Role::Clone | Role::Drop) || !is_hidden(near))
        .unwrap_or(Role::Hidden)
}

/// The role, whoever the caller is.
pub(super) fn open_role(near: &[Frame<'_>]) -> Role {
    let Some(first) = near.first() else { return Role::Plain };
    match first.name().as_str() {
        "clone" | "downgrade" if is_in_arc(first) => return Role::Clone,
        "drop" if is_in_arc(first) => return Role::Drop,
        _ if first.is_in_std("std/src/sync/poison.rs") => return Role::Poison,
        _ => {}
    }
    let of_lock: Vec<String> = near.iter().take_while(|frame| parked(frame).is_some()).map(Frame::name).collect();
    // A slow path may hold a part of the lock already. Else the outermost tells: a call that waits first tries.
    let is_slow = of_lock.iter().any(|name| name.ends_with("_slow") && !name.starts_with("unlock"));
    match of_lock.last().filter(|_| !is_slow).map(String::as_str) {
        Some("lock" | "write" | "lock_exclusive") => Role::Lock,
        Some("read" | "lock_shared") => Role::Share,
        Some("try_lock" | "try_write" | "try_read" | "try_lock_exclusive" | "try_lock_shared") => Role::Try,
        Some("unlock" | "unlock_inner" | "unlock_fair" | "write_unlock" | "unlock_exclusive") => Role::Unlock,
        Some("read_unlock" | "unlock_shared") => Role::Unshare,
        _ if first.is_in_std("std/src/sys/sync/once/futex.rs") => Role::Once,
        _ if near.iter().take_while(|frame| frame.is_stds()).any(is_in_arc) => Role::Count,
        _ => Role::Plain,
    }
}

/// The compiler takes a hook for a call that never unwinds. The command keeps it in a function of its own, which has nothing to drop and
/// of which its callers assume nothing. A lock must not be taken yet, and a library's data may be half changed.
fn may_unwind(frames: &[Frame<'_>], role: Role) -> bool {
    let stds = || frames.iter().take_while(|frame| frame.is_stds());
    let is_between_changes = match role {
        Role::Lock | Role::Share | Role::Try => true,
        Role::Plain => {
            stds().all(|frame| frame.is_in_std(ATOMIC))
                && frames.iter().find(|frame| !frame.is_stds()).is_some_and(Frame::is_users)
        }
        Role::Poison => stds().any(|frame| frame.is_in_std("std/src/sync/poison/condvar.rs")),
        _ => false,
    };
    is_between_changes
        && matches!(frames, [first, second, ..] if first.address != second.address && !second.address.is_empty())
}

fn is_users(frames: &[Frame<'_>]) -> bool {
    let is_lock =
        |frame: &Frame<'_>| frame.is_in("lock_api", "") || LOCKS.iter().any(|(name, ..)| frame.is_in(name, ""));
    frames.iter().find(|frame| !frame.is_stds() && !is_lock(frame)).is_some_and(Frame::is_users)
}

fn site(frames: &[Frame<'_>]) -> Site {
    let Some(frame) = frames.iter().find(|frame| frame.is_users()) else {
        return SITE;
    };
    // As the compiler has it, from the top of the workspace.
    let root = std::env::var("INSTA_WORKSPACE_ROOT").unwrap_or_default() + "/";
    let file = frame.file.strip_prefix(&root).filter(|_| root.len() > 1).unwrap_or(frame.file);
    Site::Line(Box::leak(Box::new((file.to_owned(), frame.line))))
}

/// The callers that one thread has met, by the hash of their paths.
#[derive(Debug, Default)]
pub(super) struct Callers(IdMap<u64, Option<Caller>>);

impl Callers {
    /// That of the operation under way. None if this executable's calls cannot be read.
    #[inline]
    pub(super) fn of(&mut self, access: &Access<'_>) -> Option<Caller> {
        self.0.get(&access.path).copied().unwrap_or_else(|| *self.0.entry(access.path).or_insert(look_up(access)))
    }
}

#[cold]
fn look_up(access: &Access<'_>) -> Option<Caller> {
    static ALL: LazyLock<Mutex<Callers>> = LazyLock::new(Mutex::default);
    // The allocator decides nothing, and may run under the lock that a backtrace needs.
    if frames::map()?.allocator.iter().any(|entry| access.calls.iter().any(|call| entry.contains(call))) {
        return Some(Caller { role: Role::Hidden, ..Caller::of(&[Frame::default()])? });
    }
    *ALL.lock().unwrap_or_else(PoisonError::into_inner).0.entry(access.path).or_insert_with(|| {
        trial::passed()?;
        Caller::of(&frames::parse(&frames::capture(), &frames::map()?.packages))
    })
}

impl Caller {
    fn of(frames: &[Frame<'_>]) -> Option<Self> {
        let (near, first, is_users) = (near(frames), frames.first()?.name(), is_users(frames));
        let is_inside = frames.iter().take(NEAR).any(|frame| frame.is_in("parking_lot_core", "src/"));
        let is_in_condvar =
            frames.iter().any(|frame| frame.is_in("parking_lot", "src/") && frame.name() == "wait_until_internal");
        let method = frames.iter().take_while(|frame| frame.is_stds()).last().map_or_default(Frame::name);
        let role = role(near);
        Some(Self {
            role,
            is_inside,
            is_users,
            is_retried: first.strip_prefix("atomic_").is_some_and(|name| RETRIED.contains(&name)),
            sets_once: role == Role::Once && method == "set",
            parked: near.first().and_then(parked),
            begins_wait: is_in_condvar
                && near.first().is_some_and(|frame| frame.name() == "get_hashtable")
                && frames.iter().take(5).any(|frame| frame.name() == "lock_bucket"),
            reads_unhooked_state: is_users && ["is_poisoned", "is_completed", "get"].contains(&method.as_str()),
            may_unwind: !is_inside && may_unwind(frames, role),
            site: site(frames),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_formats::watched::Package;

    const LOCK: (&str, &str) = (
        "std::sys::sync::mutex::futex::Mutex::lock::h0123456789abcdef",
        "/rustc/0/library/std/src/sys/sync/mutex/futex.rs",
    );
    const USER: (&str, &str) = ("lock", "/app/src/lock.rs");

    fn role_of(calls: &[(&str, &str)]) -> Role {
        let packages = [
            ("app", 1, "/app"),
            ("log", 1, "/app/log"),
            ("mine", 1, "/app/library/alloc"),
            ("delay-api", 2, "/delay/delay-api"),
            ("log", 4, "/app/vendor/log"),
            ("parking_lot", 12, "/app/vendor/old"),
            ("parking_lot", 99, "/app/vendor/new"),
        ]
        .map(|(name, minor, at)| Package {
            name: name.into(),
            version: (0, minor),
            directory: at.into(),
            is_local: !at.contains("vendor"),
        });
        let atomic = [("atomic_load<u32>", "/rustc/0/library/core/src/sync/atomic.rs")];
        let lines = atomic
            .iter()
            .chain(calls)
            .map(|(function, file)| format!("   2:     0x55 - {function}\n       at {file}:7:9\n"));
        let text = "   1:     0x54 - __tsan_atomic32_load\n".to_owned() + &lines.collect::<String>();
        role(near(&frames::parse(&text, &packages)))
    }

    #[test]
    fn a_role_follows_from_the_calls() {
        let arc =
            ("<alloc::sync::Arc<fn() -> u8> as core::ops::drop::Drop>::drop", "/rustc/0/library/alloc/src/sync.rs");
        let (ours, raw) = (("start", "/delay/delay-api/src/race.rs"), "/app/vendor/old/src/raw_rwlock.rs");
        assert_eq!(role_of(&[USER]), Role::Plain);
        assert_eq!(role_of(&[LOCK, USER]), Role::Lock);
        assert_eq!(role_of(&[LOCK, ours, USER]), Role::Hidden);
        assert_eq!(role_of(&[arc, ours]), Role::Drop);
        let moved = ("<alloc[1f]::rcs::arc::Arc<u8>>::downgrade", "/rustc/0/library/alloc/src/rcs/arc.rs");
        assert_eq!(role_of(&[moved, USER]), Role::Clone);
        assert_eq!(role_of(&[("try_lock_shared_fast", raw), ("lock_shared", raw), USER]), Role::Share);
    }

    #[test]
    fn the_package_decides_and_no_part_of_a_path() {
        for file in [
            "/app/tracing-agent/a.rs",
            "/app/src/debt/a.rs",
            "/app/log/src/lib.rs",
            "/app/src/panicking.rs",
            "/log-0.4/a.rs",
        ] {
            assert_eq!(role_of(&[LOCK, ("f", file)]), Role::Lock, "{file}");
        }
        assert_eq!(role_of(&[LOCK, ("f", "/app/vendor/log/src/lib.rs")]), Role::Hidden);
        assert_eq!(role_of(&[("drop", "/app/library/alloc/src/sync.rs")]), Role::Plain);
        assert_eq!(role_of(&[("lock", "/app/vendor/new/src/raw_mutex.rs"), USER]), Role::Plain);
    }
}
