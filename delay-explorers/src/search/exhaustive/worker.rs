//! One thread's part of SES: DelayBoundedDFS of Figure 5 from states of the frontier.
//!
//! Depth-first; what would exceed the delay bound waits in the next frontier. The stack is explicit.
//!
//! Invariants:
//! - Where the bound has risen by one, every state found under it was found with exactly so many delays (asserted).
//! - A worker that is halted leaves everything unvisited reachable from its frontier, what it was at, and the entries it was not given or
//!   gave back: the stack is flushed into what it was at, the top first, so that one worker goes on just where it was.
//!
//! Differs from Figure 5: a violation is looked at before the cache is, and an explicit choice's outcomes
//! are alternatives like any other.

use super::{
    audit::Audit,
    frontier::{Entry, Frame, Frontier},
    halt::Halt,
    round::{Round, Sums},
    trail::Trail,
    visited::Visited,
    walk::{LIVE_COST, Reads},
    window::Cuts,
};
use crate::{
    any::AnyExplorer,
    search::{
        budget::{Budget, Meter, Progress},
        context::lack_of_splits,
        liveness::{dead_end::Walks, lasso::Lassos},
        saved::Keep,
    },
};
use delay_core::{
    live::{Live, Status},
    world::assume::Assumption,
};
use delay_formats::{
    coverage::Coverage,
    hash::Fingerprint,
    limits::LONG_STEPS,
    settings::{Family, Settings},
};
use std::{ops::Range, sync::Arc};

/// Steps between two looks at memory, and at whether it is time to save.
const LOOK: u64 = 1 << 10;

/// Why copies are told apart that were exchanged and should not have been.
const OTHERWISE: &str = "an execution behaved differently when these tasks changed places";

/// See the module.
pub(super) struct Worker<'s, 'b> {
    pub(super) trail: Trail<'b>,
    settings: Settings,
    meter: Meter<'s>,
    states_max: u64,
    /// Where the search is saved, if this worker says when.
    pub(super) keep: Option<&'s Keep<'s>>,
    /// States on the way down, each below the one before. The trail ends at the last.
    stack: Vec<Frame>,
    /// The entries that it had taken and not begun when it paused: of which frontier, and which.
    taken: Option<(u32, Range<usize>)>,
    /// The worker pauses once its cost has reached this value.
    cost_max: u64,
    /// The cost of re-executions, and how many of those are in it.
    repeated: (u64, u64),
    /// Where executions were cut, if the search has a window.
    pub(super) cuts: Option<Cuts>,
    bound: u32,
    waiting: Vec<Entry>,
    /// What was on the stack when it was halted.
    unfinished: Vec<Entry>,
    audit: Audit,
    /// States this worker was the first to reach.
    states: u64,
    /// The body has returned in some state, and has waited all through some loop.
    has_returned: bool,
    has_looped: bool,
    /// Where a monitor can be hot, what to look for loops in.
    pub(super) lassos: Option<Lassos>,
    coverage: Coverage,
    /// What of the coverage was told already.
    told: Sums,
}

impl<'s, 'b> Worker<'s, 'b> {
    pub(super) fn new(
        live: Box<Live<'b>>,
        explorer: &AnyExplorer,
        settings: &Settings,
        budget: &Budget<'s>,
        cuts: Option<Cuts>,
    ) -> Self {
        let trail = Trail::begin(live, explorer, if cuts.is_some() { Reads::World } else { Reads::Fingerprints });
        Self {
            trail,
            settings: *settings,
            taken: None,
            cost_max: u64::MAX,
            repeated: (0, 0),
            cuts,
            meter: budget.meter(),
            states_max: budget.states_max(),
            keep: None,
            stack: Vec::new(),
            bound: 0,
            waiting: Vec::new(),
            unfinished: Vec::new(),
            audit: Audit::default(),
            states: 0,
            has_returned: false,
            has_looped: false,
            lassos: None,
            coverage: Coverage::new(settings),
            told: Sums::default(),
        }
    }

