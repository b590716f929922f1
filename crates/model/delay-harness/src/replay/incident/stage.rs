//! *Stages* an incident: steers one execution through one variation (`variation.rs`) of the pin's script (`script.rs`).
//!
//! The execution works towards its next [`Landmark`]. Meanwhile stalled tasks and messages wait, and so does whatever would bring
//! a later landmark about too early. All else runs as usual, with timers in the order of their deadlines.

use super::{
    script::{Cue, Script, Stalled},
    signs::{Id, Sign, Signs},
    variation::{Landmark, Variation},
};
use delay_core::{
    ids::Process,
    random::SplitMix64,
    world::{
        Choice, World,
        op::{Op, Turn},
        state::offers::Offer,
    },
};
use delay_explorers::{any::AnyExplorer, search::execution::driven::Driven};
use delay_formats::{settings::fault::Kind, trace::incident::Trigger};
use std::collections::BTreeMap;

/// An event that repeats can stand for a cue up to so far ahead of the next landmark.
const LOOKAHEAD: usize = 12;
/// A rare event can stand for a cue up to so far ahead.
const RARE_LOOKAHEAD: usize = 64;

/// The first event that each op of a process has led to, when it was last chosen.
pub(super) type Effects = BTreeMap<(Process, u64), Sign>;

/// How soon a choice is made. Earlier variants come first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    /// The choice leads to the next landmark, with the same values.
    Exact,
    /// The choice leads to the next landmark.
    Alike,
    /// The choice runs the task that the next landmark belongs to, but does not reach that landmark yet.
    Towards,
    Usual,
    /// The choice leads to the later landmark with this index.
    Early(usize),
}

/// One execution of a variation.
pub(super) struct Stage<'s, 'l, 'b> {
    pub(super) driven: Driven<'l, 'b>,
    pub(super) explorer: &'s AnyExplorer,
    pub(super) script: &'s Script<'s>,
    pub(super) variation: &'s Variation,
    pub(super) signs: &'s mut Signs,
    pub(super) effects: &'s mut Effects,
    pub(super) random: &'s mut SplitMix64,
    pub(super) progress: Progress,
}

/// How far an execution has come.
#[derive(Default)]
pub(super) struct Progress {
    /// For each cue, whether it is a landmark that has happened.
    pub(super) is_done: Vec<bool>,
    /// The number of landmarks that have happened in their turn or were given up.
    passed: usize,
    /// The steps since the last of those.
    waited: u32,
    /// What is stalled until the next landmark.
    stalled: Vec<Stalled>,
    /// The event that has sent each message.
    sends: Vec<Option<Sign>>,
    /// The roles of the tasks, by their indices.
    roles: Vec<Option<Id>>,
}

impl<'s> Stage<'s, '_, '_> {
    /// Runs up to the end of the script and of its stalls. `None` if the execution ends sooner.
    pub(super) fn play(&mut self) -> Option<()> {
        self.progress.is_done = vec![false; self.script.cues.len()];
        self.update_stalls();
        self.observe();
        while let Some(landmark) = self.next().filter(|_| self.driven.at.steps < self.variation.steps) {
            let first = self.driven.first()?;
            let has_patience = self.progress.waited < landmark.lag + landmark.patience;
            match has_patience.then(|| self.choose(first)).flatten() {
                Some(choice) => self.step(choice)?,
                None if self.progress.waited < landmark.lag => self.progress.waited = landmark.lag,
                None => self.pass(),
            }
        }
        for _ in 0..self.variation.overhang {
            let Some(choice) = self.choose(self.driven.first()?) else { break };
            self.step(choice)?;
        }
        Some(())
    }

    fn world(&self) -> &World {
        self.driven.live.world()
    }

    fn next(&self) -> Option<Landmark> {
        self.variation.landmarks.get(self.progress.passed).copied()
    }

    /// The next landmark, once its lag is over.
    fn wanted(&self) -> Option<(Landmark, &'s Cue<'s>)> {
        let next = self.next()?;
        (self.progress.waited >= next.lag).then_some((next, &self.script.cues[next.at]))
    }

    /// The index of the cue after the latest landmark.
    fn cursor(&self) -> usize {
        self.progress.passed.checked_sub(1).map_or(0, |last| self.variation.landmarks[last].at + 1)
    }

    /// Goes on to the next landmark that has not happened yet.
    fn pass(&mut self) {
        (self.progress.passed, self.progress.waited) = (self.progress.passed + 1, 0);
        while self.next().is_some_and(|next| self.progress.is_done[next.at]) {
            self.progress.passed += 1;
        }
        self.update_stalls();
    }

