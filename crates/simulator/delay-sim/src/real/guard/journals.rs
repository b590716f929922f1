//! Keeps a journal (`places/journal.rs`) for each command that is being followed, and adds each changing call to the journal of the
//! command that makes it.

use super::{exempt, judge};
use crate::{
    machine::frames,
    places::{
        journal::Journal,
        judge::{Access, Changed, Denial, Effect, Judge},
    },
    scenario::Text,
    wire::{Change, ChangedFile, mix_bytes},
};
use std::{
    collections::BTreeMap,
    path::PathBuf,
    sync::{
        Mutex, MutexGuard, PoisonError,
        atomic::{AtomicU32, Ordering::Relaxed},
    },
};

pub(crate) const CHANGES_OTHER_FILES: &str = "it changes a real file outside TMPDIR";

/// By the number of the command.
static JOURNALS: Mutex<BTreeMap<u32, Journal>> = Mutex::new(BTreeMap::new());

/// The command of the running process or 0, and the place in the workspace's code of the last call on a file. The guard lies below the
/// simulation, so it cannot ask the scheduler for these.
static COMMAND: AtomicU32 = AtomicU32::new(0);
static SITE: AtomicU32 = AtomicU32::new(0);

fn journals() -> MutexGuard<'static, BTreeMap<u32, Journal>> {
    JOURNALS.lock().unwrap_or_else(PoisonError::into_inner)
}

#[inline]
pub(crate) fn set_running_command(command: u32) {
    COMMAND.store(command, Relaxed);
}

pub(crate) fn set_site(site: u32) {
    SITE.store(site, Relaxed);
}

pub(crate) fn begin(command: u32, is_for_trial: bool) {
    journals().insert(command, Journal::new(is_for_trial));
}

/// The `judge` has allowed a call with this `access` to a `name`. Fails if the call would give a trial a real effect.
pub(super) fn before_call(judge: &Judge, name: (i32, &[u8]), access: Access) -> Result<(), Denial> {
    let (command @ 1.., true) = (COMMAND.load(Relaxed), access.may_change()) else { return Ok(()) };
    let mut journals = journals();
    let Some(journal) = journals.get_mut(&command) else { return Ok(()) };
    match judge.changed(name, access) {
        Changed::Nothing => {}
        Changed::Private(real) => {
            let is_rename = access.effect == Effect::Moves;
            let caller = is_rename.then(|| frames::own_calls().into_iter().nth_back(1)).flatten().unwrap_or(0);
            journal.before_change(&real, access, Change { site: SITE.load(Relaxed), is_rename, caller });
        }
        Changed::Real if journal.is_for_trial => return Err(Denial::Unsafe(CHANGES_OTHER_FILES.to_owned())),
        Changed::Real => journal.has_other_changes = true,
    }
    Ok(())
}

/// Stops following a `command`, and returns its journal.
pub(crate) fn take(command: u32) -> Journal {
    journals().remove(&command).unwrap_or_default()
}

/// The first run of the trial of a `command` has ended.
pub(crate) fn mark_halfway(command: u32) {
    exempt(|| journals().get_mut(&command).map(Journal::mark_halfway));
}

/// The files that the trial of a `command` has changed.
pub(crate) fn finish_trial(command: u32) -> Vec<ChangedFile> {
    let Some(judge) = judge() else { return Vec::new() };
    let described = |(real, mut file): (PathBuf, ChangedFile)| {
        let path = judge.visible(real);
        let temporary = path.strip_prefix(&judge.places.scratch).ok();
        if temporary.or_else(|| judge.places.below_target_tmpdir(&path)).is_none() {
            for contents in [&mut file.before, &mut file.halfway, &mut file.after] {
                contents.text = Text::default();
            }
        }
        // Each process of the test has a `TMPDIR` with another name.
        let key = temporary.map_or_else(|| path.clone(), |below| below.iter().skip(1).collect());
        let key = mix_bytes(0, key.as_os_str().as_encoded_bytes());
        ChangedFile { key, name: Text(judge.places.shown_to_test(&path)), ..file }
    };
    exempt(|| take(command).finish().map(described).collect())
}
