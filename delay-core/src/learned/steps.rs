//! A transition cache, filled during the search.
//!
//! A step is a function of what it looks at. Where it looks next is a function of what it saw before: so the steps of a choice are
//! a tree that branches by what is seen, and at its leaves stands what was changed. The same step is thus known at every state that
//! differs elsewhere, and a state is little more than a number for each part.
//!
//! A step that takes further ops inside is several units, one after the other: what the second does depends on what the first took, not on all
//! that the first could have taken.
//!
//! Looking up all successors of a state together, so that their loads overlap, would gain at most 7 %.
//!
//! Invariants:
//! - A number stands for one part and one identity ([`crate::world::state::parts`]); 0 for a part that is not there.
//! - What a step changes, it has looked at, but for messages that it adds or takes, and who begins or ends to wait. So by how much it changes a sum over the
//!   parts is known, too.

use super::{
    index_table::IndexTable,
    queues::{Messages, Move, Queue},
    state::{Change, State, Sums},
};
use crate::{
    explorer::Event,
    ids::{Object, Process},
    world::{
        Choice, World,
        record::read_set::{Line, Moved, Part, Seen, Waits},
        state::parts::{Alternatives, PartState, Rest, Unit},
    },
};
use delay_formats::hash::{Fingerprint, IdMap};

/// What a known unit of a step does.
#[derive(Clone, Copy, Debug)]
struct Effect {
    /// By how much the sums are more, of all parts but queues; the rest that is there then.
    sums: Sums,
    /// Where its deeds begin, and how many they are.
    from: u32,
    count: u32,
    /// The step goes on no further.
    is_last: bool,
}

/// One thing that a unit does.
#[derive(Clone, Copy, Debug)]
enum StateUpdate {
    Change(Change),
    Move(Object, Move),
    Wait(Line, Waits),
    /// A process does not wait in a line any more, and then waits there again.
    WaitAgain(Line, Process),
    Tell(Event),
}

/// A point of a tree of steps: where to look, what was seen there the first time, and how it went on then. Other ways on stand in the
/// table: a step mostly finds what it found before, and the way on is then beside it in memory.
#[derive(Clone, Copy, Debug)]
struct Point {
    look: Seen,
    seen: u32,
    then: Then,
}

/// In place of what was seen: nothing was yet.
const NOTHING: u32 = u32::MAX;

/// How a tree goes on: at a point, or at its end with what the unit does.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Then(u32);

impl Then {
    const END: u32 = 1 << 31;

    fn look(point: u32) -> Self {
        Self(point)
    }

    fn act(effect: u32) -> Self {
        Self(effect | Self::END)
    }

    /// The effect, at an end; else the point.
    #[inline]
    fn end(self) -> Result<u32, u32> {
        if self.0 & Self::END == 0 { Err(self.0) } else { Ok(self.0 & !Self::END) }
    }
}

/// All steps that are known.
#[derive(Debug, Default)]
pub struct TransitionCache {
    by_identity: IdMap<Fingerprint, u32>,
    /// By number, from 1.
    pub(super) parts: Vec<PartState>,
    pub(super) messages: Messages,
    rest_by_identity: IdMap<Fingerprint, u32>,
    pub(super) rests: Vec<Rest>,
    /// From a choice to where its tree begins.
    starts: IndexTable,
    /// From a point and what was seen there to how it goes on, unless that stands in the point.
    ways: IndexTable,
    points: Vec<Point>,
    effects: Vec<Effect>,
    deeds: Vec<StateUpdate>,
    /// The events of the last step.
    present: Vec<Event>,
    /// How many points and ends of trees may be kept before no more steps are.
    points_max: usize,
}

/// What leads on in a tree.
#[derive(Clone, Copy, Debug)]
enum Way {
    /// A choice: where the tree begins.
    Start(u64),
    /// A point, and what was seen there.
    Seen(u32, u32),
}

