//! Chooses the pairs of a run from the footprints of its tests.
//!
//! A test's candidates are the tests of its binary that change a thing which it uses. A binary with thousands of tests has millions of
//! those, so each test considers only a few for each thing: the nearest by name for each line that changes the thing. libtest starts
//! tests in that order, so those are also the ones that overlap. The pairs are then taken by rank until their work is used up, and
//! a pair loses rank for each earlier one with the same thing and the same two lines.

use super::search::Partner;
use crate::search::allowance::WORK_PER_SECOND;
use delay_formats::protocol::{Footprint, Partners};
use delay_sim::wire::{PROCESS_ID, SharedKind, SharedUse, Usage};
use std::collections::{BTreeMap, BTreeSet, HashMap};

/// The budget for all pairs of a run is `WORK_MIN`, plus the work of the tests' own searches divided by `PARTS`.
const WORK_MIN: u64 = 3 * WORK_PER_SECOND;
const PARTS: u64 = 8;

/// For one thing, a test considers this many of the lines that change it, and this many tests on either side for each line.
/// It keeps this many of those tests.
const LINES_MAX: usize = 100;
const TESTS_PER_LINE: usize = 3;
const PARTNERS_PER_THING: u32 = 8;

/// A shared resource of `UNLIKELY_RANK` or above is usually a harmless counter or cache. It gets at most `UNLIKELY_PAIRS_MAX`
/// pairs for the same two source lines, and only until the budget divided by `UNLIKELY_PARTS` has been used.
const UNLIKELY_RANK: u32 = 2;
const UNLIKELY_PAIRS_MAX: u32 = 2;
const UNLIKELY_PARTS: u64 = 4;

/// The start of a pair's process, in steps.
const START_WORK: u64 = 40_000;

/// The search of a pair gets at least and at most the work of this many schedules, depending on how many pairs there are.
const SCHEDULES_MIN: u64 = 12;
const SCHEDULES_MAX: u64 = 200;

/// How the project runs a test among the others.
#[derive(Debug, Clone, Default, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct Isolation {
    /// nextest gives the test a process of its own, so it shares only ports and files.
    pub has_own_process: bool,
    /// No other test runs at the same time.
    pub runs_alone: bool,
    /// The test groups of nextest that it is in.
    pub groups: BTreeSet<String>,
}

impl Isolation {
    fn may_overlap(&self, other: &Self) -> bool {
        !self.runs_alone && !other.runs_alone && self.groups.is_disjoint(&other.groups)
    }
}

/// A test that has no failure of its own.
#[derive(Debug)]
pub struct Member<'a> {
    pub binary: &'a str,
    pub name: &'a str,
    pub footprint: &'a Footprint,
    pub isolation: &'a Isolation,
    /// The test is to get partners. Otherwise it can only be one.
    pub wants_partners: bool,
}

/// The partners of one test.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Chosen {
    pub partners: Vec<Partner>,
    /// The further tests that would be partners, but are excluded or skipped.
    pub left_out: Partners,
}

/// A binary, and a thing within it.
type Thing<'a> = (&'a str, SharedKind, &'a str);

/// A use by one test, and a change of the same thing by another.
struct Candidate<'a> {
    test: usize,
    partner: usize,
    used: &'a SharedUse,
    change: &'a SharedUse,
    /// A penalty in the ranking. It is higher if the test has nearer partners for this resource, or if many tests reach the same lines.
    doubt: u32,
}

/// Whether tests would share this resource even in separate processes, as they do under nextest. That is true of a port,
/// and of a path that does not contain the process id.
fn is_outside_process(SharedUse { kind, name, .. }: &SharedUse) -> bool {
    *kind == SharedKind::Port || *kind == SharedKind::Path && !name.0.contains(PROCESS_ID)
}

/// Whether a change by another test can affect this `used` thing of a `member`.
fn is_exposed(member: &Member<'_>, used: &SharedUse) -> bool {
    match used.kind {
        _ if member.isolation.has_own_process => is_outside_process(used),
        SharedKind::Descriptors => used.usage == Usage::Reads,
        SharedKind::CallSite => member.footprint.scopes_subscriber,
        _ => true,
    }
}

struct Suite<'a> {
    /// By binary and name.
    members: Vec<&'a Member<'a>>,
    uses: &'a [Vec<SharedUse>],
    /// For each thing and each line that changes it: the tests that do so, in their order.
    changes: BTreeMap<Thing<'a>, Vec<Vec<(usize, &'a SharedUse)>>>,
}

impl<'a> Suite<'a> {
    fn new(members: Vec<&'a Member<'a>>, uses: &'a [Vec<SharedUse>]) -> Self {
        let mut by_line = BTreeMap::<_, Vec<_>>::new();
        for (test, uses) in uses.iter().enumerate() {
            for change in uses.iter().filter(|it| it.usage != Usage::Reads) {
                let thing = (members[test].binary, change.kind, change.name.0.as_str());
                by_line.entry((thing, change.site.caller)).or_default().push((test, change));
            }
        }
        let mut changes = BTreeMap::<_, Vec<Vec<(usize, &SharedUse)>>>::new();
        for ((thing, _), tests) in by_line {
            changes.entry(thing).or_default().push(tests);
        }
        // A line that few tests reach says most about those tests.
        for lines in changes.values_mut() {
            lines.sort_by_key(|tests| (tests[0].1.rank(), tests.len()));
        }
        Self { members, uses, changes }
    }

