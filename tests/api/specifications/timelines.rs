//! The timeline of a history that is not linearizable, and what happens past the checker's limit.

use super::{
    exhaustive,
    linearizability::{Call, accepted, agree, calls, calls_for, gets, random_history},
};
use delay::{
    Checker, Mode, Report, announce,
    linearizability::{
        Event, KeyValue, KeyValueOp, Linearizable, Register, RegisterOp, Returned, Sequential, invoke, ret,
    },
    monitor::{self, Monitor},
    task,
};
use delay_formats::{coverage::Doubt, trace::text};
use delay_harness::harness::failure;
use rand::{RngExt, SeedableRng, rngs::SmallRng};

/// Each order of its calls gives other results.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
struct Counter(u32);

impl Sequential for Counter {
    type Op = u32;
    type Ret = u32;

    fn apply(&mut self, add: &u32) -> u32 {
        self.0 += add;
        self.0
    }
}

/// The state after a call, if that call can follow the calls in `order`.
fn follows<S: Sequential>(state: &S, calls: &[Call<S>], order: &[usize], next: usize) -> Option<S> {
    let is_earlier = |at: &usize| calls[*at].returned.as_ref().is_some_and(|(time, _)| *time < calls[next].invoked);
    let is_in_time = !order.contains(&next) && (0..calls.len()).filter(is_earlier).all(|at| order.contains(&at));
    let mut state = state.clone();
    let result = state.apply(&calls[next].op);
    (is_in_time && calls[next].returned.as_ref().is_none_or(|(_, real)| *real == result)).then_some(state)
}

/// How many calls of an order returned, and how many did not, negated: more is better.
fn score<S: Sequential>(calls: &[Call<S>], order: &[usize]) -> (usize, isize) {
    let returned = order.iter().filter(|at| calls[**at].returned.is_some()).count();
    (returned, -(order.len() - returned).cast_signed())
}

/// The best score of any legal order that begins with `order`: tries them all.
fn best_score<S: Sequential>(state: &S, calls: &[Call<S>], order: &[usize]) -> (usize, isize) {
    let longer = (0..calls.len())
        .filter_map(|next| Some(best_score(&follows(state, calls, order, next)?, calls, &[order, &[next]].concat())));
    longer.fold(score(calls, order), Ord::max)
}

/// The explanation of the first refused return.
fn explanation<S: Sequential>(initial: &S, history: &[Event<S>]) -> Option<String> {
    let mut monitor = Linearizable::new(initial.clone());
    // A task may announce more in the step in which the monitor objects.
    for event in history {
        let _ = monitor.on(event);
    }
    monitor.explanation()
}

/// Reads the timeline back and compares it with brute force. Returns how many calls that returned are not in the order.
fn check_timeline<S: Sequential>(initial: &S, history: &[Event<S>]) -> usize {
    let text = explanation(initial, history);
    assert_eq!(text.is_none(), agree(initial, history), "{history:?}");
    let Some(text) = text else { return 0 };
    let mut calls = calls(&history[..=accepted(initial, history)]);
    let refused = calls.iter().max_by_key(|call| call.returned.as_ref().map(|(time, _)| *time)).expect("it called");
    let part = S::part(&refused.op);
    calls.retain(|call| S::part(&call.op) == part);
    let rows: Vec<&str> = text.lines().filter(|line| line.starts_with("  ")).collect();
    assert_eq!(rows.len(), calls.len(), "{text}");
    for (row, call) in rows.iter().zip(&calls) {
        assert!(row.contains(&format!("  {:?}", call.op)), "{text}");
        for (other_row, other) in rows.iter().zip(&calls) {
            let is_drawn_earlier = other_row.find(']').is_some_and(|end| Some(end) < row.find('['));
            assert_eq!(
                is_drawn_earlier,
                other.returned.as_ref().is_some_and(|(time, _)| *time < call.invoked),
                "{text}"
            );
        }
    }
    let (mut state, mut order) = (initial.clone(), Vec::new());
    while let Some(next) = rows.iter().position(|row| row[..3].trim().parse() == Ok(order.len() + 1)) {
        state = follows(&state, &calls, &order, next).unwrap_or_else(|| panic!("the order is not legal:\n{text}"));
        order.push(next);
    }
    let (best, returned) = (best_score(initial, &calls, &[]), calls.iter().filter(|it| it.returned.is_some()).count());
    assert_eq!(score(&calls, &order), best, "{text}");
    assert!(text.contains(&format!("longest legal order ({} of the {returned} that returned)", best.0)), "{text}");
    assert_eq!(rows.iter().filter(|row| row.starts_with("  x")).count(), returned - best.0, "{text}");
    assert!(text.contains(" would return "), "{text}");
    returned - best.0
}

