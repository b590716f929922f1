//! Names each step by its operation and its function, and counts the steps of a process that have one name.

use super::table::Table;
use crate::wire::{Kind, Label, Site};

/// The starts and names of the executable's functions, in order.
pub(crate) type Functions = &'static [(u32, &'static str)];

#[derive(Default)]
pub(super) struct Labels {
    functions: Functions,
    known: Table<(Kind, Site), Label>,
    visits: Table<(u32, Label), u32>,
}

impl Labels {
    pub(super) fn new(functions: Functions) -> Self {
        Self { functions, ..Self::default() }
    }

    /// Saved traces hold these words.
    pub(super) fn text(&self, kind: Kind, site: Site) -> String {
        let name = |address| {
            let after = self.functions.partition_point(|(start, _)| *start <= address);
            Some(self.functions[after.checked_sub(1).filter(|_| address != 0)?].1)
        };
        let when = match kind {
            Kind::Resume => "resuming after",
            Kind::End => "ending after",
            Kind::Choice => "within",
            _ => "at",
        };
        let operation = name(site.callee).unwrap_or("an operation");
        match (name(site.caller).unwrap_or("the runtime"), name(site.own)) {
            (function, Some(own)) if own != function => format!("{when} {operation} in {function} from {own}"),
            (function, _) => format!("{when} {operation} in {function}"),
        }
    }

    /// Counts a step. Returns its label, and how many steps of the process have had that now.
    pub(super) fn visit(&mut self, process: u32, kind: Kind, site: Site) -> (Label, u32) {
        let label = self.known.get(&(kind, site)).copied().unwrap_or_else(|| {
            let label = Label::of(&self.text(kind, site));
            self.known.insert((kind, site), label);
            label
        });
        let visits = self.visits.entry((process, label)).or_default();
        *visits += 1;
        (label, *visits)
    }
}