    fn update_stalls(&mut self) {
        let (cursor, end) = (self.cursor(), self.script.cues.len());
        let stalls =
            self.variation.stalls.iter().filter(|it| it.from <= cursor && (cursor < it.until || it.until == end));
        self.progress.stalled = stalls.map(|stall| stall.what).collect();
    }

    fn step(&mut self, choice: Choice) -> Option<()> {
        let (op, passed) = (self.world().fairness().preview(choice)?.op, self.progress.passed);
        let is_fault = self.world().fairness().fault_of(choice).is_some();
        self.driven.step(choice)?;
        self.progress.waited += 1;
        if let Some(sign) = self.observe().filter(|_| !choice.process.is_environment()) {
            self.effects.insert((choice.process, op), sign);
        }
        // The fault has hit another node or message, in the place of the landmark's.
        if is_fault && passed == self.progress.passed && self.next().is_some() {
            self.pass();
        }
        Some(())
    }

    /// Ticks off the landmarks of the latest step, and returns its first event.
    fn observe(&mut self) -> Option<Sign> {
        let (live, sends) = (&*self.driven.live, &mut self.progress.sends);
        let (step, messages) = (live.world().choices(), live.world().fairness().messages() as usize);
        let events = live.events();
        let mut signs = Vec::new();
        for event in &events[events.iter().rposition(|event| event.step < step).map_or(0, |last| last + 1)..] {
            let Some(sign) = self.signs.of_event(&event.process, &event.action) else { continue };
            signs.push(sign);
            // A send over a network is awaited, so it comes first in its step.
            if sends.len() < messages && event.action.verb.is_send() {
                sends.push(Some(sign));
            }
        }
        sends.resize(messages, None);
        for sign in &signs {
            match self.urgency(*sign, |cue| Some(cue.sign)) {
                Urgency::Exact | Urgency::Alike => {
                    let at = self.next()?.at;
                    self.progress.is_done[at] = true;
                    self.pass();
                }
                Urgency::Early(at) => self.progress.is_done[at] = true,
                Urgency::Towards | Urgency::Usual => {}
            }
        }
        signs.first().copied()
    }