/// Where the tree of a unit ends.
enum Leaf {
    /// What it does is known.
    Known(u32),
    /// The unit is not known yet, and is to be added here.
    Open(Way),
    /// No more may be kept.
    Full,
}

impl TransitionCache {
    /// Nothing is known yet; at most so many points of trees will be.
    pub fn new(points_max: usize) -> Self {
        Self { points_max, ..Self::default() }
    }

    /// About what it takes. Each part and point has an entry in a table, and some lists of its own.
    pub fn bytes(&self) -> usize {
        let lists = size_of_val(&*self.parts) + size_of_val(&*self.rests) + size_of_val(&*self.points);
        2 * lists + size_of_val(&*self.effects) + size_of_val(&*self.deeds)
    }

    /// Forgets all steps, for what decides them has changed.
    pub fn forget(&mut self) {
        (self.starts, self.ways) = (IndexTable::default(), IndexTable::default());
        self.points.clear();
        self.effects.clear();
        self.deeds.clear();
        self.messages.lists.clear();
    }

    /// The events of the last step that was made here.
    #[inline]
    pub fn last_events(&self) -> &[Event] {
        &self.present
    }

    /// Makes a choice at a state, if what it does there is known. The World has the names.
    #[inline]
    pub fn make(&mut self, state: &mut State, choice: Choice, world: &World) -> bool {
        state.begin_step();
        self.present.clear();
        let mut first = begins(choice);
        while let Some(effect) = self.find(state, choice.process, first) {
            if self.have(state, effect, world) {
                // What invariants have not seen yet, the World shows them.
                if state.news().is_none_or(|shown| world.state.specifications.invariants_hold_of(shown)) {
                    return true;
                }
                break;
            }
            first = GOES_ON;
        }
        state.step_back();
        false
    }

    /// What the next unit of a choice does, if that is known.
    #[inline]
    fn find(&self, state: &State, process: Process, first: u32) -> Option<u32> {
        let mut then = self.then(Way::Start(start(state, process, first)?))?;
        loop {
            match then.end() {
                Ok(effect) => return Some(effect),
                Err(at) => then = self.then(Way::Seen(at, self.see(state, self.points[at as usize].look)?))?,
            }
        }
    }

    /// What is to be seen there; none if no step saw that.
    #[inline]
    fn see(&self, state: &State, what: Seen) -> Option<u32> {
        let queue = |object| state.queue(object);
        Some(match what {
            Seen::Part(Part::REST) => state.sums.rest,
            Seen::Part(part) => state.number(part),
            Seen::Has(object, place) => queue(object).map_or(0, |queue| u32::from(queue.count() > place)),
            Seen::At(object, place) => queue(object).map_or(0, |queue| queue.at(place)),
            Seen::Count(object) => queue(object).map_or(0, Queue::count),
            Seen::All(object) => return self.messages.whole(queue(object)),
            Seen::Senders(object) => queue(object).map_or(0, |queue| queue.senders(&self.messages)),
            Seen::From(object, sender) => {
                queue(object).map_or(0, |queue| u32::from(queue.has_from(sender, &self.messages)))
            }
            Seen::Head(object, head) => queue(object).map_or(0, |queue| queue.head(head, &self.messages)),
            Seen::Behind(object, head) => {
                queue(object).map_or(0, |queue| u32::from(queue.has_behind(head, &self.messages)))
            }
            Seen::Waiting(line) => return self.messages.waiting(state.line(line)),
        })
    }

    /// Has the state change as a unit does. Whether it is the last of its step.
    #[inline]
    fn have(&mut self, state: &mut State, effect: u32, world: &World) -> bool {
        let Self { effects, deeds, messages, present, .. } = self;
        let effect = &effects[effect as usize];
        for deed in &deeds[effect.from as usize..][..effect.count as usize] {
            match *deed {
                StateUpdate::Change(change) => state.change(change),
                StateUpdate::Move(object, how) => state.move_messages(object, how, messages, world),
                StateUpdate::Wait(line, how) => state.wait(line, how),
                StateUpdate::WaitAgain(line, process) => state.wait_again(line, process),
                StateUpdate::Tell(event) => present.push(event),
            }
        }
        state.sums.add(&effect.sums);
        effect.is_last
    }

