//! Random programs: each search comes to exactly what brute force does.

use super::{
    EXHAUSTIVE, SES,
    model::{INPUTS, Name, Op, Order, Outcome, Program, Seen, Test, VALUES, Value, draw},
};
use delay::{
    Checker, Granularity, Payload, Report, Sym, assume, input,
    net::{Delivery, Endpoint, Network},
    task,
};
use std::{
    collections::BTreeSet,
    sync::{Arc, Mutex},
};

/// Programs with more schedules are left out.
const SCHEDULES_MAX: u64 = 5_000;

/// What the present execution has come to, and what the others did.
type Log = Arc<Mutex<(Outcome, BTreeSet<Outcome>)>>;

async fn run(
    program: Program,
    me: usize,
    inputs: [Sym<u8>; INPUTS],
    mut endpoint: Endpoint<(Name, Sym<u8>)>,
    log: Log,
) {
    let (mut at, mut register) = (0, Sym::new(0));
    while let Some(op) = program.tasks[me].get(at) {
        let value = move |value| match value {
            Value::Constant(constant) => Sym::new(constant),
            Value::Input(input) => inputs[input],
            Value::Register => register,
            Value::RegisterPlus(input) => register + inputs[input],
        };
        let holds = |test| match test {
            Test::Less(a, b) => value(a) < value(b),
            Test::Equal(a, b) => value(a) == value(b),
        };
        let seen = match *op {
            Op::Send(to, sent) => {
                let to = endpoint.network().address(to.to_string());
                Seen::Sent(endpoint.send(to, ((me, at), value(sent))).await.is_ok())
            }
            Op::Receive => {
                let name;
                (name, register) = endpoint.recv().await.message;
                Seen::Received(name)
            }
            Op::If(test) => Seen::Holds(holds(test)),
            Op::Assume(test) => {
                assume(|| holds(test));
                Seen::Holds(true)
            }
            Op::Show(shown) => Seen::Shown(value(shown).get()),
        };
        at += if seen == Seen::Holds(false) { 2 } else { 1 };
        log.lock().expect("nobody panics").0[me].push(seen);
    }
    if !program.closes {
        std::future::pending::<()>().await;
    }
}

fn check(checker: Checker, program: &Program) -> (Report, BTreeSet<Outcome>) {
    let log = Log::default();
    let turn = || {
        let (present, all) = &mut *log.lock().expect("nobody panics");
        all.insert(std::mem::replace(present, vec![Vec::new(); program.tasks.len()]));
    };
    let report = checker.check(|| async {
        turn();
        let inputs: [Sym<u8>; INPUTS] = input("x");
        assume(|| inputs.iter().all(|input| *input < VALUES));
        let delivery = match program.order {
            Order::Fifo => Delivery::Fifo,
            Order::PerSender => Delivery::PerSender,
            Order::Bag => Delivery::Unordered,
        };
        let net = Network::with_payload(delivery, Payload::visible());
        let endpoints: Vec<_> = (0..program.tasks.len()).map(|task| net.endpoint(task.to_string())).collect();
        for (me, endpoint) in endpoints.into_iter().enumerate() {
            task::spawn(run(program.clone(), me, inputs, endpoint, Arc::clone(&log)));
        }
    });
    turn();
    let mut outcomes = std::mem::take(&mut log.lock().expect("nobody panics").1);
    outcomes.remove(&Vec::new());
    (report, outcomes)
}

fn compare(count: usize, seed: u64) {
    let mut random = fastrand::Rng::with_seed(seed);
    let (mut compared, mut classes) = (0, 0);
    while compared < count {
        let program = draw(&mut random);
        let expected = program.reach();
        if expected.schedules > SCHEDULES_MAX || expected.ends.len() < 2 {
            continue;
        }
        let granularities = [Granularity::Op, Granularity::Send, Granularity::Macro];
        let granularity = granularities[random.usize(..if program.order == Order::Fifo { 2 } else { 3 })];
        let explorer = ["rtc", "rr"][random.usize(..2)];
        for (name, checker) in EXHAUSTIVE.into_iter().chain([("movers", SES.as_if_large())]) {
            let (report, outcomes) = check(checker.granularity(granularity).explorer(explorer).jobs(1), &program);
            let what = format!("{name} {explorer} {granularity:?} {program:?}");
            assert!(report.is_complete(), "{what}: {}", report.sentences());
            assert_eq!(expected.ends.difference(&outcomes).next(), None, "missed by {what}");
            assert_eq!(outcomes.difference(&expected.on_the_way).next(), None, "made up by {what}");
            // In the other cases more orders count than tasks can see.
            if name == "dpor" && program.order != Order::Fifo && !program.closes && !program.assumes() {
                assert_eq!(report.coverage.executions, expected.ends.len() as u64, "{what}");
            }
        }
        (compared, classes) = (compared + 1, classes + expected.ends.len());
    }
    println!("{compared} programs, {classes} classes");
}

#[test]
#[ignore = "long tier"]
fn random_programs_come_to_what_brute_force_does() {
    compare(25, 0);
}

#[test]
#[ignore = "weekly tier"]
fn thousands_do() {
    for seed in 1..=3 {
        compare(1_000, seed);
    }
}
