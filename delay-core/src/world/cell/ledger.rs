//! The *ledger* holds all that an op reports to: the running step, the histories of tasks, the assumptions and the recorders.

use super::Waiter;
use crate::{
    explorer::Event,
    ids::{Message, Object, Process},
    name::Names,
    world::{
        assume::{Assumption, Assumptions, Entry, Point, Scope, Use},
        op::{Change, Content, Place, Store, Ticket},
        record::{
            Mask, Recorder,
            history::History,
            read_set::Part,
            undo::Table,
            views::{Followable, UNFOLLOWED, Views},
        },
    },
};
use delay_formats::{
    coverage::LiveOnlyReason,
    hash::{Domain, Fingerprint},
    settings::{
        fault::Kind,
        splits::{Class, Key},
    },
};

type Histories = Table<Process, History>;

/// See the module.
#[derive(Debug)]
pub struct Ledger {
    pub names: Names,
    pub assumptions: Assumptions,
    pub recorder: Recorder,
    /// A history that is dirty stands for the rest of its task too.
    pub(in crate::world) histories: Histories,
    pub(in crate::world) progress: Progress,
    pub(in crate::world) phase: Phase,
    /// The actor is in its first poll, right after its spawner's.
    pub(in crate::world) is_first_poll: bool,
    /// The start, or the last op, that was taken inside the running step: what others can see must not follow it there.
    pub(in crate::world) inside: Option<Point>,
    /// Interrupted tasks are run to the end of their polls, and none is interrupted again.
    pub(crate) is_draining: bool,
    /// What happened in this step, for the explorer.
    pub(in crate::world) events: Vec<Event>,
    /// What the environment did in it, for people.
    pub(crate) happened: Vec<EnvironmentEvent>,
    /// The messages that it took.
    pub(in crate::world) taken: Vec<(Object, Fingerprint)>,
    /// Where loops are looked for: the waits that it has ended, and whether by a grant.
    pub(in crate::world) ended: Vec<(Waiter, bool)>,
    /// The waiters that the running op has served.
    pub(in crate::world) handed: Vec<Waiter>,
    /// What it has told the actor beside its answer.
    pub(in crate::world) told: Option<Fingerprint>,
}

/// How far an execution has come. It is taken back with a step.
#[derive(Clone, Copy, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "facts that have nothing to do with each other")]
pub(in crate::world) struct Progress {
    pub(in crate::world) actor: Process,
    pub(in crate::world) choices: u64,
    pub(in crate::world) steps: u64,
    pub(in crate::world) messages: u32,
    /// Something could end the execution: a premise is broken, the program is refused, or a node was started.
    pub(in crate::world) must_stop: bool,
    /// A task waits for two explicit choices at once, whose order is not the program's.
    pub(in crate::world) has_two_choices: bool,
    /// A FIFO mailbox was created under `macro` granularity.
    pub(in crate::world) has_fifo_in_macro: bool,
    /// Some task has forgotten in a step what it had seen.
    pub(in crate::world) has_forgotten: bool,
    /// True if a task may block its thread in the middle of a poll, as with `delay::stdlib`.
    pub(in crate::world) has_threads: bool,
    /// The time of day is part of the state, and a timer or a deadline has moved it past zero.
    pub(in crate::world) has_time_passed: bool,
    /// The first step in which time passed while a task could have moved.
    pub(in crate::world) first_slow: Option<u64>,
    /// Which tasks made endpoints, monitors and budgets in steps, having seen what. Other tasks find these without an op, so this is part
    /// of the place of each.
    pub(in crate::world) late_set_up: Fingerprint,
}

impl Progress {
    /// The name of a [`Point`] at which a task has this history.
    ///
    /// Points with one name must agree on whether they need a step of their own. An interval that starts at time zero needs none,
    /// because its task holds no deadline then, but a later one does. Saved traces rely on the steps of both cases.
    #[inline]
    pub(in crate::world) fn name_of_point(&self, history: Fingerprint) -> Fingerprint {
        if self.has_time_passed { history.with(1) } else { history }
    }
}

