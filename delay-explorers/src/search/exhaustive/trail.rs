//! The path of a search with all that belongs to its states: the explorer at each, and the delays spent on the way.
//!
//! The trail leads to the frontier state that the worker has taken up, and on from there. Moving to another state costs the
//! steps from where the two paths part, so states are taken up in an order that keeps those steps few. On the way the trail
//! notes, in paths of its own, what the next frontier needs.

use super::{
    audit::Hit,
    frontier::Frontier,
    halt::Halt,
    paths::{Node, Paths},
    walk::{Reads, Walk},
};
use crate::{
    any::AnyExplorer,
    search::execution::{
        cursor::{Cursor, Unsound},
        run::deviations_of,
    },
};
use delay_core::{
    explorer::Event,
    live::{GaveUp, Live, Status},
    world::Choice,
};
use delay_formats::verdict::{Deviation, Divergence, Finding};

/// The maximum number of movers in a row. More may be a loop.
const MOVERS_MAX: u32 = 256;

/// See the module.
#[derive(Debug)]
pub(super) struct Trail<'b> {
    pub(super) walk: Walk<'b>,
    /// The states of the path, the initial one first.
    places: Vec<Place>,
    /// The explorer at each of them. What lies beyond is there to be used again.
    explorers: Vec<AnyExplorer>,
    /// Where in its choices each of them stands that was turned. What lies beyond is there to be used again.
    cursors: Vec<Cursor>,
    /// The explorer after the present step, once it was told.
    next: Option<AnyExplorer>,
    /// One that was told nothing, and so is cheap to copy.
    pub(super) blank: AnyExplorer,
    /// The explorer of the state where the path ends is not needed again: it is moved, since a copy takes time for each task.
    is_leaving: bool,
    /// Delays spent on the path.
    spent: Vec<Deviation>,
    /// The paths of the next frontier.
    pub(super) paths: Paths,
    /// A way from one state to another.
    way: Vec<(Node, u32)>,
    /// Steps are made by what was learnt.
    learns: bool,
    /// Each step takes the movers with it that follow. Then the walk has more choices than the trail.
    takes_movers: bool,
    /// The events of the last step with its movers.
    events: Vec<Event>,
    /// How much was known of what tells states apart when the search began.
    refutations: u32,
}

/// A state of the path.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
struct Place {
    /// In the trail's own paths.
    node: Node,
    /// In those of the frontier that is taken up, if it is there: which frontier, and where.
    before: Option<(u32, Node)>,
    /// A choice was turned to here.
    is_turned: bool,
    /// How many choices of the walk lead here.
    choices: u32,
}

impl Place {
    const FIRST: Self = Self { node: Paths::ROOT, before: None, is_turned: false, choices: 0 };
}

impl<'b> Trail<'b> {
    /// Stands at the initial state.
    pub(super) fn begin(mut live: Box<Live<'b>>, explorer: &AnyExplorer, reads: Reads) -> Self {
        let learns = live.is_learning();
        live.tell_sent(explorer.hears_sent());
        let walk = Walk::begin(live, reads);
        let mut first = explorer.clone();
        first.tell(walk.events());
        Self {
            takes_movers: walk.live().world().ledger.assumptions.has_movers(),
            events: Vec::new(),
            refutations: walk.live().world().ledger.assumptions.refutations(),
            walk,
            places: vec![Place::FIRST],
            explorers: vec![first],
            cursors: Vec::new(),
            next: None,
            blank: explorer.clone(),
            is_leaving: false,
            spent: Vec::new(),
            paths: Paths::default(),
            way: Vec::new(),
            learns,
        }
    }

    /// How many choices lead here.
    #[inline]
    pub(super) fn length(&self) -> usize {
        self.places.len() - 1
    }

    /// Delays spent on the path.
    #[inline]
    pub(super) fn spent(&self) -> &[Deviation] {
        &self.spent
    }

