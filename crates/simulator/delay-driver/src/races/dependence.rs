//! Decides whether a request uses a value from the response to an earlier one. No client could send the two at the same time.
//!
//! A random id that both hold proves that. A short value, such as `1`, may be equal by chance. So the test gets a response with
//! another value, and its next request shows whether it has used that value. If the test does not accept the other value, the
//! request depends on the earlier one if it gets another kind of answer without that one.

use super::searches::default_schedule;
use crate::{
    driver::Driver,
    execution::{Execution, outcome::values::is_id},
    need::Halt,
};
use delay_sim::{
    http::Message,
    scenario::{Callable, Text},
    wire::{Settings, Switch},
    words::{Substitution, values},
};
use std::{collections::BTreeSet, time::Duration};

/// Words with their contexts.
type Values = BTreeSet<(String, String)>;

fn response(text: &Text) -> Option<Message> {
    Message::response(&text.to_bytes(), b"")
}

fn sent(requests: &[Callable]) -> Values {
    requests.iter().filter_map(|it| Message::request(&it.source.to_bytes())).flat_map(|it| values(&it)).collect()
}

fn received(requests: &[Callable]) -> Values {
    requests.iter().filter_map(|it| response(&it.response)).flat_map(|it| values(&it)).collect()
}

fn words<'a>(values: impl IntoIterator<Item = &'a (String, String)>) -> BTreeSet<String> {
    values.into_iter().map(|(_, word)| word.clone()).collect()
}

/// The words of the second request that may come from the responses since the first. A number counts wherever it is new to its context.
fn borrowed_words(requests: &[Callable], [first, second]: [usize; 2]) -> BTreeSet<String> {
    let earlier = sent(&requests[..=first]);
    let known = words(earlier.union(&received(&requests[..first])));
    let [offered, used] =
        [received(&requests[first..second]), sent(&requests[second..=second])].map(|it| words(it.difference(&earlier)));
    offered.intersection(&used).filter(|word| word.parse::<u64>().is_ok() || !known.contains(*word)).cloned().collect()
}

/// Whether the second request holds an id or token that the test has learnt since the first.
pub(super) fn uses_new_id(requests: &[Callable], pair: [usize; 2]) -> bool {
    borrowed_words(requests, pair).iter().any(|word| is_id(word))
}

/// Whether the second request can be sent before the test gets there: it goes to the same host, and has no id from a mail or a database.
pub(super) fn is_predictable(requests: &[Callable], pair @ [first, second]: [usize; 2]) -> bool {
    let known = words(sent(&requests[..=first]).union(&received(&requests[..first])));
    let [a, b] = pair.map(|at| Message::request(&requests[at].source.to_bytes()).and_then(|it| it.header("host")));
    a == b && words(&sent(&requests[second..=second])).difference(&known).all(|word| !is_id(word))
}

/// Whether the second call of a `serial` run gets the kind of answer that its `request` has had in the default schedule.
pub(super) fn has_usual_answer(serial: &Execution, request: &Callable) -> bool {
    serial.calls.get(1).and_then(|call| response(&call.result)?.likeness(&response(&request.response)?)).is_some()
}

/// Another word of the same form.
fn altered(word: &str) -> String {
    let (start, last) = word.split_at(word.len() - 1);
    let others = if last.parse::<u8>().is_ok() { ["7", "8"] } else { ["a", "b"] };
    format!("{start}{}", others[usize::from(last == others[0])])
}

/// Whether the second request of the `pair` in these `settings` uses a short value from the responses since the first.
pub(super) fn uses_short_value(
    driver: &mut Driver,
    settings: &Settings,
    requests: &[Callable],
    pair @ [first, second]: [usize; 2],
) -> Result<bool, Halt> {
    let changes =
        Substitution(borrowed_words(requests, pair).into_iter().map(|it| (it.clone(), altered(&it))).collect());
    let schedule = default_schedule(driver, settings);
    if changes.0.is_empty() {
        return Ok(false);
    }
    if let Some(mut probe) = driver.with_usual_messages(&schedule)?.filter(|_| !settings.has(Switch::EarlyRequest)) {
        for usual in probe.usual_messages[2 * first + 1..2 * second].iter_mut().step_by(2) {
            *usual = response(usual).map_or_default(|it| Text::of_bytes(&changes.apply(it)));
        }
        // No service has given those responses, so the outcome is not judged.
        let calls = driver.runner.run(&probe, driver.budget.limits(Duration::MAX))?.calls;
        if let Some(request) = calls.get(1).and_then(|call| Message::request(&call.request.to_bytes())) {
            let new = words(Values::from_iter(values(&request)).difference(&sent(&requests[second..=second])));
            return Ok(changes.0.values().any(|word| new.contains(word)));
        }
    }
    Ok(!has_usual_answer(&*driver.serial_run(&schedule, &[1])?, &requests[second]))
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;
    use delay_sim::scenario::{Form, REQUESTS, Role};

    /// `text` has a path and the two bodies, with a space between them.
    pub(crate) fn exchange(text: &str) -> Callable {
        let [path, sent, received] = text.split(' ').collect::<Vec<_>>()[..] else { panic!("{text}") };
        let source = Text(format!("POST {path} HTTP/1.1\r\ncontent-length: {}\r\n\r\n{sent}", sent.len()));
        let (name, response) = (Text(path.to_owned()), Text(format!("HTTP/1.1 200\r\n\r\n{received}")));
        Callable { race: REQUESTS, form: Form::Requests, role: Role::Call, caller: 0, name, source, response }
    }

    #[test]
    fn an_echo_or_a_value_that_was_known_before_is_not_borrowed() {
        for (exchanges, borrowed) in [
            ([r#"/a  {"id":1}"#, r#"/a/1/b {"n":1} {"id":1}"#, "/a/1/b/1  "], "1"),
            (["/a  ", r#"/pay {"from":1,"to":2} {"from":1,"to":2}"#, r#"/pay {"from":2,"to":1} "#], ""),
            (["/a  x7", "/b  x7,y8", "/c/x7/y8  "], "y8"),
            (["/a  ", r#"/b kim {"name":"kim"}"#, r#"/b/kim {"name":2} "#], ""),
        ] {
            assert_eq!(String::from_iter(borrowed_words(&exchanges.map(exchange), [1, 2])), borrowed, "{exchanges:?}");
        }
    }

    #[test]
    fn a_token_from_outside_the_responses_cannot_be_predicted() {
        let requests = ["/login  ", "/confirm/0123456789abcdef0  ", "/delete/0123456789abcdef0  "].map(exchange);
        assert!(!is_predictable(&requests, [0, 1]) && is_predictable(&requests, [1, 2]));
    }
}
