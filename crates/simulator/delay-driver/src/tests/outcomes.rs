//! The outcome of a race of requests: an independent check on a family of services, and the differences that are harmless.

use crate::{
    driver::{Driver, Runner, budget::Budget},
    execution::{Execution, Failure},
    judge::finding_names::effects_of_requests,
    need::Halt,
};
use delay_sim::{
    http::{BODY_BYTES_MAX, Message},
    scenario::{Call, Callable, Form, REQUESTS, Role, Scenario, Source, Status, Text},
    wire::{Fact, Limits, RacingSteps, Schedule, Settings, mix},
};
use std::{rc::Rc, time::Duration};

const POST: &str = "POST /a HTTP/1.1\r\n\r\n";
const GET: &str = "GET /a HTTP/1.1\r\n\r\n";

fn post(body: &str) -> String {
    format!("POST /a HTTP/1.1\r\ncontent-length: {}\r\n\r\n{body}", body.len())
}

/// `response` is a status, then any headers, and after a space the body.
fn exchange(source: Source, request: &str, response: &str) -> Call {
    let (head, body) = response.split_once(' ').unwrap_or((response, ""));
    let (name, result) = (request.split(" HTTP").next().unwrap(), format!("HTTP/1.1 {head}\r\n\r\n{body}"));
    Call { request: Text(request.to_owned()), ..Call::returned(source, name, result) }
}

fn failure(left: &str, right: &str) -> Call {
    let text = format!(
        "thread 't' panicked at t.rs:7:5:\nassertion `left == right` failed\n  left: {left}\n right: {right}\n"
    );
    Call::returned(Source::Failure, "", text)
}

/// Gives the calls of a serial order, or without an order those of the race, for some random number.
struct Service<F>(F);

impl<F: Fn(Option<&[usize]>, u64) -> Vec<Call>> Runner for Service<F> {
    fn run(&mut self, schedule: &Schedule, _: Limits) -> Result<Execution, Halt> {
        let order = schedule.settings.scenario.as_ref().unwrap().serial.as_ref().map(|(order, _)| &order[..]);
        let mut calls = self.0(order, mix(schedule.seed, order.is_some().into()));
        for slot in (0..2).filter(|slot| order.is_some_and(|order| !order.contains(slot))) {
            calls[slot].status = Status::NotBegun;
        }
        let status = i32::from(calls.iter().any(|call| call.source == Source::Failure)) << 8;
        let facts = [Fact::HasBody.into(), Fact::Raced.with(&RacingSteps { first: 0, last: 0 })].into_iter().collect();
        Ok(Execution { status, facts, calls, ..Execution::default() })
    }

    fn elapsed(&self) -> Duration {
        Duration::ZERO
    }

    fn is_interrupted(&self) -> bool {
        false
    }
}

/// Races two copies of a request.
fn race(service: impl Fn(Option<&[usize]>, u64) -> Vec<Call> + 'static) -> Rc<Execution> {
    let (mut driver, [name, source, response]) = (Driver::new(Service(service), Budget::default()), Default::default());
    let request =
        Callable { race: REQUESTS, form: Form::Requests, role: Role::Call, caller: 0, name, source, response };
    driver.oracle.requests = Some(vec![request]);
    let scenario = Scenario { race: REQUESTS, callers: vec![vec![0], vec![0]], ..Scenario::default() };
    let settings = Settings { scenario: Some(scenario), ..Settings::new(Vec::new(), Vec::new()) };
    driver.run_to_end(&Schedule::new(settings, 0, Vec::new())).unwrap()
}

/// What a test can see of a shop, without any random values.
#[derive(Clone, Copy, Default, PartialEq, Debug)]
struct Seen {
    is_refused: [bool; 2],
    charges: u64,
    /// The payments that a later request finds, and those that the test finds in the store.
    read: Option<u64>,
    asserted: Option<u64>,
}

/// A shop whose features are the bits of a number. A payment reads the count of payments, may charge a card, and writes that count.
#[derive(Clone, Copy)]
struct Shop(u64);

