//! Small programs with inputs, and all that they can come to, by brute force.

use fastrand::Rng;
use fxhash::FxHashMap;
use std::collections::BTreeSet;

/// There are so many inputs, each below [`VALUES`].
pub(crate) const INPUTS: usize = 2;
pub(crate) const VALUES: u8 = 3;

/// A task's register holds what it received last.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Value {
    Constant(u8),
    Input(usize),
    Register,
    RegisterPlus(usize),
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Test {
    Less(Value, Value),
    Equal(Value, Value),
}

#[derive(Clone, Copy, Debug)]
pub(crate) enum Op {
    Send(usize, Value),
    Receive,
    /// Leaves out the next op unless the test holds.
    If(Test),
    Assume(Test),
    /// Makes a plain integer.
    Show(Value),
}

/// Which of its messages a task may receive.
#[derive(Clone, Copy, PartialEq, Eq, Debug)]
pub(crate) enum Order {
    Fifo,
    PerSender,
    Bag,
}

#[derive(Clone, Debug)]
pub(crate) struct Program {
    pub(crate) tasks: Vec<Vec<Op>>,
    pub(crate) order: Order,
    /// A task that ends drops its endpoint.
    pub(crate) closes: bool,
}

/// A message's sender, and the place of the send in its code.
pub(crate) type Name = (usize, usize);

/// What a task has seen of one op.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, Debug)]
pub(crate) enum Seen {
    Sent(bool),
    Received(Name),
    Holds(bool),
    Shown(u8),
}

/// What each task has seen. It tells the path through the code, and who received which message: the class of the schedule.
pub(crate) type Outcome = Vec<Vec<Seen>>;

#[derive(Clone, PartialEq, Eq, Hash, Debug)]
pub(crate) struct State {
    inputs: [u8; INPUTS],
    at: Vec<usize>,
    registers: Vec<u8>,
    pub(crate) inboxes: Vec<Vec<(Name, u8)>>,
    pub(crate) seen: Outcome,
    is_discarded: bool,
}

impl State {
    fn value(&self, task: usize, value: Value) -> u8 {
        match value {
            Value::Constant(constant) => constant,
            Value::Input(input) => self.inputs[input],
            Value::Register => self.registers[task],
            Value::RegisterPlus(input) => self.registers[task] + self.inputs[input],
        }
    }

    fn holds(&self, task: usize, test: Test) -> bool {
        match test {
            Test::Less(a, b) => self.value(task, a) < self.value(task, b),
            Test::Equal(a, b) => self.value(task, a) == self.value(task, b),
        }
    }
}

/// All that a program can come to.
#[derive(Default)]
pub(crate) struct Reach {
    pub(crate) on_the_way: BTreeSet<Outcome>,
    pub(crate) ends: BTreeSet<Outcome>,
    /// For the input that has most.
    pub(crate) schedules: u64,
}

impl Program {
    /// One state for each input.
    pub(crate) fn starts(&self) -> impl Iterator<Item = State> {
        let tasks = self.tasks.len();
        (0..VALUES * VALUES).map(move |both| State {
            inputs: [both / VALUES, both % VALUES],
            at: vec![0; tasks],
            registers: vec![0; tasks],
            inboxes: vec![Vec::new(); tasks],
            seen: vec![Vec::new(); tasks],
            is_discarded: false,
        })
    }

    pub(crate) fn next_op(&self, state: &State, task: usize) -> Option<Op> {
        self.tasks[task].get(state.at[task]).copied()
    }