    /// The estimated work so far, in live steps.
    pub(super) fn steps(&self) -> u64 {
        (self.trail.walk.cost + self.repeated.0) / LIVE_COST
    }

    /// Begins a turn of about so many live steps.
    pub(super) fn begin_turn(&mut self, budget: &Budget<'s>, steps: u64) {
        (self.meter, self.states_max) = (budget.meter(), budget.states_max());
        self.cost_max = self.steps().saturating_add(steps).saturating_mul(LIVE_COST);
    }

    /// The frontier that the initial state is, if the search can go on from there.
    ///
    /// # Errors
    /// The initial state violates something.
    pub(super) fn first<V: Visited>(&mut self, visited: &mut V) -> Result<Frontier, Halt> {
        let state = self.trail.walk.fingerprint();
        self.lassos = Lassos::begin(state, self.trail.walk.live().world()).filter(|_| self.cuts.is_none());
        let key = self.key(state)?;
        self.is_new(key, 0, visited);
        let status = self.trail.walk.live().status();
        if status == Status::Violated {
            return Err(self.violated());
        }
        if self.ended(status) {
            self.note_cut(status, 0);
            return Ok(Frontier::default());
        }
        let first = self.arrived(state, 0);
        Ok(Frontier { entries: vec![Entry::of(&first, self.trail.keep())], ..Frontier::default() })
    }

    /// Takes up entries of the frontier until none is left. What is left for the next is added to its own.
    pub(super) fn stratum<V: Visited>(&mut self, round: &Round, visited: &mut V) -> Result<(), Halt> {
        self.bound = round.bound;
        while let Some((number, mut entries)) = self.taken.take().or_else(|| round.take()) {
            let frontier = &round.frontiers[number as usize];
            // The stack is empty unless the worker has paused.
            let mut searched = self.search(round, visited);
            while searched.is_ok()
                && !round.is_paused()
                && let Some(index) = entries.next()
            {
                searched = self.resume(frontier, number, index).and_then(|()| self.search(round, visited));
            }
            if searched.is_err() || round.is_paused() {
                self.taken = Some((number, entries));
                if searched != Err(Halt::Pause) {
                    self.put_aside(round);
                }
                return searched;
            }
        }
        Ok(())
    }

    /// Gives up the stack and the entries that it has taken, so that any worker can go on with them.
    pub(super) fn put_aside(&mut self, round: &Round) {
        self.flush();
        if let Some((number, entries)) = self.taken.take() {
            round.give_back(number, entries);
        }
    }

    /// What it was at when it was halted, and what waits for a larger bound.
    pub(super) fn take_frontiers(&mut self) -> [Frontier; 2] {
        let paths = Arc::new(self.trail.take_paths());
        let entries = [std::mem::take(&mut self.unfinished), std::mem::take(&mut self.waiting)];
        entries.map(|entries| Frontier { entries, paths: Arc::clone(&paths) })
    }

    /// Takes up an entry of the frontier.
    fn resume(&mut self, frontier: &Frontier, number: u32, index: usize) -> Result<(), Halt> {
        let entry = frontier.entries[index];
        self.trail.go_to(frontier, number, entry.node)?;
        self.stand()?;
        let state = self.trail.walk.fingerprint();
        if entry.check != Entry::check(state) {
            return Err(self.trail.diverged_here("the state it came to before", "another state"));
        }
        let choices = self.trail.walk.choice_count();
        let (delays, is_free) = (entry.delays(self.trail.spent(), self.live()), self.live().is_free_choice());
        self.stack.push(Frame { state, executed: entry.executed, choices, delays, is_free });
        Ok(())
    }