/// How far the running step has come. A step is right-movers, one op that commits it, then left-movers.
#[derive(Clone, Copy, Debug, Default)]
pub(in crate::world) struct Phase {
    pub(in crate::world) is_committed: bool,
    /// The split that would make a step of the present op, if that is joined.
    pub(in crate::world) joined: Option<Key>,
    /// The place of the step, if it is assumed to be a mover.
    pub(in crate::world) mover: Option<Key>,
    pub(in crate::world) last: Option<Class>,
    pub(in crate::world) has_observed: bool,
    pub(in crate::world) attempts: u32,
    /// The last thing that happened was that the actor's only op was not ready: its history before and after that.
    pub(in crate::world) missed: Option<(Fingerprint, Fingerprint)>,
}

/// What a partial partition cuts: the messages from one node to another, and those back unless it is one-way.
#[derive(Clone, Copy, PartialEq, Eq, Hash, Debug)]
pub struct Link {
    pub from: Process,
    pub to: Process,
    pub is_one_way: bool,
}

/// What the environment did in a step, for people.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum EnvironmentEvent {
    /// The network did this to a message.
    Message(Kind, Object, Message),
    /// A message that was held back has arrived, ahead of so many others.
    Arrived(Object, Message, u32),
    /// So many nanoseconds passed, and no timer fired.
    Passed(u64),
    Cut,
    Healed,
    LinkCut(Link),
    LinkHealed(Link),
    /// The clock of a node is ahead by so many nanoseconds.
    Skewed(Process, u64),
    /// The clock of a node runs fast by this many parts per million.
    Drifts(Process, u32),
    /// A store lost so many of its last writes; one of them may be torn.
    Lost(Store, u32, bool),
}

impl Default for Progress {
    fn default() -> Self {
        Self {
            actor: Process::BODY,
            choices: 0,
            steps: 0,
            messages: 0,
            must_stop: false,
            has_two_choices: false,
            has_fifo_in_macro: false,
            has_forgotten: false,
            has_threads: false,
            has_time_passed: false,
            first_slow: None,
            late_set_up: Fingerprint::default(),
        }
    }
}

impl Ledger {
    pub(in crate::world) fn new(assumptions: Assumptions) -> Self {
        let recorder = Recorder::default();
        Self {
            names: Names::default(),
            assumptions,
            histories: Table::new(Part::history, recorder.read_set.clone()),
            recorder,
            progress: Progress::default(),
            phase: Phase::default(),
            is_first_poll: false,
            inside: None,
            is_draining: false,
            events: Vec::new(),
            happened: Vec::new(),
            taken: Vec::new(),
            ended: Vec::new(),
            handed: Vec::new(),
            told: None,
        }
    }

    /// The task whose step or first poll is under way.
    #[inline(always)]
    pub fn actor(&self) -> Process {
        self.progress.actor
    }

    /// Whether the actor is the only task there ever was.
    #[inline]
    pub fn is_alone(&self) -> bool {
        self.actor() == Process::BODY && self.histories[Process::BODY].spawned == 0
    }

    #[inline]
    pub fn history(&self, task: Process) -> &History {
        &self.histories[task]
    }

    /// Whether some task has forgotten in a step what it had seen.
    pub fn has_checkpoints(&self) -> bool {
        self.progress.has_forgotten
    }

    /// Destructors act in the name of this task from here on.
    #[inline]
    pub(crate) fn act_as(&mut self, task: Process) {
        self.progress.actor = task;
    }

    /// Whether nothing was noticed that could end the execution.
    #[inline]
    pub(crate) fn can_continue(&self) -> bool {
        !self.progress.must_stop
    }

