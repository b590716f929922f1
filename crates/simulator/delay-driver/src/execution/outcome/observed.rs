//! The outcome of a scenario as typed values: the results of its calls, what the service has sent, and how the test has ended.

use super::{
    messages::{Body, headers},
    operations::{Operation, has_error, has_internal_error},
    values::Value,
};
use crate::execution::mismatch::{DOES_NOT_RETURN, is_failure};
use delay_formats::numbers::bytes;
use delay_sim::{
    http::{BODY_BYTES_MAX, Message},
    scenario::{Call, MAY_FAIL, Scenario, Source, Status, route},
};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const PASSES: &str = "passes";

/// The codes of gRPC that stand for a 4xx.
const GRPC_REFUSALS: [&str; 9] = ["3", "5", "6", "7", "8", "9", "10", "11", "16"];

/// How the writing requests begin that have the same effect if they are sent twice (RFC 9110, section 9.2.2).
const IDEMPOTENT_METHODS: [&str; 2] = ["PUT ", "DELETE "];

/// One part of an outcome.
#[derive(Clone, Default, PartialEq, Eq, Hash, Debug)]
pub(crate) struct Observed {
    pub(crate) name: String,
    /// Tells the calls of one name apart: the index of a raced request, and the number of a later read after that request.
    pub(crate) origin: (usize, usize),
    /// What is never masked, such as the status of a response or the place of an assertion.
    pub(crate) head: String,
    pub(crate) value: Value,
    pub(crate) is_refusal: bool,
    pub(crate) only_reads: bool,
    pub(crate) is_oversized: bool,
}

/// How the test has ended after a race of its requests.
#[derive(Clone, Copy)]
pub(crate) enum Ending {
    Passes,
    Fails,
    Hangs,
}

/// All that the oracle compares of one execution.
#[derive(Default, PartialEq, Eq, Debug)]
pub struct Observations {
    /// By slot, and then the test's later reads.
    pub(crate) calls: Vec<Observed>,
    /// The writing requests of the service, each with the number of calls that had begun.
    sent: Vec<(usize, Observed)>,
    /// What else the test has got. It may differ, and then explains another ending.
    pub(crate) inputs: Vec<Observed>,
    pub(crate) ending: Option<Observed>,
}

impl Observed {
    fn of_response(call: &Call) -> Self {
        let Some(response) = Message::response(&call.result.to_bytes(), b"") else {
            return Self { head: call.result.0.clone(), ..Self::default() };
        };
        let (request, body) = (Message::request(&call.request.to_bytes()), Body::of(&response));
        let operation = request.as_ref().and_then(Operation::of);
        let (mut head, mut is_refusal) = (response.status().to_owned(), response.status().starts_with('4'));
        if let Some(code) = response.grpc_status() {
            (head, is_refusal) = (format!("{head} grpc-status {code}"), GRPC_REFUSALS.contains(&code.as_str()));
        } else if head.starts_with('2') && operation.is_some() && has_internal_error(&body) {
            head += " with an internal error";
        } else if head.starts_with('2') && operation.is_some() && has_error(&body) {
            (head, is_refusal) = (format!("{head} with an error"), true);
        }
        Self {
            head,
            is_refusal,
            only_reads: request.is_some_and(|it| !it.is_writing()) || operation.is_some_and(|it| it.only_reads),
            is_oversized: matches!(body, Body::Oversized(_)),
            value: Value::map(headers(&response).into_iter().chain([body.field()])),
            ..Self::default()
        }
    }

    fn of_call(call: &Call) -> Self {
        let unfinished = |head: &str| Self { head: head.to_owned(), ..Self::default() };
        let observed = match (call.status, call.source) {
            (Status::NotBegun, _) => unfinished("(not called)"),
            (Status::Pending, _) => unfinished(DOES_NOT_RETURN),
            (Status::Cancelled, _) => unfinished("(cancelled)"),
            (Status::Returned, Source::Request | Source::Input) => Self::of_response(call),
            (Status::Returned, source) => {
                Self { value: Value::of_text(&call.result.0), only_reads: source == Source::Query, ..Self::default() }
            }
        };
        Self { name: call.name.0.clone(), ..observed }
    }

    /// A function that may fail counts as refused if it has failed while another of `all` calls was running.
    fn of_function(call: &Call, all: &[Call]) -> Self {
        let Some(result) = call.result.0.strip_prefix(MAY_FAIL) else { return Self::of_call(call) };
        let overlaps = |other: &Call| {
            other.began != call.began
                && other.began < call.ended
                && (other.status == Status::Pending || other.ended > call.began)
        };
        let is_refusal = is_failure(result) && all.iter().any(overlaps);
        Self { name: call.name.0.clone(), value: Value::of_text(result), is_refusal, ..Self::default() }
    }