    /// DelayBoundedDFS, its recursion on an explicit stack.
    fn search<V: Visited>(&mut self, round: &Round, visited: &mut V) -> Result<(), Halt> {
        while let Some(frame) = self.stack.last_mut() {
            if frame.executed == frame.choices {
                self.pop();
                continue;
            }
            let resumes = frame.executed > 0 && !frame.is_free;
            if resumes && frame.delays == self.bound {
                self.postpone();
                continue;
            }
            if visited.count() >= self.states_max {
                return Err(Halt::States);
            }
            if !visited.has_room() {
                return Err(Halt::Memory);
            }
            if round.is_halted() {
                return Err(Halt::Other);
            }
            let state = frame.state;
            let (spent, delays) = (frame.executed, frame.delays + u32::from(resumes));
            (frame.executed, frame.delays) = (spent + 1, delays);
            self.stand_at(state)?;
            self.execute(spent, delays, round, visited)?;
        }
        Ok(())
    }

    /// Brings the live execution to the top of the stack, if that is what makes the next step.
    #[inline]
    fn stand_at(&mut self, state: Fingerprint) -> Result<(), Halt> {
        if self.trail.walk.stands() { Ok(()) } else { self.come_back_to(state) }
    }

    #[inline(never)]
    fn come_back_to(&mut self, state: Fingerprint) -> Result<(), Halt> {
        if self.stand()? && self.trail.walk.fingerprint() != state {
            return Err(self.trail.diverged_here("the state it came to before", "another state"));
        }
        Ok(())
    }

    #[inline]
    fn stand(&mut self) -> Result<bool, Halt> {
        let was_brought = self.trail.stand()?;
        if was_brought {
            self.meter.retraced(self.trail.walk.path().len());
        }
        Ok(was_brought)
    }

    /// Executes one transition of the top state and arrives at its successor.
    #[inline]
    fn execute<V: Visited>(&mut self, spent: u32, delays: u32, round: &Round, visited: &mut V) -> Result<(), Halt> {
        // At the bound this state is left for good after this choice.
        let choice = self.trail.turn(spent, !V::ORDERED && delays == self.bound && !self.live().is_free_choice())?;
        let moved = self.lassos.as_ref().and_then(|_| self.trail.walk.world().fairness().moved_by(choice));
        let executions = self.live().executions();
        let status = self.trail.step(choice, spent)?;
        if self.live().executions() != executions {
            self.meter.look_next();
        }
        self.coverage.transitions += 1;
        let movers = self.trail.moved();
        if movers > 0 {
            self.coverage.has_movers = true;
            self.meter.retraced(movers);
        }
        self.trail.is_current()?;
        self.look_at_footprint(V::MERGES, status)?;
        // Pitfall B.22: before the cache, which may know the state from an execution that did nothing wrong.
        if status == Status::Violated && self.trail.walk.live().shows_violations() {
            return Err(self.violated());
        }
        if V::MERGES && !V::ORDERED && self.trail.walk.stays() && movers == 0 {
            if !self.ended(status) {
                let trail = &self.trail;
                self.audit.hit(|| trail.hit());
                self.note_loop()?;
            }
            self.trail.undo();
            return self.tick(round, visited);
        }
        let state = self.trail.walk.fingerprint();
        if let (Some(lassos), Some(frame)) = (&mut self.lassos, self.stack.last()) {
            lassos.step(frame.state, choice, moved, state, self.trail.walk.world());
        }
        let key = self.key(state)?;
        if V::ORDERED {
            self.trail.tell();
        }
        let is_new = self.is_new(key, delays, visited);
        if is_new {
            self.states += 1;
            if !V::ORDERED {
                self.trail.tell();
            }
            self.verify_if_due()?;
        }
        let ended = self.ended(status);
        if ended && is_new {
            self.note_cut(status, delays);
        }
        if !self.has_returned && self.trail.walk.has_returned() {
            self.has_returned = true;
            self.look_for_stuck(self.has_looped)?;
        }
        #[cfg(feature = "test-hooks")]
        {
            self.coverage.end_states += u64::from(is_new && ended && self.settings.plan.is_large);
        }
        if is_new && !ended {
            self.arrive(state, spent, delays);
        } else {
            if !is_new && !ended {
                let trail = &self.trail;
                self.audit.hit(|| trail.hit());
                // A search enters what has no way out by first choices, until it comes back.
                let mut first_choices = self.stack.iter().rev().take_while(|frame| frame.executed == 1);
                if spent == 0 && !self.has_looped && first_choices.any(|frame| frame.state == state) {
                    self.note_loop()?;
                }
            }
            self.trail.undo();
        }
        self.tick(round, visited)
    }