impl Shop {
    /// Each of the `turns` names the caller that takes its next step.
    fn run(self, turns: impl Iterator<Item = usize>) -> Seen {
        let [is_idempotent, is_optimistic, is_atomic, charges, reads, asserts] =
            [0, 1, 2, 3, 4, 5].map(|bit| self.0 >> bit & 1 == 1);
        let (mut seen, mut count, mut read) = (Seen::default(), 0, [None; 2]);
        for caller in turns {
            match read[caller].replace(count) {
                None => seen.charges += u64::from(charges && !(is_idempotent && count > 0)),
                Some(1..) if is_idempotent => {}
                Some(old) if is_optimistic && old != count => seen.is_refused[caller] = true,
                Some(old) => count = 1 + if is_atomic { count } else { old },
            }
        }
        Seen { read: reads.then_some(count), asserted: asserts.then_some(count), ..seen }
    }

    fn serially(self, order: &[usize]) -> Seen {
        self.run(order.iter().flat_map(|caller| [*caller; 2]))
    }

    /// Every part has a random value and a key beside what was `seen`.
    fn calls(self, seen: Seen, noise: u64) -> Vec<Call> {
        let json = |nth, more: &str| format!(r#"{{"at":{},"key":"SEKRET"{more}}}"#, mix(noise, nth) >> 32);
        let (request, refusal) = match self.0 >> 6 {
            0 => (post(""), "409"),
            1 => (post(r#"{"query":"mutation { pay }"}"#), r#"200 {"errors":[{}]}"#),
            _ => (post(r#"{"jsonrpc":"2.0","method":"pay"}"#), r#"200 {"error":{}}"#),
        };
        let paid = format!("200 {}", json(0, ""));
        let mut calls =
            seen.is_refused.map(|it| exchange(Source::Request, &request, if it { refusal } else { &paid })).to_vec();
        calls.extend((0..seen.charges).map(|nth| exchange(Source::Outgoing, &post(&json(nth, "")), "200")));
        let counted = |count| json(2, &format!(r#","count":{count}"#));
        calls.extend(seen.read.map(|count| exchange(Source::Request, GET, &format!("200 {}", counted(count)))));
        calls.extend(seen.asserted.filter(|count| *count != 1).map(|count| failure(&counted(count), &counted(1))));
        calls
    }
}

#[test]
fn requests_are_a_finding_exactly_if_no_serial_order_has_their_effects_and_their_end() {
    let mut causes = std::collections::BTreeSet::new();
    for shop in (0..3 << 6).map(Shop) {
        for turns in [[0, 0, 1, 1], [0, 1, 0, 1], [0, 1, 1, 0]] {
            let seen = shop.run(turns.into_iter());
            let served: Vec<usize> = (0..2).filter(|caller| !seen.is_refused[*caller]).collect();
            let is_correct = seen == Seen { is_refused: seen.is_refused, ..shop.serially(&served) };
            let execution = race(move |order, noise| shop.calls(order.map_or(seen, |it| shop.serially(it)), noise));
            let report = format!("{:b} {seen:?} {:#?}", shop.0, execution.mismatch);
            assert_eq!(execution.failure(), (!is_correct).then_some(Failure::NotSerial), "{report}");
            assert!(!report.contains("SEKRET"), "{report}");
            causes.extend(
                execution.mismatch.iter().flat_map(|it| &it.rows).filter(|it| it.differs).map(|it| it.name.clone()),
            );
        }
    }
    assert!(["GET /a", "the service sends POST /a", "the test"].iter().all(|it| causes.contains(*it)), "{causes:?}");
}

#[test]
fn the_name_of_a_finding_has_all_fields_that_differ_and_none_of_their_values() {
    let execution = race(|order, _| {
        let word = if order.is_some() { "right" } else { "error: wrong" };
        let body = ["a", "b", "c", "d", "user-7"].map(|key| format!(r#""{key}":"{word}""#)).join(",");
        let post = exchange(Source::Request, POST, "201");
        vec![post.clone(), post, exchange(Source::Request, GET, &format!("200 {{{body}}}"))]
    });
    let effects = effects_of_requests(execution.mismatch.as_ref().unwrap());
    assert_eq!(effects, "GET /a 200 a; GET /a 200 b; GET /a 200 c; GET /a 200 d");
}

/// Whether `raced` is a finding, given the `serial` outcomes of one and of two copies. An outcome has the responses to the copies
/// and the later reads, with bars between them, and perhaps a failed assertion. `RANDOM` differs in each run.
fn is_finding(serial: [&str; 2], raced: &str) -> bool {
    let (serial, raced) = (serial.map(str::to_owned), raced.to_owned());
    let execution = race(move |order, noise| {
        let text = order
            .map_or(&*raced, |it| ["200 []", &serial[0], &serial[1]][it.len()])
            .replace("RANDOM", &(noise >> 32).to_string());
        let (mut parts, mut calls) = (text.split('|'), vec![exchange(Source::Request, POST, ""); 2]);
        for slot in order.unwrap_or(&[0, 1]) {
            calls[*slot] = exchange(Source::Request, POST, parts.next().unwrap());
        }
        calls.extend(parts.enumerate().map(|(nth, part)| match part.split_once(" != ") {
            Some((left, right)) => failure(left, right),
            None => exchange(Source::Request, &format!("GET /a HTTP/1.1\r\nnth: {nth}\r\n\r\n"), part),
        }));
        calls
    });
    !execution.passes()
}

fn check(serial: [&str; 2], harmless: &[&str], findings: &[&str]) {
    for raced in harmless.iter().chain(findings) {
        assert_eq!(is_finding(serial, raced), findings.contains(raced), "{raced}");
    }
}

#[test]
fn a_sequence_may_have_a_gap_whatever_its_name() {
    check(
        ["200 {no: 1}|200 {no: 1, count: 1}", "200 {no: 1}|409|200 {no: 1, count: 1}"],
        &["409|200 {no: 2}|200 {no: 2, count: 1}", "409|200 {no: 2}|2 != 1"],
        &[
            "409|200 {no: 2}|200 {no: 2, count: 2}",
            "409|200 {no: 1}|200 {no: 2, count: 1}",
            "409|200 {no: 0}",
            "500|200 {no: 1}",
        ],
    );
    check(
        ["201|200 [(1, a), (2, b)]", "201|409|200 [(1, a), (2, b)]"],
        &["201|409|200 [(3, b), (1, a)]"],
        &["201|409|200 [(2, a), (2, b)]", "201|409|200 [(0, a), (2, b)]"],
    );
}

#[test]
fn a_retry_may_leave_a_gap_in_a_sequence_but_not_in_a_total() {
    check(
        ["200 {no: 1}|200 [(1, a)]", "200 {no: 1}|200 {no: 2}|200 [(1, a), (2, a)]|2 != 1"],
        &["200 {no: 1}|200 {no: 3}|200 [(1, a), (3, a)]|2 != 1", "200 {no: 4}|200 {no: 2}|200 [(2, a), (4, a)]|2 != 1"],
        &["200 {no: 1}|200 {no: 3}|200 [(1, a), (2, a), (3, a)]|3 != 1"],
    );
    check(["200 1", "200 1|200 2|2 != 1"], &[], &["200 1|200 3|3 != 1"]);
}

#[test]
fn numbers_may_be_swapped_but_not_repeated_or_lost() {
    check(
        ["200 {no: 1, sum: 5}|200 {no: 1}", "200 {no: 1, sum: 5}|200 {no: 2, sum: 10}|200 {no: 2}"],
        &["200 {no: 2, sum: 5}|200 {no: 1, sum: 10}|200 {no: 1}"],
        &["200 {no: 1, sum: 5}|200 {no: 1, sum: 10}", "200 {no: 1, sum: 5}|200 {no: 3, sum: 10}|200 {no: 3}"],
    );
    check(["200 1|200 1", "200 1|200 2|200 2"], &["200 2|200 1|200 2"], &["200 1|200 2|200 1"]);
    check(
        ["201\nlocation:/a/1|200 [{id: 1}]", "201\nlocation:/a/1|201\nlocation:/a/2|200 [{id: 1}, {id: 2}]"],
        &["201\nlocation:/a/4|201\nlocation:/a/3|200 [{id: 4}, {id: 3}]"],
        &["201\nlocation:/a/4|201\nlocation:/a/4", "201\nlocation:/a/1|201\nlocation:/a/2|200 [{id: 2}, {id: 2}]"],
    );
}

#[test]
fn two_responses_must_not_hand_out_the_same_ids_in_lists() {
    let lists = |[a, b, c, d]: [u8; 4]| format!("201 [{{id: {a}}}, {{id: {b}}}]|201 [{{id: {c}}}, {{id: {d}}}]");
    let serial = ["201 [{id: 1}, {id: 2}]", &lists([1, 2, 3, 4])];
    check(serial, &[&lists([1, 3, 2, 4])], &[&lists([1, 2, 1, 2]), &lists([1, 2, 2, 3])]);
}

#[test]
fn an_internal_error_of_an_operation_is_no_refusal() {
    let (rpc, graphql) = (r#"{"jsonrpc":"2.0","method":"add"}"#, r#"{"query":"mutation { add }"}"#);
    for (request, error, is_finding) in [
        (rpc, r#"{"error":{"code":-32603}}"#, true),
        (rpc, r#"{"error":{"code":-32602}}"#, false),
        (graphql, r#"{"errors":[{},{"extensions":{"code":"INTERNAL_SERVER_ERROR"}}]}"#, true),
        (graphql, r#"{"errors":[{"extensions":{"code":"CONFLICT"}}]}"#, false),
    ] {
        let execution = race(move |order, _| {
            let second = if order.is_some() { "{}" } else { error };
            ["{}", second].map(|body| exchange(Source::Request, &post(request), &format!("200 {body}"))).into()
        });
        assert_eq!(!execution.passes(), is_finding, "{error}");
    }
}

#[test]
fn equal_outgoing_calls_count_once_if_their_method_is_idempotent() {
    for (method, second_body, is_finding) in
        [("PUT", "a", false), ("DELETE", "a", false), ("PUT", "b", true), ("POST", "a", true)]
    {
        let execution = race(|order, _| {
            let sent = |body| exchange(Source::Outgoing, &post(body).replace("POST", method), "200");
            let responses = vec![exchange(Source::Request, POST, "201"); 2];
            responses.into_iter().chain([sent("a")]).chain(order.is_none().then(|| sent(second_body))).collect()
        });
        assert_eq!(!execution.passes(), is_finding, "{method} {second_body}");
    }
}

#[test]
fn a_counter_of_requests_may_count_in_another_order_and_counts_refusals() {
    check(
        ["201\nleft:9|200\nleft:8 1", "201\nleft:9|201\nleft:8|200\nleft:7 2"],
        &["409\nleft:9|201\nleft:8|200\nleft:7 1"],
        &["201\nleft:9|201\nleft:9|200\nleft:8 2", "201\nleft:8|201\nleft:9|200\nleft:7 1"],
    );
}

#[test]
fn a_counter_of_requests_may_have_any_format_and_step() {
    for [a, b, c] in [["REQ-09", "REQ-10", "REQ-11"], ["a9", "aa", "ab"], ["990", "1000", "1010"]] {
        let race = |won, lost| format!(r#"200 {{"ok":{{"n":"{won}"}}}}|200 {{"no":{{"n":"{lost}"}}}}"#);
        check([&format!(r#"200 {{"ok":{{"n":"{a}"}}}}"#), &race(a, b)], &[&race(b, a)], &[&race(a, a), &race(a, c)]);
    }
    let race = |a, b, c| format!("201\nn:R-{a}|201\nn:R-{b}|200\nn:R-{c} 2");
    check(["201\nn:R-10|200\nn:R-20 1", &race(10, 20, 30)], &[&race(30, 10, 40)], &[&race(10, 10, 20)]);
}

#[test]
fn a_body_beyond_the_limit_still_counts_and_is_named() {
    let [raced, serial] = ["1", "2"].map(|end| {
        let response = format!("HTTP/1.1 200\r\n\r\n{}{end}", " ".repeat(BODY_BYTES_MAX));
        Call {
            result: Message::response(response.as_bytes(), b"").unwrap().to_text(),
            ..exchange(Source::Request, POST, "")
        }
    });
    let execution = race(move |order, _| vec![if order.is_some() { serial.clone() } else { raced.clone() }; 2]);
    assert_eq!(execution.failure(), Some(Failure::NotSerial));
    assert_eq!(
        execution.observations.oversized().next().unwrap(),
        "a body of over 1 MiB was compared as one value (POST /a)"
    );
}

#[test]
fn a_mask_belongs_to_one_call_and_applies_to_assertions_too() {
    check(["204", "204|204|200 RANDOM|200 2"], &["204|204|200 RANDOM|200 2"], &["204|204|200 RANDOM|200 1"]);
    check(
        ["204", "204|204|{RANDOM: 2} != {}"],
        &["204|204|{RANDOM: 2} != {}"],
        &["204|204|{RANDOM: 3} != {}", "204|204"],
    );
    check(["204", "204|204"], &["204|204|[b, a] != [a, b]"], &["204|204|[a, a] != [a, b]"]);
}
