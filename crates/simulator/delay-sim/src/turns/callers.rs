//! The order in which the calls of a generated race begin.

use super::Sim;
use crate::{
    devices::race::Stage,
    scenario::Tempo,
    scheduler::Wait,
    wire::{End, MILLISECOND},
};

/// A call that has not returned after this much virtual time is taken to wait for another caller.
const BLOCKED_AFTER: u64 = 600_000 * MILLISECOND;

/// With [`Tempo::Instant`], the background tasks of the calls get this much time.
const CATCHING_UP: u64 = 1_000 * MILLISECOND;

/// The thread of one caller of a scenario. Caller 0 makes the calls before and after the race, and releases the racing calls.
pub(crate) struct Caller<'a> {
    pub(crate) sim: &'a mut Sim,
    pub(crate) index: usize,
}

impl Caller<'_> {
    /// Waits until the released calls of one `caller`, or else of all, have ended or are blocked.
    fn await_calls(&mut self, caller: Option<usize>) {
        let deadline = self.sim.scheduler.clock.after(BLOCKED_AFTER);
        while self.sim.devices.race.has_open_call(caller) && self.sim.pause(Wait::Calls, Some(deadline)) {}
    }

    /// Runs the racing calls, and releases those after them. If a call stays blocked, the execution ends here.
    fn run_racing_calls(&mut self) {
        let scenario = self.sim.devices.race.scenario().cloned().unwrap_or_default();
        self.sim.pause(Wait::Idle, None);
        self.sim.devices.race.start_racing(self.sim.scheduler);
        match &scenario.serial {
            None => scenario
                .racing_slots()
                .for_each(|slot| _ = self.sim.devices.race.release_call(self.sim.scheduler, slot)),
            Some((slots, tempo)) => {
                for slot in slots {
                    let caller = self.sim.devices.race.release_call(self.sim.scheduler, *slot);
                    self.await_calls(Some(caller));
                    if *tempo != Tempo::Eager {
                        self.sim.pause(Wait::Idle, None);
                    }
                }
            }
        }
        self.await_calls(None);
        self.sim.pause(Wait::Idle, None);
        self.sim.devices.race.stop_racing(self.sim.scheduler);
        if self.sim.devices.race.has_open_call(None) {
            self.sim.end(End::Exit, "");
        }
        if matches!(scenario.serial, Some((_, Tempo::Instant))) {
            let deadline = self.sim.scheduler.clock.after(CATCHING_UP);
            self.sim.pause(Wait::Calls, Some(deadline));
        }
        (scenario.racing_slots().end..scenario.slots().count())
            .for_each(|slot| _ = self.sim.devices.race.release_call(self.sim.scheduler, slot));
    }

    /// Waits until this caller has a call to make, and returns the index of the callable. There is none once the scenario is over.
    pub(crate) fn next_call(&mut self) -> Option<usize> {
        let caller = self.index;
        self.sim.devices.handlers.is_caller(self.sim.scheduler, caller);
        loop {
            match (self.sim.devices.race.begin_call(self.sim.scheduler, caller), self.sim.devices.race.stage) {
                (Some(call), _) => return Some(call),
                (None, Stage::Over) => return None,
                (None, _) if caller > 0 => _ = self.sim.pause(Wait::Turn(caller), None),
                (None, Stage::Before) => self.run_racing_calls(),
                (None, _) => self.sim.devices.race.end_scenario(self.sim.scheduler),
            }
        }
    }
}

impl Sim {
    /// Ends the execution if the test keeps polling after a race of its requests.
    pub(crate) fn end_after_later_reads(&mut self) {
        if self.devices.race.has_enough_later_reads() {
            self.end(End::Exit, "");
        }
    }
}
