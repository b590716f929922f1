//! What the package `delay-testkit` calls, and the order in which the calls of a scenario begin.
//!
//! Outside a simulation, each function does nothing and returns false or 0.

use super::turns::Sim;
use crate::{
    model::{Wait, scenario::Stage},
    scenario::{Form, Role, Tempo},
    wire::{Fact, MILLISECOND},
};
use std::{ptr, slice};

/// A call that has not returned after this much virtual time is taken to wait for another caller.
const BLOCKED_AFTER: u64 = 600_000 * MILLISECOND;

/// Bytes that the caller lends for the time of one call.
#[repr(C)]
#[derive(Clone, Copy)]
struct Slice(*const u8, usize);

impl Slice {
    fn to_vec(self) -> Vec<u8> {
        // SAFETY: `delay-testkit` makes a `Slice` only from a reference that outlives the call.
        unsafe { slice::from_raw_parts(self.0, self.1) }.to_vec()
    }

    fn text(self) -> String {
        String::from_utf8_lossy(&self.to_vec()).into_owned()
    }
}

impl Sim {
    /// Waits without a step, because this wait is not the program's. Returns whether the wait ended before the `deadline`.
    pub(super) fn pause(&mut self, wait: Wait, deadline: Option<u64>) -> bool {
        self.model.block(wait, deadline);
        self.switch();
        !std::mem::take(&mut self.model.me().has_timed_out)
    }

    /// Waits until the released calls of one `caller`, or else of all, have ended or are blocked.
    fn await_calls(&mut self, caller: Option<usize>) {
        let deadline = self.model.clock.after(BLOCKED_AFTER);
        while self.model.has_open_call(caller) && self.pause(Wait::Calls, Some(deadline)) {}
    }

    /// Runs the racing calls, and releases those after them. If a call stays blocked, the execution ends here.
    fn run_racing_calls(&mut self) {
        let scenario = self.model.scenario().cloned().unwrap_or_default();
        self.pause(Wait::Idle, None);
        self.model.start_racing();
        match &scenario.serial {
            None => scenario.racing_slots().for_each(|slot| _ = self.model.release_call(slot)),
            Some((slots, tempo)) => {
                for slot in slots {
                    let caller = self.model.release_call(*slot);
                    self.await_calls(Some(caller));
                    if *tempo != Tempo::Eager {
                        self.pause(Wait::Idle, None);
                    }
                }
            }
        }
        self.await_calls(None);
        self.pause(Wait::Idle, None);
        self.model.stop_racing();
        if self.model.has_open_call(None) {
            self.end(Fact::Raced, "");
        }
        (scenario.racing_slots().end..scenario.slots().count()).for_each(|slot| _ = self.model.release_call(slot));
    }

    /// Waits until a `caller` has a call to make, and returns the index of the callable. There is none once the scenario is over.
    pub(super) fn next_call(&mut self, caller: usize) -> Option<usize> {
        loop {
            match (self.model.begin_call(caller), self.model.race.stage) {
                (Some(call), _) => return Some(call),
                (None, Stage::Over) => return None,
                (None, _) if caller > 0 => _ = self.pause(Wait::Turn(caller), None),
                (None, Stage::Before) => self.run_racing_calls(),
                (None, _) => self.model.end_scenario(),
            }
        }
    }
}

fn in_simulation<T: Default>(work: impl FnOnce(&mut Sim) -> T) -> T {
    Sim::enter().map_or_else(T::default, |mut sim| work(&mut sim))
}

/// Makes a request of `hooks.rs`.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_control(request: Slice, text: Slice) -> bool {
    // SAFETY: `delay-testkit` makes both from a `str`.
    unsafe { super::hooks::delay_sim_call(request.0, request.1, text.0, text.1, 0) }
}

/// Names a call of the race that begins next.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_add_call(role: Slice, caller: usize, name: Slice, source: Slice) {
    in_simulation(|sim| {
        sim.model.add_callable(role.text().parse().unwrap_or(Role::Call), caller, name.text(), source.text());
    });
}

/// Returns the number of racing callers, or 0 if the calls are to run as under `cargo test`.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_begin_race(form: Slice) -> usize {
    in_simulation(|sim| sim.model.begin_race(form.text().parse().unwrap_or(Form::Functions)))
}

#[unsafe(no_mangle)]
extern "C" fn delay_sim_runtime_context() -> usize {
    in_simulation(|sim| sim.model.race.runtime_context)
}

/// The next thread that this thread starts is that of a `caller`.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_will_spawn(caller: usize) {
    in_simulation(|sim| sim.model.me().next_caller = Some(caller));
}

#[unsafe(no_mangle)]
extern "C" fn delay_sim_next_call(caller: usize, call: &mut usize) -> bool {
    in_simulation(|sim| sim.next_call(caller).map(|next| *call = next).is_some())
}

#[unsafe(no_mangle)]
extern "C" fn delay_sim_cancels(caller: usize) -> bool {
    in_simulation(|sim| sim.model.cancels_call(caller))
}

#[unsafe(no_mangle)]
extern "C" fn delay_sim_call_returns(caller: usize, result: Slice) {
    in_simulation(|sim| sim.model.end_call(caller, &result.to_vec()));
}

/// A request enters the tower layer. Returns whether it is one of the test's own.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_begin_request(head: Slice, index: &mut usize, is_held: &mut bool) -> bool {
    in_simulation(|sim| {
        sim.end_after_later_reads();
        sim.model.begin_exchange(None, &head.to_vec()).map(|begun| (*index, *is_held) = begun).is_some()
    })
}

/// The layer has the whole of a request that is held. Returns the number of callers if the race begins now, and else 0.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_hold_request() -> usize {
    in_simulation(|sim| sim.model.hold_request())
}

#[unsafe(no_mangle)]
extern "C" fn delay_sim_end_request(response: Slice) {
    in_simulation(|sim| sim.model.end_exchange(&response.to_vec()));
}

/// Returns the length of the response for the request that was held last. If the response fits, copies it and ends that exchange.
///
/// # Safety
/// `buffer` has room for `capacity` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn delay_sim_held_response(buffer: *mut u8, capacity: usize) -> usize {
    in_simulation(|sim| {
        let response = sim.model.held_response();
        if (1..=capacity).contains(&response.len()) {
            ptr::copy_nonoverlapping(response.as_ptr(), buffer, response.len());
            sim.model.answer_held_request();
        }
        response.len()
    })
}
