//! Which events of a long execution a report shows, if it has no room for all.

use super::{
    causes::{self, Hop},
    deviations::Kind,
    story::Story,
};
use delay_core::live::event::Event;
use delay_formats::{
    event::{LOOP, Verb},
    verdict::place,
};
use std::collections::{BTreeMap, BTreeSet};

/// So many of the last events in the user's code are shown if there is room left.
const LAST_EVENTS: usize = 12;
/// An event that occurs more often than this is routine, such as a heartbeat. It is shown only as a cause.
const REPETITIONS_MAX: usize = 3;
/// How many of the messages that partitions and crashes have lost are shown.
const LOSSES_MAX: usize = 4;
/// The events of so many of the last deviations are shown before the chain of causes.
const DEVIATIONS_MAX: usize = 4;
/// How many equal events of one task are shown before any event that is less important.
const COPIES_MAX: usize = 2;

impl Story {
    /// The indices of the events that are worth showing, the most important first. `is_own` tells the user's code from dependencies.
    pub(crate) fn highlights(&self, is_own: impl Fn(&Event) -> bool) -> Vec<usize> {
        let events = &self.events;
        let ((effects, causes), idle) = (self.distinct_hops(), self.idle_observations());
        let to_conflicts = self.hops_to_conflicts().flat_map(Hop::events).filter(|at| !self.conflicts.contains(at));
        let (mut effects, mut announcements) =
            (effects.into_iter(), to_conflicts.chain(self.last_announcements(&idle)));
        let (mut losses, mut unusual) = (self.losses().into_iter(), self.unusual.iter().copied());
        // The chain of causes, the announcements, the lost messages and the unusual events must not crowd each other out.
        let by_turns = std::iter::from_fn(|| {
            let next =
                [unusual.next(), effects.next(), unusual.next(), announcements.next(), losses.next(), effects.next()];
            Some(next.into_iter().flatten().collect::<Vec<_>>()).filter(|next| !next.is_empty())
        });
        let mut seen = BTreeSet::new();
        let last = (0..events.len()).rfind(|at| events[*at].action.verb != Verb::ReadsClock && !idle.contains(at));
        let mut highlights: Vec<_> = (last.into_iter())
            .chain(self.violation.as_ref().and_then(|violation| causes::rejected(events, violation)))
            .chain(self.conflicts.iter().copied())
            .chain(self.decisive())
            .chain(self.late_inputs())
            .chain(self.lost_writes())
            .chain(self.first_lap())
            .collect();
        let mut copies = BTreeMap::<_, usize>::new();
        // Reads of the clock give way to all other events, and so do further copies of one event, such as a heartbeat.
        let (telling, routine): (Vec<_>, Vec<_>) = by_turns
            .flatten()
            .chain(self.around_deviations())
            .chain(causes)
            .chain(self.last_events(is_own))
            .filter(|at| seen.insert(*at) && !idle.contains(at))
            .partition(|at| {
                let Event { process, action, .. } = &events[*at];
                let copies = copies.entry((process, action)).and_modify(|count| *count += 1).or_insert(1);
                *copies <= COPIES_MAX && action.verb != Verb::ReadsClock
            });
        highlights.extend(telling.into_iter().chain(routine));
        seen.clear();
        highlights.retain(|at| seen.insert(*at));
        highlights
    }

    /// The observations that tell nothing: the value is the one that its name has already, or the name never has another.
    fn idle_observations(&self) -> BTreeSet<usize> {
        let (mut idle, mut names) = (BTreeSet::new(), BTreeMap::new());
        for (at, Event { action, .. }) in
            self.events.iter().enumerate().filter(|(_, it)| it.action.verb == Verb::Observes)
        {
            let (first, latest) = names.entry(&action.object).or_insert((at, &action.value));
            if *latest == &action.value {
                idle.insert(at);
            } else {
                idle.remove(first);
                *latest = &action.value;
            }
        }
        idle
    }

    /// Where the last deviations let a task go on late or out of order. A message comes with its send and the task's reaction.
    fn late_inputs(&self) -> impl Iterator<Item = usize> {
        let taken = self.deviations.iter().rev().take(DEVIATIONS_MAX).filter_map(|deviation| match &deviation.kind {
            Kind::Pause(stall) => stall.before,
            Kind::LateInput { taken, .. } => *taken,
            Kind::Choice(at) => Some(*at),
            Kind::Fault(_) | Kind::Recovery(_) | Kind::EarlyTimer(_) => None,
        });
        taken.flat_map(|at| match causes::send_of(&self.events, at) {
            Some(send) => [causes::effects_of(&self.events, at, 0), vec![send]].concat(),
            None => vec![at],
        })
    }

    /// For each crash that loses writes to a store, the last of those writes.
    fn lost_writes(&self) -> impl Iterator<Item = usize> {
        let losses = self.events.iter().enumerate();
        losses.filter(|(_, it)| matches!(it.action.verb, Verb::LosesWrites | Verb::TearsWrites)).filter_map(
            |(at, loss)| {
                let is_write =
                    |it: &Event| matches!(it.action.verb, Verb::WritesValue | Verb::WritesUnseen | Verb::Writes);
                self.events[..at].iter().rposition(|it| is_write(it) && it.action.object == loss.action.object)
            },
        )
    }

