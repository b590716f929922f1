//! Time: the timers that may fire, in what order, and the messages that were held back. The moves of [`Process::CLOCK`].

use super::{
    World, access::Place, environment::EnvironmentEvent, journal::Act, mailbox::Queued, node::Node, op::Op,
    split::race::Use, step::Next, timers::Timer,
};
use crate::ids::{Message, Object, Process, Slot};
use delay_formats::{
    coverage::LiveOnlyReason,
    hash::{Domain, Fingerprint},
    settings::{Clocks, Delivery, fault::Time},
};

const MILLION: u128 = 1_000_000;

impl Node {
    /// What its clock shows at a time.
    fn shows(&self, time: u64) -> u64 {
        let run = u128::from(time) * (MILLION + u128::from(self.drift)) / MILLION;
        u64::try_from(run).unwrap_or(u64::MAX).saturating_add(self.ahead)
    }

    /// The first time at which it shows that much.
    fn reaches(&self, shown: u64) -> u64 {
        (u128::from(shown.saturating_sub(self.ahead)) * MILLION).div_ceil(MILLION + u128::from(self.drift)) as u64
    }
}

impl World {
    /// Constant for a search.
    pub fn set_clocks(&mut self, clocks: Clocks) {
        self.environment.clocks = clocks;
        if clocks != Clocks::default() {
            self.environment.premises.reads_clock = true;
        }
    }

    /// In how many ways the clock of a node may be set when it starts: ahead or not, fast or not.
    pub(super) fn clock_settings(&self) -> u32 {
        (1 + u32::from(self.environment.skew > 0)) * (1 + u32::from(self.environment.clocks.drift > 0))
    }

    /// Sets the clock of a node in one of these.
    pub(super) fn set_clock(&mut self, root: Process, setting: u32) {
        let ahead = self.environment.skew * u64::from(setting % 2);
        let drift = self.environment.clocks.drift * (2 * setting / self.clock_settings());
        let node = self.node_mut(root);
        (node.ahead, node.drift) = (ahead, drift);
        self.happened.push(EnvironmentEvent::Skewed(root, ahead));
        self.happened.extend((drift > 0).then_some(EnvironmentEvent::Drifts(root, drift)));
    }

    /// Whether an op is a timer that never fires.
    pub(crate) fn is_past_horizon(&self, op: Op) -> bool {
        matches!((op, self.environment.clocks.horizon), (Op::Sleep(deadline), Some(horizon)) if deadline > horizon)
    }

    /// The program takes up what time it is, without looking: it matters if others can let time pass before that, and somebody
    /// looks.
    #[inline]
    pub(super) fn meets_time(&mut self) {
        // The rate of a clock is chosen after the step that starts its node.
        if self.reads_clock() && (self.lets_time_pass() || self.environment.clocks.drift > 0) {
            self.apart_from_inside();
            self.rule_out_mover();
        }
    }

    /// The actor looked at the clock.
    pub fn look_at_clock(&mut self) -> u64 {
        self.read_clock();
        let now = self.actors_now();
        self.see_time(now);
        now
    }

    pub(super) fn read_clock(&mut self) {
        self.note_time(Act::ReadClock);
        self.uses_place(Place::CLOCK, Use::Read);
        if self.lets_time_pass() {
            self.rule_out_mover();
        }
    }

    /// An act that depends on the time of day.
    pub(super) fn note_time(&mut self, act: Act) {
        self.journal.note(|| act);
        self.needs_time_of_day();
    }

    /// The actor learnt a point in time. From then on the time of day is part of the state: what the clock will show
    /// next is not a function of anything else.
    pub fn see_time(&mut self, time: u64) {
        self.note_time(Act::SeeTime(time));
        self.visible();
        (self.notes.needs.reads_clock, self.notes.must_stop) = (true, true);
        let actor = self.actor;
        self.observe_print(actor, Fingerprint::of(Domain::Clock).with(time));
    }