    /// An execution with so many delays has ended where the trail does.
    #[inline]
    fn note_cut(&mut self, status: Status, delays: u32) {
        if let Some(cuts) = self.cuts.as_mut().filter(|_| status == Status::Truncated) {
            cuts.note(self.trail.walk.live(), self.trail.spent(), delays);
        }
    }

    /// The trail has come back to one of its states.
    #[inline]
    fn note_loop(&mut self) -> Result<(), Halt> {
        if self.has_looped || self.trail.walk.has_returned() { Ok(()) } else { self.note_first_loop() }
    }

    #[cold]
    fn note_first_loop(&mut self) -> Result<(), Halt> {
        self.has_looped = true;
        let is_locked_out = self.trail.walk.here().is_ok_and(|live| live.world().fairness().is_body_locked_out());
        self.look_for_stuck(self.has_returned || is_locked_out)
    }

    /// Has the search begin anew with a graph, which shards and saved searches do without.
    fn look_for_stuck(&mut self, may_be_stuck: bool) -> Result<(), Halt> {
        let is_alone = self.settings.shard.is_whole() && self.keep.is_none_or(Keep::is_nowhere);
        if may_be_stuck && is_alone && self.lassos.is_none() && self.cuts.is_none() {
            self.trail.walk.aside(|live| live.assumptions().refute(Assumption::NeverHot));
        }
        self.trail.is_current()
    }

    /// What the state where the trail ends counts as, of which this is the fingerprint.
    #[inline]
    fn key(&mut self, state: Fingerprint) -> Result<Fingerprint, Halt> {
        let key = self.trail.walk.key(state).map_err(|divergence| self.trail.diverged(divergence))?;
        self.trail.is_current().map(|()| key)
    }

    /// Whether the state where the trail ends must be expanded. Where that is asked, the explorer was told how it was reached.
    #[inline]
    fn is_new<V: Visited>(&mut self, state: Fingerprint, delays: u32, visited: &mut V) -> bool {
        let walk = &self.trail.walk;
        #[cfg(feature = "test-hooks")]
        let delays =
            if walk.live().world().ledger.recorder.masks(delay_core::world::Mask::Delays) { 0 } else { delays };
        let explorer = self.trail.told();
        if V::ORDERED && self.cuts.is_some() {
            // A state that was reached later, or after more steps, has less of its future within the window.
            let when = (walk.world().state.clock.now(), walk.ops());
            return visited.insert(state, &(explorer, walk.arrivals(), when), delays);
        }
        if V::ORDERED {
            // Pitfall B.1: how many delays a choice costs is decided by the explorer and, within a receive, by arrival.
            return visited.insert(state, &(explorer, walk.arrivals()), delays);
        }
        visited.insert(state, explorer, delays)
    }

    /// Executes the path live now and then, if the steps on it were learnt.
    #[inline]
    fn verify_if_due(&mut self) -> Result<(), Halt> {
        if !self.audit.is_due(self.states) {
            return Ok(());
        }
        self.meter.look_next();
        match self.trail.walk.verify() {
            Ok(true) => Ok(()),
            Ok(false) => Err(self.trail.diverged_here("what it did before", "something else")),
            Err(divergence) => Err(self.trail.diverged(divergence)),
        }
    }

    /// What a process looks like after a step is a function of what it has seen. What was learnt was compared already.
    #[inline]
    fn look_at_footprint(&mut self, merges: bool, status: Status) -> Result<(), Halt> {
        let Some(footprint) = self.trail.walk.footprint() else { return Ok(()) };
        let is_compared = merges && self.trail.walk.live().is_unmasked() && status != Status::Violated;
        if is_compared && !self.audit.agrees(footprint) {
            let expected = "that it waits for what it waited for before, having seen the same";
            return Err(Halt::Diverged(self.trail.walk.live().divergence_here(expected, "something else")));
        }
        Ok(())
    }

