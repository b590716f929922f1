//! The incident of a pin, derived from its events and its schedule: the events in their order, and the stalls between them.

use super::signs::{Id, Sign, Signs};
use delay_formats::{
    event::{Action, LOOP, Verb},
    settings::fault::Kind,
    trace::{
        Line, Trace,
        incident::{self, Trigger},
    },
};
use std::{
    cmp::Reverse,
    collections::{BTreeMap, VecDeque},
};

/// One event of the pin.
pub(super) struct Cue<'t> {
    pub(super) line: &'t Line,
    pub(super) action: Action,
    pub(super) sign: Sign,
    pub(super) trigger: Trigger,
    /// The index of the cue that has sent the message which this cue receives, delivers or harms.
    pub(super) sent: Option<usize>,
    /// The fault that was chosen together with this send.
    pub(super) fate: Option<Kind>,
    /// The delays of the latest deviation since the previous cue; 0 if there was none.
    pub(super) delays: u32,
    /// How many cues of this kind come before it, since the latest fault.
    pub(super) repeats: u32,
    /// No earlier cue has the same task and text.
    pub(super) is_new: bool,
}

impl Cue<'_> {
    /// Whether the incident needs this event.
    pub(super) fn is_anchor(&self) -> bool {
        self.delays > 0 || self.trigger.is_injected()
    }

    /// Whether the event is more than a matter of order, so that no execution has it unasked.
    pub(super) fn is_forced(&self) -> bool {
        self.trigger.is_injected() || self.fate.is_some() || self.trigger == Trigger::Outcome && self.delays > 0
    }
}

/// What makes no progress in a stall.
#[derive(Clone, Copy)]
pub(super) enum Stalled {
    Task(Id),
    /// The messages that were sent by events of this kind.
    Messages(Sign),
}

/// A task is silent, or a message is under way, while the schedule passes over something.
///
/// A trace does not say what a delay has passed over, so the task may merely have been idle.
#[derive(Clone, Copy)]
pub(super) struct Stall {
    pub(super) what: Stalled,
    /// The index of the first cue during the stall.
    pub(super) from: usize,
    /// The index of the cue that ends the stall, or the number of cues.
    pub(super) until: usize,
}

/// See the module.
pub(super) struct Script<'t> {
    pub(super) cues: Vec<Cue<'t>>,
    /// Those that span the most deviations come first.
    pub(super) stalls: Vec<Stall>,
}

impl<'t> Script<'t> {
    pub(super) fn of(trace: &'t Trace, signs: &mut Signs) -> Self {
        let cues = cues(trace, signs);
        Self { stalls: stalls(&cues), cues }
    }
}

fn cues<'t>(trace: &'t Trace, signs: &mut Signs) -> Vec<Cue<'t>> {
    let (mut cues, mut deviations) = (Vec::<Cue<'_>>::new(), trace.schedule.iter().peekable());
    let (mut kinds, mut texts) = (BTreeMap::new(), BTreeMap::new());
    let mut under_way = BTreeMap::<String, VecDeque<usize>>::new();
    for (line, action) in trace.events.iter().zip(trace.actions()).filter(|(line, _)| line.process != LOOP) {
        let Some(sign) = signs.of_pinned(&line.process, &action) else { continue };
        let trigger = Trigger::of(&line.process, &action);
        let sent = incident::mailboxes(&line.process, &action).into_iter().find_map(|mailbox| {
            let queue = under_way.get_mut(&action.route(mailbox))?;
            let is_gone = action.verb.is_receipt() || action.verb == Verb::Loses;
            if is_gone { queue.pop_front() } else { queue.front().copied() }
        });
        if action.verb == Verb::Sends {
            under_way.entry(action.route(&action.object)).or_default().push_back(cues.len());
        }
        if let (Trigger::Mishap(kind), Some(send)) = (trigger, cues.last_mut().filter(|it| it.line.step == line.step)) {
            send.fate = Some(kind);
        }
        if trigger.is_injected() {
            kinds.clear();
        }
        let deviation = std::iter::from_fn(|| deviations.next_if(|it| u64::from(it.step) < line.step)).last();
        cues.push(Cue {
            line,
            action,
            sign,
            trigger,
            sent,
            fate: None,
            delays: deviation.map_or(0, |it| it.delays),
            repeats: *kinds.entry(sign.kind()).and_modify(|count| *count += 1).or_insert(0),
            is_new: texts.insert(sign, cues.len()).is_none(),
        });
    }
    cues
}

fn stalls(cues: &[Cue<'_>]) -> Vec<Stall> {
    let (mut gaps, mut silent_from, mut under_way) = (Vec::new(), BTreeMap::new(), BTreeMap::new());
    for (at, cue) in cues.iter().enumerate() {
        let role = cue.sign.role;
        let received = cue.sent.and_then(|sent| under_way.remove(&sent));
        if cue.trigger.is_injected() {
            continue;
        }
        let from = silent_from.insert(role, at + 1).unwrap_or(0);
        gaps.push(Stall { what: Stalled::Task(role), from, until: at });
        // If the receiver has not moved since the send, its own stall explains the late message.
        gaps.extend(received.filter(|it: &Stall| it.from < from).map(|it| Stall { until: at, ..it }));
        match cue.action.verb {
            Verb::Ends | Verb::IsAborted => _ = silent_from.remove(&role),
            Verb::Sends => {
                under_way.insert(at, Stall { what: Stalled::Messages(cue.sign), from: at + 1, until: cues.len() });
            }
            _ => {}
        }
    }
    gaps.extend(silent_from.into_iter().map(|(role, from)| Stall {
        what: Stalled::Task(role),
        from,
        until: cues.len(),
    }));
    gaps.extend(under_way.into_values());
    let indices =
        |is_wanted: fn(&Cue<'_>) -> bool| (0..cues.len()).filter(|at| is_wanted(&cues[*at])).collect::<Vec<_>>();
    // A timer fires without a delay only when nothing else can move.
    let calms = indices(|cue| cue.trigger == Trigger::Timer && cue.delays == 0);
    let deviations = indices(|cue| cue.delays > 0 && cue.trigger != Trigger::Outcome);
    let before = |indices: &[usize], end: usize| indices.partition_point(|at| *at < end);
    for gap in &mut gaps {
        gap.from = gap.from.max(calms[..before(&calms, gap.until)].last().map_or(0, |calm| calm + 1));
    }
    let spanned = |gap: &Stall| before(&deviations, gap.until) - before(&deviations, gap.from);
    gaps.retain(|gap| spanned(gap) > 0);
    gaps.sort_by_key(|gap| Reverse(spanned(gap)));
    gaps
}
