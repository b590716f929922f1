//! Records what a test shares with the other tests of its binary (`wire/pairs.rs`). `turns/shared.rs` reports the uses.
//!
//! The default schedule records the test's footprint. The narrated execution of a pair records instead which things the test has used
//! after its partner had changed them, so that a report can name the cause.

use crate::{
    history::table::Table,
    scenario::Text,
    scheduler::Scheduler,
    wire::{Fact, Facts, Limits, MILLISECOND, Settings, SharedKind, SharedUse, Site, Switch, Taken, Usage},
};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, BTreeSet},
};

/// A footprint has at most this many things of one kind, and this many uses of one thing.
const THINGS_MAX: usize = 128;
const USES_MAX: usize = 6;

/// A report names at most this many things.
const DISTURBANCES_MAX: usize = 3;

/// An atomic within this many bytes after the count of an `Arc` is taken to lie in that `Arc`.
const ARC_BYTES: usize = 64;

/// A change counts as interrupted if a delay follows within this many steps.
const STEPS_TO_DELAY: u32 = 2;

/// Who has used a thing, where and when.
#[derive(Clone, Copy)]
pub(crate) struct User {
    site: Site,
    step: u32,
    milliseconds: u32,
    is_partner: bool,
}

impl User {
    /// The running process, at this `site`.
    pub(crate) fn at(scheduler: &mut Scheduler, site: Site) -> Self {
        let milliseconds = u32::try_from(scheduler.clock.now() / MILLISECOND).unwrap_or(u32::MAX);
        Self { site, step: scheduler.steps, milliseconds, is_partner: scheduler.me().is_partner }
    }
}

type Use = (Usage, User);

struct Thing {
    kind: SharedKind,
    name: String,
    uses: Vec<Use>,
    partners_change: Option<Use>,
    /// A change by the partner, and the test's latest use after that change.
    disturbance: Option<[Use; 2]>,
}

impl Thing {
    fn record(&self, (usage, User { site, milliseconds, .. }): Use) -> SharedUse {
        SharedUse { kind: self.kind, name: Text(self.name.clone()), usage, site, milliseconds }
    }
}

/// An atomic within a static.
struct Word {
    thing: usize,
    /// The first byte of the word and its reader, if the last operation was a read.
    read: Option<(u8, User)>,
}

#[derive(Default)]
#[expect(clippy::struct_excessive_bools, reason = "independent flags")]
pub(crate) struct Footprint {
    pub(crate) is_recorded: bool,
    is_of_pair: bool,
    /// Once the test has changed a variable, each use of any variable is a step. A pair has those steps from the start.
    pub(crate) changed_variables: BTreeSet<String>,
    /// The same holds for the current directory.
    pub(crate) has_changed_directory: bool,
    /// The test has asked which descriptors are open, so each `close` is a step from now on.
    pub(crate) has_looked_at_descriptors: bool,
    things: Vec<Thing>,
    by_name: BTreeMap<SharedKind, BTreeMap<String, usize>>,
    /// By address. An address has `None` if it belongs to no static of the program.
    words: Table<usize, Option<Word>>,
    /// For each process whose latest atomic operation has read a static: that static, and the site of the read.
    after_static: Table<usize, (usize, Site)>,
    /// By the address of its count, the static to which an `Arc` belongs.
    arcs: BTreeMap<usize, usize>,
    /// The disturbances at the test's latest panic. Its unwinding may use further things.
    at_panic: Option<Vec<SharedUse>>,
}

impl Footprint {
    pub(crate) fn new(settings: &Settings, limits: Limits) -> Self {
        let is_of_pair = settings.pair.is_some();
        let is_recorded =
            if is_of_pair { limits.is_narrated } else { limits.is_profiled && !settings.has(Switch::NoOtherTests) };
        Self { is_recorded, is_of_pair, ..Self::default() }
    }

    fn thing(&mut self, kind: SharedKind, name: &str) -> Option<usize> {
        let known = self.by_name.entry(kind).or_default();
        if !known.contains_key(name) && (known.len() < THINGS_MAX || self.is_of_pair) {
            known.insert(name.to_owned(), self.things.len());
            let name = name.to_owned();
            self.things.push(Thing { kind, name, uses: Vec::new(), partners_change: None, disturbance: None });
        }
        known.get(name).copied()
    }

    fn add_use(&mut self, thing: usize, new @ (usage, user): Use) {
        let Thing { kind, uses, partners_change, disturbance, .. } = &mut self.things[thing];
        if user.is_partner {
            // Locking a mutex writes to it even if the partner only reads the data. The report therefore names the partner's first
            // change of a static since the test last used it, and ignores the changes that follow.
            let is_seen = |(_, it): Use| disturbance.is_some_and(|[_, (_, test)]| test.step > it.step);
            let is_static = matches!(kind, SharedKind::Static | SharedKind::ForeignStatic);
            let is_kept = |change: Use| is_static && change.0 == Usage::Changes && !is_seen(change);
            if usage != Usage::Reads && !partners_change.is_some_and(is_kept) {
                *partners_change = Some(new);
            }
        } else if self.is_of_pair {
            // Once the test has read an environment variable that its partner changed, the report names that read. A later write,
            // such as a drop guard that restores the old value, must not replace it.
            let has_read = *kind == SharedKind::Variable && disturbance.is_some_and(|[_, (it, _)]| it == Usage::Reads);
            let is_affected = usage == Usage::Reads || *kind != SharedKind::Descriptors && !has_read;
            *disturbance = partners_change.filter(|_| is_affected).map(|change| [change, new]).or(*disturbance);
        } else if uses.iter().all(|(its_usage, it)| (*its_usage, it.site.caller) != (usage, user.site.caller))
            && uses.iter().filter(|(its_usage, _)| *its_usage == usage).count() < USES_MAX
        {
            uses.push(new);
        }
    }

