//! The steps at what all threads of a process share: statics, environment variables, the current directory, the numbers of descriptors,
//! fixed ports and paths. Each use also goes into the test's footprint (`devices/footprint.rs`).
//!
//! A variable or a `close` becomes a step only once it can race, so most tests have no such steps. Before that, the use counts for the
//! step before it.
//!
//! # Why std's lock is lent
//! std calls `getenv` and `setenv` under a lock. A thread that is delayed in our wrapper would keep the others from the environment, and
//! so hide every race. So for the time of the step, the lock's word is set to "free", as if the thread had not taken the lock yet. This
//! happens only if the word shows one holder and no waiter, and std has made the call, so that the holder is the running thread.

use super::{LOG_FILTER, Sim};
use crate::{
    devices::footprint::User,
    history::{labels::name_at, races::Use},
    machine::frames::{self, Call},
    real::files::absolute,
    scheduler::{pair, programs::TEST},
    wire::{Code, ENVIRONMENT_LOCK, FILES, FOREIGN_MARK, Fact, Kind, PROCESS_ID, SharedKind, Site, Usage, mix_bytes},
};
use std::{
    env,
    ops::Range,
    path::{Path, PathBuf},
    ptr,
    sync::{
        OnceLock,
        atomic::{AtomicU32, Ordering::Relaxed},
    },
};

/// The states of std's `RwLock` with one reader and with a writer.
const HELD: [u32; 2] = [1, (1 << 30) - 1];

/// std reads each of these once for the whole process, at a panic or at the start of a thread.
const STD_VARIABLES: [&str; 3] = ["RUST_BACKTRACE", "RUST_LIB_BACKTRACE", "RUST_MIN_STACK"];

/// The statics of the test binary.
struct Statics {
    image: Range<usize>,
    /// The text of the file of [`STATICS_EXTENSION`](crate::wire::STATICS_EXTENSION).
    list: &'static [u8],
    environment_lock: Option<&'static AtomicU32>,
}

static STATICS: OnceLock<Statics> = OnceLock::new();

/// Takes the `list` of the statics, which is empty in a build without a map.
pub(crate) fn set_statics(list: &'static [u8]) {
    let image = frames::image();
    let mut lines = str::from_utf8(list).unwrap_or_default().lines();
    let offset = lines.find_map(|line| line.strip_suffix(ENVIRONMENT_LOCK)?.trim_end().parse::<usize>().ok());
    // SAFETY: the symbol is a static of the executable, and begins with the lock's state, which is an atomic of this type.
    let environment_lock = offset.map(|offset| unsafe { &*ptr::with_exposed_provenance(image.start + offset) });
    STATICS.get_or_init(|| Statics { image, list, environment_lock });
}

/// A number for a thing that is no address of memory.
fn word(kind: SharedKind, name: &str) -> usize {
    mix_bytes(kind as u64, name) as usize | 1 << 63
}

/// The site of the present call. An incident has none, because it has to take the same steps in a build that cannot tell sites.
fn site(sim: &Sim) -> Site {
    if sim.scheduler.is_incident { Site::default() } else { frames::site() }
}

/// The running process uses a thing at this `site`. Uses by the runtime and by libtest do not count.
pub(crate) fn note(sim: &mut Sim, kind: SharedKind, name: &str, usage: Usage, site: Site) {
    // A program has an environment and a directory of its own, but inherits both.
    let is_private = sim.programs.running != TEST && usage == Usage::Changes && kind != SharedKind::Path;
    if site.caller != 0 && !is_private {
        sim.devices.footprint.add(kind, name, usage, User::at(sim.scheduler, site));
    }
}

/// Whether the operations of a logger on its statics can race. `tracing` decides for the whole process whether a call site is wanted,
/// which goes wrong only if threads have different subscribers.
pub(crate) fn logging_races(sim: &Sim, address: usize) -> bool {
    (sim.scheduler.facts.has(Fact::ScopesSubscriber) || sim.scheduler.facts.has(Fact::HasPartner))
        && !sim.scheduler.is_incident
        && STATICS.get().is_some_and(|statics| statics.image.contains(&address))
}