    /// A choice was made on the World, in these units. The state follows, and the step is known from now on.
    ///
    /// False if no more may be kept: then state and steps are of no use any more.
    pub fn learn(&mut self, state: &mut State, choice: Choice, units: &[Unit], world: &World) -> bool {
        state.begin_step();
        self.present.clear();
        for (index, unit) in units.iter().enumerate() {
            let first = if index == 0 { begins(choice) } else { GOES_ON };
            let is_last = index + 1 == units.len();
            let effect = match self.leaf(state, choice.process, first, unit) {
                Leaf::Known(effect) => effect,
                Leaf::Open(way) => {
                    let effect = self.add_effect(state, unit, is_last);
                    self.lead(way, Then::act(effect));
                    effect
                }
                Leaf::Full => return false,
            };
            self.have(state, effect, world);
        }
        true
    }

    fn add_effect(&mut self, state: &State, unit: &Unit, is_last: bool) -> u32 {
        let mut sums = state.sums;
        (sums.rest, sums.steps) = (self.number_of_rest(&unit.rest), unit.steps);
        let from = self.deeds.len();
        for (part, looked) in &unit.parts {
            let (before, change) = (state.number(*part), self.number(*part, *looked));
            if change.number != before {
                self.exchange(&mut sums, before, change.number);
                self.deeds.push(StateUpdate::Change(change));
            }
        }
        let is_muddled = |object: Object| unit.muddled.iter().any(|(muddled, _)| *muddled == object);
        for (object, how) in unit.moved.iter().filter(|(object, _)| !is_muddled(*object)) {
            let how = match how {
                Moved::Added(queued) => Move::Add(self.messages.number(queued)),
                Moved::Taken(place) => Move::Take(*place),
                Moved::TakenHead(head) => Move::TakeHead(*head),
                Moved::Muddled => continue,
            };
            self.deeds.push(StateUpdate::Move(*object, how));
        }
        // What is muddled was looked at, all of it: so what it is then is known.
        for (object, (delivery, queue)) in &unit.muddled {
            let stays_empty = queue.is_empty()
                && unit.seen.contains(&Seen::All(*object))
                && state.queue(*object).is_some_and(|before| before.is_empty_with(*delivery));
            if !stays_empty {
                self.deeds.push(StateUpdate::Move(*object, Move::Become(self.messages.list(*delivery, queue))));
            }
        }
        for (line, how) in &unit.waited {
            let last = state.line(*line).last().filter(|_| unit.seen.contains(&Seen::Waiting(*line)));
            self.add_waiting(from, *line, *how, last.copied());
        }
        self.deeds.extend(unit.events[self.present.len()..].iter().map(|event| StateUpdate::Tell(*event)));
        let count = (self.deeds.len() - from) as u32;
        self.effects.push(Effect { sums: state.sums.to(sums), from: from as u32, count, is_last });
        self.effects.len() as u32 - 1
    }

    /// One more deed of the unit whose deeds begin there. Two that undo each other are left out. `was_last` is who was seen to be last in the line.
    fn add_waiting(&mut self, from: usize, line: Line, how: Waits, was_last: Option<Process>) {
        let is_of_line = |deed: &StateUpdate| match deed {
            StateUpdate::Wait(other, _) | StateUpdate::WaitAgain(other, _) => *other == line,
            StateUpdate::Change(_) | StateUpdate::Move(..) | StateUpdate::Tell(_) => false,
        };
        let last = self.deeds[from..].iter().rposition(is_of_line).map(|at| from + at);
        match (last.map(|at| (at, self.deeds[at])), how) {
            (Some((at, StateUpdate::Wait(_, Waits::Begins(one)))), Waits::Ends(other)) if one == other => {
                self.deeds.remove(at);
            }
            (Some((at, StateUpdate::Wait(_, Waits::Ends(one)))), Waits::Begins(other)) if one == other => {
                if was_last == Some(one) && !self.deeds[from..at].iter().any(is_of_line) {
                    self.deeds.remove(at);
                } else {
                    self.deeds[at] = StateUpdate::WaitAgain(line, one);
                }
            }
            _ => self.deeds.push(StateUpdate::Wait(line, how)),
        }
    }

