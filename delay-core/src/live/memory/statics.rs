//! The user's statics that tests change. They outlive an execution, so a result has to name them.
//!
//! What is known here is of the whole process, as they are: a static may change in its very first execution alone.
//!
//! Static counters are reset between executions only if executions turn out to differ. Resetting is not the default,
//! because a counter may name files or ports that outlive an execution.

use super::{
    caller::{Caller, Role},
    frames, trial,
};
use crate::live::native::hooks::{Access, Kind};
use delay_formats::coverage::Corner;
use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU32, Ordering::Relaxed},
    },
};

/// The maximum number of statics that a result names.
const NAMES_MAX: usize = 4;

/// One word of a static.
struct Changed {
    name: &'static str,
    /// The word's first value, if the static is nothing but a number that was first changed by counting.
    counter: Option<u64>,
}

static CORNERS: AtomicU32 = AtomicU32::new(0);

/// By their places in the executable.
fn all() -> MutexGuard<'static, BTreeMap<usize, Changed>> {
    static ALL: Mutex<BTreeMap<usize, Changed>> = Mutex::new(BTreeMap::new());
    ALL.lock().unwrap_or_else(PoisonError::into_inner)
}

/// The user's code is about to change the word at `offset`. `is_alone`: no task could race for it.
pub(super) fn note(offset: usize, access: &Access<'_>, caller: Caller, is_alone: bool) {
    if !is_alone {
        CORNERS.fetch_or(Corner::Statics.bit() | if caller.sets_once { Corner::SetOnce.bit() } else { 0 }, Relaxed);
    }
    all().entry(offset).or_insert_with(|| {
        let found = frames::map().and_then(|map| map.statics.iter().find(|(range, _)| range.contains(&offset)));
        let counts = caller.role == Role::Plain && access.kind == Kind::Update && access.bytes > 1;
        Changed {
            name: found.and_then(|(_, path)| path.rsplit("::").next()).unwrap_or("?"),
            counter: found.filter(|(range, _)| counts && range.len() == access.bytes).map(|_| (access.value)()),
        }
    });
}

/// A task uses a static `Once`. If one task fills it and any only looks, the look may come too early in the first execution alone.
pub(super) fn note_once(offset: usize, access: &Access<'_>, caller: Caller) {
    /// Whether each was filled, and looked at.
    static USES: Mutex<BTreeMap<usize, (bool, bool)>> = Mutex::new(BTreeMap::new());
    let mut uses = USES.lock().unwrap_or_else(PoisonError::into_inner);
    let (is_filled, is_seen) = uses.entry(offset).or_default();
    *is_seen |= caller.reads_unhooked_state;
    *is_filled |= !caller.reads_unhooked_state && Some((access.value)()) != trial::passed();
    if *is_filled && *is_seen {
        note(offset, access, caller, false);
    }
}

/// The first value of the counter at `offset`, if there is one.
pub(super) fn counter(offset: usize) -> Option<u64> {
    all().get(&offset)?.counter
}

/// What a claim has to say of statics, a bit each of [`Corner`].
pub(super) fn corners() -> u32 {
    CORNERS.load(Relaxed)
}

/// Whether all that was changed are counters. Otherwise a counter that starts anew might repeat a key that another static has kept.
pub fn are_counters() -> bool {
    let all = all();
    !all.is_empty() && all.values().all(|word| word.counter.is_some())
}

/// The statics that were changed, in words. Executions that run side by side would meet in them.
pub fn changed() -> Option<String> {
    let names: BTreeSet<String> = all().values().map(|word| format!("`{}`", word.name)).collect();
    let (plural, more) =
        (if names.len() > 1 { "s" } else { "" }, if names.len() > NAMES_MAX { " and more" } else { "" });
    let names: Vec<String> = names.into_iter().take(NAMES_MAX).collect();
    (!names.is_empty()).then(|| format!("the static{plural} {}{more}", names.join(", ")))
}
