//! What an atomic operation is part of, by the functions that have called it. They are looked up once for each path of calls.
//!
//! What is not recognised is a plain atomic. That is always right, and costs more steps.

use crate::live::{native::platform, poll::SITE};
use delay_formats::{
    hash::IdMap,
    memory::resident,
    site::{Site, is_our_file},
};
use std::{
    backtrace::Backtrace,
    sync::{
        LazyLock, Mutex, PoisonError,
        atomic::{AtomicU64, Ordering},
    },
};

/// See the module.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(super) enum Role {
    /// It is `delay`'s own, or bookkeeping that decides nothing that the program can see.
    Hidden,
    /// The flag that says whether a lock is poisoned.
    Poison,
    Plain,
    /// It takes a lock alone, and waits until it can.
    Lock,
    /// It takes a lock with other readers, and waits until it can.
    Share,
    /// It does one of these if it can.
    Try,
    Unlock,
    Unshare,
    /// The state of a `Once`, which std changes in code without hooks.
    Once,
    /// An `Arc` is cloned, or dropped.
    Clone,
    Drop,
    /// Its count is looked at.
    Count,
}

#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "facts that have nothing to do with each other")]
pub(super) struct Caller {
    pub(super) role: Role,
    /// `parking_lot` holds a lock on its table of waiters, which other tasks must not find taken.
    pub(super) is_inside: bool,
    /// The user's own code performs it, or calls the part of std that does.
    pub(super) is_users: bool,
    /// It is one try of the loop that `fetch_max` and the like were turned into.
    pub(super) is_retried: bool,
    /// It sets a `OnceLock`, and can fail.
    pub(super) sets_once: bool,
    /// It is a lock's, and these bits of the word only say that somebody is parked.
    pub(super) parked: Option<u64>,
    /// `parking_lot` is about to look up the queue of a condition variable.
    pub(super) begins_wait: bool,
    /// It asks for what std changes without a hook: whether a lock is poisoned, or a `Once` has run.
    pub(super) is_curious: bool,
    /// The task can be unwound from here: see [`may_unwind`].
    pub(super) may_unwind: bool,
    /// The nearest line of the user's.
    pub(super) site: Site,
}

/// Parts of paths. These keep caches, lists of threads and counters for the whole process, or hand a wake to one thread.
const HIDDEN: [&str; 13] = [
    "/sync/mpmc/context.rs",
    "/sync/thread_parking/",
    "/src/panicking.rs",
    "/parking_lot_core",
    "/src/debt/",
    "/crossbeam-epoch",
    "/tracing-",
    "/log-0.",
    "/sharded-slab",
    "/thread_local-",
    "/regex-automata",
    "/ahash-",
    "/foldhash-",
];

/// The files of raw locks: std's, `parking_lot`'s and `dashmap`'s. Each has the bits that stay set in a free lock while others are parked.
const LOCKS: [(&str, &str, u64); 5] = [
    ("/library/std/", "/sync/mutex/futex.rs", 0),
    ("/library/std/", "/sync/rwlock/futex.rs", 0),
    ("/parking_lot", "/src/raw_mutex.rs", 0b10),
    ("/parking_lot", "/src/raw_rwlock.rs", 0b11),
    ("/dashmap", "/src/lock.rs", 0b11),
];

/// LLVM has no hook for these, so the command has it expand them.
const RETRIED: [&str; 4] = ["max", "min", "umax", "umin"];

/// How many frames beyond the hook tell the role.
const NEAR: usize = 14;

#[derive(Debug, Default)]
struct Frame<'t> {
    /// The same for the functions that were inlined into one.
    address: &'t str,
    function: &'t str,
    file: &'t str,
    line: u32,
}

impl Frame<'_> {
    fn is_stds(&self) -> bool {
        self.file.is_empty()
            || ["core", "alloc", "std"].iter().any(|name| self.file.contains(&format!("/library/{name}/src/")))
    }

    fn parked(&self) -> Option<u64> {
        LOCKS
            .iter()
            .find(|(package, file, _)| self.file.contains(package) && self.file.ends_with(file))
            .map(|lock| lock.2)
    }

    fn is_users(&self) -> bool {
        let is_dependency = self.file.contains("/registry/src/") || self.file.contains("/git/checkouts/");
        !self.is_stds() && !is_dependency && !is_our_file(self.file)
    }

    /// The name of the function, without its path, its generic arguments and its hash.
    fn name(&self) -> String {
        let (mut depth, mut path) = (0, self.function.replace("->", ""));
        path.retain(|c| {
            depth += i32::from(c == '<') - i32::from(c == '>');
            depth == 0 && c != '>'
        });
        let is_name =
            |part: &&str| !(part.is_empty() || part.len() == 17 && part[1..].bytes().all(|c| c.is_ascii_hexdigit()));
        path.rsplit("::").find(is_name).unwrap_or_default().to_owned()
    }
}