    /// The actor was handed a point in time and has not looked at it. In a program that looks at times it is part of the
    /// actor's state from now on.
    pub fn hold_time(&mut self, time: u64) {
        self.meets_time();
        if self.reads_clock() {
            self.note_time(Act::HoldTime(time));
            let actor = self.actor;
            self.observe_print(actor, Fingerprint::of(Domain::Clock).with(time).with(1));
        }
    }

    /// What the actor does depends on the time of day. That can be learnt only where the time is part of the state.
    pub fn needs_time_of_day(&mut self) {
        if !self.reads_clock() {
            self.beyond_journal(LiveOnlyReason::Time);
        }
    }

    /// How many timers may fire, and messages that were held back may arrive. Last, time may pass.
    #[inline]
    pub(super) fn clock_choices(&self) -> u32 {
        self.timer_choices()
            + self.environment.late.iter().map(|late| self.landings(late)).sum::<u32>()
            + u32::from(self.next_deadline().is_some())
    }

    /// In how many places a message that was held back may land: those that are queued may have come before or after it. Where
    /// that is decided when it was sent, some of them may have to come before it, by the delivery.
    pub(super) fn landings(&self, (object, late): &(Object, Queued)) -> u32 {
        let mailbox = &self.mailboxes[object.index()];
        if mailbox.closed {
            return 1;
        }
        match (self.decides_at_send(*object), mailbox.delivery) {
            (false, Delivery::Unordered) => 1,
            (false, _) => mailbox.queued() + 1,
            (true, _) => mailbox.passable_late(late) + 1,
        }
    }

    /// Which of the others to its mailbox, queued or held back too, a message that was held back was sent before, where that decides
    /// where it may land.
    pub(super) fn late_print(&self, print: Fingerprint, (object, late): &(Object, Queued)) -> Fingerprint {
        if !self.decides_at_send(*object) {
            return print;
        }
        let mailbox = &self.mailboxes[object.index()];
        let queued =
            mailbox.queue.iter().fold(print, |print, other| print.with(u64::from(mailbox.may_pass(late, other))));
        let others = self.environment.late.iter().filter(|(to, _)| to == object);
        others.fold(queued, |print, (_, other)| print.with(u64::from(mailbox.may_pass(late, other))))
    }

    /// Which of the messages that were held back the n-th arrival is of, and ahead of how many it lands.
    pub(super) fn arrival(&self, mut n: u32) -> Option<(usize, u32)> {
        for (index, late) in self.environment.late.iter().enumerate() {
            let landings = self.landings(late);
            if n < landings {
                return Some((index, n));
            }
            n -= landings;
        }
        None
    }

    #[inline]
    pub(super) fn timer_choices(&self) -> u32 {
        match self.environment.time {
            Time::Any if !self.has_order && !self.has_splits() => self.timers.len() as u32,
            Time::Ordered if self.enabled > 0 => 0,
            _ => self.due_timers().count() as u32,
        }
    }

    /// The timers that may fire next, in order. Where time is ordered, each is the first of its node, and none is before it for certain.
    pub(super) fn due_timers(&self) -> impl Iterator<Item = &Timer> {
        // The timers of a blocked task's futures wait for it.
        let all = || self.timers.iter().filter(|timer| self.may_fire(timer));
        let node = |timer: &Timer| self.processes.unnoted(timer.process.index()).node;
        let first = all().next().filter(|_| !self.lets_time_pass()).map(|timer| timer.deadline);
        let near =
            all().take_while(move |timer| first.is_none_or(|first| timer.deadline - first <= self.environment.skew));
        near.filter(move |timer| {
            first.is_none()
                || all().take_while(|other| other.deadline < timer.deadline).all(|other| node(other) != node(timer))
        })
    }

    /// Whether time may pass while something else can happen.
    #[inline]
    pub fn lets_time_pass(&self) -> bool {
        self.environment.time == Time::Any
    }

    /// What the clock of the actor's node shows.
    pub fn actors_now(&self) -> u64 {
        self.clock_of(self.actor).map_or(self.now, |node| node.shows(self.now.saturating_sub(node.slow)))
    }

