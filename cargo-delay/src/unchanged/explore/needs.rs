//! Grants the needs after which more than a schedule starts again. `delay_driver::need` has the table, and `server.rs` grants the others.

use super::session::{Ended, Session};
use delay_driver::need::{Halt, Need, Restart};
use delay_formats::protocol::{Event, Overrides};
use std::{io, mem};

/// The error for a `halt` that no restart can mend, as in a replay, whose settings are those of its trace.
pub(super) fn as_error(halt: Halt) -> io::Error {
    match halt {
        Halt::Needs(Need::RealChildren(why)) => io::Error::other(why),
        Halt::Needs(need) => io::Error::other(format!("the test needs something that it cannot have here: {need:?}")),
        Halt::Error(error) => error,
    }
}

impl Session {
    /// Explores the test, and begins anew whenever it needs that. Returns the last session with its result.
    pub(super) fn test_with_needs(mut self, flags: &Overrides) -> io::Result<(Self, Result<Ended, Halt>)> {
        loop {
            let is_new = |it: &Self, need: &Need| {
                it.driver.granted.iter().all(|granted| mem::discriminant(granted) != mem::discriminant(need))
            };
            let ended = match self.test() {
                Err(Halt::Needs(need)) if need.row().restart == Restart::Round => {
                    self.postpone(&need);
                    Ok(self.not_explored(&need.row().note.unwrap_or_default()))
                }
                Err(Halt::Needs(need)) if is_new(&self, &need) => {
                    self = self.anew_with(need, flags)?;
                    continue;
                }
                ended => ended,
            };
            return Ok((self, ended));
        }
    }

    /// Asks the runner to start the test again in a later round, after any build that it needs.
    pub(super) fn postpone(&self, need: &Need) {
        let hot_crates = if let Need::OptimisedCrates(crates) = need { crates.clone() } else { Vec::new() };
        self.emitter.send(Event::Postponed { hot_crates, needs_fast_build: *need == Need::FastBuild, further: None });
    }

    /// What the report of a finding says about the granted needs.
    pub(super) fn notes_on_needs(&self) -> impl Iterator<Item = String> {
        self.driver.granted.iter().filter_map(|need| need.row().note).map(|note| format!("note: {note}"))
    }
}
