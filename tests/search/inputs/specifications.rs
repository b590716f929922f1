//! Symbolic values in the hands of the engine: as keys, as events, and as text.

use super::{SES, assert_fails, assert_proven, said};
use delay::{
    Payload, Sym, announce, assume,
    conformance::Traces,
    input,
    linearizability::{KeyValue, KeyValueOp, Linearizable, Returned, invoke, ret},
    monitor, observe,
    sync::mpsc,
    task,
};
use std::{collections::BTreeMap, fmt, panic::catch_unwind};

fn put_then_get(put: Sym<u32>, got: Sym<u32>, forgets: bool) {
    type Map = KeyValue<(&'static str, Sym<u32>), u32>;
    let ([put, got], mut map) = ([put, got].map(|key| ("row", key)), BTreeMap::new());
    monitor::register(Linearizable::new(Map::default()));
    invoke::<Map>("ada", KeyValueOp::Put(put, 1));
    map.extend((!forgets).then_some((put, 1)));
    ret::<Map>("ada", Returned::Done);
    invoke::<Map>("ada", KeyValueOp::Get(got));
    ret::<Map>("ada", Returned::Value(map.get(&got).copied()));
}

#[test]
fn keys_of_other_expressions_may_be_one_key() {
    assert_proven(|| async { put_then_get(input("a"), input("b"), false) });
    assert_proven(|| async { put_then_get(input("a"), 7.into(), false) });
    assert_fails("a = 0, b = 0", "not linearizable", || async { put_then_get(input("a"), input("b"), true) });
    assert_fails("a = 7", "not linearizable", || async { put_then_get(input("a"), 7.into(), true) });
}

#[test]
fn an_abstraction_announces_values_and_its_implementation_expressions() {
    let below = |bound: u32| {
        let a: Sym<u32> = input("a");
        assume(|| a < bound);
        a
    };
    let refused = catch_unwind(|| Traces::<Sym<u32>>::of(&SES, || async { announce(below(5)) })).expect_err("refused");
    assert!(refused.downcast_ref::<String>().expect("a text").contains("which depends on an input"));

    let allowed = &Traces::<Sym<u32>>::of(&SES, || async { announce(Sym::new(below(5).get())) });
    let implementation = |bound| async move {
        monitor::register(allowed.monitor());
        announce(below(bound));
    };
    assert_proven(|| implementation(5));
    assert_fails("a = 5", "does not announce 5", || implementation(6));
}

#[derive(Clone, Copy, Hash)]
struct Number(Sym<u32>);

impl fmt::Debug for Number {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        if self.0 == 0 { f.write_str("none") } else { write!(f, "#{}", self.0) }
    }
}

#[test]
fn text_for_a_trace_decides_nothing() {
    let body = || async {
        let (number, (sender, mut receiver)) = (Number(input("a")), mpsc::unbounded_channel_with(Payload::visible()));
        observe("number", number);
        announce(number);
        sender.send(number).expect("it is open");
        assert!(receiver.recv().await.expect("it was sent").0 != 700, "reserved");
    };
    assert_fails("a = 700", "reserved", body);
    assert!(said(&SES.check(body)).contains("sends #700"));
}

/// The two expressions differ only in the part that a report leaves out.
#[test]
fn messages_by_debug_differ_if_their_expressions_do() {
    assert_fails("a = 0, b = 1", "b is first", || async {
        let (sender, mut receiver) = mpsc::unbounded_channel_with(Payload::by_debug());
        let deep = ["a", "b"].map(|name| (0..20).fold(input::<Sym<u32>>(name), |deep, _| deep ^ 1));
        let senders = deep.map(|value| {
            let sender = sender.clone();
            task::spawn(async move { sender.send(value) })
        });
        for task in senders {
            task.await.expect("it does not panic").expect("it is open");
        }
        assert!(receiver.recv().await.expect("it was sent") == deep[0], "b is first");
    });
}

#[test]
fn a_name_cannot_be_that_of_a_repeated_input() {
    assert_fails("r = 0, r#2 = 0, r_2 = 1", "they differ", || async {
        let [_, b, c] = ["r", "r", "r#2"].map(input::<Sym<u32>>);
        assert!(b == c, "they differ");
    });
}