    /// Where a unit is in the trees. What is looked at on the way is added.
    fn leaf(&mut self, state: &State, process: Process, first: u32, unit: &Unit) -> Leaf {
        if self.points.len() + self.effects.len() + unit.seen.len() >= self.points_max {
            return Leaf::Full;
        }
        let rest = (state.sums.rest > 0).then_some(Seen::Part(Part::REST));
        let who = [Part::process(process.index()), Part::history(process.index())].map(Seen::Part);
        let Some(start) = start(state, process, first) else { return Leaf::Full };
        let mut way = Way::Start(start);
        let is_news = |(at, seen): &(usize, &Seen)| !who.contains(seen) && !follows(**seen, &unit.seen[..*at], state);
        for seen in rest.iter().chain(unit.seen.iter().enumerate().filter(is_news).map(|(_, seen)| seen)) {
            let at = match self.then(way).map(Then::end) {
                Some(Err(at)) => at,
                Some(Ok(_)) => return Leaf::Full,
                None => {
                    self.points.push(Point { look: *seen, seen: NOTHING, then: Then::look(0) });
                    let at = self.points.len() as u32 - 1;
                    self.lead(way, Then::look(at));
                    at
                }
            };
            // Where it looks next is a function of what it saw before.
            let known = self.points[at as usize].look;
            debug_assert!(known == *seen, "a step looked at {seen:?}, and did {known:?} before");
            if known != *seen {
                return Leaf::Full;
            }
            let what = match *seen {
                Seen::All(object) => self.messages.see_whole(state.queue(object)),
                Seen::Waiting(line) => self.messages.see_waiting(state.line(line)),
                seen => self.see(state, seen).unwrap_or_default(),
            };
            way = Way::Seen(at, what);
        }
        match self.then(way).map(Then::end) {
            None => Leaf::Open(way),
            Some(Ok(effect)) => Leaf::Known(effect),
            Some(Err(_)) => Leaf::Full,
        }
    }

    /// Where a way leads.
    #[inline(always)]
    #[expect(clippy::inline_always, reason = "which way it is, is known where it is called")]
    fn then(&self, way: Way) -> Option<Then> {
        match way {
            Way::Start(key) => self.starts.get(key).map(Then),
            Way::Seen(at, seen) => {
                let point = &self.points[at as usize];
                if seen == point.seen { Some(point.then) } else { self.ways.get(key(at, seen)).map(Then) }
            }
        }
    }

    /// Has a way lead there.
    fn lead(&mut self, way: Way, then: Then) {
        match way {
            Way::Start(key) => self.starts.insert(key, then.0),
            Way::Seen(at, seen) => {
                let point = &mut self.points[at as usize];
                if point.seen == NOTHING {
                    (point.seen, point.then) = (seen, then);
                } else {
                    self.ways.insert(key(at, seen), then.0);
                }
            }
        }
    }

    /// Whether a part of the state is as the World has it, in all that steps can tell.
    pub fn is_same(&mut self, part: Part, state: &State, world: &World) -> bool {
        self.number(part, world.parts().get(part)).number == state.number(part)
    }

