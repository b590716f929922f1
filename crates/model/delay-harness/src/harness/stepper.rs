//! Runs an execution up to a step or an event, and from there as the user says.

use super::{
    schedule::{self, columns},
    sentences,
};
use crate::replay::story::Story;
use delay_core::{
    live::{Live, Status, native::platform},
    world::Choice,
};
use delay_formats::report::Report;
use std::{
    collections::BTreeMap,
    io::{self, Write as _},
};

const HELP: &str = "n(ext) or Enter, c(ontinue), t(asks), q(uit); NUMBER or /TEXT goes to a step\n";

/// Runs the execution `path`, which `story` tells, and stops before `stop`: a step's number or a part of an event.
pub(super) fn step_through(live: &mut Live<'_>, path: &[Choice], story: &Story, stop: &str) {
    let texts = texts_by_step(story);
    let say_step = |step| say(texts.get(&step).map_or("", String::as_str));
    let mut target = find(story, stop, 0).unwrap_or_else(|problem| {
        say(&problem);
        1
    });
    let mut help = HELP;
    live.restart();
    say_step(0);
    loop {
        while let Some(choice) = path.get(live.path().len()).filter(|_| next_step(live) < target) {
            if live.status() != Status::Running {
                return say("the execution ended early: the test is not deterministic\n");
            }
            say_step(next_step(live));
            live.step(*choice);
        }
        if live.path().len() == path.len() {
            return;
        }
        let step = next_step(live);
        let next = story.events.iter().find(|event| event.step == step).map_or_default(sentences::sentence);
        say(&format!("stopped before step {step} of {}: {next}\n", path.len()));
        if platform::break_into_debugger() {
            target = u64::MAX;
            continue;
        }
        say(std::mem::take(&mut help));
        let Some(asked) = ask(live, story) else { return };
        target = asked.max(1);
        if target < step {
            say("starting again\n");
            live.restart();
        }
    }
}

/// The lines of each step, in the columns of the whole schedule.
fn texts_by_step(story: &Story) -> BTreeMap<u64, String> {
    let rows_of = |at: usize| schedule::with_delays(story, at).map(move |row| (story.events[at].step, row));
    let (steps, rows): (Vec<_>, _) = (0..story.events.len()).flat_map(rows_of).unzip();
    let mut texts = BTreeMap::<u64, String>::new();
    for (step, text) in steps.into_iter().zip(Report { rows, columns: Some(columns()) }.texts()) {
        texts.entry(step).or_default().extend([&text, "\n"]);
    }
    texts
}

fn next_step(live: &Live<'_>) -> u64 {
    live.path().len() as u64 + 1
}

/// Reads commands until one names the step to stop before. `None` means quit, as does the end of the input.
fn ask(live: &Live<'_>, story: &Story) -> Option<u64> {
    loop {
        say("(delay) ");
        let Some(Ok(line)) = io::stdin().lines().next() else {
            say("\n");
            return None;
        };
        match line.trim() {
            "" | "n" | "next" | "s" | "step" => return Some(next_step(live) + 1),
            "c" | "continue" => return Some(u64::MAX),
            "q" | "quit" | "exit" => return None,
            "t" | "tasks" => live.waits().iter().for_each(|wait| say(&format!("  {}\n", sentences::waits(wait)))),
            stop if stop.starts_with('/') || stop.parse::<u64>().is_ok() => match find(story, stop, next_step(live)) {
                Ok(step) => return Some(step),
                Err(problem) => say(&problem),
            },
            _ => say(HELP),
        }
    }
}

/// The step that `stop` means. The search for a text begins after the step `after` and wraps around.
fn find(story: &Story, stop: &str, after: u64) -> Result<u64, String> {
    let last = story.events.last().map_or(0, |event| event.step);
    if let Ok(step) = stop.parse() {
        return if step <= last { Ok(step) } else { Err(format!("there is no step {step}: the last is {last}\n")) };
    }
    // Text that was copied from a schedule has the padding of its columns.
    let squeeze = |text: &str| text.split_whitespace().collect::<Vec<_>>().join(" ");
    let text = squeeze(stop.strip_prefix('/').unwrap_or(stop));
    let found = story.events.iter().filter(|event| squeeze(&sentences::sentence(event)).contains(&text));
    found
        .map(|event| event.step)
        .min_by_key(|step| *step <= after)
        .ok_or_else(|| format!("no event contains {text:?}\n"))
}

/// Bypasses libtest's capture, which would hide the prompt. A closed stream is no reason to stop.
fn say(text: &str) {
    let _ = io::stderr().write_all(text.as_bytes());
}
