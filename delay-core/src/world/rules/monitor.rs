//! What a program is checked by: the states of monitors, the values that it shows to invariants, and the conditions on its inputs.
//!
//! A monitor is *hot* while something good is owed and has not happened. That is a function of its state, so the fingerprint has it.
//!
//! An invariant runs once for each combination of observed values. Only a live execution has the values, so a learned
//! step that reaches an unchecked combination counts as unknown.

use crate::world::{
    assume::Assumption,
    cell::{Ledger, Var},
    op::{Answer, InputOp, MonitorOp, Place},
    record::{
        Mask,
        read_set::{Part, Seen},
        undo::{Kept, clone_in_place},
    },
};
use delay_formats::{
    coverage::LiveOnlyReason,
    hash::{Domain, Fingerprint, IdMap, IdSet},
};

/// The maximum number of combinations of observed values that are remembered. A step that reaches another one runs live.
const HELD_MAX: usize = 1 << 22;

/// In a history: an input was made, a condition is decided.
const INPUT: u64 = 24 << 8;
const DECIDED: u64 = 26 << 8;

/// See the module.
#[derive(Debug, Default)]
pub struct Specifications {
    pub(in crate::world) now: Kept<Checks>,
    /// The numbers of all names that any execution has shown something under.
    names: IdMap<Fingerprint, u32>,
    /// The bags of shown values of which the invariants were seen to hold.
    held: IdSet<Fingerprint>,
}

/// Those of one execution.
#[derive(Debug, Default)]
pub(in crate::world) struct Checks {
    pub(in crate::world) count: Var<usize>,
    /// In order of registration.
    pub(in crate::world) monitors: Vec<Monitor>,
    /// What is shown under each name; no print, if nothing is.
    pub(in crate::world) shown: Var<Vec<Fingerprint>>,
    bag: Fingerprint,
    /// The inputs and the path condition, as a sum.
    inputs: Var<Fingerprint>,
    /// What the monitors add to the fingerprint.
    sum: Fingerprint,
}

#[derive(Clone, Debug)]
pub(in crate::world) struct Monitor {
    pub(in crate::world) state: Var<Fingerprint>,
    pub(in crate::world) print: Fingerprint,
    /// The choice in which it became hot.
    hot_since: Option<u64>,
}

clone_in_place!(Checks: count, monitors, shown, bag, inputs, sum);

impl Specifications {
    pub(in crate::world) fn apply(&mut self, op: MonitorOp, ledger: &mut Ledger) -> Answer {
        match op {
            MonitorOp::Add(state, is_hot) => {
                ledger.note_set_up();
                let (checks, cx) = (&mut *self.now, &mut ledger.at(Place::MONITORS));
                let monitor = *checks.count.notice(cx);
                *checks.count.register(cx) += 1;
                checks.monitors.push(Monitor {
                    state: Var::new(state),
                    print: Fingerprint::default(),
                    hot_since: None,
                });
                checks.settle(monitor, is_hot, ledger);
                return Answer::Known(monitor as u64);
            }
            MonitorOp::Count => return Answer::Value(*self.now.count.census(&mut ledger.at(Place::MONITORS)) as u64),
            MonitorOp::Tell(monitor) => {
                ledger.recorder.read_set.note_if_open(|| Seen::Part(Part::monitor(monitor)));
                let state = self.now.monitors[monitor].state.write(&mut ledger.at(Place::monitor(monitor)));
                return Answer::Value(state.short());
            }
            MonitorOp::Set(monitor, state, is_hot) => {
                ledger.recorder.read_set.note_if_open(|| Seen::Part(Part::monitor(monitor)));
                *self.now.monitors[monitor].state.own(&mut ledger.at(Place::monitor(monitor))) = state;
                self.now.settle(monitor, is_hot, ledger);
            }
            MonitorOp::AddInvariant(..) if ledger.progress.choices == 0 => {}
            // In a step it is shown as values are: of what it holds is not known yet.
            MonitorOp::AddInvariant(name, is_first) => {
                if is_first {
                    // The tasks that showed something before do not know that no invariant looked.
                    ledger.force_live_step(LiveOnlyReason::Invariants);
                }
                self.show(name, name, ledger);
            }
            MonitorOp::Observe(name, value) => self.show(name, value, ledger),
        }
        Answer::Done
    }