    /// Counts an execution that has come to its end.
    #[inline]
    fn ended(&mut self, status: Status) -> bool {
        match status {
            Status::Running => return false,
            Status::Truncated => self.coverage.truncated += 1,
            Status::Finished | Status::Violated | Status::Diverged => self.coverage.executions += 1,
        }
        self.coverage.longest = self.coverage.longest.max(self.trail.walk.ops());
        true
    }

    #[inline]
    fn tick<V: Visited>(&mut self, round: &Round, visited: &V) -> Result<(), Halt> {
        if self.live().wants_splits(self.coverage.transitions) {
            return Err(Halt::Found(Box::new(lack_of_splits(self.live()))));
        }
        let executions = self.live().executions();
        if std::mem::replace(&mut self.repeated.1, executions) != executions {
            self.repeated.0 += LIVE_COST * (self.trail.walk.path().len() as u64 + 1);
        }
        let is_due = self.coverage.transitions.is_multiple_of(LOOK);
        if is_due && self.trail.walk.ops() >= LONG_STEPS.into() {
            // The execution may never end, so its length is noted now.
            self.coverage.longest = self.coverage.longest.max(self.trail.walk.ops());
        }
        let Self { meter, coverage, told, waiting, .. } = self;
        let progress = || {
            let Sums { executions, transitions } = round.tell(coverage, told);
            let frontier = waiting.len() as u64;
            Progress { executions, steps: transitions, states: visited.count(), frontier, delays: round.bound }
        };
        match meter.tick(progress) {
            Some(spent) => Err(Halt::Spent(spent)),
            None if is_due && self.kept_bytes(round) > self.meter.budget().kept_max() => Err(Halt::Memory),
            None if is_due && self.is_save_due() => Err(Halt::Save),
            None if self.trail.walk.cost + self.repeated.0 >= self.cost_max => Err(Halt::Pause),
            None => Ok(()),
        }
    }

    /// About what the search keeps beside its cache, if the other workers keep as much. It follows from counts, so it is the same on every machine.
    #[cold]
    fn kept_bytes(&self, round: &Round) -> u64 {
        // Samples start from a copy of each entry with its whole path, and saving makes a copy too.
        let path = if self.settings.mode.family() == Family::Hybrid { 64 + 8 * self.bound as usize } else { 0 };
        let copies = if self.keep.is_none_or(Keep::is_nowhere) { 1 } else { 3 };
        let frontier = |entries: usize, paths: usize| copies * (entries * (size_of::<Entry>() + path) + paths);
        let shared: usize = round.frontiers.iter().map(|it| frontier(it.entries.len(), it.paths.bytes())).sum();
        let own = frontier(self.waiting.len(), self.trail.paths.bytes()) + self.trail.walk.learnt_bytes();
        let all = self
            .lassos
            .as_ref()
            .map_or(own * round.frontiers.len().clamp(1, self.settings.jobs.max(1) as usize), |lassos| {
                own + lassos.bytes()
            });
        (shared + all) as u64
    }

    /// Whether the search is to be saved before it goes on.
    #[inline]
    fn is_save_due(&self) -> bool {
        // Where loops are looked for, the graph of all that was visited would have to be saved too.
        let keep = self.keep.filter(|_| self.lassos.is_none());
        keep.is_some_and(|keep| keep.is_due(self.meter.budget()))
    }

    /// A state was reached for the first time: the trail ends there.
    #[inline]
    fn arrive(&mut self, state: Fingerprint, spent: u32, delays: u32) {
        debug_assert!(
            self.bound > 0 && self.settings.delta.after(self.bound - 1) > 1 || delays == self.bound,
            "found with exactly the bound's delays"
        );
        self.trail.arrive(spent, None);
        let frame = self.arrived(state, delays);
        self.stack.push(frame);
    }

