//! The parts that a state is made of, for a cache that knows a state by numbers: tasks, histories, objects, monitors, and the rest.
//!
//! A step is a function of the parts that it looks at and changes only such parts; so what it did once, it does wherever these are
//! the same ([`crate::learned::steps`]).
//!
//! The less a step reads, the more often the cache can reuse it. That decides how a state is divided:
//!
//! - A task is two parts, its history and what it waits for, because few steps need both.
//! - Message ids are not read. They only link messages to values, and a cached step has no values.
//! - The alternatives of an unordered receive are "as many as are queued". Every send would otherwise read the length
//!   of the queue.
//! - A lock or another shared object is one part together with its waiters, because it has few states.
//! - Timers, by their remaining time, and fault budgets are one part together, because any step may touch them.
//!
//! Held-back messages, nodes, stores, the time of day, ordered waits and late set-up belong to no part, so searches
//! with them do not use the cache.
//!
//! Invariant: two parts with one [`PartState::identity`] are the same to every step, but for the numbers of messages, which only tie
//! values to them. So it has every field that is not a copy of others; the fingerprint leaves more out.

use super::{
    Reduction, State,
    fingerprint::{contents, messages_print, with_choosing, with_environment, with_timers},
};
use crate::{
    explorer::Event,
    ids::{Object, Process, Slot},
    world::{
        cell::{Ledger, Status},
        op::Outcomes,
        record::{
            Mask,
            history::History,
            read_set::{Line, Moved, Noted, Part, Queued, Seen, Waits, Whose},
        },
        rules::clock::Timer,
    },
};
use delay_formats::{
    hash::{Domain, Fingerprint},
    limits,
    settings::Delivery,
};

/// How many alternatives a task has.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub enum Alternatives {
    /// So many, whatever is queued anywhere.
    Are(u32),
    /// As many as messages are queued in this mailbox: a step that adds one need not look at how many are there.
    Queued(Object),
}

impl Alternatives {
    /// Those that do not depend on what is queued.
    #[inline]
    pub const fn apart(self) -> u32 {
        match self {
            Self::Are(count) => count,
            Self::Queued(_) => 0,
        }
    }
}

/// What is to be known of a part.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "facts that have nothing to do with each other")]
pub struct PartState {
    /// All that steps can tell.
    pub identity: Fingerprint,
    /// What it adds to the fingerprint.
    pub print: Fingerprint,
    /// Alternatives of a task.
    pub alternatives: Alternatives,
    /// Whether it is a task that has not ended.
    pub is_live: bool,
    /// Whether it is a task whose step is assumed to be a mover.
    pub is_mover: bool,
    /// Whether it has to be looked at where an execution ends: it waits for something unknown, or has messages and no name.
    pub needs_final_check: bool,
    /// Whether it is what invariants look at.
    pub is_shown: bool,
}

impl PartState {
    /// Of a part that is no task.
    const fn of(identity: Fingerprint, print: Fingerprint) -> Self {
        let alternatives = Alternatives::Are(0);
        Self {
            identity,
            print,
            alternatives,
            is_live: false,
            is_mover: false,
            needs_final_check: false,
            is_shown: false,
        }
    }
}

/// A part of a step: the grant of one op and what its task did then. A step is one unit, or several where it takes further ops inside.
#[derive(Clone, Debug)]
pub struct Unit {
    /// What was looked at, in order.
    pub seen: Vec<Seen>,
    /// The parts among that, as they were afterwards.
    pub parts: Vec<(Part, Option<PartState>)>,
    /// What was done to messages, in order.
    pub moved: Vec<(Object, Moved)>,
    /// Who began and ended to wait, in order.
    pub waited: Vec<(Line, Waits)>,
    /// What the muddled ones were afterwards.
    pub muddled: Vec<(Object, (Delivery, Vec<Queued>))>,
    /// What belonged to no part afterwards.
    pub rest: Rest,
    /// Granted ops so far in the execution.
    pub steps: u64,
    /// What happened in the step so far.
    pub events: Vec<Event>,
}

