//! The path condition of an execution, and the questions that extend it.
//!
//! Two tasks may decide the same condition in either order, and both orders must reach one state. The state also holds
//! the set of chosen conditions, because a `checkpoint` forgets histories. Equivalent sets that are written differently
//! count as different states, which costs time but hides nothing.
//!
//! Invariant: a history has each condition with its outcome, and does not say whether that was chosen or forced by the path.

use crate::{
    ids::Process,
    live::{
        native::stack,
        task::context::{self, Context},
    },
    world::{
        Asked,
        op::{InputOp, Op, Turn},
    },
};
use delay_formats::{
    coverage::Gap,
    event::Verb,
    hash::{Domain, Fingerprint},
    site::Site,
    verdict::{Violation, place},
};
use delay_symbolic::{Feasible, Path, Sort, Term};
use std::{collections::BTreeMap, fmt::Write as _, thread};

/// The most ways through an assumption or an invariant.
const WAYS_MAX: usize = 1 << 12;

#[derive(Default)]
pub struct Solving {
    pub path: Path,
    /// What the World has of the path.
    print: Fingerprint,
    /// How many inputs of each name there are.
    names: BTreeMap<String, u32>,
    /// If events are recorded: each input and the index of its event.
    recorded: Vec<(Term, usize)>,
    /// The values in the trace that is being told.
    told: Vec<(Term, u128)>,
    /// Innermost last.
    supposed: Vec<Supposed>,
}

/// A closure that is run once for each way through it.
struct Supposed {
    before: Path,
    /// The conditions of the present way.
    way: Vec<Term>,
    /// For each branch of this way and of the part still to be repeated: whether it takes its second outcome.
    script: Vec<bool>,
    ways: usize,
}

pub enum Outcome {
    Decided(bool),
    /// The search has to choose.
    Asked(Asked),
}

impl Solving {
    pub(super) fn reset(&mut self) {
        let Self { path, print, names, recorded, told, supposed } = self;
        path.clear();
        *print = Fingerprint::default();
        names.clear();
        recorded.clear();
        told.clear();
        supposed.clear();
    }

    pub fn shown(&self, term: Term) -> Option<u128> {
        self.told.first().and_then(|_| self.path.value_for(self.told.iter().copied(), term))
    }

    pub(crate) fn way(&self) -> Vec<Term> {
        self.supposed.last().map_or_default(|supposed| supposed.way.clone())
    }
}

fn print(term: Term) -> Fingerprint {
    Fingerprint::of_value(Domain::Input, &term)
}

fn stated(condition: Term, outcome: bool) -> Term {
    if outcome { condition } else { !condition }
}