    /// The World stands at another state, and so does this from now on.
    pub fn follow(&mut self, state: &mut State, world: &World) {
        state.begin_step();
        let gone: Vec<Part> = state.parts().filter(|part| !world.parts().has(*part)).collect();
        for part in world.parts().all().chain(gone) {
            let before = state.number(part);
            let change = self.number(part, world.parts().get(part));
            if change.number != before {
                state.change(change);
                self.exchange(&mut state.sums, before, change.number);
            }
        }
        let gone: Vec<Object> =
            state.objects().filter(|object| !world.state.mailboxes.present().contains(object)).collect();
        for object in world.state.mailboxes.present().iter().copied().chain(gone) {
            let queue = world.parts().queue_of(object).map(|(delivery, queue)| {
                let numbers = self.messages.numbers(&queue);
                Queue::of(object, delivery, &numbers, &self.messages, world)
            });
            state.replace_queue(object, queue);
            for (line, waiting) in world.parts().lines_of(object) {
                state.replace_line(line, waiting);
            }
        }
        (state.sums.rest, state.sums.steps) = (self.number_of_rest(&world.parts().rest()), world.steps());
    }

    /// The state at which the World stands. No step can be taken back.
    pub fn begin(&mut self, world: &World) -> State {
        let mut state = State::default();
        self.follow(&mut state, world);
        state.forget_steps();
        state
    }

    fn number(&mut self, part: Part, looked: Option<PartState>) -> Change {
        let Some(looked) = looked else { return Change { part, number: 0, alternatives: Alternatives::Are(0) } };
        let parts = &mut self.parts;
        let number = *self.by_identity.entry(looked.identity).or_insert_with(|| {
            parts.push(looked);
            parts.len() as u32
        });
        Change { part, number, alternatives: looked.alternatives }
    }

    /// What the sums are when a part is no more what it was.
    fn exchange(&self, sums: &mut Sums, before: u32, after: u32) {
        let part = |number: u32| self.parts.get((number as usize).wrapping_sub(1));
        if let Some(part) = part(before) {
            sums.discount(part);
        }
        if let Some(part) = part(after) {
            sums.count(part);
        }
    }

    fn number_of_rest(&mut self, rest: &Rest) -> u32 {
        if rest.is_nothing() {
            return 0;
        }
        *self.rest_by_identity.entry(rest.identity()).or_insert_with(|| {
            self.rests.push(rest.clone());
            self.rests.len() as u32
        })
    }
}

/// Whether what a unit sees follows from what it has seen before, so that its tree need not ask.
fn follows(seen: Seen, earlier: &[Seen], state: &State) -> bool {
    let Seen::Has(object, place) = seen else { return false };
    earlier.iter().any(|earlier| match *earlier {
        Seen::Count(of) | Seen::All(of) => of == object,
        Seen::At(of, at) => of == object && place <= at && state.queue(of).is_some_and(|queue| at < queue.count()),
        _ => false,
    })
}

/// The first thing a unit is told by, where its step only goes on.
const GOES_ON: u32 = 0;

/// The same, where its step begins.
#[inline]
fn begins(choice: Choice) -> u32 {
    choice.alternative.saturating_add(1)
}

/// Where the tree of a unit begins: by who moves, what it is and has seen, and whether there is a rest. None where numbers are too large for
/// that.
#[inline]
fn start(state: &State, process: Process, first: u32) -> Option<u64> {
    let (who, seen) = if process.is_environment() {
        // No process has the number 0.
        (0, u32::from(process == Process::CLOCK))
    } else {
        (state.number(Part::process(process.index())), state.number(Part::history(process.index())))
    };
    let has_rest = state.sums.rest != 0;
    let key = u64::from(has_rest) << 62 | u64::from(first) << 42 | u64::from(who) << 21 | u64::from(seen);
    ((who | seen) >> 21 == 0 && first >> 20 == 0).then_some(key)
}

/// The way on from a point, by what is seen there.
#[inline]
fn key(point: u32, seen: u32) -> u64 {
    u64::from(seen) << 32 | u64::from(point)
}
