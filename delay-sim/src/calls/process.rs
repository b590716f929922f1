//! The calls after which a process cannot run another execution.

use crate::machine::{frames, snapshot};
use libc::c_void;

wrap! {
    // Tests put the id in the names of files that they do not remove.
    fn getpid(sim) -> i32 {
        if sim.scheduler.is_light || frames::is_in_program() { snapshot::spend(); }
        getpid::real()
    }

    fn setrlimit(_sim, resource: u32, limit: *const c_void) -> i32 {
        snapshot::spend();
        setrlimit::real(resource, limit)
    }

    fn setrlimit64(_sim, resource: u32, limit: *const c_void) -> i32 {
        snapshot::spend();
        setrlimit64::real(resource, limit)
    }

    fn prlimit64(_sim, process: i32, resource: u32, new: *const c_void, old: *mut c_void) -> i32 {
        if !new.is_null() { snapshot::spend(); }
        prlimit64::real(process, resource, new, old)
    }
}
