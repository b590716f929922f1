//! The functions on environment variables. `turns/shared.rs` takes their steps.

use crate::{
    machine::frames,
    turns::{Sim, shared::before_variable_use},
    wire::{Fact, Usage},
};
use libc::c_char;
use std::{borrow::Cow, ffi::CStr};

/// The beginnings of the variables that the command sets for each run.
const OUR_VARIABLES: [&str; 5] = ["CARGO", "INSTA_UPDATE", "INSTA_WORKSPACE_ROOT", "RUST_BACKTRACE", "TMPDIR"];

/// The program has found the variable with this `name` set.
fn note_found(sim: &mut Sim, name: &str) {
    sim.scheduler.facts.push_new(Fact::FindsVariables, &name.to_owned());
    let is_plain = name.bytes().all(|byte| byte.is_ascii_graphic());
    let is_of_test = sim.programs.child().is_none() && frames::site().caller != 0;
    let is_inherited = !sim.devices.footprint.changed_variables.contains(name);
    if is_plain && is_of_test && is_inherited && !OUR_VARIABLES.iter().any(|ours| name.starts_with(ours)) {
        sim.scheduler.facts.push_new(Fact::ReadsVariables, &name.to_owned());
    }
}

/// # Safety
/// `name` is null, or a C string that outlives the result.
unsafe fn text<'a>(name: *const c_char) -> Cow<'a, str> {
    if name.is_null() { "".into() } else { CStr::from_ptr(name).to_string_lossy() }
}

wrap! {
    fn getenv(sim, name: *const c_char) -> *mut c_char {
        before_variable_use(sim, &text(name), Usage::Reads);
        let value = getenv::real(name);
        if !value.is_null() { note_found(sim, &text(name)); }
        value
    }

    fn setenv(sim, name: *const c_char, value: *const c_char, overwrites: i32) -> i32 {
        before_variable_use(sim, &text(name), Usage::Changes);
        setenv::real(name, value, overwrites)
    }

    fn unsetenv(sim, name: *const c_char) -> i32 {
        before_variable_use(sim, &text(name), Usage::Changes);
        unsetenv::real(name)
    }
}