/// The frames of a backtrace in its long form that come after the hook, innermost first.
fn frames(text: &str) -> Vec<Frame<'_>> {
    let mut frames: Vec<Frame<'_>> = Vec::new();
    for line in text.lines().map(str::trim) {
        if let (Some(place), Some(frame)) = (line.strip_prefix("at "), frames.last_mut()) {
            let mut parts = place.rsplitn(3, ':').collect::<Vec<_>>();
            frame.file = parts.pop().unwrap_or_default();
            frame.line = parts.pop().and_then(|line| line.parse().ok()).unwrap_or(0);
        } else {
            let (head, function) = line.split_once("- ").unwrap_or(("", line));
            let address = head.split_whitespace().nth(1).unwrap_or_default();
            frames.push(Frame { address, function, ..Frame::default() });
        }
    }
    // A hook that stands in for a function of std has two symbols.
    let hook =
        frames.iter().position(|frame| ["__tsan_atomic", "__wrap_"].iter().any(|name| frame.function.contains(name)));
    frames.split_off(hook.map_or(frames.len(), |at| at + 1))
}

fn role(frames: &[Frame<'_>]) -> Role {
    let is_atomic = |frame: &&Frame<'_>| frame.file.ends_with("/sync/atomic.rs") && frame.is_stds();
    let near: Vec<_> = frames.iter().skip_while(is_atomic).take(NEAR).collect();
    let Some(first) = near.first() else { return Role::Plain };
    if first.file.ends_with("/library/alloc/src/sync.rs") {
        match first.name().as_str() {
            "clone" | "downgrade" => return Role::Clone,
            "drop" => return Role::Drop,
            _ => {}
        }
    }
    let owner = near.iter().find(|frame| !frame.is_stds());
    let is_hidden = |frame: &&Frame<'_>| HIDDEN.iter().any(|part| frame.file.contains(part));
    let is_context = first.file.contains("/crossbeam-channel") && first.file.ends_with("/context.rs");
    let allocates = near.iter().any(|frame| {
        ["GlobalAlloc", "__rust_alloc", "__rust_dealloc"].iter().any(|name| frame.function.contains(name))
    });
    if is_hidden(first)
        || is_context
        || allocates
        || owner.is_some_and(|frame| is_our_file(frame.file) || is_hidden(frame))
    {
        return Role::Hidden;
    }
    if first.file.ends_with("/sync/poison.rs") {
        return Role::Poison;
    }
    let of_lock: Vec<String> =
        near.iter().take_while(|frame| frame.parked().is_some()).map(|frame| frame.name()).collect();
    // A slow path may hold a part of the lock already. Else the outermost tells: a call that waits first tries.
    let is_slow = of_lock.iter().any(|name| name.ends_with("_slow") && !name.starts_with("unlock"));
    match of_lock.last().filter(|_| !is_slow).map(String::as_str) {
        Some("lock" | "write" | "lock_exclusive") => Role::Lock,
        Some("read" | "lock_shared") => Role::Share,
        Some("try_lock" | "try_write" | "try_read" | "try_lock_exclusive" | "try_lock_shared") => Role::Try,
        Some("unlock" | "write_unlock" | "unlock_exclusive") => Role::Unlock,
        Some("read_unlock" | "unlock_shared") => Role::Unshare,
        _ if first.file.ends_with("/sync/once/futex.rs") => Role::Once,
        _ if near
            .iter()
            .take_while(|frame| frame.is_stds())
            .any(|frame| frame.file.ends_with("/library/alloc/src/sync.rs")) =>
        {
            Role::Count
        }
        _ => Role::Plain,
    }
}

/// The compiler takes a hook for a call that never unwinds. Unoptimised it stands in a function of its own, which has nothing to drop and
/// of which its callers assume nothing. A lock must not be taken yet, and a library's data may be half changed.
fn may_unwind(frames: &[Frame<'_>], role: Role) -> bool {
    let stds = || frames.iter().take_while(|frame| frame.is_stds());
    let is_between_changes = match role {
        Role::Lock | Role::Share | Role::Try => true,
        Role::Plain => stds().all(|frame| frame.file.ends_with("/sync/atomic.rs")) && is_users(frames),
        Role::Poison => stds().any(|frame| frame.file.ends_with("/condvar.rs")),
        _ => false,
    };
    is_between_changes
        && matches!(frames, [first, second, ..] if first.address != second.address && !second.address.is_empty())
}

fn is_users(frames: &[Frame<'_>]) -> bool {
    frames.iter().find(|frame| !frame.is_stds()).is_some_and(Frame::is_users)
}

fn site(frames: &[Frame<'_>]) -> Site {
    let outside =
        frames.iter().filter(|frame| !frame.is_stds()).take_while(|frame| !frame.file.contains("/corosensei"));
    let Some(frame) = outside.into_iter().find(|frame| frame.is_users()) else {
        return SITE;
    };
    // As the compiler has it, from the top of the workspace.
    let root = std::env::var("INSTA_WORKSPACE_ROOT").unwrap_or_default() + "/";
    platform::site_at(frame.file.strip_prefix(&root).filter(|_| root.len() > 1).unwrap_or(frame.file), frame.line)
}

/// The callers that one thread has met, by the hash of their paths.
#[derive(Debug, Default)]
pub(super) struct Callers(IdMap<u64, Option<Caller>>);

impl Callers {
    /// That of the operation under way. None if the executable does not say.
    #[inline]
    pub(super) fn of(&mut self, path: u64) -> Option<Caller> {
        *self.0.entry(path).or_insert_with(|| look_up(path))
    }
}

static SYMBOL_BYTES: AtomicU64 = AtomicU64::new(0);

/// The memory that std has taken to read the executable's debug information. It stays, and is no leak of the program's.
pub fn symbol_bytes() -> u64 {
    SYMBOL_BYTES.load(Ordering::Relaxed)
}

#[cold]
fn look_up(path: u64) -> Option<Caller> {
    static ALL: LazyLock<Mutex<Callers>> = LazyLock::new(Mutex::default);
    *ALL.lock().unwrap_or_else(PoisonError::into_inner).0.entry(path).or_insert_with(|| {
        let before = resident().unwrap_or(0);
        let text = format!("{:#}", Backtrace::force_capture());
        SYMBOL_BYTES.fetch_add(resident().unwrap_or(0).saturating_sub(before), Ordering::Relaxed);
        let frames = frames(&text);
        let is_inside = frames.iter().take(NEAR).any(|frame| frame.file.contains("/parking_lot_core"));
        // Optimised code can have calls without a line.
        let role = if frames.first()?.file.is_empty() { Role::Plain } else { role(&frames) };
        let first = frames.iter().find(|frame| !frame.file.is_empty())?.name();
        let inner = frames.iter().find(|frame| !frame.file.ends_with("/sync/atomic.rs"));
        let is_in_condvar =
            frames.iter().any(|frame| frame.file.contains("/parking_lot-") && frame.name() == "wait_until_internal");
        let outermost = frames.iter().take_while(|frame| frame.is_stds()).last();
        Some(Caller {
            role,
            is_inside,
            is_users: is_users(&frames),
            is_retried: first.strip_prefix("atomic_").is_some_and(|name| RETRIED.contains(&name)),
            sets_once: role == Role::Once && outermost.is_some_and(|frame| frame.name() == "set"),
            parked: inner.and_then(Frame::parked),
            begins_wait: is_in_condvar
                && inner.is_some_and(|frame| frame.name() == "get_hashtable")
                && frames.iter().take(5).any(|frame| frame.name() == "lock_bucket"),
            is_curious: is_users(&frames)
                && outermost
                    .is_some_and(|frame| ["is_poisoned", "is_completed", "get"].contains(&frame.name().as_str())),
            may_unwind: !is_inside && may_unwind(&frames, role),
            site: site(&frames),
        })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn role_of(calls: &[(&str, &str)]) -> Role {
        let lines = calls.iter().map(|(function, file)| format!("   2:     0x55 - {function}\n       at {file}:7:9\n"));
        role(&frames(&("   1:     0x54 - __tsan_atomic32_load\n".to_owned() + &lines.collect::<String>())))
    }

    #[test]
    fn a_role_follows_from_the_calls() {
        let atomic = ("atomic_load<u32>", "/rustc/0/library/core/src/sync/atomic.rs");
        let lock = (
            "std::sys::sync::mutex::futex::Mutex::lock::h0123456789abcdef",
            "/rustc/0/library/std/src/sys/sync/mutex/futex.rs",
        );
        let arc =
            ("<alloc::sync::Arc<fn() -> u8> as core::ops::drop::Drop>::drop", "/rustc/0/library/alloc/src/sync.rs");
        let (user, ours) = (("lock", "/app/src/lock.rs"), ("start", "/delay/delay-api/src/race.rs"));
        let raw = "/registry/src/parking_lot-0.12.5/src/raw_rwlock.rs";
        assert_eq!(role_of(&[atomic, user]), Role::Plain);
        assert_eq!(role_of(&[atomic, lock, user]), Role::Lock);
        assert_eq!(role_of(&[atomic, lock, ours, user]), Role::Hidden);
        assert_eq!(role_of(&[atomic, arc, ours]), Role::Drop);
        assert_eq!(role_of(&[atomic, ("try_lock_shared_fast", raw), ("lock_shared", raw), user]), Role::Share);
    }
}
