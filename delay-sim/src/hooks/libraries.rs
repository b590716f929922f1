//! Answers the hooks in web frameworks and in SQLite's bindings. `wire/library.rs` says what each means.

use crate::{
    devices::{race::obstacles, sqlite::Sqlite},
    machine::frames,
    scenario::Obstacle,
    turns::Sim,
    wire::{Fact, LibraryHook, Rule, Switch},
};

pub(super) fn hear_library(sim: &mut Sim, hook: LibraryHook, text: &str) -> bool {
    let (first, rest) = text.split_once(' ').unwrap_or_default();
    match hook {
        LibraryHook::GetsRequest => {
            return sim.scheduler.follows(Rule::FrameworkRequests)
                && sim.scheduler.has(Switch::RaceRequests)
                && !sim.devices.handlers.serves_socket(sim.scheduler);
        }
        LibraryHook::CannotRace => {
            if let Ok(obstacle) = first.parse()
                && sim.devices.race.awaits_request(sim.scheduler)
            {
                obstacles::note_request(sim.scheduler, rest.as_bytes(), obstacle);
            }
        }
        LibraryHook::Oneshot => {
            if sim.scheduler.has(Switch::RaceRequests) && frames::is_called_by_own_code() {
                obstacles::note_hidden(sim.scheduler, Obstacle::Oneshot);
            }
        }
        LibraryHook::SharesApp => {
            sim.scheduler.facts.learn(Fact::SharesApp, "");
            return !sim.scheduler.has(Switch::AsWritten);
        }
        LibraryHook::HandsOver => sim.devices.handlers.hands_over(sim.scheduler, text),
        LibraryHook::WantsStatements => return Sqlite::is_logged(sim.scheduler),
        LibraryHook::Statement => sim.devices.sqlite.executes(sim.scheduler, first, frames::site().own, rest),
    }
    true
}