    /// The states after one op of a task. One past its last op is its end.
    pub(crate) fn steps(&self, state: &State, task: usize) -> Vec<State> {
        let mut next = state.clone();
        next.at[task] += 1;
        let seen = match self.next_op(state, task) {
            None if self.closes && state.at[task] == self.tasks[task].len() => return vec![next],
            None => return Vec::new(),
            Some(Op::Receive) => {
                return (0..state.inboxes[task].len()).filter_map(|place| self.take(&next, task, place)).collect();
            }
            Some(Op::Send(to, value)) => {
                let is_open = state.at[to] <= self.tasks[to].len();
                next.inboxes[to].extend(is_open.then_some(((task, state.at[task]), state.value(task, value))));
                Seen::Sent(is_open)
            }
            Some(Op::If(test)) => {
                let holds = state.holds(task, test);
                next.at[task] = self.tasks[task].len().min(next.at[task] + usize::from(!holds));
                Seen::Holds(holds)
            }
            Some(Op::Assume(test)) => {
                next.is_discarded = !state.holds(task, test);
                Seen::Holds(true)
            }
            Some(Op::Show(value)) => Seen::Shown(state.value(task, value)),
        };
        next.seen[task].push(seen);
        vec![next]
    }

    fn take(&self, state: &State, task: usize, place: usize) -> Option<State> {
        let mut next = state.clone();
        let (name, value) = next.inboxes[task].remove(place);
        next.registers[task] = value;
        next.seen[task].push(Seen::Received(name));
        let is_behind = state.inboxes[task][..place].iter().any(|((sender, _), _)| match self.order {
            Order::Fifo => true,
            Order::PerSender => *sender == name.0,
            Order::Bag => false,
        });
        (!is_behind).then_some(next)
    }

    pub(crate) fn reach(&self) -> Reach {
        let mut reach = Reach::default();
        for start in self.starts() {
            reach.schedules = reach.schedules.max(self.visit(start, &mut FxHashMap::default(), &mut reach));
        }
        reach
    }

    /// Returns the number of schedules from a state.
    fn visit(&self, state: State, visited: &mut FxHashMap<State, u64>, reach: &mut Reach) -> u64 {
        if let Some(schedules) = visited.get(&state).copied().or(state.is_discarded.then_some(1)) {
            return schedules;
        }
        let nexts: Vec<State> = (0..self.tasks.len()).flat_map(|task| self.steps(&state, task)).collect();
        reach.on_the_way.insert(state.seen.clone());
        reach.ends.extend(nexts.is_empty().then(|| state.seen.clone()));
        let schedules = nexts.into_iter().map(|next| self.visit(next, visited, reach)).sum::<u64>().max(1);
        visited.insert(state, schedules);
        schedules
    }

    pub(crate) fn assumes(&self) -> bool {
        self.tasks.iter().flatten().any(|op| matches!(op, Op::Assume(_)))
    }
}

/// Three or four tasks. A message usually has a matching receive.
pub(crate) fn draw(random: &mut Rng) -> Program {
    let count = random.usize(3..=4);
    let mut tasks = vec![Vec::new(); count];
    for _ in 0..random.usize(2..=4) {
        let to = random.usize(..count).min(random.usize(..count));
        tasks[random.usize(..count)].push(Op::Send(to, value(random)));
        tasks[to].extend((random.usize(..6) > 0).then_some(Op::Receive));
    }
    for _ in 0..random.usize(1..=3) {
        let (a, b) = (value(random), value(random));
        let test = if random.bool() { Test::Less(a, b) } else { Test::Equal(a, b) };
        let op = match random.usize(..10) {
            0 => Op::Assume(test),
            1 => Op::Show(a),
            _ => Op::If(test),
        };
        let task = &mut tasks[random.usize(..count)];
        task.insert(random.usize(..=task.len()), op);
    }
    let order = [Order::Fifo, Order::PerSender, Order::Bag][random.usize(..3)];
    Program { tasks, order, closes: random.usize(..3) == 0 }
}

fn value(random: &mut Rng) -> Value {
    match random.usize(..6) {
        0 => Value::Constant(random.u8(..VALUES)),
        1 | 2 => Value::Input(random.usize(..INPUTS)),
        3 | 4 => Value::Register,
        _ => Value::RegisterPlus(random.usize(..INPUTS)),
    }
}
