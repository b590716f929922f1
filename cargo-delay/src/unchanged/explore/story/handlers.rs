//! Shows the work of a request in terms of its handler: statements with the task that has asked for them, and steps with their functions.
//!
//! An SQLite connection often belongs to a *worker* thread, as in sqlx, which gets commands and sends results through channels.
//! The *client* of a statement is the task that receives what the worker sends next.

use super::{
    calls::{Callee, Calls},
    lines::{Line, Weight},
    requests::is_request,
};
use delay_binaries::{code_map::short_name, names::Names};
use delay_driver::execution::Execution;
use delay_sim::{
    scenario::CALLER,
    wire::{Event, Kind, ServerExchange},
};
use std::collections::{BTreeMap, HashMap, HashSet};

/// By a worker and the step at which it sends something, the event in which the user's code receives that.
fn receptions<'a>(names: &Names, execution: &Execution, events: &'a [Event]) -> BTreeMap<(&'a str, u32), &'a Event> {
    let statements = events.iter().filter(|it| it.exchange.server == ServerExchange::SQLITE);
    let workers: HashSet<&str> = statements.map(|it| it.task.as_str()).collect();
    let sends =
        |event| execution.stack(event).iter().any(|it| short_name(&names.frame(*it).symbol).contains("Sender::send"));
    let (mut sent, mut receptions) = (HashMap::<usize, Vec<&Event>>::new(), BTreeMap::new());
    for event in events.iter().filter(|it| matches!(it.kind, Kind::Read | Kind::Write)) {
        if !workers.contains(event.task.as_str()) {
            let sends = sent.remove(&event.address).filter(|_| event.site.own != 0);
            receptions.extend(sends.into_iter().flatten().map(|send| ((send.task.as_str(), send.step), event)));
        } else if event.kind == Kind::Write && sends(event) {
            sent.entry(event.address).or_default().push(event);
        }
    }
    receptions
}

/// Gives each statement of a worker to its client, and hides the calls that only carry commands and results.
pub(super) fn find_clients<'a>(
    lines: &mut [Line<'a>],
    names: &Names,
    calls: &Calls<'_>,
    execution: &Execution,
    events: &'a [Event],
) {
    let (receptions, mut workers, mut functions) =
        (receptions(names, execution, events), HashSet::new(), HashSet::new());
    for line in lines.iter_mut().filter(|line| line.event.exchange.server == ServerExchange::SQLITE) {
        let mut later = receptions.range((line.task, line.event.step)..(line.task, u32::MAX));
        let Some((_, client)) = later.next().filter(|_| !line.task.contains(CALLER)) else { continue };
        let frames = calls.of(client).own.clone();
        if line.frames.is_empty() {
            line.frames = frames;
        } else if client.task.contains(CALLER) {
            functions.extend(frames.first().map(|frame| frame.symbol.clone()));
        } else {
            continue;
        }
        workers.insert(std::mem::replace(&mut line.task, &client.task));
    }
    for line in lines.iter_mut().filter(|line| line.weight < Weight::Decision && !is_request(line)) {
        let is_of_client = line.frames.first().is_some_and(|frame| functions.contains(&frame.symbol));
        // The locks and atomics of a channel look like the user's own if the channel's methods are always inlined.
        let is_inlined = line.frames.first().is_some_and(|frame| frame.inlined_line.is_some());
        let is_on_channel =
            is_inlined || line.call.callee != Callee::Lock && !line.call.is_of("Atomic") && !line.call.name.is_empty();
        if is_on_channel && (workers.contains(line.task) || is_of_client) {
            (line.weight, line.races) = (Weight::Hidden, false);
        }
    }
}

/// Hides what the dependencies do by themselves, if the user's code has lines to show. Beside statements, also hides the joins and
/// the drops that do not race.
pub(super) fn hide_plumbing(lines: &mut [Line<'_>]) {
    let has_own_lines = lines.iter().any(|line| line.weight >= Weight::Direct && !line.frames.is_empty());
    let has_statements = lines.iter().any(is_request);
    for line in lines.iter_mut().filter(|line| has_own_lines && line.event.kind.is_operation() && !line.drops_future) {
        let is_minor = line.weight == Weight::Context || line.call.is_drop && line.lock.is_none() && !line.races;
        if line.frames.is_empty() || has_statements && is_minor {
            line.weight = Weight::Hidden;
        }
    }
}

/// `text`, followed by the user's function if the `line` is a call.
pub(super) fn with_function(text: &str, line: &Line<'_>) -> String {
    match line.frames.first().filter(|_| line.event.kind.is_operation() && !line.drops_future) {
        Some(frame) => format!("{text} in {}", short_name(&frame.symbol)),
        None => text.to_owned(),
    }
}
