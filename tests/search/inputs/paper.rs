//! The efficient algorithm of Sen and Agha's Figure 12, on the model: read literally it misses classes.

use super::model::{Op, Order, Outcome, Program, State, draw};
use std::collections::BTreeSet;

type Clock = Vec<u32>;

/// A state with the clock of each task, and of each message in its inbox.
#[derive(Clone)]
struct Timed {
    state: State,
    clocks: Vec<Clock>,
    stamps: Vec<Vec<Clock>>,
}

/// A receive on the path.
struct Receive {
    task: usize,
    clock: Clock,
    needs_delay: bool,
}

struct Efficient<'p> {
    program: &'p Program,
    /// A receive has the clock that its task had before it.
    is_literal: bool,
    path: Vec<Receive>,
    ends: BTreeSet<Outcome>,
}

fn is_before(a: &Clock, b: &Clock) -> bool {
    a.iter().zip(b).all(|(a, b)| a <= b)
}

impl Efficient<'_> {
    /// Runs a task up to its next receive.
    fn go_on(&mut self, timed: &mut Timed, task: usize) {
        while let Some(op) = self.program.next_op(&timed.state, task).filter(|op| !matches!(op, Op::Receive)) {
            timed.state = self.program.steps(&timed.state, task).remove(0);
            let (Op::Send(to, _), clock) = (op, &mut timed.clocks[task]) else { continue };
            clock[task] += 1;
            timed.stamps[to].push(clock.clone());
            for receive in self.path.iter_mut().filter(|receive| receive.task == to) {
                receive.needs_delay |= !is_before(&receive.clock, clock) && !is_before(clock, &receive.clock);
            }
        }
    }

    fn visit(&mut self, timed: &Timed) {
        let steps = (0..self.program.tasks.len()).map(|task| (task, self.program.steps(&timed.state, task)));
        let enabled: Vec<_> = steps.filter(|(_, states)| !states.is_empty()).collect();
        self.ends.extend(enabled.is_empty().then(|| timed.state.seen.clone()));
        for (task, states) in enabled {
            let mut needs_delay = false;
            for (message, state) in states.into_iter().enumerate() {
                let mut next = Timed { state, ..timed.clone() };
                let stamp = next.stamps[task].remove(message);
                next.clocks[task].iter_mut().zip(stamp).for_each(|(own, other)| *own = other.max(*own));
                next.clocks[task][task] += 1;
                let clock = if self.is_literal { timed } else { &next }.clocks[task].clone();
                self.path.push(Receive { task, clock, needs_delay: false });
                self.go_on(&mut next, task);
                self.visit(&next);
                needs_delay |= self.path.pop().is_some_and(|receive| receive.needs_delay);
            }
            if !needs_delay {
                break;
            }
        }
    }
}

fn ends(program: &Program, is_literal: bool) -> BTreeSet<Outcome> {
    let (mut search, tasks) =
        (Efficient { program, is_literal, path: Vec::new(), ends: BTreeSet::new() }, program.tasks.len());
    for state in program.starts() {
        let mut timed = Timed { state, clocks: vec![vec![0; tasks]; tasks], stamps: vec![Vec::new(); tasks] };
        (0..tasks).for_each(|task| search.go_on(&mut timed, task));
        search.visit(&timed);
    }
    search.ends
}

#[test]
fn the_literal_clock_misses_classes_and_the_merged_one_does_not() {
    let mut random = fastrand::Rng::with_seed(0);
    let programs = std::iter::repeat_with(|| Program { order: Order::Bag, closes: false, ..draw(&mut random) });
    let mut missed = 0;
    for program in programs.filter(|program| !program.assumes()).take(1_000) {
        let expected = program.reach().ends;
        assert_eq!(ends(&program, false), expected, "{program:?}");
        missed += usize::from(ends(&program, true) != expected);
    }
    println!("the literal clock misses classes in {missed} of 1,000 programs");
    assert!(missed > 0);
}
