//! Says what the checks for unsafe code have found: a data race, a use of freed memory, a fatal signal or a stale read.

use super::{
    Story,
    lines::Line,
    page::Part,
    violation::{Explained, Violation},
};
use delay_binaries::{code_map::short_name, names::Names};
use delay_driver::execution::Failure;
use delay_sim::wire::{Effect, Event, Kind};

/// How a panic's message shows poisoned memory: in hexadecimal, as 64 and 32 bits with and without a sign, and as bytes.
const POISONED_VALUES: [&str; 6] =
    ["dededede", "16059518370053021406", "-2387225703656530210", "3739147998", "-555819298", "222, 222, 222, 222"];

const POISON_NOTE: &str = "  note: this value comes from freed memory, which the simulator fills with the byte 0xde";

/// The functions that have made the accesses of a data race or of a use after free, in an order that does not depend on the schedule.
pub(crate) fn accessing_functions(names: &Names, events: &[Event]) -> String {
    let name = |event: &Event| match event.site.caller {
        0 => "the runtime".to_owned(),
        caller => short_name(&names.frame(caller).symbol),
    };
    let mut functions: Vec<_> =
        events.iter().filter(|it| matches!(it.kind, Kind::Conflict | Kind::Fatal)).map(name).collect();
    functions.sort();
    functions.dedup();
    functions.join(" and ")
}

impl Story<'_> {
    fn lines_of(&self, kind: Kind) -> impl Iterator<Item = &Line<'_>> {
        self.lines.iter().filter(move |line| line.event.kind == kind)
    }

    /// An indented sentence about a `line`, after a `label`.
    fn evidence(&self, label: &str, line: &Line<'_>) -> Part {
        let place = self.place(line).map_or_default(|place| format!(", at {place}"));
        format!("  {label}{} {}{place}", line.task, line.text).into()
    }

    fn too_weak(&self) -> impl Iterator<Item = Part> {
        self.lines_of(Kind::WeakOrdering).map(|line| self.evidence("too weak: ", line))
    }

    /// The lines of a report for the two accesses of the data race, and for the atomic operations whose orderings are too weak.
    fn racing_accesses(&self) -> Vec<Part> {
        let mut parts: Vec<_> = self.lines_of(Kind::Conflict).map(|line| self.evidence("", line)).collect();
        let accesses = parts.len();
        parts.extend(self.too_weak());
        if parts.len() == accesses {
            parts.push("  nothing orders these two accesses".to_owned().into());
        }
        parts
    }

    /// The violation of an execution whose only failure is a data race.
    pub(super) fn data_race(&self) -> Explained {
        (Violation::DataRace { functions: accessing_functions(&self.names, self.events) }, self.racing_accesses())
    }

    /// The violation of an execution that has ended at a fatal signal or at a use of freed memory, if the place of that is known.
    pub(super) fn fatal_operation(&self) -> Option<Explained> {
        let line = self.lines_of(Kind::Fatal).next()?;
        let mut parts: Vec<_> = self.place(line).map(|place| format!("  at {place}").into()).into_iter().collect();
        if self.execution.failure() == Some(Failure::FreedMemory) {
            parts.extend(self.lines_of(Kind::Conflict).map(|line| self.evidence("earlier, ", line)));
        }
        Some((Violation::Described(format!("{} {}", line.task, line.text)), parts))
    }

    /// Adds the data race and the stale reads that have come before another failure to the violation, and points out poison.
    pub(super) fn explain_memory(&mut self) {
        let mut parts = Vec::new();
        let is_shown = matches!(self.execution.failure(), None | Some(Failure::DataRace | Failure::FreedMemory));
        if !is_shown && self.lines_of(Kind::Conflict).next().is_some() {
            parts.push("before that, there is a data race:".to_owned().into());
            parts.extend(self.racing_accesses());
        }
        if self.explanation.iter().any(|part| POISONED_VALUES.iter().any(|value| part.text.contains(value))) {
            parts.push(POISON_NOTE.to_owned().into());
        }
        let is_stale = |line: &&Line<'_>| {
            self.execution.taken.iter().any(|taken| (taken.step, taken.effect) == (line.event.step, Effect::StaleRead))
        };
        parts.extend(self.lines_of(Kind::Deviation).filter(is_stale).map(|line| self.evidence("", line)));
        parts.extend(self.lines_of(Kind::MissedStore).map(|line| self.evidence("", line)));
        if self.lines_of(Kind::Conflict).next().is_none() {
            parts.extend(self.too_weak());
        }
        self.explanation.extend(parts);
    }
}
