//! The deviations that an execution offers to the search, one for each place (`history/places.rs`) in which a step races.
//!
//! A place is known by its address, which differs from build to build. So no random draw and no order depends on that address.
//!
//! The step to delay is drawn by *kind* first, where processes that begin at the same line are of one kind. If a delay
//! shows that an earlier step races too, the simulator offers that step instead. The log of a long execution keeps a
//! sample of the calls that repeat, so it still has every place.
//!
//! Each offer has a [`Relevance`]. For each line that overlaps (`history/overlaps.rs`), its first place belongs to the baseline.

use crate::{
    history::{
        History,
        log::Entry,
        places::{CRATE, OWN, RESUME, Racing},
        table::{self, Table},
    },
    scheduler::{Scheduler, lateness},
    wire::{Candidate, Fact, Kind, LATENESS, Relevance, Reply, Site, Switch, WITHIN_CALL, delay, mix},
};
use std::{
    cell::LazyCell,
    collections::{BTreeMap, BTreeSet},
};

/// Each of the first polls of a timeout is a place, since the future under it is at another await. The last place stands for the rest.
const CANCELLATION: u32 = 2 * OWN;
const CANCELLATION_PLACES: u64 = 8;

/// Later operations of one call share a place.
const WITHIN_CALL_MAX: u64 = 8;

/// From this many processes of one kind on, one delay at a place does little: the next process does the same.
const CROWD: usize = 2;

/// The steps of an execution at one place.
struct Visits<'a> {
    first: &'a Entry,
    /// The one with the highest lot. A request that overlaps comes before any that does not.
    drawn: (u64, &'a Entry),
    /// The highest of any step.
    relevance: Relevance,
    steps: u32,
    /// The first few of the first one's kind.
    processes: Vec<u32>,
}

/// A finished execution, as far as its offers depend on it.
pub(crate) struct Offers<'a> {
    pub(crate) scheduler: &'a Scheduler,
    /// The entries of the log after the test's set-up.
    pub(super) explored: &'a [Entry],
    /// The step of the last deviation, or 0. The schedule without that deviation has offered all that was known before it.
    pub(super) last_deviation: u32,
}

impl<'a> Offers<'a> {
    pub(super) fn new(scheduler: &'a Scheduler) -> Self {
        let History { log, taken, .. } = &scheduler.history;
        Self {
            scheduler,
            explored: &log.entries[log.set_up..],
            last_deviation: taken.last().map_or(0, |taken| taken.step),
        }
    }
}