    /// Finds the landmark that `sign` stands for. `sign_of` says what to compare it with.
    fn urgency(&self, sign: Sign, sign_of: impl Fn(&Cue<'_>) -> Option<Sign>) -> Urgency {
        let (Some(next), cues) = (self.next(), &self.script.cues) else { return Urgency::Usual };
        if let Some(wanted) = sign_of(&cues[next.at]).filter(|wanted| wanted.is_like(sign)) {
            return match self.wanted() {
                Some(_) if wanted == sign => Urgency::Exact,
                Some(_) if !next.is_literal => Urgency::Alike,
                _ => Urgency::Usual,
            };
        }
        for (at, cue) in (self.cursor()..next.at + RARE_LOOKAHEAD).zip(&cues[self.cursor()..]) {
            if let Some(other) = sign_of(cue)
                && other.is_like(sign)
                && !self.progress.is_done[at]
            {
                let is_rare = cue.is_new && (other == sign || cue.repeats == 0);
                let is_landmark = self.variation.landmarks.binary_search_by_key(&at, |it| it.at).is_ok();
                return if is_landmark && (is_rare || at < next.at + LOOKAHEAD) {
                    Urgency::Early(at)
                } else {
                    Urgency::Usual
                };
            }
        }
        Urgency::Usual
    }

    /// The same for taking the message of a choice. `None` if the choice has no message.
    fn urgency_of_message(&self, choice: Choice) -> Option<(Sign, Urgency)> {
        let message = self.world().fairness().preview(choice)?.message?;
        let send = (*self.progress.sends.get(message.0 as usize)?)?;
        Some((send, self.urgency(send, |cue| Some(self.script.cues[cue.sent?].sign))))
    }

    fn role(&mut self, task: Process) -> Id {
        let (roles, mut look_up) = (&mut self.progress.roles, || self.signs.role(&self.driven.live.saved_label(task)));
        if task.is_environment() {
            return look_up();
        }
        if roles.len() <= task.index() {
            roles.resize(task.index() + 1, None);
        }
        *roles[task.index()].get_or_insert_with(look_up)
    }

    fn is_noisy(&mut self) -> bool {
        self.random.below(64) < self.variation.noise
    }

    /// The next choice; `None` if all that could move is stalled. The explorer's own choice is `first`.
    fn choose(&mut self, first: Choice) -> Option<Choice> {
        if let Some((process, outcomes)) = self.world().state.choosing() {
            return Some(Choice { process, alternative: self.outcome(process, outcomes) });
        }
        let (world, mut offers) = (self.world(), Vec::new());
        for task in world.state.tasks.present() {
            if world.state.alternatives_of(*task) > 0 {
                world.fairness().offers_of(*task, |offer| offers.push(offer));
            }
        }
        if let Some(silent) = offers.iter().find(|offer| self.is_getting_ready(offer.task)) {
            return Some(silent.choice);
        }
        let wanted = self.wanted().map(|(_, cue)| cue);
        if let Some(fault) = wanted.and_then(|cue| self.inject(cue)) {
            return Some(fault);
        }
        let is_shuffled = self.is_noisy();
        let ranked = offers.into_iter().filter_map(|offer| {
            let lot = if is_shuffled { self.random.below(1 << 16) } else { usize::from(offer.choice != first) };
            Some(((self.rank(offer, wanted)?, lot), offer.choice))
        });
        let ready = ranked.min_by_key(|(rank, _)| *rank).map(|((urgency, _), choice)| (urgency, choice));
        let ahead_of_timer =
            |cue: &Cue<'_>| if cue.trigger == Trigger::Timer { Urgency::Alike } else { Urgency::Towards };
        if let Some(cue) = wanted.filter(|cue| ready.is_none_or(|(urgency, _)| urgency > ahead_of_timer(cue)))
            && let Some(timer) = self.timer_of(cue)
        {
            return Some(timer);
        }
        match ready {
            Some((Urgency::Early(_), choice)) if self.variation.is_strict => self.next_timer().or(Some(choice)),
            Some((_, choice)) => Some(choice),
            None => self.next_timer(),
        }
    }

    /// Whether a task only has to come to the wait that its next cue ends. A pin has no event for such steps.
    fn is_getting_ready(&mut self, task: Process) -> bool {
        let is_turn = |op| matches!(op, Op::Turn(Turn::Start | Turn::Resume(_) | Turn::Yield));
        if !self.world().task(task).waiting().any(|pending| is_turn(pending.op)) {
            return false;
        }
        let role = self.role(task);
        let next = self.script.cues[self.cursor()..].iter().find(|cue| cue.sign.role == role);
        self.variation.tardy >> (role % 64) & 1 == 0
            && next.is_some_and(|cue| cue.trigger == Trigger::Timer || cue.sent.is_some())
    }

    /// `None` if the offer is stalled.
    fn rank(&mut self, Offer { choice, task, .. }: Offer, wanted: Option<&Cue<'_>>) -> Option<Urgency> {
        let (role, message) = (self.role(task), self.urgency_of_message(choice));
        let effect = || self.effects.get(&(task, self.world().fairness().preview(choice)?.op));
        let by_effect = || effect().map(|sign| self.urgency(Sign { role, ..*sign }, |cue| Some(cue.sign)));
        let urgency = message.map(|(_, urgency)| urgency).or_else(by_effect).unwrap_or(Urgency::Usual);
        let is_towards = wanted.is_some_and(|cue| match message {
            Some(_) => cue.sign.role == role && urgency == Urgency::Usual && cue.trigger != Trigger::Timer,
            None => cue.sign.role == role,
        });
        match urgency {
            // An effect is only a guess, so its values count for nothing.
            Urgency::Exact | Urgency::Alike => Some(if message.is_some() { urgency } else { Urgency::Alike }),
            _ if self.is_stalled(role, message.map(|(send, _)| send)) => None,
            _ if is_towards => Some(Urgency::Towards),
            _ => Some(urgency),
        }
    }

    fn is_stalled(&self, role: Id, send: Option<Sign>) -> bool {
        self.progress.stalled.iter().any(|stalled| match stalled {
            Stalled::Task(task) => *task == role,
            Stalled::Messages(kind) => send.is_some_and(|send| send.is_like(*kind)),
        })
    }

    /// The timer that leads to a cue, if it may fire now.
    fn timer_of(&mut self, cue: &Cue<'_>) -> Option<Choice> {
        let is_timer = cue.trigger == Trigger::Timer;
        // Without a hurry, only a timer that was early in the pin fires while tasks can move.
        if cue.sent.is_some() || !(self.variation.hurries || is_timer && cue.delays > 0) {
            return None;
        }
        let (timers, now) = (self.timers(), self.world().state.clock.now());
        let (own, _) = timers.iter().find(|(_, role)| *role == cue.sign.role)?;
        let is_due = own.cause.deadline() <= timers[0].0.cause.deadline().max(now);
        (is_due || self.variation.hurries).then_some(own.choice)
    }

    /// The earliest timer that is not stalled. Of several, that of the next landmark's task.
    fn next_timer(&mut self) -> Option<Choice> {
        let (mut timers, now) = (self.timers(), self.world().state.clock.now());
        let time = timers.first()?.0.cause.deadline().max(now);
        timers.retain(|(timer, _)| timer.cause.deadline() <= time);
        let own = self.wanted().and_then(|(_, cue)| timers.iter().position(|(_, role)| *role == cue.sign.role));
        let index = if self.is_noisy() { self.random.below(timers.len()) } else { own.unwrap_or(0) };
        Some(timers[index].0.choice)
    }

    /// The timers of the tasks that are not stalled, by deadline and with their roles.
    fn timers(&mut self) -> Vec<(Offer, Id)> {
        let timers: Vec<_> = self.world().fairness().timers().collect();
        let with_role = |timer: Offer| Some((timer, self.role(timer.task))).filter(|it| !self.is_stalled(it.1, None));
        timers.into_iter().filter_map(with_role).collect()
    }

    /// The outcome that the process has taken next in the pin. The delays of an explicit choice are the number of its outcome.
    fn outcome(&mut self, process: Process, outcomes: u32) -> u32 {
        let (role, cursor) = (self.role(process), self.cursor());
        let mut ahead = self.script.cues[cursor..].iter().zip(&self.progress.is_done[cursor..]).take(RARE_LOOKAHEAD);
        let next = ahead.find(|(cue, is_done)| !**is_done && cue.sign.role == role && cue.trigger == Trigger::Outcome);
        let pinned = next.map_or(0, |(cue, _)| cue.delays.min(outcomes - 1));
        if self.is_noisy() { self.random.below(outcomes as usize) as u32 } else { pinned }
    }

    /// The choices of a process that inject this kind of fault, or no fault.
    fn choices(&self, process: Process, kind: Option<Kind>) -> Vec<Choice> {
        let all = (0..self.world().state.alternatives_of(process)).map(|alternative| Choice { process, alternative });
        all.filter(|choice| self.world().fairness().fault_of(*choice).map(|fault| fault.kind) == kind).collect()
    }

    /// The fault or the recovery of a cue, if it can happen now.
    fn inject(&mut self, cue: &Cue<'_>) -> Option<Choice> {
        let mut choices = match cue.fate.map_or(cue.trigger, Trigger::Mishap) {
            Trigger::Step | Trigger::Timer | Trigger::Outcome => return None,
            Trigger::Outage(kind) => return self.outage(cue, kind),
            Trigger::Clock => self.choices(Process::CLOCK, None).split_off(self.world().fairness().timers().count()),
            Trigger::Mishap(kind) => {
                self.world().state.tasks.present().iter().flat_map(|task| self.choices(*task, Some(kind))).collect()
            }
        };
        let send = cue.sent.map_or(cue, |sent| &self.script.cues[sent]).sign;
        let is_renamed = |other: Sign, signs: &Signs| {
            other.role == send.role && !signs.is_pinned(other) && !signs.has_seen(send.shape)
        };
        choices.retain(|choice| match self.urgency_of_message(*choice) {
            Some((other, urgency)) => urgency <= Urgency::Alike || is_renamed(other, self.signs) && self.is_noisy(),
            None if cue.trigger == Trigger::Clock => cue.sent.is_none(),
            None => self.role(choice.process) == send.role,
        });
        choices.get(self.random.below(choices.len())).copied()
    }

    /// Now and then another node is hit, because an edit can change which node leads.
    fn outage(&mut self, cue: &Cue<'_>, kind: Option<Kind>) -> Option<Choice> {
        let mut choices = self.choices(Process::FAULTS, kind);
        choices.retain(|choice| kind.is_some() || self.world().fairness().moved_by(*choice).is_some());
        if self.is_noisy() {
            return choices.get(self.random.below(choices.len())).copied();
        }
        choices.into_iter().find(|choice| self.effect_of(*choice).is_some_and(|sign| sign.shape == cue.sign.shape))
    }

    /// The event of a crash, a partition or a recovery. Each is tried out once, because only its event names its nodes.
    fn effect_of(&mut self, choice: Choice) -> Option<Sign> {
        let key = (choice.process, self.world().fairness().preview(choice)?.op);
        if !self.effects.contains_key(&key) {
            let (at, before) = (self.driven.at.clone(), self.driven.live.events().len());
            self.driven.step(choice);
            let event = self.driven.live.events().iter().skip(before).find(|event| event.is_fault());
            self.effects
                .extend(event.and_then(|it| self.signs.of_event(&it.process, &it.action)).map(|sign| (key, sign)));
            self.driven.restart(self.explorer);
            self.driven.go_to(&at)?;
        }
        self.effects.get(&key).copied()
    }
}
