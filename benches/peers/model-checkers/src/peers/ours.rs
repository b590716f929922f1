//! Ours: sampling as the mode `ss` does it, exhaustive search, and one execution of each class.

use crate::{
    actors::{self, Protocol},
    measure::Work,
    peer::Peer,
    programs::{Program, voting},
};
use delay::{Checker, Execution, Granularity, Mode, Reduction};
use delay_core::{
    explorer::{Event, Explorer},
    ids::Process,
    world::rules::Wire,
};
use delay_explorers::run_to_completion::RunToCompletion;
use std::{
    hash::{Hash, Hasher},
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::Duration,
};

/// Long enough for anything here.
const BUDGET: Duration = Duration::from_mins(30);

fn checker() -> Checker {
    Checker::new().explorer("rtc").jobs(1).budget(BUDGET)
}

/// Samples with up to two delays, until about so many executions were made.
pub fn sample<P: Peer>(program: Program, executions: u64) -> Work {
    // A sample with d delays is d + 1 executions.
    let samples = (executions / 5).max(1);
    let report = checker().mode(Mode::Ss).max_delays(2).samples(samples).check(move || program.run::<P>());
    report.assert_passed();
    Work::executions(report.coverage.executions)
}

/// How many decisions an execution has.
pub fn points<P: Peer>(program: Program) -> f64 {
    let counts = Arc::new(Counts::default());
    let checker = checker().mode(Mode::Ss).max_delays(0);
    let make = |_| Counting { explorer: RunToCompletion::default(), counts: Arc::clone(&counts) };
    let report = checker.check_with(make, move || program.run::<P>());
    report.assert_passed();
    counts.decisions.load(Ordering::Relaxed) as f64
}

/// Makes one execution of each class.
pub fn reduce<P: Peer>(program: Program) -> Work {
    let report = checker().reduction(Reduction::Dpor).check(move || program.run::<P>());
    assert!(report.is_complete(), "{}", report.sentences());
    Work::executions(report.coverage.executions)
}

/// In which order states are visited.
#[derive(Clone, Copy, Debug)]
pub enum Order {
    /// Bound by bound, as by default.
    Bounded,
    /// Without a bound, as the peers do.
    Deep,
}

/// Exhausts `voting`, with movers or with each op a step of its own.
pub fn exhaust_voting(participants: usize, reduces: bool) -> Work {
    let granularity = if reduces { Granularity::Send } else { Granularity::Op };
    exhaust(checker().granularity(granularity), Order::Bounded, move || voting(participants))
}

/// Visits all states of a protocol, its messages carried as stateright's network carries them.
pub fn exhaust_protocol<P: Protocol>(protocol: P, order: Order) -> Work {
    exhaust(checker().granularity(Granularity::Macro).wire(Wire::Exact), order, move || actors::body(protocol))
}

fn exhaust<F: Future<Output = ()>>(checker: Checker, order: Order, body: impl Fn() -> F + Send + Sync) -> Work {
    let checker = match order {
        Order::Bounded => checker,
        Order::Deep => checker.delta(u32::MAX),
    };
    let report = checker.mode(Mode::Ses).execution(Execution::Learned).check(body);
    assert!(report.is_complete(), "{}", report.sentences());
    let coverage = &report.coverage;
    Work { live: Some(coverage.totals.executions), ..Work::states(coverage.states, coverage.transitions) }
}

#[derive(Default, Debug)]
struct Counts {
    /// Of the last execution: those before it may have longer steps.
    decisions: AtomicU64,
}

/// Counts the decisions of an explorer.
#[derive(Clone, Debug)]
struct Counting {
    explorer: RunToCompletion,
    counts: Arc<Counts>,
}

impl Hash for Counting {
    fn hash<H: Hasher>(&self, state: &mut H) {
        self.explorer.hash(state);
    }
}

impl Explorer for Counting {
    fn start(&mut self, process: Process) {
        if process == Process::BODY {
            self.counts.decisions.store(0, Ordering::Relaxed);
        }
        self.explorer.start(process);
    }

    fn step(&mut self, event: Event) {
        self.explorer.step(event);
    }

    fn next(&self) -> Process {
        self.counts.decisions.fetch_add(1, Ordering::Relaxed);
        self.explorer.next()
    }

    fn delay(&mut self) {
        self.explorer.delay();
    }
}
