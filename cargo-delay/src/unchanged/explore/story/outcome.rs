//! Shows the outcome of a race beside that of the nearest serial order.

use delay_driver::execution::{
    Execution, Failure,
    mismatch::{Mismatch, Row, operation_of},
};
use delay_sim::{
    scenario::{CALLER, Call, REQUESTS, Status},
    wire::{Event, Fact, MAIN, RacingSteps},
};
use std::ops::Range;

/// Of a longer result, a report shows the part that differs, with a few characters on each side.
const RESULT_CHARACTERS_MAX: usize = 56;
const CONTEXT_CHARACTERS: usize = 16;

/// The events of the racing calls, if the execution has a scenario. Where an observation has failed, its events count too.
pub(super) fn racing_events(execution: &Execution) -> &[Event] {
    let Some(RacingSteps { first, last }) = execution.value(Fact::Raced) else {
        return &execution.events;
    };
    let start = execution.events.iter().position(|event| event.step >= first).unwrap_or(0);
    let last = if execution.failure() == Some(Failure::Test) { u32::MAX } else { last };
    let end = execution.events.iter().rposition(|event| event.step <= last).map_or(start, |at| at + 1);
    &execution.events[start..end.max(start)]
}

/// Whether a `process` only waits for the race to end, because it is the test's function or a caller without a pending call.
pub(super) fn is_idle(mismatch: &Mismatch, calls: &[Call], process: &str) -> bool {
    let caller = if process == MAIN { Some(0) } else { process.strip_prefix(CALLER).and_then(|it| it.parse().ok()) };
    let mut pending = mismatch.scenario.slots().zip(calls).filter(|(_, call)| call.status == Status::Pending);
    caller.is_some_and(|caller| pending.all(|((other, _), _)| other != caller))
}

/// Names the racing calls. It holds no result, so a trace can have it. `saved_incident.rs` reads these words.
pub(super) fn title(Mismatch { scenario, rows, .. }: &Mismatch) -> String {
    let names: Vec<&str> = rows[scenario.racing_slots()].iter().map(|row| row.name.as_str()).collect();
    match names.split_last() {
        Some((last, others @ [_, ..])) => {
            format!("no serial order of {} and {last} gives this outcome", others.join(", "))
        }
        _ => format!("{} has happened neither wholly nor not at all", names.concat()),
    }
}

/// The part of `text` in `range`, with dots for what is left out. The middle of a long part is left out too.
fn excerpt(text: &[char], range: Range<usize>) -> String {
    let (dots, half) = (|is_cut| if is_cut { ".." } else { "" }, RESULT_CHARACTERS_MAX / 2);
    let (before, after, part) = (dots(range.start > 0), dots(range.end < text.len()), &text[range]);
    if part.len() <= RESULT_CHARACTERS_MAX + CONTEXT_CHARACTERS {
        return format!("{before}{}{after}", String::from_iter(part));
    }
    format!(
        "{before}{}..{}{after}",
        String::from_iter(&part[..half - CONTEXT_CHARACTERS / 2]),
        String::from_iter(&part[part.len() - half - CONTEXT_CHARACTERS..])
    )
}

/// The two results of a row.
fn results(Row { raced, serial, .. }: &Row) -> [String; 2] {
    let [a, b] = [raced, serial].map(|text| text.chars().collect::<Vec<_>>());
    let prefix = a.iter().zip(&b).take_while(|(a, b)| a == b).count();
    let suffix = a[prefix..].iter().rev().zip(b[prefix..].iter().rev()).take_while(|(a, b)| a == b).count();
    [&a, &b].map(|text| match text.len() {
        length if a == b || a.len().max(b.len()) <= RESULT_CHARACTERS_MAX => {
            excerpt(text, 0..length.min(RESULT_CHARACTERS_MAX))
        }
        length => {
            excerpt(text, prefix.saturating_sub(CONTEXT_CHARACTERS)..length - suffix.saturating_sub(CONTEXT_CHARACTERS))
        }
    })
}

/// Whether a `slot` outside the race has two calls of the same operation on each side, none of which differs.
fn is_within_series(Mismatch { scenario, rows, .. }: &Mismatch, slot: usize) -> bool {
    let is_alike = |other: usize| {
        !scenario.racing_slots().contains(&other)
            && rows.get(other).is_some_and(|it| !it.differs && operation_of(&it.name) == operation_of(&rows[slot].name))
    };
    scenario.race != REQUESTS && slot >= 2 && (slot - 2..=slot + 2).all(is_alike)
}

/// The title, a table of the calls, and what was masked.
pub(super) fn lines(mismatch @ Mismatch { scenario, rows, nearest, masked }: &Mismatch) -> Vec<String> {
    let callers: Vec<usize> = scenario.slots().map(|(caller, _)| caller).collect();
    let order: Vec<String> = nearest.iter().map(|slot| callers[*slot].to_string()).collect();
    let serially = if order.is_empty() {
        "without the calls".to_owned()
    } else {
        format!("in the order of callers {}", order.join(", "))
    };
    let race = if scenario.race > 1 { format!("race {}", scenario.race) } else { String::new() };
    let mut table = vec![(' ', [race, String::new(), "at the same time".to_owned(), serially])];
    let mut left_out = 0;
    for (slot, row) in rows.iter().enumerate() {
        if is_within_series(mismatch, slot) {
            left_out += 1;
            continue;
        }
        if let calls @ 1.. = std::mem::take(&mut left_out) {
            table.push((' ', [String::new(), format!("({calls} more)"), String::new(), String::new()]));
        }
        let who = match callers.get(slot) {
            Some(caller @ 1..) => format!("{CALLER}{caller}"),
            _ if slot < scenario.before.len() => "before".to_owned(),
            // A test may go on with many reads that say nothing about the race.
            _ if scenario.race == REQUESTS && !row.differs => continue,
            _ => "then".to_owned(),
        };
        let [raced, serial] = results(row);
        table.push((if row.differs { '>' } else { ' ' }, [who, row.name.clone(), raced, serial]));
    }
    let [whos, names, raceds] =
        [0, 1, 2].map(|column| table.iter().map(|(_, it)| it[column].chars().count()).max().unwrap_or(0));
    let line = |(mark, [who, name, raced, serial]): &(char, [String; 4])| {
        format!("{mark} {who:whos$}  {name:names$}  {raced:raceds$}  {serial}")
    };
    let masked = (!masked.is_empty()).then(|| format!("  masked: {}", masked.join("; ")));
    [title(mismatch)].into_iter().chain(table.iter().map(line)).chain(masked).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_result_shows_both_ends_of_what_differs() {
        let response = |signature: &str, message| {
            format!("303 set-cookie.flash: {}{message}; HttpOnly; SameSite=Lax", signature.repeat(60))
        };
        let row = Row { raced: response("a", "changed"), serial: response("b", "incorrect"), ..Row::default() };
        let [raced, serial] = results(&row);
        assert_eq!(raced, "..t-cookie.flash: aaaa..aaaaaaaaaaaaaaaaaaaaachanged; HttpOnly; Same..");
        assert_eq!(serial, "..t-cookie.flash: bbbb..bbbbbbbbbbbbbbbbbbbincorrect; HttpOnly; Same..");
    }
}