    /// Why the program cannot be searched as it is.
    pub(crate) fn refusal(&self) -> Option<&'static str> {
        let two_choices = "a task waits for two explicit choices at once (a select! or join! over choose or flip), whose order the program leaves open: await one after the other";
        let fifo = "granularity \"macro\" loses interleavings of FIFO mailboxes: use granularity \"send\", or endpoints with per-sender or unordered delivery";
        self.progress.has_two_choices.then_some(two_choices).or(self.progress.has_fifo_in_macro.then_some(fifo))
    }

    /// Whether copies are exchanged, in this execution and so far.
    #[inline]
    pub fn exchanges(&self) -> bool {
        self.recorder.views.is_on() && self.assumptions.exchanged().is_some()
    }

    pub(crate) fn has_threads(&self) -> bool {
        self.progress.has_threads
    }

    /// The first step in which time passed while a task could have moved.
    pub fn first_slow_step(&self) -> Option<u64> {
        self.progress.first_slow
    }

    /// What a value that the actor makes now is a function of.
    pub fn actors_mark(&self) -> Fingerprint {
        self.version(Fingerprint::default(), Change::Opaque)
    }

    /// Nothing has happened in the step yet.
    #[inline(always)]
    pub(in crate::world) fn begin_grant(&mut self) {
        self.events.clear();
        self.happened.clear();
        self.taken.clear();
        self.ended.clear();
        self.recorder.accesses.begin_step();
        (self.phase, self.inside) = (Phase::default(), None);
    }

    #[inline(always)]
    pub(in crate::world) fn end_wait(&mut self, waiter: Waiter, is_granted: bool) {
        if self.assumptions.sees_heat() {
            self.ended.push((waiter, is_granted));
        }
    }

    /// A further op is granted inside the step, or a task that it spawned is polled.
    #[inline]
    pub(in crate::world) fn continue_phase(&mut self) {
        self.phase = Phase { mover: self.phase.mover, ..Phase::default() };
    }

    /// The actor did what is no right-mover.
    #[inline(always)]
    pub(in crate::world) fn commit(&mut self) {
        (self.phase.is_committed, self.phase.missed) = (true, None);
    }

    /// The present op commutes with nothing.
    pub(in crate::world) fn need_own_step(&mut self) {
        self.rule_out_mover();
        if let Some(key) = self.phase.joined {
            self.refute(Assumption::Joined(key));
        }
        self.commit();
    }

    #[inline]
    pub(in crate::world) fn rule_out_mover(&mut self) {
        if let Some(key) = self.phase.mover.filter(|_| !self.assumptions.is_suspended) {
            self.refute(Assumption::Mover(key));
        }
    }

    pub(crate) fn refute(&mut self, assumption: Assumption) {
        self.progress.must_stop |= assumption.scope() == Scope::Run;
        self.assumptions.refute(assumption);
    }

    /// Whether a split applies to what the actor does now.
    #[inline]
    pub(crate) fn splits(&mut self, key: Key) -> bool {
        self.assumptions.splits.applies(key)
    }

    /// Without this split the actor does what it cannot do on tokio, in place of what it can. Returns whether a search could add it.
    pub(in crate::world) fn demand(&mut self, key: Key) -> bool {
        self.refute(Assumption::Joined(key));
        self.assumptions.splits.doubt(key);
        self.assumptions.splits.could_add(key)
    }

    /// What happens now must not happen in the step that the start, or the op, before it was taken into.
    #[inline(always)]
    pub(in crate::world) fn leave_inside(&mut self) {
        if let Some(point) = self.inside {
            self.refute_inline(point);
        }
    }

    #[inline(never)]
    fn refute_inline(&mut self, point: Point) {
        let assumptions = &mut self.assumptions;
        assumptions.refute(Assumption::Inline(point));
        // The path is executed anew for the first: not once more for each task that was spawned with it.
        let is_further = assumptions.broken.inline != Some(point) && self.is_first_poll;
        if is_further && !assumptions.boundaries.skips_histories && !assumptions.is_suspended {
            assumptions.mark_step_boundary(point);
        }
    }

    /// Whether the creator of an object is still alone with it.
    #[inline]
    pub(super) fn is_private(&self, place: Place) -> bool {
        self.is_first_poll && place.as_object().is_some_and(|object| self.names.of_object(object).0 == self.actor())
    }

    #[inline(always)]
    pub(super) fn note_use(&mut self, place: Place, aspect: u8, how: Use) {
        self.enter(place, Entry { aspect, how, joined: self.phase.joined, by: Some(self.actor()) });
        if self.phase.mover.is_some() {
            self.note_for_movers(place, aspect, how);
        }
    }

    #[inline]
    pub(super) fn note_for_movers(&mut self, place: Place, aspect: u8, how: Use) {
        if self.assumptions.has_movers() {
            self.enter(place, Entry { aspect, how, joined: self.phase.mover, by: Some(self.actor()) });
        }
    }

    #[inline(always)]
    pub(super) fn enter(&mut self, place: Place, entry: Entry) {
        if !self.assumptions.entered.is_recent(place, entry) {
            self.enter_new(place, entry);
        }
    }

    #[inline(never)]
    fn enter_new(&mut self, place: Place, entry @ Entry { aspect, how, joined, by }: Entry) {
        // Before the first spawn nothing races.
        let is_set_up = self.progress.choices == 0 && self.is_alone() && by.is_some();
        if self.assumptions.is_suspended || is_set_up || self.assumptions.entered.covers(place, entry) {
            return;
        }
        self.assumptions.entered.add(place, entry);
        let name =
            |by: Process| if by.is_environment() { u64::from(by.number()) } else { self.names.process_short(by) };
        self.assumptions.add_use(place.name(&self.names), Entry { aspect, how, joined, by: by.map(name) });
    }

    /// The op cannot be applied again without its task, but is nothing to the steps after it.
    pub(in crate::world) fn force_live_step(&mut self, why: LiveOnlyReason) {
        if self.recorder.journal.is_open() {
            self.recorder.force_live(why);
        } else if self.progress.choices > 0 && !self.assumptions.is_suspended {
            self.recorder.also_live_only |= why.bit();
        }
    }

    /// The actor sets up what other tasks find without an op.
    pub(in crate::world) fn note_set_up(&mut self) {
        if self.progress.choices > 0 {
            let by = self.histories[self.actor()].of(self.names.process_print(self.actor()));
            self.progress.late_set_up = self.progress.late_set_up.and(by);
        }
    }

    /// The actor's history, to be changed.
    #[inline]
    pub(in crate::world) fn own_history(&mut self) -> &mut History {
        self.histories.mark_dirty(self.progress.actor);
        &mut self.histories[self.progress.actor]
    }

    /// The name of the next object that the actor creates.
    pub(in crate::world) fn next_object(&mut self) -> Object {
        let history = self.own_history();
        history.created += 1;
        let k = history.created - 1;
        self.names.object(self.actor(), k)
    }

    #[inline(always)]
    pub(in crate::world) fn next_message(&mut self) -> Message {
        self.progress.messages += 1;
        Message(self.progress.messages - 1)
    }

    pub(super) fn next_ticket(&mut self) -> Ticket {
        let (creator, in_step) = (self.actor(), self.progress.choices > 0);
        let number = self.histories[creator].hand_out(in_step);
        Ticket { creator, number: number | if in_step { Ticket::IN_STEP } else { 0 } }
    }

    /// Whether which handle this is may be no function of what the actor has seen: it has it from another task, and the tasks that made it
    /// or handed it on may have forgotten how many there were before.
    pub(in crate::world) fn is_of_forgotten_origin(&self, Ticket { creator, number }: Ticket) -> bool {
        if !self.progress.has_forgotten || number & Ticket::IN_STEP == 0 || creator == self.actor() {
            return false;
        }
        creator != self.names.parent(self.actor())
            || number & !Ticket::IN_STEP >= self.histories[self.actor()].inherited
    }

    /// Whether what tasks have seen is hashed.
    #[inline(always)]
    pub(in crate::world) fn keeps_histories(&self) -> bool {
        !self.assumptions.boundaries.skips_histories
    }

    /// All that a task has seen.
    #[inline]
    pub(in crate::world) fn local(&self, task: Process) -> Fingerprint {
        self.histories[task].local
    }

    /// What tells a value from others that goes to a mailbox or a store, by the short print of its name.
    #[inline]
    pub(in crate::world) fn value_print(&self, from: Process, to: u64, content: Content) -> Fingerprint {
        match content {
            Some(content) => content,
            None if !self.keeps_histories() => Fingerprint::default(),
            None if self.recorder.masks(Mask::Origin) => self.names.process_print(from),
            // Pitfall B.13: an opaque value is named by its origin, what its sender had observed and where it sent it.
            None => self.histories[from].origin(self.names.process_short(from), to),
        }
    }

    pub(super) fn version(&self, old: Fingerprint, change: Change) -> Fingerprint {
        match change {
            Change::None => old,
            Change::Opaque => {
                let history = self.histories[self.actor()].of(self.names.process_print(self.actor()));
                Fingerprint::of(Domain::Version).and(old).and(history)
            }
            Change::Content(print) => Fingerprint::of(Domain::Version).and(print),
        }
    }

    /// The answer of the running op depends on this.
    #[inline]
    pub(in crate::world) fn tell(&mut self, seen: Fingerprint) {
        self.told = Some(self.told.unwrap_or_default().plus(seen));
    }

    /// A task observes an op: by the short print of what it is about, its kind and outcome, and what was seen if anything was.
    #[inline(always)]
    pub(in crate::world) fn observe(&mut self, task: Process, about: u64, kind: u64, seen: Option<Fingerprint>) {
        if self.keeps_histories() {
            let history = &mut self.histories[task];
            let before = history.local;
            history.observe(about, kind, seen);
            self.histories.mark_dirty(task);
            self.follow(move |views, names, _| views.observed(names, before, about, kind, seen));
        }
    }

    /// The same, of something that was put together before.
    #[inline]
    pub(in crate::world) fn observe_print(&mut self, task: Process, what: Fingerprint) {
        let before = self.local(task);
        self.histories[task].local = before.and(what);
        self.histories.mark_dirty(task);
        self.follow(move |views, names, _| views.and(names, before, what));
    }

    /// The actor sees something of a task or an object, by the print of its name.
    pub(in crate::world) fn observe_of(&mut self, about: Fingerprint, seen: Fingerprint) {
        let what = Fingerprint::of(Domain::Observation).and(about).and(seen);
        self.follow(move |views, names, _| views.seen(names, what, about, seen));
        self.observe_print(self.actor(), what);
    }

    pub(in crate::world) fn observe_number(&mut self, about: Fingerprint, number: u64) {
        let seen = Fingerprint::default().with(number);
        self.recorder.views.value(seen);
        self.observe_of(about, seen);
    }

    /// Makes the looks of copies at a new print, where copies are exchanged.
    #[inline(always)]
    pub(in crate::world) fn follow(&mut self, follow: impl FnOnce(&mut Views, &Names, &Histories) -> Followable) {
        if self.recorder.views.is_on() {
            self.follow_now(follow);
        }
    }

    #[cold]
    fn follow_now(&mut self, follow: impl FnOnce(&mut Views, &Names, &Histories) -> Followable) {
        if let Err(why) = follow(&mut self.recorder.views, &self.names, &self.histories) {
            self.refute(Assumption::Symmetric(why));
        }
    }

    /// The program does what no look can be made at.
    pub(in crate::world) fn unfollowed(&mut self) {
        self.follow(|_, _, _| Err(UNFOLLOWED));
    }
}