impl Context {
    pub fn declare(&mut self, name: &str, sort: Sort, labels: &'static [&'static str], site: Site) -> Term {
        self.inputs.is_used = true;
        // These have a meaning in traces, or in the names made here.
        let mut name = name.replace(['\n', '=', '@', '#'], "_") + &self.path_of(self.world.actor());
        let count = self.inputs.solving.names.entry(name.clone()).or_default();
        *count += 1;
        if *count > 1 {
            let _ = write!(name, "#{count}");
        }
        let input = Term::input(name, sort, labels);
        let told = self.inputs.told.iter().find(|(name, _)| name == input.name());
        self.inputs.solving.told.extend(told.and_then(|(_, value)| Some((input, input.parse(value)?))));
        self.apply(Op::Input(InputOp::Add(print(input))));
        self.inputs.solving.recorded.extend(self.recorder.as_ref().map(|events| (input, events.len())));
        self.record(site, |_| Verb::HasInput.with(input.show(0)).on(input.name()));
        input
    }

    /// `@2.1` for the first task of the body's second. It is the same in every schedule.
    fn path_of(&self, process: Process) -> String {
        if process == Process::BODY || process.is_environment() {
            return String::new();
        }
        let (parent, index) = self.world.ledger.names.of_process(process);
        format!("{}{}{}", self.path_of(parent), if parent == Process::BODY { '@' } else { '.' }, index + 1)
    }

    /// Whether what the actor does now is lost: the execution is over or will be made again, or its node crashes.
    fn counts_for_nothing(&self) -> bool {
        let assumptions = &self.world.ledger.assumptions;
        assumptions.is_suspended
            || assumptions.lacking_boundary().is_some()
            || self.world.state.environment.nodes.is_crashing
    }

    pub fn allows(&mut self, condition: Term) -> bool {
        self.inputs.solving.path.allows(condition) == Feasible::Yes
    }

    /// The same, and what the solver cannot answer is a gap.
    fn is_feasible(&mut self, condition: Term, site: Site) -> bool {
        let feasible = self.inputs.solving.path.allows(condition);
        if feasible == Feasible::Unknown {
            self.inputs.noticed.gaps[Gap::Solver as usize].insert(place(site));
        }
        feasible == Feasible::Yes
    }

    /// Adds a feasible condition to the path.
    pub fn constrain(&mut self, condition: Term) {
        let Solving { path, supposed, .. } = &mut self.inputs.solving;
        path.add(condition);
        match supposed.last_mut() {
            Some(supposed) => supposed.way.push(condition),
            None => self.publish(),
        }
    }

    /// Brings the state and the recorded values up to the path.
    fn publish(&mut self) {
        let Solving { path, print, recorded, .. } = &mut self.inputs.solving;
        let now = if path.print() == 0 {
            Fingerprint::default()
        } else {
            Fingerprint::of_value(Domain::Input, &path.print())
        };
        self.world.apply(Op::Input(InputOp::Replace(std::mem::replace(print, now), now)), crate::live::task::SITE);
        let Some(events) = &mut self.recorder else { return };
        for (input, event) in recorded {
            events[*event].action.value = input.show(path.value(*input));
        }
    }

    /// Leaves out the inputs for which a feasible condition does not hold.
    pub fn fix(&mut self, condition: Term, gap: Gap, site: Site) {
        if !self.counts_for_nothing() && self.is_feasible(!condition, site) {
            self.inputs.noticed.gaps[gap as usize].insert(place(site));
            self.constrain(condition);
        }
    }

    pub fn ask(&mut self, condition: Term, site: Site) -> Outcome {
        self.apply(Op::Input(InputOp::Consult));
        let present = self.inputs.solving.path.value(condition) == 1;
        if self.counts_for_nothing() {
            return Outcome::Decided(present);
        }
        let has_both_outcomes = self.is_feasible(stated(condition, !present), site);
        if let Some(Supposed { way, script, .. }) = self.inputs.solving.supposed.last_mut() {
            if !has_both_outcomes {
                return Outcome::Decided(present);
            }
            script.resize(script.len().max(way.len() + 1), false);
            let outcome = present != script[way.len()];
            self.constrain(stated(condition, outcome));
            return Outcome::Decided(outcome);
        }
        self.start_spawned_apart(site);
        if has_both_outcomes {
            let may_pause = self.polling.is_poll && stack::is_running() && !thread::panicking();
            if let Some(asked) = may_pause.then(|| self.world.ask(print(condition), site)).flatten() {
                self.inputs.asker = Some(self.world.actor());
                return Outcome::Asked(asked);
            }
            self.fix(stated(condition, present), Gap::Uninterruptible, site);
        }
        self.apply(Op::Input(InputOp::Decided(print(stated(condition, present)))));
        Outcome::Decided(present)
    }

    /// A comparison may end the step in the middle of the poll, where what was spawned cannot have its first poll yet.
    fn start_spawned_apart(&mut self, site: Site) {
        for (child, _) in &self.tasks.spawned {
            let state = self.world.task(*child);
            if state.is_live() && state.waiting().next().is_none() {
                self.world.give_turn(*child, Turn::Start, self.labels.site_of(*child).unwrap_or(site));
            }
        }
    }

    /// The poll goes on.
    pub fn answer(&mut self, asked: Asked, condition: Term, site: Site) -> bool {
        self.inputs.asker = None;
        let alternative = self.world.answer(asked);
        let outcome = (self.inputs.solving.path.value(condition) == 1) != (alternative == Some(1));
        let stated = stated(condition, outcome);
        if alternative.is_some() {
            self.inputs.decisions.push(self.world.choices() as u32 - 1);
            self.constrain(stated);
            self.record(site, |_| Verb::Decides.with(stated.to_string()));
        } else {
            self.fix(stated, Gap::Uninterruptible, site);
        }
        self.apply(Op::Input(InputOp::Decided(print(stated))));
        outcome
    }

    /// Returns false if the execution ends here.
    pub fn assume(&mut self, conditions: &[Term], site: Site) -> bool {
        self.inputs.is_used = true;
        self.apply(Op::Input(InputOp::Restrict));
        if self.counts_for_nothing() {
            return conditions.iter().all(|condition| self.inputs.solving.path.value(*condition) == 1);
        }
        for condition in conditions {
            if !self.is_feasible(*condition, site) {
                self.inputs.is_discarded |= self.violation.is_none();
                // Where the solver gave up, the assumption is not to blame.
                if !self.inputs.noticed.gaps[Gap::Solver as usize].contains(&place(site)) {
                    self.inputs.noticed.discarded.insert(place(site));
                }
                // This violation only ends the step, and is never reported.
                self.violate(Violation::Refused { message: "an assumption fails".to_owned() });
                return false;
            }
            if self.inputs.solving.path.allows(!*condition) != Feasible::No {
                self.constrain(*condition);
            }
        }
        true
    }

    pub(crate) fn begin_supposing(&mut self) {
        let Solving { path, supposed, .. } = &mut self.inputs.solving;
        supposed.push(Supposed { before: path.clone(), way: Vec::new(), script: Vec::new(), ways: 0 });
    }

    /// Goes back to where the closure began. Returns false if no way is left.
    pub(crate) fn next_way(&mut self, site: Site) -> bool {
        let Solving { path, supposed, .. } = &mut self.inputs.solving;
        let Some(Supposed { before, way, script, ways }) = supposed.last_mut() else { return false };
        if !std::mem::take(way).is_empty() {
            path.clone_from(before);
        }
        *ways += 1;
        while script.pop_if(|is_second| *is_second).is_some() {}
        let Some(last) = script.last_mut() else { return false };
        *last = true;
        if *ways == WAYS_MAX {
            self.inputs.noticed.gaps[Gap::Ways as usize].insert(place(site));
        }
        *ways < WAYS_MAX
    }

    pub(crate) fn end_supposing(&mut self) {
        self.inputs.solving.supposed.pop();
        if self.inputs.solving.supposed.is_empty() {
            self.publish();
        }
    }
}

/// Calls `f`, which only computes, once for each way through it, until it returns something. The path is then left on that way.
/// `f` can ask for the conditions of its way.
pub fn suppose<R>(site: Site, mut f: impl FnMut(&dyn Fn() -> Vec<Term>) -> Option<R>) -> Option<R> {
    /// Also if `f` panics, which is a failure for the inputs of its way.
    struct End;

    impl Drop for End {
        fn drop(&mut self) {
            within(Context::end_supposing);
        }
    }

    within(Context::begin_supposing);
    let _end = End;
    loop {
        let result = f(&|| within(|context| context.inputs.solving.way()));
        if result.is_some() || !within(|context| context.next_way(site)) {
            return result;
        }
    }
}

#[track_caller]
pub fn within<R>(f: impl FnOnce(&mut Context) -> R) -> R {
    context::with(f)
        .expect("a value that depends on an input is used outside the test's execution; `get()` makes a plain one")
}