/// What belongs to no part, as far as steps are learnt that touch it: what is to be chosen first, the pending timers, and what may still go
/// wrong with messages.
#[derive(Clone, PartialEq, Eq, Debug, Default)]
pub struct Rest {
    pub(super) choosing: Vec<(Process, Slot, Outcomes)>,
    /// The slots of the timers, if there are any, and which of them may fire.
    sleepers: Option<Fingerprint>,
    /// What the timers add to the fingerprint, and how many of them may fire: if nothing else can happen, and if something can.
    timers: Fingerprint,
    due: u32,
    due_beside_tasks: u32,
    /// What the environment adds to the fingerprint.
    environment: Option<(Fingerprint, u64)>,
}

impl Rest {
    /// Whether there is nothing.
    pub fn is_nothing(&self) -> bool {
        self.choosing.is_empty() && self.sleepers.is_none() && self.environment.is_none()
    }

    /// All that steps can tell.
    pub fn identity(&self) -> Fingerprint {
        let Self { choosing, sleepers, timers, due: _, due_beside_tasks: _, environment } = self;
        let choosing = choosing.iter().fold(Fingerprint::of(Domain::Part), |print, (process, slot, outcomes)| {
            print.and(Fingerprint::of_value(Domain::Part, &(process.number(), slot.0, outcomes)))
        });
        let sleepers = timers.and(sleepers.unwrap_or_default());
        environment.map_or(choosing.and(sleepers), |(bag, flags)| choosing.and(sleepers).and(bag).with(flags))
    }

    /// How many timers may fire where so many processes can run.
    #[inline]
    pub fn timer_choices(&self, enabled: u32) -> u32 {
        if enabled > 0 { self.due_beside_tasks } else { self.due }
    }

    /// Whose explicit choice is being resolved, and among how many outcomes.
    #[inline]
    pub fn choosing(&self) -> Option<(Process, u32)> {
        self.choosing.first().map(|(process, _, outcomes)| (*process, outcomes.count))
    }
}

/// A state as its parts. Its fingerprint must be current.
#[derive(Clone, Copy)]
pub struct Parts<'w> {
    pub(in crate::world) state: &'w State,
    pub(in crate::world) ledger: &'w Ledger,
}

impl<'w> Parts<'w> {
    /// Whether all of the state is in parts, and these are few.
    pub fn are_all(self) -> bool {
        let State { tasks, mailboxes, shared, clock, environment, stores, .. } = self.state;
        let is_plain = !environment.nodes.is_any()
            && clock.deadlines.is_empty()
            && environment.transit.connections.peek().is_empty();
        is_plain
            && stores.0.is_empty()
            && !tasks.totals.has_order
            && tasks.present().len() + mailboxes.present().len() + shared.present().len() <= limits::CACHED_PARTS_MAX
            && !environment.plan.premises.reads_clock
            && self.ledger.progress.late_set_up == Fingerprint::default()
    }

    /// Whether steps can be cut into units: nothing else is remembered from one to the next.
    pub(crate) fn has_units(self) -> bool {
        !self.state.environment.plan.is_carried() && !self.ledger.assumptions.has_movers()
    }

    /// What a unit looked at, and what became of it. The step is settled, or goes on.
    pub(in crate::world) fn unit(self, Noted { seen, moved, waited }: Noted, is_settled: bool) -> Unit {
        let actor = self.ledger.actor();
        let parts = seen.iter().filter_map(|seen| match *seen {
            // In the midst of a step, how many alternatives the actor had before matters no more.
            Seen::Part(part) if !is_settled && part == Part::process(actor.index()) => {
                Some((part, Some(self.of_task(actor, Alternatives::Are(self.state.tasks[actor].alternatives.min(1))))))
            }
            Seen::Part(part) => Some((part, self.get(part))),
            _ => None,
        });
        let is_muddled =
            |object: &&Object| moved.iter().any(|(of, how)| of == *object && matches!(how, Moved::Muddled));
        let muddled = self.state.mailboxes.present().iter().filter(is_muddled);
        let (parts, muddled) =
            (parts.collect(), muddled.filter_map(|object| Some((*object, self.queue_of(*object)?))).collect());
        let Ledger { progress, events, .. } = self.ledger;
        Unit { seen, parts, moved, waited, muddled, rest: self.rest(), steps: progress.steps, events: events.clone() }
    }

