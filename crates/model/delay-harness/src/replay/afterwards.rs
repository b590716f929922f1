//! What follows a dead end, and what tasks wait for when an execution fails.

use super::causes;
use delay_core::{
    ids::Process,
    live::{Live, event::Event},
    world::rules::NEVER,
};
use delay_formats::verdict::{Goal, Wait, place};
use std::{collections::BTreeSet, time::Duration};

/// The maximum number of events that are shown of the round that repeats for ever.
const ROUND_MAX: usize = 6;
/// The maximum number of events of each kind that are shown between a dead end and that round.
const CONSEQUENCES_MAX: usize = 3;

/// A task that is blocked.
#[derive(Clone, Debug)]
pub struct Blocked {
    /// What it waits for.
    pub wait: Wait,
    /// The step of its last event, if the execution ends in the failure.
    pub since: Option<u64>,
}

/// The tasks that wait for something other than only timers. With the `events` of an execution that ends here, each has its last step,
/// and its timers have their deadlines.
pub(super) fn blocked(live: &Live<'_>, events: Option<&[Event]>) -> Vec<Blocked> {
    let (state, tasks) = (&live.world().state, &live.world().state.tasks);
    let is_blocked = |task: Process| {
        state.alternatives_of(task) == 0 && tasks[task].waiting().any(|pending| pending.op.deadline().is_none())
    };
    let all = tasks.present().iter().filter(|task| tasks.is_live(**task)).zip(live.waits());
    let describe = |(task, mut wait): (&Process, Wait)| {
        let Some(events) = events else { return Blocked { wait, since: None } };
        for (op, pending) in wait.ops.iter_mut().zip(tasks[*task].waiting()) {
            let deadline = pending.op.deadline().filter(|deadline| *deadline != NEVER).map(Duration::from_nanos);
            op.extend(deadline.map(|deadline| format!(" that is due at {deadline:?}")));
        }
        let since = events.iter().rfind(|event| event.process == wait.process).map_or(0, |event| event.step);
        Blocked { wait, since: Some(since) }
    };
    // The task whose step has failed has not begun to wait.
    let has_failed = |task: Process| events.is_some() && task == live.world().actor();
    all.filter(|(task, _)| is_blocked(**task) && !has_failed(**task)).map(describe).collect()
}

/// What is worth telling of the `events` of `live` that follow a dead end at `step`. `is_unusual` says which events of the failing
/// task a passing execution lacks.
pub(super) fn consequences(
    live: &Live<'_>,
    events: &[Event],
    step: u64,
    goal: Goal,
    is_unusual: impl Fn(&Event) -> bool,
) -> Vec<Event> {
    let first = events.partition_point(|event| event.step <= step);
    let mut shown: BTreeSet<usize> = results_of_faults(events, first).take(CONSEQUENCES_MAX).collect();
    // The bug may show only when a message that is still in flight arrives.
    let mut seen: BTreeSet<_> = events[..first].iter().map(|it| (&it.process, &it.action)).collect();
    let is_news = |at: &usize| {
        events[*at].action.verb.is_receipt()
            && is_unusual(&events[*at])
            && seen.insert((&events[*at].process, &events[*at].action))
    };
    shown.extend((first..events.len()).find(is_news));
    // The way back closes before the damage is done if nothing can prevent it any more. It then shows in what the monitor hears next.
    if let Some(announced) = next_news(live, events, first, goal) {
        let effects = causes::hops_to(events, announced).map(|hop| hop.effect).take_while(|at| *at >= first);
        shown.extend(effects.take(CONSEQUENCES_MAX).chain([announced]));
    }
    shown.into_iter().map(|at| events[at].clone()).collect()
}

/// The first announcement to the hot monitor, from the event `first` on, that does not repeat an earlier one.
fn next_news(live: &Live<'_>, events: &[Event], first: usize, goal: Goal) -> Option<usize> {
    let states = live.monitor_states().into_iter().filter(|state| goal == Goal::Monitor(state.monitor as u32));
    let steps: BTreeSet<u64> = states.map(|state| state.step).collect();
    let mut seen = BTreeSet::new();
    (0..events.len()).find(|at| {
        let event = &events[*at];
        event.action.verb.is_announcement() && steps.contains(&event.step) && seen.insert(&event.action) && *at >= first
    })
}

/// What the faults still lead to from the event `first` on: their repairs, and the arrival of the messages that they concern.
fn results_of_faults(events: &[Event], first: usize) -> impl Iterator<Item = usize> {
    let messages: Vec<_> = events.iter().filter(|it| it.is_fault()).filter_map(|it| it.subject.message).collect();
    (first..events.len()).filter(move |at| {
        let event = &events[*at];
        let is_receipt = event.action.verb.is_receipt();
        event.is_fault() || is_receipt && event.subject.message.is_some_and(|message| messages.contains(&message))
    })
}

/// What repeats long after a step, each event once, from a moment at which time passes. If there is much, only the messages.
pub(super) fn round(events: &[Event], step: u64) -> Vec<Event> {
    let later = &events[events.partition_point(|event| event.step <= step).midpoint(events.len())..];
    let start = later.windows(2).position(|pair| pair[0].now != pair[1].now).map_or(0, |before| before + 1);
    let mut seen = BTreeSet::new();
    let is_new = |event: &&Event| {
        let is_receipt = event.action.verb.is_receipt();
        // Many tasks may have the same timer, but it matters who sends.
        let sender = event.action.verb.is_send().then(|| event.process.clone());
        let key = |site| (place(site), event.action.without_numbers(), sender);
        !is_receipt && event.user_site().is_some_and(|site| seen.insert(key(site)))
    };
    let mut round: Vec<&Event> = later[start..].iter().filter(is_new).collect();
    let is_send = |event: &&Event| event.action.verb.is_send();
    if round.len() > ROUND_MAX / 2 && round.iter().any(is_send) {
        round.retain(is_send);
    }
    round.into_iter().take(ROUND_MAX).cloned().collect()
}