/// The running process is about to make an atomic operation in this `call`, on a word whose first byte has this `value`.
pub(crate) fn note_atomic(sim: &mut Sim, call: Call, (address, value): (usize, u8), usage: Use) {
    let Some(Statics { image, list, .. }) = STATICS.get() else { return };
    if call.site.caller == 0 || call.purpose == Some(Code::Parking) || sim.programs.running != TEST {
        return;
    }
    if call.purpose == Some(Code::Refcount) {
        return sim.devices.footprint.add_count(address, sim.scheduler.current);
    }
    let new = (if usage == Use::Read { Usage::Reads } else { Usage::Changes }, User::at(sim.scheduler, call.site));
    let is_filter = address == LOG_FILTER.load(Relaxed);
    if is_filter && usage == Use::Read {
        // Without a subscriber, a log line only reads the level filter. Beside a test that has a subscriber, the same line would
        // also update `tracing`'s cache of call sites, so it is recorded as a change of that cache.
        sim.devices.footprint.add(SharedKind::CallSite, &call.site.caller.to_string(), Usage::Changes, new.1);
    }
    if image.contains(&address) {
        let is_in_pair = pair::of(sim.scheduler).is_some();
        let thing = || {
            let name = name_at(list, (address - image.start) as u32).filter(|name| !name.is_empty())?;
            // The footprint already has an entry for each log line, so it leaves out `tracing`'s own statics for call sites.
            if name.ends_with("CALLSITE") || name.contains("tracing_core::callsite::") {
                return (is_in_pair && name.ends_with("CALLSITE")).then_some((SharedKind::CallSite, name));
            }
            let kind = match name.strip_prefix(FOREIGN_MARK) {
                _ if call.is_logging || is_filter => SharedKind::Logger,
                Some(_) => SharedKind::ForeignStatic,
                None => SharedKind::Static,
            };
            Some((kind, name.trim_start_matches(FOREIGN_MARK)))
        };
        sim.devices.footprint.add_static((address, value), thing, new, sim.scheduler.current);
    } else {
        sim.devices.footprint.add_other_memory(address, new, sim.scheduler.current);
    }
}

/// The execution ends. Finds the statics that the test has initialised and has not used again.
pub(super) fn find_initialised_statics(sim: &mut Sim) {
    for address in sim.devices.footprint.read_words() {
        // SAFETY: the address is that of an atomic in a static, and no other thread is running.
        let value = unsafe { ptr::with_exposed_provenance::<u8>(address).read_volatile() };
        sim.devices.footprint.notice_change(address, value);
    }
}

/// Takes a step on a `word`, during which other threads can use the environment.
fn step_outside_lock(sim: &mut Sim, kind: Kind, site: Site, word: usize) {
    let lock = STATICS.get().and_then(|statics| statics.environment_lock);
    let Some((lock, held)) = lock.map(|lock| (lock, lock.load(Relaxed))) else { return };
    if !HELD.contains(&held) || !frames::is_called_by_std() {
        return;
    }
    lock.store(0, Relaxed);
    sim.point(kind, Some(site), word);
    // Another thread may hold the lock while it starts a child process.
    while lock.load(Relaxed) != 0 {
        sim.give_way();
    }
    lock.store(held, Relaxed);
}

/// The running process is about to read or change the environment variable with this `name`.
pub(crate) fn before_variable_use(sim: &mut Sim, name: &str, usage: Usage) {
    let site = site(sim);
    if site.caller == 0 || STD_VARIABLES.contains(&name) {
        return;
    }
    let (kind, word_use) = if usage == Usage::Reads { (Kind::Read, Use::Read) } else { (Kind::Write, Use::Write) };
    let (word, is_in_test) = (word(SharedKind::Variable, name), sim.programs.running == TEST);
    let changed = &mut sim.devices.footprint.changed_variables;
    changed.extend((is_in_test && usage == Usage::Changes).then(|| name.to_owned()));
    if is_in_test && (!changed.is_empty() || pair::of(sim.scheduler).is_some()) {
        step_outside_lock(sim, kind, site, word);
        let log = &mut sim.scheduler.history.log;
        if sim.scheduler.limits.is_narrated && log.entries.last().is_some_and(|it| it.address == word) {
            log.texts.insert(log.entries.len() - 1, format!("`{}`", name.escape_debug()));
        }
    }
    if is_in_test || usage == Usage::Reads {
        sim.touch(word, word_use);
    }
    note(sim, SharedKind::Variable, name, usage, site);
}

