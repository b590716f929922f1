//! The chain of causes: from a failure back to the last thing its task learnt from another, and so on from there.
//!
//! A task that a timer wakes from waiting for a message acts because nothing came. That timer is a link of its own, and the chain ends
//! there if the task's last message was routine, such as a ping.

use delay_core::live::event::Event;
use delay_formats::{
    event::{FAULTS, Verb},
    verdict::Violation,
};

/// The maximum number of hops from task to task that are followed.
const HOPS_MAX: usize = 32;
/// The maximum number of events that one hop looks back over: each may need a scan of all before it.
const DISTANCE_MAX: usize = 1_000;
/// The maximum number of events that count as a task's reaction to one message.
const REACTIONS_MAX: usize = 2;

/// One link of a chain, by the indices of its events.
#[derive(Clone, Copy, Debug)]
pub(super) struct Hop {
    /// The event that is to be explained.
    pub(super) from: usize,
    /// The event of the same task in which it has learnt something from another one. That may be `from` itself.
    pub(super) effect: usize,
    /// The event of that other task. A timeout is both the effect and the cause.
    pub(super) cause: usize,
}

impl Hop {
    pub(super) fn events(self) -> [usize; 3] {
        [self.from, self.effect, self.cause]
    }
}

/// The links of the chain that leads to a violation, from there backwards. Empty if no other task and no timeout had a part in it.
pub(super) fn hops(events: &[Event], violation: &Violation) -> Vec<Hop> {
    let last_of = |process: &str| events.iter().rposition(|event| event.process == process);
    let ends: Vec<usize> = match violation {
        Violation::Monitor { .. } => rejected(events, violation).into_iter().collect(),
        Violation::Panic { process, .. }
        | Violation::Invariant { process, .. }
        | Violation::Unhandled { process, .. } => last_of(process).into_iter().collect(),
        Violation::Error { .. } => last_of("main").into_iter().collect(),
        Violation::Deadlock { waits } | Violation::Waiting { waits } => {
            waits.iter().filter_map(|wait| last_of(&wait.process)).collect()
        }
        // There is no way back after the last step of a task, or after the faults that follow it. But the damage may have been done
        // some steps earlier, and then it often shows in the last thing that was announced.
        Violation::DeadEnd { monitor: Some(_), .. } => {
            let announced = events.iter().rposition(|it| it.action.verb.is_announcement());
            events.iter().rposition(|it| !it.is_fault()).into_iter().chain(announced).collect()
        }
        // What did not happen has no chain.
        _ => Vec::new(),
    };
    ends.into_iter().flat_map(|end| hops_to(events, end)).collect()
}

/// The task that has failed. For a liveness failure, the task after whose step the program can no longer recover.
pub(super) fn failing_task<'e>(events: &'e [Event], violation: &Violation) -> Option<&'e str> {
    hops(events, violation).first().map(|hop| events[hop.from].process.as_str())
}

/// The announcement at which a monitor fails, or the last new value before an invariant fails. The task goes on to the end of its step.
pub(super) fn rejected(events: &[Event], violation: &Violation) -> Option<usize> {
    match violation {
        Violation::Monitor { .. } => events.iter().rposition(|event| event.subject.is_rejected),
        Violation::Invariant { .. } => {
            (0..events.len()).rfind(|at| events[*at].action.verb.is_announcement() && !repeats_value(events, *at))
        }
        _ => None,
    }
}

/// Whether the event at `at` observes the value that its name already has.
fn repeats_value(events: &[Event], at: usize) -> bool {
    let action = &events[at].action;
    let has_same_name = |other: &&Event| other.action.verb == Verb::Observes && other.action.object == action.object;
    action.verb == Verb::Observes && events[..at].iter().rfind(has_same_name).is_some_and(|it| it.action == *action)
}

/// The links of the chain that leads to one event, from there backwards.
pub(super) fn hops_to(events: &[Event], end: usize) -> impl Iterator<Item = Hop> {
    let hop_from = move |from| hop(events, from).map(|(effect, cause)| Hop { from, effect, cause });
    std::iter::successors(hop_from(end), move |last| hop_from(last.cause)).take(HOPS_MAX)
}

