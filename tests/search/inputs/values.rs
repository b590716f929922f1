//! What can be an input, what can be done with one, and the values in a report.

use super::{EFFICIENT, SES, assert_fails, assert_proven, inputs, said};
use delay::{
    Sym, assume, checkpoint, input, invariant,
    monitor::{self, Monitor},
    observe,
    symbolic::{Input, UpTo},
    sync::mpsc,
    task,
};
use std::collections::{BTreeSet, HashSet};

fn number(name: &str) -> Sym<i32> {
    input(name)
}

#[test]
fn what_panics_on_integers_is_a_branch() {
    let fails = |expected: &str, message: &str, f: fn(Sym<i32>) -> Sym<i32>| {
        assert_fails(&format!("x = {expected}"), message, || async move {
            f(number("x"));
        });
    };
    fails("2147483638", "attempt to add with overflow", |x| x + 10);
    fails("-2147483648", "attempt to subtract with overflow", |x| x - 1);
    fails("1073741824", "attempt to multiply with overflow", |x| x * 2);
    fails("-2147483648", "attempt to negate with overflow", |x| -x);
    fails("77", "attempt to divide by zero", |x| 1 / (x ^ 0x4d));
    fails("32", "attempt to shift with overflow", |x| Sym::new(1) << x.max(0.into()).cast::<u32>());
    fails("3", "the len is 3 but the index is 3", |x| vec![x; 3][x.max(0.into()).cast::<usize>()]);
    fails("-1", "a port", |x| x.try_cast::<u16>().expect("a port").cast());
}

#[test]
fn values_are_those_nearest_to_zero() {
    assert_fails("x = -6, y = 13", "left: 7", || async {
        let (x, y) = (number("x"), number("y"));
        assume(|| x < -5 && y > 0);
        assert_ne!(x + y, 7);
    });
}

#[derive(Input, Debug)]
enum Command {
    Stop,
    Put { key: Sym<u16>, is_forced: bool },
    Batch(UpTo<Sym<u8>, 2>),
}

#[derive(Input)]
struct Request<T>(Option<T>, (bool, [Sym<i8>; 1]));

#[test]
fn enums_structs_and_collections_are_inputs() {
    assert_fails("c = Put, c.key = 300, c.is_forced = true", "forced", || async {
        assert!(!matches!(input("c"), Command::Put { key, is_forced: true } if key == 300), "forced");
    });
    assert_fails("c = Batch, c.0.len = 2, c.0[0] = 1, c.0[1] = 255", "overflow", || async {
        if let Command::Batch(numbers) = input("c") {
            let _: Sym<u8> = numbers.iter().sum();
        }
    });
    assert_fails("r.0 = Some, r.0.0 = Stop, r.1.0 = false, r.1.1[0] = -1", "stops", || async {
        let Request(command, (_, [number])) = input("r");
        assert!(!matches!(command, Some(Command::Stop)) || number >= 0, "stops");
    });
}

#[test]
fn inputs_of_tasks_and_repeated_ones_have_names_of_their_own() {
    assert_fails("x = 0, x@1 = 1, x@1#2 = 2", "rises", || async {
        let first = number("x");
        let (second, third) = task::spawn(async { (number("x"), number("x")) }).await.expect("it ends");
        assert!(!(0 <= first && first < second && second < third), "rises");
    });
}

#[test]
fn a_plain_integer_of_few_values_is_exact() {
    assert_fails("x = 40", "it is", || async { assert!(input::<u8>("x") != 40, "it is") });
    assert_proven(|| async {
        let x = number("x");
        assume(|| (Sym::new(100)..Sym::new(110)).contains(&x));
        assert_eq!(x.to_string().len(), 3);
    });
}

#[test]
fn sets_see_that_different_expressions_are_equal() {
    assert_fails("x = 5, y = 4", "one element", || async {
        let (x, y) = (number("x"), number("y"));
        assume(|| x == 5 && y < 100);
        assert!(BTreeSet::from([x, y + 1]).len() == 2, "one element");
    });
    assert_fails("x = 3", "one element", || async {
        let x: Sym<u8> = input("x");
        assert!(HashSet::from([x, Sym::new(3)]).len() == 2, "one element");
    });
}

/// Pitfall B.21: after the checkpoint only the path condition tells the two states apart.
#[test]
fn states_with_other_conditions_are_not_merged() {
    assert_fails("x = 1234", "large", || async {
        let x = number("x");
        let _ = x > 1_000;
        checkpoint(&x);
        task::yield_now().await;
        assert!(x != 1_234, "large");
    });
}

#[derive(Hash, Default)]
struct Rising(Sym<i32>);

impl Monitor for Rising {
    type Event = Sym<i32>;

    fn on(&mut self, number: &Sym<i32>) -> Result<(), String> {
        if std::mem::replace(&mut self.0, *number) <= *number { Ok(()) } else { Err(format!("it falls to {number:?}")) }
    }
}

#[test]
fn a_monitor_sees_all_values() {
    assert_fails("x = 51", "it falls to 50", || async {
        monitor::register(Rising::default());
        monitor::announce(number("x").max(0.into()));
        monitor::announce(Sym::new(50));
    });
}

#[test]
fn so_does_an_invariant() {
    let body = || async {
        invariant("not 42", |seen| match seen.under::<Sym<i32>>("x").find(|(_, x)| **x == 42) {
            Some((_, x)) => Err(format!("it is {x:?}")),
            None => Ok(()),
        });
        observe("x", number("x"));
    };
    for report in [SES.check(body), EFFICIENT.check(body)] {
        assert!(inputs(&report) == "x = 42" && said(&report).contains("it is 42"), "{}", said(&report));
    }
}

#[test]
fn a_failure_may_need_an_input_and_a_schedule() {
    assert_fails("x = 1001", "overtaken", || async {
        let (x, (sender, mut receiver)) = (number("x"), mpsc::unbounded_channel());
        for value in [x, 1_000.into(), 0.into()] {
            let sender = sender.clone();
            task::spawn(async move { sender.send(value) });
        }
        let [a, b] = [receiver.recv().await, receiver.recv().await];
        assert!(!(a == Some(1_000.into()) && b > a), "overtaken");
    });
}

#[test]
fn several_threads_find_the_same() {
    let body = || async {
        let numbers: [Sym<u8>; 5] = input("x");
        let mut sorted = numbers;
        sorted.sort();
        assert!(!numbers.is_sorted_by(|a, b| a > b));
    };
    assert_eq!(inputs(&SES.jobs(4).check(body)), "x[0] = 4, x[1] = 3, x[2] = 2, x[3] = 1, x[4] = 0");
}

#[test]
fn outside_a_test_a_sym_is_its_number() {
    assert_eq!((Sym::new(6_u8) * 7).get(), 42);
    assume(|| false);
    let said = std::panic::catch_unwind(|| number("x")).expect_err("there are no inputs");
    assert!(said.downcast_ref::<String>().is_some_and(|said| said.contains("outside a `#[delay_test]`")));
}