    /// The state where the trail ends, of which no choice was made yet.
    #[inline]
    fn arrived(&mut self, state: Fingerprint, delays: u32) -> Frame {
        let choices = self.trail.walk.choice_count();
        self.coverage.met_choice |= choices > 1 || self.coverage.has_movers;
        Frame { state, executed: 0, choices, delays, is_free: self.live().is_free_choice() }
    }

    fn violated(&mut self) -> Halt {
        let spent = self.trail.spent().to_vec();
        if let Err(divergence) = self.trail.walk.here() {
            return self.trail.diverged(divergence);
        }
        match self.trail.walk.aside(|live| Trail::finding(live, &self.trail.blank, spent)) {
            Ok(finding) => Halt::Found(Box::new(finding.into())),
            Err(halt) => halt,
        }
    }

    /// Leaves the top of the stack for the state below it.
    #[inline]
    fn pop(&mut self) {
        self.stack.pop();
        if !self.stack.is_empty() {
            self.trail.back_to(self.trail.length() - 1);
        }
    }

    /// What is left of the top state waits for a larger bound.
    #[inline]
    fn postpone(&mut self) {
        if let Some(frame) = self.stack.last() {
            self.waiting.push(Entry::of(frame, self.trail.keep()));
        }
        self.pop();
    }

    /// Puts aside all that is unfinished, the top first.
    fn flush(&mut self) {
        // A step that was not kept may be left.
        self.trail.undo();
        while let Some(frame) = self.stack.last() {
            if frame.executed < frame.choices {
                self.unfinished.push(Entry::of(frame, self.trail.keep()));
            }
            self.pop();
        }
    }

    /// Walks on from states that counted as visited, to see that they were. Under a delay bound this can only be said
    /// where explorer states are told apart: else what follows may need more delays than are left.
    pub(super) fn check_hits<V: Visited>(&mut self, visited: &V) -> Result<(), Halt> {
        if !self.trail.walk.live().is_unmasked() {
            return Ok(());
        }
        for hit in std::mem::take(&mut self.audit).hits {
            let found = self.trail.walk.aside(|live| {
                let walked = hit.walk_on(live, visited);
                if matches!(walked, Err(Halt::Diverged(_))) && live.world().ledger.exchanges() {
                    // What is wrong then, if anything is, a search shows that tells all states apart.
                    live.assumptions().refute(Assumption::Symmetric(OTHERWISE));
                    return Err(Halt::Refuted);
                }
                (walked? == Status::Violated)
                    .then(|| Trail::finding(live, &self.trail.blank, hit.spent.into_vec()))
                    .transpose()
            });
            self.trail.is_current()?;
            if let Some(finding) = found? {
                return Err(Halt::Found(Box::new(finding.into())));
            }
            self.meter.look_next();
            if let Some(spent) = self.meter.tick(Progress::default) {
                return Err(Halt::Spent(spent));
            }
        }
        Ok(())
    }

    /// Looks for a loop in which a monitor stays hot in what is known so far.
    pub(super) fn look_for_lassos(&mut self, explorer: &AnyExplorer) -> Result<(), Halt> {
        let Some(lassos) = &mut self.lassos else { return Ok(()) };
        let meter = &mut self.meter.budget().extended().meter();
        let found = self.trail.walk.aside(|live| lassos.find(&mut Walks { live, explorer, meter }));
        found.map_or(Ok(()), |finding| Err(Halt::Found(Box::new(finding.into()))))
    }

    /// The live execution, wherever it stands.
    pub(super) fn live(&self) -> &Live<'b> {
        self.trail.walk.live()
    }

    /// What it has covered so far.
    pub(super) fn covered(&mut self) -> Coverage {
        let mut coverage = self.coverage.clone();
        coverage.lassos = self.lassos.as_ref().map(Lassos::looked);
        coverage.absorb(&self.trail.walk.totals());
        coverage
    }
}
