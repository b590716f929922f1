//! Finds the statement at which an execution has failed, for the name of its finding.

use super::story::memory::accessing_functions;
use crate::suite::job::Job;
use delay_binaries::names::Names;
use delay_driver::execution::{Execution, Failure};
use delay_formats::symptom::{of_message, of_statement};
use delay_sim::wire::{Change, Code, Command, Event, Kind, MAIN};

/// The symptom of a narrated `execution`. The `expected` panics are those of a passing one.
pub(super) fn symptom(names: &Names, job: &Job, execution: &Execution, expected: &[u32]) -> String {
    if let Some(damage) = &execution.damage {
        return of_damage(names, job, execution, damage.cause);
    }
    let panics = || execution.events.iter().filter(|event| event.kind == Kind::Panic);
    let panic = match execution.unjoined_panic() {
        Some(caller) => panics().find(|event| event.site.caller == caller),
        None => panics().find(|event| !expected.contains(&event.site.caller)),
    };
    match (panic.filter(|_| execution.failure() != Some(Failure::DataRace)), execution.failure()) {
        (Some(panic), _) => of_panic(names, job, execution, panic),
        (None, Some(Failure::Signal(signal))) => format!("signal {signal}"),
        (None, Some(Failure::NodeExit)) => "exit of a node".to_owned(),
        (None, Some(Failure::DataRace)) => accessing_functions(names, &execution.events),
        (None, Some(Failure::FreedMemory)) => {
            format!("freed memory in {}", accessing_functions(names, &execution.events))
        }
        (None, Some(Failure::Deadlock | Failure::Endless)) => {
            // Other tasks may only be idle.
            let last = execution.events.iter().rfind(|event| event.task == MAIN && event.site.own != 0);
            let statement = last.and_then(|event| quote(job, names.frame(event.site.own).line.as_ref()?));
            statement.map_or_else(|| "hang".to_owned(), |statement| format!("hang at {statement}"))
        }
        (None, _) => execution.returned_error().map_or_else(|| "panic".to_owned(), |error| of_message(&error)),
    }
}

fn quote(job: &Job, place: &str) -> Option<String> {
    of_statement(job.root.as_ref(), place, &job.path)
}

/// The file and the statement of the `cause`, and the statement of its caller if it has one. The name does not depend on the test, so that
/// one entry can accept it for all.
fn of_damage(names: &Names, job: &Job, execution: &Execution, cause: Change) -> String {
    let quoted = |site: u32| {
        let place = names.frame(site).line.clone().filter(|_| site != 0)?;
        Some((place.rsplit_once(':')?.0.to_owned(), of_statement(job.root.as_ref(), &place, "")?))
    };
    let Some((file, statement)) = quoted(cause.site) else {
        return execution.commands.first().map_or_default(Command::name);
    };
    let call = quoted(cause.caller).filter(|(_, call)| *call != statement);
    format!("{file}: {statement}{}", call.map_or_default(|(_, call)| format!(", from {call}")))
}

fn of_panic(names: &Names, job: &Job, execution: &Execution, panic: &Event) -> String {
    let (place, message) = execution.panic_text(panic);
    let mut frames = execution.stack(panic).iter().map(|address| names.frame(*address));
    let own = frames.find(|frame| frame.code == Code::Own).unwrap_or_else(|| names.frame(panic.site.caller));
    // Only the files of the workspace have relative paths.
    let place = if place.starts_with('/') { own.line.clone().unwrap_or(place) } else { place };
    let statement = quote(job, &place).unwrap_or_else(|| of_message(&message));
    // One assertion in a helper of the test can check many things, which the calls of the helper tell apart.
    let test = format!("{}::{}", job.krate, job.path);
    let is_test = |symbol: &str| symbol.split("::{").next() == Some(&test);
    if is_test(&own.symbol) || !own.is_in(test.trim_end_matches(|it| it != ':')) {
        return statement;
    }
    let caller = frames.find(|frame| is_test(&frame.symbol));
    match caller.and_then(|frame| quote(job, frame.line.as_ref().filter(|line| **line != place)?)) {
        Some(call) => format!("{statement}, from {call}"),
        None => statement,
    }
}