impl Offers<'_> {
    pub(super) fn deviations_before(&self, entry: &Entry) -> usize {
        self.scheduler.history.taken.partition_point(|taken| taken.step < entry.step)
    }

    /// For each of the `entries`, the races that are news.
    fn racing(&self, entries: &[Entry]) -> Vec<Racing> {
        // For each process, the call and the line in which a later step races, and the line in which a later step overlaps.
        let mut ahead = vec![(None, None, None); self.scheduler.processes.len()];
        // A sweep does not extend an earlier schedule, so none of its races has been reported yet.
        let since = if self.scheduler.schedule.sweep.is_empty() { self.last_deviation } else { 0 };
        let mut is_last = true;
        let look = |entry: &Entry| {
            // A step's rival may be unseen: a timer, or what a process that is still ready at the end would have done.
            let is_end = entry.kind.is_operation() && entry.kind != Kind::Count && std::mem::take(&mut is_last);
            let has_unseen_rival = is_end || entry.may_stall() && entry.kind != Kind::Count;
            let step = entry.rival > since || entry.too_late > 0 || has_unseen_rival && entry.step > since;
            if matches!(entry.kind, Kind::Count | Kind::Note | Kind::Spawns | Kind::Begins | Kind::Print | Kind::Panic)
            {
                return Racing { step, ..Racing::default() };
            }
            let ((call, line, overlapping), Site { caller, own, .. }) =
                (&mut ahead[entry.process as usize], entry.site);
            let has_own_rival = entry.kind != Kind::Choice && entry.relevance == Relevance::Baseline;
            let overlaps = has_own_rival || is_end && entry.has_own_bystander || entry.may_stall();
            let overlaps = own != 0 && (overlaps || *overlapping == Some(own));
            let racing =
                Racing { step, call: step || *call == Some(caller), line: step || *line == Some(own), overlaps };
            let is_within = !matches!(entry.kind, Kind::Resume | Kind::End | Kind::Deviation);
            *call = (racing.call && is_within && !entry.is_new_call).then_some(caller);
            *line = (racing.line && is_within && !entry.is_new_line).then_some(own);
            *overlapping = (overlaps && is_within && !entry.is_new_line).then_some(own);
            racing
        };
        let mut answers: Vec<Racing> = entries.iter().rev().map(look).collect();
        answers.reverse();
        answers
    }

    /// What a deviation at `entry` has to do with the workspace's code.
    fn relevance(&self, entry: &Entry, racing: Racing) -> Relevance {
        let of_delay = match entry.kind {
            Kind::Choice => entry.relevance,
            _ if racing.overlaps || entry.too_late > 0 && entry.site.own != 0 => Relevance::Baseline,
            _ => Relevance::Dependency,
        };
        match entry.is_expiry() {
            _ if !self.scheduler.finds_overlaps() => Relevance::Dependency,
            true if entry.site.is_direct() => Relevance::Baseline,
            false
                if !self.scheduler.schedule.settings.has_lateness()
                    || self.scheduler.history.overlaps.may_miss_own_timer(entry) =>
            {
                of_delay
            }
            _ => Relevance::Dependency,
        }
    }

    /// By place, weight, whether the delay comes after the operation, and the number of deviations before it.
    fn visits(&self, salt: u64) -> Table<(u64, u32, bool, usize), Visits<'_>> {
        let entries = self.explored;
        let (mut within_call, mut places) = (vec![0; self.scheduler.processes.len()], table::with_room());
        let (kind, mut expiries) = (|entry: &Entry| self.kind_of(entry), BTreeMap::new());
        for (entry, racing) in entries.iter().zip(self.racing(entries)) {
            let nth = &mut within_call[entry.process as usize];
            if entry.is_new_call || entry.kind == Kind::Resume {
                *nth = 0;
            }
            let mut before = entry.place(racing, *nth).map(|(place, weight)| (place, weight, false));
            if let Some((place, ..)) = before.as_mut().filter(|_| entry.is_expiry()) {
                let polls: &mut u64 = expiries.entry(*place).or_default();
                *polls = CANCELLATION_PLACES.min(*polls + 1);
                *place = mix(*place, *polls);
            }
            let is_followed = (entry.hides_more || entry.may_guard_memory) && racing.step;
            // Dependencies have many atomics, so only samples try a delay after each.
            let weight = if entry.hides_more || entry.site.is_direct() { CRATE } else { WITHIN_CALL };
            let after = is_followed.then(|| (entry.place_after(), weight, true));
            let is_open = entry.alternatives > 0 && (entry.kind != Kind::Choice || entry.step > self.last_deviation);
            let relevance = if is_open { self.relevance(entry, racing) } else { Relevance::Dependency };
            for (place, weight, is_after) in before.into_iter().chain(after).filter(|_| is_open) {
                let new = || Visits { first: entry, drawn: (0, entry), relevance, steps: 0, processes: Vec::new() };
                let Visits { first, drawn, relevance: highest, steps, processes } =
                    places.entry((place, weight, is_after, self.deviations_before(entry))).or_insert_with(new);
                // A kind is drawn first, so that one task has the chance of a hundred that run other code.
                let of_kind = mix(salt ^ u64::from(first.step), kind(entry).into());
                let lot = of_kind << 48 | mix(salt, entry.step.into()) >> 16;
                let rank = |(lot, entry): &(u64, &Entry)| (entry.is_request.then_some(entry.relevance), *lot);
                (*drawn, *highest) = (std::cmp::max_by_key(*drawn, (lot, entry), rank), relevance.max(*highest));
                *steps += 1;
                if processes.len() < CROWD && kind(first) == kind(entry) && !processes.contains(&entry.process) {
                    processes.push(entry.process);
                }
            }
            *nth = WITHIN_CALL_MAX.min(*nth + u64::from(entry.rival > 0 || entry.too_late > 0));
        }
        places
    }

    /// For each word, the last step there of each kind of process.
    fn last_uses(&self) -> Table<usize, BTreeMap<u32, u32>> {
        let mut uses: Table<_, BTreeMap<_, _>> = Table::default();
        for entry in
            self.scheduler.history.log.entries.iter().filter(|entry| matches!(entry.kind, Kind::Read | Kind::Write))
        {
            uses.entry(entry.address).or_default().insert(self.kind_of(entry), entry.step);
        }
        uses
    }

    fn kind_of(&self, entry: &Entry) -> u32 {
        self.scheduler.processes[entry.process as usize].kind
    }

    /// The places in the order of their first steps. Of those on one line, only the first keeps [`Relevance::Baseline`].
    fn ranked_visits(&self) -> Vec<((u64, u32, bool, usize), Visits<'_>)> {
        let salt = self
            .scheduler
            .history
            .taken
            .iter()
            .fold(self.scheduler.schedule.seed, |salt, taken| mix(salt, taken.step.into()));
        let (mut places, mut lines) = (Vec::from_iter(self.visits(salt)), BTreeSet::new());
        places.sort_by_key(|((_, _, is_after, _), visits)| (visits.first.step, *is_after));
        for ((_, weight, is_after, _), Visits { drawn: (_, entry), relevance, .. }) in &mut places {
            // Each other choice, such as a fault, has a place of its own for each call.
            if *relevance != Relevance::Baseline || entry.kind == Kind::Choice && !entry.is_expiry() {
                continue;
            }
            let is_within_call =
                *is_after || *weight == WITHIN_CALL && !self.scheduler.schedule.settings.has_lateness();
            if is_within_call || !lines.insert((entry.site.own, entry.is_expiry())) {
                *relevance = if *weight == OWN { Relevance::Workspace } else { Relevance::Dependency };
            }
        }
        places
    }

    /// The candidates, and whether they show an overlap.
    pub(super) fn offers(&self) -> Vec<Reply> {
        let candidates = self.candidates();
        // With a late task, a sleep belongs to the baseline although it overlaps with nothing.
        let overlaps = !self.scheduler.schedule.settings.has_lateness()
            && candidates.iter().any(|it| !it.is_choice && it.relevance == Relevance::Baseline);
        let fact = overlaps.then(|| Reply::Fact(Fact::Overlaps.into()));
        candidates.into_iter().map(Reply::Candidate).chain(fact).collect()
    }

    /// One random step for each place.
    fn candidates(&self) -> Vec<Candidate> {
        let (mut candidates, last_uses) = (Vec::new(), LazyCell::new(|| self.last_uses()));
        for ((place, weight, is_after, after), visits) in self.ranked_visits() {
            let Visits { first, drawn: (lot, entry), relevance, steps, processes } = visits;
            // A slow test may get only one schedule for this line, so the first caller lets all others pass there.
            let is_decisive = self.scheduler.schedule.settings.is_generated()
                && relevance == Relevance::Baseline
                && entry.kind != Kind::Choice;
            let (lot, entry) = if is_decisive { (0, first) } else { (lot, entry) };
            let (is_choice, step) = (entry.kind == Kind::Choice, entry.step);
            let mut offer = |place, weight, steps, relevance, deviation| {
                candidates.push(Candidate { place, weight, steps, after, is_choice, relevance, step, deviation });
            };
            // A sweep has too many deviations to be extended. It only names the user's lines that race, for the next sweep.
            if !self.scheduler.schedule.sweep.is_empty() {
                if weight == OWN && !is_choice {
                    offer(place, weight, steps, relevance, self.scheduler.deviation(entry, delay::LONG));
                }
                continue;
            }
            if after == 0 && self.scheduler.schedule.settings.has_lateness() {
                // Other searches have tried the schedules in which nobody is late. If this execution has a lateness, the offer replaces it.
                if entry.is_expiry() {
                    offer(place, CANCELLATION, steps, relevance, self.scheduler.deviation(entry, 1));
                } else if (!is_choice || entry.is_request) && !is_after && self.scheduler.has(Switch::SlowTasks) {
                    let lateness = match entry.too_late {
                        // A test in a suite may get only this one lateness at the line, and the longest shows the most.
                        0 if relevance == Relevance::Baseline => LATENESS,
                        too_late @ 1.. if lot % 3 > 0 => too_late,
                        _ => lateness::drawn(lot),
                    };
                    offer(place, weight, steps, relevance, self.scheduler.deviation(entry, delay::LATE + lateness));
                }
                continue;
            }
            let alternative = match lot % 4 {
                _ if is_after => delay::AFTER,
                // A long delay shows the most.
                0 | 1 if !is_choice => delay::LONG,
                2 if entry.kind.is_operation() && entry.rival > 0 => delay::UNTIL_PASSED,
                _ => 1 + (lot >> 2) as u32 % u32::from(entry.alternatives),
            };
            offer(place, weight, steps, relevance, self.scheduler.deviation(entry, alternative));
            let (relevance, each_time) = (relevance.min(Relevance::Workspace), mix(place, delay::EACH_TIME.into()));
            if weight == OWN && first.rival > 0 && after == 0 {
                offer(
                    each_time,
                    WITHIN_CALL,
                    1,
                    Relevance::Dependency,
                    self.scheduler.deviation(first, delay::EACH_TIME),
                );
            }
            if processes.len() == CROWD && weight == OWN && !is_choice {
                // Holding a crowd shows most if another kind is still to come, so that case has a place of its own.
                let mut uses = last_uses.get(&first.address).into_iter().flatten();
                let is_followed = uses.any(|(kind, step)| *kind != self.kind_of(first) && *step > first.step);
                let weight = if is_followed { OWN } else { RESUME };
                offer(
                    mix(place, (delay::ALL + weight).into()),
                    weight,
                    1,
                    relevance,
                    self.scheduler.deviation(first, delay::ALL),
                );
            }
        }
        candidates
    }
}
