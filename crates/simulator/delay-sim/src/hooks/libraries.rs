//! Answers the hooks in web frameworks, loggers and SQLite's bindings. `wire/library.rs` says what each means.

use crate::{
    devices::{race::obstacles, sqlite::Sqlite},
    machine::frames,
    scenario::{Obstacle, Text},
    turns::{LOG_FILTER, LOG_LEVEL, Sim},
    wire::{Act, Activity, Fact, LibraryHook, Switch},
};
use std::sync::atomic::Ordering::Relaxed;

/// The `log_level` of this execution's limits. Every log macro asks for that, so the answer must not enter the simulator.
/// `filter` is the address of the logger's static that the caller reads next, or 0.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_log_level(filter: usize) -> usize {
    LOG_FILTER.store(filter, Relaxed);
    LOG_LEVEL.load(Relaxed).into()
}

/// Adds what the running process says to the timeline, if the execution records that.
pub(super) fn add_statement<'s>(sim: &'s mut Sim, act: Act, text: &str) -> Option<&'s mut Activity> {
    if sim.scheduler.limits.log_level == 0 {
        return None;
    }
    // The stack of the last step is restored, because the next events belong to that step.
    let (host, origin) = (sim.scheduler.me().host, sim.scheduler.me().origin);
    sim.scheduler.set_stack(frames::stack());
    let stack = std::mem::replace(&mut sim.scheduler.me().origin, origin).stack;
    let activity = sim.scheduler.timeline()?.add_bytes(act, (host, host), text.as_bytes());
    (activity.site, activity.stack) = (frames::site(), stack);
    Some(activity)
}

pub(super) fn hear_library(sim: &mut Sim, hook: LibraryHook, text: &str) -> bool {
    let (first, rest) = text.split_once(' ').unwrap_or_default();
    match hook {
        LibraryHook::GetsRequest => {
            return sim.scheduler.has(Switch::RaceRequests) && !sim.devices.handlers.serves_socket(sim.scheduler);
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
            sim.scheduler.facts.learn(Fact::SharesApp);
            return !sim.scheduler.has(Switch::AsWritten);
        }
        LibraryHook::HandsOver => sim.devices.handlers.hands_over(sim.scheduler, text),
        LibraryHook::Log => {
            let (header, message) = text.split_once('\n').unwrap_or_default();
            if let Some(event) = add_statement(sim, Act::Log, message) {
                event.text = Text(header.to_owned());
            }
        }
        LibraryHook::ScopesSubscriber => sim.scheduler.facts.learn(Fact::ScopesSubscriber),
        LibraryHook::CallsMethod => _ = add_statement(sim, Act::Call, &format!("calls {text}")),
        LibraryHook::WantsStatements => return Sqlite::is_logged(sim.scheduler),
        LibraryHook::Statement => sim.devices.sqlite.executes(sim.scheduler, first, frames::site().own, rest),
    }
    true
}