    /// The step that `why:` names with the event that it overtakes and its consequence, and the faults with the sends and receipts of their messages.
    fn decisive(&self) -> Vec<usize> {
        let events = &self.events;
        let first_of = |step| Some(events.partition_point(|event| event.step < step)).filter(|at| *at < events.len());
        let why = self.nearest.iter().flat_map(|nearest| [first_of(nearest.step), nearest.overtaken]).flatten();
        let faults: Vec<usize> = (0..events.len()).filter(|at| events[*at].is_fault()).collect();
        let messages: Vec<_> = faults.iter().filter_map(|at| events[*at].subject.message).collect();
        let concerned =
            (0..events.len()).filter(|at| events[*at].subject.message.is_some_and(|it| messages.contains(&it)));
        let consequence = self
            .consequence
            .into_iter()
            .flat_map(|it| [it.at].into_iter().chain(causes::hops_to(events, it.at).take(1).map(|hop| hop.effect)));
        why.chain(consequence)
            .chain(faults)
            .chain(self.effects_of_faults())
            .chain(concerned)
            .filter(|at| *at < events.len())
            .collect()
    }

    /// The first lost message of each kind whose sender or receiver later has a part in the chain of causes.
    ///
    /// The rarest kinds come first, since a partition loses many heartbeats.
    fn losses(&self) -> Vec<usize> {
        let events = &self.events;
        let receipts = events.iter().filter(|event| event.action.verb.is_receipt());
        let receivers: BTreeMap<_, _> = receipts.filter_map(|it| Some((it.subject.object?, &it.process))).collect();
        let mut kinds = BTreeMap::new();
        for (at, event) in events.iter().enumerate().filter(|(_, event)| event.action.verb == Verb::SendsInVain) {
            kinds.entry((&event.process, event.action.without_numbers())).or_insert((0_usize, at)).0 += 1;
        }
        let matters = |(_, at): &(usize, usize)| {
            let receiver = events[*at].subject.object.and_then(|mailbox| receivers.get(&mailbox).copied());
            let ends = [Some(&events[*at].process), receiver];
            self.chain.range(at..).any(|later| ends.contains(&Some(&events[*later].process)))
        };
        let by_rarity: BTreeSet<_> = kinds.into_values().filter(matters).collect();
        by_rarity.into_iter().map(|(_, at)| at).take(LOSSES_MAX).collect()
    }

    /// The first time around a loop, with its marks.
    fn first_lap(&self) -> Vec<usize> {
        let marks: Vec<usize> = (0..self.events.len()).filter(|at| self.events[*at].process == LOOP).collect();
        let lap = if let [start, end, ..] = marks[..] { start..end } else { 0..0 };
        marks.into_iter().chain(lap).collect()
    }

    /// The effects and the causes in the chain of causes, the latest first. Of the rounds of a retry loop only the last is kept.
    fn distinct_hops(&self) -> (Vec<usize>, Vec<usize>) {
        let events = &self.events;
        let mut hops = self.hops();
        // What has led to a message is of interest too if a fault hits it.
        let sends =
            (0..events.len()).rev().filter(|at| events[*at].is_fault()).filter_map(|at| causes::send_of(events, at));
        hops.extend(sends.flat_map(|send| causes::hops_to(events, send)));
        let mut seen = BTreeSet::new();
        let key = |event: &Event| (event.process.clone(), event.action.without_numbers());
        let distinct = hops.into_iter().filter(|hop| seen.insert(key(&self.events[hop.effect])));
        let (ends, rest): (Vec<_>, Vec<_>) = distinct.map(|hop| (hop.from, (hop.effect, hop.cause))).unzip();
        let (effects, causes): (Vec<_>, Vec<_>) = rest.into_iter().unzip();
        (ends.first().copied().into_iter().chain(effects).collect(), causes)
    }

    /// The last new thing that each task has told monitors and invariants at each place in the code, the latest first.
    fn last_announcements(&self, idle: &BTreeSet<usize>) -> Vec<usize> {
        let mut seen = BTreeSet::new();
        let is_last = |at: &usize| {
            let event = &self.events[*at];
            event.action.verb.is_announcement()
                && !idle.contains(at)
                && seen.insert((&event.process, event.user_site().map(place)))
        };
        (0..self.events.len()).rev().filter(is_last).collect()
    }

    /// The last events in the user's code that are no routine, the latest first.
    fn last_events(&self, is_own: impl Fn(&Event) -> bool) -> Vec<usize> {
        let events = &self.events;
        let key =
            |at: usize| (&events[at].process, events[at].user_site().map(place), events[at].action.without_numbers());
        let mut counts = BTreeMap::<_, usize>::new();
        (0..events.len()).for_each(|at| *counts.entry(key(at)).or_default() += 1);
        let last = (0..events.len()).rev().filter(|at| is_own(&events[*at])).take(LAST_EVENTS);
        last.filter(|at| counts[&key(*at)] <= REPETITIONS_MAX && !is_brief_lock(events, *at)).collect()
    }

    /// The events of the deviations, and those before and after each pause.
    fn around_deviations(&self) -> impl Iterator<Item = usize> {
        let events = self.deviations.iter().rev().flat_map(|deviation| match &deviation.kind {
            Kind::Pause(stall) => [stall.after, stall.before],
            Kind::LateInput { taken, .. } => [*taken, None],
            Kind::Fault(at) | Kind::Recovery(at) | Kind::EarlyTimer(at) | Kind::Choice(at) => [Some(*at), None],
        });
        events.flatten()
    }
}

/// Whether the event at `at` acquires a lock that the next event releases, or is that release.
fn is_brief_lock(events: &[Event], at: usize) -> bool {
    events[at.saturating_sub(1)..events.len().min(at + 2)].windows(2).any(|pair| {
        let [first, second] = [&pair[0].action, &pair[1].action];
        (first.verb, second.verb) == (Verb::Acquires, Verb::Releases)
            && first.object == second.object
            && pair[0].step == pair[1].step
    })
}
