//! The functions that the simulator exports. `crates/simulator/delay-sim/src/hooks/` describes them. In any other build they do nothing.

use std::{ffi::c_void, marker::PhantomData};

/// Borrowed bytes, as the simulator takes them.
#[repr(C)]
pub(crate) struct Slice<'a>(*const u8, usize, PhantomData<&'a [u8]>);

impl<'a, T: AsRef<[u8]> + ?Sized> From<&'a T> for Slice<'a> {
    fn from(bytes: &'a T) -> Self {
        Self(bytes.as_ref().as_ptr(), bytes.as_ref().len(), PhantomData)
    }
}

/// Runs a function within the tokio runtime that was current when this value was made.
pub(crate) type RuntimeContext = Box<dyn Fn(&mut dyn FnMut()) + Send + Sync>;

/// Declares the functions. Without the simulator, each returns the default value of its result.
macro_rules! exported {
    ($(fn $name:ident($($argument:ident: $type:ty),*) -> $result:ty;)*) => {
        #[cfg(delay_sim)]
        #[expect(unsafe_code, reason = "the simulator defines these signatures, and keeps no pointer")]
        #[expect(improper_ctypes, reason = "only Rust code from one compiler calls the function that is returned")]
        unsafe extern "C" {
            $(pub(crate) safe fn $name($($argument: $type),*) -> $result;)*
        }

        $(
            #[cfg(not(delay_sim))]
            pub(crate) fn $name($(_: $type),*) -> $result {
                Default::default()
            }
        )*
    };
}

exported! {
    fn delay_sim_control(request: Slice<'_>, text: Slice<'_>) -> bool;
    fn delay_sim_begin_command(run: extern "C" fn(*mut c_void) -> *mut c_void, work: *mut c_void) -> bool;
    fn delay_sim_end_command() -> ();
    fn delay_sim_add_call(role: Slice<'_>, caller: usize, name: Slice<'_>, code: Slice<'_>) -> ();
    fn delay_sim_has_scenario() -> bool;
    fn delay_sim_skip_calls(first: usize, end: usize) -> usize;
    fn delay_sim_set_open_call(name: Slice<'_>) -> ();
    fn delay_sim_begin_race(form: Slice<'_>) -> usize;
    fn delay_sim_runtime_context() -> Option<fn() -> Option<RuntimeContext>>;
    fn delay_sim_will_spawn(caller: usize) -> ();
    fn delay_sim_next_call(caller: usize, call: &mut usize) -> bool;
    fn delay_sim_cancels(caller: usize) -> bool;
    fn delay_sim_call_returns(caller: usize, result: Slice<'_>) -> ();
    fn delay_sim_begin_request(head: Slice<'_>, index: &mut usize, is_held: &mut bool) -> bool;
    fn delay_sim_hold_request() -> usize;
    fn delay_sim_pass_part(index: usize, part: Slice<'_>, bytes: Slice<'_>) -> ();
    fn delay_sim_held_request(index: usize, buffer: *mut u8, capacity: usize) -> usize;
    fn delay_sim_held_response(buffer: *mut u8, capacity: usize) -> usize;
}

/// Makes a request of `crates/simulator/delay-sim/src/wire/control.rs`. Returns false outside a simulation.
pub fn call(request: &str, text: &str) -> bool {
    delay_sim_control(request.into(), text.into())
}
