//! The calls that act on the whole process. After most of those, the process cannot run another execution.

use super::{descriptors::expose, process_ids::only_on_real_process};
use crate::{
    machine::{frames, snapshot},
    real::programs::Programs,
    turns::{Sim, crashes::Node, nodes, programs::needs_real_process},
};
use libc::rlimit64;

/// The exit code with which `delay-testkit` and `delay-tokio` end the whole test after a panic.
const PANIC_CODE: i32 = 101;

/// Whether an exit with this `code` ends a node within the test's own binary, and not the test.
fn ends_node(code: i32) -> bool {
    Sim::enter().is_some_and(|mut sim| {
        let ends_test = code == PANIC_CODE && !sim.scheduler.history.log.panics.0.is_empty();
        sim.programs.child().is_none() && !ends_test && nodes::is_on_node(&mut sim)
    })
}

fn exit_node(sim: &mut Sim, code: i32) -> ! {
    // std lets only one thread call `exit`, and parks all later callers. It remembers that thread by storing the address of the
    // thread's `errno` in a private static. Find that static by its value and clear it, so that another node can exit too.
    // SAFETY: the executable's writable segments are mapped. A word that holds this address was written at run time, so its page
    // is still writable. No other thread is running.
    unsafe {
        let me = libc::__errno_location().addr();
        let words = frames::statics().into_iter().flat_map(|it| (it.start.next_multiple_of(8)..it.end - 7).step_by(8));
        words
            .map(std::ptr::with_exposed_provenance_mut::<usize>)
            .filter(|word| word.read_volatile() == me)
            .for_each(|word| word.write_volatile(0));
    }
    let host = sim.scheduler.me().host;
    Node { sim, host }.exit(code & 0xff)
}

/// The running program is about to set a `new` limit on a `resource`, which all programs share.
fn before_new_limit(sim: &mut Sim, resource: u32, new: Option<&rlimit64>) {
    let (Some(new), mut old) = (new, rlimit64 { rlim_cur: 0, rlim_max: 0 }) else { return };
    // SAFETY: the call writes only that local.
    let is_known = unsafe { libc::getrlimit64(resource, &raw mut old) } == 0;
    if sim.programs.child().is_some() && is_known && new.rlim_cur < old.rlim_cur {
        needs_real_process(sim, "lowers a limit on its resources");
    }
    snapshot::spend();
    expose(sim);
}

wrap! {
    fn exit(sim, code: i32) -> () where ends_node(code) => { exit_node(sim, code) }

    fn _exit(sim, code: i32) -> () where ends_node(code) => { exit_node(sim, code) }

    fn getpid(sim) -> i32 {
        if sim.programs.child().is_some() { return Programs::id(sim.programs.running); }
        getpid::real()
    }

    fn setrlimit(sim, resource: u32, limit: *const rlimit64) -> i32 {
        before_new_limit(sim, resource, limit.as_ref());
        setrlimit::real(resource, limit)
    }

    fn setrlimit64(sim, resource: u32, limit: *const rlimit64) -> i32 {
        sim.as_program(|| setrlimit(resource, limit))
    }

    fn prlimit(sim, process: i32, resource: u32, new: *const rlimit64, old: *mut rlimit64) -> i32 {
        only_on_real_process(sim, "prlimit", &[process as usize]);
        before_new_limit(sim, resource, new.as_ref());
        prlimit::real(process, resource, new, old)
    }

    fn prlimit64(sim, process: i32, resource: u32, new: *const rlimit64, old: *mut rlimit64) -> i32 {
        sim.as_program(|| prlimit(process, resource, new, old))
    }
}
