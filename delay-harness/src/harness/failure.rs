//! The text a person reads when a test fails.

use super::{
    schedule::{Table, hanging, short},
    session::Failure,
};
use crate::replay::{
    stall::Stall,
    story::{Ending, Neighbour, Story},
};
use delay_core::live::event::Event;
use delay_formats::{
    coverage::count,
    site::is_our_file,
    verdict::{Violation, Wait, place},
};
use std::fmt::Write as _;

/// The violation with the names of the schedule below it.
fn violation(failure: &Failure) -> &Violation {
    failure.story.violation.as_ref().unwrap_or(&failure.violation)
}

/// One line: what was violated.
pub fn title(failure: &Failure) -> String {
    violation(failure).to_string().lines().next().unwrap_or_default().to_owned()
}

/// The whole report. `how` says how it was found, `replay` how to see it again.
pub fn report(failure: &Failure, how: &str, replay: Option<&str>) -> String {
    report_within(usize::MAX, failure, how, replay)
}

/// The report for a screen that is `columns` wide. The user's message and commands stay whole.
pub(super) fn report_within(columns: usize, failure: &Failure, how: &str, replay: Option<&str>) -> String {
    let mut text = String::new();
    match violation(failure) {
        Violation::Deadlock { waits } | Violation::Waiting { waits } | Violation::DeadEnd { waits, .. } => {
            let _ = writeln!(text, "{}", title(failure));
            text.extend(self::waits(waits).lines().map(|line| hanging("  ", line.trim_start(), columns)));
        }
        violation => {
            let _ = writeln!(text, "{violation}");
        }
    }
    if let Violation::Panic { place: Some(place), .. } = &failure.violation {
        let _ = writeln!(text, "  at {place}");
    }
    if let Some(explanation) = &failure.story.explanation {
        let _ = writeln!(text, "\n{}", explanation.trim_end());
    }
    let trace = &failure.trace;
    let inputs: Vec<String> = trace.inputs().map(|(name, value)| format!("{name} = {value}")).collect();
    if !inputs.is_empty() {
        text.extend(["\n", &hanging("inputs: ", &inputs.join(", "), columns)]);
    }
    if let Some(stall) = &failure.story.stall {
        self::stall(&mut text, stall, columns);
    }
    let size = format!(
        "{} and {} of explorer \"{}\" (seed {}); {how}",
        count(trace.steps, "step"),
        count(trace.delays, "delay"),
        trace.explorer,
        trace.seed
    );
    text.extend(["\n", &hanging("schedule: ", &size, columns)]);
    text.push_str(&Table::of(&failure.story, columns).folded());
    why(&mut text, &failure.story, columns);
    if !failure.story.round.is_empty() {
        text.push_str("\nthen this goes on for ever:\n");
        text.extend(failure.story.round.iter().map(|event| hanging("  ", &sentence(event), columns)));
    }
    if !failure.story.waits.is_empty() {
        text.push_str("meanwhile:\n");
        text.extend(waits(&failure.story.waits).lines().map(|line| hanging("  ", line.trim_start(), columns)));
    }
    if let Some(note) = note(failure) {
        text.extend(["\n", &hanging("note: ", &note, columns)]);
    }
    if let Some(replay) = replay {
        let _ = writeln!(text, "\nreplay it with: {replay}");
    }
    text
}

/// What the failure may be due to, if the program is right.
fn note(Failure { story, violation, trace, .. }: &Failure) -> Option<String> {
    const GUARD: &str = "if it only guards against a hang, remove it: delay finds hangs without it";
    Some(match (story.slow, violation) {
        (Some(step), _) if story.is_timed_out => {
            format!("a `timeout` in the body ran out, as a task is slow in step {step}; {GUARD}")
        }
        (None, _) if story.is_timed_out => format!("a `timeout` in the body ran out; {GUARD}, and shows who waits"),
        (Some(step), _) => format!(
            "a task is slow: time passes in step {step} although it could move; `time = \"ordered\"` rules that out"
        ),
        (None, Violation::DeadEnd { monitor: None, .. }) if trace.delays == 0 => {
            "this needs no delay: look for a sender that is never dropped, or a signal that is never sent; if the body is meant to wait for ever, set `endless = true`".to_owned()
        }
        (None, _) => return None,
    })
}

/// Who waits for what and where, a line each.
pub(super) fn waits(waits: &[Wait]) -> String {
    let mut text = String::new();
    for wait in waits {
        let places = wait
            .ops
            .iter()
            .zip(&wait.sites)
            .map(|(op, site)| if is_our_file(site) { op.clone() } else { format!("{op}, at {}", short(site)) });
        let what = if wait.ops.is_empty() { "ever".to_owned() } else { places.collect::<Vec<_>>().join(" or for ") };
        let _ = writeln!(text, "  {} waits for {what}", wait.process);
    }
    text
}

/// An event in one line.
pub(super) fn sentence(event: &Event) -> String {
    let site = event.user_site().map(|site| format!(", at {}", short(&place(site))));
    format!("{} {}{}", event.process, event.text.lines().next().unwrap_or_default(), site.unwrap_or_default())
}

fn stall(text: &mut String, Stall { process, lasts, after, before }: &Stall, columns: usize) {
    let what = format!("{process} stands still for {lasts:?} while the others go on");
    text.extend(["\n", &hanging("stall: ", &what, columns)]);
    for (label, event) in [("  after:   ", after), ("  before:  ", before)] {
        let line = event.as_ref().map(|event| format!("step {}, {}", event.step, sentence(event)));
        text.extend(line.map(|line| hanging(label, &line, columns)));
    }
}

fn why(text: &mut String, story: &Story, columns: usize) {
    if !story.chain.is_empty() {
        text.push_str("(> marks the chain of causes that ends in the failure)\n");
    }
    let Some(Neighbour { step, difference, ending }) = &story.nearest else {
        if story.failing > 0 {
            let _ = writeln!(
                text,
                "\nwhy: no single decision was found to blame; {} failed too",
                count(story.failing.into(), "nearby execution")
            );
        }
        return;
    };
    let outcome = match ending {
        Ending::Cut(steps) => format!("runs {} without failing", count(*steps as u64, "step")),
        _ => "passes".to_owned(),
    };
    let _ = writeln!(text, "\nwhy: the test {outcome} if step {step} goes differently");
    for (label, event) in ["  here:     ", "  instead:  "].into_iter().zip(difference.iter().flatten()) {
        let later = if event.step == *step { String::new() } else { format!("in step {}, ", event.step) };
        text.push_str(&hanging(label, &(later + &sentence(event)), columns));
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_parked_task_waits_for_ever() {
        let parked = Wait { process: "worker".to_owned(), ops: Vec::new(), sites: Vec::new() };
        assert_eq!(waits(&[parked]), "  worker waits for ever\n");
    }
}