    fn changes_of(&self, test: usize, used: &'a SharedUse) -> &[Vec<(usize, &'a SharedUse)>] {
        self.changes.get(&(self.members[test].binary, used.kind, &used.name.0)).map_or(&[], Vec::as_slice)
    }

    fn candidates(&self, test: usize) -> Vec<Candidate<'a>> {
        let (member, mut candidates, mut things) = (self.members[test], Vec::new(), BTreeSet::new());
        // The last use of a thing is mostly the one that the test checks.
        let uses = self.uses[test].iter().rev().filter(|it| member.wants_partners && is_exposed(member, it));
        for used in uses.filter(|it| things.insert((it.kind, &it.name.0))) {
            let (mut nearest, lines) = (Vec::new(), self.changes_of(test, used));
            // A lookup under a mutex is a change too. It differs from a registration in that many tests share its line.
            let own_lines = lines.iter().filter(|tests| tests.binary_search_by_key(&test, |(it, _)| *it).is_ok());
            let own_crowd = own_lines.map(|tests| tests.len().ilog2()).min().unwrap_or(0);
            for tests in lines.iter().take(LINES_MAX) {
                let at = tests.partition_point(|(other, _)| *other < test);
                let around = &tests[at.saturating_sub(TESTS_PER_LINE)..tests.len().min(at + TESTS_PER_LINE + 1)];
                let others = around.iter().filter(|(other, _)| *other != test);
                nearest.extend(others.map(|&(other, change)| (other, change, tests.len().ilog2())));
            }
            nearest.sort_by_key(|(other, change, crowd)| (change.rank(), *crowd, other.abs_diff(test), *other));
            let mut partners = BTreeSet::new();
            let distinct = nearest.into_iter().filter(|(other, ..)| partners.insert(*other));
            for ((partner, change, crowd), nth) in distinct.zip(0..PARTNERS_PER_THING) {
                candidates.push(Candidate { test, partner, used, change, doubt: nth + crowd.midpoint(own_crowd) });
            }
        }
        candidates
    }

    /// Whether the `partner` changes something within the process that the `test` uses. Under nextest that does no harm, but it would
    /// in a pair, which has only one process.
    fn shares_process_state(&self, test: usize, partner: usize) -> bool {
        let is_likely = |it: &&SharedUse| {
            it.usage == Usage::Changes
                && it.rank() < UNLIKELY_RANK
                && !is_outside_process(it)
                && !matches!(it.kind, SharedKind::Descriptors | SharedKind::CallSite)
        };
        let is_used =
            |change: &SharedUse| self.uses[test].iter().any(|it| (it.kind, &it.name) == (change.kind, &change.name));
        self.uses[partner].iter().filter(is_likely).any(is_used)
    }

    /// How the two tests of a candidate run, unless the project never lets them meet.
    fn partner(&self, &Candidate { test, partner, used, change, .. }: &Candidate<'_>) -> Option<Partner> {
        let [own, other] = [test, partner].map(|it| self.members[it]);
        if own.isolation.has_own_process && self.shares_process_state(test, partner) {
            return None;
        }
        let mut overlaps = vec![(true, 0), (false, 0)];
        // In a further overlap, the test uses the thing just after the change.
        if change.milliseconds != used.milliseconds {
            let lead = i64::from(change.milliseconds) + 1 - i64::from(used.milliseconds);
            overlaps.push((lead < 0, lead.unsigned_abs().try_into().unwrap_or(u32::MAX)));
        }
        overlaps.retain(|_| own.isolation.may_overlap(other.isolation));
        // A process of its own gives its ports back when it ends.
        let runs_in_turn = !own.isolation.has_own_process || used.kind == SharedKind::Path;
        let (name, work) = (other.name.to_owned(), other.footprint.work);
        (runs_in_turn || !overlaps.is_empty()).then_some(Partner { name, runs_in_turn, overlaps, work, search_work: 0 })
    }

    /// The candidates of all tests, with the most promising first.
    fn ranked(&self) -> Vec<Candidate<'a>> {
        let mut candidates: Vec<_> = (0..self.members.len()).flat_map(|test| self.candidates(test)).collect();
        let work = |it: &Candidate<'_>| self.members[it.test].footprint.work + self.members[it.partner].footprint.work;
        candidates.sort_by_key(|it| (it.doubt, work(it)));
        let (mut groups, mut ranked) = (HashMap::<_, u32>::new(), Vec::new());
        for it in candidates {
            let lines = (it.change.site.caller, it.used.site.caller);
            let count = groups.entry((self.members[it.test].binary, &it.used.name, lines)).or_default();
            *count += 1;
            if it.change.rank() < UNLIKELY_RANK || *count <= UNLIKELY_PAIRS_MAX {
                ranked.push((2 * it.change.rank() + it.doubt + count.ilog2(), it));
            }
        }
        ranked.sort_by_key(|(rank, _)| *rank);
        ranked.into_iter().map(|(_, it)| it).collect()
    }
}

