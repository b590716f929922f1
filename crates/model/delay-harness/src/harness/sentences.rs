//! The parts of a report that are sentences about single events and waits.

use super::places::{Places, short};
use crate::replay::{afterwards::Blocked, deviations::Kind, story::Story};
use delay_core::live::event::Event;
use delay_formats::{
    report::Row,
    site::is_our_file,
    verdict::{Wait, place},
};

/// Makes rows whose places are shortened alike.
#[derive(Default)]
pub(super) struct Sentences {
    pub(super) places: Places,
}

impl Sentences {
    /// One entry of a list.
    pub(super) fn item(&self, text: &str) -> Row {
        Row::Item(self.places.shorten(text))
    }

    /// A sentence after its `label`.
    pub(super) fn labelled(&self, label: &str, text: &str) -> Row {
        Row::sentence(label, self.places.shorten(text))
    }

    /// The longest stall, if time passes more than once in it.
    pub(super) fn stall(&self, story: &Story) -> Vec<Row> {
        let stalls = story.deviations.iter().filter_map(|deviation| match &deviation.kind {
            Kind::Pause(stall) if stall.is_long => Some(stall),
            _ => None,
        });
        let Some(stall) = stalls.max_by_key(|stall| stall.lasts) else { return Vec::new() };
        let what = format!("{} stands still for {:?} while the others go on", stall.process, stall.lasts);
        let mut rows = vec![Row::BLANK, self.labelled("stall: ", &what)];
        for (label, at) in [("  after:   ", stall.after), ("  before:  ", stall.before)] {
            rows.extend(at.map(|at| self.labelled(label, &numbered(&story.events[at]))));
        }
        rows
    }

    /// What follows a dead end.
    pub(super) fn afterwards(&self, story: &Story) -> Vec<Row> {
        let lists = [("next:", &story.consequences), ("then this goes on for ever:", &story.round)];
        lists.into_iter().flat_map(|(heading, events)| self.list(heading, events.iter().map(sentence))).collect()
    }

    /// What these tasks wait for.
    pub(super) fn blocked<'b>(&self, tasks: impl Iterator<Item = &'b Blocked>) -> Vec<Row> {
        let line = |Blocked { wait, since }: &Blocked| match since {
            Some(step) => format!("{} has waited since step {step} for {}", wait.process, awaited(wait)),
            None => waits(wait),
        };
        self.list("meanwhile:", tasks.map(line))
    }

    /// The `items` below their `heading`, or nothing if there are none.
    fn list(&self, heading: &str, items: impl Iterator<Item = String>) -> Vec<Row> {
        let mut items = items.peekable();
        let heading = items.peek().map(|_| Row::verbatim(heading));
        heading.into_iter().chain(items.map(|item| self.item(&item))).collect()
    }
}

/// Says who waits for what, and where.
pub(super) fn waits(wait: &Wait) -> String {
    format!("{} waits for {}", wait.process, awaited(wait))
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
    format!("{} {}{}", event.process, event.action.first_line(), site.unwrap_or_default())
}

/// The same after the number of its step.
pub(super) fn numbered(event: &Event) -> String {
    format!("step {}, {}", event.step, sentence(event))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_parked_task_waits_for_ever() {
        let parked = Wait { process: "worker".to_owned(), ops: Vec::new(), sites: Vec::new() };
        assert_eq!(waits(&parked), "worker waits for ever");
    }
}
