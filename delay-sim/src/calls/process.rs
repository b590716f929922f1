//! The calls after which a process cannot run another execution.

use super::descriptors::expose;
use crate::{
    machine::{frames, snapshot},
    real::programs::Programs,
};
use libc::c_void;

wrap! {
    // Tests put the id in the names of files that they do not remove.
    fn getpid(sim) -> i32 {
        if sim.programs.child().is_some() { return Programs::id(sim.programs.running); }
        if sim.scheduler.is_light || frames::is_in_program() { snapshot::spend(); }
        getpid::real()
    }

    fn setrlimit(sim, resource: u32, limit: *const c_void) -> i32 {
        snapshot::spend();
        expose(sim);
        setrlimit::real(resource, limit)
    }

    fn setrlimit64(sim, resource: u32, limit: *const c_void) -> i32 {
        snapshot::spend();
        expose(sim);
        setrlimit64::real(resource, limit)
    }

    fn prlimit64(sim, process: i32, resource: u32, new: *const c_void, old: *mut c_void) -> i32 {
        if !new.is_null() { snapshot::spend(); expose(sim); }
        prlimit64::real(process, resource, new, old)
    }
}