/// Chooses the partners of each of the `members`, whose own searches have taken this much `work`.
pub fn choose(members: &[Member<'_>], work: u64) -> Vec<Chosen> {
    let mut order: Vec<usize> = (0..members.len()).collect();
    order.sort_by_key(|at| (members[*at].binary, members[*at].name));
    let parsed = |at: &usize| members[*at].footprint.uses.iter().filter_map(|text| text.parse().ok()).collect();
    let uses: Vec<Vec<SharedUse>> = order.iter().map(parsed).collect();
    let suite = Suite::new(order.iter().map(|at| &members[*at]).collect(), &uses);
    let (mut chosen, mut seen) = (vec![Chosen::default(); members.len()], BTreeSet::new());
    let (budget, mut used) = (WORK_MIN + work / PARTS, 0);
    for it in suite.ranked() {
        let Some(partner) = suite.partner(&it).filter(|_| seen.insert((it.test, it.partner))) else { continue };
        let ([own, other], of_test) = ([it.test, it.partner].map(|at| suite.members[at].footprint), order[it.test]);
        let is_likely = it.change.rank() < UNLIKELY_RANK;
        if own.reaches_outside || other.reaches_outside {
            chosen[of_test].left_out.excluded += u64::from(is_likely);
            continue;
        }
        let search_work = SCHEDULES_MIN * (own.work + other.work);
        let cost = START_WORK + if partner.overlaps.is_empty() { own.work + other.work } else { search_work };
        // The first likely pair runs however slow its tests are.
        if used + cost <= budget / if is_likely { 1 } else { UNLIKELY_PARTS } || used == 0 && is_likely {
            used += cost;
            chosen[of_test].partners.push(Partner { search_work, ..partner });
        } else {
            chosen[of_test].left_out.skipped += u64::from(is_likely);
        }
    }
    // The work that is left deepens the searches. Most of those end early, because their tests meet at few places.
    let factor = (budget / used.max(1)).clamp(1, SCHEDULES_MAX / SCHEDULES_MIN);
    chosen.iter_mut().flat_map(|it| &mut it.partners).for_each(|partner| partner.search_work *= factor);
    chosen
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::{scenario::Text, wire::Site};

    fn footprint(kind: SharedKind, name: &str, usage: Usage, line: u32) -> Footprint {
        let site = Site { callee: 0, caller: line, own: line };
        let used = SharedUse { kind, name: Text(name.to_owned()), usage, site, milliseconds: 0 };
        Footprint { uses: vec![used.to_string()], work: 5_000, ..Footprint::default() }
    }

    /// The tests are named by their indices, with leading zeros.
    fn chosen(footprints: &[Footprint]) -> Vec<Chosen> {
        let (names, isolation) =
            (Vec::from_iter((0..footprints.len()).map(|at| format!("{at:04}"))), &Isolation::default());
        let member = |(name, footprint)| Member { binary: "b", name, footprint, isolation, wants_partners: true };
        choose(&Vec::from_iter(names.iter().map(String::as_str).zip(footprints).map(member)), 0)
    }

    fn names(chosen: &Chosen) -> Vec<&str> {
        chosen.partners.iter().map(|it| it.name.as_str()).collect()
    }

    #[test]
    fn only_a_change_of_the_same_thing_makes_a_partner() {
        let tests = [("A", Usage::Reads), ("A", Usage::Reads), ("A", Usage::Changes), ("B", Usage::Changes)];
        let chosen = chosen(&tests.map(|(name, usage)| footprint(SharedKind::Variable, name, usage, 1)));
        assert_eq!(chosen.iter().map(names).collect::<Vec<_>>(), [vec!["0002"], vec!["0002"], vec![], vec![]]);
    }

    #[test]
    fn a_test_that_reaches_outside_is_counted_and_never_paired() {
        let inside = footprint(SharedKind::Port, "80", Usage::Changes, 1);
        let outside = Footprint { reaches_outside: true, ..inside.clone() };
        let left_out = Partners { excluded: 1, ..Partners::default() };
        assert_eq!(chosen(&[inside, outside]), [0, 1].map(|_| Chosen { partners: Vec::new(), left_out }));
    }

    #[test]
    fn thousands_of_tests_with_one_counter_cost_little_and_hide_no_rare_pair() {
        let mut footprints = vec![footprint(SharedKind::Static, "IDS", Usage::Changes, 1); 5_000];
        footprints[17] = footprint(SharedKind::Static, "CACHE", Usage::Changes, 2);
        footprints[4_711] = footprint(SharedKind::Static, "CACHE", Usage::Reads, 3);
        let chosen = chosen(&footprints);
        let partners = chosen.iter().flat_map(|it| &it.partners);
        assert!(partners.map(|it| START_WORK + it.search_work).sum::<u64>() <= WORK_MIN);
        assert_eq!(names(&chosen[4_711]), ["0017"]);
    }
}