/// Checks 1,000 seeded histories. Returns how many calls each leaves out of its order.
fn check_random<S: Sequential>(
    initial: &S,
    op: fn(&mut SmallRng) -> S::Op,
    odd: fn(&mut SmallRng, S::Ret) -> S::Ret,
) -> Vec<usize> {
    let mut rng = SmallRng::seed_from_u64(66);
    let left_out: Vec<usize> =
        (0..1_000).map(|_| check_timeline(initial, &random_history(&mut rng, initial, op, odd))).collect();
    assert!(left_out.iter().filter(|count| **count > 0).count() > 50, "too few histories have a violation");
    left_out
}

#[test]
fn the_printed_order_of_a_register_is_as_long_as_any() {
    let op =
        |rng: &mut SmallRng| if rng.random() { RegisterOp::Read } else { RegisterOp::Write(rng.random_range(0..3u32)) };
    check_random(&Register::new(0), op, |rng, _| Returned::Value(rng.random_range(0..3)));
}

#[test]
fn the_printed_order_of_a_map_is_as_long_as_any_on_its_key() {
    let op = |rng: &mut SmallRng| {
        let key = rng.random_range(0..2u8);
        if rng.random() { KeyValueOp::Get(key) } else { KeyValueOp::Put(key, rng.random_range(0..2u8)) }
    };
    check_random(&KeyValue::default(), op, |_, _| Returned::Value(None));
}

#[test]
fn the_printed_order_of_a_counter_is_as_long_as_any() {
    let left_out = check_random(&Counter(0), |rng| rng.random_range(0..3), |rng, _| rng.random_range(0..5));
    // Other calls have seen the effect of the refused one, so they cannot be in the order either.
    assert!(left_out.iter().any(|count| *count > 1));
}

