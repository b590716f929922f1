//! The parts of a report that are sentences about single events and waits.

use super::{
    places::{Places, short},
    schedule::hanging,
};
use crate::replay::{
    afterwards::Blocked,
    deviations::Kind,
    neighbours::{Ending, Neighbour},
    story::Story,
};
use delay_core::live::event::Event;
use delay_formats::{
    coverage::count,
    site::is_our_file,
    trace::action::first_line,
    verdict::{Wait, place},
};

/// Writes sentences for a screen of some width.
pub(super) struct Sentences {
    pub(super) places: Places,
    pub(super) columns: usize,
}

impl Sentences {
    /// One entry of a list.
    pub(super) fn item(&self, text: &str) -> String {
        let wrapped = self.labelled("    ", text);
        wrapped.strip_prefix("  ").unwrap_or(&wrapped).to_owned()
    }

    fn labelled(&self, label: &str, text: &str) -> String {
        hanging(label, &self.places.shorten(text), self.columns)
    }

    /// The longest stall, if time passes more than once in it.
    pub(super) fn stall(&self, story: &Story) -> String {
        let stalls = story.deviations.iter().filter_map(|deviation| match &deviation.kind {
            Kind::Pause(stall) if stall.is_long => Some(stall),
            _ => None,
        });
        let Some(stall) = stalls.max_by_key(|stall| stall.lasts) else { return String::new() };
        let what = format!("{} stands still for {:?} while the others go on", stall.process, stall.lasts);
        let mut text = format!("\n{}", self.labelled("stall: ", &what));
        for (label, at) in [("  after:   ", stall.after), ("  before:  ", stall.before)] {
            text.extend(at.map(|at| self.labelled(label, &numbered(&story.events[at]))));
        }
        text
    }

    /// The decision to blame.
    pub(super) fn why(&self, story: &Story) -> String {
        let Some(Neighbour { step, difference, ending, .. }) = &story.nearest else {
            // If the failure needs a deviation, the script alone is not to blame.
            if let Some(at) = story.scripted_faults().last().filter(|_| story.turns.is_empty()) {
                let why = "\nwhy: the test scripts this fault, and no other order of tasks was found to pass\n";
                return why.to_owned() + &self.item(&numbered(&story.events[at]));
            }
            let failing = count(story.failing.into(), "nearby execution");
            let text = format!("\nwhy: no single decision was found to blame; {failing} failed too\n");
            return if story.failing > 0 { text } else { String::new() };
        };
        let outcome = match ending {
            Ending::Cut(steps) => format!("runs {} without failing", count(*steps as u64, "step")),
            _ => "passes".to_owned(),
        };
        let mut text = format!("\nwhy: the test {outcome} if step {step} goes differently\n");
        for (label, event) in ["  here:     ", "  instead:  "].into_iter().zip(difference.iter().flatten()) {
            let later = if event.step == *step { String::new() } else { format!("in step {}, ", event.step) };
            text.push_str(&self.labelled(label, &(later + &sentence(event))));
        }
        text
    }

    /// What follows a dead end.
    pub(super) fn afterwards(&self, story: &Story) -> String {
        let mut text = String::new();
        for (heading, events) in [("next:\n", &story.consequences), ("then this goes on for ever:\n", &story.round)] {
            text.extend((!events.is_empty()).then_some(heading));
            text.extend(events.iter().map(|event| self.item(&sentence(event))));
        }
        text
    }

    /// What these tasks wait for.
    pub(super) fn blocked<'b>(&self, tasks: impl Iterator<Item = &'b Blocked>) -> String {
        let line = |Blocked { wait, since }: &Blocked| match since {
            Some(step) => format!("{} has waited since step {step} for {}", wait.process, awaited(wait)),
            None => format!("{} waits for {}", wait.process, awaited(wait)),
        };
        let lines: String = tasks.map(|task| self.item(&line(task))).collect();
        if lines.is_empty() { lines } else { format!("meanwhile:\n{lines}") }
    }
}

/// Who waits for what and where, a line each.
pub(super) fn waits(waits: &[Wait]) -> String {
    waits
        .iter()
        .flat_map(|wait| ["  ".to_owned(), wait.process.clone(), format!(" waits for {}\n", awaited(wait))])
        .collect()
}

fn awaited(wait: &Wait) -> String {
    let placed = |(op, site): (&String, &String)| {
        if is_our_file(site) { op.clone() } else { format!("{op}, at {}", short(site)) }
    };
    let ops: Vec<String> = wait.ops.iter().zip(&wait.sites).map(placed).collect();
    if ops.is_empty() { "ever".to_owned() } else { ops.join(" or for ") }
}

/// An event in one line.
pub(super) fn sentence(event: &Event) -> String {
    let site = event.user_site().map(|site| format!(", at {}", short(&place(site))));
    format!("{} {}{}", event.process, first_line(&event.text), site.unwrap_or_default())
}

fn numbered(event: &Event) -> String {
    format!("step {}, {}", event.step, sentence(event))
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