    /// A request of the service counts if it writes, is not refused, and is no repetition.
    ///
    /// `keys` identify the earlier requests that may be repeated: by an `Idempotency-Key`, or for a `PUT` or `DELETE` by their contents.
    fn of_outgoing(call: &Call, keys: &mut BTreeSet<(String, String)>) -> Option<Self> {
        let request = Message::request(&call.request.to_bytes())
            .filter(|it| it.is_writing() && !Self::of_response(call).is_refusal)?;
        let (path, body) = (Value::of_text(&request.target().replace('/', " ")), Body::of(&request));
        let is_idempotent = IDEMPOTENT_METHODS.iter().any(|method| call.request.0.starts_with(method));
        let contents = is_idempotent.then(|| format!("{:?} {path} {}", request.header("host"), body.field().1));
        let key = request.header("idempotency-key").or(contents);
        let is_repeated = key.is_some_and(|key| !keys.insert((call.name.0.clone(), key)));
        if is_repeated || Operation::of(&request).is_some_and(|it| it.only_reads) {
            return None;
        }
        Some(Self {
            name: format!("the service sends {}", call.name.0),
            is_oversized: matches!(body, Body::Oversized(_)),
            value: Value::map([("path".to_owned(), path), body.field()]),
            ..Self::default()
        })
    }

    /// `failure` is what std has printed of the test's first panic, or of the error that the test has returned.
    fn of_ending(ending: Ending, failure: &str) -> Self {
        let failure = failure.split("\nnote: run with `RUST_BACKTRACE").next().unwrap_or_default();
        let panic = failure.split_once(" panicked at ").and_then(|(_, rest)| rest.split_once(":\n"));
        let (head, message) = match (ending, panic) {
            (Ending::Passes, _) => (PASSES.to_owned(), ""),
            (Ending::Hangs, _) => ("does not end".to_owned(), ""),
            (Ending::Fails, None) => ("fails".to_owned(), failure),
            (Ending::Fails, Some((place, message))) => {
                (format!("fails at {}", place.rsplit_once(':').map_or(place, |(line, _)| line)), message)
            }
        };
        let sides =
            message.split_once("\n  left: ").and_then(|(text, sides)| Some((text, sides.split_once("\n right: ")?)));
        let fields = match sides {
            Some((text, (left, right))) => vec![("left", left), ("message", text), ("right", right)],
            None => vec![("message", message)],
        };
        let value = Value::map(fields.into_iter().map(|(key, text)| (key, Value::of_text(text))));
        Self { name: "the test".to_owned(), head, value, ..Self::default() }
    }

    /// The head, if this is an HTTP response.
    pub(crate) fn status(&self) -> Option<String> {
        matches!(self.head.split(' ').next()?.parse(), Ok(100..600_u16)).then(|| self.head.clone())
    }

    /// What a response says about success or refusal: its head, and where it redirects to.
    pub(crate) fn kind(&self) -> (&str, Option<String>) {
        (&self.head, self.value.field("location").map(|target| route(&target.to_string())))
    }
}

impl Observations {
    pub(crate) fn of(scenario: &Scenario, calls: &[Call], ending: Option<Ending>) -> Self {
        let slots: Vec<usize> = scenario.slots().map(|(_, call)| call).collect();
        let (mut all, mut keys, mut failure, mut last_read) = (Self::default(), BTreeSet::new(), "", None);
        for (slot, call) in calls.iter().enumerate() {
            match call.source {
                Source::Function => all.calls.push(Observed::of_function(call, calls)),
                Source::Request if slot < slots.len() => {
                    all.calls.push(Observed { origin: (slots[slot], 0), ..Observed::of_call(call) });
                }
                Source::Request | Source::Query => {
                    // Of several equal reads in a row only the last counts, because the test may be polling.
                    all.calls.pop_if(|last| last.only_reads && last_read == Some(&call.request));
                    last_read = Some(&call.request);
                    let origin = (slots.iter().copied().max().unwrap_or(0), all.calls.len() + 1 - slots.len());
                    all.calls.push(Observed { origin, ..Observed::of_call(call) });
                }
                Source::Outgoing => {
                    all.sent.extend(Observed::of_outgoing(call, &mut keys).map(|it| (all.calls.len(), it)));
                }
                Source::Input => all.inputs.push(Observed::of_call(call)),
                Source::Failure => failure = &call.result.0,
            }
        }
        Self { ending: ending.map(|ending| Observed::of_ending(ending, failure)), ..all }
    }

    /// For each route to which the service has written here or in the `other` run: the list of its requests during the first `calls`.
    pub(crate) fn sent_beside(&self, other: &Self, calls: usize) -> Vec<Observed> {
        let mut routes: BTreeMap<_, _> =
            self.sent.iter().chain(&other.sent).map(|(_, it)| (&it.name, Vec::new())).collect();
        for (_, request) in self.sent.iter().filter(|(begun, _)| *begun <= calls) {
            routes.entry(&request.name).or_default().push(request.value.clone());
        }
        let list = |(name, items): (&String, _)| Observed {
            name: name.clone(),
            value: Value::Group('[', items),
            ..Observed::default()
        };
        routes.into_iter().map(list).collect()
    }

    pub(crate) fn parts(&self) -> Vec<Observed> {
        let sent = self.sent_beside(self, usize::MAX);
        self.calls.iter().chain(&self.inputs).chain(&self.ending).cloned().chain(sent).collect()
    }

    /// A claim for each body that was too large to be read.
    pub(crate) fn oversized(&self) -> impl Iterator<Item = String> {
        self.calls.iter().chain(self.sent.iter().map(|(_, it)| it)).filter(|it| it.is_oversized).map(|it| {
            format!("a body of over {} was compared as one value ({})", bytes(BODY_BYTES_MAX as u64), it.name)
        })
    }
}
