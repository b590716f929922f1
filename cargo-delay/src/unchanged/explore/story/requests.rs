//! Puts the statements that go to a server before the calls of the client library that sends them.

use super::{
    calls::Callee,
    lines::{Line, Weight},
};
use delay_sim::wire::{Event, Kind};
use std::collections::HashSet;

/// So many statements of a delayed task, before and after the delay, show which tables or keys it races for.
const NEAR: usize = 2;

pub(super) fn is_request(line: &Line<'_>) -> bool {
    matches!(line.event.kind, Kind::Request | Kind::Unanswered)
}

/// The tables and keys that a task uses close to one of its deviations.
fn contested(lines: &[Line<'_>]) -> HashSet<usize> {
    let mut contested = HashSet::new();
    for (at, delay) in lines.iter().enumerate().filter(|(_, line)| line.event.kind == Kind::Deviation) {
        let subject = |line: &Line<'_>| {
            Some(line.event.address).filter(|it| *it != 0 && is_request(line) && line.event.task == delay.event.task)
        };
        contested.extend(lines[..at].iter().rev().filter_map(subject).take(NEAR));
        contested.extend(lines[at..].iter().filter_map(subject).take(NEAR));
    }
    contested
}

/// The tables and keys that one task changes and another one uses.
fn shared(lines: &[Line<'_>]) -> HashSet<usize> {
    let requests = || lines.iter().filter(|line| is_request(line) && line.event.address != 0).map(|line| line.event);
    let changes = requests().filter(|event| !event.text.to_uppercase().starts_with("SELECT"));
    let is_shared = |change: &&Event| requests().any(|it| it.address == change.address && it.task != change.task);
    changes.filter(is_shared).map(|event| event.address).collect()
}

/// Gives the requests among `lines` their weights, and lowers those of the calls that only carry requests. The calls of a
/// generated race may overlap without any delay.
pub(super) fn weigh(lines: &mut [Line<'_>], is_generated_race: bool) {
    let frames: Vec<_> = lines.iter().filter(|it| is_request(it)).filter_map(|it| it.frames.first().cloned()).collect();
    let places: HashSet<_> = frames.iter().map(|frame| &frame.line).collect();
    let functions: HashSet<_> = frames.iter().map(|frame| &frame.symbol).collect();
    let (contested, mut previous) = (contested(lines), [None; 2]);
    let shared = if is_generated_race { shared(lines) } else { HashSet::new() };
    for line in lines {
        if is_request(line) {
            let statement = Some((&line.event.task, &line.event.text, line.event.site, line.event.address));
            // Two equal statements in a row may well be a race of two connections under `join!`.
            let is_repetition = previous == [statement; 2];
            previous = [previous[1], statement];
            line.races = contested.contains(&line.event.address);
            line.weight = match line.event.address {
                table if line.races || shared.contains(&table) => Weight::Cause,
                _ if is_repetition || line.frames.is_empty() => Weight::Context,
                // Such as `BEGIN` and `COMMIT`.
                0 => Weight::RacingDependency,
                _ => Weight::Dependency,
            };
            if line.event.kind == Kind::Unanswered {
                line.text.push_str(" (waits)");
            }
        } else if line.event.kind.is_operation() && !line.drops_future && line.call.callee != Callee::Lock {
            let frame = line.frames.first();
            if frame.is_some_and(|frame| places.contains(&frame.line)) {
                line.weight = Weight::Hidden;
            } else if frame.is_some_and(|frame| functions.contains(&frame.symbol)) && line.weight < Weight::Cause {
                (line.weight, line.races) = (line.weight.min(Weight::Context), false);
            }
        }
    }
}
