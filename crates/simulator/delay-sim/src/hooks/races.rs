//! What the package `delay-testkit` calls to make a generated race.
//!
//! Outside a simulation, each function does nothing and returns false or 0.

use super::slice::Slice;
use crate::{
    scenario::{Form, Role},
    turns::{Sim, callers::Caller},
    wire::Fact,
};
use std::ptr;

fn in_simulation<T: Default>(work: impl FnOnce(&mut Sim) -> T) -> T {
    Sim::enter().map_or_else(T::default, |mut sim| work(&mut sim))
}

/// Names a call of the race that begins next.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_add_call(role: Slice, caller: usize, name: Slice, source: Slice) {
    in_simulation(|sim| {
        sim.devices.race.add_callable(
            role.as_str().parse().unwrap_or(Role::Call),
            caller,
            name.as_str().to_owned(),
            source.as_str().to_owned(),
        );
    });
}

/// Whether the execution needs only the names of the calls that its scenario makes.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_has_scenario() -> bool {
    in_simulation(|sim| sim.devices.race.scenario().is_some())
}

/// Passes over the calls from the index `first` on that the scenario does not make. Returns the next index, which is at most `end`.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_skip_calls(first: usize, end: usize) -> usize {
    in_simulation(|sim| sim.devices.race.skip_callables(first, end))
}

/// Sets [`Fact::OpenCall`]. An empty name says that the call has returned.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_set_open_call(name: Slice) {
    in_simulation(|sim| {
        sim.scheduler.facts.replace(Fact::OpenCall, Some(name.as_str().to_owned()).filter(|it| !it.is_empty()));
    });
}

/// Returns the number of racing callers, or 0 if the calls are to run as under `cargo test`.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_begin_race(form: Slice) -> usize {
    in_simulation(|sim| sim.devices.race.begin_race(sim.scheduler, form.as_str().parse().unwrap_or(Form::Functions)))
}

#[unsafe(no_mangle)]
extern "C" fn delay_sim_runtime_context() -> usize {
    in_simulation(|sim| sim.devices.race.runtime_context)
}

/// The next thread that this thread starts is that of a `caller`.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_will_spawn(caller: usize) {
    in_simulation(|sim| sim.scheduler.me().next_caller = Some(caller));
}

#[unsafe(no_mangle)]
extern "C" fn delay_sim_next_call(caller: usize, call: &mut usize) -> bool {
    in_simulation(|sim| Caller { sim, index: caller }.next_call().map(|next| *call = next).is_some())
}

#[unsafe(no_mangle)]
extern "C" fn delay_sim_cancels(caller: usize) -> bool {
    in_simulation(|sim| sim.devices.race.cancels_call(sim.scheduler, caller))
}

#[unsafe(no_mangle)]
extern "C" fn delay_sim_call_returns(caller: usize, result: Slice) {
    in_simulation(|sim| sim.devices.race.end_call(sim.scheduler, caller, result.as_bytes()));
}

/// A request enters the tower layer. Returns whether it is one of the test's own.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_begin_request(head: Slice, index: &mut usize, is_held: &mut bool) -> bool {
    in_simulation(|sim| {
        sim.end_after_later_reads();
        sim.devices
            .race
            .begin_exchange(sim.scheduler, &sim.devices.kernel, None, head.as_bytes())
            .map(|begun| (*index, *is_held) = begun)
            .is_some()
    })
}

/// The layer has the whole of a request that is held. Returns the number of callers if the race begins now, and else 0.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_hold_request() -> usize {
    in_simulation(|sim| sim.devices.race.hold_request(sim.scheduler, &mut sim.devices.kernel))
}

/// A [`crate::scenario::Part`] of the test's exchange with this `index` passes the layer.
#[unsafe(no_mangle)]
extern "C" fn delay_sim_pass_part(index: usize, part: Slice, bytes: Slice) {
    in_simulation(|sim| {
        if let Ok(part) = part.as_str().parse() {
            sim.devices.race.passes_layer(sim.scheduler, index, part, bytes.as_bytes());
        }
    });
}

/// Returns the length of the response for the request that was held last. If the response fits, copies it and ends that exchange.
///
/// # Safety
/// `buffer` has room for `capacity` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn delay_sim_held_response(buffer: *mut u8, capacity: usize) -> usize {
    in_simulation(|sim| {
        let response = sim.devices.race.held_response(sim.scheduler);
        if (1..=capacity).contains(&response.len()) {
            ptr::copy_nonoverlapping(response.as_ptr(), buffer, response.len());
            sim.devices.race.answer_held_request(sim.scheduler, &mut sim.devices.kernel);
        }
        response.len()
    })
}

/// Returns the length of the request with this `index` in the present race, and copies the request if it fits.
///
/// # Safety
/// `buffer` has room for `capacity` bytes.
#[unsafe(no_mangle)]
unsafe extern "C" fn delay_sim_held_request(index: usize, buffer: *mut u8, capacity: usize) -> usize {
    in_simulation(|sim| {
        let request = sim.devices.race.held_request(index).map_or_else(Vec::new, |held| held.bytes);
        if (1..=capacity).contains(&request.len()) {
            ptr::copy_nonoverlapping(request.as_ptr(), buffer, request.len());
        }
        request.len()
    })
}