    /// The `user` uses the thing of this `kind` and `name`.
    pub(crate) fn add(&mut self, kind: SharedKind, name: &str, usage: Usage, user: User) {
        if self.is_recorded
            && let Some(thing) = self.thing(kind, name)
        {
            self.add_use(thing, (usage, user));
        }
    }

    /// The `process` makes an atomic operation on the word at `address` in the executable, whose first byte has this `value`.
    /// `name` gives the kind and the name of the static there, if the program has one.
    pub(crate) fn add_static(
        &mut self,
        (address, value): (usize, u8),
        name: impl FnOnce() -> Option<(SharedKind, &'static str)>,
        (usage, user): Use,
        process: usize,
    ) {
        if !self.words.contains_key(&address) {
            let word = name().and_then(|(kind, name)| self.thing(kind, name)).map(|thing| Word { thing, read: None });
            self.words.insert(address, word);
        }
        self.notice_change(address, value);
        self.after_static.remove(&process);
        if let Some(Some(Word { thing, read })) = self.words.get_mut(&address) {
            *read = (usage == Usage::Reads).then_some((value, user));
            let thing = *thing;
            self.after_static.extend((usage == Usage::Reads).then_some((process, (thing, user.site))));
            self.add_use(thing, (usage, user));
        }
    }

    /// The `process` makes an atomic operation outside the statics. If it has just read a static, the memory is taken to belong to that
    /// static, as the mutex in a `LazyLock<Arc<Mutex<_>>>` does. The use has the line that names the static.
    pub(crate) fn add_other_memory(&mut self, address: usize, (usage, user): Use, process: usize) {
        if let Some((thing, site)) = self.after_static.remove(&process) {
            self.add_use(thing, (usage, User { site, ..user }));
        } else if let Some((_, &thing)) = self.arcs.range(address.saturating_sub(ARC_BYTES)..=address).next_back() {
            self.add_use(thing, (usage, user));
        }
    }

    /// Records that the `process` changes the reference count of an `Arc` at `address`. If its previous atomic operation read a
    /// static, we assume that it is cloning an `Arc` stored there, and count later uses of that `Arc` as uses of the static.
    pub(crate) fn add_count(&mut self, address: usize, process: usize) {
        self.arcs.extend(self.after_static.remove(&process).map(|(thing, _)| (address, thing)));
    }

    /// The addresses of the words whose last operation was a read.
    pub(crate) fn read_words(&self) -> Vec<usize> {
        let was_read = |(address, word): (&usize, &Option<Word>)| word.as_ref()?.read.map(|_| *address);
        self.words.iter().filter_map(was_read).collect()
    }

    /// std sets a `Once` in code without hooks. So if the word at `address` has another `value` than its last reader has found, that
    /// reader has initialised the static.
    pub(crate) fn notice_change(&mut self, address: usize, value: u8) {
        if let Some(Some(Word { thing, read })) = self.words.get_mut(&address)
            && let Some((_, reader)) = read.take_if(|(before, _)| *before != value)
        {
            let thing = *thing;
            self.add_use(thing, (Usage::Initialises, reader));
        }
    }

    /// Among statics, one that the partner has changed just before one of the `delays` comes first.
    fn disturbances(&self, delays: &[Taken]) -> Vec<SharedUse> {
        let is_before_delay = |step| delays.iter().any(|delay| (step..=step + STEPS_TO_DELAY).contains(&delay.step));
        let mut all: Vec<_> = self.things.iter().filter_map(|it| Some((it, it.disturbance?))).collect();
        all.sort_by_key(|(thing, [change, (_, user)])| {
            let rank = thing.record(*change).rank();
            (rank > 0, !is_before_delay(change.1.step), rank, Reverse(user.step))
        });
        all.into_iter().take(DISTURBANCES_MAX).flat_map(|(thing, uses)| uses.map(|it| thing.record(it))).collect()
    }

    /// The test panics.
    pub(crate) fn keep_disturbances(&mut self, delays: &[Taken]) {
        self.at_panic = Some(self.disturbances(delays));
    }

    pub(crate) fn report(&self, delays: &[Taken], facts: &mut Facts) {
        if self.is_recorded && self.is_of_pair {
            facts.set(Fact::Disturbances, &self.at_panic.clone().unwrap_or_else(|| self.disturbances(delays)));
        } else if self.is_recorded {
            let uses = self.things.iter().flat_map(|thing| thing.uses.iter().map(|it| thing.record(*it)));
            facts.set(Fact::Footprint, &uses.collect());
        }
    }
}