    /// Which task changed a value last is none of its print, so the step of one that changes it looks at it first.
    fn show(&mut self, name: Fingerprint, value: Fingerprint, ledger: &mut Ledger) {
        ledger.recorder.accesses.refuse("observe(..) (an invariant needs every state, and the reduction skips some)");
        let next = self.names.len() as u32;
        let (number, checks) = (*self.names.entry(name).or_insert(next) as usize, &mut *self.now);
        ledger.recorder.read_set.note_if_open(|| Seen::Part(Part::shown(number)));
        let shown = checks.shown.write(&mut ledger.at(Place::OBSERVED));
        shown.resize(shown.len().max(number + 1), Fingerprint::default());
        let before = std::mem::replace(&mut shown[number], value);
        if !ledger.recorder.masks(Mask::Observed) {
            checks.bag = checks.bag.minus(before).plus(value);
        }
    }

    /// Whether a condition is a choice depends on what other tasks have decided. So a task's history and the ends of its steps are the
    /// same either way.
    pub(in crate::world) fn apply_to_inputs(&mut self, op: InputOp, ledger: &mut Ledger) {
        let (actor, cx) = (ledger.actor(), &mut ledger.at(Place::INPUTS));
        match op {
            InputOp::Add(input) => {
                // The names of later inputs depend on it, also after a checkpoint.
                self.now.inputs = Var::new(self.now.inputs.peek().plus(input));
                ledger.observe(actor, 0, INPUT, Some(input));
            }
            InputOp::Consult => _ = self.now.inputs.consult(cx),
            InputOp::Restrict if cx.ledger().is_alone() => {}
            InputOp::Restrict => {
                self.now.inputs.conflict(cx);
                self.now.inputs.own(cx);
            }
            // `Restrict` has reported it, or it is the outcome of a choice, which the search orders by its decisions.
            InputOp::Replace(before, now) => self.now.inputs = Var::new(self.now.inputs.peek().minus(before).plus(now)),
            InputOp::Decided(condition) => {
                ledger.observe(actor, 0, DECIDED, Some(condition));
                ledger.recorder.accesses.decisions = ledger.recorder.accesses.decisions.wrapping_add(condition.short());
            }
        }
    }

    /// What all of it adds to the fingerprint.
    #[inline]
    pub(in crate::world) fn sum(&self) -> Fingerprint {
        self.now.sum.plus(self.now.bag).plus(*self.now.inputs.peek())
    }

    /// The monitors that are hot, each with the choice in which it became so.
    pub fn hot(&self) -> impl Iterator<Item = (usize, u64)> {
        self.now.monitors.iter().enumerate().filter_map(|(number, monitor)| Some((number, monitor.hot_since?)))
    }

    /// The invariants hold of what is shown.
    pub(crate) fn note_invariants_hold(&mut self) {
        if self.held.len() < HELD_MAX {
            self.held.insert(self.now.bag);
        }
    }

    /// Whether they are known to hold of this bag of values.
    #[inline]
    pub(crate) fn invariants_hold_of(&self, bag: Fingerprint) -> bool {
        bag == Fingerprint::default() || self.held.contains(&bag)
    }

    /// Whether the last step that can be taken back has shown values of which that is not known.
    #[inline]
    pub(crate) fn shows_news(&self) -> bool {
        self.now.before().bag != self.now.bag && !self.invariants_hold_of(self.now.bag)
    }
}

impl Checks {
    /// A monitor is in a new state.
    fn settle(&mut self, number: usize, is_hot: bool, ledger: &mut Ledger) {
        let monitor = &mut self.monitors[number];
        if !ledger.recorder.masks(Mask::Monitors) {
            // Pitfall B.4: what it remembers decides what it will say.
            let print = Fingerprint::of(Domain::Monitor).with(number as u64).and(*monitor.state.peek());
            self.sum = self.sum.minus(std::mem::replace(&mut monitor.print, print)).plus(print);
        }
        monitor.hot_since = monitor.hot_since.or(Some(ledger.progress.choices)).filter(|_| is_hot);
        if is_hot {
            ledger.refute(Assumption::NeverHot);
            let why = "a monitor that can be hot (the check for endless loops needs every state, and the reduction skips some)";
            ledger.recorder.accesses.refuse(why);
        }
    }
}
