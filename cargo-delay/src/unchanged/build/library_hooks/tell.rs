//! Not part of this crate: `libraries.rs` begins the module `__delay` of each library with this file.

/// The address and the length of a text.
#[repr(C)]
struct Slice(*const u8, usize);

unsafe extern "C" {
    fn delay_sim_control(request: Slice, text: Slice) -> bool;
}

/// Sends a hook of `crates/simulator/delay-sim/src/wire/library.rs`, and returns the simulator's answer.
pub(crate) fn tell(hook: &str, text: &str) -> bool {
    // SAFETY: both texts outlive the call.
    unsafe { delay_sim_control(Slice(hook.as_ptr(), hook.len()), Slice(text.as_ptr(), text.len())) }
}