    /// The choice that so many delays at this state lead to. The live execution stands here, if that is what makes steps.
    /// `is_last` if the search turns to no other choice of this state under the present bound.
    ///
    /// # Errors
    /// The explorer is unsound.
    #[inline]
    pub(super) fn turn(&mut self, delays: u32, is_last: bool) -> Result<Choice, Halt> {
        let here = self.places.len() - 1;
        if self.cursors.len() == here {
            self.cursors.push(Cursor::before(self.blank.clone()));
        }
        let (place, cursor) = (&mut self.places[here], &mut self.cursors[here]);
        // The way to another entry of the frontier may lead through a state that is on one already.
        self.is_leaving = is_last && here > 0 && place.before.is_none();
        // A search turns to the choices of a state one after the other.
        if !place.is_turned || cursor.spent() > delays {
            if self.is_leaving {
                cursor.exchange(&mut self.explorers[here]);
            } else {
                cursor.begin(&self.explorers[here]);
            }
            cursor.come_to(&self.walk).map_err(Halt::Unsound)?;
            place.is_turned = true;
        }
        while cursor.spent() < delays {
            if !cursor.delay(&self.walk).map_err(Halt::Unsound)? {
                return Err(Halt::Unsound(Unsound(cursor.choice().process)));
            }
        }
        Ok(cursor.choice())
    }

    /// Has the live execution stand here, if that is what makes steps. Says whether it had to be brought.
    ///
    /// # Errors
    /// The program does not come here any more.
    #[inline]
    pub(super) fn stand(&mut self) -> Result<bool, Halt> {
        self.walk.stand().map_err(|divergence| self.diverged(divergence))
    }

    /// Makes a choice that so many delays at this state have led to.
    ///
    /// # Errors
    /// The program does not come here any more, or does something else.
    #[inline]
    pub(super) fn step(&mut self, choice: Choice, delays: u32) -> Result<Status, Halt> {
        let step = self.length() as u32;
        let status = self.make(choice)?;
        if delays > 0 {
            self.spent.push(Deviation { step, delays });
        }
        if self.takes_movers { self.take_movers(status) } else { Ok(status) }
    }

    #[inline]
    fn make(&mut self, choice: Choice) -> Result<Status, Halt> {
        let status = self.walk.step(choice).map_err(|divergence| self.diverged(divergence))?;
        if status == Status::Diverged {
            return Err(self.diverged_here("a choice", "no such choice"));
        }
        Ok(status)
    }

    /// Makes movers until none is left. The states between are neither stored nor left in any other way.
    fn take_movers(&mut self, mut status: Status) -> Result<Status, Halt> {
        self.events.clear();
        let mut left = MOVERS_MAX;
        loop {
            if status == Status::Violated {
                return Ok(status);
            }
            // Endless movers would starve other tasks; and what is not learnt may be a use that the World does not see.
            if status == Status::Truncated
                || !self.walk.live().is_learning()
                || self.walk.live().world().ledger.assumptions.sees_heat()
            {
                self.walk.assumptions().assume_movers(None);
                return Err(Halt::Refuted);
            }
            self.is_current()?;
            self.events.extend_from_slice(self.walk.events());
            let Some(process) = self.walk.next_mover().filter(|_| status == Status::Running) else { return Ok(status) };
            if left == 0 {
                let refused = self.walk.here().map(|live| live.refuse_mover(process));
                return Err(refused.map_or_else(|divergence| self.diverged(divergence), |()| Halt::Refuted));
            }
            left -= 1;
            status = self.make(Choice { process, alternative: 0 })?;
        }
    }

    /// How many movers the last step, which is not kept yet, took with it.
    #[inline]
    pub(super) fn moved(&self) -> usize {
        self.walk.path().len() - self.places[self.length()].choices as usize - 1
    }

    /// Restarts the search if an assumption has changed.
    #[inline]
    pub(super) fn is_current(&self) -> Result<(), Halt> {
        if self.walk.live().world().ledger.assumptions.refutations() == self.refutations {
            Ok(())
        } else {
            Err(Halt::Refuted)
        }
    }

    /// The violation that the execution stands at, which the explorer came to with these delays.
    pub(super) fn finding(live: &mut Live<'_>, explorer: &AnyExplorer, spent: Vec<Deviation>) -> Result<Finding, Halt> {
        let mut finding = crate::search::context::finding(live, spent);
        if live.world().ledger.assumptions.has_movers() {
            // A trace knows no movers: each is a choice, and may cost delays.
            finding.deviations = deviations_of(live, explorer).map_err(Halt::Diverged)?;
        }
        Ok(finding)
    }

    /// Tells the explorer what happened in the last step.
    #[inline]
    pub(super) fn tell(&mut self) {
        let turned = &mut self.cursors[self.places.len() - 1];
        let next = self.next.get_or_insert_with(|| self.blank.clone());
        if self.is_leaving {
            turned.exchange(next);
        } else {
            next.clone_from(turned.explorer());
        }
        next.tell(if self.takes_movers { &self.events } else { self.walk.events() });
    }