/// The effect and the cause that explain the event `from`.
fn hop(events: &[Event], from: usize) -> Option<(usize, usize)> {
    let input = last_input(events, from);
    if events[from].subject.is_timeout {
        return input.filter(|(effect, _)| !is_routine(events, &events[*effect]));
    }
    let since = match input {
        Some((_, cause)) if events[cause].action.starts(&events[from].process) => cause,
        Some((effect, _)) => effect,
        None => from.saturating_sub(DISTANCE_MAX),
    };
    let timeout =
        (since..from).rfind(|at| events[*at].subject.is_timeout && events[*at].process == events[from].process);
    timeout.map(|at| (at, at)).or(input)
}

/// Whether the event receives a message that its task receives more than once, apart from numbers.
fn is_routine(events: &[Event], event: &Event) -> bool {
    let kind = event.action.without_numbers();
    let receipts = events.iter().filter(|it| it.process == event.process && it.action.verb.is_receipt());
    receipts.filter(|it| it.action.without_numbers() == kind).nth(1).is_some()
}

/// The latest event of the same task, up to `from`, that another one caused, and that cause.
fn last_input(events: &[Event], from: usize) -> Option<(usize, usize)> {
    let task = &events[from].process;
    // Two faults have nothing to do with each other.
    let first = if task == FAULTS { from } else { from.saturating_sub(DISTANCE_MAX) };
    (first..=from).rev().take_while(|at| events[*at].step > 0).find_map(|at| {
        if events[at].process == *task {
            return cause(&events[..at], &events[at])
                .filter(|cause| events[*cause].process != *task)
                .map(|cause| (at, cause));
        }
        let action = &events[at].action;
        (action.starts(task) || action.verb == Verb::Aborts && action.object == *task).then_some((from, at))
    })
}

/// The event in `before` that `event` learns from.
pub(super) fn cause(before: &[Event], event: &Event) -> Option<usize> {
    let mut related = before.iter().enumerate().filter(|(_, other)| other.subject == event.subject);
    let found = match event.action.verb {
        Verb::Joins => return before.iter().rposition(|other| other.process == event.action.object),
        verb if verb.is_send() => None,
        _ if event.subject.message.is_some() => related.rfind(|(_, other)| !other.action.verb.is_receipt()),
        verb if verb.is_receipt() => {
            // Broadcasts and std's channels have no message ids, but keep their order.
            let earlier = related.clone().filter(|(_, it)| it.process == event.process && it.action == event.action);
            related
                .filter(|(_, it)| it.action.verb.is_send() && it.action.value == event.action.value)
                .nth(earlier.count())
        }
        verb => related.rfind(|(_, other)| verb.depends_on(other.action.verb)),
    };
    found.map(|(at, _)| at)
}

/// The receipt at `at` and what its task does about that message. The first send among those is followed for so many further `hops`.
pub(super) fn effects_of(events: &[Event], at: usize, hops: usize) -> Vec<usize> {
    let own = (at + 1..events.len()).take(DISTANCE_MAX).filter(|later| events[*later].process == events[at].process);
    let is_telling = |later: &usize| {
        let verb = events[*later].action.verb;
        verb.is_send() || verb == Verb::WritesValue || verb.is_announcement() && !repeats_value(events, *later)
    };
    let reactions = own.take_while(|later| !events[*later].action.verb.is_receipt()).filter(is_telling);
    let mut effects: Vec<usize> = [at].into_iter().chain(reactions.take(REACTIONS_MAX)).collect();
    let send = effects.iter().find(|at| events[**at].action.verb.is_send()).filter(|_| hops > 0);
    let receipt = send.and_then(|send| last_receipt(events, *send));
    effects.extend(receipt.into_iter().flat_map(|receipt| effects_of(events, receipt, hops - 1)));
    effects
}

/// The last receipt of the message that the event at `at` concerns. Only a duplicated message has several.
pub(super) fn last_receipt(events: &[Event], at: usize) -> Option<usize> {
    let message = events[at].subject.message?;
    (at..events.len()).rfind(|it| events[*it].subject.message == Some(message) && events[*it].action.verb.is_receipt())
}

/// The step that sent the message which the event `at` receives or affects.
pub(super) fn sent_at(events: &[Event], at: usize) -> Option<u64> {
    send_of(events, at).map(|sent| events[sent].step)
}

/// The index of that send.
pub(super) fn send_of(events: &[Event], at: usize) -> Option<usize> {
    let message = events[at].subject.message?;
    let is_send = |event: &Event| event.subject.message == Some(message) && event.action.verb.is_send();
    let sent = (0..=at).rev().take(DISTANCE_MAX).find(|other| is_send(&events[*other]))?;
    (sent < at).then_some(sent)
}
