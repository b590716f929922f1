//! Histories that `delay_testkit::linearizability` checks.

use delay_testkit::linearizability::{History, Register, RegisterOp::*, Returned::*, Sequential};
use std::{
    sync::atomic::{AtomicU64, Ordering::SeqCst},
    thread,
};

/// Each order of the calls leaves another state.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Digits(u64);

impl Sequential for Digits {
    type Op = u64;
    type Ret = u64;

    fn apply(&mut self, digit: &u64) -> u64 {
        self.0 = self.0 * 10 + digit;
        self.0
    }
}

#[test]
fn legal_after_giving_up() {
    let history = History::new(Register::new(0));
    drop(history.invoke("ada", Write(1)));
    history.invoke("ada", Write(2)).abandon();
    history.invoke("ada", Read).ret(Value(0));
    history.invoke("ada", Read).ret(Value(1));
}

#[test]
fn illegal_after_giving_up() {
    let history = History::new(Register::new(0));
    history.invoke("ada", Write(1)).abandon();
    let _pending = history.invoke("eve", Write(2));
    history.invoke("bob", Read).ret(Value(1));
    history.invoke("bob", Read).ret(Value(0));
}

#[test]
fn illegal_if_interleaved() {
    let (history, number) = (History::new(Digits(0)), AtomicU64::new(0));
    let append = |client, digit| {
        let pending = history.invoke(client, digit);
        let next = number.load(SeqCst) * 10 + digit;
        number.store(next, SeqCst);
        pending.ret(next);
    };
    thread::scope(|scope| {
        scope.spawn(|| append("ada", 1));
        append("bob", 2);
    });
}

#[test]
fn undecidable() {
    // A test without nodes would also run outside the simulator, where this history panics.
    tokio::delay::Node::start("idle", || async {});
    let history = History::new(Digits(0));
    (1..=9).for_each(|digit| history.invoke("ada", digit).abandon());
    history.invoke("ada", 0).ret(0);
}