    /// The explorer after the last step, if it was told of it, or at the initial state.
    #[inline]
    pub(super) fn told(&self) -> &AnyExplorer {
        self.next.as_ref().unwrap_or_else(|| &self.explorers[self.places.len() - 1])
    }

    /// The execution that the last step ends.
    #[cold]
    pub(super) fn hit(&self) -> Hit {
        let mut explorer = self.cursors[self.places.len() - 1].explorer().clone();
        explorer.tell(if self.takes_movers { &self.events } else { self.walk.events() });
        Hit { path: self.walk.path().into(), spent: self.spent.as_slice().into(), explorer }
    }

    /// The last step is kept: so many delays have led to another state, which may be on a frontier already. The explorer was told.
    #[inline]
    pub(super) fn arrive(&mut self, delays: u32, before: Option<(u32, Node)>) {
        let length = self.places.len();
        if length == self.explorers.len() {
            self.explorers.push(self.blank.clone());
        }
        if let Some(next) = &mut self.next {
            std::mem::swap(next, &mut self.explorers[length]);
        }
        let node = self.paths.add(self.places[length - 1].node, delays);
        self.places.push(Place { node, before, is_turned: false, choices: self.walk.path().len() as u32 });
    }

    /// The last step is not kept.
    #[inline]
    pub(super) fn undo(&mut self) {
        self.back_to(self.length());
    }

    /// Takes kept steps back, until so many are left.
    #[inline]
    pub(super) fn back_to(&mut self, length: usize) {
        self.walk.back_to(self.places[length].choices as usize);
        while self.places.len() > length + 1 {
            if let Some(place) = self.places.pop() {
                self.paths.leave(place.node);
            }
        }
        while self.spent.last().is_some_and(|deviation| deviation.step as usize >= length) {
            self.spent.pop();
        }
    }

    /// A frontier entry will stand here.
    #[inline]
    pub(super) fn keep(&mut self) -> Node {
        let node = self.places[self.places.len() - 1].node;
        self.paths.keep(node);
        node
    }

    /// The paths of the next frontier. Goes back to the initial state.
    pub(super) fn take_paths(&mut self) -> Paths {
        self.back_to(0);
        std::mem::take(&mut self.paths)
    }

    /// Goes to a state of the frontier with this number: back to where the ways part, and on.
    ///
    /// # Errors
    /// As [`Trail::step`].
    pub(super) fn go_to(&mut self, frontier: &Frontier, number: u32, node: Node) -> Result<(), Halt> {
        let paths = &frontier.paths;
        let mut way = std::mem::take(&mut self.way);
        way.clear();
        let (mut meets, mut at) = (node, self.length());
        while let Some((parent, delays)) = paths.last(meets) {
            // On a path of one frontier, numbers rise: what is not below this one is not on the way to it.
            let is_beside = |place: &Place| place.before.is_none_or(|(of, other)| of != number || other > meets);
            while at > 0 && is_beside(&self.places[at]) {
                at -= 1;
            }
            if at > 0 && self.places[at].before == Some((number, meets)) {
                break;
            }
            way.push((meets, delays));
            meets = parent;
        }
        self.back_to(if meets == Paths::ROOT { 0 } else { at });
        for (node, delays) in way.drain(..).rev() {
            self.stand()?;
            // Whom the explorer delays here can no more be delayed: the program is another than before.
            let choice = self
                .turn(delays, false)
                .map_err(|_| self.diverged_here("a choice that it had before", "no such choice"))?;
            if self.step(choice, delays)? != Status::Running {
                return Err(self.diverged_here("a step that it made before", "that it cannot make it"));
            }
            self.tell();
            self.arrive(delays, Some((number, node)));
        }
        self.way = way;
        Ok(())
    }

    /// The program did something else than before. Where that was seen by what was learnt, live execution has to see it too.
    #[cold]
    pub(super) fn diverged(&self, divergence: Divergence) -> Halt {
        if self.learns && self.walk.live().gave_up() == Some(GaveUp::Differs) {
            Halt::Refuted
        } else {
            Halt::Diverged(divergence)
        }
    }

    /// The program does something else here than before.
    #[cold]
    pub(super) fn diverged_here(&self, expected: &str, seen: &str) -> Halt {
        self.diverged(self.walk.live().divergence_here(expected, seen))
    }
}