    /// Those that are there.
    pub fn all(self) -> impl Iterator<Item = Part> {
        let State { tasks, mailboxes, shared, specifications, .. } = self.state;
        let tasks = tasks.present().iter().flat_map(|task| [Part::process(task.index()), Part::history(task.index())]);
        let objects = mailboxes.present().iter().chain(shared.present()).map(|object| Part::object(object.index()));
        let shown = (0..specifications.now.shown.peek().len()).map(Part::shown).filter(move |part| self.has(*part));
        tasks.chain(objects).chain((0..specifications.now.monitors.len()).map(Part::monitor)).chain(shown)
    }

    pub(crate) fn has(self, part: Part) -> bool {
        let State { tasks, mailboxes, shared, specifications, .. } = self.state;
        match part.of() {
            Whose::Process(task) | Whose::History(task) => {
                tasks.get(task).is_some_and(|state| state.status() != Status::Absent)
            }
            Whose::Object(object) => mailboxes.present().contains(&object) || shared.present().contains(&object),
            Whose::Monitor(monitor) => monitor < specifications.now.monitors.len(),
            Whose::Shown(number) => {
                specifications.now.shown.peek().get(number).is_some_and(|value| *value != Fingerprint::default())
            }
        }
    }

    /// None where it is not there.
    pub(crate) fn get(self, part: Part) -> Option<PartState> {
        let (State { tasks, mailboxes, shared, specifications, .. }, names) = (self.state, &self.ledger.names);
        self.has(part).then(|| match part.of() {
            Whose::Process(task) => {
                let counted = self.state.counted_by(&tasks[task]);
                self.of_task(task, counted.map_or(Alternatives::Are(tasks[task].alternatives), Alternatives::Queued))
            }
            Whose::History(task) => {
                let History {
                    local,
                    initial: _,
                    has_forgotten: _,
                    spawned,
                    created,
                    drawn,
                    handed,
                    made,
                    inherited,
                    print,
                } = self.ledger.histories[task];
                let all = (task, spawned, created, drawn, handed, inherited, local, made);
                PartState::of(Fingerprint::of_value(Domain::History, &all), print)
            }
            // Waiters are told in the order in which they stand.
            Whose::Object(object) if shared.present().contains(&object) => PartState::of(
                Fingerprint::of_value(Domain::Shared, &(object, &shared[object].kind, &shared[object].waiters)),
                shared[object].print,
            ),
            Whose::Object(object) => {
                let (mailbox, print) =
                    (&mailboxes[object], mailboxes[object].fingerprint(names.object_print(object), names));
                PartState {
                    needs_final_check: mailbox.is_unhosted(),
                    ..PartState::of(mailbox.identity(object).and(print), print)
                }
            }
            Whose::Monitor(number) => {
                let monitor = &specifications.now.monitors[number];
                let identity = Fingerprint::of(Domain::Monitor).with(number as u64).and(*monitor.state.peek());
                PartState::of(identity, monitor.print)
            }
            Whose::Shown(number) => {
                let value = specifications.now.shown.peek()[number];
                let print = if self.ledger.recorder.masks(Mask::Observed) { Fingerprint::default() } else { value };
                PartState { is_shown: true, ..PartState::of(Fingerprint::of(Domain::Monitor).and(value), print) }
            }
        })
    }