#[test]
fn a_timeline_shows_pending_and_abandoned_calls() {
    let history = [
        calls_for("ada", RegisterOp::Write(1)),
        Event::Abandon { client: "ada".to_owned() },
        calls_for("bob", RegisterOp::Read),
        calls_for("carol", RegisterOp::Write(2)),
        gets("bob", Returned::Value(1)),
        calls_for("bob", RegisterOp::Read),
        gets("bob", Returned::Value(0)),
    ];
    let expected = "\
the calls on a timeline, numbered in the longest legal order (1 of the 2 that returned):
  1  ada    [-............>  Write(1), abandoned
  2  bob        [---]        Read -> Value(1)
     carol        [------->  Write(2), pending
  x  bob              [-]    Read -> Value(0)
after 2, Read of bob would return Value(1), not Value(0)
";
    assert_eq!(explanation(&Register::new(0), &history).as_deref(), Some(expected));
}

#[test]
fn a_long_history_shows_its_last_calls_and_a_very_long_one_none() {
    let stale_after = |writes| {
        let write = |value| [calls_for("ada", RegisterOp::Write(value)), gets("ada", Returned::Done)];
        let read = [calls_for("bob", RegisterOp::Read), gets("bob", Returned::Value(0))];
        explanation(&Register::new(0), &(1..=writes).flat_map(write).chain(read).collect::<Vec<_>>())
    };
    let text = stale_after(1_023).expect("1,024 calls are kept");
    assert!(text.contains("(1023 of the 1024 that returned):\n  .. 1,012 calls not shown\n  1013  ada  [-]"), "{text}");
    assert!(text.ends_with("after 1023, Read of bob would return Value(1023), not Value(0)\n"), "{text}");
    assert_eq!(stale_after(1_024), None);
}

#[test]
fn the_report_has_the_timeline_and_the_trace_does_not() {
    let body = || async {
        // The first monitor has no part in the failure.
        monitor::register(Linearizable::new(Counter(0)));
        monitor::register(Linearizable::new(Register::new(0u32)));
        invoke::<Register<u32>>("ada", RegisterOp::Write(1));
        ret::<Register<u32>>("ada", Returned::Done);
        task::yield_now().await;
        invoke::<Register<u32>>("bob", RegisterOp::Read);
        ret::<Register<u32>>("bob", Returned::Value(0));
    };
    let found = exhaustive().check(body).failure.expect("the read is stale");
    let report = failure::report(&found, "found", None);
    let expected = "allowed: Value(1)

the calls on a timeline, numbered in the longest legal order (1 of the 2 that returned):
  1  ada  [-]        Write(1) -> Done
  x  bob      [-]    Read -> Value(0)
after 1, Read of bob would return Value(1), not Value(0)

schedule: ";
    assert!(report.contains(expected), "{report}");
    assert!(!text::print(&found.trace).contains("timeline"));
    assert_eq!(exhaustive().replay(&found.trace, body), found.trace);
}

/// Can follow only two requests at a time.
#[derive(Hash, Default)]
struct Limited(i32);

impl Monitor for Limited {
    type Event = i32;

    fn on(&mut self, change: &i32) -> Result<(), String> {
        self.0 += change;
        if self.0 > 2 { Err("too many requests: use fewer clients".to_owned()) } else { Ok(()) }
    }

    fn is_inconclusive(&self) -> bool {
        self.0 > 2
    }
}

#[track_caller]
fn assert_open(report: &Report, cause: &str) {
    let summary = report.summary();
    assert!(!report.is_failure() && !report.is_complete(), "{summary}");
    assert_eq!(report.coverage.doubt(&report.stop), Some(Doubt::Undecided), "{summary}");
    assert!(matches!(report.unsupported(), Some(delay::Unsupported::Undecided(_))), "{summary}");
    assert!(summary.starts_with("inconclusive: a monitor reached its limit") && summary.contains(cause), "{summary}");
}

#[test]
fn a_monitor_past_its_limit_leaves_the_test_open_in_every_mode() {
    let body = |clients| async move {
        monitor::register(Limited::default());
        for _ in 0..clients {
            task::spawn(async {
                task::yield_now().await;
                announce(1);
                task::yield_now().await;
                announce(-1);
            });
        }
    };
    assert!(Checker::new().check(|| body(2)).is_complete());
    let sampling = |mode| Checker::new().mode(mode).samples(2_000);
    for checker in [Checker::new(), exhaustive().jobs(2), sampling(Mode::Ss), sampling(Mode::Random)] {
        assert_open(&checker.check(|| body(3)), "monitor Limited cannot decide: too many requests: use fewer clients");
    }
}

#[test]
#[ignore = "weekly tier"]
fn nine_concurrent_calls_on_a_counter_leave_the_test_open() {
    let report = Checker::new().check(|| async {
        monitor::register(Linearizable::new(Counter(0)));
        (1..=9).for_each(|client| invoke::<Counter>(client, 1));
        task::yield_now().await;
        (1..=9).for_each(|client| ret::<Counter>(client, client));
    });
    assert_open(&report, "9 pending and 0 abandoned calls have more than 131,072 possible outcomes; use fewer clients");
}
