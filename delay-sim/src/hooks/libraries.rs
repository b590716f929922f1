//! Answers the hooks in web frameworks and in SQLite's bindings. `wire/library.rs` says what each means.

use crate::{
    devices::{race::obstacles, sqlite::Sqlite},
    machine::frames,
    scenario::Obstacle,
    turns::Sim,
    wire::{Fact, LibraryHook, Rule, Switch},
};

impl Sim {
    pub(super) fn hear_library(&mut self, hook: LibraryHook, text: &str) -> bool {
        let (first, rest) = text.split_once(' ').unwrap_or_default();
        match hook {
            LibraryHook::GetsRequest => {
                return self.scheduler.follows(Rule::FrameworkRequests)
                    && self.scheduler.has(Switch::RaceRequests)
                    && !self.devices.handlers.serves_socket(self.scheduler);
            }
            LibraryHook::CannotRace => {
                if let Ok(obstacle) = first.parse()
                    && self.devices.race.awaits_request(self.scheduler)
                {
                    obstacles::note_request(self.scheduler, rest.as_bytes(), obstacle);
                }
            }
            LibraryHook::Oneshot => {
                if self.scheduler.has(Switch::RaceRequests) && frames::is_called_by_own_code() {
                    obstacles::note_hidden(self.scheduler, Obstacle::Oneshot);
                }
            }
            LibraryHook::SharesApp => {
                self.scheduler.facts.learn(Fact::SharesApp, "");
                return !self.scheduler.has(Switch::AsWritten);
            }
            LibraryHook::HandsOver => self.devices.handlers.hands_over(self.scheduler, text),
            LibraryHook::WantsStatements => return Sqlite::is_logged(self.scheduler),
            LibraryHook::Statement => self.devices.sqlite.executes(self.scheduler, first, frames::site().own, rest),
        }
        true
    }
}