    /// The times that a process can know and that are not in its history: the present, and the deadlines of its timers.
    pub(super) fn times_of(&self, process: Process) -> Fingerprint {
        let mut print = Fingerprint::of(Domain::Clock).with(self.now);
        if let Some(node) = self.clock_of(process) {
            print = print.with(node.ahead).with(node.slow).with(u64::from(node.drift));
        }
        self.process(process).pending.iter().fold(print, |print, pending| match pending.op {
            Op::Sleep(deadline) if pending.is_in_use() => print.with(deadline),
            _ => print,
        })
    }

    /// The node by whose clock a process goes, where clocks differ.
    fn clock_of(&self, process: Process) -> Option<&Node> {
        if self.clock_settings() == 1 { None } else { self.node_of(process).map(|root| self.node(root)) }
    }

    /// A timer fires. One that comes after its time shows that the clock of its node is slow.
    pub(super) fn reach(&mut self, process: Process, deadline: u64) {
        self.advance(deadline);
        if !self.lets_time_pass() {
            self.doubt_all_lazy();
        } else if self.reads_clock() {
            self.uses_place(Place::CLOCK, Use::Write);
        }
        if self.environment.skew > 0
            && !self.lets_time_pass()
            && let Some(root) = self.node_of(process)
        {
            self.node_mut(root).slow = self.now - deadline;
        }
    }

    /// When the clock of a process shows a time.
    pub(super) fn when_shown(&self, process: Process, shown: u64) -> u64 {
        self.clock_of(process).map_or(shown, |node| node.reaches(shown))
    }

    /// The n-th timer in order of deadline, then of its process's name.
    pub(super) fn sleeper(&self, n: u32) -> Option<(Process, Slot)> {
        self.due_timers().nth(n as usize).map(|timer| (timer.process, timer.slot))
    }

    pub(super) fn deadline(&self, (process, slot): (Process, Slot)) -> u64 {
        // No look at the process: steps are known by how far off timers are.
        match self.processes.unnoted(process.index()).pending[slot.index()].op {
            Op::Sleep(deadline) => deadline,
            other => crate::bug!("{process:?} is listed as a sleeper but waits for {other:?}"),
        }
    }

    pub(super) fn grant_clock(&mut self, alternative: u32) -> Option<Next> {
        let timers = self.timer_choices();
        if alternative < timers {
            let (process, slot) = self.sleeper(alternative)?;
            self.begin_step(process);
            return Some(self.perform(process, slot, 0));
        }
        let Some((index, ahead_of)) = self.arrival(alternative - timers) else {
            return (alternative + 1 == self.clock_choices()).then(|| self.pass_deadline())?;
        };
        self.begin_step(Process::CLOCK);
        self.steps += 1;
        let (object, queued) = self.environment.late.remove(index);
        let queued = Queued { arrival: self.next_message().0, ..queued };
        self.happened.push(EnvironmentEvent::Arrived(object, queued.message, ahead_of));
        if !self.mailboxes[object.index()].closed {
            self.arrive(object, queued, ahead_of);
        }
        Some(Next::Stay(Process::CLOCK))
    }

    /// Whether a message is held back.
    pub fn is_held_back(&self, object: Object, message: Message) -> bool {
        self.environment.late.iter().any(|(to, queued)| *to == object && queued.message == message)
    }

    /// Holds a message back. Late messages stand in a canonical order: by mailbox, then by what they are.
    pub(super) fn hold_back(&mut self, object: Object, queued: Queued) {
        self.note_coming(Place::object(object));
        let names = &self.names;
        let at = self.environment.late.partition_point(|(other, message)| {
            let by_sender = || names.cmp_senders(message.sender, queued.sender);
            names.cmp_objects(*other, object).then_with(by_sender).then(message.id.cmp(&queued.id)).is_le()
        });
        self.environment.late.insert(at, (object, queued));
    }
}