/// The running process is about to read or change the current directory.
pub(crate) fn before_directory_use(sim: &mut Sim, usage: Usage) {
    if sim.programs.running != TEST {
        return;
    }
    let (site, word) = (site(sim), word(SharedKind::Directory, ""));
    sim.devices.footprint.has_changed_directory |= usage == Usage::Changes;
    if site.caller != 0 && (sim.devices.footprint.has_changed_directory || pair::of(sim.scheduler).is_some()) {
        sim.point(if usage == Usage::Reads { Kind::Read } else { Kind::Write }, Some(site), word);
    }
    sim.touch(word, if usage == Usage::Reads { Use::Read } else { Use::Write });
    // Each relative path depends on the directory.
    if usage == Usage::Changes {
        sim.touch(FILES, Use::Write);
    }
    note(sim, SharedKind::Directory, "", usage, site);
}

/// The running process is about to take or to free the number of a descriptor. Two such changes do not race with each other.
pub(crate) fn changes_descriptors(sim: &mut Sim) {
    if sim.devices.footprint.has_looked_at_descriptors {
        sim.touch(word(SharedKind::Descriptors, ""), Use::Count);
    }
}

/// The same for a new descriptor, whose number another test may still know as a closed one.
pub(crate) fn opens_descriptor(sim: &mut Sim) {
    changes_descriptors(sim);
    if sim.devices.footprint.is_recorded {
        note(sim, SharedKind::Descriptors, "", Usage::Changes, frames::site());
    }
}

/// The running process is about to close a file.
pub(crate) fn before_close(sim: &mut Sim) {
    if sim.devices.footprint.has_looked_at_descriptors {
        sim.point(Kind::Write, Some(frames::site()).filter(|site| site.caller != 0), word(SharedKind::Descriptors, ""));
    }
}

/// The running process is about to ask whether a descriptor is open, or for a list of them.
pub(crate) fn before_look_at_descriptors(sim: &mut Sim) {
    let (site, word) = (site(sim), word(SharedKind::Descriptors, ""));
    if site.caller != 0 && sim.programs.running == TEST {
        sim.devices.footprint.has_looked_at_descriptors = true;
        sim.point(Kind::Read, Some(site), word);
        sim.touch(word, Use::Read);
        note(sim, SharedKind::Descriptors, "", Usage::Reads, site);
    }
}

/// The name of the file at an absolute `path`, which is the same for all tests if they would use one file under `cargo test`.
fn common_name(path: &Path) -> String {
    let in_temporary = path.strip_prefix(env::temp_dir()).map(|rest| Path::new("$TMPDIR").join(rest));
    in_temporary.as_deref().unwrap_or(path).to_string_lossy().replace(&std::process::id().to_string(), PROCESS_ID)
}

/// The running process reads or changes the file at `path`, which begins with `.` if it is relative.
pub(crate) fn note_path(sim: &mut Sim, path: impl FnOnce() -> PathBuf, usage: Usage) {
    if !sim.devices.footprint.is_recorded {
        return;
    }
    let (path, site) = (path(), frames::site());
    if path.starts_with(".") {
        note(sim, SharedKind::Directory, "", Usage::Reads, site);
    }
    // The names of `tempfile` are random. The use of an open file is noted where the test opens that file.
    let is_private = |path: &Path| path.iter().any(|name| name.as_encoded_bytes().starts_with(b".tmp"));
    let is_file =
        |path: &PathBuf| !is_private(path) && !["/proc", "/sys", "/dev"].iter().any(|it| path.starts_with(it));
    if let Some(path) = Some(path).filter(|it| it.parent() != Some(Path::new("/proc/self/fd")))
        && let Some(path) = absolute(&path).filter(is_file)
    {
        note(sim, SharedKind::Path, &common_name(&path), usage, site);
    }
}

/// Whether each file needs a word of its own, because those who race share little else (`conflicts.rs`).
pub(crate) fn tells_files_apart(sim: &Sim) -> bool {
    sim.programs.are_in_use() || pair::of(sim.scheduler).is_some()
}
