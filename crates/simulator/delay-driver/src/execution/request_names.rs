//! Names each HTTP request by its method, its route and its operation, as in `POST /shops/{id}/graphql#refund`.
//!
//! Invariant: a name is the same in every run, and holds no token. Traces and the settings file hold these names.

use crate::execution::{Execution, outcome::operations::Operation};
use delay_sim::{
    http::Message,
    scenario::{ANY_SEGMENT, CALLER, REQUESTS, Role, Source, Text},
    wire::{Fact, Kind, Settings},
};

/// Stands between the route and the operation.
pub(crate) const OPERATION_SEPARATOR: char = '#';

/// A random code can look like a word, but is not written in the program.
fn without_codes(name: &str, is_constant: &mut dyn FnMut(&str) -> bool) -> String {
    let shown = |(index, segment)| {
        if index == 0 || segment == ANY_SEGMENT || is_constant(segment) { segment } else { ANY_SEGMENT }
    };
    name.split('/').enumerate().map(shown).collect::<Vec<_>>().join("/")
}

/// Completes the `name` that the simulator has given to a `request`, and returns the operation of that request.
fn complete(Text(name): &mut Text, request: &Text, is_constant: &mut dyn FnMut(&str) -> bool) -> Option<Operation> {
    *name = without_codes(name, is_constant);
    let operation = Operation::of(&Message::request(&request.to_bytes())?)?;
    *name = format!("{name}{OPERATION_SEPARATOR}{}", operation.name);
    Some(operation)
}

/// Completes all names of requests in an `execution`, and turns GraphQL queries into reads.
pub(crate) fn name_requests(execution: &mut Execution, settings: &Settings, is_constant: &mut dyn FnMut(&str) -> bool) {
    let Execution { callables, calls, events, facts, .. } = execution;
    if let Some(mut unraced) = facts.value(Fact::Unraced) {
        for request in &mut unraced {
            request.name.0 = without_codes(&request.name.0, is_constant);
        }
        facts.set(Fact::Unraced, &unraced);
    }
    for it in callables.iter_mut().filter(|it| it.race == REQUESTS) {
        if complete(&mut it.name, &it.source, is_constant).is_some_and(|operation| operation.only_reads) {
            it.role = if matches!(it.role, Role::Call | Role::Read) { Role::Read } else { Role::UnracedRead };
        }
    }
    let Some(scenario) = settings.scenario.as_ref().filter(|it| it.race == REQUESTS) else { return };
    for call in &mut *calls {
        if matches!(call.source, Source::Request | Source::Outgoing) {
            complete(&mut call.name, &call.request, is_constant);
        }
    }
    for ((caller, _), call) in scenario.slots().zip(calls) {
        let caller = format!("{CALLER}{caller}");
        for event in events.iter_mut().filter(|it| it.kind == Kind::Begins && it.process == caller) {
            event.text.clone_from(&call.name.0);
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use delay_sim::{scenario::Obstacle, wire::UnracedRequest};

    #[test]
    fn a_name_has_its_operation_and_only_the_segments_that_the_program_holds() {
        let mut name = Text("POST /shops/bakoti/rpc".to_owned());
        let request = Text("POST / HTTP/1.1\r\ncontent-length: 23\r\n\r\n{\"id\":1,\"method\":\"pay\"}".to_owned());
        complete(&mut name, &request, &mut |word| "/shops//rpc".contains(word));
        assert_eq!(name.0, "POST /shops/{id}/rpc#pay");
    }

    #[test]
    fn a_request_that_cannot_be_raced_is_named_without_its_code() {
        let unraced = |name: &str| UnracedRequest { name: Text(name.to_owned()), obstacle: Obstacle::Child };
        let mut execution = Execution::default();
        execution.facts.push(Fact::Unraced, &unraced("POST /links/bakoti"));
        name_requests(&mut execution, &Settings::new(Vec::new(), Vec::new()), &mut |word| word == "links");
        assert!(execution.values(Fact::Unraced).eq([unraced("POST /links/{id}")]));
    }
}
