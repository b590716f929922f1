//! Counts the panic of a joined thread as one that nobody has awaited, if the program ignores the result of `join`.

use crate::{driver::Driver, execution::Execution};
use delay_sim::wire::{Fact, JoinedPanic, Settings, Switch};
use std::io;

impl Driver {
    /// Adds the ignored panics of an `execution` with these `settings` to its unjoined ones, unless it has such a panic already.
    pub(crate) fn add_ignored_panics(&mut self, settings: &Settings, execution: &mut Execution) -> io::Result<()> {
        if settings.has(Switch::NoTaskPanics) || execution.has(Fact::UnjoinedPanic) || execution.status != 0 {
            return Ok(());
        }
        let mut ignored = Vec::new();
        for JoinedPanic { panic, join } in execution.values(Fact::JoinedPanics) {
            if !self.ignored_joins.contains_key(&join) {
                self.ignored_joins.insert(join, self.runner.ignores_join(join)?);
            }
            ignored.extend((self.ignored_joins[&join] && !self.accepted.panics.contains(&panic)).then_some(panic));
        }
        if !ignored.is_empty() {
            execution.facts.set_once(Fact::UnjoinedPanic, &ignored);
            execution.facts.learn(Fact::IgnoresJoin);
        }
        Ok(())
    }
}