    fn of_task(self, task: Process, alternatives: Alternatives) -> PartState {
        let (state, reduction) = (&self.state.tasks[task], Reduction { state: self.state, ledger: self.ledger });
        let counted = match alternatives {
            Alternatives::Are(count) => u64::from(count),
            Alternatives::Queued(object) => 1 << 32 | object.index() as u64,
        };
        PartState {
            alternatives,
            is_live: state.is_live(),
            is_mover: alternatives == Alternatives::Are(1) && reduction.mover(task).is_some(),
            needs_final_check: state.is_live() && state.waiting().next().is_none(),
            ..PartState::of(state.identity(task).with(counted), state.print)
        }
    }

    /// The messages of a mailbox, if it is there.
    pub(crate) fn queue_of(self, object: Object) -> Option<(Delivery, Vec<Queued>)> {
        let buffer =
            self.state.mailboxes.present().contains(&object).then(|| self.state.mailboxes[object].queue.peek());
        buffer.map(|buffer| (buffer.delivery, buffer.messages.iter().copied().collect()))
    }

    /// The tasks that wait for a mailbox; none if it is not there.
    pub(crate) fn lines_of(self, object: Object) -> [(Line, &'w [Process]); 2] {
        let mailbox = self.state.mailboxes.present().contains(&object).then(|| &self.state.mailboxes[object]);
        let [readers, writers] = mailbox.map_or_default(|mailbox| [mailbox.readers.all(), mailbox.writers.all()]);
        [(Line::readers(object), readers), (Line::writers(object), writers)]
    }

    /// What these messages of a mailbox add to the fingerprint.
    pub(crate) fn print_of_messages(self, object: Object, delivery: Delivery, queue: &[Queued]) -> Fingerprint {
        messages_print(self.ledger, object, delivery, contents(queue.iter()))
    }

    /// The order in which queued messages arrived, where the fingerprint leaves it out. It does not decide what can happen, but it orders
    /// the alternatives of a receive.
    pub fn arrivals(self) -> Fingerprint {
        let buffers =
            self.state.mailboxes.present().iter().map(|object| (*object, self.state.mailboxes[*object].queue.peek()));
        let prints = buffers
            .map(|(object, buffer)| self.arrivals_of(object, buffer.delivery, buffer.messages.iter().as_slice()));
        prints.fold(Fingerprint::default(), Fingerprint::plus)
    }

    /// What these messages of a mailbox add to that.
    pub(crate) fn arrivals_of(self, object: Object, delivery: Delivery, queue: &[Queued]) -> Fingerprint {
        if delivery == Delivery::Fifo || queue.len() < 2 {
            return Fingerprint::default();
        }
        let names = &self.ledger.names;
        let name = Fingerprint::of(Domain::Mailbox).and(names.object_print(object));
        queue.iter().fold(name, |print, queued| print.and(names.sender_print(queued.sender)).and(queued.id))
    }

    /// What belongs to no part.
    pub(crate) fn rest(self) -> Rest {
        let State { tasks, clock, environment, .. } = self.state;
        let add = |print: Fingerprint, timer: &Timer| {
            print.with(u64::from(timer.slot.0) << 1 | u64::from(timer.may_fire(tasks)))
        };
        let due = clock.due(tasks, environment).count() as u32;
        Rest {
            choosing: tasks.choosing.clone(),
            sleepers: (!clock.timers.is_empty()).then(|| clock.timers.iter().fold(Fingerprint::of(Domain::Clock), add)),
            timers: clock.timers_print(),
            due,
            due_beside_tasks: if environment.plan.lets_time_pass() { due } else { clock.ties(tasks, environment) },
            environment: self.state.environment_print(self.ledger),
        }
    }

    /// The fingerprint of a state with this sum of the prints of its parts, and this rest, where nothing else can be told of it.
    pub fn print_with_rest(self, sum: Fingerprint, rest: &Rest) -> Fingerprint {
        let Rest { choosing, sleepers, timers, due: _, due_beside_tasks: _, environment } = rest;
        let print = with_choosing(sum, choosing, |task| self.ledger.names.process_print(task));
        let print = if sleepers.is_some() { with_timers(print, *timers) } else { print };
        environment.map_or(print, |environment| with_environment(print, environment))
    }
}
